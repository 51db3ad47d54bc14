//! Updates the promise about rate limits with what the whole run shows: any case may be throttled too early.

use lookback_findings::finding::Verdict;
use lookback_findings::verdict::Throttles;

use super::{Answer, PromiseRow, breach, run_of};
use crate::check::Promise;
use crate::report::Report;

/// For `--strict`: breaks the row of the rate limits if the service has none. Code that passes on it may be throttled
/// on AWS.
pub fn demand_limits(rows: &mut [PromiseRow], report: &Report) {
    for (row, promise) in rows.iter_mut().zip(Promise::all()) {
        let lacking = promise.sample.iter().find_map(|sampled| {
            let question = sampled.asks.as_ref().filter(|it| it.is_reason)?;
            (run_of(report, sampled)?.verdict == Verdict::Unspecified).then_some(question)
        });
        if let Some(question) = lacking.filter(|_| row.answer != Answer::Broken) {
            row.overrule(Answer::Broken, question.unspecified.clone(), None);
        }
    }
}

/// Adds to the row of the rate limits what the throttles of all cases have shown.
pub fn add_throttles(rows: &mut [PromiseRow], throttles: &Throttles) {
    let operations = breach::operations(None).iter();
    let too_early = operations.copied().find(|it| throttles.below_limit.contains(it.name()));
    let mut rows = rows.iter_mut().zip(Promise::all());
    let Some((row, _)) = rows.find(|(_, promise)| promise.path.is_none()) else {
        return;
    };
    let (answer, reason) = match (row.answer, too_early) {
        (Answer::Broken, _) => return,
        (_, Some(operation)) => (Answer::Broken, breach::throttled_too_early(operation)),
        // After such a throttle, no rate programs are generated.
        (answer, None) if throttles.may_be_of_others && (answer == Answer::Kept || row.is_partly_kept) => {
            let reason = "calls were throttled, but other clients may share the limits";
            (Answer::NotJudged, reason.to_owned())
        }
        _ => return,
    };
    row.overrule(answer, reason, None);
}
