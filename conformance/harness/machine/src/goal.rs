//! *Goals*: what a run should try at least once, such as a kill during an export, or a restore with a certain field.
//! `draw` aims programs at them, and `explore` tracks which ones a run has reached.
//!
//! Three lists are kept by hand: the operations that have goals (`operations`), the ways in which each can be rejected
//! ([`REFUSALS`]), and the fields that programs never send or that a restart has to keep (`fields`). The goals follow
//! from those, from the faults that fit each operation, and from the API model, which describes the requests of
//! DynamoDB. `reached` finds the goals of a program in its steps.

mod evidence;
pub mod fields;
mod operations;
mod reached;

use std::collections::BTreeSet;
use std::fmt;

use lookback_case_format::case::fault::Fault;
use serde_json::json;

pub use evidence::StepsWithOrigins;

use crate::refusal::{Obstacle, REFUSALS};
use crate::step::call;
use crate::{Api, Feature};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    /// The fault hits a request, or the job that it starts.
    During(Fault, Api),
    /// The service is restarted when the request has taken effect.
    After(Fault, Api),
    /// The service is restarted while the field of this path is in effect: a setting of a table, or an idempotency
    /// token.
    Kept(Fault, Api, &'static str),
    /// The request has to be rejected because of the obstacle, such as a missing table.
    Refusal(Api, Obstacle),
    /// A read or a listing has to continue on a second page.
    SecondPage(Api),
    /// A listing or a Query has to continue from its cursor after a change.
    BetweenPages(Api, PageChange),
    /// A Query checks the sort order of a global index that this operation has created, by itself or as a part of a new
    /// table.
    Order(Api),
    /// The items of a restore are compared with the latest restorable time that the service reports.
    ReportedTime,
    /// The request has the field of this path. For an enumeration, the path may end with `=` and one of its values, as
    /// in `/InputCompressionType=ZSTD`.
    Field(Api, String),
}

/// What happens between two pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PageChange {
    Creation,
    /// The entry that ends the first page is deleted.
    DeletionOfCursor,
}

impl PageChange {
    const ALL: [Self; 2] = [Self::Creation, Self::DeletionOfCursor];

    /// The subject of the step that reads the later pages.
    pub fn subject(self) -> &'static str {
        match self {
            Self::Creation => "page after a new entry",
            Self::DeletionOfCursor => "page after the deletion of its cursor",
        }
    }

    fn of_subject(subject: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.subject() == subject)
    }
}

/// What the defect of a goal costs a user, the worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stake {
    LossAtRestart,
    LossAtRetry,
    IncompleteRead,
    IgnoredField,
    AcceptedMistake,
}

/// A set of goals that one program can aim at together. A program injects only one kind of fault, so that a failure can
/// be attributed to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GoalGroup {
    /// Every [`Goal::During`] with this fault.
    During(Fault),
    /// Every [`Goal::After`] and [`Goal::Kept`] with this fault.
    After(Fault),
    /// Every [`Goal::Refusal`].
    Refusals,
    /// The goals of valid requests without faults.
    Requests,
}

impl GoalGroup {
    /// The groups of these faults. A fault that stops the service has two, because it can come after a request or
    /// during one.
    pub fn of_faults(faults: &[Fault]) -> Vec<Self> {
        let mut groups = Vec::new();
        for &fault in faults {
            if fault.shutdown().is_some() {
                groups.push(Self::After(fault));
            }
        }
        groups.extend(faults.iter().copied().map(Self::During));
        groups
    }

    pub fn has_fault(self) -> bool {
        matches!(self, Self::During(_) | Self::After(_))
    }

    /// Its goals on a service that has every feature.
    pub fn goals(self) -> Vec<Goal> {
        match self {
            Self::During(fault) => operations::changes()
                .filter(|&operation| can_hit(fault, operation))
                .map(|operation| Goal::During(fault, operation))
                .collect(),
            Self::After(fault) => goals_after_restart(fault),
            Self::Refusals => goals_of_refusals(),
            Self::Requests => goals_of_valid_requests(),
        }
    }
}

fn goals_after_restart(fault: Fault) -> Vec<Goal> {
    let mut goals = Vec::new();
    goals.extend(operations::changes().map(|operation| Goal::After(fault, operation)));
    for (operation, path) in fields::KEPT_SETTINGS.into_iter().chain(fields::KEPT_TOKENS) {
        goals.push(Goal::Kept(fault, operation, path));
    }
    goals
}

fn goals_of_refusals() -> Vec<Goal> {
    let mut goals = Vec::new();
    for refusal in REFUSALS {
        for &operation in refusal.operations {
            goals.push(Goal::Refusal(operation, refusal.obstacle));
        }
    }
    goals
}

fn goals_of_valid_requests() -> Vec<Goal> {
    let mut goals: Vec<Goal> = operations::all().flat_map(fields::possible).collect();
    goals.extend(operations::reads().map(Goal::SecondPage));
    for operation in [Api::ListBackups, Api::Query] {
        goals.extend(PageChange::ALL.map(|change| Goal::BetweenPages(operation, change)));
    }
    goals.extend(Goal::orders());
    goals.push(Goal::ReportedTime);
    goals
}

/// Whether a fault can hit some request of an operation.
fn can_hit(fault: Fault, operation: Api) -> bool {
    // A single write is too short to interrupt, but the service can be stopped during a continuous stream of writes.
    let is_load = matches!(operation, Api::PutItem | Api::TransactWriteItems);
    if is_load && fault.shutdown().is_some() {
        return true;
    }
    // Some faults fit only a request with a token, or one that changes an index. Ask about a dummy request that has all
    // those fields.
    let input = json!({ "ClientToken": "", "ClientRequestToken": "", "GlobalSecondaryIndexUpdates": [] });
    fault.fits(&call(operation, input))
}

