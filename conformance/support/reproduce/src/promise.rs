//! Names a shrunk failure, and the clause that it breaks. What has survived shrinking is what the bug is about.

use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::finding::{Got, Insight, Mismatch, RecoveryPath, Tier};
use lookback_cases::words;
use lookback_protocol::number::Number;
use serde_json::Value;

use crate::json::{Json, any_string};
use crate::reproduction::Reproduction;
use crate::step;

/// The fields and operations that have a clause of their own, the most specific first.
const FEATURES: [(&str, &str); 19] = [
    ("UpdateTimeToLive", "TTL-005"),
    ("ClientRequestToken", "ITEM-019"),
    ("ConditionalCheckFailedException", "ITEM-014"),
    ("FilterExpression", "ITEM-042"),
    ("QueryFilter", "ITEM-042"),
    ("ScanFilter", "ITEM-042"),
    ("ProjectionExpression", "ITEM-048"),
    ("AttributesToGet", "ITEM-048"),
    ("Statement", "ITEM-045"),
    ("UpdateItem", "ITEM-015"),
    ("UpdateExpression", "ITEM-015"),
    ("ConditionExpression", "ITEM-046"),
    ("Expected", "ITEM-046"),
    ("TransactWriteItems", "ITEM-018"),
    ("BatchGetItem", "ITEM-017"),
    ("Limit", "ITEM-022"),
    ("Query", "ITEM-020"),
    ("TotalSegments", "ITEM-021"),
    ("index", "ITEM-021"),
];
/// A double holds this many digits.
const SHORT_DIGITS: usize = 15;

fn has_long_number(value: &Value) -> bool {
    let is_long = |text: &str| {
        text.trim_matches(['-', '0', '.'])
            .chars()
            .filter(char::is_ascii_digit)
            .count()
            > SHORT_DIGITS
    };
    ["N", "NS"]
        .iter()
        .any(|it| any_string(value.at(it), is_long))
        || value
            .list("")
            .iter()
            .chain(value.fields("").map(|it| it.1))
            .any(has_long_number)
}

impl Reproduction {
    /// Whether a live table has returned wrong items.
    fn has_wrong_live_items(&self) -> bool {
        let finding = &self.failure.0;
        let has_items = finding.tier() == Some(Tier::Data)
            || finding
                .pointer()
                .is_some_and(|it| it.starts_with("/Attributes"));
        has_items
            && finding.recovery_path().is_none()
            && !finding.got.is_error()
            && !self.sequence.check().has("export")
    }

    /// Whether it needs a key whose number is not written in its normal form, such as `1e2`.
    fn has_respelled_key(&self) -> bool {
        let names = Vec::from_iter(self.sequence.definitions().flat_map(step::key_names));
        let items = self.sequence.steps.iter().filter_map(step::item_of);
        let mut numbers =
            items.flat_map(|item| names.iter().filter_map(|it| item.get(it)?.at("N").as_str()));
        self.is_minimal
            && numbers.any(|text| Number::parse(text).is_ok_and(|it| it.to_string() != text))
    }

