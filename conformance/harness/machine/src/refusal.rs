//! The preconditions of requests, each of which a program can break alone.
//!
//! The request of a valid operation is edited in one place, and sent before it. That the operation then succeeds shows that nothing
//! else was wrong with the request, and that it has used up neither a name nor a token. In between, nothing may have changed.

use lookback_cases::case::OneOrMany;
use lookback_cases::case::fault::token_field;
use lookback_cases::json::Json;
use lookback_cases::program::Action;
use lookback_client::ledger::created_table_pointer;
use serde_json::{Value, json};

use crate::operation::{Name, Number, Operation};
use crate::state::{DAY_S, HOUR_S, State};
use crate::step::{call, define, error, full_name, variable};
use crate::{Feature, Machine, Origin};

/// What makes a request impossible.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    MissingTable,
    TakenName,
    UnknownBackup,
    DeletedBackup,
    ExpiredBackup,
    SystemBackup,
    NoRecovery,
    BeforeWindow,
    Future,
    ShortPeriod,
    LongPeriod,
    LongRecoveryPeriod,
    PeriodWithoutRecovery,
    SameTimeToLive,
    OtherTimeToLive,
    SecondStream,
    NewIndex,
    RepeatedKey,
    // These four are operations of their own, and no edits.
    Protection,
    UsedToken,
    FalseCondition,
    InvalidWrite,
}

