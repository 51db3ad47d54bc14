//! Says what is wrong in a shrunk case, as a sentence and as the name of its test.

pub mod request;
mod trigger;

use lookback_cases::finding::{Got, Insight, Mismatch, RecoveryPath, Tier, Wanted};
use lookback_cases::words;

use crate::json::{Json, segments};
use crate::pytest::snake_case;
use crate::reproduction::Reproduction;
use crate::step::Step;
use request::Trigger;

/// The most characters of a name.
const NAME_CHARS_MAX: usize = 80;

/// Words as a name of Python, without articles. A field says more than the way to it, and an error more than its status.
fn identifier(text: &str) -> String {
    let text = text.replace("with HTTP 400 ", "with ");
    let words = text
        .split(' ')
        .filter(|it| !["a", "an", "the"].contains(it))
        .filter_map(|it| it.rsplit('/').find(|it| *it != "*"));
    snake_case(&Vec::from_iter(words).join(" "))
}

impl Reproduction {
    /// What goes wrong, and what it needs for that.
    pub fn title(&self) -> String {
        match (self.what(), self.trigger(), self.error()) {
            (what, None, None) => what,
            (what, None, Some(error)) => format!("{what} with {error}"),
            (what, Some(trigger), None) => format!("{what} {trigger}"),
            (what, Some(trigger), Some(error)) => format!("{what} {trigger} ({error})"),
        }
    }

    /// Its title as a name of Python. A phrase that does not fit is left out as a whole.
    pub fn name(&self) -> String {
        let what = self.what();
        let error = self.error().map(|it| format!("with {it}"));
        let details = self.trigger().into_iter().chain(error);
        let mut names = details.map(|it| identifier(&format!("{what} {it}")));
        let mut name = names
            .find(|it| it.len() <= NAME_CHARS_MAX)
            .unwrap_or_else(|| identifier(&what));
        name.truncate(NAME_CHARS_MAX);
        name.trim_end_matches('_').to_owned()
    }

    /// The error of a request or a job that should have succeeded.
    fn error(&self) -> Option<String> {
        let finding = &self.failure.0;
        match self.failure_code() {
            Some(code) => (!code.is_empty()).then(|| code.to_owned()),
            _ if self.check().is_items() || self.rejects_call() => {
                finding.got.reply().map(words::outcome)
            }
            _ => None,
        }
    }

    fn rejects_call(&self) -> bool {
        self.failure.0.is_wrong_rejection()
            && (self.check().operation().is_some() || self.check().is_restart())
    }

    /// The symptom, with what the failing request needs for it.
    fn what(&self) -> String {
        let (symptom, check) = (self.symptom(), self.check());
        let start = format!("{} ", self.operation());
        match symptom
            .strip_prefix(&start)
            .filter(|_| self.is_minimal && check.marks.field.is_none())
        {
            Some(rest) => format!(
                "{}{} {rest}",
                self.operation(),
                Trigger::phrase(&Trigger::all_of(check.input()))
            ),
            None => symptom,
        }
    }

