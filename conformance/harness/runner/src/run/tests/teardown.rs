//! Deletion of the resources that a case has created.

use super::*;

#[tokio::test(start_paused = true)]
async fn created_resources_are_deleted_and_leftovers_are_reported() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-t"}},
                    {"call": "CreateBackup", "in": {"TableName": "${case}-t"}},
                    {"call": "CreateTable", "in": {"TableName": "no"}, "expect": {"error": "ValidationException"}}]"#;
    let scripted = ScriptedTarget::new([
        ok(),
        Ok((200, json!({ "BackupDetails": { "BackupArn": "arn:b" } }))),
        error(400, "ValidationException"),
        ok(),
        error(400, "AccessDeniedException"),
    ]);
    let run = run_steps(&scripted, steps).await;
    assert_eq!(run.verdict, Verdict::Pass);
    assert_eq!(scripted.operations()[3..], ["DeleteBackup", "DeleteTable"]);
    assert_eq!(run.leftovers, ["table lb-r-7-t: HTTP 400 AccessDeniedException: m"]);
}

#[tokio::test(start_paused = true)]
async fn a_started_service_has_no_leftovers_and_is_not_waited_for() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-t"}}]"#;
    let mut scripted = ScriptedTarget::new([ok(), error(400, "ResourceInUseException")]);
    scripted.description.movable_clock = false;
    let mut options = Options::new();
    let shared = std::sync::Arc::get_mut(&mut options.shared).unwrap();
    shared.service_ends_with_run = true;
    let run = judge_case(&scripted, &case("", steps), 7, &options).await;
    assert_eq!(run.unwrap().leftovers, [""; 0]);
    assert_eq!(scripted.operations()[1], "DeleteTable");
    assert_eq!(*scripted.waited_s.lock().unwrap(), 0.0);
}

#[tokio::test(start_paused = true)]
async fn clean_up_continues_after_a_reconnection() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-t"}}]"#;
    let broken = || Err(Unreachable::Broken("closed".to_owned()));
    let refused = || Err(Unreachable::Refused("refused".to_owned()));
    let deleted = error(400, "ResourceNotFoundException");
    let scripted = ScriptedTarget::new([ok(), broken(), refused(), deleted]);
    assert_eq!(run_steps(&scripted, steps).await.leftovers, [""; 0]);

    let answers = std::iter::once(ok()).chain((0..6).map(|_| refused()));
    let run = run_steps(&ScriptedTarget::new(answers), steps).await;
    assert_eq!(run.leftovers, ["table lb-r-7-t: cannot connect: refused"]);
}

#[tokio::test(start_paused = true)]
async fn clean_up_waits_only_once_for_an_unreachable_target() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-a"}},
        {"call": "CreateTable", "in": {"TableName": "${case}-b"}}]"#;
    let created = || ok();
    let refused = Err(Unreachable::Refused("refused".to_owned()));
    let scripted = ScriptedTarget::new([created(), created(), refused]);
    assert_eq!(run_steps(&scripted, steps).await.leftovers.len(), 2);
    // Two creations, then six attempts to delete the first table.
    assert_eq!(scripted.requests.lock().unwrap().len(), 2 + 6);
}

#[tokio::test(start_paused = true)]
async fn a_table_without_the_prefix_is_deleted_only_if_an_answer_said_that_the_case_created_it() {
    let lost = || Err(Unreachable::Broken("closed".to_owned()));
    let in_use = || error(400, "TableInUseException");
    for (operation, field, answer, name, is_deleted) in [
        ("CreateTable", "TableName", lost(), "orders", false),
        ("CreateTable", "TableName", lost(), "lb-r-70-t", false),
        ("CreateTable", "TableName", lost(), "${case}-t", true),
        ("CreateTable", "TableName", ok(), "orders", true),
        ("RestoreTableFromBackup", "TargetTableName", in_use(), "orders", false),
        ("RestoreTableFromBackup", "TargetTableName", in_use(), "${case}-t", true),
    ] {
        let steps = json!([{ "call": operation, "in": { field: name } }]).to_string();
        // A request whose connection breaks is sent six times.
        let tries = if answer.is_err() { 6 } else { 1 };
        let scripted = ScriptedTarget::new(std::iter::repeat_n(answer, tries).chain([ok()]));
        run_steps(&scripted, &steps).await;
        let was_deleted = scripted.operations().contains(&"DeleteTable".to_owned());
        assert_eq!(was_deleted, is_deleted, "{operation} {name}");
    }
}
