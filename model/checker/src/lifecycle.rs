//! The specification of the control plane. From the history alone it derives which tables, recovery windows, backups and
//! exports must, may or cannot exist, and checks each response against that. An unanswered call makes a state uncertain.
//!
//! Another client could change any table, delete any backup or use up a rate limit. Under contracts other than
//! [`Contract::dynamodb_exclusive`] nothing is therefore known about tables, and only the rules remain that hold whatever
//! other clients do.

mod backups;
mod interval;
mod listings;
mod members;
mod outcomes;
mod rates;
mod tables;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::time::{MINUTE_US, SECOND_US};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use self::interval::Interval;
use self::tables::Tables;
use crate::arn::Home;
use crate::contract::{Contract, Promise, TimeMargins};
use crate::history::{Entry, Return};
use crate::trace::{Clock, Trace, is_indeterminate, without_namespace};
use crate::verdict::{Fact, Role, Rule, Source, Violation, Witness};
use crate::witness::format_time;

/// The name of the contract which assumes that the history records every client of the account.
pub(crate) const EXCLUSIVE_CONTRACT_NAME: &str = "dynamodb-exclusive";

/// How late an unanswered or duplicated request can arrive: its signature expires then.
const ARRIVAL_DELAY_US_MAX: i64 = 15 * MINUTE_US;
/// How long the creation or deletion of a table may take. DynamoDB takes up to 16 s (TABLE-001, -012).
const SETTLING_US: i64 = 15 * MINUTE_US;
/// How long a change may take to show in listings and descriptions.
const VISIBILITY_US: i64 = MINUTE_US;
/// The uncertainty of the edges of a recovery window (CONSISTENCY-010).
const EDGE_TOLERANCE_US: i64 = MINUTE_US;
/// How long, in real time, a service's timers may take to catch up with a move of its clock.
const CATCH_UP_US: i64 = 10 * SECOND_US;

impl Contract {
    /// DynamoDB as documented, for a history of every request ever sent to one account and region, retries included.
    /// Rate limits, the lifetime of backups and the outcome of each call of the backup family are checked, too. The
    /// contract's name selects these rules.
    pub fn dynamodb_exclusive() -> Self {
        let mut contract = Self::dynamodb();
        // A table with an incremental export applied, or undone by its old images. The ends of the period are exact.
        let incremental = Promise {
            band_us: TimeMargins::both(MINUTE_US),
            sure_us: Some(TimeMargins::default()),
            clauses: vec!["EXPORT-INCR-024".to_owned()],
            ..Promise::default()
        };
        contract
            .artefacts
            .insert("incremental-export".to_owned(), incremental);
        Self {
            name: EXCLUSIVE_CONTRACT_NAME.to_owned(),
            about: "DynamoDB as documented, with no client but the recorded ones".to_owned(),
            ..contract
        }
    }
}

/// The control-plane calls of a history (those about backups and tables), by id.
#[derive(Debug, Default)]
pub(crate) struct ControlCalls {
    calls: BTreeMap<u64, ControlCall>,
    /// The `table` lines, each as a CreateTable call.
    declarations: Vec<ControlCall>,
    /// The ids of the calls of ExportTableToPointInTime, by their client token.
    exports_by_token: BTreeMap<String, Vec<u64>>,
    /// After each move of the clock: the time, and the sum of all moves so far.
    moves_us: Vec<(i64, i64)>,
}

/// A control-plane call, such as CreateBackup or ListTables, with its outcome.
#[derive(Debug)]
struct ControlCall {
    id: u64,
    client: u32,
    operation: String,
    sent_us: i64,
    /// `i64::MAX` without a response.
    returned_us: i64,
    input: Value,
    /// The existing table that the call names, as [`Home::table`] calls it.
    source_table: Option<String>,
    outcome: Outcome,
    /// The whole response of DescribeBackup or DeleteBackup, of which `outcome` keeps only a part.
    description: Option<Box<RawValue>>,
    /// Whether an injected fault delivered the request twice.
    duplicated: bool,
    /// The name of the error, if it was rejected.
    error: Option<String>,
    /// Whether it stands for a `table` line.
    is_declaration: bool,
}

/// Whether something holds, as far as the history shows.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Truth {
    No,
    Maybe,
    Yes,
}

impl Truth {
    fn of(surely: bool, surely_not: bool) -> Self {
        match (surely, surely_not) {
            (true, false) => Self::Yes,
            (false, true) => Self::No,
            _ => Self::Maybe,
        }
    }

    /// What is known if either may be the case.
    fn or(self, other: Self) -> Self {
        if self == other { self } else { Self::Maybe }
    }
}

impl std::ops::Not for Truth {
    type Output = Self;