    fn symptom(&self) -> String {
        let (finding, check) = (&self.failure.0, self.check());
        if let Some((title, _)) = &check.marks.field {
            return title.clone();
        }
        let operation = self.operation();
        let of_index = match check.index().is_some() || check.input().has("IndexName") {
            true => " of an index",
            false => "",
        };
        let is_repeated =
            |it: &Step| it.input().has("ClientRequestToken") && it.input() == check.input();
        match &finding.insight {
            Some(Insight::Harm(harm)) => harm.words(),
            _ if self.failure_code().is_some() => self.failed_job(),
            _ if finding.got == Got::OtherFormat => lookback_cases::story::title(finding),
            _ if check.is_items() && finding.got.reply().is_some() => {
                let of_table = match finding.recovery_path() {
                    Some(RecoveryPath::Import) => " of an imported table",
                    Some(_) => " of a restored table",
                    None => "",
                };
                format!("Scan{of_index}{of_table} fails")
            }
            _ if self.rejects_call() && self.sequence.setup().iter().any(is_repeated) => {
                format!("{operation} rejects a repeated request")
            }
            _ if self.rejects_call() => format!("{operation} rejects a valid request"),
            Some(Insight::NoDataFile) if check.checks_records() => {
                "an incremental export is COMPLETED without a data file".to_owned()
            }
            Some(Insight::NoDataFile) => "an export is COMPLETED without a data file".to_owned(),
            _ if operation == "ListBackups"
                && matches!(&finding.got, Got::Value(it) if it.json == "[]") =>
            {
                match check.input().text("BackupType") {
                    Some("SYSTEM") => "ListBackups lists no SYSTEM backup".to_owned(),
                    _ => "ListBackups lists no backup".to_owned(),
                }
            }
            _ if self.applies_retry() => "a retried transaction takes effect twice".to_owned(),
            _ if self.has_wrong_live_items() => {
                format!("{operation}{of_index} {}", self.wrong_items())
            }
            _ if let Some(path) = finding.recovery_path()
                && (words::has_no_known_cause(finding)
                    || self.has_failed_job && self.failure.mismatch().is_some()) =>
            {
                let wrong = match self.later_write() {
                    Some(write) => format!("is affected by a later {write}"),
                    None => self.wrong_items(),
                };
                format!("{} {wrong}", self.recovery(path))
            }
            _ if finding.is_wrong_acceptance()
                && check.writes_items()
                && self
                    .test
                    .check()
                    .expects_text(|it| it == "ValidationException") =>
            {
                format!("{operation} accepts an invalid request")
            }
            _ if let Some(part) = finding.pointer().filter(|_| check.is_export()) => {
                let part = segments(part)
                    .into_iter()
                    .filter(|it| it.parse::<usize>().is_err() && it != "wrong");
                let format = if self.sequence.mentions("ION") {
                    " as Ion"
                } else {
                    ""
                };
                format!(
                    "an export{format} writes wrong {}",
                    Vec::from_iter(part).join(" ")
                )
            }
            _ if finding.tier() > Some(Tier::Data) && finding.pointer().is_some() => {
                lookback_cases::story::title(finding)
            }
            _ => words::cause(finding),
        }
    }

    fn failed_job(&self) -> String {
        if self.operation() == "DescribeExport" {
            return "an export ends as FAILED".to_owned();
        }
        format!("an import{} ends as FAILED", self.of_files())
    }

    /// The compression or the format that an import needs to fail.
    fn of_files(&self) -> String {
        let mut formats = ["CSV", "ION"].into_iter();
        let format = formats.find(|it| self.is_minimal && self.sequence.mentions(it));
        let input = self.compression().or(format);
        input.map_or_else(String::new, |it| format!(" of {it} files"))
    }

    fn recovery(&self, path: RecoveryPath) -> String {
        match path {
            RecoveryPath::PointInTime => "a restore to a point in time".to_owned(),
            RecoveryPath::Backup | RecoveryPath::SystemBackup => {
                format!("the restore of a {}", path.display_name())
            }
            RecoveryPath::Export if self.is_minimal && self.sequence.mentions("ExportTime") => {
                "an export of an earlier time".to_owned()
            }
            RecoveryPath::Import => format!("the import{}", self.of_files()),
            _ => format!("the {}", path.display_name()),
        }
    }

    fn wrong_items(&self) -> String {
        let finding = &self.failure.0;
        let (article, noun) = match self.check().checks_records() {
            true => ("a", "record"),
            false => ("an", "item"),
        };
        let is_absent = finding.wanted == Wanted::Absent && self.operation() == "GetItem";
        let is_whole = finding.pointer().is_some_and(|it| {
            it == "/Item"
                || self
                    .sequence
                    .key_type(it.trim_start_matches("/Item/"))
                    .is_some()
        });
        let is_extra = self.failure.mismatch() == Some(Mismatch::Extra) || (is_absent && is_whole);
        let has_expiry = self.is_minimal
            && self.sequence.calls("UpdateTimeToLive")
            && self.has_wrong_live_items();
        match (self.failure.mismatch(), finding.pointer()) {
            _ if self.loses_digits() => "returns a wrong number".to_owned(),
            (Some(Mismatch::Missing), _) => format!("lacks {article} {noun}"),
            _ if is_extra && has_expiry => "returns an item that has expired".to_owned(),
            _ if is_extra => format!("returns an extra {noun}"),
            (Some(Mismatch::Repeated), _) => format!("returns {article} {noun} twice"),
            (Some(_), _) => format!("returns {article} {noun} with wrong attributes"),
            (_, Some("/Item")) if finding.got == Got::Nothing => "finds no item".to_owned(),
            (_, Some("/Item")) => "returns a wrong item".to_owned(),
            (_, Some("/Attributes")) => "returns wrong attributes".to_owned(),
            (_, Some("/Count")) => "returns a wrong count".to_owned(),
            _ => "returns wrong items".to_owned(),
        }
    }
}
