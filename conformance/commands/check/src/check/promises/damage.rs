//! Decides which recovery path a *finding* (a difference from what a generated program expects) counts against.
//!
//! *Damage* is a lost or wrong item, an export that its manifests do not lead to, a backup that is gone too early or
//! too late, or a recovery that is refused, fails, leaves an index unusable, or is of a time that cannot be recovered.
//! A wrong description or error is not damage, and neither is an item that the source table already had wrong.

use lookback_case_format::case::Case;
use lookback_case_format::recovery_paths;
use lookback_client::Operation::ListBackups;
use lookback_findings::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, Tier, Wanted};
use lookback_runner::run::CaseResult;

/// The rule by which the indexes of a restored table become ACTIVE.
const USABLE_INDEXES: &str = "RESTORE-032";

/// The first damage of each path, in the order of the steps.
pub fn of<'r>(case: &Case, result: &'r CaseResult) -> Vec<(RecoveryPath, &'r Finding)> {
    let mut findings = Vec::from_iter(result.failure.iter().flat_map(Findings::counted));
    findings.retain(|it| it.tier().is_some() && it.step.index.is_some());
    findings.sort_by_key(|it| it.step.index);
    let first_misstep = findings.iter().find(|it| is_misstep(it));
    let last_sound_step = first_misstep.and_then(|it| it.step.index);

    let mut damage: Vec<(RecoveryPath, &Finding)> = Vec::new();
    for finding in findings {
        // After a misstep, a later request may fail only because of that misstep. Wrong items still count, because a
        // source scan has shown whose fault they are.
        let may_be_consequence = last_sound_step.is_some_and(|it| finding.step.index > Some(it));
        if may_be_consequence && !finding.shows_wrong_items() {
            continue;
        }
        if let Some(path) = damaged_path(case, finding)
            && damage.iter().all(|(known, _)| *known != path)
        {
            damage.push((path, finding));
        }
    }
    damage
}

/// Whether a request that changes something was wrongly accepted or rejected.
fn is_misstep(finding: &Finding) -> bool {
    let has_wrong_outcome = finding.is_wrong_rejection() || finding.is_wrong_acceptance();
    has_wrong_outcome && !finding.operation().is_read()
}

fn damaged_path(case: &Case, finding: &Finding) -> Option<RecoveryPath> {
    match finding.blamed {
        Blamed::Path(path) if finding.kind != Kind::NotCompared => Some(path),
        Blamed::Step if finding.asserted.as_deref() == Some(USABLE_INDEXES) => {
            recovery_paths::of_job_at(case, finding.step.index?)
        }
        Blamed::Step => {
            let step = case.steps.get(finding.step.index?)?;
            let path = recovery_paths::served_by(case, step)?;
            let is_of_listing = finding.operation() == ListBackups && finding.pointer().is_some();
            let has_failed_job = finding.got.string().is_some_and(|it| it == "FAILED");
            let is_of_data = finding.tier() == Some(Tier::Data);
            // The other paths promise a time window, but no promise is about a backup that its owner has deleted.
            let is_beyond_window = finding.is_wrong_acceptance() && path != RecoveryPath::Backup;
            let is_damage = finding.is_wrong_rejection()
                || is_beyond_window
                || is_of_listing
                || has_failed_job
                || is_of_data
                || finding.wanted == Wanted::Manifests;
            is_damage.then_some(path)
        }
        _ => None,
    }
}