    fn not(self) -> Self {
        Self::of(self == Self::No, self == Self::Yes)
    }
}

/// The input of the rules.
struct Specification<'a> {
    calls: &'a ControlCalls,
    /// Whether the history has every request to the account. If not, `tables` is empty.
    is_exclusive: bool,
    tables: Tables<'a>,
    clock: &'a Clock,
    skew_us: i64,
}

impl Specification<'_> {
    /// A timestamp of the service as an interval on the recorder's clock, if it can be converted.
    fn on_recorder(&self, time: &Value) -> Option<Interval> {
        let at_us = time_us(time).filter(|it| self.clock.knows(*it))?;
        let (from_us, to_us) = self.clock.on_recorder_us(at_us);
        Some(Interval::new(from_us, to_us).widened(self.skew_us, self.skew_us))
    }

    /// What the service may take for the present during a call: its timers may not have noticed the last moves of its clock.
    fn present(&self, call: &ControlCall) -> Interval {
        let moves_us = &self.calls.moves_us;
        let moved_us = |count: usize| moves_us.get(count.wrapping_sub(1)).map_or(0, |it| it.1);
        let total_us = moved_us(moves_us.partition_point(|it| it.0 <= call.sent_us));
        let noticed_until_us = call
            .sent_us
            .saturating_sub(total_us)
            .saturating_sub(CATCH_UP_US);
        let noticed_us =
            moved_us(moves_us.partition_point(|it| it.0.saturating_sub(it.1) < noticed_until_us));
        Interval::new(call.sent_us, call.returned_us)
            .widened(total_us.saturating_sub(noticed_us), 0)
    }
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Succeeded(Value),
    Throttled,
    BackupNotFound,
    /// Rejected without effect, for another reason.
    Rejected,
    /// No response, or an error after which the call may have taken effect.
    Unknown,
}

impl ControlCalls {
    /// Adds an entry, and lets `home` learn from it.
    pub fn push(&mut self, entry: &Entry, home: &mut Home) {
        match entry {
            Entry::Call(call) if is_relevant(&call.op) => {
                let input = parse(&call.input);
                if let ("ExportTableToPointInTime", Some(token)) =
                    (&*call.op, string_member(&input, "ClientToken"))
                {
                    self.exports_by_token
                        .entry(token.to_owned())
                        .or_default()
                        .push(call.id);
                }
                let call = ControlCall {
                    id: call.id,
                    client: call.client,
                    operation: call.op.clone(),
                    sent_us: call.at_us,
                    returned_us: i64::MAX,
                    source_table: home.source_table(&input).map(str::to_owned),
                    input,
                    outcome: Outcome::Unknown,
                    description: None,
                    duplicated: false,
                    error: None,
                    is_declaration: false,
                };
                self.calls.insert(call.id, call);
            }
            Entry::Table(table) => self.declarations.push(ControlCall {
                id: 0,
                client: 0,
                operation: "CreateTable".to_owned(),
                sent_us: table.at_us,
                returned_us: table.at_us,
                input: json!({"TableName": table.name, "KeySchema": parse(&table.key_schema)}),
                source_table: Some(home.table(&table.name).to_owned()),
                outcome: Outcome::Succeeded(Value::Null),
                description: None,
                duplicated: false,
                error: None,
                is_declaration: true,
            }),
            Entry::Clock(it) => {
                let moved_us = self.moves_us.last().map_or(0, |last| last.1);
                let after = |us: i64| us.saturating_add(it.moved_us);
                self.moves_us.push((after(it.at_us), after(moved_us)));
            }
            Entry::Return(returned) if returned.uncertain.is_none() => {
                if let Some(call) = self.calls.get_mut(&returned.id) {
                    call.returned_us = returned.at_us;
                    call.error = returned
                        .error
                        .as_deref()
                        .map(|it| without_namespace(it).to_owned());
                    call.outcome = outcome(call.error.as_deref(), returned);
                    if call.output().is_some()
                        && matches!(&*call.operation, "DescribeBackup" | "DeleteBackup")
                    {
                        call.description.clone_from(&returned.output);
                    }
                    if let Some(output) = call.output() {
                        home.learn(&call.input, output);
                        call.source_table = home.source_table(&call.input).map(str::to_owned);
                    }
                }
            }
            Entry::Fault(fault) if fault.kind == "duplicated" => {
                if let Some(call) = fault.call.and_then(|id| self.calls.get_mut(&id)) {
                    call.duplicated = true;
                }
            }
            _ => {}
        }
    }

