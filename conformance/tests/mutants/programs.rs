//! Defects that the random programs and the scenarios of the state machine have to find.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use libtest_mimic::Trial;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_client::{Operation, RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::RecoveryPath;
use lookback_generator::ProgramPlan;
use lookback_machine::{Feature, Script};
use lookback_mutants::catalogue::scenarios::{empty_histories, names_arn};
use lookback_runner::run::Verdict;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::mutant::Layer;
use crate::prelude::*;
use crate::{control, runner, trial};

/// About as many as a run of a minute has.
const PROGRAMS: u64 = 30;
const PERIOD: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let by_arn =
        mutant("history-forgets-writes-by-arn", "").tells_history(|_, call| (!names_arn(&call)).then_some(call));
    let short_window = mutant("short-period-lacks-a-day", "").edits_request(|body| {
        if let Some(days) = body.number(PERIOD).filter(|it| (2.0..35.0).contains(it)) {
            body.put(PERIOD, days as u64 - 1);
        }
    });
    let pruning = mutant("pruning-drops-what-is-older-than-a-short-period", "").tells_history(|model, call| {
        let (now_s, last_s) = (model.now_s(), model.recall("last call").as_f64());
        model.remember("last call", now_s);
        if let Some(days) = call.body.number(PERIOD) {
            model.remember("period", days * 86_400.0);
        }
        let period_s = model.recall("period").as_f64();
        if last_s.zip(period_s).is_some_and(|(last_s, period_s)| now_s - last_s > period_s) {
            empty_histories(model);
        }
        Some(call)
    });
    let invalid_update =
        mutant("invalid-update-is-logged-as-a-deletion", "").tells_history(|model, call| match call.is("UpdateItem") {
            true => (model.forward(&call).is_error("ValidationException"))
                .then(|| Call::of("DeleteItem", &call.table_and_key())),
            false => Some(call),
        });
    let failed_export =
        mutant("failed-export-empties-later-ones", "").on("ExportTableToPointInTime").handles(|model, call| {
            if call.text("S3Bucket").ends_with("no-such-bucket") {
                model.remember("has failed", true);
            }
            let nothing = json!({ "FilterExpression": "attribute_exists(nothing)" });
            match model.recall("has failed").is_null() {
                true => model.forward(&call),
                false => model.forward(&call.with("FilterSpecification", nothing)),
            }
        });
    let open_period = mutant("open-period-ends-after-15-minutes", "").edits_request(|body| {
        if let Some(from_s) = body.number("/IncrementalExportSpecification/ExportFromTime") {
            body.put_if_missing("/IncrementalExportSpecification/ExportToTime", from_s + 901.0);
        }
    });
    let whole_day = mutant("period-of-a-whole-day-is-empty", "").edits_request(|body| {
        let [from_s, to_s] =
            ["From", "To"].map(|it| body.number(&format!("/IncrementalExportSpecification/Export{it}Time")));
        if from_s.zip(to_s).is_some_and(|(from_s, to_s)| to_s - from_s > 86_399.0) {
            body["FilterSpecification"] = json!({ "FilterExpression": "attribute_exists(nothing)" });
        }
    });
    let periods = [Feature::PointInTime, Feature::RecoveryPeriods];
    let rows = [
        (by_arn, [Feature::PointInTime, Feature::Arns], RecoveryPath::PointInTime),
        (invalid_update, [Feature::PointInTime, Feature::Transactions], RecoveryPath::PointInTime),
        (failed_export, [Feature::Exports, Feature::Transactions], RecoveryPath::Export),
        (open_period, [Feature::IncrementalExports, Feature::OpenPeriods], RecoveryPath::Incremental),
        (whole_day, [Feature::IncrementalExports, Feature::Transactions], RecoveryPath::Incremental),
        (short_window, periods, RecoveryPath::PointInTime),
        (pruning, periods, RecoveryPath::PointInTime),
    ];
    let trials = rows.map(|(defect, features, path)| {
        trial(format!("programs-catch-{}", defect.name), move || {
            let plans = (0..PROGRAMS).map(|it| ProgramPlan::new(7, it, true));
            assert_caught(&defect, plans, &features, path)
        })
    });
    let scenarios = [
        trial("programs-exhaustive", one_early_program_has_every_value_and_one_every_write),
        trial("programs-namesake", a_system_backup_is_not_of_a_table_in_another_account),
        trial("programs-restored-settings", a_restore_leaves_settings_off),
        trial("programs-retries", one_early_program_has_every_retry),
        trial("programs-expiry", move || one_early_program_and_the_stories_have_every_time_to_live(corpus)),
        trial("programs-gzip-members", a_service_may_reject_several_gzip_members),
        trial("programs-race", move || any_client_may_win_a_race_but_the_log_has_to_agree(corpus)),
        trial("programs-end-time-to-live", move || backups_have_to_outlast_the_time_to_live(corpus)),
    ];
    trials.into_iter().chain(scenarios).collect()
}

