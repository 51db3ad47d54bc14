//! Checks backups, restores and exports that are defined by a position in the service's log of writes: they must hold
//! exactly the writes up to it. A write's position is known if the service returned it in the response.

use super::{CheckContext, Findings};
use crate::contract::Grade;
use crate::register::{ABSENT, Changes, Effect, Op, ValueId};
use crate::trace::{ItemChanges, OpSource, TracedArtefact, TracedItem};
use crate::verdict::{Rule, Violation, Witness};
use crate::witness::{artefact_name, fact, item_name};

/// With more possible states than this, an item is reported as unknown.
const STATES_MAX: usize = 1_000;

/// Checks all backups, restores and exports that have a log position.
pub(super) fn judge(context: &CheckContext<'_>, findings: &mut Findings) {
    for (index, traced_artefact) in context.trace.artefacts.iter().enumerate() {
        let Some(position) = traced_artefact.position else {
            continue;
        };
        findings.count_applications(Rule::LogPosition, 1);
        let artefact_source = OpSource::Artefact(u32::try_from(index).unwrap_or(u32::MAX));
        let mut wrong_item_count = 0_u64;
        for item in &context.trace.items {
            let ops = context.trace.ops_of(item);
            let Some(artefact_read) = ops.iter().find(|traced| traced.source == artefact_source) else {
                continue;
            };
            let Effect::Sees(value) = artefact_read.op.effect else {
                continue;
            };
            let Some(legal_values) = possible_values(context, item, position) else {
                findings.add_unknown(
                    Rule::LogPosition,
                    item_name(context.trace, item),
                    "too many of its writes have no position".to_owned(),
                );
                continue;
            };
            if legal_values.contains(&value) {
                continue;
            }
            wrong_item_count += 1;
            if wrong_item_count <= context.options.witnesses_max.max(1) as u64 {
                let facts = vec![fact(context.trace, context.read_intervals, item, artefact_read)];
                findings.violations.push(violation(context, traced_artefact, item, position, facts));
            }
        }
        if let Some(unreported_count) = wrong_item_count.checked_sub(context.options.witnesses_max.max(1) as u64)
            && let Some(last) = findings.violations.last_mut()
            && unreported_count > 0
        {
            last.also += unreported_count;
        }
    }
}

/// The possible values of an item at a log position: the writes up to it in log order, interleaved with expiries and
/// any writes whose position is unknown. `None` if there are too many.
fn possible_values(context: &CheckContext<'_>, item: &TracedItem, position: u64) -> Option<Vec<ValueId>> {
    let mut changes = ItemChanges::new(context.trace, item);
    let mut positioned: Vec<(u64, Op)> = Vec::new();
    let mut unpositioned: Vec<Op> = Vec::new();
    for traced in context.trace.ops_of(item) {
        let OpSource::Call(call) = traced.source else {
            continue;
        };
        if crate::witness::is_read(&changes, &traced.op) {
            continue;
        }
        let call = context.trace.calls.get(call as usize);
        match call.and_then(|call| call.position) {
            Some(position) if traced.op.must => positioned.push((position, traced.op)),
            _ => unpositioned.push(traced.op),
        }
    }
    positioned.sort_by_key(|(position, _)| *position);
    let mut states = vec![(item.initial, 0_u64)];
    add_reachable_states(&mut changes, &unpositioned, &mut states)?;
    for (write_position, op) in positioned {
        if write_position > position {
            break;
        }
        states = states
            .into_iter()
            .filter_map(|(value, used_writes)| Some((value_after(&mut changes, &op, value)?, used_writes)))
            .collect();
        add_reachable_states(&mut changes, &unpositioned, &mut states)?;
    }
    Some(states.into_iter().map(|(value, _)| value).collect())
}

/// Adds the states reachable through expiries and writes without a position, each used at most once. A state is a value
/// and a bit set of the writes used. A state is skipped if a known one has the same value and uses a subset of its
/// writes. Returns `None` if there are too many writes or states.
fn add_reachable_states(
    changes: &mut ItemChanges<'_>,
    unpositioned: &[Op],
    states: &mut Vec<(ValueId, u64)>,
) -> Option<()> {
    if unpositioned.len() > u64::BITS as usize {
        return None;
    }
    let mut next_state_index = 0;
    while let Some((value, used_writes)) = states.get(next_state_index).copied() {
        next_state_index += 1;
        let mut successors: Vec<(ValueId, u64)> = Vec::new();
        for (index, op) in unpositioned.iter().enumerate() {
            let bit = 1_u64 << index;
            if used_writes & bit == 0
                && let Some(next) = value_after(changes, op, value)
            {
                successors.push((next, used_writes | bit));
            }
        }
        successors.extend(changes.expires_us(value).map(|_| (ABSENT, used_writes)));
        for (next, used_writes) in successors {
            let is_dominating = |known: &(ValueId, u64)| known.0 == next && known.1 & !used_writes == 0;
            if !states.iter().any(is_dominating) {
                states.push((next, used_writes));
            }
        }
        if states.len() > STATES_MAX {
            return None;
        }
    }
    Some(())
}

fn value_after(changes: &mut ItemChanges<'_>, op: &Op, value: ValueId) -> Option<ValueId> {
    match op.effect {
        Effect::Sees(_) => Some(value),
        Effect::Writes(written) => Some(written),
        Effect::Changes(change) => changes.apply(change, value),
    }
}

fn violation(
    context: &CheckContext<'_>,
    traced_artefact: &TracedArtefact,
    item: &TracedItem,
    position: u64,
    facts: Vec<crate::verdict::Fact>,
) -> Violation {
    let name = artefact_name(traced_artefact);
    let summary = format!(
        "An item of {name} does not match the log. {name}: {} is not what the log holds up to position \
         {position}.",
        item_name(context.trace, item)
    );
    let witness = Witness::new(summary, facts);
    Violation::new(Rule::LogPosition, Grade::Documented, Vec::new(), witness)
}
