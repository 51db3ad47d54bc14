//! The file of a recording: JSON Lines with a header and one line for each run of a case, optionally compressed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use lookback_case_format::case::Case;
use lookback_case_format::program::GENERATED;
use lookback_client::Need;
use lookback_command::{CommandError, decoded};
use lookback_files::limits::{FIRST_LINE, LINE, Limit};
use lookback_findings::finding::Verdict;
use lookback_findings::gzip;
use lookback_findings::sync::lock;
use lookback_findings::verdict::CaseResult;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::JournalWriter;
use super::events::RecordedEvent;
use super::redact::Redactor;

pub const VERSION: u32 = 2;
const PIECE_BYTES: u64 = 1 << 20;
const ERROR_CHARS_MAX: usize = 300;

/// The first line of a recording: what was tested, and the run's settings that affect verdicts.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    #[serde(default)]
    pub version: u32,
    /// The version of the program that made the recording.
    pub lookback: String,
    /// When the run started, as an RFC 3339 timestamp.
    pub started: String,
    pub target: String,
    /// Whether the requests went to AWS's own endpoints. A URL is not kept, because it may be private.
    pub is_aws: bool,
    pub region: String,
    /// The prefix of the run's resource names.
    pub prefix: String,
    /// The made-up account number that cases use for a second account.
    pub other_account: String,
    /// Whether the target's clock could be advanced instead of waiting.
    pub movable_clock: bool,
    /// Whether the target was reached over HTTP, rather than in process.
    pub http: bool,
    /// Whether buckets were folders of one real bucket (`--bucket`); `None` if the target had no S3.
    pub shared_bucket: Option<bool>,
    /// The prerequisites of cases, such as a second account, that the target did not meet.
    pub unmet_needs: BTreeSet<Need>,
    /// The capabilities that the target was declared not to offer.
    pub lacks: Vec<String>,
    /// The longest real wait that the run allowed a case, in seconds.
    pub wait_s_max: f64,
    /// The time limit of a poll, if it differed from `wait_s_max`.
    pub poll_s_max: Option<f64>,
    /// The cases that the run selected.
    pub cases: BTreeSet<String>,
}

/// One run of a case. A later entry for the same case replaces an earlier one.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordedCase {
    pub case: String,
    pub verdict: Verdict,
    /// Set if the target was found broken afterwards, which invalidates these responses. Holds the reason.
    #[serde(rename = "void", default, skip_serializing_if = "Option::is_none")]
    pub invalid_reason: Option<String>,
    /// The case as it ran, so that the entry can be replayed after the built-in case has changed. Version 1 lacks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<Box<RawValue>>,
    pub events: Vec<RecordedEvent>,
}

/// Appends each finished case to a file, so that a killed run keeps the earlier ones.
#[derive(Debug)]
pub struct Recorder {
    path: PathBuf,
    /// The prefix of the run's resource names.
    prefix: String,
    /// The JSON of each case, by id.
    sources: Mutex<BTreeMap<String, String>>,
    output: Mutex<(File, Redactor)>,
    error: OnceLock<String>,
}

/// Encodes one JSON line. For a `.gz` file the line is a complete gzip member, so that the file is valid after each
/// append.
fn encode_line(path: &Path, value: &impl Serialize) -> io::Result<Vec<u8>> {
    let line = serde_json::to_string(value)? + "\n";
    let line = lookback_command::hide_secrets(&line).into_owned().into_bytes();
    if path.extension().is_none_or(|it| it != "gz") {
        return Ok(line);
    }
    let mut gzip_member = GzEncoder::new(Vec::new(), Compression::fast());
    gzip_member.write_all(&line)?;
    gzip_member.finish()
}

impl Recorder {
    pub fn with_header(
        path: &Path,
        header: Header,
        cases: &[&Case],
        caller_arn: &str,
    ) -> Result<Arc<Self>, CommandError> {
        let file = encode_line(path, &header).and_then(|line| lookback_command::create(path, &line));
        let file = file.map_err(|error| CommandError::unwritable(path, error))?;
        let recorder = Self {
            path: path.to_owned(),
            prefix: header.prefix,
            sources: Mutex::default(),
            output: Mutex::new((file, Redactor::new(caller_arn, &header.other_account))),
            error: OnceLock::new(),
        };
        recorder.add_cases(cases);
        Ok(Arc::new(recorder))
    }

    /// Keeps the JSON of cases that are about to run, so that it can be stored in their entries.
    pub fn add_cases(&self, cases: &[&Case]) {
        let sources = cases.iter().map(|it| (it.id.clone(), it.source().to_string()));
        lock(&self.sources).extend(sources);
    }

    /// Redacts and writes the events of a case. `is_target_broken` means that the target was found to be broken after
    /// the case ran, so the recorded responses prove nothing.
    pub async fn append(
        self: &Arc<Self>,
        program: &lookback_case_format::program::Program,
        run: &CaseResult,
        is_target_broken: bool,
        journal: JournalWriter,
    ) {
        let mut entry = RecordedCase {
            case: program.id.clone(),
            verdict: run.verdict,
            invalid_reason: run.reason.as_deref().filter(|_| is_target_broken).map(str::to_owned),
            source: None,
            events: journal.into_events(),
        };
        let (recorder, case_text) = (self.clone(), program.file().to_string());
        // All cases run in one async task, so redacting and writing a large log there would delay the other cases.
        let written = tokio::task::spawn_blocking(move || {
            let (file, redactor) = &mut *lock(&recorder.output);
            super::foreign::hide(&mut entry.events, &recorder.prefix);
            redactor.redact_events(&mut entry.events, &case_text);
            let source = lock(&recorder.sources).get(&entry.case).cloned();
            let source = source.map(|it| RawValue::from_string(redactor.mask_accounts(&it)));
            entry.source = source.transpose()?;
            entry.invalid_reason = entry.invalid_reason.map(|why| redactor.redact_message(&why, &case_text));
            file.write_all(&encode_line(&recorder.path, &entry)?)
        });
        if let Err(error) = written.await.unwrap_or_else(|error| Err(error.into()))
            && self.error.set(error.to_string()).is_ok()
        {
            tracing::warn!("cannot write {}: {error}", self.path.display());
        }
    }

