//! Each tolerance of cases for reads and indexes, with a lawful service that passes and a broken one that still fails.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use lookback_case_format::case::load;
use lookback_client::Target;
use lookback_client::wait::grace::GRACE;
use lookback_in_process::model::Model;
use lookback_protocol::time::SECOND_US;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_runner::run::{Options, Verdict, judge_case};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::check::reference::corpus;
use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::hooks::modified_target::ModifiedTarget;

const INDEX_CASE: &str = "consistency/global-index-agrees-after-settling";
/// Generated data is read in other ways than listed items.
const GENERATED_CASE: &str = "data-backup/with-overrides-numbers";

fn service(behaviour: impl FnMut(Call<'_>) -> Answer + Send + 'static) -> Model {
    let model = Service::new(Settings::default()).with_buckets(Buckets::Served);
    Model::with(Box::new(ModifiedBackend::new(model, behaviour)))
}

fn body_of(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.body).unwrap_or_default()
}

async fn verdict_of(id: &str, target: &dyn Target, options: &Options) -> Verdict {
    let case = corpus().cases.iter().find(|it| it.id == id).unwrap();
    judge_case(target, case, 0, options).await.unwrap().verdict
}

/// The verdict of a case that writes the values 1 and 2 and expects 2, if its first `count` reads return `value`
/// instead.
async fn verdict_of_reads(is_consistent: bool, count: usize, value: &'static str) -> Verdict {
    let item = |value: &str| json!({ "pk": { "S": "a" }, "v": { "S": value } });
    let put = |value| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": item(value) } });
    let read = json!({ "TableName": "${t}", "Key": { "pk": { "S": "a" } }, "ConsistentRead": is_consistent });
    let get = json!({ "call": "GetItem", "in": read, "expect": { "body": { "Item": item("2") } } });
    let text = json!({
        "title": "A read returns the last write",
        "clauses": ["ITEM-013"],
        "tables": { "t": { "hash": "pk:S" } },
        "steps": [put("1"), put("2"), get],
    });
    let case = load::parse("item/read", "read.json", &text.to_string()).unwrap();
    let mut left = count;
    let target = service(move |call| {
        if call.operation != "GetItem" || left == 0 {
            return call.forward();
        }
        left -= 1;
        response(200, &json!({ "Item": item(value) }))
    });
    let result = judge_case(&target, &case, 0, &Options::new()).await;
    result.unwrap().verdict
}

#[tokio::test]
async fn only_an_earlier_state_of_an_eventually_consistent_read_that_converges_passes() {
    assert_eq!(verdict_of_reads(false, 3, "1").await, Verdict::Pass);
    assert_eq!(verdict_of_reads(false, usize::MAX, "1").await, Verdict::Fail);
    assert_eq!(verdict_of_reads(false, 1, "3").await, Verdict::Fail);
    assert_eq!(verdict_of_reads(true, 1, "1").await, Verdict::Fail);
}

/// What a service does while it fills the global indexes of a restored table.
#[derive(Clone, Copy)]
struct Backfill {
    /// How long that takes after the restore was requested.
    takes_s: i64,
    /// Whether DescribeTable says so.
    is_described: bool,
    /// Whether it rejects a read of such an index. Otherwise the read has no items.
    rejects_reads: bool,
}

const TEN_MINUTES: Backfill = Backfill { takes_s: 600, is_described: true, rejects_reads: true };

fn filling(backfill: Backfill) -> Model {
    let mut restored_us = BTreeMap::new();
    service(move |call| {
        let (operation, input, now_us) = (call.operation, call.input.clone(), call.now_us);
        if let Some(table) = input["TargetTableName"].as_str() {
            restored_us.insert(table.to_owned(), now_us);
        }
        let since_us = input["TableName"].as_str().and_then(|it| restored_us.get(it));
        let is_filling = since_us.is_some_and(|it| (now_us - it) / SECOND_US < backfill.takes_s);
        let answer = call.forward();
        if !is_filling || answer.status != 200 {
            return answer;
        }
        let mut body = body_of(&answer);
        let reads_global_index = input["IndexName"].is_string() && input["ConsistentRead"] != true;
        if reads_global_index && backfill.rejects_reads {
            let message = "Cannot read from backfilling global secondary index";
            return response(400, &json!({ "__type": "x#ValidationException", "message": message }));
        }
        if reads_global_index {
            return response(200, &json!({ "Items": [], "Count": 0, "ScannedCount": 0 }));
        }
        let is_active = operation == "DescribeTable" && body["Table"]["TableStatus"] == "ACTIVE";
        if let Some(Value::Array(indexes)) = body.pointer_mut("/Table/GlobalSecondaryIndexes")
            && is_active
            && backfill.is_described
        {
            for index in indexes {
                (index["IndexStatus"], index["Backfilling"]) = ("CREATING".into(), true.into());
            }
        }
        response(200, &body)
    })
}

#[tokio::test]
async fn a_restored_index_may_be_filled_long_after_its_table_is_active() {
    let cases = corpus().cases.iter().filter(|case| {
        let program = case.program();
        let restores = ["RestoreTableFromBackup", "RestoreTableToPointInTime"];
        let has_index = case.source().to_string().to_lowercase().contains("index");
        let is_short = !case.id.starts_with("data-") || case.id == GENERATED_CASE;
        has_index && is_short && restores.iter().any(|it| program.has_call((*it).into()))
    });
    let (mut accused, mut passed_count) = (Vec::new(), 0);
    for (position, case) in cases.enumerate() {
        let target = filling(Backfill { rejects_reads: position.is_multiple_of(2), ..TEN_MINUTES });
        let result = judge_case(&target, case, 0, &Options::new()).await.unwrap();
        match result.verdict {
            Verdict::Fail | Verdict::Indeterminate => accused.push(result),
            _ => passed_count += 1,
        }
    }
    assert!(accused.is_empty(), "{accused:#?}");
    assert!(passed_count > 20, "{passed_count}");
}

#[tokio::test]
async fn an_index_fails_if_it_is_never_filled_or_calls_itself_active_meanwhile() {
    let endless = Backfill { takes_s: i64::MAX, ..TEN_MINUTES };
    let silent = Backfill { takes_s: 3_600, is_described: false, rejects_reads: false };
    let described = Backfill { is_described: true, ..silent };
    for (backfill, expected) in [(described, Verdict::Pass), (endless, Verdict::Fail), (silent, Verdict::Fail)] {
        let verdict = verdict_of(INDEX_CASE, &filling(backfill), &Options::new()).await;
        assert_eq!(verdict, expected);
    }
}

/// Tokio's clock is paused, so the test measures the pauses and not the machine.
#[tokio::test(start_paused = true)]
async fn on_a_movable_clock_a_run_spends_real_time_on_a_wrong_index_only_once() {
    let mut target = ModifiedTarget::new(Arc::new(service(|call| {
        if !call.input["IndexName"].is_string() {
            return call.forward();
        }
        // A value that looks like a pending status must not prolong the poll.
        let items = json!([{ "pk": { "S": "PENDING" } }]);
        response(200, &json!({ "Items": items, "Count": 1, "ScannedCount": 1 }))
    })));
    // A service behind HTTP may work in real time.
    target.description.http = true;
    target.description.url = Some("http://127.0.0.1".to_owned());
    let (options, started) = (Options::new(), Instant::now());
    for _ in 0..5 {
        let verdict = verdict_of(INDEX_CASE, &target, &options).await;
        assert_eq!(verdict, Verdict::Fail);
    }
    let took = started.elapsed();
    assert!(took < GRACE + Duration::from_secs(10), "{took:?}");
}
