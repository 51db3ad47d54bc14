//! Words the *symptom*, the first part of a title, which says what goes wrong in the last step (the
//! [check](Reproduction::check)). Called by `Reproduction::title`.
//!
//! Each method that returns an `Option` recognises one kind of failure, and returns `None` for the others.
//!
//! A *recovery* is a restore, an export or an import. A failure *needs* whatever the shrinker has tried to remove, and
//! could not.

use lookback_client::Operation::{DescribeExport, GetItem, ListBackups, UpdateTimeToLive};
use lookback_findings::finding::{Got, Insight, Mismatch, RecoveryPath, Tier, Wanted};
use lookback_findings::{failure_report, words};
use lookback_sequence::json::Json;

use crate::reproduction::Reproduction;

impl Reproduction {
    /// The first description that fits the failure. Several may fit, so the order matters: it goes from the cause of a
    /// failure to what was seen of it. For example, an import that has failed also lacks its items, and the title has
    /// to name the failed import.
    pub(super) fn symptom(&self) -> String {
        self.worded_by_runner()
            .or_else(|| self.failed_job())
            .or_else(|| self.other_export_format())
            .or_else(|| self.failed_scan())
            .or_else(|| self.rejected_call())
            .or_else(|| self.export_without_data())
            .or_else(|| self.empty_list_of_backups())
            .or_else(|| self.wrong_live_items())
            .or_else(|| self.wrong_recovered_items())
            .or_else(|| self.accepted_write())
            .or_else(|| self.wrong_export_files())
            .unwrap_or_else(|| self.general_symptom())
    }

    /// A failure that the runner has already put into words: a wrong field of a response, the damage that an injected
    /// fault has done, or one that only an earlier call explains.
    fn worded_by_runner(&self) -> Option<String> {
        if let Some(field) = &self.check().marks.field {
            return Some(field.title.clone());
        }
        if let Some(Insight::Harm(harm)) = &self.finding().insight {
            return Some(harm.words());
        }
        failure_report::title_of_earlier_cause(self.finding())
    }

    /// The symptom of a failure that no other method recognises.
    fn general_symptom(&self) -> String {
        let finding = self.finding();
        // For a wrong field or wrong items, the title of the report's failure report will do. For a wrong status or
        // error, `words::cause` is better: it names the expected error, which a failure report's title leaves to the
        // lines below it.
        if finding.pointer().is_some() || finding.tier() == Some(Tier::Data) {
            return failure_report::title(finding);
        }
        words::cause(finding)
    }

    /// An export or an import that should have completed.
    fn failed_job(&self) -> Option<String> {
        // The title names the code in a part of its own. See `Reproduction::error`.
        let _code = self.failure_code()?;
        if self.operation() == DescribeExport {
            return Some("an export ends as FAILED".to_owned());
        }
        Some(format!("an import{} ends as FAILED", self.files_suffix()))
    }

    /// An export whose files are not in the requested format.
    fn other_export_format(&self) -> Option<String> {
        let finding = self.finding();
        (finding.got == Got::OtherFormat).then(|| failure_report::title(finding))
    }

    /// A comparison of items whose Scan should have succeeded.
    fn failed_scan(&self) -> Option<String> {
        if !self.check().is_items() || self.finding().got.reply().is_none() {
            return None;
        }
        let of_table = match self.finding().recovery_path() {
            Some(RecoveryPath::Import) => " of an imported table",
            Some(_) => " of a restored table",
            None => "",
        };
        Some(format!("Scan{}{of_table} fails", self.index_suffix()))
    }

    /// A call that should have succeeded.
    fn rejected_call(&self) -> Option<String> {
        if !self.rejects_call() {
            return None;
        }
        let check = self.check();
        let mut earlier = self.sequence.setup().iter();
        let is_repeated = check.input().has("ClientRequestToken") && earlier.any(|step| step.input() == check.input());
        let kind = if is_repeated { "repeated" } else { "valid" };
        Some(format!("{} rejects a {kind} request", self.operation()))
    }

    /// An export that has completed, but has written no data file.
    fn export_without_data(&self) -> Option<String> {
        if !matches!(self.finding().insight, Some(Insight::NoDataFile)) {
            return None;
        }
        let kind = if self.check().checks_records() { "incremental export" } else { "export" };
        Some(format!("an {kind} is COMPLETED without a data file"))
    }

    /// A ListBackups that should have listed something.
    fn empty_list_of_backups(&self) -> Option<String> {
        let is_empty_list = matches!(&self.finding().got, Got::Value(got) if got.json == "[]");
        if is_empty_list && self.operation() == ListBackups {
            let is_system = self.check().input().is("BackupType", "SYSTEM");
            let kind = if is_system { "SYSTEM backup" } else { "backup" };
            return Some(format!("ListBackups lists no {kind}"));
        }
        None
    }

    /// Wrong items of a live table.
    fn wrong_live_items(&self) -> Option<String> {
        if !self.has_wrong_live_items() {
            return None;
        }
        if self.applies_transaction_twice() {
            return Some("a retried transaction takes effect twice".to_owned());
        }
        let operation = self.operation();
        Some(format!("{operation}{} {}", self.index_suffix(), self.how_items_are_wrong()))
    }