    /// Describes the first write error, if there was one.
    pub fn problem(&self) -> Option<String> {
        let (path, error) = (self.path.display(), self.error.get()?);
        Some(format!("the recording {path} is incomplete: {error}"))
    }
}

/// A recording that is read one case at a time.
pub struct Recording {
    pub header: Header,
    lines: Lines,
}

/// Reads the lines of a plain or gzip-compressed file, and counts them for error messages.
struct Lines {
    path: PathBuf,
    reader: Box<dyn BufRead + Send>,
    line_number: usize,
}

impl Lines {
    fn open(path: &Path) -> io::Result<Self> {
        let mut file = BufReader::new(File::open(path)?);
        let bytes: Box<dyn Read + Send> = if file.fill_buf()?.starts_with(&gzip::MAGIC) {
            Box::new(MultiGzDecoder::new(file))
        } else {
            Box::new(file)
        };
        Ok(Self { path: path.to_owned(), reader: Box::new(BufReader::new(decoded(bytes))), line_number: 0 })
    }

    /// The next line that is not blank; empty at the end.
    fn next(&mut self, limit: Limit) -> Result<Vec<u8>, CommandError> {
        loop {
            self.line_number += 1;
            let line = self.read_line(limit).map_err(|error| self.error(error))?;
            if line.is_empty() || !line.trim_ascii().is_empty() {
                return Ok(line);
            }
        }
    }

    fn read_line(&mut self, limit: Limit) -> io::Result<Vec<u8>> {
        let (mut line, mut piece) = (Vec::new(), Vec::new());
        loop {
            // In pieces, because `read_until` aborts the program when memory ends.
            piece.clear();
            let mut reader = self.reader.by_ref().take(PIECE_BYTES);
            let read = reader.read_until(b'\n', &mut piece);
            limit.append(&mut line, &piece)?;
            match read {
                Ok(1..) if !line.ends_with(b"\n") => {}
                Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => return Err(error),
                _ => return Ok(line),
            }
        }
    }

    fn error(&self, why: impl ToString) -> CommandError {
        let why = why.to_string().replace(" at line 1 column", " at column");
        let why = lookback_client::shortened(&why, ERROR_CHARS_MAX);
        CommandError(format!(
            "{}:{}: {why}; give a file that check --record wrote",
            self.path.display(),
            self.line_number
        ))
    }
}

impl Recording {
    /// Opens a recording and reads its header.
    ///
    /// # Errors
    /// The file is unreadable, is no recording, or has a later version.
    pub fn open(path: &Path) -> Result<Self, CommandError> {
        let mut lines =
            Lines::open(path).map_err(|error| CommandError(format!("cannot read {}: {error}", path.display())))?;
        let line = lines.next(FIRST_LINE)?;
        let text = String::from_utf8(line).map_err(|error| lines.error(error))?;
        let header: Header = lookback_files::read(&text, VERSION).map_err(|error| lines.error(error))?;
        if header.wait_s_max.min(header.poll_s_max.unwrap_or(0.0)) < 0.0 {
            return Err(lines.error("a time limit is negative"));
        }
        Ok(Self { header, lines })
    }

    /// The ids of the generated programs in a recording. Its header lacks them, because they are generated during the
    /// run.
    ///
    /// # Errors
    /// The file is unreadable or damaged.
    pub fn generated_ids(path: &Path) -> Result<BTreeSet<String>, CommandError> {
        let mut recording = Self::open(path)?;
        let mut ids = BTreeSet::new();
        while let Some(entry) = recording.next_entry()? {
            if entry.case.starts_with(GENERATED) {
                ids.insert(entry.case);
            }
        }
        Ok(ids)
    }

    /// The ids of the cases that the recorded run selected.
    pub fn case_ids(&self) -> &BTreeSet<String> {
        &self.header.cases
    }

    /// The case that is stored in `entry`, if any. Errors name the current line, so pass the entry that was just read.
    pub fn case_of(&self, entry: &RecordedCase) -> Result<Option<Case>, CommandError> {
        let Some(source) = &entry.source else {
            return Ok(None);
        };
        let case = lookback_judge::stored::carried_case(&entry.case, source.get());
        case.map(Some).map_err(|why| self.lines.error(why))
    }

    pub fn next_entry(&mut self) -> Result<Option<RecordedCase>, CommandError> {
        let line = self.lines.next(LINE)?;
        match lookback_files::json::parse(&line) {
            Ok(entry) => Ok(Some(entry)),
            // The end of the file, or the line that a killed run was writing.
            Err(error) if error.is_eof() && !line.ends_with(b"\n") => Ok(None),
            Err(error) => Err(self.lines.error(error)),
        }
    }
}
