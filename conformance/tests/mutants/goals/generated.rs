//! A goal is reached only if its defect would have been seen. For each goal, this file derives a service with exactly
//! that defect. The program that claims the goal has to fail there, by the step at which it claims it, and has to pass
//! on a correct service.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::case::fault::Fault;
use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_findings::finding::Findings;
use lookback_generator::ProgramPlan;
use lookback_machine::{Feature, Goal, GoalGroup, PageChange};
use lookback_reference::Choices;
use lookback_reproduce::{TrackedFailure, with_check};
use lookback_runner::run::{CaseResult, Options, Policy, Verdict, judge_program};

use crate::faults::service::{self, Defect, RESTART};
use crate::model::{Behaviour, mutated_backend, unmodified};
use crate::prelude::*;
use crate::{runner, trial};

/// One fault that stops the service, and one of the network. The others have the same programs.
const FAULTS: [Fault; 2] = [Fault::CleanStop, Fault::LostResponse];
/// How many seeds are tried in search of a program for one goal.
const SEEDS_MAX: u64 = 40;
/// The slow tier takes one in so many of the goals that are neither about a listing nor about a restart.
const SAMPLE_INTERVAL: usize = 12;

const STARTS: &str = "ExclusiveStartBackupArn ExclusiveStartKey";
const CURSORS: [&str; 3] = ["/LastEvaluatedBackupArn", "/LastEvaluatedKey", "/NextToken"];

/// The ends of the goals whose field a service may ignore without changing what a recovery program reads. Their defect
/// is a rejection.
const WITHOUT_EFFECT: [&str; 8] = [
    // The programs wait until an index has caught up.
    "/ConsistentRead",
    // They ask for what is returned anyway.
    "/Select",
    // The programs of item operations compare the capacity and the size of each page.
    "/ReturnConsumedCapacity",
    "Query/Limit",
    "Scan/Limit",
    // KMS is the only type, and a run has only the key that AWS manages, and only buckets of its own account.
    "/SSEType",
    "/KMSMasterKeyId",
    "/S3BucketOwner",
];

/// The shortest program that reaches a goal: it ends with the step by which the defect has to be seen.
fn program_for(goal: &Goal) -> Program {
    let mut others = Goal::all(&FAULTS, |_| true);
    others.remove(goal);
    for seed in 0..SEEDS_MAX {
        let mut plans = (0..).map(|turn| ProgramPlan::of_turn(seed, turn, true, &FAULTS));
        let is_aimed_at_goal = |plan: &ProgramPlan| plan.group() == Some(goal.group()) && !plan.is_first();
        let mut plan = plans.find(is_aimed_at_goal).unwrap();
        plan.length = 4;
        plan.features = Feature::all().collect();
        if replays_log(goal) {
            plan.features.retain(|feature| !uses_files(*feature));
        }
        plan.prefer_others(&others);
        let script = plan.script();
        if let Some((_, steps)) = script.goals().find(|(other, _)| other == goal) {
            let mut program = script.ending_at(*steps.end()).named("recovery/0".to_owned());
            program.compares_fields = true;
            return program;
        }
    }
    panic!("no program reaches {goal}");
}

fn uses_files(feature: Feature) -> bool {
    feature.name().contains("port")
}

/// Whether the goal's service replays a log of its requests at a restart. That log has no files, so it cannot keep
/// exports or imports.
fn replays_log(goal: &Goal) -> bool {
    let has_restart = matches!(goal.group(), GoalGroup::After(_) | GoalGroup::During(Fault::CleanStop));
    let has_files = ["ExportTableToPointInTime", "ImportTable"].contains(&goal.operation().name());
    has_restart && !has_files
}

/// Removes a field at a path without the positions in lists.
fn remove_field(value: &mut Value, path: &[&str]) {
    match (value, path) {
        (Value::Array(elements), _) => elements.iter_mut().for_each(|it| remove_field(it, path)),
        (Value::Object(fields), [name]) => drop(fields.remove(*name)),
        (Value::Object(fields), [name, rest @ ..]) => {
            if let Some(inner) = fields.get_mut(*name) {
                remove_field(inner, rest);
            }
        }
        _ => {}
    }
}

