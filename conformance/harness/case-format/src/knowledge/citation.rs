//! Chooses the rule (a clause id, such as ITEM-024) that a failure report or a generated test cites for a *finding*,
//! that is, for one difference from what a case expects.
//!
//! If the failed expectation names a rule, that rule is usually cited. Otherwise the rule comes from the row of the
//! wrong field or error in `corpus/api/fields.txt`, if there is one.
//!
//! Wrong items have no such row. They break the rule of the blamed *recovery path* (a backup, restore, export or
//! import), of the read *option* (optional request field) that selects them, or of the write that stored them. For
//! example, if a Query with a FilterExpression returns wrong items, the filter's rule is cited. Which options and
//! writes matter is certain only in a *minimal* case, one that was shrunk until the failure needs every call that is
//! left.

use lookback_client::Operation;
use lookback_findings::finding::{
    Blamed, Finding, Got, Insight, Kind, Mismatch, Place, RecoveryPath, StepKind, Tier, Wanted,
};
use lookback_protocol::error::ErrorCode;
use serde_json::Value;

use super::api::{is_about_items, path_in_response};
use super::differences::{AnswerKind, DifferingRequest, rule_of_operation, rule_of_request, ruling_of_rows};
use super::request::Survey;
use super::table::{self, FieldClass, KnowledgeRow, Placed, Topic};

/// The rule by which reads return what was written.
const DURABLE_WRITES: &str = "ITEM-024";
/// The rule by which only the items whose time has come expire.
const EXPIRY: &str = "TTL-005";
/// The rule by which an import has the items of its objects.
const COMPLETE_IMPORT: &str = "API-027";
/// The rule by which an export has the writes before its time, and not those after it.
const TIME_OF_EXPORT: &str = "EXPORT-FULL-009";
/// The rule by which incremental exports lose no change.
const COMPLETE_CHANGES: &str = "CONSISTENCY-007";
/// The rules by which the indexes of an imported table, and of a restored one, agree with its items.
const IMPORTED_INDEXES: &str = "IMPORT-051";
const RESTORED_INDEXES: &str = "CONSISTENCY-008";
/// The rules by which an export has its two manifests.
const SUMMARY_IS_WRITTEN: &str = "EXPORT-FORMAT-012";
const FILE_MANIFEST: &str = "EXPORT-FORMAT-008";

/// The rule by which an export has data files.
const DATA_FILES: &str = "EXPORT-FORMAT-007";
/// The rule by which backups stay usable without their table.
const SURVIVAL: &str = "SURVIVAL-001";

/// The operations that use a backup.
const USES_OF_BACKUPS: [Operation; 4] =
    [Operation::ListBackups, Operation::DescribeBackup, Operation::RestoreTableFromBackup, Operation::DeleteBackup];

/// The options that decide which items a recovery has, or how they are read.
const OPTIONS_OF_CONTENT: [&str; 6] = [
    "UseLatestRestorableTime",
    "ExportTime",
    "FilterSpecification",
    "InputCompressionType",
    "InputFormatOptions/Csv/HeaderList",
    "InputFormatOptions/Csv/Delimiter",
];

/// The options that change neither the items nor the entries that a request is about, or that nearly every such request
/// has.
const NEUTRAL_OPTIONS: [&str; 11] = [
    "TableName",
    "TableArn",
    "ConsistentRead",
    "KeyConditionExpression",
    "KeyConditions",
    "ExpressionAttributeNames",
    "ExpressionAttributeValues",
    "ReturnValues",
    "ReturnValuesOnConditionCheckFailure",
    "ReturnConsumedCapacity",
    "ReturnItemCollectionMetrics",
];

const WRITES: [Operation; 5] = [
    Operation::PutItem,
    Operation::UpdateItem,
    Operation::DeleteItem,
    Operation::BatchWriteItem,
    Operation::TransactWriteItems,
];

/// A call that is left of a case after complete shrinking.
#[derive(Clone, Copy, Debug)]
pub struct NeededCall<'c> {
    pub operation: Operation,
    /// It may have placeholders for names and values.
    pub request: &'c Value,
}

impl NeededCall<'_> {
    fn is(&self, operation: Operation) -> bool {
        self.operation == operation
    }
}

