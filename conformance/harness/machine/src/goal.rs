//! What a run should try at least once, and which of that a program does.
//!
//! No goal is listed by hand. They follow from the operations, the faults that fit them, their [`REFUSALS`] and the API model.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

use lookback_cases::case::fault::{Fault, Load};
use lookback_cases::json::Json;
use lookback_cases::program::Action;
use lookback_client::access::Access;
use lookback_client::ledger::created_table_pointer;
use lookback_protocol::shape::{self, Kind, Shape};
use serde_json::{Value, json};

use crate::invariant::LOCAL_INDEX;
use crate::refusal::{Obstacle, REFUSALS};
use crate::step::call;
use crate::{Feature, Known, Origin, Script};

/// The name of an operation of the API.
pub(super) type Api = &'static str;

/// Fewer items are too often in the right order by chance.
const ORDERED_MIN: usize = 4;

/// The operations that have goals, each with the feature that it needs.
pub(super) const OPERATIONS: [(Api, Option<Feature>); 21] = [
    ("ExportTableToPointInTime", Some(Feature::Exports)),
    ("ImportTable", Some(Feature::Imports)),
    ("RestoreTableFromBackup", Some(Feature::Backups)),
    ("RestoreTableToPointInTime", Some(Feature::PointInTime)),
    ("CreateBackup", Some(Feature::Backups)),
    ("DeleteBackup", Some(Feature::Backups)),
    ("CreateTable", None),
    ("DeleteTable", None),
    ("UpdateTable", Some(Feature::IndexChanges)),
    ("UpdateContinuousBackups", Some(Feature::PointInTime)),
    ("UpdateTimeToLive", Some(Feature::TimeToLive)),
    ("PutItem", None),
    ("UpdateItem", None),
    ("DeleteItem", None),
    ("BatchWriteItem", None),
    ("TransactWriteItems", Some(Feature::Tokens)),
    ("ListBackups", Some(Feature::Backups)),
    ("ListExports", Some(Feature::Exports)),
    ("ListImports", Some(Feature::Imports)),
    ("Query", Some(Feature::GlobalIndexes)),
    ("Scan", Some(Feature::GlobalIndexes)),
];

/// The feature that a field needs, by a part of its path.
const FEATURES: [(&str, Feature); 17] = [
    ("/GlobalSecondaryIndex", Feature::GlobalIndexes),
    ("/LocalSecondaryIndex", Feature::LocalIndexes),
    ("Override", Feature::Overrides),
    ("/Stream", Feature::Streams),
    ("/Provisioned", Feature::CapacityChanges),
    ("/Update/", Feature::CapacityChanges),
    ("/DeletionProtection", Feature::DeletionProtection),
    ("/TableClass", Feature::DeletionProtection),
    ("/Tags", Feature::DeletionProtection),
    ("/SSE", Feature::DeletionProtection),
    ("/OnDemand", Feature::DeletionProtection),
    ("/RecoveryPeriod", Feature::RecoveryPeriods),
    ("/FilterSpecification", Feature::FilteredExports),
    ("/Incremental", Feature::IncrementalExports),
    ("/S3Sse", Feature::ExportOptions),
    ("/Csv", Feature::CsvImports),
    ("=ZSTD", Feature::ZstdImports),
];

/// The fields and values that are no goals, by the ends of their paths, each with the reason.
#[rustfmt::skip]
pub(super) const NEVER_SENT: [(&str, &str); 7] = [
    ("/VectorIndexOverride /VectorIndexes /VectorIndexUpdates", "the reference model has no vector indexes"),
    ("/ReplicaUpdates /MultiRegionConsistency /GlobalTableWitnessUpdates /GlobalTableSourceArn /GlobalTableSettingsReplicationMode /DisassociationProtectionEnabled", "the reference model has no global tables"),
    ("/WarmThroughput", "AWS bills it, and imports and restores reject it (IMPORT-056, RESTORE-039)"),
    ("/ResourcePolicy", "a policy could keep the run from deleting its table"),
    ("/SSEType=AES256 /BackupType=AWS_BACKUP", "the API reference calls KMS the only type, and no program uses AWS Backup"),
    ("/AttributesToGet /KeyConditions /QueryFilter /ScanFilter /ConditionalOperator", "item programs send the legacy parameters"),
    ("/Segment /TotalSegments /Select=COUNT", "item programs add up the results of segments and pages"),
];

pub(super) fn is_never_sent(path: &str) -> bool {
    NEVER_SENT
        .iter()
        .flat_map(|it| it.0.split(' '))
        .any(|it| path.ends_with(it))
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    /// The fault hits a request, or the job that it starts.
    During(Fault, Api),
    /// The service is restarted when the request has taken effect.
    After(Fault, Api),
    Refusal(Api, Obstacle),
    SecondPage(Api),
    /// A Query shows the order of a global index that the operation has made, alone or with its table.
    Order(Api),
    /// The items of a restore are compared with the latest restorable time that the service reports.
    ReportedTime,
    /// The path of a field, which ends with `=` and a value if that is one of an enumeration.
    Field(Api, String),
}

