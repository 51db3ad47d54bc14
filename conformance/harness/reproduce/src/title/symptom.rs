//! Words the *symptom*, the first part of a title, which says what goes wrong. Called by `Reproduction::title`.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use lookback_cases::finding::{Got, Insight, Mismatch, RecoveryPath, Tier, Wanted};
use lookback_cases::{story, words};
use lookback_protocol::wire::Operation::{DescribeExport, GetItem, ListBackups, UpdateTimeToLive};

use crate::json::{Json, segments};
use crate::reproduction::Reproduction;

impl Reproduction {
    /// The first description that fits the failure, from the most specific to the most general.
    pub(super) fn symptom(&self) -> String {
        let finding = self.finding();
        if let Some(field) = &self.check().marks.field {
            return field.title.clone();
        }
        if let Some(Insight::Harm(harm)) = &finding.insight {
            return harm.words();
        }
        if self.failure_code().is_some() {
            return self.failed_job();
        }
        if finding.got == Got::OtherFormat {
            return story::title(finding);
        }
        let specific = self
            .failed_request()
            .or_else(|| self.empty_result())
            .or_else(|| self.wrong_data())
            .or_else(|| self.accepted_write())
            .or_else(|| self.wrong_export_files());
        if let Some(symptom) = specific {
            return symptom;
        }
        let is_less_severe_than_wrong_data = finding.tier() > Some(Tier::Data);
        if is_less_severe_than_wrong_data && finding.pointer().is_some() {
            return story::title(finding);
        }
        words::cause(finding)
    }

    fn failed_job(&self) -> String {
        if self.known_operation() == Some(DescribeExport) {
            return "an export ends as FAILED".to_owned();
        }
        format!("an import{} ends as FAILED", self.of_files())
    }

    /// A scan or a call that should have succeeded.
    fn failed_request(&self) -> Option<String> {
        let check = self.check();
        if check.is_items() && self.finding().got.reply().is_some() {
            let of_table = match self.finding().recovery_path() {
                Some(RecoveryPath::Import) => " of an imported table",
                Some(_) => " of a restored table",
                None => "",
            };
            return Some(format!("Scan{}{of_table} fails", self.of_index()));
        }
        if !self.rejects_call() {
            return None;
        }
        let mut earlier = self.sequence.setup().iter();
        let is_repeated = check.input().has("ClientRequestToken")
            && earlier.any(|step| step.input() == check.input());
        let kind = if is_repeated { "repeated" } else { "valid" };
        Some(format!("{} rejects a {kind} request", self.operation()))
    }

    /// An export or a listing with nothing in it.
    fn empty_result(&self) -> Option<String> {
        let finding = self.finding();
        let check = self.check();
        if matches!(finding.insight, Some(Insight::NoDataFile)) {
            let kind = if check.checks_records() {
                "incremental export"
            } else {
                "export"
            };
            return Some(format!("an {kind} is COMPLETED without a data file"));
        }
        let is_empty_list = matches!(&finding.got, Got::Value(got) if got.json == "[]");
        if is_empty_list && self.known_operation() == Some(ListBackups) {
            let is_system = check.input().is("BackupType", "SYSTEM");
            let kind = if is_system { "SYSTEM backup" } else { "backup" };
            return Some(format!("ListBackups lists no {kind}"));
        }
        None
    }

    /// Wrong items of a live table, or of a recovery.
    fn wrong_data(&self) -> Option<String> {
        if self.applies_retry() {
            return Some("a retried transaction takes effect twice".to_owned());
        }
        if self.has_wrong_live_items() {
            let operation = self.operation();
            return Some(format!(
                "{operation}{} {}",
                self.of_index(),
                self.wrong_items()
            ));
        }
        let path = self.finding().recovery_path()?;
        // If the finding has a known cause, the caller names that instead. The exception is an import that fails on the model too: that
        // failure is intended, and does not explain the wrong items.
        let is_of_intended_failure = self.has_failed_job && self.failure.mismatch().is_some();
        if !words::has_no_known_cause(self.finding()) && !is_of_intended_failure {
            return None;
        }
        let wrong = match self.later_write() {
            Some(write) => format!("is affected by a later {write}"),
            None => self.wrong_items(),
        };
        Some(format!("{} {wrong}", self.recovery(path)))
    }