    /// The compression of its import, if the failure needs one. The files of an export are compressed in any case.
    fn compression(&self) -> Option<&'static str> {
        let is_needed = self.is_minimal && !self.sequence.calls("ExportTableToPointInTime");
        ["GZIP", "ZSTD"]
            .into_iter()
            .find(|it| is_needed && self.sequence.mentions(it))
    }

    fn loses_digits(&self) -> bool {
        self.is_minimal && self.has_wrong_live_items() && has_long_number(self.sequence.check())
    }

    /// The id of the broken clause, given the one that the whole case was reported under.
    pub fn clause<'c>(&'c self, reported: &'c str) -> &'c str {
        let (finding, sequence) = (&self.failure.0, &self.sequence);
        let is_of_items =
            step::writes_items(sequence.check()) || step::reads_items(sequence.check());
        let feature = FEATURES
            .iter()
            .find(|it| self.is_minimal && sequence.mentions(it.0))
            .map(|it| it.1);
        let import = sequence.steps.iter().rfind(|it| it.has("/in/InputFormat"));
        match finding.clause.as_deref().or(clause_of_files(finding)) {
            _ if reported.is_empty() => reported,
            Some(clause) => clause,
            None if sequence.is_scenario => reported,
            None if self.has_wrong_live_items() && self.has_respelled_key() => "ITEM-023",
            None if self.compression().is_some() => "IMPORT-027",
            None if self.loses_digits() => "ITEM-007",
            None if self.has_wrong_live_items() => feature.unwrap_or("ITEM-024"),
            None if is_of_items && finding.recovery_path().is_none() && finding.got.is_error() => {
                feature.unwrap_or(reported)
            }
            None => match import
                .filter(|_| reported == RecoveryPath::Import.guarantee_clause())
                .map(|it| it.text("/in/InputFormat"))
            {
                Some("CSV") => "IMPORT-033",
                Some("ION") => "IMPORT-031",
                Some(_) => "IMPORT-030",
                None => reported,
            },
        }
    }

    /// What goes wrong, without names or values.
    pub fn title(&self) -> String {
        let (finding, check) = (&self.failure.0, self.sequence.check());
        let noun = if check.has("changes") {
            "a record"
        } else {
            "an item"
        };
        let wrong = match (self.failure.mismatch(), finding.pointer()) {
            _ if self.loses_digits() => "returns a wrong number".to_owned(),
            (Some(Mismatch::Missing), _) => format!("lacks {noun}"),
            (Some(Mismatch::Extra), _) => format!("returns {noun} that should not be there"),
            (Some(Mismatch::Repeated), _) => format!("returns {noun} twice"),
            (Some(_), _) => format!("returns {noun} with wrong attributes"),
            (_, Some("/Item")) if finding.got == Got::Nothing => "finds no item".to_owned(),
            (_, Some("/Item")) => "returns a wrong item".to_owned(),
            (_, Some("/Attributes")) => "returns wrong attributes".to_owned(),
            (_, Some("/Count")) => "returns a wrong count".to_owned(),
            _ => "returns wrong items".to_owned(),
        };
        if let Some(Insight::Failure { code, .. } | Insight::FailedImport { code, .. }) =
            &finding.insight
        {
            let job = if check.has("export") || check.has("/in/ExportArn") {
                "export"
            } else {
                "import"
            };
            let input = self.compression().or(["CSV", "ION"]
                .into_iter()
                .find(|it| self.sequence.mentions(it)));
            let input = input
                .filter(|_| self.is_minimal)
                .map(|it| format!(" of {it} files"))
                .unwrap_or_default();
            return format!(
                "an {job}{input} ends as FAILED{}{code}",
                if code.is_empty() { "" } else { " with " }
            );
        } else if finding.insight == Some(Insight::NoDataFile) {
            return format!(
                "an {}export is COMPLETED without a data file",
                if check.has("changes") {
                    "incremental "
                } else {
                    ""
                }
            );
        } else if step::operation(check) == "ListBackups"
            && matches!(&finding.got, Got::Value(it) if it.json == "[]")
        {
            return format!(
                "ListBackups lists no {}backup",
                if check.text("/in/BackupType") == "SYSTEM" {
                    "SYSTEM "
                } else {
                    ""
                }
            );
        } else if self.has_wrong_live_items() {
            let read = if check.has("items") {
                "Scan"
            } else {
                step::operation(check)
            };
            let index = if check.has("index") || check.has("/in/IndexName") {
                " of an index"
            } else {
                ""
            };
            let write = self
                .sequence
                .setup()
                .iter()
                .rfind(|it| step::writes_items(it))
                .map(step::operation);
            let write = write
                .filter(|it| self.is_minimal && !["PutItem", "BatchWriteItem"].contains(it))
                .map(|it| format!(" after {it}"));
            return format!("{read}{index} {wrong}{}", write.unwrap_or_default());
        }
        match finding
            .recovery_path()
            .filter(|_| words::has_no_known_cause(finding))
        {
            Some(RecoveryPath::PointInTime) => format!("a restore to a point in time {wrong}"),
            Some(path @ (RecoveryPath::Backup | RecoveryPath::SystemBackup)) => {
                format!("the restore of a {} {wrong}", path.display_name())
            }
            Some(path) => format!("the {} {wrong}", path.display_name()),
            None => words::cause(finding),
        }
    }
}