/// An obstacle, the operations that can meet it, their error unless any will do, and the clause that says so.
pub(super) struct Refusal(pub Obstacle, pub &'static str, &'static str, &'static str);

const INVALID: &str = "ValidationException";
const TIMES: [&str; 2] = ["/RestoreDateTime", "/ExportTime"];
const FROM: &str = "/IncrementalExportSpecification/ExportFromTime";
const TO: &str = "/IncrementalExportSpecification/ExportToTime";

#[rustfmt::skip]
pub(super) const REFUSALS: [Refusal; 31] = {
    use Obstacle::*;
    [
        Refusal(MissingTable, "CreateBackup UpdateContinuousBackups RestoreTableToPointInTime ExportTableToPointInTime", "TableNotFoundException", "ERRORS-001"),
        Refusal(MissingTable, "DeleteTable UpdateTable UpdateTimeToLive PutItem UpdateItem DeleteItem BatchWriteItem TransactWriteItems", "ResourceNotFoundException", "ERRORS-001"),
        Refusal(TakenName, "CreateTable", "ResourceInUseException", "TABLE-003"),
        Refusal(TakenName, "ImportTable", "ResourceInUseException", "ERRORS-014"),
        Refusal(TakenName, "RestoreTableFromBackup RestoreTableToPointInTime", "TableAlreadyExistsException", "ERRORS-005"),
        Refusal(UnknownBackup, "RestoreTableFromBackup DeleteBackup", "BackupNotFoundException", "ERRORS-003"),
        Refusal(DeletedBackup, "RestoreTableFromBackup DeleteBackup", "BackupNotFoundException", "BACKUP-DELETE-002"),
        Refusal(ExpiredBackup, "RestoreTableFromBackup", "BackupNotFoundException", "SYSTEM-BACKUP-006"),
        Refusal(SystemBackup, "DeleteBackup", INVALID, "ERRORS-019"),
        Refusal(NoRecovery, "RestoreTableToPointInTime ExportTableToPointInTime", "PointInTimeRecoveryUnavailableException", "ERRORS-008"),
        Refusal(BeforeWindow, "RestoreTableToPointInTime", "InvalidRestoreTimeException", "PITR-RESTORE-004"),
        Refusal(BeforeWindow, "ExportTableToPointInTime", "InvalidExportTimeException", "EXPORT-FULL-007"),
        Refusal(Future, "RestoreTableToPointInTime", "InvalidRestoreTimeException", "PITR-RESTORE-004"),
        Refusal(Future, "ExportTableToPointInTime", "InvalidExportTimeException", "EXPORT-FULL-007"),
        Refusal(ShortPeriod, "ExportTableToPointInTime", "InvalidExportTimeException", "EXPORT-INCR-006"),
        Refusal(LongPeriod, "ExportTableToPointInTime", "InvalidExportTimeException", "EXPORT-INCR-007"),
        Refusal(LongRecoveryPeriod, "UpdateContinuousBackups", INVALID, "VALIDATION-012"),
        Refusal(PeriodWithoutRecovery, "UpdateContinuousBackups", INVALID, "PITR-CFG-011"),
        Refusal(SameTimeToLive, "UpdateTimeToLive", INVALID, "TTL-003"),
        Refusal(OtherTimeToLive, "UpdateTimeToLive", INVALID, "TTL-003"),
        Refusal(SecondStream, "UpdateTable", INVALID, "TABLE-024"),
        Refusal(NewIndex, "RestoreTableFromBackup RestoreTableToPointInTime", INVALID, "RESTORE-020"),
        Refusal(RepeatedKey, "BatchWriteItem", INVALID, "ITEM-016"),
        Refusal(RepeatedKey, "TransactWriteItems", INVALID, "ITEM-018"),
        Refusal(Protection, "DeleteTable", "", "TABLE-014"),
        Refusal(UsedToken, "TransactWriteItems", "", "ITEM-019"),
        Refusal(UsedToken, "ExportTableToPointInTime", "", "EXPORT-API-002"),
        Refusal(UsedToken, "ImportTable", "", "ERRORS-013"),
        Refusal(FalseCondition, "PutItem UpdateItem DeleteItem TransactWriteItems", "", "ITEM-014"),
        Refusal(InvalidWrite, "PutItem BatchWriteItem", "", "ITEM-004"),
        Refusal(InvalidWrite, "UpdateItem TransactWriteItems", "", "ITEM-015"),
    ]
};

impl Refusal {
    fn is_of(&self, operation: &str) -> bool {
        self.1.split(' ').any(|it| it == operation)
    }
}

/// Replaces the first of these fields that a request has.
fn replace(input: &mut Value, pointers: &[&str], new: impl FnOnce(&str) -> Value) -> Option<()> {
    let pointer = pointers.iter().find(|it| input.has(it))?;
    let old = input.pointer_mut(pointer)?;
    *old = new(old.as_str().unwrap_or_default());
    Some(())
}

impl Obstacle {
    /// Its name in a report, and the feature that it needs beside those of the operation.
    pub(super) fn described(self) -> (&'static str, Option<Feature>) {
        match self {
            Self::MissingTable => ("a missing table", None),
            Self::TakenName => ("a name that is taken", None),
            Self::UnknownBackup => ("an unknown backup", None),
            Self::DeletedBackup => ("a deleted backup", None),
            Self::ExpiredBackup => ("an expired SYSTEM backup", Some(Feature::SystemBackups)),
            Self::SystemBackup => ("a SYSTEM backup", Some(Feature::SystemBackups)),
            Self::NoRecovery => ("a table without point-in-time recovery", None),
            Self::BeforeWindow => ("a time before the recovery window", None),
            Self::Future => ("a time in the future", None),
            Self::ShortPeriod => (
                "a period under 15 minutes",
                Some(Feature::IncrementalExports),
            ),
            Self::LongPeriod => ("a period over 24 hours", Some(Feature::IncrementalExports)),
            Self::LongRecoveryPeriod => (
                "a recovery period over 35 days",
                Some(Feature::RecoveryPeriods),
            ),
            Self::PeriodWithoutRecovery => (
                "a period for disabled recovery",
                Some(Feature::RecoveryPeriods),
            ),
            Self::SameTimeToLive => ("the present setting", None),
            Self::OtherTimeToLive => ("another attribute", None),
            Self::SecondStream => ("a second stream", Some(Feature::Streams)),
            Self::NewIndex => ("an index that its source lacks", Some(Feature::Overrides)),
            Self::RepeatedKey => ("one key twice", None),
            Self::Protection => ("a protected table", Some(Feature::DeletionProtection)),
            Self::UsedToken => ("the token of another request", None),
            Self::FalseCondition => ("a false condition", None),
            Self::InvalidWrite => ("an invalid value", None),
        }
    }

    /// The obstacle that a step meets, if it has to be rejected.
    pub(super) fn of_step(operation: &str, origin: &Origin) -> Option<Self> {
        let mut rows = REFUSALS
            .iter()
            .filter(|it| it.is_of(operation) && it.3 == origin.clause);
        Some(
            rows.find(|it| it.2.is_empty() || origin.subject == it.0.subject())?
                .0,
        )
    }

    fn subject(self) -> String {
        format!("request with {}", self.described().0)
    }

    /// Puts itself into a valid request about `table`. `None` if the state or that request has no place for it.
    fn edit(self, state: &State, table: Name, operation: &str, input: &mut Value) -> Option<()> {
        const SOURCES: [&str; 4] = [
            "/TableName",
            "/SourceTableName",
            "/SourceTableArn",
            "/TableArn",
        ];
        let after = |time: &str, seconds: i64| json!({ "$add": [time, seconds] });
        let backup = |input: &mut Value, exists, is_system| {
            let fits = |it: &Number| {
                state.has_backup(*it) == Some(exists)
                    && state
                        .backups
                        .get(*it)
                        .is_some_and(|it| it.is_system == is_system)
            };
            let number = (0..state.backups.len()).rfind(fits)?;
            replace(input, &["/BackupArn"], |_| {
                variable("backup", number).into()
            })
        };
        // A draw may go on to export another table, which has another recovery window.
        if let Some(arn) = input.text("/TableArn") {
            (arn == variable("arn", *state.names.get(table)?)).then_some(())?;
        }
        match self {
            Self::MissingTable if let Some(tables) = input.get_mut("RequestItems") => {
                let first = tables.fields("").next()?.1.get(0)?.clone();
                tables.set(&full_name("missing"), json!([first]));
                Some(())
            }
            Self::MissingTable => {
                let pointers = [&SOURCES[..], &["/TransactItems/1/Update/TableName"]].concat();
                replace(input, &pointers, |it| format!("{it}-missing").into())
            }
            Self::TakenName => {
                let name = state
                    .names
                    .keys()
                    .nth(state.instants.len() % state.names.len().max(1))?;
                replace(input, &[created_table_pointer(operation)?], |_| {
                    full_name(name).into()
                })
            }
            Self::UnknownBackup => {
                let arn =
                    variable("arn", *state.names.get(table)?) + "/backup/01700000000000-0a1b2c3d";
                replace(input, &["/BackupArn"], |_| arn.into())
            }
            Self::DeletedBackup => backup(input, false, false),
            Self::ExpiredBackup => backup(input, false, true),
            Self::SystemBackup => backup(input, true, true),
            // No time of such a table is in its window, which would be a second obstacle.
            Self::NoRecovery if input.has(FROM) || input.has("ExportTime") => None,
            Self::NoRecovery => {
                if input.unset("RestoreDateTime").is_some() {
                    input.set("UseLatestRestorableTime", true);
                }
                let (name, position) = state
                    .names
                    .iter()
                    .find(|it| state.recovery(it.0).is_none())?;
                replace(input, &["/SourceTableName"], |_| full_name(name).into())
                    .or_else(|| replace(input, &SOURCES, |_| variable("arn", *position).into()))
            }
            Self::BeforeWindow => {
                let instant =
                    (0..state.instants.len()).rfind(|it| state.is_before_window(table, *it))?;
                replace(input, &TIMES, |_| variable("instant", instant).into())
            }
            Self::Future => replace(input, &TIMES, |_| after("${now}", DAY_S)),
            Self::ShortPeriod => {
                let from = input.text(FROM)?.to_owned();
                replace(input, &[TO], |_| after(&from, 600))
            }
            Self::LongPeriod => {
                let (from, length_s) = (*state.recovery(table)?.instants.first()?, DAY_S + HOUR_S);
                state
                    .is_restorable(state.instant(from).s_min + length_s)
                    .then_some(())?;
                replace(input, &[FROM], |_| variable("instant", from).into())?;
                replace(input, &[TO], |_| {
                    after(&variable("instant", from), length_s)
                })
            }
            Self::LongRecoveryPeriod | Self::PeriodWithoutRecovery => {
                let (setting, is_on) = (
                    input.get_mut("PointInTimeRecoverySpecification")?,
                    self == Self::LongRecoveryPeriod,
                );
                (setting.at("PointInTimeRecoveryEnabled") == is_on)
                    .then(|| setting.set("RecoveryPeriodInDays", if is_on { 36 } else { 7 }))
            }
            Self::SameTimeToLive => {
                let is_on = input.at("/TimeToLiveSpecification/Enabled") == true;
                replace(input, &["/TimeToLiveSpecification/Enabled"], |_| {
                    (!is_on).into()
                })
            }
            Self::OtherTimeToLive => {
                state.table(table)?.expiry_attribute?;
                replace(input, &["/TimeToLiveSpecification/AttributeName"], |it| {
                    format!("{it}2").into()
                })
            }
            Self::SecondStream => {
                let view = state
                    .table(table)?
                    .requested
                    .text("/StreamSpecification/StreamViewType")?;
                let other = if view == "KEYS_ONLY" {
                    "NEW_IMAGE"
                } else {
                    "KEYS_ONLY"
                };
                replace(
                    input,
                    &["/StreamSpecification"],
                    |_| json!({ "StreamEnabled": true, "StreamViewType": other }),
                )
            }
            Self::NewIndex => {
                let projection =
                    json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": ["other"] });
                replace(
                    input,
                    &["/GlobalSecondaryIndexOverride/0/Projection"],
                    |_| projection,
                )
            }
            Self::RepeatedKey => {
                let list = match input.get_mut("RequestItems") {
                    Some(tables) => tables.as_object_mut()?.values_mut().next()?,
                    None => input.get_mut("TransactItems")?,
                };
                let mut second = list.get(0)?.clone();
                let action = second.as_object_mut()?.values_mut().next()?;
                // Equal numbers are one key, however they are written.
                for pointer in ["/Item/pk/N", "/Item/sk/N", "/Key/pk/N", "/Key/sk/N"] {
                    if action
                        .text(pointer)
                        .is_some_and(|it| it.parse::<i64>().is_ok())
                    {
                        replace(action, &[pointer], |it| format!("{it}.0").into());
                    }
                }
                *list = json!([list.get(0)?, second]);
                Some(())
            }
            Self::Protection | Self::UsedToken | Self::FalseCondition | Self::InvalidWrite => None,
        }
    }
}

impl Machine {
    /// If `valid` begins with a request of `operation`, sends that with an obstacle, and checks that it has left no trace.
    pub(super) fn refuse(
        &mut self,
        valid: &Operation,
        table: Name,
        operation: &str,
        obstacle: Obstacle,
    ) -> Option<()> {
        let Refusal(_, _, name, clause) = REFUSALS
            .iter()
            .find(|it| it.0 == obstacle && it.is_of(operation))?;
        let request = |machine: &mut Self| {
            let mut trial = machine.without_steps();
            trial.attempt(valid);
            // What the trial defines is not defined in the program.
            let mut steps = trial
                .program
                .steps
                .iter()
                .take_while(|it| !matches!(it, Action::Let(_)));
            Some(
                steps
                    .find(|it| it.operation() == Some(operation))?
                    .call()?
                    .input
                    .clone(),
            )
        };
        let mut input = request(self)?;
        obstacle.edit(&self.state, table, operation, &mut input)?;
        // A running job or a new table would be a second obstacle.
        self.await_jobs();
        self.settle();
        self.prepare(valid);
        let mut input = request(self)?;
        obstacle.edit(&self.state, table, operation, &mut input)?;
        // Only an export is known to leave its token to the next request (EXPORT-API-004).
        if let Some(Value::String(token)) = token_field(operation).and_then(|it| input.get_mut(it))
            && operation != "ExportTableToPointInTime"
        {
            token.push('r');
        }
        // Only a variable can be computed.
        for pointer in [TO].into_iter().chain(TIMES) {
            if let Some(time) = input.pointer_mut(pointer).filter(|it| it.is_object()) {
                let number = self.next_number();
                self.push(define(
                    "time",
                    number,
                    std::mem::replace(time, variable("time", number).into()),
                ));
            }
        }
        let target =
            created_table_pointer(operation).and_then(|it| input.text(it).map(str::to_owned));
        let named = |it: &str| error(OneOrMany::One(it.to_owned()));
        self.about(&obstacle.subject(), clause);
        self.send(call(operation, input).expect(named(name)));
        if let Some(target) = target.filter(|_| obstacle != Obstacle::TakenName) {
            self.about("table of a rejected request", "ERRORS-022");
            let describe = call("DescribeTable", json!({ "TableName": target }));
            self.send(describe.expect(named("ResourceNotFoundException")));
        }
        self.describe_recoveries();
        self.check_settings(true);
        self.check_tables();
        Some(())
    }
}
