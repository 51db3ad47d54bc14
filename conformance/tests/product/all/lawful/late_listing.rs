//! A ListBackups that is two seconds late fails no case, except the one that asks for that.

use lookback_client::Operation;
use lookback_in_process::model::Model;
use lookback_protocol::time::SECOND_US;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_runner::run::{Options, Verdict, judge_case};
use serde_json::{Value, json};

use crate::check::reference::corpus;
use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

const LAG_US: i64 = 2 * SECOND_US;

/// The backups that were deleted, each with the time of that and its last summary.
type Deleted = Vec<(i64, Value)>;

fn ask(call: &mut Call<'_>, request: &Value) -> Option<Value> {
    let (target, body) = (Some("DynamoDB_20120810.ListBackups"), request.to_string());
    let answer = call.model.answer(call.now_us, call.caller, target, body.as_bytes());
    (answer.status == 200).then(|| serde_json::from_slice(&answer.body).unwrap())
}

fn summaries(page: &Value) -> Vec<Value> {
    page["BackupSummaries"].as_array().unwrap().clone()
}

fn late_listing(mut call: Call<'_>, deleted: &Deleted) -> Answer {
    let mut request = call.input.clone();
    if ask(&mut call, &request).is_none() {
        return call.forward();
    }
    let limit = request.as_object_mut().unwrap().remove("Limit");
    let limit = limit.and_then(|it| it.as_u64()).unwrap_or(100) as usize;
    let mut listed = summaries(&ask(&mut call, &request).unwrap());
    let then_us = call.now_us - LAG_US;
    let lingering = deleted
        .iter()
        .filter(|(at_us, summary)| *at_us > then_us && request == json!({ "TableName": summary["TableName"] }));
    listed.extend(lingering.map(|it| it.1.clone()));
    let created_us = |it: &Value| (it["BackupCreationDateTime"].as_f64().unwrap() * 1e6) as i64;
    listed.sort_by_key(created_us);
    let count = listed.len();
    listed.retain(|it| created_us(it) <= then_us);
    if listed.len() == count && deleted.iter().all(|it| it.0 <= then_us) {
        return call.forward();
    }
    let mut page = json!({ "BackupSummaries": listed[..limit.min(listed.len())] });
    if listed.len() > limit {
        page["LastEvaluatedBackupArn"] = listed[limit - 1]["BackupArn"].clone();
    }
    response(200, &page)
}

fn service() -> Model {
    let mut deleted = Deleted::new();
    let behaviour = move |mut call: Call<'_>| match call.operation {
        "ListBackups" => late_listing(call, &deleted),
        "DeleteBackup" => {
            let listed = ask(&mut call, &json!({})).map(|it| summaries(&it));
            let is_named = |it: &Value| it["BackupArn"] == call.input["BackupArn"];
            let (now_us, summary) = (call.now_us, listed.into_iter().flatten().find(is_named));
            let answer = call.forward();
            deleted.extend(summary.filter(|_| answer.status == 200).map(|it| (now_us, it)));
            answer
        }
        _ => call.forward(),
    };
    let model = Service::new(Settings::default()).with_buckets(Buckets::Served);
    Model::with(Box::new(ModifiedBackend::new(model, behaviour)))
}

#[tokio::test]
async fn only_the_case_about_the_lag_sees_a_late_listing() {
    let mut changed = Vec::new();
    for case in &corpus().cases {
        let is_long = case.id.starts_with("data-") || case.id.contains("history");
        if is_long || !case.program().has_call(Operation::ListBackups) {
            continue;
        }
        let result = judge_case(&service(), case, 0, &Options::new()).await.unwrap();
        if matches!(result.verdict, Verdict::Fail | Verdict::Indeterminate) {
            eprintln!("{}: {:?}", case.id, result.reason);
            changed.push(case.id.as_str());
        }
    }
    assert_eq!(changed, ["list-backups/new-backup-is-listed-at-once"]);
}