/// The rule that a finding breaks, in a case that was not shrunk.
///
/// Some rules apply only in a context that the finding does not show: the table was restored, the export is of an
/// earlier time, the table has a time to live, or a certain option got a valid request rejected. Such a rule is cited
/// only if it is among `case_rules`, the rules that the case is about.
pub fn rule_of_finding<'f>(finding: &'f Finding, case_rules: &[&str]) -> Option<&'f str> {
    let citation = Citation::new(finding, &[]);
    let of_restored_table = citation.rule_of_restored_table();
    let is_of_export = citation.path_of_wrong_items() == Some(RecoveryPath::Export);
    let of_earlier_export = (is_of_export && finding.insight.is_none()).then_some(TIME_OF_EXPORT);
    let of_expiry = (citation.rule() == Some(DURABLE_WRITES)).then_some(EXPIRY);
    let mut special_rules = [of_restored_table, of_earlier_export, of_expiry]
        .into_iter()
        .flatten()
        .chain(citation.rules_of_rejected_options());
    citation.own_rule().or(special_rules.find(|it| case_rules.contains(it))).or_else(|| citation.rule())
}

/// The rule that a finding breaks, in a minimal case with these `calls`.
pub fn rule_of_shrunk<'f>(finding: &'f Finding, calls: &[NeededCall<'_>]) -> Option<&'f str> {
    let citation = Citation::new(finding, calls);
    let restores = [Operation::RestoreTableFromBackup, Operation::RestoreTableToPointInTime];
    let needs_restore = restores.into_iter().any(|it| citation.needs(it));
    let of_restored_table = citation.rule_of_restored_table().filter(|_| needs_restore);
    citation.own_rule().or(of_restored_table).or_else(|| citation.rule())
}

/// The rule that wrong items in the response to one request break. That is `rule_of_member`, unless options of a read
/// select them.
pub fn rule_of_items(operation: Operation, request: &Value, rule_of_member: &'static str) -> Option<&'static str> {
    let options = deciding_options(operation, request);
    if options.is_empty() || !is_item_read(operation) {
        return Some(rule_of_member);
    }
    shared_rule(&options)
}

/// The rule about the files of an export, if they are wrong before any item is.
pub fn rule_of_files(finding: &Finding) -> Option<&'static str> {
    match (&finding.got, &finding.insight) {
        (Got::OtherFormat, _) => Some("EXPORT-FORMAT-023"),
        (_, Some(Insight::UnreadableManifest(_))) => Some(FILE_MANIFEST),
        _ => None,
    }
}

struct Citation<'f, 'c> {
    finding: &'f Finding,
    operation: Operation,
    /// The request that has failed, or null if the finding does not have all of it.
    request: Value,
    /// Empty unless the case is minimal.
    needed: &'c [NeededCall<'c>],
}

impl<'f, 'c> Citation<'f, 'c> {
    fn new(finding: &'f Finding, needed: &'c [NeededCall<'c>]) -> Self {
        let quoted = finding.request.as_deref().and_then(|it| it.split_once(' '));
        let own_request = quoted.filter(|(operation, _)| *operation == finding.operation().name());
        let request = own_request.and_then(|(_, body)| body.parse().ok());
        Self { finding, operation: finding.operation(), request: request.unwrap_or_default(), needed }
    }

    fn is_minimal(&self) -> bool {
        !self.needed.is_empty()
    }

    fn needs(&self, operation: Operation) -> bool {
        self.needed.iter().any(|it| it.is(operation))
    }

    /// The rule that the finding itself carries, if any.
    ///
    /// A *relation* (`corpus/api/relations.json`) demands that a response repeats fields of earlier calls. Its rule
    /// covers a whole response, so the row of the wrong field is preferred. DescribeTable is the exception: it has two
    /// rows for each field, and only the relation knows whether the table was restored.
    fn own_rule(&self) -> Option<&'f str> {
        let finding = self.finding;
        if finding.is_broken_relation()
            && finding.assertion.is_none()
            && self.operation != Operation::DescribeTable
            && let Some(rule) = self.rule_of_member()
        {
            return Some(rule);
        }
        finding.clause.as_deref().or(self.rule_of_assertion())
    }