/// The case that the file of a script gives.
pub fn case_of(script: &Script, id: &str) -> Case {
    let mut file = script.case_file("A recovery program", "", "");
    file.as_object_mut().unwrap().remove("why");
    load::of_file(id, file).ok().unwrap()
}

/// Other features would only make the test slower.
fn program(mut plan: ProgramPlan, features: &[Feature]) -> (Case, Script) {
    plan.features = features.iter().copied().collect();
    let script = plan.script();
    (case_of(&script, "recovery/0"), script)
}

fn faithful() -> Mutant {
    mutant("faithful", "").tells_history(|_, call| Some(call))
}

/// A history that is told apart does not follow restored tables, so only a program counts that passes on a faithful
/// one.
fn assert_caught(
    defect: &Mutant,
    mut plans: impl Iterator<Item = ProgramPlan>,
    features: &[Feature],
    path: RecoveryPath,
) {
    let is_caught = plans.any(|plan| {
        let (whole, drawn) = program(plan, features);
        let result = control::judge(defect, &[&whole]).remove(0);
        let findings = control::findings(&result);
        let Some(first) =
            findings.iter().filter(|it| it.blamed.path() == Some(path)).filter_map(|it| it.step.index).min()
        else {
            return false;
        };
        let case = case_of(&drawn.ending_at(first), &whole.id);
        control::judge(&faithful(), &[&case]).remove(0).verdict == Verdict::Pass
    });
    assert!(is_caught, "no program blames {path:?}");
}

fn one_early_program_has_every_value_and_one_every_write() {
    let unwraps_map = mutant("", "").tells_history(|_, call| {
        Some(call.edited(|body| {
            body.for_each_object(&|it: &mut Value| {
                if let Some(inner) = it.pointer("/M/S").cloned() {
                    *it = inner;
                }
            })
        }))
    });
    let logs_check =
        mutant("", "").tells_history(|_, call| Some(call.rewritten(|it| it.replace("ConditionCheck", "Delete"))));
    for (defect, number) in [(unwraps_map, 3), (logs_check, 7)] {
        let features = [Feature::PointInTime, Feature::Transactions];
        assert_caught(&defect, [ProgramPlan::new(7, number, false)].into_iter(), &features, RecoveryPath::PointInTime);
    }
}

/// The clause of the first step of a program that a service fails.
fn first_broken_clause(service: &Mutant, number: u64, features: &[Feature]) -> Option<&'static str> {
    let mut plan = ProgramPlan::new(7, number, false);
    plan.features = features.iter().copied().collect();
    let script = plan.script();
    let result = control::judge(service, &[&case_of(&script, "recovery/0")]).remove(0);
    let findings = control::findings(&result);
    let first = findings.iter().filter_map(|it| it.step.index).min();
    assert_eq!(first.is_none(), result.verdict == Verdict::Pass);
    first.map(|it| script.origins[it].clause)
}

fn one_early_program_has_every_retry() {
    let remembers_for = |lifetime_s: f64| {
        let transactions = mutant("", "").on("TransactWriteItems");
        transactions.handles(move |model, call| {
            let (token, now_s) = (call.text("ClientRequestToken"), model.now_s());
            let first_s = model.recall(token).as_f64();
            match first_s.map(|it| now_s - it) {
                Some(age_s) if (600.0..lifetime_s).contains(&age_s) => Reply::ok(json!({})),
                Some(age_s) if age_s > lifetime_s => model.forward(&call.without("ClientRequestToken")),
                Some(_) => model.forward(&call),
                None => {
                    model.remember(token, now_s);
                    model.forward(&call)
                }
            }
        })
    };
    let forgets_with_the_table = mutant("", "").on("ImportTable DeleteTable").handles(|model, call| {
        if call.is("DeleteTable") {
            model.remember("has deleted", true);
        }
        let token = json!(format!("{}-new", call.text("ClientToken")));
        match call.is("ImportTable") && !model.recall("has deleted").is_null() {
            true => model.forward(&call.with("ClientToken", token)),
            false => model.forward(&call),
        }
    });
    let leaves_a_table = mutant("", "").on("ImportTable").handles(|model, call| {
        let reply = model.forward(&call);
        if call.body.text("/S3BucketSource/S3Bucket").ends_with("no-such-bucket") {
            model.call("CreateTable", call.body["TableCreationParameters"].clone());
        }
        reply
    });
    let ignores_token =
        mutant("", "").on("ExportTableToPointInTime").handles(|model, call| model.forward_with_new_token(&call));
    let transactions = [Feature::Transactions, Feature::Tokens];
    for (service, features, clause) in [
        (faithful(), &transactions[..], None),
        (remembers_for(300.0), &transactions, Some("ITEM-024")),
        (remembers_for(f64::INFINITY), &transactions, Some("ITEM-024")),
        (ignores_token, &[Feature::Exports], Some("EXPORT-API-001")),
        (forgets_with_the_table, &[Feature::Imports], Some("IMPORT-037")),
        (leaves_a_table, &[Feature::Imports], Some("IMPORT-030")),
    ] {
        assert_eq!(first_broken_clause(&service, 10, features), clause);
    }
}

