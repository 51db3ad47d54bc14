//! Checks that the service used the requested time. If it reports another one, it restored the wrong state, even if the
//! data is right for the reported time.
//!
//! An *artefact* is a backup, restore or export; its *anchor* is its nominal time. A *witness* is a violation's counterexample.

use super::Findings;
use crate::contract::{Grade, Promise};
use crate::trace::{Trace, TracedArtefact};
use crate::verdict::{Rule, Violation, Witness};
use crate::witness::{artefact_fact, artefact_name, seconds};

/// The reported time must equal the requested one within the contract's tolerance (PITR-RESTORE-012).
pub(super) fn check_requested_time(
    trace: &Trace,
    promise: &Promise,
    artefact: &TracedArtefact,
    findings: &mut Findings,
) {
    let (Some(echo_us_max), Some(asked_us), Some(anchor_us)) =
        (promise.echo_us_max, artefact.asked_us, artefact.anchor_us)
    else {
        return;
    };
    findings.apply(Rule::AnchorAsAsked, 1);
    let off_us = anchor_us.saturating_sub(asked_us);
    if off_us.saturating_abs() <= echo_us_max {
        return;
    }
    let how = if off_us < 0 { "before" } else { "after" };
    let (from_us, _) = trace.clock.on_recorder_us(anchor_us);
    let asked_for_us = trace.clock.on_recorder_us(asked_us);
    let mut fact = artefact_fact(artefact, asked_for_us, Some(from_us));
    fact.words = format!(
        "{} names a time that is {} {how} the one that its call asked for.",
        artefact_name(artefact),
        seconds(off_us)
    );
    findings.violations.push(Violation {
        rule: Rule::AnchorAsAsked,
        grade: Grade::Documented,
        clauses: promise.clauses.clone(),
        also: 0,
        witness: Witness {
            summary: fact.words.clone(),
            facts: vec![fact],
            context: Vec::new(),
        },
    });
}
