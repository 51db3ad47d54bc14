//! Defects that random programs have to find, although no operation and no story was written for them.

use libtest_mimic::Trial;
use lookback_conformance::case::{Case, ion_line, load};
use lookback_conformance::run::Verdict;
use lookback_runner::finding::RecoveryPath;
use lookback_traffic::machine::{Feature, Plan};

use crate::prelude::*;
use crate::stories::{empty_histories, names_arn};
use crate::{control, trial};

/// About as many as a run of a minute has.
const PROGRAMS: u64 = 30;
const PERIOD: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";

pub fn trials() -> Vec<Trial> {
    let by_arn = mutant("history-forgets-writes-by-arn", "")
        .tells_history(|_, call| (!names_arn(&call)).then_some(call));
    let short_window = mutant("short-period-lacks-a-day", "").edits_request(|body| {
        if let Some(days) = body.number(PERIOD).filter(|it| (2.0..35.0).contains(it)) {
            body.put(PERIOD, days as u64 - 1);
        }
    });
    let pruning = mutant("pruning-drops-what-is-older-than-a-short-period", "").tells_history(
        |model, call| {
            let (now_s, last_s) = (model.now_s(), model.recall("last call").as_f64());
            model.remember("last call", now_s);
            if let Some(days) = call.body.number(PERIOD) {
                model.remember("period", days * 86_400.0);
            }
            let period_s = model.recall("period").as_f64();
            if last_s
                .zip(period_s)
                .is_some_and(|(last_s, period_s)| now_s - last_s > period_s)
            {
                empty_histories(model);
            }
            Some(call)
        },
    );
    let periods = [Feature::PointInTime, Feature::RecoveryPeriods];
    let rows = [
        (
            by_arn,
            [Feature::PointInTime, Feature::Arns],
            RecoveryPath::PointInTime,
        ),
        (short_window, periods, RecoveryPath::PointInTime),
        (pruning, periods, RecoveryPath::PointInTime),
    ];
    let trials = rows.map(|(defect, features, path)| {
        trial(format!("programs-catch-{}", defect.name), move || {
            assert_caught(&defect, &features, path)
        })
    });
    trials.into()
}

/// Other features would only make the test slower.
fn program(number: u64, features: &[Feature]) -> Case {
    let mut plan = Plan::new(7, number, true);
    plan.features = features.iter().copied().collect();
    load::parse(
        "recovery/0",
        "recovery/0",
        &plan.draw(ion_line).case_file("A program", "", ""),
    )
    .unwrap()
}

fn assert_caught(defect: &Mutant, features: &[Feature], path: RecoveryPath) {
    let mut results = (0..PROGRAMS)
        .map(|it| program(it, features))
        .map(|it| (control::judge(defect, &[&it]).remove(0), it));
    let (result, case) = results
        .find(|it| it.0.verdict != Verdict::Pass)
        .expect("no program fails");
    assert_eq!(
        Vec::from_iter(control::blamed_paths(&result)),
        [path],
        "{}",
        control::summary(&result)
    );
    let faithful = mutant("faithful", "").tells_history(|_, call| Some(call));
    let result = control::judge(&faithful, &[&case]).remove(0);
    assert_eq!(
        result.verdict,
        Verdict::Pass,
        "{}",
        control::summary(&result)
    );
}