/// The goals that share programs. A program has only one fault, so that a finding can name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    During(Fault),
    After(Fault),
    Refusals,
    Requests,
}

/// The paths of all fields that a request has, or without one, that it can have.
fn paths(path: &str, shape: &Shape, value: Option<&Value>, all: &mut Vec<String>) {
    match (&shape.kind, value) {
        (Kind::Structure(members), _) => {
            for member in members {
                let (own, field) = (
                    format!("{path}/{}", member.name),
                    value.map(|it| it.get(&member.name)),
                );
                if field != Some(None) && !is_never_sent(&own) {
                    paths(&own, &member.shape, field.flatten(), all);
                    all.extend((!member.required).then_some(own));
                }
            }
        }
        (Kind::List { element, .. }, None) => paths(path, element, None, all),
        (Kind::List { element, .. }, Some(list)) => {
            list.list("")
                .iter()
                .for_each(|it| paths(path, element, Some(it), all));
        }
        (Kind::String { values, .. }, _) => {
            let sent = values
                .iter()
                .filter(|it| value.is_none_or(|value| value == *it));
            all.extend(
                sent.map(|it| format!("{path}={it}"))
                    .filter(|it| !is_never_sent(it)),
            );
        }
        _ => {}
    }
}

/// Item programs cover the fields of writes.
fn fields(operation: Api, input: Option<&Value>) -> Vec<Goal> {
    let (api, mut all) = (shape::api().ok().known("the API model"), Vec::new());
    if !Access::of(operation).writes_items() {
        paths(
            "",
            &api.operations.get(operation).known("an operation").input,
            input,
            &mut all,
        );
    }
    all.into_iter()
        .map(|it| Goal::Field(operation, it))
        .collect()
}

/// Whether a step makes the index of a Query, or its table.
fn makes_index(step: &Action, query: &Value) -> bool {
    let Some((operation, input)) = step.request().filter(|_| !step.wants_error()) else {
        return false;
    };
    let is_named = |pointer, field| input.text(pointer) == query.text(field);
    match created_table_pointer(operation) {
        Some(pointer) => is_named(pointer, "TableName"),
        None => {
            is_named(
                "/GlobalSecondaryIndexUpdates/0/Create/IndexName",
                "IndexName",
            ) && is_named("TableName", "TableName")
        }
    }
}

impl Group {
    /// The groups of these faults. A restart comes at rest and during jobs.
    pub(super) fn of_faults(faults: &[Fault]) -> Vec<Self> {
        let restarts = faults.iter().filter(|it| it.shutdown().is_some());
        let during = faults.iter().map(|it| Self::During(*it));
        restarts.map(|it| Self::After(*it)).chain(during).collect()
    }

    pub(super) fn goals(self) -> Vec<Goal> {
        let (reads, changes): (Vec<_>, Vec<_>) = OPERATIONS
            .iter()
            .map(|it| it.0)
            .partition(|it| Access::of(it).is_read());
        match self {
            Self::During(fault) => {
                let with_all = json!({ "ClientToken": "", "ClientRequestToken": "", "GlobalSecondaryIndexUpdates": [] });
                let is_load = |it| {
                    fault.shutdown().is_some() && ["PutItem", "TransactWriteItems"].contains(&it)
                };
                let fitting = changes
                    .into_iter()
                    .filter(|it| is_load(*it) || fault.fits(&call(it, with_all.clone())));
                fitting.map(|it| Goal::During(fault, it)).collect()
            }
            Self::After(fault) => changes
                .into_iter()
                .map(|it| Goal::After(fault, it))
                .collect(),
            Self::Refusals => {
                let rows = REFUSALS.iter();
                rows.flat_map(|row| row.1.split(' ').map(|it| Goal::Refusal(it, row.0)))
                    .collect()
            }
            Self::Requests => {
                let fields = OPERATIONS.iter().flat_map(|it| fields(it.0, None));
                fields
                    .chain(reads.into_iter().map(Goal::SecondPage))
                    .chain(Goal::orders())
                    .chain([Goal::ReportedTime])
                    .collect()
            }
        }
    }
}

impl Goal {
    /// The goals of a run with these faults, on a service that has the features for which `is_offered` holds.
    pub fn all(faults: &[Fault], is_offered: impl Fn(Feature) -> bool) -> BTreeSet<Self> {
        let groups = Group::of_faults(faults)
            .into_iter()
            .chain([Group::Refusals, Group::Requests]);
        groups
            .flat_map(Group::goals)
            .filter(|it| it.needs().all(&is_offered))
            .collect()
    }

    pub(super) fn orders() -> impl Iterator<Item = Self> {
        let operations = OPERATIONS.iter().map(|it| it.0);
        operations
            .filter(|it| created_table_pointer(it).is_some() || *it == "UpdateTable")
            .map(Self::Order)
    }

    pub fn group(&self) -> Group {
        match *self {
            Self::During(fault, _) => Group::During(fault),
            Self::After(fault, _) => Group::After(fault),
            Self::Refusal(..) => Group::Refusals,
            Self::SecondPage(_) | Self::Order(_) | Self::ReportedTime | Self::Field(..) => {
                Group::Requests
            }
        }
    }

