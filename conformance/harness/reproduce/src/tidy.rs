//! Cleans up a [`Sequence`] after an edit by the shrinker, so that each edit needs to make only its own change.
//!
//! For example, an edit removes a CreateBackup. The restore that uses the backup's ARN then goes too, and so does the
//! poll for the restored table. If two waits have become neighbours, they merge. The failing last step, the *final
//! check*, is never removed.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::Quantity;
use lookback_case_format::case::names::ALWAYS;
use lookback_case_format::program::build;
use lookback_client::Operation::{DeleteTable, UpdateTable};
use lookback_sequence::json::{Json, template};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, Overlap, Step};
use serde_json::{Value, json};

/// A tidy sequence without the steps at these positions. `None` if the final check is among them.
pub fn without(sequence: Sequence, positions: &BTreeSet<usize>) -> Option<Sequence> {
    let tables = sequence.tables();
    Some(tidied(sequence.without(positions)?, &tables))
}

/// Cleans up an edited sequence. `tables` are those that it created before the edit.
pub fn tidied(mut sequence: Sequence, tables: &[String]) -> Sequence {
    // Set the final check aside, so that none of the next three `remove_` calls can remove it. Its *bindings*, the
    // variables that it sets from its response, are dropped, because no step follows that could use them.
    let Some(mut check) = sequence.steps.pop() else {
        return sequence;
    };
    check.change_bindings(BTreeMap::clear);
    remove_races_without_winner(&mut sequence.steps);
    remove_orphans(&mut sequence, tables);
    remove_redundant_polls(&mut sequence.steps);
    sequence.steps.push(check);
    dissolve_broken_groups(&mut sequence.steps);
    remove_unused_variables(&mut sequence.steps);
    merge_waits(&mut sequence.steps);
    sequence
}

/// Removes concurrent writes whose result is no longer known. Such writes are followed by a read that stores the value
/// of the write which has won in a variable, and their `marks.winner` names that variable. If an edit has removed the
/// read, the writes go too.
fn remove_races_without_winner(steps: &mut Vec<Step>) {
    let defined = steps.iter().flat_map(|step| step.defined_variables());
    let defined = BTreeSet::from_iter(defined.cloned());
    steps.retain(|step| match &step.marks.winner {
        Some(variable) => defined.contains(variable),
        None => true,
    });
}

/// Removes the steps that need a variable which is no longer bound, or one of the `tables` which is no longer created.
fn remove_orphans(sequence: &mut Sequence, tables: &[String]) {
    // `ALWAYS` are the variables that every case can use without binding them.
    let mut bound = BTreeSet::from(ALWAYS.map(str::to_owned));
    bound.extend(sequence.buckets.iter().cloned());
    let mut uncreated = BTreeSet::from_iter(tables.iter().cloned());
    sequence.steps.retain(|step| {
        // A step that expects an error may name a missing table on purpose.
        let lacks_table = !step.wants_error() && !needed_tables(step).is_disjoint(&uncreated);
        // The values that one `let` step computes may refer to each other.
        let is_known = |name: &String| bound.contains(name) || step.computed().any(|(own_name, _)| own_name == name);
        if lacks_table || !step::variables(step).iter().all(is_known) {
            return false;
        }
        bound.extend(step.defined_variables().cloned());
        if let Some(table) = step.created_table() {
            uncreated.remove(table);
        }
        true
    });
}

/// The tables that have to exist before a step.
fn needed_tables(step: &Step) -> BTreeSet<String> {
    if matches!(step.action, Action::Table(_) | Action::Restart(_)) {
        return step::tables(step);
    }
    let mut tables = BTreeSet::new();
    for (name, value) in step.input().fields("") {
        // A backup name or a token can look like a table name.
        if !name.ends_with("Token") && name != "BackupName" {
            tables.extend(step::tables(value));
        }
    }
    if let Some(created) = step.created_table() {
        tables.remove(created);
    }
    tables
}

/// For the name of each table and the ARN of each job, as steps write them, the states that earlier polls have waited
/// for.
type ReachedStates = BTreeMap<String, Vec<Value>>;

