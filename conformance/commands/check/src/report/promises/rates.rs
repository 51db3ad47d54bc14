//! Updates the promise about rate limits with the results of the generated rate programs, unless a case has broken it.
//!
//! A call that is wrongly refused for a limit breaks the promise. The promise is kept only if the program with patterns
//! of calls has passed. A series of jobs that another defect or the time limit has ended is listed as left out.

use lookback_case_format::case::Case;
use lookback_findings::finding::{Finding, Place, Verdict};
use lookback_findings::words;
use lookback_generator::RateKind;

use super::{Answer, PromiseRow, breach, other_defect};
use crate::check::promises::rates::about;
use crate::report::CaseReport;

/// `programs` are in the order of their kinds.
pub fn add(row: &mut PromiseRow, programs: &[(RateKind, &Case, &CaseReport)]) {
    for (_, case, run) in programs {
        let findings = run.findings();
        if let Some(reason) = findings.iter().find_map(|it| refusal(case, it)) {
            return row.overrule(Answer::Broken, reason, Some(&case.id));
        }
    }
    if row.answer != Answer::Kept {
        return;
    }
    if programs.iter().all(|it| it.0 != RateKind::Patterns) {
        return row.overrule_as_untried();
    }
    for (kind, case, run) in programs {
        let findings = run.findings();
        let (ending, reason) = run.ending();
        let why = match ending {
            Verdict::Pass => continue,
            Verdict::Fail if run.check_log.calls.is_complete => continue,
            Verdict::Fail => other_defect(run, &findings),
            _ => words::plain_names(&reason),
        };
        match kind {
            RateKind::Patterns => return row.overrule(Answer::NotJudged, why, Some(&case.id)),
            _ => row.left_out.push(about(*kind).to_owned()),
        }
    }
}

/// The reason of the row, if a finding is of a call that a limit has refused.
fn refusal(case: &Case, finding: &Finding) -> Option<String> {
    if finding.place == Place::Rate {
        return Some(breach::throttle(finding));
    }
    let error = finding.got.reply()?.error.as_deref()?;
    if error != "LimitExceededException" || !finding.is_wrong_rejection() {
        return None;
    }
    let plain = format!("{} fails with {error}", finding.operation());
    Some(breach::meaning(case, finding).map_or(plain, str::to_owned))
}
