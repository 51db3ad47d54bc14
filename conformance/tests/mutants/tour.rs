//! The short programs of `explore` that no case of the catalogue resembles, each with a slip that it has to show.

use libtest_mimic::Trial;
use lookback_conformance::case::{load, plain_data};
use lookback_conformance::run::Verdict;
use lookback_runner::finding::RecoveryPath;
use lookback_traffic::dataset::Activity;
use lookback_traffic::recovery::situation::{Pair, Path, Situation};
use lookback_traffic::recovery::{Program, Programs};

use crate::prelude::*;
use crate::stories::{empty_histories, names_arn};
use crate::{control, trial};

const PERIOD: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";

pub fn trials() -> [Trial; 4] {
    let programs = Programs::default();
    let notation = |it| programs.draw_notation(7, 0, it, Path::PointInTime);
    let end_of_retention = Pair {
        situation: Situation::EndOfRetention,
        path: Path::PointInTime,
    };
    let by_arn = mutant("history-forgets-writes-by-arn", "")
        .tells_history(|_, call| (!names_arn(&call)).then_some(call));
    let by_spelling = mutant("history-tells-spellings-apart", "")
        .tells_history(|_, call| Some(call.rewritten(|text| text.replace(".0\"", ".5\""))));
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
    [
        (by_arn, notation(Activity::ByArn)),
        (by_spelling, notation(Activity::Respelled)),
        (short_window, programs.draw_pair(8, 0, end_of_retention)),
        (pruning, programs.draw_pair(7, 0, end_of_retention)),
    ]
    .map(|(slip, program)| {
        trial(format!("tour-catches-{}", slip.name), move || {
            assert_catches(&program, &slip);
        })
    })
}

/// Also as the saved case, whose data is spelled out.
fn assert_catches(program: &Program, slip: &Mutant) {
    let parse = |text: &str| load::parse("recovery/0", "recovery/0", text).unwrap();
    let generated = parse(&program.script().case_file("A program", "", ""));
    let spelled_out = plain_data::text(&generated).map(|it| parse(&it));
    let faithful = mutant("faithful", "").tells_history(|_, call| Some(call));
    for case in std::iter::once(&generated).chain(&spelled_out) {
        let result = control::judge(slip, &[case]).remove(0);
        let blamed = Vec::from_iter(control::blamed_paths(&result));
        assert_eq!(
            blamed,
            [RecoveryPath::PointInTime],
            "{}",
            control::summary(&result)
        );
        let result = control::judge(&faithful, &[case]).remove(0);
        assert_eq!(
            result.verdict,
            Verdict::Pass,
            "{}",
            control::summary(&result)
        );
    }
}