    /// The rule that the step's expectation checks, unless a more specific rule exists: that of a harm such as a crash,
    /// or that of the expected error if the request was rejected with another error.
    fn rule_of_assertion(&self) -> Option<&'f str> {
        let finding = self.finding;
        let is_rejected = finding.got.reply().is_some_and(|it| it.status == 400);
        let has_other_error = is_rejected && finding.is_wrong_status_or_error();
        let is_explained = finding.harm().is_some() || has_other_error && self.rule().is_some();
        finding.asserted.as_deref().filter(|_| !is_explained)
    }

    /// The rule that follows from what differs, ignoring any rule that the finding carries.
    fn rule(&self) -> Option<&'static str> {
        let finding = self.finding;
        if let Some(harm) = finding.harm() {
            return harm.clause();
        }
        if let Some(rule) = rule_of_files(finding) {
            return Some(rule);
        }
        if let Some(path) = self.path_of_wrong_items() {
            return Some(self.rule_of_path(path));
        }
        match &finding.place {
            _ if finding.blamed == Blamed::Unjudged => None,
            Place::Status | Place::Error => self.rule_of_outcome(),
            Place::Rate => table::rule_named(Topic::Rates, self.operation.name()),
            _ if self.has_wrong_stored_items() => self.rule_of_live_items(),
            _ if finding.step.kind == StepKind::Export => rule_of_manifest(finding),
            _ => self.rule_of_member(),
        }
    }

    /// Whether the table's stored items are wrong. Items in the response to a write have a row of their own.
    fn has_wrong_stored_items(&self) -> bool {
        let is_read = match self.finding.step.kind {
            StepKind::Items { .. } => true,
            _ => is_item_read(self.operation),
        };
        self.finding.shows_wrong_items() && (is_read || self.finding.blamed.is_live_table())
    }

    /// The recovery path that has returned wrong items, or whose job has failed.
    fn path_of_wrong_items(&self) -> Option<RecoveryPath> {
        let finding = self.finding;
        // A failed import may first show in another field than its status, such as ErrorCount.
        let has_job_failed = finding.got.string().is_some_and(|it| it == "FAILED")
            || matches!(finding.insight, Some(Insight::FailedImport { .. }));
        if has_job_failed && self.operation == Operation::DescribeImport {
            return Some(RecoveryPath::Import);
        }
        let is_of_items = finding.tier() == Some(Tier::Data) && !finding.got.is_error();
        finding.recovery_path().filter(|_| is_of_items || has_job_failed)
    }

    fn rule_of_path(&self, path: RecoveryPath) -> &'static str {
        let reads_index = match (&self.finding.step.kind, &self.finding.place) {
            (StepKind::Items { reads_index: true }, _) => true,
            (_, Place::Read(read)) => read.index.is_some(),
            _ => self.request.get("IndexName").is_some(),
        };
        let option = self.rule_of_content_option(path);
        match path {
            RecoveryPath::Import if reads_index => IMPORTED_INDEXES,
            _ if reads_index => RESTORED_INDEXES,
            RecoveryPath::Import => option.unwrap_or(COMPLETE_IMPORT),
            RecoveryPath::Incremental if self.lacks_items() => option.unwrap_or(COMPLETE_CHANGES),
            _ => option.unwrap_or(path.guarantee_clause()),
        }
    }

    fn lacks_items(&self) -> bool {
        match &self.finding.kind {
            Kind::Generated { mismatch, .. } => *mismatch == Mismatch::Missing,
            Kind::Listed { counts, .. } => counts.is_some_and(|it| it.missing > 0),
            _ => false,
        }
    }

    /// The rule of an option, such as `ExportTime`, that the minimal case keeps in its restore, export or import
    /// request.
    fn rule_of_content_option(&self, path: RecoveryPath) -> Option<&'static str> {
        let start = match path {
            RecoveryPath::Backup | RecoveryPath::SystemBackup => return None,
            RecoveryPath::PointInTime => Operation::RestoreTableToPointInTime,
            RecoveryPath::Export | RecoveryPath::Incremental => Operation::ExportTableToPointInTime,
            // The files of an export are compressed in any case.
            RecoveryPath::Import if self.needs(Operation::ExportTableToPointInTime) => return None,
            RecoveryPath::Import => Operation::ImportTable,
        };
        let call = self.needed.iter().rfind(|it| it.is(start))?;
        let options = Survey::of(call.operation, call.request).rows_of_options(call.operation);
        let option = options.iter().rfind(|it| OPTIONS_OF_CONTENT.contains(&it.path.as_str()))?;
        Some(option.row.clause)
    }

    /// The rule of the most specific option in a minimal case. In any other case, the rule that all options share.
    fn rule_of_options(&self, options: &[&Placed]) -> Option<&'static str> {
        if self.is_minimal() {
            return Some(options.last()?.row.clause);
        }
        shared_rule(options)
    }

    /// The rule for wrong items in the table that clients write to, as opposed to a restored copy or an export.
    fn rule_of_live_items(&self) -> Option<&'static str> {
        let is_of_read = self.finding.is_of_call() && self.finding.blamed == Blamed::Step;
        let mut options = Vec::new();
        if is_of_read && !self.is_minimal() {
            options = deciding_options(self.operation, &self.request);
        }
        for read in self.needed.iter().filter(|it| is_item_read(it.operation)) {
            options.extend(deciding_options(read.operation, read.request));
        }
        if !options.is_empty() {
            return self.rule_of_options(&options);
        }
        if self.needs(Operation::UpdateTimeToLive) {
            return Some(EXPIRY);
        }
        let mut last_first = self.needed.iter().rev();
        if let Some(rule) = last_first.find_map(Self::rule_of_write) {
            return Some(rule);
        }
        // Cases inspect every table with a Scan, so wrong items there are as likely to be the fault of the write.
        if is_of_read && self.operation != Operation::Scan {
            return Some(table::rows_of(Topic::Response, self.operation).first()?.row.clause);
        }
        Some(DURABLE_WRITES)
    }

    /// The rule of a write, unless it is a plain put, which nearly every failure needs.
    fn rule_of_write(call: &NeededCall<'_>) -> Option<&'static str> {
        if !WRITES.into_iter().any(|it| call.is(it)) {
            return None;
        }
        let mut options = deciding_options(call.operation, call.request);
        // The rule of UpdateExpression is about its grammar, which an accepted write has not broken.
        options.retain(|it| it.path != "UpdateExpression");
        match options.last() {
            Some(option) => Some(option.row.clause),
            None if call.is(Operation::PutItem) => None,
            None => rule_of_operation(call.operation),
        }
    }

    /// The rule for a wrong HTTP status or a wrong error type.
    fn rule_of_outcome(&self) -> Option<&'static str> {
        let is_transaction = self.operation == Operation::TransactWriteItems;
        let rejected = |code: ErrorCode| AnswerKind::Rejected(code.name());
        let expected = match &self.finding.wanted {
            _ if self.finding.narrowed().is_wrong_rejection() => AnswerKind::Accepted,
            Wanted::Error(names) => AnswerKind::Rejected(names.first()?),
            Wanted::Invalid(_) => rejected(ErrorCode::ValidationException),
            Wanted::FailedCondition(_) if is_transaction => rejected(ErrorCode::TransactionCanceledException),
            Wanted::FailedCondition(_) => rejected(ErrorCode::ConditionalCheckFailedException),
            _ => return None,
        };
        let reply = self.finding.got.reply()?;
        let found = match &reply.error {
            _ if self.finding.got.is_server_error() => AnswerKind::ServerError,
            Some(error) => AnswerKind::Rejected(error),
            None if self.finding.got.is_error() => AnswerKind::Rejected(""),
            None => AnswerKind::Accepted,
        };
        if expected == AnswerKind::Accepted
            && let Some(rule) = self.rule_of_failed_operation(found)
        {
            return Some(rule);
        }
        // A wrongly evaluated condition in the legacy parameter `Expected` breaks the rule of that parameter.
        let failed_condition = rejected(ErrorCode::ConditionalCheckFailedException);
        if (expected, found) == (failed_condition, AnswerKind::Accepted) && self.request.get("Expected").is_some() {
            return rule_of_request(self.operation, "Expected");
        }
        let call = DifferingRequest {
            operation: self.operation,
            request: &self.request,
            has_missing_table: false,
            is_minimal: self.is_minimal(),
        };
        let rule = ruling_of_rows(call, expected, found)?.rule();
        rule.filter(|it| !super::is_wording(it))
    }

    /// The rule that a valid request breaks if its error is not about any of its options.
    ///
    /// The shrinker may keep an option only because the step's expected response depends on it, so even a minimal case
    /// does not prove that the option is to blame. Requests about items are exempt: they are shrunk without their
    /// expectations.
    fn rule_of_failed_operation(&self, found: AnswerKind<'_>) -> Option<&'static str> {
        let uses_backup = USES_OF_BACKUPS.contains(&self.operation);
        let is_not_found = matches!(found, AnswerKind::Rejected(it) if it.ends_with("NotFoundException"));
        if is_not_found && uses_backup && self.needs(Operation::DeleteTable) {
            return Some(SURVIVAL);
        }
        let is_of_operation = is_not_found || found == AnswerKind::ServerError;
        rule_of_operation(self.operation).filter(|_| is_of_operation && !is_about_items(self.operation))
    }

    /// If a valid request was rejected, the rules of its options.
    fn rules_of_rejected_options(&self) -> Vec<&'static str> {
        let finding = self.finding.narrowed();
        if !finding.is_wrong_rejection() || finding.got.is_server_error() {
            return Vec::new();
        }
        let options = Survey::of(self.operation, &self.request).rows_of_options(self.operation);
        options.iter().map(|it| it.row.clause).collect()
    }

    fn rule_of_member(&self) -> Option<&'static str> {
        let mut pointer = self.finding.narrowed().pointer()?.to_owned();
        // A `pages` step compares only the concatenated list. That list is the first row of each listing operation.
        if matches!(self.finding.step.kind, StepKind::Pages(_)) {
            let list = table::rows_of(Topic::Response, self.operation).first()?;
            pointer = format!("/{}{pointer}", list.path);
        }
        // The model returns no new item only if the update has made none.
        let lacks_new_item = pointer == "/Attributes" && self.finding.wanted == Wanted::Absent;
        if lacks_new_item && self.request.get("ReturnValues").is_some_and(|it| it == "ALL_NEW") {
            return rule_of_operation(self.operation);
        }
        let row = row_at(self.operation, &pointer)?;
        let options = deciding_options(self.operation, &self.request);
        if row.class != FieldClass::Entries || options.is_empty() {
            return row.rule();
        }
        // A SYSTEM backup is listed only on request, so that option does not say why one is missing.
        let filters = Vec::from_iter(options.into_iter().filter(|it| it.path != "BackupType"));
        self.rule_of_options(&filters)
    }

    /// The rule that the finding breaks if it is about a table that was restored.
    fn rule_of_restored_table(&self) -> Option<&'static str> {
        let finding = self.finding;
        if finding.is_wrong_rejection() || finding.harm().is_some() {
            return None;
        }
        if self.operation != Operation::DescribeTable {
            return table::rule_named(Topic::Restored, self.operation.name());
        }
        let path = path_in_response(self.operation, finding.pointer()?)?;
        table::row(Topic::Recovery, self.operation, &path)?.rule()
    }
}