/// A model that ignores a field. If the path names a value, or ignoring the field is harmless, it rejects the request
/// instead.
fn mishandle_field(model: &mut Model, call: &Call, goal: &Goal, path: &str) -> Reply {
    let (field, value) = path.split_once('=').unwrap_or((path, ""));
    let names: Vec<&str> = field.split('/').skip(1).collect();
    let without_field = call.edited(|body| remove_field(body, &names));
    if without_field.body == call.body {
        return model.forward(call);
    }
    if field == "/BackupType" && call.text("BackupType") == value {
        let other_type = if value == "ALL" { "USER" } else { "ALL" };
        return model.forward(&call.with("BackupType", other_type));
    }
    let has_effect = !WITHOUT_EFFECT.iter().any(|it| goal.to_string().ends_with(it));
    if value.is_empty() && has_effect {
        return model.forward(&without_field);
    }
    if call.body.to_string().contains(value) {
        return Reply::error("ValidationException", "this field is not accepted");
    }
    model.forward(call)
}

/// Whether the entry that a request goes on from has been deleted.
fn has_deleted_cursor(model: &mut Model, call: &Call) -> bool {
    if let Some(key) = call.body.get("ExclusiveStartKey") {
        return !model.items(call.table_name()).contains(key);
    }
    let cursor = call.text("ExclusiveStartBackupArn");
    model.describe_backup(cursor).is_null()
}

/// A model that has forgotten its exports and imports, or only their tokens, since a restart.
fn forget_files(model: &mut Model, call: &Call, goal: &Goal) -> Reply {
    if call.is(RESTART) {
        model.remember(RESTART, true);
        return Reply::ok(json!({}));
    }
    if model.recall(RESTART).is_null() {
        return model.forward(call);
    }
    match goal {
        Goal::Kept(..) if call.has("ClientToken") => model.forward(&call.with("ClientToken", "forgotten")),
        Goal::Kept(..) => model.forward(call),
        _ if call.is("DescribeExport") => Reply::error("ExportNotFoundException", "forgotten"),
        _ if call.is("DescribeImport") => Reply::error("ImportNotFoundException", "forgotten"),
        _ => model.forward(call),
    }
}

/// The response of a model that has the defect of a goal.
fn respond_with_defect(model: &mut Model, call: &Call, goal: &Goal) -> Reply {
    if matches!(goal.group(), GoalGroup::After(_) | GoalGroup::During(Fault::CleanStop)) {
        return forget_files(model, call, goal);
    }
    if !call.is(goal.operation().name()) {
        return model.forward(call);
    }
    match goal {
        Goal::Field(_, path) => mishandle_field(model, call, goal, path),
        Goal::BetweenPages(_, PageChange::DeletionOfCursor) if !has_deleted_cursor(model, call) => model.forward(call),
        Goal::BetweenPages(..) => model.forward(&call.without(STARTS)),
        // The model fails the retry of a request.
        Goal::During(..) if model.recall("request") == call.body => {
            Reply::error("AccessDeniedException", "this request has come before")
        }
        _ => {
            model.remember("request", call.body.clone());
            let reply = model.forward(call);
            with_wrong_response(reply, goal)
        }
    }
}

fn with_wrong_response(mut reply: Reply, goal: &Goal) -> Reply {
    match goal {
        Goal::Refusal(..) if !reply.is_ok() => return Reply::ok(json!({})),
        Goal::SecondPage(_) => CURSORS.iter().for_each(|it| reply.body.remove_at(it)),
        _ => {}
    }
    reply
}

fn behaviour_with_defect(goal: &Goal) -> Behaviour {
    let goal = goal.clone();
    Arc::new(move |model, call| match goal {
        Goal::Order(_) if call.is("Query") && call.has("IndexName") => {
            let is_forward = call.body["ScanIndexForward"] != false;
            model.forward(&call.with("ScanIndexForward", !is_forward))
        }
        _ => respond_with_defect(model, &call, &goal),
    })
}

fn service_with_defect(goal: &Goal) -> Arc<dyn Target> {
    if !replays_log(goal) {
        return service::without_log(mutated_backend(&behaviour_with_defect(goal)));
    }
    let operation = goal.operation().name();
    let defect = match *goal {
        Goal::Kept(_, _, path) => Defect::ForgetsField { operation, path },
        // A service may forget an interrupted job, but not the acknowledged writes that come before it.
        Goal::During(..) if !operation.contains("Item") => Defect::ForgetsAll("BatchWriteItem"),
        _ => Defect::Forgets(operation),
    };
    service::target(defect, Choices::exact())
}

fn correct_service(goal: &Goal) -> Arc<dyn Target> {
    if replays_log(goal) {
        service::target(Defect::None, Choices::exact())
    } else {
        service::without_log(mutated_backend(&unmodified()))
    }
}

