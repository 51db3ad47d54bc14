//! Defects that the random programs and the stories of the state machine have to find.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use libtest_mimic::Trial;
use lookback_conformance::case::{Case, ion_line, load};
use lookback_conformance::corpus::Corpus;
use lookback_conformance::run::Verdict;
use lookback_conformance::target::{RawAnswer, Request, Target, Unreachable};
use lookback_runner::finding::RecoveryPath;
use lookback_traffic::machine::{Feature, Plan};
use lookback_traffic::recovery::Script;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::mutant::Layer;
use crate::prelude::*;
use crate::stories::{empty_histories, names_arn};
use crate::{control, runner, trial};

/// About as many as a run of a minute has.
const PROGRAMS: u64 = 30;
const PERIOD: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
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
    let stories = [
        trial(
            "programs-namesake",
            a_system_backup_is_not_of_a_table_in_another_account,
        ),
        trial("programs-race", move || {
            any_client_may_win_a_race_but_the_log_has_to_agree(corpus)
        }),
        trial("programs-end-time-to-live", move || {
            backups_have_to_outlast_the_time_to_live(corpus)
        }),
    ];
    trials.into_iter().chain(stories).collect()
}

/// Other features would only make the test slower.
fn program(number: u64, features: &[Feature]) -> (Case, Script) {
    let mut plan = Plan::new(7, number, true);
    plan.features = features.iter().copied().collect();
    let script = plan.draw(ion_line);
    (parse(&script), script)
}

fn parse(script: &Script) -> Case {
    load::parse(
        "recovery/0",
        "recovery/0",
        &script.case_file("A program", "", ""),
    )
    .unwrap()
}

fn faithful() -> Mutant {
    mutant("faithful", "").tells_history(|_, call| Some(call))
}

/// A history that is told apart does not follow restored tables, so only a program counts that passes on a faithful one.
fn assert_caught(defect: &Mutant, features: &[Feature], path: RecoveryPath) {
    let is_caught = (0..PROGRAMS).any(|number| {
        let (whole, script) = program(number, features);
        let result = control::judge(defect, &[&whole]).remove(0);
        let findings = control::findings(&result);
        let Some(first) = findings
            .iter()
            .filter(|it| it.blamed.path() == Some(path))
            .filter_map(|it| it.step.index)
            .min()
        else {
            return false;
        };
        let case = parse(&script.ending_at(first));
        control::judge(&faithful(), &[&case]).remove(0).verdict == Verdict::Pass
    });
    assert!(is_caught, "no program blames {path:?}");
}

/// Only the definition of the right table says what the index of the copy has to hold.
fn a_system_backup_is_not_of_a_table_in_another_account() {
    let text = Feature::SystemIndexes
        .probe(true, ion_line)
        .case_file("A program", "", "");
    let mut file: Value = text.parse().unwrap();
    let steps = file["steps"].as_array_mut().unwrap();
    let deletion = steps
        .iter()
        .position(|it| it["call"] == "DeleteTable")
        .unwrap();
    let mut abroad = Vec::new();
    for mut step in steps[..=deletion]
        .iter()
        .filter(|it| it["call"].is_string())
        .cloned()
    {
        step["as"] = json!("other_account");
        step["in"]
            .as_object_mut()
            .unwrap()
            .remove("LocalSecondaryIndexes");
        abroad.extend([step, json!({ "wait_s": 120 })]);
    }
    steps.splice(deletion..deletion, abroad);
    steps.push(json!({ "items": "${case}-t", "index": "local", "are": [{ "$itself": true }] }));
    file["needs"] = json!(["two-accounts"]);
    let case = load::parse("recovery/0", "recovery/0", &file.to_string()).unwrap();
    let result = control::judge(&faithful(), &[&case]).remove(0);
    assert_eq!(result.verdict, Verdict::Pass, "{:?}", result.reason);
}

/// Lets the other clients of a race overtake the first, whose item is the largest.
struct Overtaken(AtomicUsize);

#[async_trait]
impl Hooks for Overtaken {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        if request.body.len() > 5000 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let answer = inner.call(request).await?;
        let has_first_won = request.operation == "GetItem" && answer.body.len() > 5000;
        self.0.fetch_add(has_first_won.into(), Ordering::Relaxed);
        Ok(answer)
    }
}

fn any_client_may_win_a_race_but_the_log_has_to_agree(corpus: &Corpus) {
    let story = control::case(corpus, "data-pitr/story-races");
    let run = |service: Mutant| {
        let Layer::Model(behaviour) = service.layer else {
            panic!("no mutant of the model")
        };
        let hooks = Arc::new(Overtaken(0.into()));
        let target = || {
            Arc::new(ModifiedTarget::with_hooks(
                runner::model(&behaviour),
                hooks.clone(),
            )) as _
        };
        let result = runner::judge(target, &[story]).remove(0);
        assert!(
            hooks.0.load(Ordering::Relaxed) >= 12,
            "the writes were sent in turn"
        );
        result
    };
    assert_eq!(run(faithful()).verdict, Verdict::Pass);
    // This log ends as if the first write had come first.
    let in_order_of_arrival =
        mutant("", "").tells_history(|_, call| (call.raw.len() <= 5000).then_some(call));
    assert_eq!(
        Vec::from_iter(control::blamed_paths(&run(in_order_of_arrival))),
        [RecoveryPath::PointInTime]
    );
}

fn backups_have_to_outlast_the_time_to_live(corpus: &Corpus) {
    let deletes_backups = mutant("", "")
        .on("UpdateTimeToLive")
        .handles(|model, call| {
            for backup in model.backups(call.table_name()) {
                model.call("DeleteBackup", json!({ "BackupArn": backup["BackupArn"] }));
            }
            model.forward(&call)
        });
    let story = control::case(corpus, "data-backup/story-time-to-live-off");
    let result = control::judge(&deletes_backups, &[story]).remove(0);
    assert_eq!(
        Vec::from_iter(control::blamed_paths(&result)),
        [RecoveryPath::Backup]
    );
}