    /// Wrong items of a recovery that nothing else explains. A known cause is left to the later methods in
    /// [`Self::symptom`].
    fn wrong_recovered_items(&self) -> Option<String> {
        let path = self.finding().recovery_path()?;
        // An import that fails on the model too is meant to fail, so its failure does not explain the wrong items.
        let is_of_intended_failure = self.has_failed_job && self.failure.mismatch().is_some();
        let is_unexplained = words::has_no_known_cause(self.finding()) || is_of_intended_failure;
        if !is_unexplained {
            return None;
        }
        let wrong = match self.later_write() {
            Some(write) => format!("is affected by a later {write}"),
            None => self.how_items_are_wrong(),
        };
        Some(format!("{} {wrong}", self.recovery_as_subject(path)))
    }

    /// A write that the service accepts although the model rejects it as invalid. The case file may expect just any
    /// HTTP 400, so this looks at the steps of the pytest file (`self.test`), which name the ValidationException.
    fn accepted_write(&self) -> Option<String> {
        let is_invalid = self.check().writes_items() && self.test.check().expects("ValidationException");
        if !is_invalid || !self.finding().is_wrong_acceptance() {
            return None;
        }
        Some(format!("{} accepts an invalid request", self.operation()))
    }

    /// A wrong part of the manifests or of the lines of an export.
    fn wrong_export_files(&self) -> Option<String> {
        if !self.check().is_export() || self.finding().pointer().is_none() {
            return None;
        }
        let title = failure_report::title(self.finding());
        if self.needs("ION") {
            return Some(format!("{title}, with ION"));
        }
        Some(title)
    }

    /// The words ` of an index` if the final check reads one, or else none.
    fn index_suffix(&self) -> &'static str {
        if self.check().reads_index() { " of an index" } else { "" }
    }

    /// The compression or the format that an import needs to fail, as in ` of CSV files`.
    fn files_suffix(&self) -> String {
        let format = ["CSV", "ION"].into_iter().find(|name| self.needs(name));
        match self.compression().or(format) {
            Some(kind) => format!(" of {kind} files"),
            None => String::new(),
        }
    }

    /// A recovery as the subject of a sentence.
    fn recovery_as_subject(&self, path: RecoveryPath) -> String {
        match path {
            RecoveryPath::PointInTime => "a restore to a point in time".to_owned(),
            RecoveryPath::Backup | RecoveryPath::SystemBackup => {
                format!("the restore of a {}", path.display_name())
            }
            RecoveryPath::Export if self.needs("ExportTime") => "an export of an earlier time".to_owned(),
            RecoveryPath::Import => format!("the import{}", self.files_suffix()),
            _ => format!("the {}", path.display_name()),
        }
    }

    /// How items are wrong, as the rest of a sentence.
    fn how_items_are_wrong(&self) -> String {
        if self.loses_digits() {
            return "returns a wrong number".to_owned();
        }
        let (article, noun) = if self.check().checks_records() { ("a", "record") } else { ("an", "item") };
        match self.failure.mismatch() {
            Some(Mismatch::Missing) => format!("lacks {article} {noun}"),
            Some(Mismatch::Extra) => self.how_item_is_extra(noun),
            // The response to a GetItem can have an extra item too, which its finding reports as a field that should be
            // absent.
            _ if self.gets_absent_item() => self.how_item_is_extra(noun),
            Some(Mismatch::Repeated) => format!("returns {article} {noun} twice"),
            Some(_) => format!("returns {article} {noun} with wrong attributes"),
            None => self.how_response_is_wrong().to_owned(),
        }
    }

    /// The rest of a sentence about an item or a record that should not be there. `noun` says which of the two it is.
    fn how_item_is_extra(&self, noun: &str) -> String {
        if self.needs_expiry() {
            return "returns an item that has expired".to_owned();
        }
        format!("returns an extra {noun}")
    }

    /// Whether the live table is wrong only if it has a time to live.
    fn needs_expiry(&self) -> bool {
        self.is_minimal && self.sequence.calls(UpdateTimeToLive) && self.has_wrong_live_items()
    }

    /// Whether a GetItem returns an item, or the key of one, that should not be there.
    fn gets_absent_item(&self) -> bool {
        let finding = self.finding();
        let Some(pointer) = finding.pointer() else {
            return false;
        };
        let attribute = pointer.trim_start_matches("/Item/");
        let is_whole_item = pointer == "/Item" || self.sequence.key_type(attribute).is_some();
        is_whole_item && finding.wanted == Wanted::Absent && self.operation() == GetItem
    }

    /// How the items in the response to a single call are wrong, as the rest of a sentence.
    fn how_response_is_wrong(&self) -> &'static str {
        match self.finding().pointer() {
            Some("/Item") if self.finding().got == Got::Nothing => "finds no item",
            Some("/Item") => "returns a wrong item",
            Some("/Attributes") => "returns wrong attributes",
            Some("/Count") => "returns a wrong count",
            _ => "returns wrong items",
        }
    }
}
