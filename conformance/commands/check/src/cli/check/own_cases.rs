//! Distinguishes a mistake in a user's own case from a defect of the service.

use lookback_case_format::corpus::Corpus;
use lookback_findings::finding::{Finding, Got, Kind};
use lookback_findings::words;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::OWN;

/// Adds a note to each failing user's case that the reference model fails at the same step.
pub async fn note_doubts(corpus: &Corpus, runs: &mut [CaseResult]) {
    for run in runs.iter_mut().filter(|it| it.id.starts_with(OWN)) {
        let case = corpus.cases.iter().find(|it| it.id == run.id);
        let (Some(case), Some(failure)) = (case, &mut run.failure) else {
            continue;
        };
        let on_model = lookback_reproduce::on_model(case).await.and_then(|it| it.failure).unwrap_or_default();
        let mut wrong = on_model.counted().into_iter().filter(|it| it.tier().is_some() && it.kind != Kind::NotReturned);
        let Some(shared) = wrong.find(|it| failure.0.iter().any(|own| own.step == it.step)) else {
            continue;
        };
        let doubt = format!(
            "the reference model fails this case too, so the case is probably wrong; check {}, where the model returns {}",
            words::step(shared),
            words::got(shared)
        );
        // The usual message for items that have not come back would wrongly call the request valid.
        let is_unreturned = |it: &Finding| it.kind == Kind::NotReturned;
        if on_model.0.iter().any(is_unreturned) {
            for finding in failure.0.iter_mut().filter(|it| is_unreturned(it)) {
                finding.got = Got::words(format!("{} has failed", shared.operation()));
            }
        }
        run.add_note(&doubt);
    }
}
