//! Tests against a point-in-time recovery session recorded on real DynamoDB, whose records are numbered S1 to S20. Test
//! cases cite each record, and the reference model passes them when its operations take as long as was recorded.
//! Behaviour known only from these records is not required of other services: if a service behaves differently, the
//! verdict is `Unspecified`, not a failure.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_reference::Choices;
use lookback_runner::run::Verdict;

use crate::check::reference::{corpus, run};

/// The cases whose only evidence is one observed response field, message or duration.
const SINGLE_OBSERVATION_CASES: [&str; 3] = [
    "pitr-cfg/recorded-twin-of-the-period",
    "pitr-restore/recorded-duration",
    "pitr-restore/recorded-nanoseconds-of-a-refused-time",
];

/// Whether `record` is a record of the recorded session: S1 to S20.
fn is_session_record(record: &str) -> bool {
    let number = record.strip_prefix('S').and_then(|number| number.parse().ok());
    number.is_some_and(|number: u8| (1..=20).contains(&number))
}

fn cases_citing_session(corpus: &Corpus) -> Vec<&Case> {
    let cases = corpus.cases.iter();
    cases.filter(|case| case.records.iter().any(|record| is_session_record(record))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_record_has_a_case_that_passes_with_the_recorded_durations() {
    let corpus = corpus();
    let cases = cases_citing_session(corpus);
    let mut passes: BTreeMap<String, usize> = (1..=20).map(|n| (format!("S{n}"), 0)).collect();
    for (case, run) in cases.iter().zip(run(Choices::typical(), &cases).await) {
        assert_eq!(case.id, run.id);
        let passed = run.verdict == Verdict::Pass;
        assert!(passed || case.unspecified.is_some(), "{run:#?}");
        for record in case.records.iter().filter(|record| is_session_record(record)) {
            *passes.get_mut(record).unwrap() += usize::from(passed);
        }
    }
    assert!(passes.values().all(|passes| *passes > 0), "{passes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn behaviour_observed_only_once_is_not_required_of_a_service() {
    let corpus = corpus();
    let cases = corpus.cases.iter();
    let cases: Vec<&Case> = cases.filter(|case| SINGLE_OBSERVATION_CASES.contains(&case.id.as_str())).collect();
    assert_eq!(cases.len(), SINGLE_OBSERVATION_CASES.len());
    for seed in 0..3 {
        for run in run(Choices::adversarial(seed), &cases).await {
            let is_acceptable = matches!(run.verdict, Verdict::Pass | Verdict::Unspecified);
            assert!(is_acceptable, "{run:#?}");
        }
    }
    // With this seed, the model omits the observed field and has other durations, so those cases neither pass nor fail.
    let unspecified = run(Choices::adversarial(0), &cases).await;
    let unspecified = unspecified.iter().filter(|run| run.verdict == Verdict::Unspecified);
    assert!(unspecified.count() >= 2);
}
