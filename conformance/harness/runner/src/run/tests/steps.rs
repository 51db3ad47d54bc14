//! The requests that steps send, and the values that they bind.

use super::*;

#[tokio::test(start_paused = true)]
async fn an_observe_only_step_records_its_answer_and_binds_missing_values_to_null() {
    let steps = r#"[{"call": "ListTables", "observe": true, "bind": {"x": "/x"}},
                    {"call": "ListTables", "in": {"ExclusiveStartTableName": "${x}"}, "observe": true}]"#;
    let scripted = ScriptedTarget::new([error(400, "ValidationException")]);
    let run = run_steps(&scripted, steps).await;
    assert_eq!((crate::run::CaseResult::from(&run).is_faulty_case(), run.observed.len()), (true, 2));
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[1].body).unwrap();
    assert_eq!(body, json!({ "ExclusiveStartTableName": null }));
}

#[tokio::test(start_paused = true)]
async fn an_answer_without_the_value_to_bind_fails_the_case() {
    let steps = r#"[{"call": "ListTables", "bind": {"x": "/a/x"}}]"#;
    let run = run_steps(&ScriptedTarget::new([ok()]), steps).await;
    assert_eq!(run.failure.unwrap().differences[0].to_string(), "at /a/x: expected a value to bind as x, got nothing");
}

#[tokio::test(start_paused = true)]
async fn a_raw_request_overrides_body_headers_method_and_path() {
    let steps = r#"[{"call": "ListTables", "as": "other_account",
        "raw": {"body": "no json ${case}", "headers": {"Content-Type": null, "x-amz-target": "T"}, "method": "GET", "path": "/p"}}]"#;
    let scripted = ScriptedTarget::new([ok()]);
    run_steps(&scripted, steps).await;
    let request = scripted.requests.lock().unwrap()[0].clone();
    assert_eq!(*request.body, b"no json lb-r-7");
    assert_eq!((request.method.as_deref(), request.path.as_deref()), (Some("GET"), Some("/p")));
    assert_eq!((request.target.as_deref(), request.headers), (Some("T"), vec![("Content-Type".to_owned(), None)]));
    assert_eq!(request.caller, lookback_client::Caller::OtherAccount);
}

#[tokio::test(start_paused = true)]
async fn a_pages_step_follows_the_cursor_and_checks_the_concatenated_pages() {
    let steps = r#"[{"pages": "ListBackups", "in": {"Limit": 1}, "collect": "/S", "cursor": "/C", "as_input": "E",
                     "expect": {"body": {"$length": 2}}, "bind": {"second": "/1/a"}}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "S": [{ "a": 1 }], "C": "c" }))),
        Ok((200, json!({ "S": [{ "a": 2 }] }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[1].body).unwrap();
    assert_eq!(body, json!({ "Limit": 1, "E": "c" }));
}

#[tokio::test(start_paused = true)]
async fn an_each_step_iterates_its_lists_in_lockstep() {
    let steps = r#"[{"each": {"n": [1, 2], "e": ["A", "B"]}, "do": [
                     {"call": "ListTables", "in": {"Limit": "${n}"}, "expect": {"error": "${e}"}}]}]"#;
    let run = run_steps(&ScriptedTarget::new([error(400, "A"), error(400, "C")]), steps).await;
    let failure = run.failure.unwrap();
    assert_eq!(failure.step, r#"steps/0/do[e="B", n=2]/0 ListTables"#);
}

#[tokio::test(start_paused = true)]
async fn let_variables_may_refer_to_each_other_and_to_the_clock() {
    let steps = r#"[{"let": {"a": {"$add": ["${b}", 1]}, "b": {"$add": ["${now}", 0]}}},
                    {"call": "ListTables", "in": {"a": "${a}"}}]"#;
    let scripted = ScriptedTarget::new([ok()]);
    run_steps(&scripted, steps).await;
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[0].body).unwrap();
    assert_eq!(body, json!({ "a": 1_700_000_001.123 }));
}

#[tokio::test(start_paused = true)]
async fn items_are_read_to_the_last_page() {
    let steps = r#"[{"items": "${case}-t", "are": [{"pk": {"S": "a"}}, {"pk": {"S": "b"}}]}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "Items": [{ "pk": { "S": "b" } }], "LastEvaluatedKey": { "pk": { "S": "b" } } }))),
        Ok((200, json!({ "Items": [{ "pk": { "S": "a" } }] }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[0].body).unwrap();
    assert_eq!(body["ConsistentRead"], json!(true));
}

#[tokio::test(start_paused = true)]
async fn a_listing_that_differs_still_gives_its_cursor() {
    let page = json!({ "BackupSummaries": [{}], "LastEvaluatedBackupArn": "a" });
    let scripted = ScriptedTarget::new([Ok((200, page))]);
    let steps = r#"[
        {"call": "ListBackups", "in": {"Limit": 1}, "expect": {"body": {"BackupSummaries": [{"BackupName": "n"}]}}, "bind": {"cursor": "/LastEvaluatedBackupArn"}},
        {"call": "DescribeBackup", "in": {"BackupArn": "${cursor}"}}
    ]"#;
    run_steps(&scripted, steps).await;
    let last = scripted.requests.lock().unwrap().pop().unwrap();
    assert_eq!(*last.body, br#"{"BackupArn":"a"}"#);
}

#[tokio::test(start_paused = true)]
async fn a_case_goes_on_only_with_a_backup_that_it_has_asked_for() {
    let steps = r#"[
        {"call": "ListBackups", "in": {"BackupType": "SYSTEM"}, "bind": {"arn": "/BackupSummaries/0/BackupArn"},
         "expect": {"body": {"BackupSummaries": [{"BackupType": "SYSTEM", "BackupName": "right"}]}}},
        {"call": "DescribeBackup", "in": {"BackupArn": "${arn}"}}
    ]"#;
    for (listed, goes_on) in [("USER", false), ("SYSTEM", true)] {
        let summary = json!({ "BackupArn": "a", "BackupType": listed });
        let scripted = ScriptedTarget::new([Ok((200, json!({ "BackupSummaries": [summary] })))]);
        assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
        let operations = scripted.operations();
        assert_eq!(operations.iter().any(|it| it == "DescribeBackup"), goes_on);
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejection_cites_the_clause_that_its_step_names_and_a_server_error_its_operation() {
    let steps = r#"[{"call": "ListTables", "in": {"Limit": 1}, "clause": "TABLE-001"}]"#;
    let options = Options::new();
    for (answer, rule) in
        [(error(400, "ValidationException"), "TABLE-001"), (error(500, "InternalServerError"), "TABLE-017")]
    {
        let (scripted, case) = (ScriptedTarget::new([answer]), case("", steps));
        let run = judge_case(&scripted, &case, 1, &options).await.unwrap();
        let finding = run.failure.as_ref().unwrap().first().unwrap();
        assert_eq!(lookback_case_format::knowledge::rule_of_finding(finding, &[]), Some(rule));
    }
}