    /// The declarations and the calls, in the order of their starts.
    fn by_start(&self) -> impl Iterator<Item = &ControlCall> {
        let mut calls: Vec<_> = self
            .declarations
            .iter()
            .chain(self.calls.values())
            .collect();
        calls.sort_by_key(|call| call.sent_us);
        calls.into_iter()
    }

    /// The ends of the calls that may have enabled recovery of a table in the second after `at_us`. A restore to that time
    /// holds the items of the enabling, although the window begins at the whole second before (PITR-RESTORE-010).
    pub fn enablings_us<'a>(&'a self, table: &'a str, at_us: i64) -> impl Iterator<Item = i64> {
        let calls = self
            .by_operation("UpdateContinuousBackups")
            .filter(move |call| {
                call.sent_us <= at_us.saturating_add(SECOND_US)
                    && call.effects_max() > 0
                    && call.source_table() == Some(table)
                    && call.requested_recovery().is_some()
            });
        calls.map(|call| call.effect().to_us)
    }

    /// The times that the service chose during a call, each with the start and the end of that call.
    pub fn stamps_us(&self) -> impl Iterator<Item = (i64, (i64, i64))> {
        self.calls.values().filter_map(|call| {
            let member = match call.operation.as_str() {
                "CreateTable" => "/TableDescription/CreationDateTime",
                "CreateBackup" => "/BackupDetails/BackupCreationDateTime",
                "ExportTableToPointInTime" if self.first_attempt(call).id == call.id => {
                    "/ExportDescription/StartTime"
                }
                _ => return None,
            };
            let stamp_us = time_us(call.output()?.pointer(member)?)?;
            Some((stamp_us, (call.sent_us, call.returned_us)))
        })
    }

    /// When the export that the call with this id returned may first have been requested.
    pub fn first_attempt_us(&self, id: u64) -> Option<i64> {
        Some(self.first_attempt(self.calls.get(&id)?).sent_us)
    }

    /// The first call that may have started the export which `call` returns: a repeated token returns the earlier export
    /// (EXPORT-API-001), unless it has expired.
    fn first_attempt<'a>(&'a self, call: &'a ControlCall) -> &'a ControlCall {
        let export = |it: &'a ControlCall| it.output()?.pointer("/ExportDescription/ExportArn");
        let token = string_member(&call.input, "ClientToken")
            .filter(|_| call.operation == "ExportTableToPointInTime");
        let attempts = token
            .and_then(|it| self.exports_by_token.get(it))
            .into_iter()
            .flatten();
        let attempts = attempts.filter_map(|id| self.calls.get(id)).filter(|it| {
            it.effects_max() > 0 && export(it).zip(export(call)).is_none_or(|(a, b)| a == b)
        });
        attempts
            .chain([call])
            .min_by_key(|it| it.sent_us)
            .unwrap_or(call)
    }

    fn by_operation<'a>(&'a self, operation: &'a str) -> impl Iterator<Item = &'a ControlCall> {
        let calls = self.calls.values();
        calls.filter(move |call| call.operation == operation)
    }
}

/// Whether the rules need the calls of this operation.
fn is_relevant(operation: &str) -> bool {
    matches!(
        operation,
        "DescribeBackup"
            | "ListBackups"
            | "RestoreTableFromBackup"
            | "CreateBackup"
            | "DeleteBackup"
            | "DescribeContinuousBackups"
            | "CreateTable"
            | "ImportTable"
            | "RestoreTableToPointInTime"
            | "ListTables"
            | "UpdateContinuousBackups"
            | "DeleteTable"
            | "UpdateTable"
            | "DescribeTable"
            | "ExportTableToPointInTime"
            | "DescribeExport"
            | "ListExports"
            | "DescribeImport"
            | "ListImports"
    )
}

fn parse(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

/// Drops the descriptions of a backup's source, which would take most of the memory of a long history once parsed.
fn relevant_output(body: &RawValue) -> Value {
    let mut output = parse(body);
    match output.pointer_mut("/BackupDescription/BackupDetails") {
        Some(details) => json!({ "BackupDetails": details.take() }),
        None => output,
    }
}

fn outcome(error: Option<&str>, returned: &Return) -> Outcome {
    match error {
        None => Outcome::Succeeded(
            returned
                .output
                .as_deref()
                .map(relevant_output)
                .unwrap_or_default(),
        ),
        Some("ThrottlingException") => Outcome::Throttled,
        Some("BackupNotFoundException") => Outcome::BackupNotFound,
        // DynamoDB starts some restores although it returns this error (RESTORE-030).
        Some("TableInUseException") => Outcome::Unknown,
        Some(error) if is_indeterminate(error) => Outcome::Unknown,
        Some(_) => Outcome::Rejected,
    }
}

/// A timestamp, converted from seconds. `None` if it is too large for microseconds.
fn time_us(time: &Value) -> Option<i64> {
    let seconds = time.as_f64()?;
    (seconds.abs() < 1e12).then(|| (seconds * 1e6).round() as i64)
}

fn string_member<'a>(object: &'a Value, member: &str) -> Option<&'a str> {
    object.get(member)?.as_str()
}

