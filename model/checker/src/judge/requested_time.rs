//! Checks that a point-in-time restore or export reports the time that the caller requested. If it reports another one,
//! the service restored the wrong state, even if the data is right for the reported time.

use super::Findings;
use crate::contract::{Grade, Promise};
use crate::trace::{Trace, TracedArtefact};
use crate::verdict::{Rule, Violation, Witness};
use crate::witness::{artefact_fact, artefact_name, format_duration};

/// Records a violation if the time that a restore or export (`artefact`) reports differs from the requested one by more
/// than the contract's band (PITR-RESTORE-012).
pub(super) fn check_requested_time(
    trace: &Trace,
    guarantee: &Promise,
    artefact: &TracedArtefact,
    findings: &mut Findings,
) {
    let (Some(tolerance_us), Some(requested_us), Some(reported_us)) =
        (guarantee.echo_us_max, artefact.asked_us, artefact.anchor_us)
    else {
        return;
    };
    findings.count_applications(Rule::AnchorAsAsked, 1);
    let deviation_us = reported_us.saturating_sub(requested_us);
    if deviation_us.saturating_abs() <= tolerance_us {
        return;
    }
    let direction = if deviation_us < 0 { "before" } else { "after" };
    let (reported_on_recorder_us, _) = trace.clock.on_recorder_us(reported_us);
    let requested_interval_us = trace.clock.on_recorder_us(requested_us);
    // The witness has a single event: the restore or export, with its requested and reported times.
    let mut evidence = artefact_fact(artefact, requested_interval_us, Some(reported_on_recorder_us));
    evidence.words = format!(
        "{} names a time that is {} {direction} the one that its call asked for.",
        artefact_name(artefact),
        format_duration(deviation_us)
    );
    let witness = Witness::new(evidence.words.clone(), vec![evidence]);
    let clauses = guarantee.clauses.clone();
    let violation = Violation::new(Rule::AnchorAsAsked, Grade::Documented, clauses, witness);
    findings.violations.push(violation);
}