/// The rule of the field of a manifest that a finding is about. `None` if no manifest has such a field.
pub(super) fn rule_of_manifest(finding: &Finding) -> Option<&'static str> {
    let pointer = finding.narrowed().wildcard_pointer()?.replace("/*", "");
    let path = pointer.strip_prefix('/')?;
    match path {
        "summary" => return Some(SUMMARY_IS_WRITTEN),
        "files" => return Some(FILE_MANIFEST),
        "data" if finding.narrowed().got == Got::Nothing => return Some(DATA_FILES),
        _ => {}
    }
    let files = ["manifest-summary.json", "manifest-files.json"].into_iter();
    let mut rows = files.flat_map(|it| table::rows_of(Topic::Recovery, it.into()));
    Some(rows.find(|it| it.path == path)?.row.clause)
}

/// The rows of the options that select or change what a request is about.
fn deciding_options(operation: Operation, request: &Value) -> Vec<&'static Placed> {
    let mut options = Survey::of(operation, request).rows_of_options(operation);
    options.retain(|it| !NEUTRAL_OPTIONS.contains(&name_of(it)));
    options
}

/// The rule of some options, if they all have the same.
fn shared_rule(options: &[&Placed]) -> Option<&'static str> {
    let rule = options.first()?.row.clause;
    options.iter().all(|it| it.row.clause == rule).then_some(rule)
}

fn is_item_read(operation: Operation) -> bool {
    is_about_items(operation) && !WRITES.contains(&operation)
}

fn row_at(operation: Operation, pointer: &str) -> Option<&'static KnowledgeRow> {
    table::row(Topic::Response, operation, &path_in_response(operation, pointer)?)
}

fn name_of(option: &Placed) -> &str {
    option.path.rsplit('/').next().unwrap_or_default()
}