async fn judge(service: &dyn Target, program: &Program) -> CaseResult {
    let options = Options { policy: Policy { compares_fields: true, ..Policy::default() }, ..Options::new() };
    judge_program(service, program, 0, &options).await.unwrap()
}

async fn assert_defects_are_seen(is_chosen: fn(usize, &Goal) -> bool) {
    let mut problems = Vec::new();
    for (position, goal) in Goal::all(&FAULTS, |_| true).iter().enumerate() {
        // The rows of the parent module have the defects of the reported time.
        if !is_chosen(position, goal) || *goal == Goal::ReportedTime {
            continue;
        }
        let program = program_for(goal);
        let correct = judge(&*correct_service(goal), &program).await;
        if correct.verdict != Verdict::Pass || !correct.check_log.further_findings.is_empty() {
            let findings = (correct.failure, correct.check_log.further_findings);
            problems.push(format!("{goal} does not pass: {:?} {findings:?}", correct.reason));
        }
        let broken = judge(&*service_with_defect(goal), &program).await;
        if broken.failure.is_none() && broken.check_log.further_findings.is_empty() {
            problems.push(format!("{goal} is reached, but its defect is not seen"));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn is_of_listing(goal: &Goal) -> bool {
    goal.operation().name().starts_with("List") || matches!(goal, Goal::BetweenPages(..))
}

fn follows_restart(goal: &Goal) -> bool {
    matches!(goal.group(), GoalGroup::After(_))
}

/// No step checks such a field, so `explore` adds one. If the model failed that, the finding would count as a defect of
/// Lookback.
async fn the_check_of_a_wrong_field_on_a_later_page_passes_on_the_model() {
    let goals = Goal::all(&[], |_| true);
    let mut goals = goals.iter();
    let goal = goals.find(|it| it.to_string() == "a second page of ListExports");
    let program = program_for(goal.unwrap());
    let behaviour: Behaviour = Arc::new(|model, call| {
        let reply = model.forward(&call);
        if !call.is("ListExports") || !call.has("NextToken") {
            return reply;
        }
        reply.rewritten(|text| text.replace("FULL_EXPORT", "INCREMENTAL_EXPORT"))
    });
    let result = judge(&*runner::model(&behaviour), &program).await;
    let failure = TrackedFailure::all_of(&Findings(result.check_log.further_findings)).remove(0);
    let (checking, _) = with_check(&program, &failure).unwrap();

    let on_model = judge(&*runner::model(&unmodified()), &checking).await;
    assert_eq!(on_model.verdict, Verdict::Pass, "{:?}", on_model.failure);
    let on_mutant = judge(&*runner::model(&behaviour), &checking).await;
    assert_eq!(on_mutant.verdict, Verdict::Fail);
}

/// The service accepts a filter without a projection, so this rejection is a defect, and no sign that it lacks filters.
async fn a_rejected_filter_fails_its_probe() {
    let behaviour: Behaviour = Arc::new(|model, call| {
        if call.body["FilterSpecification"]["ProjectionExpression"].is_string() {
            return Reply::error("ValidationException", "this filter is not accepted");
        }
        model.forward(&call)
    });
    let has_backups = true;
    let probe = Feature::FilteredExports.script(has_backups);
    let result = judge(&*runner::model(&behaviour), &probe.named("recovery/0".to_owned())).await;
    assert_eq!(result.verdict, Verdict::Fail);
}

pub fn trials() -> Vec<Trial> {
    let seen = |name: &str, is_chosen: fn(usize, &Goal) -> bool| {
        trial(format!("goals-are-seen-{name}"), move || {
            runner::runtime().block_on(assert_defects_are_seen(is_chosen));
        })
    };
    vec![
        seen("in-listings", |_, goal| is_of_listing(goal)),
        seen("after-restarts", |_, goal| follows_restart(goal)),
        seen("in-a-sample", |position, _| position.is_multiple_of(SAMPLE_INTERVAL)),
        seen("elsewhere", |_, goal| !is_of_listing(goal) && !follows_restart(goal)).with_ignored_flag(true),
        trial("goals-check-a-field-of-a-later-page", || {
            let test = the_check_of_a_wrong_field_on_a_later_page_passes_on_the_model();
            runner::runtime().block_on(test);
        }),
        trial("goals-keep-a-feature-despite-a-rejection", || {
            runner::runtime().block_on(a_rejected_filter_fails_its_probe());
        }),
    ]
}
