//! Finds the cause and a witness for each item that is not linearizable.
//!
//! An artefact counts as one read of each item.

use std::collections::BTreeMap;

use super::items::{ItemProblem, read_interval_of};
use super::{CheckContext, Findings, applied_twice, retry};
use crate::contract::{Grade, Joint};
use crate::register::{Op, Order, Solver};
use crate::trace::{ItemChanges, OpSource, TracedItem};
use crate::verdict::{Rule, Violation};
use crate::witness::{Candidate, Effort, build_witness, is_read, minimise, source_of};

/// The source of a contradiction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// The ordinary reads and writes contradict each other.
    Calls,
    /// The backup, restore or export with this index contradicts the writes.
    Artefact(u32),
    /// The ordinary calls are linearizable, and each backup, restore or export agrees with the writes, but together
    /// they are contradictory.
    CallsAndArtefacts,
    /// Several backups, restores and exports that should hold prefixes of one log disagree on the order of the writes.
    LogPrefixes,
}

/// Finds the causes for each failing item. The first few violations per cause get a witness; the others are
/// counted. Only the first `minimal_count` witnesses are minimised with full effort.
pub(super) fn report_violations(
    context: &CheckContext<'_>,
    non_linearizable: &[u32],
    minimal_count: usize,
    findings: &mut Findings,
) {
    let mut solver = context.solver();
    let mut problem = ItemProblem::default();
    let mut violations_by_cause: BTreeMap<Cause, Vec<usize>> = BTreeMap::new();
    let mut witness_count = 0;
    for item_index in non_linearizable {
        let Some(item) = context.trace.items.get(*item_index as usize) else {
            continue;
        };
        problem.load(context, item);
        for (cause, candidates) in find_causes(context, &mut solver, &problem, item) {
            let violation_indices = violations_by_cause.entry(cause).or_default();
            if violation_indices.len() >= context.options.witnesses_max.max(1) {
                let last = violation_indices.last().and_then(|last| findings.violations.get_mut(*last));
                if let Some(last) = last {
                    last.also += 1;
                }
            } else {
                // With several artefacts, the minimal witness decides which clauses are broken.
                let effort = match cause {
                    Cause::Calls | Cause::Artefact(_) if witness_count >= minimal_count => Effort::Brief,
                    _ => Effort::Full,
                };
                witness_count += 1;
                let violation = violation(context, &mut solver, item, cause, &candidates, effort);
                if context.trace.unknown_write_may_explain(&violation) {
                    continue;
                }
                violation_indices.push(findings.violations.len());
                findings.violations.push(violation);
            }
            if let Cause::Artefact(index) = cause
                && let Some(artefact) = context.trace.artefacts.get(index as usize)
            {
                let ops = candidates.iter().map(|candidate| candidate.op).collect();
                let differences = findings.differences.entry(artefact.id).or_default();
                differences.count(context.trace, item, ops);
            }
        }
    }
}