    fn accepted_write(&self) -> Option<String> {
        let is_invalid =
            self.check().writes_items() && self.test.check().expects("ValidationException");
        if !is_invalid || !self.finding().is_wrong_acceptance() {
            return None;
        }
        Some(format!("{} accepts an invalid request", self.operation()))
    }

    /// A wrong part of the manifests or of the lines of an export.
    fn wrong_export_files(&self) -> Option<String> {
        if !self.check().is_export() {
            return None;
        }
        let mut path = segments(self.finding().pointer()?);
        // Drop list indexes and `wrong`, the field under which the runner lists the defects of an export's files, as in
        // `/wrong/md5s`. The title already has that word.
        path.retain(|segment| segment.parse::<usize>().is_err() && segment != "wrong");
        let format = if self.sequence.mentions("ION") {
            " as Ion"
        } else {
            ""
        };
        Some(format!("an export{format} writes wrong {}", path.join(" ")))
    }

    fn of_index(&self) -> &'static str {
        if self.check().reads_index() {
            " of an index"
        } else {
            ""
        }
    }

    /// The compression or the format that an import needs to fail, as in ` of CSV files`.
    fn of_files(&self) -> String {
        let format = ["CSV", "ION"].into_iter().find(|name| self.needs(name));
        match self.compression().or(format) {
            Some(kind) => format!(" of {kind} files"),
            None => String::new(),
        }
    }

    /// A recovery as the subject of a sentence.
    fn recovery(&self, path: RecoveryPath) -> String {
        match path {
            RecoveryPath::PointInTime => "a restore to a point in time".to_owned(),
            RecoveryPath::Backup | RecoveryPath::SystemBackup => {
                format!("the restore of a {}", path.display_name())
            }
            RecoveryPath::Export if self.needs("ExportTime") => {
                "an export of an earlier time".to_owned()
            }
            RecoveryPath::Import => format!("the import{}", self.of_files()),
            _ => format!("the {}", path.display_name()),
        }
    }

    /// How items are wrong, as the rest of a sentence.
    fn wrong_items(&self) -> String {
        if self.loses_digits() {
            return "returns a wrong number".to_owned();
        }
        let (article, noun) = if self.check().checks_records() {
            ("a", "record")
        } else {
            ("an", "item")
        };
        let mismatch = self.failure.mismatch();
        if mismatch == Some(Mismatch::Missing) {
            return format!("lacks {article} {noun}");
        }
        if mismatch == Some(Mismatch::Extra) || self.gets_absent_item() {
            let needs_expiry = self.is_minimal && self.sequence.calls(UpdateTimeToLive);
            if needs_expiry && self.has_wrong_live_items() {
                return "returns an item that has expired".to_owned();
            }
            return format!("returns an extra {noun}");
        }
        match mismatch {
            Some(Mismatch::Repeated) => format!("returns {article} {noun} twice"),
            Some(_) => format!("returns {article} {noun} with wrong attributes"),
            None => self.wrong_items_of_call().to_owned(),
        }
    }

    /// Whether a GetItem returns an item, or the key of one, that should not be there.
    fn gets_absent_item(&self) -> bool {
        let finding = self.finding();
        let Some(pointer) = finding.pointer() else {
            return false;
        };
        let attribute = pointer.trim_start_matches("/Item/");
        let is_whole_item = pointer == "/Item" || self.sequence.key_type(attribute).is_some();
        is_whole_item && finding.wanted == Wanted::Absent && self.known_operation() == Some(GetItem)
    }

    fn wrong_items_of_call(&self) -> &'static str {
        match self.finding().pointer() {
            Some("/Item") if self.finding().got == Got::Nothing => "finds no item",
            Some("/Item") => "returns a wrong item",
            Some("/Attributes") => "returns wrong attributes",
            Some("/Count") => "returns a wrong count",
            _ => "returns wrong items",
        }
    }
}