impl ControlCall {
    fn output(&self) -> Option<&Value> {
        match &self.outcome {
            Outcome::Succeeded(output) => Some(output),
            _ => None,
        }
    }

    fn source_table(&self) -> Option<&str> {
        self.source_table.as_deref()
    }

    fn created_table(&self) -> Option<&str> {
        match self.operation.as_str() {
            "CreateTable" => self.source_table(),
            "ImportTable" => string_member(self.input.get("TableCreationParameters")?, "TableName"),
            _ => string_member(&self.input, "TargetTableName"),
        }
    }

    /// The interval in which the call may have taken effect.
    fn effect(&self) -> Interval {
        let expires_us = self.sent_us.saturating_add(ARRIVAL_DELAY_US_MAX);
        let to_us = match self.returned_us {
            i64::MAX => expires_us,
            at_us if self.duplicated || self.outcome == Outcome::Unknown => at_us.max(expires_us),
            at_us => at_us,
        };
        Interval::new(self.sent_us, to_us)
    }

    /// How many times the call may have taken effect.
    fn effects_max(&self) -> usize {
        let original_may_apply = matches!(self.outcome, Outcome::Succeeded(_) | Outcome::Unknown);
        usize::from(original_may_apply) + usize::from(self.duplicated)
    }

    /// The `BackupDetails` or `BackupSummaries` of the response, which share the members that are read here.
    fn backups(&self) -> &[Value] {
        let Some(output) = self.output() else {
            return &[];
        };
        if let Some(Value::Array(summaries)) = output.get("BackupSummaries") {
            return summaries;
        }
        let details = output.get("BackupDetails");
        details.map_or(&[], std::slice::from_ref)
    }

    /// Describes this call and its outcome as an event of a witness.
    fn fact(&self, outcome: &str) -> Fact {
        let client_name = crate::witness::client_name(self.client);
        let label = format!("{} {outcome}", self.operation);
        let interval_us = (self.sent_us, self.returned_us);
        Fact {
            words: format!(
                "{client_name}: {label} at {}.",
                format_time(if self.returned_us == i64::MAX {
                    self.sent_us
                } else {
                    self.returned_us
                })
            ),
            lane: client_name,
            what: label,
            shown_us: interval_us,
            allowed_us: vec![interval_us],
            ..Fact::of(
                Role::Read,
                if self.is_declaration {
                    Source::Table
                } else {
                    Source::Call(self.id)
                },
            )
        }
    }
}

/// A violation of the clause with the id `clause`. All are filed under [`Rule::ItemOrder`], because adding a variant
/// to [`Rule`] would break the API; [`Violation::title`] tells them apart.
fn violation(clause: &str, summary: String, facts: Vec<Fact>) -> Violation {
    Violation {
        rule: Rule::ItemOrder,
        grade: crate::clauses::grade(clause),
        clauses: vec![clause.to_owned()],
        also: 0,
        witness: Witness {
            summary,
            facts,
            context: Vec::new(),
        },
    }
}

/// The first violation of each clause. Only DynamoDB's contracts give these guarantees; they
/// are recognised by citing a `SYSTEM-BACKUP-*` clause for SYSTEM backups.
pub(crate) fn judge(trace: &Trace, contract: &Contract) -> Vec<Violation> {
    let system_backup_guarantee = contract.promise("system-backup");
    let mut clauses = system_backup_guarantee
        .iter()
        .flat_map(|guarantee| &guarantee.clauses);
    if !clauses.any(|clause| clause.starts_with("SYSTEM-BACKUP-")) {
        return Vec::new();
    }
    let (calls, is_exclusive) = (
        &trace.control_calls,
        contract.name == EXCLUSIVE_CONTRACT_NAME,
    );
    let spec = Specification {
        calls,
        is_exclusive,
        tables: if is_exclusive {
            Tables::new(calls)
        } else {
            Tables::default()
        },
        clock: &trace.clock,
        skew_us: contract.skew_us,
    };
    let mut violations = backups::judge(&spec);
    violations.extend(outcomes::judge(&spec));
    violations.extend(listings::judge_exports(&spec));
    if is_exclusive {
        violations.extend(members::judge(calls));
        violations.extend(rates::judge(&spec));
    }
    let mut reported = BTreeSet::new();
    violations.retain(|violation| reported.insert(violation.clauses.clone()));
    violations
}
