//! Finds the clause that a shrunk failure breaks. What has survived shrinking is what the bug is about.

mod clauses;

use lookback_cases::bind::Bindings;
use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::corpus::{Clause, Corpus};
use lookback_cases::finding::{Mismatch, RecoveryPath, Tier, Wanted};
use lookback_protocol::number::Number;
use serde_json::Value;

use crate::edit::sent_items;

use crate::json::{Json, any_string};
use crate::reproduction::Reproduction;
use crate::step::{self, Access, Action, Step};
use clauses::{FEATURES, GROUPS, LIVE_GROUPS, REJECTIONS, general_clause};

/// A double holds this many digits.
const SHORT_DIGITS: usize = 15;
/// Three quarters of the largest item.
const LARGE_ITEM_BYTES: usize = 300 << 10;

fn group_of(clause: &Clause) -> &str {
    clause.id.rsplit_once('-').map_or("", |it| it.0)
}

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
    pub(crate) fn has_wrong_live_items(&self) -> bool {
        let finding = &self.failure.0;
        let has_items = finding.tier() == Some(Tier::Data)
            || finding
                .pointer()
                .is_some_and(|it| it.starts_with("/Attributes"));
        has_items
            && finding.recovery_path().is_none()
            && !finding.got.is_error()
            && !self.check().is_export()
    }

    /// Whether it needs a key whose number is not written in its normal form, such as `1e2`.
    fn has_respelled_key(&self) -> bool {
        let names = Vec::from_iter(self.sequence.definitions().flat_map(step::key_names));
        let items = self.sequence.iter().filter_map(Step::item);
        let mut numbers =
            items.flat_map(|item| names.iter().filter_map(|it| item.get(it)?.text("N")));
        self.is_minimal
            && numbers.any(|text| Number::parse(text).is_ok_and(|it| it.to_string() != text))
    }

    /// The compression of its import, if the failure needs one. The files of an export are compressed in any case.
    pub(crate) fn compression(&self) -> Option<&'static str> {
        let is_needed = self.is_minimal && !self.sequence.calls("ExportTableToPointInTime");
        ["GZIP", "ZSTD"]
            .into_iter()
            .find(|it| is_needed && self.sequence.mentions(it))
    }

    pub(crate) fn loses_digits(&self) -> bool {
        self.is_minimal && self.has_wrong_live_items() && has_long_number(&self.check().file())
    }

    /// The id of the clause that its failing assertion is about. `cited` are those that the whole case was reported under, the most
    /// likely first. Without any, only the reference model says what is right.
    pub fn clause<'c>(&'c self, corpus: &Corpus, cited: &[&'c str]) -> Option<&'c str> {
        let finding = &self.failure.0;
        let cited = Vec::from_iter(cited.iter().copied().filter(|it| !it.is_empty()));
        if let Some(harm) = finding.harm() {
            return harm.clause();
        }
        // No clause says which attributes `ReturnValues` selects.
        let selects = self
            .check()
            .input()
            .text("ReturnValues")
            .is_some_and(|it| it != "ALL_NEW");
        if selects
            && finding
                .pointer()
                .is_some_and(|it| it.starts_with("/Attributes"))
        {
            return None;
        }
        let first = cited.first()?;
        if self.check().marks.field.is_some() {
            return Some(first);
        }
        if let Some(clause) = clause_of_files(finding) {
            return Some(clause);
        }
        let known = |id: &'c str| Some((id, corpus.clauses.get(id)?));
        let named = finding
            .clause
            .as_deref()
            .into_iter()
            .chain(cited.iter().copied());
        let related = Vec::from_iter(named.filter_map(known).filter(|it| self.is_related(it.1)));
        // The author of a scenario has chosen its clauses for its checks.
        let chosen = related
            .first()
            .map(|it| it.0)
            .filter(|_| self.sequence.is_scenario);
        if let Some(path) = self.path_of_items() {
            let is_of_path = |it: &&(&str, &Clause)| !LIVE_GROUPS.contains(&group_of(it.1));
            let of_path = related.iter().find(is_of_path).map(|it| it.0);
            return chosen.and(of_path).or(Some(self.clause_of_path(path)));
        }
        if self.has_wrong_live_items() {
            return chosen.or(Some(self.clause_of_live_items()));
        }
        let general = general_clause(self.operation(), &self.sequence);
        let says = |words: &[&str]| {
            let mut clauses = related.iter().copied().chain(general.and_then(known));
            let has_word = |text: &str| {
                text.split(|it: char| !it.is_ascii_alphanumeric())
                    .any(|it| words.contains(&it))
            };
            clauses
                .find(|(_, it)| {
                    has_word(&it.statement) || it.facts.as_deref().is_some_and(has_word)
                })
                .map(|it| it.0)
        };
        match (
            finding.pointer().filter(|_| !finding.got.is_error()),
            &finding.wanted,
        ) {
            (Some(pointer), wanted) => {
                let fields = Vec::from_iter(
                    pointer
                        .split('/')
                        .filter(|it| it.starts_with(char::is_uppercase)),
                );
                // The runner demands some fields by itself, whatever the case is about.
                let is_chosen = finding.clause.is_none() && !matches!(wanted, Wanted::Binding(_));
                let of_field = fields.last().and_then(|it| says(&[it]));
                let of_listing = general.filter(|_| {
                    fields.len() == 1 && self.check().access() == Some(Access::Listing)
                });
                chosen
                    .filter(|_| is_chosen)
                    .or(of_listing)
                    .or(of_field)
                    .or_else(|| says(&fields))
            }
            _ if self.check().wants_error() => {
                let errors = match &finding.wanted {
                    Wanted::Error(names) => Vec::from_iter(names.iter().map(String::as_str)),
                    _ => Vec::new(),
                };
                let of_errors = related
                    .iter()
                    .find(|it| matches!(group_of(it.1), "VALIDATION" | "ERRORS"));
                let stated = || of_errors.map(|it| it.0).or_else(|| says(&REJECTIONS));
                let of_key = self.has_mistyped_key().then_some("ITEM-004");
                of_key.or(says(&errors)).or(chosen).or_else(stated)
            }
            _ if self.check().writes_items() || self.check().reads_items() => {
                // The clause of a put says what it does, and not which items it accepts.
                let general = general.filter(|_| self.operation() != "PutItem");
                chosen.or(self.limit()).or(self.feature()).or(general)
            }
            _ => chosen.or(self.clause_of_changed_source()).or(general),
        }
    }

    /// The clause by which a restore depends on its backup alone, if the failure needs a later change of the table.
    fn clause_of_changed_source(&self) -> Option<&'static str> {
        let steps = self.sequence.iter();
        let mut later = steps.skip_while(|it| !it.calls("CreateBackup"));
        let has_changed = later.any(|it| it.input().has("GlobalSecondaryIndexUpdates"));
        (self.is_minimal && has_changed && self.operation() == "RestoreTableFromBackup")
            .then_some("RESTORED-SETTINGS-002")
    }

    /// The operation whose response is wrong.
    pub(crate) fn operation(&self) -> &str {
        match self.check().action {
            Action::Items(_) => "Scan",
            Action::Table(_) => "DescribeTable",
            Action::Export(_) => "DescribeExport",
            _ => (self.check().operation()).unwrap_or(self.failure.0.operation()),
        }
    }

    /// Whether a clause is about the failing call, or about an earlier one whose result that call looks at.
    fn is_related(&self, clause: &Clause) -> bool {
        let (operation, check) = (self.operation(), self.check());
        let Some((_, operations)) = GROUPS.iter().find(|it| it.0.contains(&group_of(clause)))
        else {
            // The other groups are about any operation, and so about no call that merely prepares a case.
            return !self.failure.0.is_wrong_rejection() || clause.statement.contains(operation);
        };
        let looks_at_result =
            check.is_read() && operations.iter().any(|it| self.sequence.calls(it));
        let is_of_items =
            group_of(clause) == "ITEM" && (check.writes_items() || check.reads_items());
        operations.contains(&operation) || looks_at_result || is_of_items
    }

    /// The path that has failed to deliver its items.
    fn path_of_items(&self) -> Option<RecoveryPath> {
        let (finding, check) = (&self.failure.0, self.check());
        let has_items = self.failure.mismatch().is_some() || self.failure.job_failure().is_some();
        let of_check = match self.operation() {
            "DescribeExport" if self.sequence.mentions("INCREMENTAL_EXPORT") => {
                Some(RecoveryPath::Incremental)
            }
            "DescribeExport" => Some(RecoveryPath::Export),
            "DescribeImport" => Some(RecoveryPath::Import),
            _ => None,
        };
        let is_read = finding.tier() == Some(Tier::Data) && check.reads_items();
        let path = finding.recovery_path().or(of_check);
        path.filter(|_| has_items || is_read)
    }

    fn clause_of_path(&self, path: RecoveryPath) -> &'static str {
        let (sequence, check) = (&self.sequence, self.check());
        let import = sequence.iter().rfind(|it| it.input().has("InputFormat"));
        match path {
            RecoveryPath::Import if check.index().is_some() => "IMPORT-051",
            _ if check.index().is_some() || check.input().has("IndexName") => "CONSISTENCY-008",
            RecoveryPath::PointInTime if sequence.mentions("UseLatestRestorableTime") => {
                "PITR-RESTORE-008"
            }
            RecoveryPath::Export if sequence.has_filter() => "EXPORT-FULL-023",
            RecoveryPath::Export if sequence.mentions("ExportTime") => "EXPORT-FULL-009",
            RecoveryPath::Incremental => self.clause_of_records(),
            RecoveryPath::Import if self.compression().is_some() => "IMPORT-027",
            RecoveryPath::Import => match import.and_then(|it| it.input().text("InputFormat")) {
                Some("CSV") if self.has_quotes() => "IMPORT-053",
                Some("CSV") if sequence.mentions("Delimiter") => "IMPORT-034",
                Some("CSV") if self.failure.job_failure().is_some() => "IMPORT-032",
                Some("CSV") => "IMPORT-033",
                Some("ION") => "IMPORT-031",
                _ => "IMPORT-030",
            },
            path => path.guarantee_clause(),
        }
    }

    fn has_quotes(&self) -> bool {
        let mut puts = self.sequence.select(|it| it.is_put());
        puts.any(|it| any_string(&crate::source::encoded(it.1), |it| it.contains('"')))
    }

    /// The clause about the kind of record that an incremental export has wrong.
    fn clause_of_records(&self) -> &'static str {
        let mut records = self.check().lists()[3].into_iter().flatten();
        let record = records.find(|it| self.failure.key() == Some(it.at("keys")));
        match (self.failure.mismatch(), record) {
            _ if self.sequence.has_filter() => "EXPORT-INCR-027",
            (Some(Mismatch::Missing), Some(record)) if !record.has("new") => "EXPORT-INCR-014",
            (Some(Mismatch::Missing), Some(record)) if record.has("old") => "EXPORT-INCR-013",
            (Some(Mismatch::Missing), Some(_)) if !self.sequence.mentions("NEW_IMAGE") => {
                "EXPORT-INCR-012"
            }
            (Some(Mismatch::Changed | Mismatch::Repeated), _) => {
                RecoveryPath::Incremental.guarantee_clause()
            }
            _ => "CONSISTENCY-007",
        }
    }

    /// Whether its last call gives a key attribute a value of another type than the declared one.
    fn has_mistyped_key(&self) -> bool {
        let mut attributes = sent_items(self.check()).into_iter().flatten();
        attributes.any(|(name, value)| {
            self.sequence
                .key_type(&name)
                .is_some_and(|it| !value.has(it))
        })
    }

    fn clause_of_live_items(&self) -> &'static str {
        match self.feature() {
            _ if self.has_respelled_key() => "ITEM-023",
            _ if self.loses_digits() => "ITEM-007",
            feature => feature.unwrap_or("ITEM-024"),
        }
    }

    /// The clause of the limit that its items come near.
    fn limit(&self) -> Option<&'static str> {
        let steps = self.sequence.iter().filter(|_| self.is_minimal);
        let mut items = steps.filter_map(Step::item);
        items.find_map(
            |item| match Bindings::new().value(item).ok()?.to_string().len() {
                LARGE_ITEM_BYTES.. => Some("ITEM-006"),
                _ => has_long_number(item).then_some("ITEM-007"),
            },
        )
    }

    fn feature(&self) -> Option<&'static str> {
        let mut features = FEATURES.iter().filter(|it| self.sequence.mentions(it.0));
        let of_index = self.check().index().map(|_| "ITEM-021");
        let feature = features.next().map(|it| it.1).or(of_index);
        feature.filter(|_| self.is_minimal)
    }
}
