//! Breaks the promise of each recovery path on which data was lost. Any case may see a loss, including a case of
//! another promise, or an attempt whose result was replaced by a rerun.

use lookback_findings::finding::RecoveryPath;
use lookback_reporting::losses::Loss;

use super::{Answer, PromiseRow};
use crate::check::Promise;
use crate::report::Report;

/// Whether a loss is on the recovery path of a promise. The promise about exports includes incremental exports.
fn is_on_path(loss: &Loss, promise: &Promise) -> bool {
    let incremental = (promise.path == Some(RecoveryPath::Export)).then_some(RecoveryPath::Incremental);
    let mut paths = promise.path.into_iter().chain(incremental);
    paths.any(|it| loss.path.as_deref() == Some(it.name()))
}

/// The indexes of the promises about the loss's recovery path, beginning with the promise whose case saw the loss.
fn positions(loss: &Loss) -> Vec<usize> {
    let mut promises = Vec::from_iter(Promise::all().iter().enumerate());
    promises.retain(|(_, it)| is_on_path(loss, it));
    promises.sort_by_key(|(_, it)| it.sample.iter().all(|it| it.case != loss.case));
    promises.into_iter().map(|(position, _)| position).collect()
}

/// Breaks a promise for each loss on a path that has no broken promise yet. An uncertain loss, such as one that
/// Lookback may have caused, only makes the promise "not judged".
pub fn add(rows: &mut [PromiseRow], report: &Report) {
    let mut losses = Vec::from_iter(report.losses.iter());
    losses.sort_by_key(|it| it.doubt.is_some());
    for loss in losses {
        let positions = positions(loss);
        let is_broken = |position: &usize| rows.get(*position).is_some_and(|it| it.answer == Answer::Broken);
        if positions.iter().any(is_broken) {
            continue;
        }
        let Some(row) = positions.first().and_then(|it| rows.get_mut(*it)) else {
            continue;
        };
        match loss.doubt {
            None => row.overrule(Answer::Broken, loss.cause.clone(), Some(&loss.case)),
            Some(_) => {
                let why = format!("it may have lost data ({})", loss.cause);
                row.overrule(Answer::NotJudged, why, Some(&loss.case));
            }
        }
    }
}

/// Whether a broken promise that fails the run already reports this loss.
pub fn tells(report: &Report, loss: &Loss) -> bool {
    let mut rows = report.promises.iter().zip(Promise::all());
    rows.any(|(row, promise)| {
        let is_its_case = row.case.as_ref() == Some(&loss.case) && loss.path.is_none();
        row.answer == Answer::Broken && row.fails() && (is_on_path(loss, promise) || is_its_case)
    })
}
