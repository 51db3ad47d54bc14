//! Computes the band of each artefact, on the recorder's clock.

use super::{Findings, requested_time};
use crate::contract::{Anchor, Contract, Grade, Promise, TimeMargins};
use crate::register::{Op, UNBOUNDED_US};
use crate::trace::{Trace, TracedArtefact};
use crate::verdict::{Rule, Violation, Witness};
use crate::witness::{artefact_fact, artefact_name, format_duration};

/// The interval in which the items of a backup, restore or export may have been read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadInterval<'a> {
    /// The contract's guarantee from which the interval is derived.
    pub guarantee: &'a Promise,
    /// The first instant, in microseconds on the recorder's clock.
    pub lo_us: i64,
    /// The last instant, on the same clock.
    pub hi_us: i64,
    /// The narrower interval that the documentation states, if there is one.
    pub documented_us: Option<(i64, i64)>,
    /// The time that the backup, restore or export represents, on the recorder's clock. If the clock offset is
    /// uncertain, this is the midpoint of the possible times.
    pub anchor_us: Option<i64>,
}

impl ReadInterval<'_> {
    /// Gives this interval to the read of one item. It ends earlier if the item was read from the restored table before
    /// its end: no later write can be in that value.
    pub fn apply_to(&self, read: Op) -> Op {
        Op { lo_us: self.lo_us, hi_us: self.hi_us.min(read.hi_us.max(self.lo_us)), ..read }
    }
}

/// Computes the permitted read interval of each backup, restore or export, and checks the time that the service
/// reported for it.
pub(super) fn compute_all<'a>(
    trace: &Trace,
    contract: &'a Contract,
    findings: &mut Findings,
) -> Vec<Option<ReadInterval<'a>>> {
    let mut read_intervals = Vec::with_capacity(trace.artefacts.len());
    for artefact in &trace.artefacts {
        let read_interval = permitted_read_interval(trace, contract, artefact);
        if let Some(guarantee) = contract.promise(&artefact.kind) {
            check_time_within_call(trace, guarantee, artefact, findings);
            requested_time::check_requested_time(trace, guarantee, artefact, findings);
        }
        read_intervals.push(match read_interval {
            Ok(read_interval) => read_interval,
            Err(reason) => {
                findings.add_unknown(Rule::ItemOrder, artefact_name(artefact), reason);
                None
            }
        });
        if artefact.unreadable > 0 {
            findings.add_unknown(
                Rule::ItemOrder,
                artefact_name(artefact),
                format!("{} of its items are malformed or lack the table's key", artefact.unreadable),
            );
        }
    }
    read_intervals
}

/// The permitted read interval of one backup, restore or export, or `None` if it represents a position in the service's
/// log instead of a time. The error says why it cannot be checked.
fn permitted_read_interval<'a>(
    trace: &Trace,
    contract: &'a Contract,
    artefact: &TracedArtefact,
) -> Result<Option<ReadInterval<'a>>, String> {
    let guarantee = contract.promise(&artefact.kind).ok_or_else(|| {
        format!(
            "the contract {} promises nothing for this kind, only for: {}",
            contract.name,
            Vec::from_iter(contract.artefacts.keys().map(String::as_str)).join(", ")
        )
    })?;
    if artefact.table.is_none() {
        return Err("the history does not say which table it was taken of".to_owned());
    }
    let ((from_us, to_us), anchor_us) = match guarantee.anchor {
        Anchor::Position if artefact.position.is_none() => {
            return Err("the history does not say which log position it represents".to_owned());
        }
        Anchor::Position => return Ok(None),
        Anchor::Call => (artefact.call_us.ok_or("the history has no call that asked for it")?, None),
        Anchor::Time => {
            let anchor_us = artefact.anchor_us.ok_or("the history does not say which point in time it represents")?;
            if !trace.clock.knows(anchor_us) {
                return Err(
                    "its point in time counts from 1970, the times of the calls do not, and there is no estimate of the \
                     difference"
                        .to_owned(),
                );
            }
            let (from_us, to_us) = trace.clock.on_recorder_us(anchor_us);
            let uncertainty_us = to_us.saturating_sub(from_us);
            if uncertainty_us > contract.uncertainty_us_max {
                return Err(format!(
                    "the clocks are uncertain by {}, more than the contract's {}",
                    format_duration(uncertainty_us),
                    format_duration(contract.uncertainty_us_max)
                ));
            }
            let to_us = to_us.saturating_add(guarantee.resolution_us - 1);
            ((from_us, to_us), Some(from_us.saturating_add(uncertainty_us / 2)))
        }
    };
    let widen_by_margins_and_skew = |margins: TimeMargins| {
        (
            from_us.saturating_sub(margins.before.saturating_add(contract.skew_us)),
            to_us.saturating_add(margins.after.saturating_add(contract.skew_us)),
        )
    };
    let (lo_us, hi_us) = widen_by_margins_and_skew(guarantee.band_us);
    if hi_us > trace.end_us && hi_us < UNBOUNDED_US {
        return Err(format!(
            "the history ends {} before its permitted interval does, so later writes are unknown",
            format_duration(hi_us.saturating_sub(trace.end_us))
        ));
    }
    let documented_us = guarantee.sure_us.map(widen_by_margins_and_skew);
    let documented_us = documented_us.map(|(from_us, to_us)| {
        let table = artefact.table.and_then(|it| trace.tables.get(it as usize));
        let enablings_us = trace.control_calls.enablings_us(table.map_or("", |it| &it.name), to_us);
        (from_us, enablings_us.fold(to_us, i64::max).min(hi_us.max(to_us)))
    });
    Ok(Some(ReadInterval { guarantee, lo_us, hi_us, documented_us, anchor_us }))
}

/// Checks that a timestamp which the service chose for a backup, restore or export lies within the call that requested
/// it.
fn check_time_within_call(trace: &Trace, guarantee: &Promise, artefact: &TracedArtefact, findings: &mut Findings) {
    let (Some(margin), Some(anchor_us), Some((invoked_us, answered_us))) =
        (guarantee.margin_us, artefact.anchor_us, artefact.call_us)
    else {
        return;
    };
    if !trace.clock.knows(anchor_us) {
        return;
    }
    findings.count_applications(Rule::AnchorInCall, 1);
    let (from_us, to_us) = trace.clock.on_recorder_us(anchor_us);
    let to_us = to_us.saturating_add(guarantee.resolution_us - 1);
    let first_us = invoked_us.saturating_sub(margin.before);
    let last_us = answered_us.saturating_add(margin.after);
    if from_us <= last_us && to_us >= first_us {
        return;
    }
    let offset_description = if to_us < first_us {
        format!("{} before", format_duration(invoked_us.saturating_sub(to_us)))
    } else {
        format!("{} after", format_duration(from_us.saturating_sub(answered_us)))
    };
    // The witness has one event, which `words` describes in a sentence.
    let mut fact = artefact_fact(artefact, (first_us, last_us), Some(from_us));
    fact.words =
        format!("{} names a time that is {offset_description} the call that asked for it.", artefact_name(artefact));
    let witness = Witness::new(fact.words.clone(), vec![fact]);
    let clauses = guarantee.clauses.clone();
    let violation = Violation::new(Rule::AnchorInCall, Grade::Documented, clauses, witness);
    findings.violations.push(violation);
}
