//! Finds the [goals](Goal) that the steps of a program reach, such as a kill during an export. `draw::aim` uses it to
//! see whether a try has succeeded, and `explore` to track what a run has covered.
//!
//! Sending a request is not enough. A goal is reached only if its defect would be seen: a field has to make a
//! difference to what is expected, and a later step has to look at the result (see `evidence`).

use std::ops::RangeInclusive;

use lookback_case_format::case::PagesStep;
use lookback_case_format::case::fault::{Fault, Load};
use lookback_case_format::program::{Action, Call, Restart};
use lookback_client::Access;
use lookback_client::Input;
use lookback_client::ledger::created_table_pointer;
use lookback_findings::json::Json;
use serde_json::Value;

use super::evidence::{StepsWithOrigins, changes_settings, is_change};
use super::{Goal, PageChange, fields, operations};
use crate::apply::{REPEATED_SUBJECT, REPORTED_TIME_CLAUSE};
use crate::definition::LOCAL_INDEX;
use crate::refusal::Refusal;
use crate::{Api, Origin, Script};

/// The fewest items with which a Query counts as a test of sort order. Fewer are too often in the right order by
/// chance.
const ORDERED_ITEMS_MIN: usize = 4;

/// The fields that limit the size of a page.
const PAGE_SIZES: [&str; 3] = ["Limit", "MaxResults", "PageSize"];

/// A goal, and the position of the step by which its defect would have been seen.
struct Seen {
    goal: Goal,
    by: usize,
}

impl Script {
    /// Each goal that the program reaches, with the range of steps from its request or its restart to the step that
    /// reads the result.
    pub fn goals(&self) -> impl Iterator<Item = (Goal, RangeInclusive<usize>)> {
        let steps = StepsWithOrigins { actions: &self.program.steps, origins: &self.origins };
        steps.goals_from(0).into_iter()
    }
}

impl StepsWithOrigins<'_> {
    /// Like [`Script::goals`], for the goals whose range begins at `first` or later.
    pub fn goals_from(self, first: usize) -> Vec<(Goal, RangeInclusive<usize>)> {
        let mut reached = Vec::new();
        let steps = self.actions.iter().zip(self.origins);
        for (position, (step, origin)) in steps.enumerate().skip(first) {
            let seen = match step {
                Action::Restart(restart) => self.seen_after_restart(position, restart),
                _ => self.seen_of_request(position, step, origin),
            };
            reached.extend(seen.into_iter().map(|it| (it.goal, position..=it.by)));
        }
        reached
    }

    fn seen_of_request(self, position: usize, step: &Action, origin: &Origin) -> Vec<Seen> {
        let earlier = self.actions.get(..position).unwrap_or_default();
        let mut seen = Vec::new();
        for goal in goals_of_request(step, origin, earlier) {
            let read = self.read_of_goal(&goal, position, origin);
            seen.extend(read.map(|by| Seen { goal, by }));
        }
        seen
    }

    /// The step that would show a defect in a goal of the request at `position`, if there is one.
    fn read_of_goal(self, goal: &Goal, position: usize, origin: &Origin) -> Option<usize> {
        let Goal::Field(operation, path) = goal else {
            return self.next_read(position);
        };
        // A service that ignores an idle field still returns what is expected.
        if origin.idle_fields.contains(path) {
            return None;
        }
        if !changes_settings(*operation) {
            return self.next_read(position);
        }
        // A new index shows in its items too, which are compared after the settings.
        let read_of_setting = self.read_of_setting(position, path, position)?;
        self.next_comparison(read_of_setting)
    }

    /// The goals of the restart at `position`: the settings and the token that it has to keep, and either the writes
    /// that it interrupts (its *load*) or the change that it follows.
    fn seen_after_restart(self, position: usize, restart: &Restart) -> Vec<Seen> {
        let fault = restart.fault;
        let mut seen = self.settings_seen_after(position, fault);
        seen.extend(self.token_seen_after(position, fault));
        // The step of a restart itself reads back what its load has written.
        let during = |operation| Seen { goal: Goal::During(fault, operation), by: position };
        match restart.input.load {
            Some(Load::PutItem(_)) => seen.push(during(Api::PutItem)),
            Some(Load::TransactWriteItems(_)) => seen.push(during(Api::TransactWriteItems)),
            None => seen.extend(self.last_change_seen_after(position, fault)),
        }
        seen
    }

    /// A restart comes after the latest change, unless that was rejected or has left everything as it was.
    fn last_change_seen_after(self, restart: usize, fault: Fault) -> Option<Seen> {
        let change = self.actions.get(..restart)?.iter().rposition(is_change)?;
        let step = self.actions.get(change)?;
        if step.wants_error() || self.origins.get(change)?.changes_nothing {
            return None;
        }
        let operation = operation_of(step)?;
        Some(Seen { goal: Goal::After(fault, operation), by: self.read_after_restart(operation, change, restart)? })
    }

    /// The settings that are in effect at a restart, and are read back after it.
    fn settings_seen_after(self, restart: usize, fault: Fault) -> Vec<Seen> {
        let mut seen = Vec::new();
        for (change, step) in self.actions.iter().enumerate().take(restart) {
            for (operation, path) in fields::KEPT_SETTINGS {
                if !makes_setting(step, operation, path) {
                    continue;
                }
                let goal = Goal::Kept(fault, operation, path);
                let read = self.read_of_setting(change, path, restart);
                seen.extend(read.map(|by| Seen { goal, by }));
            }
        }
        seen
    }

    /// The token that is sent again right after a restart, if a service that has forgotten it could not pass.
    fn token_seen_after(self, restart: usize, fault: Fault) -> Option<Seen> {
        let position = restart + 1;
        let step = self.actions.get(position)?;
        let origin = self.origins.get(position)?;
        let is_repetition = origin.subject.starts_with(REPEATED_SUBJECT);
        if !is_repetition || !demands_one_success(step) {
            return None;
        }
        let mut tokens = fields::KEPT_TOKENS.into_iter();
        let (operation, path) = tokens.find(|(it, _)| step.operation() == Some(it.name().into()))?;
        // The response shows a second export or import, but only the items show a second transaction.
        let by = if step.writes_items() { self.read_after_restart(operation, position, position)? } else { position };
        let goal = Goal::Kept(fault, operation, path);
        Some(Seen { goal, by })
    }
}

