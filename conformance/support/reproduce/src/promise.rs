//! Names a shrunk failure, and the clause that it breaks. What has survived shrinking is what the bug is about.

mod clauses;

use lookback_cases::bind::Bindings;
use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::corpus::{Clause, Corpus};
use lookback_cases::finding::{Got, Insight, Mismatch, RecoveryPath, Tier, Wanted};
use lookback_cases::words;
use lookback_protocol::number::Number;
use serde_json::Value;

use crate::json::{Json, any_string};
use crate::reproduction::Reproduction;
use crate::step::{self, Access};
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

    /// The id of the clause that its failing assertion is about. `cited` are those that the whole case was reported under, the most
    /// likely first. Without any, only the reference model says what is right.
    pub fn clause<'c>(&'c self, corpus: &Corpus, cited: &[&'c str]) -> Option<&'c str> {
        let finding = &self.failure.0;
        let cited = Vec::from_iter(cited.iter().copied().filter(|it| !it.is_empty()));
        cited.first()?;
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
                    fields.len() == 1 && step::access(self.sequence.check()) == Access::Listing
                });
                chosen
                    .filter(|_| is_chosen)
                    .or(of_listing)
                    .or(of_field)
                    .or_else(|| says(&fields))
            }
            _ if step::wants_error(self.sequence.check()) => {
                let errors = match &finding.wanted {
                    Wanted::Error(names) => Vec::from_iter(names.iter().map(String::as_str)),
                    _ => Vec::new(),
                };
                let of_errors = related
                    .iter()
                    .find(|it| matches!(group_of(it.1), "VALIDATION" | "ERRORS"));
                let stated = || of_errors.map(|it| it.0).or_else(|| says(&REJECTIONS));
                says(&errors).or(chosen).or_else(stated)
            }
            _ if step::writes_items(self.sequence.check())
                || step::reads_items(self.sequence.check()) =>
            {
                // The clause of a put says what it does, and not which items it accepts.
                let general = general.filter(|_| self.operation() != "PutItem");
                chosen.or(self.feature()).or(self.limit()).or(general)
            }
            _ => chosen.or(general),
        }
    }

    /// The operation whose response is wrong.
    fn operation(&self) -> &str {
        match self.sequence.check() {
            check if check.has("items") => "Scan",
            check if check.has("table") => "DescribeTable",
            check if check.has("export") => "DescribeExport",
            check => step::operation(check),
        }
    }

    /// Whether a clause is about the failing call, or about an earlier one whose result that call looks at.
    fn is_related(&self, clause: &Clause) -> bool {
        let (operation, check) = (self.operation(), self.sequence.check());
        let Some((_, operations)) = GROUPS.iter().find(|it| it.0.contains(&group_of(clause)))
        else {
            // The other groups are about any operation, and so about no call that merely prepares a case.
            return !self.failure.0.is_wrong_rejection() || clause.statement.contains(operation);
        };
        let looks_at_result =
            step::is_read(check) && operations.iter().any(|it| self.sequence.calls(it));
        let is_of_items =
            group_of(clause) == "ITEM" && (step::writes_items(check) || step::reads_items(check));
        operations.contains(&operation) || looks_at_result || is_of_items
    }

    /// The path that has failed to deliver its items.
    fn path_of_items(&self) -> Option<RecoveryPath> {
        let (finding, check) = (&self.failure.0, self.sequence.check());
        let has_items = self.failure.mismatch().is_some() || self.failure.job_failure().is_some();
        let of_check = match self.operation() {
            "DescribeExport" if self.sequence.mentions("INCREMENTAL_EXPORT") => {
                Some(RecoveryPath::Incremental)
            }
            "DescribeExport" => Some(RecoveryPath::Export),
            "DescribeImport" => Some(RecoveryPath::Import),
            _ => None,
        };
        let is_read = finding.tier() == Some(Tier::Data) && step::reads_items(check);
        let path = finding.recovery_path().or(of_check);
        path.filter(|_| has_items || is_read)
    }

    fn clause_of_path(&self, path: RecoveryPath) -> &'static str {
        let (sequence, check) = (&self.sequence, self.sequence.check());
        let import = sequence.steps.iter().rfind(|it| it.has("/in/InputFormat"));
        match path {
            RecoveryPath::Import if check.has("index") => "IMPORT-051",
            _ if check.has("index") || check.has("/in/IndexName") => "CONSISTENCY-008",
            RecoveryPath::PointInTime if sequence.mentions("UseLatestRestorableTime") => {
                "PITR-RESTORE-008"
            }
            RecoveryPath::Export if sequence.mentions("FilterSpecification") => "EXPORT-FULL-023",
            RecoveryPath::Export if sequence.mentions("ExportTime") => "EXPORT-FULL-009",
            RecoveryPath::Incremental
                if !matches!(
                    self.failure.mismatch(),
                    Some(Mismatch::Changed | Mismatch::Repeated)
                ) =>
            {
                "CONSISTENCY-007"
            }
            RecoveryPath::Import if self.compression().is_some() => "IMPORT-027",
            RecoveryPath::Import => match import.map(|it| it.text("/in/InputFormat")) {
                Some("CSV") => "IMPORT-033",
                Some("ION") => "IMPORT-031",
                _ => "IMPORT-030",
            },
            path => path.guarantee_clause(),
        }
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
        let mut items = self
            .sequence
            .steps
            .iter()
            .filter_map(step::item_of)
            .filter(|_| self.is_minimal);
        items.find_map(
            |item| match Bindings::new().value(item).ok()?.to_string().len() {
                LARGE_ITEM_BYTES.. => Some("ITEM-006"),
                _ => has_long_number(item).then_some("ITEM-007"),
            },
        )
    }

    fn feature(&self) -> Option<&'static str> {
        let mut features = FEATURES.iter().filter(|_| self.is_minimal);
        features
            .find(|it| self.sequence.mentions(it.0))
            .map(|it| it.1)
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
        } else if finding.got == Got::OtherFormat {
            return "an export ignores ExportFormat".to_owned();
        } else if let Some(reply) = finding.got.reply().filter(|_| check.has("items")) {
            let index = if check.has("index") {
                "an index of "
            } else {
                ""
            };
            let table = match finding.recovery_path() {
                Some(RecoveryPath::Import) => "an imported table",
                Some(_) => "a restored table",
                None => "a table",
            };
            return format!(
                "Scan of {index}{table} fails with {}",
                words::outcome(reply)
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
                .map(|it| match self.sequence.mentions("ClientRequestToken") {
                    true => format!(" after a repeated {it}"),
                    false => format!(" after {it}"),
                });
            let is_race = self.is_minimal && self.sequence.is_concurrent();
            let write = is_race
                .then(|| " after concurrent writes".to_owned())
                .or(write);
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
            Some(RecoveryPath::Export)
                if self.is_minimal && self.sequence.mentions("ExportTime") =>
            {
                format!("an export of an earlier time {wrong}")
            }
            Some(path) => format!("the {} {wrong}", path.display_name()),
            None => words::cause(finding),
        }
    }
}
