//! A shrinking pass that keeps only the steps on which the final check depends.
//!
//! It walks backwards from the final check, and tracks the tables and variables that later steps need. For example, the
//! final check scans a restored table, and so needs its restore. That needs the backup's ARN, and so the backup, which
//! needs the source table and the writes to it. Writes to other tables are removed.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Operation::{CreateBackup, CreateTable, ExportTableToPointInTime};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Access, Step};

use super::{Edit, edit};

/// The names of tables and variables.
type Names = BTreeSet<String>;

/// The pass, whose only edit is [`slice()`].
pub fn sliced(_: &Sequence) -> Vec<Edit> {
    vec![edit(slice)]
}

/// Removes the steps on which the final check does not depend.
pub fn slice(sequence: &mut Sequence) {
    let tables_by_arn = tables_by_arn(sequence);
    // When several writes race, a later read stores the value of the one that has won in a variable. These are the
    // names of such variables.
    let winner_variables = BTreeSet::from_iter(sequence.iter().filter_map(|it| it.marks.winner.clone()));
    let mut needed = used_names(sequence.check(), &tables_by_arn);
    let mut removed = BTreeSet::new();
    for (position, step) in sequence.setup().iter().enumerate().rev() {
        let used = used_names(step, &tables_by_arn);
        let changes_needed = match step.created_table() {
            Some(table) => needed.contains(table),
            None => is_visible_change(step, sequence.check()) && !used.is_disjoint(&needed),
        };
        let defines_needed = step.defined_variables().any(|name| needed.contains(name));
        if changes_needed || defines_needed || is_intended_change(sequence, step) {
            needed.extend(used);
            continue;
        }
        // The final check uses nothing from this step, but may still rely on it to let time pass, or to find out what
        // to expect. Such a step stays, without making what it uses needed. Other passes try to remove it.
        let affects_timing = step.is_wait() || step.is_restart() || step.awaits_work();
        let finds_winner_of_race = step.defined_variables().any(|name| winner_variables.contains(name));
        let stays = affects_timing || finds_winner_of_race || is_precondition(sequence, step);
        if !stays {
            removed.insert(position);
        }
    }
    sequence.remove(&removed);
}

/// For each variable that holds the ARN of a table, the tables that this may be.
fn tables_by_arn(sequence: &Sequence) -> BTreeMap<String, Names> {
    let mut tables = BTreeMap::<String, Names>::new();
    for step in &sequence.steps {
        for (variable, pointer) in step.bound() {
            if pointer.ends_with("TableArn") {
                let of_variable = tables.entry(variable.clone()).or_default();
                of_variable.extend(step::tables(step));
            }
        }
    }
    tables
}

/// The variables and the tables that a step uses, also by their ARNs.
fn used_names(step: &Step, tables_by_arn: &BTreeMap<String, Names>) -> Names {
    let mut names = step::tables(step);
    for variable in step::variables(step) {
        names.extend(tables_by_arn.get(&variable).into_iter().flatten().cloned());
        names.insert(variable);
    }
    names
}

/// Whether the final check could see an effect of `step` on the tables that `step` names. A backup or an export does
/// not change its table, so it counts only if the final check is a listing, such as ListBackups. If a later step uses
/// its ARN, [`slice()`] keeps it for that reason.
fn is_visible_change(step: &Step, check: &Step) -> bool {
    if step.calls_any(&[CreateBackup, ExportTableToPointInTime]) {
        return check.access() == Some(Access::Listing);
    }
    let only_computes_variables = step.is_let();
    !step.is_read() && !only_computes_variables
}

/// Whether a step is a change that the author of a [handwritten case](Sequence::is_handwritten) may have meant to test.
/// For example, a case deletes a table to show that its backup survives. The deletion stays even if the failure does
/// not need it.
fn is_intended_change(sequence: &Sequence, step: &Step) -> bool {
    let is_successful_change = step.is_change() && !step.wants_error();
    let only_provides_data = step.calls(CreateTable) || step.writes_items();
    sequence.is_handwritten && is_successful_change && !only_provides_data
}

/// Whether a step is a read by which a [handwritten case](Sequence::is_handwritten) verifies or awaits its setup.
pub fn is_precondition(sequence: &Sequence, step: &Step) -> bool {
    let only_reads = step.is_read() && !step.binds();
    // A step with an excuse verifies an assumption: an unexpected response makes the case inconclusive instead of
    // failed.
    let verifies_or_awaits = step.excuse().is_some() || step.polls();
    sequence.is_handwritten && only_reads && verifies_or_awaits
}