    pub(super) fn operation(&self) -> Api {
        match *self {
            Self::During(_, it)
            | Self::After(_, it)
            | Self::Refusal(it, _)
            | Self::SecondPage(it)
            | Self::Order(it)
            | Self::Field(it, _) => it,
            Self::ReportedTime => "RestoreTableToPointInTime",
        }
    }

    pub(super) fn needs(&self) -> impl Iterator<Item = Feature> {
        let (path, of_obstacle) = match self {
            Self::Field(_, path) => (path.as_str(), None),
            Self::Refusal(_, obstacle) => ("", obstacle.described().1),
            Self::Order(_) => ("", Some(Feature::GlobalIndexes)),
            _ => ("", None),
        };
        let of_operation = OPERATIONS
            .iter()
            .find(|it| it.0 == self.operation())
            .and_then(|it| it.1);
        let of_path = FEATURES.iter().filter(move |it| path.contains(it.0));
        of_path
            .map(|it| it.1)
            .chain(of_operation)
            .chain(of_obstacle)
    }

    /// The goals of the step at `position`.
    pub(super) fn of_step(steps: &[Action], position: usize, origin: &Origin) -> Option<Vec<Self>> {
        let known = |step: &Action| {
            Some(
                OPERATIONS
                    .iter()
                    .find(|it| Some(it.0) == step.operation())?
                    .0,
            )
        };
        let step = steps.get(position)?;
        Some(match (step, known(step)) {
            (Action::Restart(restart), _) => vec![match restart.input.load {
                Some(Load::PutItem(_)) => Self::During(restart.fault, "PutItem"),
                Some(Load::TransactWriteItems(_)) => {
                    Self::During(restart.fault, "TransactWriteItems")
                }
                None => {
                    let last = steps
                        .get(..position)?
                        .iter()
                        .rfind(|it| it.access().is_some_and(|it| !it.is_read()));
                    Self::After(restart.fault, known(last.filter(|it| !it.wants_error())?)?)
                }
            }],
            (Action::Call(_), Some(operation)) if step.wants_error() => {
                vec![Self::Refusal(
                    operation,
                    Obstacle::of_step(operation, origin)?,
                )]
            }
            (Action::Call(call), Some(operation)) => {
                let fault = call.fault.map(|it| Self::During(it, operation));
                fields(operation, Some(&call.input))
                    .into_iter()
                    .chain(fault)
                    .collect()
            }
            (Action::Pages(_), _) if origin.clause == crate::apply::REPORTED_TIME => {
                vec![Self::ReportedTime]
            }
            (Action::Pages(pages), Some(operation))
                if pages.input.has("IndexName") || operation.starts_with("List") =>
            {
                let pattern = pages.expect.as_ref()?.body.as_ref()?;
                let count = pattern
                    .fields("")
                    .next()
                    .map_or(pattern, |it| it.1)
                    .list("")
                    .len();
                let limit = ["Limit", "MaxResults", "PageSize"]
                    .iter()
                    .find_map(|it| pages.input.at(it).as_u64());
                let mut goals = fields(operation, Some(&pages.input));
                if limit.is_some_and(|it| it < count as u64) {
                    goals.extend([
                        Self::SecondPage(operation),
                        Self::Field(operation, format!("/{}", pages.as_input)),
                    ]);
                }
                let is_global = operation == "Query" && !pages.input.is("IndexName", LOCAL_INDEX);
                if is_global && pattern.list("").len() >= ORDERED_MIN {
                    let maker = steps
                        .get(..position)?
                        .iter()
                        .rfind(|it| makes_index(it, &pages.input));
                    goals.extend(maker.and_then(known).map(Self::Order));
                }
                goals
            }
            _ => return None,
        })
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::During(fault, operation) => write!(out, "a {} during {operation}", fault.noun()),
            Self::After(fault, operation) => write!(out, "a {} after {operation}", fault.noun()),
            Self::Refusal(operation, obstacle) => {
                write!(out, "{operation} with {}", obstacle.described().0)
            }
            Self::SecondPage(operation) => write!(out, "a second page of {operation}"),
            Self::Order(operation) => write!(out, "the order of an index after {operation}"),
            Self::ReportedTime => write!(out, "the items at the reported latest restorable time"),
            Self::Field(operation, path) => write!(out, "{operation}{path}"),
        }
    }
}

impl Script {
    /// Each goal with its steps: from its request to the first that reads the result. One whose result is never read is left out.
    pub fn goals(&self) -> impl Iterator<Item = (Goal, RangeInclusive<usize>)> {
        let steps = &self.program.steps;
        let all = steps.iter().zip(&self.origins).enumerate().filter_map(
            move |(position, (step, origin))| {
                let goals = Goal::of_step(steps, position, origin)?;
                let read = match step.access().is_some_and(Access::is_read) {
                    true => position,
                    false => (position..steps.len()).find(|it| {
                        matches!(steps.get(*it), Some(Action::Items(_) | Action::Export(_)))
                    })?,
                };
                Some(goals.into_iter().map(move |it| (it, position..=read)))
            },
        );
        all.flatten()
    }
}
