//! Fuzzes the routes of AWS Backup, and the model behind them.
//!
//! Each request is a method and a URL on one line, and then its body. `$POINT` stands for the ARN of the latest
//! recovery point, `$JOB` and `$PLAN` for the ids of the latest job and plan, and `$TABLE` for the ARN of a table.

use lookback_client::aws_backup::{TARGET_PREFIX, from_http, request, to_http};
use lookback_reference::{Caller, Choices, Service, Settings};
use serde_json::Value;

use crate::SEPARATOR;

const TABLE_ARN: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/tab";
const TABLE: &str = r#"{"TableName":"tab","KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
    "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}],"BillingMode":"PAY_PER_REQUEST"}"#;
/// The time between two requests. A job lasts for a few of them.
const STEP_US: i64 = 200_000_000;

fn translate(method: &str, url: &str, body: &[u8]) -> Option<(&'static str, Vec<u8>)> {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    from_http(method, path, query, body)
}

pub fn check(input: &[u8]) {
    let settings = Settings { choices: Choices::typical(), ..Settings::default() };
    let (mut service, caller) = (Service::new(settings), Caller::new("111122223333", "us-east-1"));
    service.answer(0, &caller, Some("DynamoDB_20120810.CreateTable"), TABLE.as_bytes());
    let [mut point, mut job, mut plan] = [const { String::new() }; 3];
    for (number, text) in (1..).zip(String::from_utf8_lossy(input).split(SEPARATOR)) {
        let text =
            text.replace("$POINT", &point).replace("$JOB", &job).replace("$PLAN", &plan).replace("$TABLE", TABLE_ARN);
        let (line, body) = text.split_once('\n').unwrap_or((&text, ""));
        let (method, url) = line.split_once(' ').unwrap_or_default();
        let Some((operation, members)) = translate(method, url, body.as_bytes()) else {
            continue;
        };
        // What a client sends for these members means the same. Only a body may have numbers, which need not read back.
        if !matches!(method, "PUT" | "POST") {
            let sent = to_http(&request(operation, &serde_json::from_slice(&members).unwrap())).unwrap();
            let parsed = |members: &[u8]| serde_json::from_slice::<Value>(members).unwrap();
            let (again, received) = translate(method, &sent.path.unwrap(), b"").unwrap();
            assert_eq!((again, parsed(&received)), (operation, parsed(&members)));
        }
        let target = format!("{TARGET_PREFIX}{operation}");
        let answer = service.answer(number * STEP_US, &caller, Some(&target), &members);
        service.check_invariants().unwrap();
        let output: Value = serde_json::from_slice(&answer.body).unwrap();
        assert!(matches!(answer.status, 200 | 400 | 403), "{text}: {output}");
        assert_eq!(answer.status != 200, output["Message"].is_string(), "{text}: {output}");
        plan = output["BackupPlanId"].as_str().map_or(plan, str::to_owned);
        if operation.starts_with("Start") && answer.status == 200 {
            let id = &output[format!("{}Id", operation.trim_start_matches("Start"))];
            id.as_str().unwrap().clone_into(&mut job);
            point = output["RecoveryPointArn"].as_str().map_or(point, str::to_owned);
        }
    }
}