impl Goal {
    /// The goals of a run with these faults, on a service that has the features for which `is_offered` holds.
    pub fn all(faults: &[Fault], is_offered: impl Fn(Feature) -> bool) -> BTreeSet<Self> {
        let mut groups = GoalGroup::of_faults(faults);
        groups.extend([GoalGroup::Refusals, GoalGroup::Requests]);
        let mut goals = BTreeSet::from_iter(groups.into_iter().flat_map(GoalGroup::goals));
        goals.retain(|goal| goal.needs().into_iter().all(&is_offered));
        goals
    }

    /// A [`Self::Order`] for each operation that can make an index.
    pub fn orders() -> Vec<Self> {
        let mut goals = Vec::new();
        for operation in operations::all() {
            let creates_table = operation.creates_table();
            if creates_table || operation == Api::UpdateTable {
                goals.push(Self::Order(operation));
            }
        }
        goals
    }

    pub fn group(&self) -> GoalGroup {
        match *self {
            Self::During(fault, _) => GoalGroup::During(fault),
            Self::After(fault, _) | Self::Kept(fault, ..) => GoalGroup::After(fault),
            Self::Refusal(..) => GoalGroup::Refusals,
            Self::SecondPage(_) | Self::BetweenPages(..) | Self::Order(_) | Self::ReportedTime | Self::Field(..) => {
                GoalGroup::Requests
            }
        }
    }

    /// Up to `count_max` of the `goals`: those whose defects would cost most, each of another operation.
    pub fn most_important(mut goals: Vec<Self>, count_max: usize) -> Vec<Self> {
        goals.sort_by_key(|goal| (goal.stake(), operations::rank(goal.operation())));
        let mut seen_operations = BTreeSet::new();
        goals.retain(|goal| seen_operations.insert(goal.operation()));
        goals.truncate(count_max);
        goals
    }

    fn stake(&self) -> Stake {
        // This covers `After` and `Kept`, and those goals of `During` whose fault stops the service.
        if self.has_restart() {
            return Stake::LossAtRestart;
        }
        match self {
            Self::During(..) => Stake::LossAtRetry,
            Self::Field(..) => Stake::IgnoredField,
            Self::Refusal(..) => Stake::AcceptedMistake,
            // What remains are the goals of reads: pages, the order of an index, and the reported time.
            _ => Stake::IncompleteRead,
        }
    }

    /// Whether its fault stops the service, which is then started again.
    pub fn has_restart(&self) -> bool {
        match self.group() {
            GoalGroup::During(fault) | GoalGroup::After(fault) => fault.shutdown().is_some(),
            GoalGroup::Refusals | GoalGroup::Requests => false,
        }
    }

    pub fn operation(&self) -> Api {
        match *self {
            Self::During(_, operation)
            | Self::After(_, operation)
            | Self::Kept(_, operation, _)
            | Self::BetweenPages(operation, _)
            | Self::Refusal(operation, _)
            | Self::SecondPage(operation)
            | Self::Order(operation)
            | Self::Field(operation, _) => operation,
            Self::ReportedTime => Api::RestoreTableToPointInTime,
        }
    }

    pub fn is_field_of(&self, operation: Api) -> bool {
        matches!(self, Self::Field(own, _) if *own == operation)
    }

    /// Whether it is a pair of faults: a response is lost, the service restarts, and the client then sends the same
    /// token again.
    pub fn is_retry_after_restart(&self) -> bool {
        matches!(*self, Self::Kept(_, operation, path) if fields::KEPT_TOKENS.contains(&(operation, path)))
    }

    /// Whether the program must not wait after this goal. After a disconnect, the original TransactWriteItems request
    /// may still arrive. A wait could outlast its idempotency token, and the service would then apply it twice.
    pub fn must_be_last(&self) -> bool {
        *self == Self::During(Fault::Disconnect, Api::TransactWriteItems)
    }

    /// The features without which no program reaches it.
    pub fn needs(&self) -> Vec<Feature> {
        // Unlike the other goals of a Query, these read no index, and so do without the feature of their operation.
        if matches!(self, Self::BetweenPages(Api::Query, _)) {
            return Vec::new();
        }
        let mut features = Vec::new();
        features.extend(operations::feature_of(self.operation()));
        match self {
            Self::Field(_, path) => features.extend(fields::features_of(path)),
            Self::Kept(_, _, path) => features.extend(fields::features_of(path)),
            Self::Refusal(_, obstacle) => features.extend(obstacle.feature()),
            Self::Order(_) => features.push(Feature::GlobalIndexes),
            _ => {}
        }
        features
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operation = self.operation().name();
        match self {
            Self::During(fault, _) => write!(out, "a {} during {operation}", fault.noun()),
            Self::After(fault, _) => write!(out, "a {} after {operation}", fault.noun()),
            Self::Kept(fault, _, path) => write!(out, "a {} after {operation}{path}", fault.noun()),
            Self::BetweenPages(_, change) => write!(out, "a {} in {operation}", change.subject()),
            Self::Refusal(_, obstacle) => write!(out, "{operation} with {}", obstacle.name()),
            Self::SecondPage(_) => write!(out, "a second page of {operation}"),
            Self::Order(_) => write!(out, "the order of an index after {operation}"),
            Self::ReportedTime => write!(out, "the items at the reported latest restorable time"),
            Self::Field(_, path) => write!(out, "{operation}{path}"),
        }
    }
}