fn one_early_program_and_the_stories_have_every_time_to_live(corpus: &Corpus) {
    const NAME: &str = "/TimeToLiveSpecification/AttributeName";
    let takes_name_for_path = mutant("", "").on("UpdateTimeToLive").edits_request(|body| {
        let name = body.text(NAME).replace(".at", "");
        body.put(NAME, name);
    });
    let never_ends = mutant("", "")
        .on("UpdateTimeToLive")
        .when(|_, call| call.table_name().ends_with("turned-off"))
        .when(|_, call| call.body["TimeToLiveSpecification"]["Enabled"] == false)
        .handles(|_, call| Reply::ok(call.body.clone()));
    for (defect, clause) in [(takes_name_for_path, "TTL-006"), (never_ends, "TTL-001")] {
        let found = first_broken_clause(&defect, 12, &[Feature::TimeToLive]);
        assert_eq!(found, Some(clause));
        let story = control::case(corpus, "ttl/story-tables");
        assert_eq!(control::judge(&defect, &[story]).remove(0).verdict, Verdict::Fail);
    }
}

fn a_restore_leaves_settings_off() {
    let features = [Feature::Backups, Feature::PointInTime, Feature::TimeToLive];
    for clause in ["RESTORED-SETTINGS-010", "RESTORED-SETTINGS-011"] {
        let mut defects = crate::restored_settings::mutants().into_iter();
        let defect = defects.find(|it| it.clause == clause).unwrap();
        let mut programs = [0, 4, 16].into_iter();
        assert_eq!(programs.find_map(|it| first_broken_clause(&defect, it, &features)), Some(clause));
    }
}

fn a_service_may_reject_several_gzip_members() {
    let verdict = |service: Mutant| {
        let probe = case_of(&Feature::GzipMembers.script(false), "recovery/0");
        control::judge(&service, &[&probe]).remove(0).verdict
    };
    let fails_the_import = mutant("", "").on("ImportTable").ignores("InputCompressionType");
    assert_eq!(verdict(fails_the_import), Verdict::Unsupported);
    let reads_nothing =
        mutant("", "").on("ImportTable").edits_request(|body| body.put("/S3BucketSource/S3KeyPrefix", "other"));
    assert_eq!(verdict(reads_nothing), Verdict::Fail);
}

/// Only the definition of the right table says what the index of the copy has to hold.
fn a_system_backup_is_not_of_a_table_in_another_account() {
    let mut file = case_of(&Feature::SystemIndexes.script(true), "").source().into_owned();
    let steps = file["steps"].as_array_mut().unwrap();
    let deletion = steps.iter().position(|it| it["call"] == "DeleteTable").unwrap();
    let mut abroad = Vec::new();
    for mut step in steps[..=deletion].iter().filter(|it| it["call"].is_string()).cloned() {
        step["as"] = json!("other_account");
        step["in"].as_object_mut().unwrap().remove("LocalSecondaryIndexes");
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
        let has_first_won = request.operation == Operation::GetItem && answer.body.len() > 5000;
        self.0.fetch_add(has_first_won.into(), Ordering::Relaxed);
        Ok(answer)
    }
}

fn any_client_may_win_a_race_but_the_log_has_to_agree(corpus: &Corpus) {
    let story = control::case(corpus, "data-pitr/story-races");
    let run = |service: Mutant| {
        let Layer::Model(behaviour) = service.layer else { panic!("no mutant of the model") };
        let hooks = Arc::new(Overtaken(0.into()));
        let target = || Arc::new(ModifiedTarget::with_hooks(runner::model(&behaviour), hooks.clone())) as _;
        let result = runner::judge(target, &[story]).remove(0);
        assert!(hooks.0.load(Ordering::Relaxed) >= 12, "the writes were sent in turn");
        result
    };
    assert_eq!(run(faithful()).verdict, Verdict::Pass);
    // This log ends as if the first write had come first.
    let in_order_of_arrival = mutant("", "").tells_history(|_, call| (call.raw.len() <= 5000).then_some(call));
    assert_eq!(Vec::from_iter(control::blamed_paths(&run(in_order_of_arrival))), [RecoveryPath::PointInTime]);
}

fn backups_have_to_outlast_the_time_to_live(corpus: &Corpus) {
    let deletes_backups = mutant("", "").on("UpdateTimeToLive").handles(|model, call| {
        for backup in model.backups(call.table_name()) {
            model.call("DeleteBackup", json!({ "BackupArn": backup["BackupArn"] }));
        }
        model.forward(&call)
    });
    let story = control::case(corpus, "data-backup/story-time-to-live-off");
    let result = control::judge(&deletes_backups, &[story]).remove(0);
    assert_eq!(Vec::from_iter(control::blamed_paths(&result)), [RecoveryPath::Backup]);
}
