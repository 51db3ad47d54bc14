//! Checks that a witness is minimal: its facts contradict each other, and no proper subset does.
//!
//! An omitted read is dropped; an omitted write may have happened at any time, or never. Operations that are not in the
//! witness count as omitted.

use lookback_checker::Verdict;
use lookback_checker::register::{Changes as _, Effect, Op, Order, Solver, UNBOUNDED_US};
use lookback_checker::trace::{ItemChanges, OpSource, Trace, TracedItem, TracedOp};
use lookback_checker::verdict::{Fact, Role, Rule, Source, Violation};

/// The step limit of the linearizability search. It is enough to decide every item in these histories.
const STEPS_MAX: u64 = 20_000_000;

/// Statistics on the witnesses that were checked.
#[derive(Clone, Debug, Default)]
pub struct WitnessStats {
    pub single_item_violations: usize,
    /// The event descriptions of each violation whose summary says only that the events fit into no order, instead of
    /// naming a cause such as a lost write.
    pub reports_without_a_cause: Vec<String>,
}

/// Checks all single-item witnesses. The error describes the first that is not minimal.
pub fn check_all_minimal(trace: &Trace, verdict: &Verdict) -> Result<WitnessStats, String> {
    let mut stats = WitnessStats::default();
    let violations = verdict.violations.iter();
    for violation in violations.filter(|it| it.rule == Rule::ItemOrder) {
        check_minimal(trace, violation)?;
        stats.single_item_violations += 1;
        if violation.witness.summary.contains("fit into no order") {
            let facts = violation.witness.facts.iter().map(|it| it.words.as_str());
            let facts: Vec<&str> = facts.collect();
            stats.reports_without_a_cause.push(facts.join("\n"));
        }
    }
    Ok(stats)
}

fn check_minimal(trace: &Trace, violation: &Violation) -> Result<(), String> {
    let facts = &violation.witness.facts;
    let describe = || format!("{violation:#?}");
    // Facts name their item only as text, and a call on several items can match each of them. One match is enough.
    let non_linearizable_items = trace.items.iter().filter_map(|item| {
        let kept = matching_ops(trace, item, facts)?;
        (check_linearizable(trace, item, &kept, None) == Order::Impossible).then_some((item, kept))
    });
    let mut error = format!("its facts contradict nothing: {}", describe());
    for (item, kept) in non_linearizable_items {
        let superfluous = (0..kept.len())
            .map(|omitted| (omitted, check_linearizable(trace, item, &kept, Some(omitted))))
            .find(|(_, remainder_result)| *remainder_result != Order::Possible);
        match superfluous {
            None => return Ok(()),
            Some((omitted, remainder_result)) => {
                let fact = &facts[omitted].words;
                error = format!("without «{fact}» the rest is {remainder_result:?}: {}", describe());
            }
        }
    }
    Err(error)
}

/// The operations of an item that the facts describe, with their indices; `None` if a fact matches none.
fn matching_ops(trace: &Trace, item: &TracedItem, facts: &[Fact]) -> Option<Vec<(usize, Op)>> {
    let mut matches: Vec<(usize, Op)> = Vec::new();
    for fact in facts {
        let (lo_us, hi_us) = *fact.allowed_us.first()?;
        let found = trace.ops_of(item).iter().enumerate().find(|(op_index, traced)| {
            let is_matched = matches.iter().any(|(matched_index, _)| matched_index == op_index);
            !is_matched && matches_fact(trace, traced, fact, (lo_us, hi_us))
        });
        let (op_index, traced) = found?;
        matches.push((op_index, Op { lo_us, hi_us, ..traced.op }));
    }
    Some(matches)
}

/// Whether `fact` describes the operation `traced`. `allowed_us` is the interval in which the event may take effect.
fn matches_fact(trace: &Trace, traced: &TracedOp, fact: &Fact, allowed_us: (i64, i64)) -> bool {
    match (traced.source, fact.source) {
        (OpSource::Call(call), Source::Call(id)) => {
            let is_certain = fact.role != Role::UncertainWrite;
            trace.calls[call as usize].id == id
                && (traced.op.lo_us, traced.op.hi_us) == allowed_us
                && traced.op.must == is_certain
        }
        (OpSource::Artefact(artefact), Source::Artefact(id)) => trace.artefacts[artefact as usize].id == id,
        _ => false,
    }
}

/// Whether the operations in `kept` are linearizable, optionally without `kept[omitted]`. Each comes with its index
/// among the item's operations. The item's other writes may take effect at any time, or never.
fn check_linearizable(trace: &Trace, item: &TracedItem, kept: &[(usize, Op)], omitted: Option<usize>) -> Order {
    let mut changes = ItemChanges::new(trace, item);
    let kept = kept.iter().enumerate();
    let kept: Vec<(usize, Op)> =
        kept.filter(|(index, _)| Some(*index) != omitted).map(|(_, indexed_op)| *indexed_op).collect();
    let mut ops: Vec<Op> = kept.iter().map(|(_, op)| *op).collect();
    for (op_index, traced) in trace.ops_of(item).iter().enumerate() {
        let is_write = match traced.op.effect {
            Effect::Sees(_) => false,
            Effect::Writes(_) => true,
            Effect::Changes(change) => !changes.is_read(change),
        };
        if is_write && kept.iter().all(|(kept_index, _)| *kept_index != op_index) {
            ops.push(Op { lo_us: i64::MIN, hi_us: UNBOUNDED_US, must: false, ..traced.op });
        }
    }
    let may_expire = changes.may_expire();
    Solver::new(STEPS_MAX).order(item.initial, &ops, &mut changes, may_expire)
}
