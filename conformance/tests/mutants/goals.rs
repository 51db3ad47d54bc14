//! For each kind of goal, a defect that shows only with its input. A program that aims at that goal alone has to find
//! it, and has to pass on the model.

mod generated;

use libtest_mimic::Trial;
use lookback_case_format::case::found::{FOUND, Found};
use lookback_case_format::case::load;
use lookback_case_format::program::Program;
use lookback_findings::finding::Tier;
use lookback_generator::ProgramPlan;
use lookback_in_process::model::Model;
use lookback_machine::{Goal, GoalGroup};
use lookback_reference::{Choices, Settings};
use lookback_reproduce::{Limits, TrackedFailure, reproduce};
use lookback_runner::run::{Options, Verdict, judge_program};

use crate::model::unmodified;
use crate::mutant::Layer;
use crate::prelude::*;
use crate::{runner, trial};

const LATEST: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";

/// Each defect with its goal, the clause of its first finding, and the title of its shrunk case.
fn rows() -> Vec<(Mutant, &'static str, &'static str, &'static str)> {
    let reported_time = "the items at the reported latest restorable time";
    let restores_present = mutant("latest-is-the-present", "")
        .on("RestoreTableToPointInTime")
        .without_members("RestoreDateTime")
        .handles(|model, call| {
            let time = model.now_s() - 1.0;
            model.forward(&call.without("UseLatestRestorableTime").with("RestoreDateTime", time))
        });
    let reports_present = mutant("reports-no-lag", "").on("DescribeContinuousBackups").handles(|model, call| {
        let mut reply = model.forward(&call);
        if let Some(time) = reply.body.pointer_mut(LATEST) {
            *time = (model.now_s() - 1.0).into();
        }
        reply
    });
    let keeps_rejected =
        mutant("rejected-period-disables-recovery", "").on("UpdateContinuousBackups").handles(|model, call| {
            let reply = model.forward(&call);
            if reply.is_error("ValidationException") {
                model.update_pitr(call.table_name(), false);
            }
            reply
        });
    let clamps =
        mutant("export-of-the-future-takes-the-present", "").on("ExportTableToPointInTime").handles(|model, call| {
            match call.body.number("/ExportTime") > Some(model.now_s()) {
                true => model.forward(&call.without("ExportTime")),
                false => model.forward(&call),
            }
        });
    let swaps = mutant("index-update-swaps-capacities", "").on("UpdateTable").edits_request(|body| {
        if let Some(it) = body.pointer_mut("/GlobalSecondaryIndexUpdates/0/Update/ProvisionedThroughput") {
            *it =
                json!({ "ReadCapacityUnits": it["WriteCapacityUnits"], "WriteCapacityUnits": it["ReadCapacityUnits"] });
        }
    });
    let forwards =
        mutant("index-is-read-forwards", "").on("Query").with_members("IndexName").ignores("ScanIndexForward");
    let one_page = mutant("exports-have-one-page", "").on("ListExports").hides("/NextToken");
    let compares_text = mutant("batch-compares-numeric-keys-as-text", "").on("BatchWriteItem").edits_request(|body| {
        for list in body["RequestItems"].as_object_mut().into_iter().flat_map(|it| it.values_mut()) {
            let texts = [0, 1].map(|it| list[it].to_string());
            if texts[0] != texts[1] && texts[0] == texts[1].replace(".0\"", "\"") {
                *list = json!([list[1]]);
            }
        }
    });
    vec![
        (
            compares_text,
            "BatchWriteItem with one key twice",
            "ITEM-016",
            "BatchWriteItem accepts an invalid request with the number 1.0 in a key",
        ),
        (
            restores_present,
            reported_time,
            "PITR-RESTORE-008",
            "DescribeContinuousBackups returns a wrong LatestRestorableDateTime with UseLatestRestorableTime",
        ),
        (
            reports_present,
            reported_time,
            "PITR-RESTORE-008",
            "a restore to a point in time has wrong items with UseLatestRestorableTime",
        ),
        (
            keeps_rejected,
            "UpdateContinuousBackups with a period for disabled recovery",
            "PITR-CFG-015",
            "DescribeContinuousBackups returns a wrong PointInTimeRecoveryStatus",
        ),
        (
            clamps,
            "ExportTableToPointInTime with a time in the future",
            "EXPORT-FULL-007",
            "ExportTableToPointInTime succeeds instead of InvalidExportTimeException",
        ),
        (
            swaps,
            "UpdateTable/GlobalSecondaryIndexUpdates/Update/ProvisionedThroughput",
            "TABLE-005",
            "DescribeTable returns a wrong GlobalSecondaryIndexes after UpdateTable",
        ),
        (forwards, "a second page of Query", "ITEM-020", "Query with ScanIndexForward of an index returns wrong items"),
        (
            one_page,
            "a second page of ListExports",
            "EXPORT-API-010",
            "ListExports with MaxResults does not list the expected export",
        ),
    ]
}

