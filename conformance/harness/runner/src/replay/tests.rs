use std::sync::Arc;

use lookback_case_format::case::{Case, load};
use lookback_client::Target;
use lookback_in_process::model::Model;
use lookback_judge::journal::Fact;
use lookback_stored_files::recording::events::RecordedEvent;
use lookback_stored_files::recording::redact::Redactor;
use serde_json::json;

use super::*;
use crate::run::{Options, Seat, Shared, Slot, Verdict, judge_in};

const CASE: &str = r#"{"title": "t", "clauses": ["ITEM-001"], "tables": {"t": {"items": [{"pk": {"S": "a"}, "v": {"S": "right"}}]}},
    "steps": [{"wait_s": 5}, {"call": "GetItem", "in": {"TableName": "${t}", "Key": {"pk": {"S": "a"}}, "ConsistentRead": true},
    "expect": {"body": {"Item": {"v": {"S": "right"}}}}}]}"#;

fn case(text: &str) -> Case {
    load::parse("g/n", "n.json", text).unwrap()
}

/// Runs [`CASE`] on the reference model, and returns the text of its recording.
async fn record() -> String {
    record_as(CASE, "").await
}

async fn record_as(text: &str, caller: &str) -> String {
    let (file, case) = (tempfile::NamedTempFile::new().unwrap(), case(text));
    let model: Arc<dyn Target> = Arc::new(Model::new(Default::default()));
    let mut options = Options::new();
    let recorder = start_recording(file.path(), model.as_ref(), &[&case], &options, &[], caller).unwrap();
    options.shared = Arc::new(Shared::default().with_recorder(Some(recorder)));
    let seat = Seat { target: &*model, instance: None, slot: &Slot::default() };
    let (result, recording) = judge_in(seat, &case, 0, &options).await;
    recording.append(&result.unwrap(), false).await;
    std::fs::read_to_string(file.path()).unwrap()
}

/// Replays a recording with the case whose JSON is `text`.
async fn replay(recording: &str, text: &str) -> Replay {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), recording).unwrap();
    super::replay(Recording::open(file.path()).unwrap(), &[&case(text)], |_| {}).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_wait_for_the_recovery_window_replays_after_another_wait() {
    let waits = r#"{"call": "UpdateContinuousBackups",
        "in": {"TableName": "${t}", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}}},
        {"wait_s": 5}, {"wait_s": 660}"#;
    let text = CASE.replace(r#"{"wait_s": 5}"#, waits);
    let result = replay(&record_as(&text, "").await, &text).await;
    assert_eq!(result.results[0].verdict, Verdict::Pass, "{}", result.text);
}

#[tokio::test(start_paused = true)]
async fn a_replay_judges_the_answers_and_not_the_recorded_verdict() {
    let recording = record().await;
    assert_eq!(replay(&recording, CASE).await.results[0].verdict, Verdict::Pass);
    let (before, after) = recording.rsplit_once("right").unwrap();
    let damaged = format!("{before}wrong{after}");
    let result = replay(&damaged, CASE).await;
    assert_eq!(result.changed, ["  g/n: recorded as pass, now fail\n"]);
    let line = r#"GetItem /Item/v/S: the service returns "wrong", the model "right""#;
    assert!(result.text.contains(line), "{}", result.text);
    let unspecified = CASE.replacen('{', r#"{"unspecified": "unknown","#, 1);
    let text = replay(&damaged, &unspecified).await.text;
    assert!(text.contains("settles: 1\n  g/n (the model disagrees)"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_changed_case_is_judged_by_the_one_in_the_recording() {
    let recording = record().await;
    let (before, after) = recording.rsplit_once("right").unwrap();
    // A changed request, a changed wait, and a removed wait.
    for changed in [CASE.replace("true", "false"), CASE.replace(": 5}", ": 6}"), CASE.replace(r#"{"wait_s": 5},"#, "")]
    {
        for (word, verdict) in [("right", Verdict::Pass), ("wrong", Verdict::Fail)] {
            let result = replay(&format!("{before}{word}{after}"), &changed).await;
            assert_eq!((result.results[0].verdict, result.unrecorded), (verdict, 0));
            assert_eq!(result.carried[0].source(), case(CASE).source());
            assert!(result.text.contains("the case in the recording: g/n"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_verdict_of_another_release_stands_in_for_missing_responses() {
    let recording = record().await;
    let (before, after) = recording.rsplit_once("GetItem\",\"caller").unwrap();
    let edited = format!("{before}Scan\",\"caller{after}");
    let earlier = edited.replacen(env!("CARGO_PKG_VERSION"), "0.0.1", 1);
    for (recording, verdict, unrecorded, not_replayed) in [
        (&edited[..], Verdict::Indeterminate, 1, 0),
        (&earlier[..], Verdict::Pass, 0, 1),
        (&earlier[..earlier.len() - 9], Verdict::Indeterminate, 1, 0),
    ] {
        let it = replay(recording, CASE).await;
        assert_eq!((it.results[0].verdict, it.unrecorded, it.not_replayed.len()), (verdict, unrecorded, not_replayed));
    }
}

#[tokio::test(start_paused = true)]
async fn the_account_of_the_caller_is_not_in_the_carried_case() {
    const CALLER: &str = "arn:aws:iam::210987654321:root";
    let recording = record_as(&CASE.replace("right", CALLER), CALLER).await;
    assert!(recording.contains("\"source\"") && !recording.contains("210987654321"));
}

#[test]
fn secrets_that_an_error_repeats_are_removed() {
    let message = r"User: arn:aws-cn:sts::210987654321:assumed-role/Admin/ann@example.org of 210987654321, not arn:aws:iam::310987654321:root
        ASIAEXAMPLEEXAMPLE12 x-amz-security-token:Fwo\/GZ+=\nhost <Token-0>Fwo</Token-0>";
    let expected = r"User: arn:aws-cn:sts::111122223333:assumed-role/REDACTED of 111122223333, not arn:aws:iam::111122223334:root
        REDACTED x-amz-security-token:REDACTED\nhost <Token-0>REDACTED</Token-0>";
    assert_eq!(Redactor::new("", "444455556666").redact_message(message, ""), expected);
}

#[test]
fn redaction_keeps_other_arns_in_items_and_leaves_a_wrong_checksum_wrong() {
    let body = "arn:aws:dynamodb:eu-west-1:210987654321:table/t arn:aws:dynamodb:us-east-1:999999999999:table/a";
    for checksum_corruption in [0, 1] {
        let exchange = |body: &str| {
            json!([{ "exchange": {
            "request": { "operation": "Scan", "caller": "own", "body": "" },
            "answer": { "Ok": { "status": 200, "headers": [["x-amz-crc32", (crc32fast::hash(body.as_bytes()) ^ checksum_corruption).to_string()]], "body": body, "latency_ms": 0 } },
        } }])
        };
        let mut events: Vec<RecordedEvent> = serde_json::from_value(exchange(body)).unwrap();
        Redactor::new("arn:aws:iam::210987654321:root", "444455556666").redact_events(&mut events, "");
        assert_eq!(json!(events), exchange(&body.replacen("210987654321", "111122223333", 1)));
    }
}

#[test]
fn a_recording_has_the_calls_and_inputs_of_every_attempt_and_nothing_that_follows_from_them() {
    let journal = JournalWriter::new(true);
    journal.input("now_s", 1);
    journal.note(Fact::UnreadExport);
    journal.end_attempt();
    journal.note(Fact::CleanUp);
    let expected = json!(["attempt", { "input": ["now_s", 1] }, "attempt", "clean-up"]);
    assert_eq!(json!(journal.into_events()), expected);
}