/// Removes a poll if an earlier one has waited for the same state, and nothing has changed the table or the job since.
fn remove_redundant_polls(steps: &mut Vec<Step>) {
    let mut reached = ReachedStates::new();
    steps.retain(|step| {
        forget_changed_resources(&mut reached, step);
        let Some((resource, state)) = as_poll(step) else {
            return true;
        };
        let states = reached.entry(resource.to_owned()).or_default();
        // A poll for "GONE" waits for a table's deletion. If an earlier poll has found the table, and no DeleteTable
        // lies between them, it would wait forever.
        let waits_in_vain = state == "GONE" && !states.is_empty();
        let is_redundant = states.contains(&state) || waits_in_vain;
        states.push(state);
        !is_redundant
    });
}

/// Forgets the states of the tables that a step creates or changes, and of the jobs whose variables it binds anew.
fn forget_changed_resources(reached: &mut ReachedStates, step: &Step) {
    if let Some(table) = step.created_table() {
        reached.remove(table);
    } else if step.calls_any(&[UpdateTable, DeleteTable]) {
        match step.input().text("TableName") {
            Some(table) if table.starts_with(step::TABLE_PREFIX) => {
                reached.remove(table);
            }
            // The table is not given by one of the case's own names but, for example, by an ARN. That may be any table.
            _ => reached.clear(),
        }
    }
    for name in step.defined_variables() {
        reached.remove(&template(name));
    }
}

/// The table or the job for which a step waits, and the state that it waits for. `None` if the step does anything else.
fn as_poll(step: &Step) -> Option<(&str, Value)> {
    match &step.action {
        Action::Table(poll) => Some((&poll.table, json!(poll.becomes))),
        Action::Call(call) if step.awaits_work() && !step.binds() => {
            let mut fields = ["BackupArn", "ExportArn", "ImportArn"].into_iter();
            let arn = fields.find_map(|field| call.input.text(field))?;
            Some((arn, json!(call.until)))
        }
        _ => None,
    }
}

/// Makes the steps of a concurrent group sequential if the group is no longer [intact](is_intact_group).
fn dissolve_broken_groups(steps: &mut [Step]) {
    for run in steps.chunk_by_mut(|one, next| one.group() == next.group()) {
        if is_intact_group(run) {
            continue;
        }
        for step in run {
            step.leave_group();
            step.marks.winner = None;
        }
    }
}

/// Whether a concurrent group is still meaningful. It needs at least two steps. That is enough if they are all sent at
/// once (`Overlap::Together`). Otherwise the later steps are sent while the first one waits for its response, so the
/// first must still be the call that led the group in the original case.
fn is_intact_group(steps: &[Step]) -> bool {
    let [first, _, ..] = steps else {
        return false;
    };
    first.group().is_some_and(|group| group.overlap == Overlap::Together || first.marks.origin == Some(group.first))
}

/// Removes the definitions of variables that no later step uses, and the `let` steps which that leaves empty. The
/// variable that records which concurrent write has won always counts as used.
///
/// It walks backwards. A definition that is kept takes its name out of `used`, because it hides any earlier definition
/// of that name.
fn remove_unused_variables(steps: &mut Vec<Step>) {
    let mut used = BTreeSet::from_iter(steps.iter().filter_map(|it| it.marks.winner.clone()));
    for step in steps.iter_mut().rev() {
        if let Action::Let(definitions) = &mut step.action {
            let values = &mut definitions.values;
            // The values of one `let` may refer to each other. Each round follows at least one more link of such a
            // chain, and no chain has more links than there are values.
            for _ in 0..values.len() {
                for (name, value) in values.iter() {
                    if used.contains(name) {
                        used.extend(step::variables(value));
                    }
                }
            }
            values.retain(|name, _| used.remove(name));
        }
        step.change_bindings(|bindings| bindings.retain(|name, _| used.remove(name)));
        used.extend(step::variables(step));
    }
    steps.retain(|step| !step.is_let() || step.computed().next().is_some());
}

/// Adds up neighbouring waits whose lengths are numbers.
fn merge_waits(steps: &mut Vec<Step>) {
    let is_fixed_wait = |step: &Step| match &step.action {
        Action::Wait(wait) => matches!(wait.wait_s, Quantity::Number(_)),
        _ => false,
    };
    // `dedup_by` passes the later element first, and removes it if the closure returns true.
    steps.dedup_by(|next, first| {
        if !is_fixed_wait(first) || !is_fixed_wait(next) {
            return false;
        }
        first.action = build::wait(first.wait_length_s() + next.wait_length_s());
        true
    });
}