async fn check(defect: &Mutant, goal: &str, clause: &str, title: &str) {
    let mut others = Goal::all(&[], |_| true);
    let goal = others.extract_if(.., |it| it.to_string() == goal).next().unwrap();
    let Layer::Model(behaviour) = &defect.layer else { panic!("no mutant of the model") };
    let judge = async |behaviour, program: Program| {
        judge_program(&*runner::model(behaviour), &program, 0, &Options::new()).await.unwrap()
    };
    let model = unmodified();
    for seed in 0..20 {
        let mut plan = ProgramPlan::of_turn(seed, if goal.group() == GoalGroup::Requests { 8 } else { 9 }, true, &[]);
        plan.length = 4;
        plan.prefer_others(&others);
        let script = plan.script();
        let mut file = script.case_file("A goal", "", "");
        file[FOUND] = json!(Found::new("a goal".to_owned(), Tier::Data));
        let case = load::of_file("recovery/0", file).unwrap();
        assert_eq!(judge(&model, case.program().clone()).await.verdict, Verdict::Pass);
        let Some(findings) = judge(behaviour, case.program().clone()).await.failure else {
            continue;
        };
        let failure = TrackedFailure::without_consequences(TrackedFailure::all_of(&findings)).remove(0);
        assert_eq!(script.origins[failure.finding.step.index.unwrap()].clause, clause);
        let limits = Limits {
            tries_max: 200,
            has_movable_clock: true,
            has_forced_clock: false,
            stops: &|| false,
            progress: &|_, _| {},
        };
        let shrunk = reproduce(&case, &failure, limits, async |it| Some(judge(behaviour, it).await)).await.unwrap();
        // A correct service whose latest restorable time is the present.
        let choices = Choices { restorable_lag_us: 0, ..Choices::exact() };
        let correct = Model::new(Settings { choices, ..Settings::default() });
        let program = shrunk.case().unwrap().program().clone();
        let result = judge_program(&correct, &program, 0, &Options::new()).await.unwrap();
        assert_ne!(result.verdict, Verdict::Fail, "{}", shrunk.outline());
        assert_eq!(
            (shrunk.title().as_str(), shrunk.deserves_test()),
            (title, true),
            "{}\n{}",
            shrunk.failure_report(None).text(None),
            shrunk.outline()
        );
        return;
    }
    panic!("no program finds it");
}

/// The state machine alone says which refusal is due, so its programs are held against the model.
async fn pass_on_the_model() {
    let model = unmodified();
    for seed in 0..20 {
        // The first programs for fields and for refusals.
        for turn in [8, 9] {
            let program = ProgramPlan::of_turn(seed, turn, true, &[]).script().program;
            let result = judge_program(&*runner::model(&model), &program, 0, &Options::new()).await;
            let failure = result.unwrap().failure;
            assert!(failure.is_none(), "seed {seed}, turn {turn}: {failure:?}");
        }
    }
}

pub fn trials() -> Vec<Trial> {
    let trials = rows().into_iter().map(|(defect, goal, clause, title)| {
        trial(format!("goals-{}", defect.name), move || runner::runtime().block_on(check(&defect, goal, clause, title)))
    });
    let of_model = trial("goals-pass-on-the-model", || runner::runtime().block_on(pass_on_the_model()));
    trials.chain([of_model]).chain(generated::trials()).collect()
}
