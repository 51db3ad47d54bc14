//! Finds the goals that the steps of a program reach. `draw::aim` uses it to see whether an attempt succeeded, and `explore` to track
//! coverage.
//!
//! - A *goal* is something that a run should try at least once, such as a kill during an export.
//! - The *origin* of a step says which operation generated it, and what it checks.

use std::ops::RangeInclusive;

use lookback_cases::case::PagesStep;
use lookback_cases::case::fault::Load;
use lookback_cases::json::Json;
use lookback_cases::program::{Action, Call, Restart};
use lookback_client::access::Access;
use lookback_client::ledger::created_table_pointer;
use serde_json::Value;

use super::{Goal, fields, operations};
use crate::apply::REPORTED_TIME_CLAUSE;
use crate::definition::LOCAL_INDEX;
use crate::refusal::Refusal;
use crate::{Api, Origin, Script};

/// The fewest items with which a Query counts as a test of sort order. Fewer are too often in the right order by chance.
const ORDERED_ITEMS_MIN: usize = 4;

impl Script {
    /// Each goal that the program reaches, with the range of steps from its request to the first step that reads the result. A goal whose
    /// result is never read is omitted.
    pub fn goals(&self) -> impl Iterator<Item = (Goal, RangeInclusive<usize>)> {
        let steps = &self.program.steps;
        let mut reached = Vec::new();
        for (position, origin) in self.origins.iter().enumerate() {
            let goals = Goal::of_step(steps, position, origin);
            if !goals.is_empty()
                && let Some(read) = first_read_from(steps, position)
            {
                reached.extend(goals.into_iter().map(|goal| (goal, position..=read)));
            }
        }
        reached.into_iter()
    }
}

/// The step that shows the result of the one at `position`: that step itself if it is a read, or else the next comparison of items.
fn first_read_from(steps: &[Action], position: usize) -> Option<usize> {
    if steps.get(position)?.access().is_some_and(Access::is_read) {
        return Some(position);
    }
    let mut later = steps.iter().skip(position);
    let distance = later.position(|step| matches!(step, Action::Items(_) | Action::Export(_)))?;
    Some(position + distance)
}

impl Goal {
    /// The goals of the step at `position`, which has this origin.
    pub(crate) fn of_step(steps: &[Action], position: usize, origin: &Origin) -> Vec<Self> {
        let Some((earlier, [step, ..])) = steps.split_at_checked(position) else {
            return Vec::new();
        };
        match (step, operation_of(step)) {
            (Action::Restart(restart), _) => Vec::from_iter(goal_of_restart(restart, earlier)),
            (Action::Call(_), Some(operation)) if step.wants_error() => {
                let refusal = Refusal::of_step(operation, origin);
                Vec::from_iter(refusal.map(|it| Self::Refusal(operation, it.obstacle)))
            }
            (Action::Call(call), Some(operation)) => goals_of_call(operation, call),
            (Action::Pages(_), _) if origin.clause == REPORTED_TIME_CLAUSE => {
                vec![Self::ReportedTime]
            }
            (Action::Pages(pages), Some(operation)) => goals_of_pages(operation, pages, earlier),
            _ => Vec::new(),
        }
    }
}

/// The operation that a step sends, if that has goals.
fn operation_of(step: &Action) -> Option<Api> {
    operations::named(step.operation()?)
}

fn goal_of_restart(restart: &Restart, earlier: &[Action]) -> Option<Goal> {
    let fault = restart.fault;
    match restart.input.load {
        Some(Load::PutItem(_)) => Some(Goal::During(fault, Api::PutItem)),
        Some(Load::TransactWriteItems(_)) => Some(Goal::During(fault, Api::TransactWriteItems)),
        None => {
            let is_change = |step: &&Action| step.access().is_some_and(|access| !access.is_read());
            let last_change = earlier.iter().rfind(is_change)?;
            if last_change.wants_error() {
                return None;
            }
            Some(Goal::After(fault, operation_of(last_change)?))
        }
    }
}

fn goals_of_call(operation: Api, call: &Call) -> Vec<Goal> {
    let mut goals = fields::sent(operation, &call.input);
    if let Some(fault) = call.fault {
        goals.push(Goal::During(fault, operation));
    }
    goals
}

/// The goals of a listing, or of a Query or a Scan of an index. They count only if the step says what it has to return.
fn goals_of_pages(operation: Api, pages: &PagesStep, earlier: &[Action]) -> Vec<Goal> {
    let input = &pages.input;
    if matches!(operation, Api::Query | Api::Scan) && !input.has("IndexName") {
        return Vec::new();
    }
    let Some(pattern) = pages.expect.as_ref().and_then(|it| it.body.as_ref()) else {
        return Vec::new();
    };
    let mut goals = fields::sent(operation, input);

    if page_size(input).is_some_and(|size| size < entry_count(pattern) as u64) {
        goals.push(Goal::SecondPage(operation));
        // The request for the second page has the cursor.
        goals.push(Goal::Field(operation, format!("/{}", pages.as_input)));
    }

    // A pattern demands an order if it is a plain list.
    let shows_order = pattern.list("").len() >= ORDERED_ITEMS_MIN;
    if operation == Api::Query && !input.is("IndexName", LOCAL_INDEX) && shows_order {
        let creating_step = earlier.iter().rfind(|step| makes_index(step, input));
        goals.extend(creating_step.and_then(operation_of).map(Goal::Order));
    }
    goals
}

fn page_size(input: &Value) -> Option<u64> {
    let names = ["Limit", "MaxResults", "PageSize"];
    names.into_iter().find_map(|name| input.at(name).as_u64())
}

/// How many entries a pattern lists. It is a list, or an operator such as `$unordered` with one.
fn entry_count(pattern: &Value) -> usize {
    match pattern.fields("").next() {
        Some((_operator, entries)) => entries.list("").len(),
        None => pattern.list("").len(),
    }
}

/// Whether a step makes the index that a Query reads, or its whole table.
fn makes_index(step: &Action, query: &Value) -> bool {
    let Some((operation, input)) = step.request() else {
        return false;
    };
    if step.wants_error() {
        return false;
    }
    let table = query.text("TableName");
    if let Some(pointer) = created_table_pointer(operation) {
        return input.text(pointer) == table;
    }
    let new_index = input.text("/GlobalSecondaryIndexUpdates/0/Create/IndexName");
    new_index == query.text("IndexName") && input.text("TableName") == table
}