/// Whether a step is a valid request of `operation` that gives the setting at `path` another value than its default.
fn makes_setting(step: &Action, operation: Api, path: &str) -> bool {
    let Some((name, input)) = step.request() else {
        return false;
    };
    if step.wants_error() || name != operation {
        return false;
    }
    input.pointer(path).is_some_and(|value| !fields::is_default(path, value))
}

/// Whether a step is a call that has to succeed, with no choice between several outcomes.
fn demands_one_success(step: &Action) -> bool {
    let Some(call) = step.call() else {
        return false;
    };
    let has_alternatives = step.expectation().is_some_and(|it| !it.any_of.is_empty());
    let may_fail = call.observe || has_alternatives || step.wants_error();
    !may_fail
}

/// The goals that a step tries for, whether or not their results are read. Its `origin` says what the step checks.
fn goals_of_request(step: &Action, origin: &Origin, earlier: &[Action]) -> Vec<Goal> {
    // This comes first, because such a step counts for that one goal, and not for its fields or pages.
    if let Some(goal) = goal_of_label(step, origin) {
        return vec![goal];
    }
    let Some(operation) = operation_of(step) else {
        return Vec::new();
    };
    match step {
        Action::Call(_) if step.wants_error() => match Refusal::of_step(operation, origin) {
            Some(refusal) => vec![Goal::Refusal(operation, refusal.obstacle)],
            None => Vec::new(),
        },
        // A single call of a listing finds or observes something, and does not test the filters that it has.
        Action::Call(_) if step.access().is_some_and(Access::is_read) => Vec::new(),
        Action::Call(call) => goals_of_call(operation, call),
        Action::Pages(pages) => goals_of_pages(operation, pages, earlier),
        _ => Vec::new(),
    }
}

/// The goal of a read that is recognised by its label. `apply::reported_time` sets the clause, and `apply::paging` the
/// subject.
fn goal_of_label(step: &Action, origin: &Origin) -> Option<Goal> {
    if matches!(step, Action::Pages(_)) && origin.clause == REPORTED_TIME_CLAUSE {
        return Some(Goal::ReportedTime);
    }
    let change = PageChange::of_subject(&origin.subject)?;
    Some(Goal::BetweenPages(operation_of(step)?, change))
}

/// The operation that a step sends, if that has goals.
fn operation_of(step: &Action) -> Option<Api> {
    operations::named(step.operation()?.name())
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

    let has_second_page = page_size(input).is_some_and(|size| size < entry_count(pattern) as u64);
    if has_second_page {
        goals.push(Goal::SecondPage(operation));
        // The request for the second page also sends the field of the cursor, such as ExclusiveStartKey.
        goals.push(Goal::Field(operation, format!("/{}", pages.as_input)));
    } else {
        // A page size that all entries fit into makes no difference to the response.
        for name in PAGE_SIZES {
            goals.retain(|goal| *goal != Goal::Field(operation, format!("/{name}")));
        }
    }

    if shows_order_of_global_index(operation, input, pattern) {
        let creating_step = earlier.iter().rfind(|step| makes_index(step, input));
        goals.extend(creating_step.and_then(operation_of).map(Goal::Order));
    }
    goals
}

/// Whether a read is a Query of a global index that has to return enough items in a given order. The caller has checked
/// that it names an index.
fn shows_order_of_global_index(operation: Api, input: &Value, pattern: &Value) -> bool {
    let queries_global_index = operation == Api::Query && !input.is("IndexName", LOCAL_INDEX);
    // Only a pattern that is a bare list demands an order. For any other, `list` is empty.
    queries_global_index && pattern.list("").len() >= ORDERED_ITEMS_MIN
}

fn page_size(input: &Value) -> Option<u64> {
    PAGE_SIZES.into_iter().find_map(|name| input.at(name).as_u64())
}

/// How many entries the expected response lists. Its pattern is `[a, b]`, or has an operator, as in
/// `{"$unordered": [a, b]}`. In `{"$all": [...]}`, the first pattern lists them.
fn entry_count(pattern: &Value) -> usize {
    if let Some(first) = pattern.pointer("/$all/0") {
        return entry_count(first);
    }
    let entries = match pattern {
        Value::Object(operators) => operators.values().next(),
        _ => Some(pattern),
    };
    entries.and_then(Value::as_array).map_or(0, Vec::len)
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
    Input::of(input).new_index.as_deref() == query.text("IndexName") && input.text("TableName") == table
}