/// The causes for one item, each with the operations that contradict each other.
fn find_causes(
    context: &CheckContext<'_>,
    solver: &mut Solver,
    problem: &ItemProblem,
    item: &TracedItem,
) -> Vec<(Cause, Vec<Candidate>)> {
    let mut changes = ItemChanges::new(context.trace, item);
    let ops = context.trace.ops_of(item);
    let mut is_non_linearizable = |candidates: &[Candidate]| {
        let ops: Vec<Op> = candidates.iter().map(|candidate| candidate.op).collect();
        retry::check_linearizable(solver, item.initial, &ops, &mut changes) == Order::Impossible
    };
    // The operations that must be linearizable together, each with the index of its backup, restore or export, if any.
    let joint_candidates: Vec<(Candidate, Option<u32>)> = problem
        .joint_ops
        .iter()
        .zip(&problem.op_indices)
        .map(|(op, op_index)| {
            let artefact = match ops.get(*op_index).map(|traced_op| traced_op.source) {
                Some(OpSource::Artefact(artefact)) => Some(artefact),
                _ => None,
            };
            (Candidate { op: *op, op_index: *op_index }, artefact)
        })
        .collect();
    let call_ops = joint_candidates.iter().filter(|(_, artefact)| artefact.is_none());
    let calls: Vec<Candidate> = call_ops.map(|(candidate, _)| *candidate).collect();
    if is_non_linearizable(&calls) {
        return vec![(Cause::Calls, calls)];
    }
    let evaluator = ItemChanges::new(context.trace, item);
    let mut writes = calls;
    writes.retain(|candidate| !is_read(&evaluator, &candidate.op));
    let mut causes = Vec::new();
    let joint_artefact_reads = joint_candidates.iter().filter_map(|(candidate, artefact)| {
        let artefact = (*artefact)?;
        Some((artefact, *candidate))
    });
    let to_candidate = |(artefact, op): (u32, Op)| {
        let source = OpSource::Artefact(artefact);
        let op_index = ops.iter().position(|traced_op| traced_op.source == source)?;
        Some((artefact, Candidate { op, op_index }))
    };
    let separate_reads = problem.separate_reads.iter().copied().filter_map(to_candidate);
    for (artefact, read) in joint_artefact_reads.chain(separate_reads) {
        let mut trial_ops = writes.clone();
        trial_ops.push(read);
        if is_non_linearizable(&trial_ops) {
            causes.push((Cause::Artefact(artefact), trial_ops));
        }
    }
    if causes.is_empty() {
        let all: Vec<Candidate> = joint_candidates.iter().map(|(candidate, _)| *candidate).collect();
        causes.push(if problem.separate_reads.is_empty() || is_non_linearizable(&all) {
            (Cause::CallsAndArtefacts, all)
        } else {
            let log_prefix_reads = problem.log_prefix_reads(context).filter_map(to_candidate);
            writes.extend(log_prefix_reads.map(|(_, candidate)| candidate));
            (Cause::LogPrefixes, writes)
        });
    }
    causes
}

/// Shrinks the contradictory operations to a witness, and reports it with the clauses that it breaks.
fn violation(
    context: &CheckContext<'_>,
    solver: &mut Solver,
    item: &TracedItem,
    cause: Cause,
    candidates: &[Candidate],
    effort: Effort,
) -> Violation {
    let mut changes = ItemChanges::new(context.trace, item);
    let mut minimal = minimise(solver, &mut changes, item.initial, candidates, effort);
    let ops = context.trace.ops_of(item);
    let read_intervals = minimal.candidates.iter().filter_map(|candidate| {
        match ops.get(candidate.op_index).map(|traced_op| traced_op.source) {
            Some(OpSource::Artefact(artefact)) => read_interval_of(context, artefact),
            _ => None,
        }
    });
    let mut clauses = Vec::new();
    let mut read_consistency_is_documented = true;
    for read_interval in read_intervals {
        clauses.extend(read_interval.guarantee.clauses.iter().cloned());
        read_consistency_is_documented &= read_interval.guarantee.joint == Joint::Documented;
    }
    clauses.sort();
    clauses.dedup();
    let grade = match cause {
        Cause::Calls | Cause::Artefact(_) | Cause::LogPrefixes => Grade::Documented,
        Cause::CallsAndArtefacts if read_consistency_is_documented => Grade::Documented,
        Cause::CallsAndArtefacts => Grade::Inference,
    };
    // Where only a copy is wrong, it is more likely to have lost a later write.
    let repetition = match cause {
        Cause::Calls => applied_twice::find(context, solver, item, candidates),
        _ => None,
    };
    if let Some(repetition) = &repetition {
        repetition.focus(&mut minimal, context.trace, item, candidates);
    }
    let mut witness = build_witness(context.trace, context.read_intervals, item, &minimal);
    if let Some(repetition) = repetition {
        witness.summary = format!("{} {}", repetition.explanation, witness.summary);
        // The repetition is the defect, and the wrong read only its consequence.
        witness.wrong_read = None;
        witness.repeated_call = Some(source_of(context.trace, repetition.first_call));
    }
    Violation::new(Rule::ItemOrder, grade, clauses, witness)
}
