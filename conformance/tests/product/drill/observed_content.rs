//! A verdict on the items or the indexes of a copy rests on what the drill has observed.

use std::future::pending;

use lookback_client::{Caller, Request};
use lookback_drill::report::Status::{Failed, Passed, Unproved};
use lookback_drill::{Options, Origin, join};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::evidence::{export, rewrite};
use super::given_copy::{delete, restore};
use super::jobs::{update, with_an_index, without_the_index};
use super::recovery_point::{assert_report, scene, validate};
use super::resume::{self, interrupt_at_the_scan};
use super::service::HookAction::{Deny, Edit, Forward, ForwardAfter, Reject};
use super::service::{TestService, shift_time};

#[tokio::test]
async fn a_new_export_of_another_instant_neither_passes_nor_fails_a_copy() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = service.options(service.restore_point_now().await);
    service.advance_s(600.0).await;
    rewrite(&service, "orders").await;
    for (restore_s, export_s, verdict, phrase) in [
        (700.0, 700.0, Unproved, "not at the instant"),
        (0.0, 700.0, Unproved, "not at the instant"),
        (0.0, -59.0, Passed, "of the same instant"),
    ] {
        service.set_hook(move |_, body| {
            shift_time(body, "RestoreDateTime", restore_s);
            shift_time(body, "ExportTime", export_s);
            Forward
        });
        assert_report(&service.drill(options.clone()).await, verdict, phrase);
    }
}

#[tokio::test]
async fn an_export_of_another_table_of_the_same_name_proves_no_backup() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = Options {
        bucket: None,
        export: Some(export(&service, "then").await),
        ..service.options(service.backup().await)
    };
    service.advance_s(600.0).await;
    fn id(response: &mut Value) -> &mut Value {
        &mut response["BackupDescription"]["SourceTableDetails"]["TableId"]
    }
    let edits: [fn(&mut Value); 2] = [|it| *id(it) = json!("other"), |it| *id(it) = Value::Null];
    for (edit, verdict) in edits.into_iter().zip([Unproved, Passed]) {
        service.set_hook(move |operation, _| match operation {
            "DescribeBackup" => Edit(edit),
            _ => Forward,
        });
        assert_report(&service.drill(options.clone()).await, verdict, "equals");
    }
}

#[tokio::test]
async fn a_time_to_live_that_cannot_be_read_is_not_taken_to_be_off() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let options = Options { tolerated: 1, ..restore(&service, "theirs", &at, 0.0).await };
    let drill = async |error| {
        service.set_hook(move |operation, _| match operation {
            "DescribeTimeToLive" => Reject(error),
            _ => Forward,
        });
        service.drill(options.clone()).await
    };
    let denied = "AccessDeniedException";
    assert_report(&drill(denied).await, Passed, "equals");
    delete(&service, "theirs", "secret-1").await;
    assert_report(&drill(denied).await, Unproved, "may have expired");
    assert_report(&drill("UnknownOperationException").await, Failed, "1 wrong");
    rewrite(&service, "theirs").await;
    delete(&service, "theirs", "secret-1").await;
    assert_report(&drill(denied).await, Failed, "9 wrong");
}

#[tokio::test]
async fn an_index_is_blamed_only_if_the_copy_has_not_changed_since_its_scan() {
    let (service, of_point) = scene(Caller::Own).await;
    let options = service.restore_test(&of_point, Caller::Own, "busy").await;
    service.set_hook(|operation, body| {
        let expiry = json!({ "TableName": "busy", "Key": { "id": { "S": "secret-2" } } });
        match operation == "Scan" && body["IndexName"].is_string() {
            true if body["TableName"] == "busy" => ForwardAfter(Request::of("DeleteItem", &expiry)),
            true => Edit(|page| page["Items"] = json!([])),
            false => Forward,
        }
    });
    let (report, result) = validate(&service, options).await;
    assert_report(&report, Unproved, "the copy has changed");
    assert_eq!(result, Value::Null);
    let options = service.restore_test(&of_point, Caller::Own, "idle").await;
    assert_eq!(validate(&service, options).await.1, "FAILED");
}

#[tokio::test]
async fn an_empty_page_with_a_cursor_does_not_show_that_a_query_finds_nothing() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    service.set_hook(|operation, body| {
        let fields = body.as_object_mut().unwrap();
        match operation == "Query" && fields.remove("ExclusiveStartKey").is_none() {
            true => Edit(|it| *it = json!({ "Items": [], "LastEvaluatedKey": { "id": { "S": "a" } } })),
            false => Forward,
        }
    });
    let report = service.drill(service.options(Origin::Latest)).await;
    assert_report(&report, Passed, "find a sample of 10 items");
    // The table has no sort key.
    assert!(!report.text().contains("in order"));
}

#[tokio::test]
async fn a_recovery_point_names_the_indexes_of_a_deleted_table() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let location = export(&service, "then").await;
    let started = service.start_backup_job().await;
    let of_point = service.drill_of_point(&started, Caller::Own).await;
    service.delete_table("orders").await;
    let options = Options {
        bucket: None,
        export: Some(location),
        ..service.restore_test(&of_point, Caller::Own, "theirs").await
    };
    let complete = service.drill(options.clone()).await;
    update(&service, without_the_index("theirs")).await;
    let (report, result) = validate(&service, options).await;
    assert_report(&report, Unproved, "the index by-state is missing");
    assert_eq!(result, Value::Null);
    assert_report(&complete, Passed, "restores (its schema was not compared)");
}

#[tokio::test]
async fn an_index_that_the_source_is_deleting_is_still_expected_of_a_recovery_point() {
    let (service, of_point) = scene(Caller::Own).await;
    let options = service.restore_test(&of_point, Caller::Own, "theirs").await;
    service.set_hook(|operation, body| match operation {
        "DescribeTable" if body["TableName"] == "orders" => {
            Edit(|it| it["Table"]["GlobalSecondaryIndexes"][0]["IndexStatus"] = json!("DELETING"))
        }
        _ => Forward,
    });
    assert_eq!(service.drill(options.clone()).await.verdict(), Passed);
    update(&service, without_the_index("theirs")).await;
    assert_report(&service.drill(options).await, Unproved, "by-state is missing");
}

#[tokio::test]
async fn a_pass_says_of_which_time_the_expected_indexes_are() {
    let (service, of_point) = scene(Caller::Own).await;
    update(&service, with_an_index("newer", "day", "S")).await;
    let report = service.drill(of_point.clone()).await;
    assert_report(&report, Passed, "indexes that the recovery point names");
    update(&service, json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": "newer" } }] })).await;
    service.set_hook(|operation, _| match operation {
        "GetRecoveryPointRestoreMetadata" => Deny,
        _ => Forward,
    });
    assert_report(&service.drill(of_point).await, Passed, "as it is today");
}

#[tokio::test]
async fn a_job_whose_vector_index_was_not_seen_ready_gets_no_result() {
    let (service, of_point) = scene(Caller::Own).await;
    let options = service.restore_test(&of_point, Caller::Own, "theirs").await;
    let edits: [fn(&mut Value); 2] = [
        |it| it["Table"]["VectorIndexes"] = json!([{ "IndexName": "near", "Backfilling": true }]),
        |it| it["Table"]["VectorIndexes"] = json!([{ "IndexName": "near" }]),
    ];
    for (edit, result) in edits.into_iter().zip([Value::Null, json!("SUCCESSFUL")]) {
        service.set_hook(move |operation, body| match operation {
            "DescribeTable" if body["TableName"] == "theirs" => Edit(edit),
            "DescribeTable" => Edit(edits[1]),
            _ => Forward,
        });
        assert_eq!(validate(&service, options.clone()).await.1, result);
    }
}

#[tokio::test]
async fn a_resumed_drill_expects_the_indexes_that_the_source_had_at_the_restore() {
    for (is_saved, verdict) in [(true, Passed), (false, Unproved)] {
        let (service, options, _folder) = resume::scene().await;
        interrupt_at_the_scan(&service, &options).await;
        if !is_saved {
            let path = options.resume.as_ref().unwrap();
            let mut state: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
            state.as_object_mut().unwrap().remove("source");
            std::fs::write(path, state.to_string()).unwrap();
        }
        update(&service, with_an_index("newer", "day", "S")).await;
        assert_report(&service.drill(options).await, verdict, "orders restores");
    }
}

#[tokio::test]
async fn an_index_that_is_deleted_before_the_restore_begins_is_not_expected() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let drill = service.plan_drill(service.options(Origin::Latest)).await;
    update(&service, without_the_index("orders")).await;
    assert_report(&drill.run(pending()).await, Passed, "orders restores");
}

#[tokio::test]
async fn a_saved_pass_does_not_hold_for_a_table_that_has_replaced_the_copy() {
    let (service, resumable, _folder) = resume::scene().await;
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let options = Options { resume: resumable.resume, ..restore(&service, "theirs", &at, 0.0).await };
    for (is_replaced, verdict, phrase) in [(false, Passed, "equals"), (true, Unproved, "resumed drill cannot go on")] {
        service.plan_drill(options.clone()).await.run(pending()).await;
        if is_replaced {
            service.delete_table("theirs").await;
            restore(&service, "theirs", &at, 0.0).await;
        }
        assert_report(&service.drill(options.clone()).await, verdict, phrase);
    }
}

#[tokio::test]
async fn the_live_table_does_not_show_that_a_shard_was_empty_at_the_instant() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    for key in 1..10 {
        delete(&service, "orders", &format!("secret-{key}")).await;
    }
    service.advance_s(3_600.0).await;
    let options = service.options(service.restore_point_now().await);
    service.advance_s(600.0).await;
    let folder = tempfile::tempdir().unwrap();
    let paths = ["0", "1"].map(|it| folder.path().join(it));
    for (index, path) in paths.iter().enumerate() {
        let mut options = Options { shard: format!("{index}/2").parse().unwrap(), ..options.clone() };
        let mut report = service.drill(options.clone()).await;
        if report.verdict() == Unproved {
            options.bucket = None;
            report = service.drill(options).await;
        }
        std::fs::write(path, report.json()).unwrap();
    }
    assert_report(&join(&options, &paths).unwrap(), Unproved, "give --bucket");
}

#[tokio::test]
async fn an_index_whose_definition_was_not_compared_proves_nothing_by_being_empty() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let location = export(&service, "then").await;
    let started = service.start_backup_job().await;
    let of_point = service.drill_of_point(&started, Caller::Own).await;
    service.delete_table("orders").await;
    let options = Options {
        bucket: None,
        export: Some(location),
        ..service.restore_test(&of_point, Caller::Own, "theirs").await
    };
    let add_empty_index = async |name| {
        let mut request = with_an_index(name, "absent", "S");
        request["TableName"] = json!("theirs");
        update(&service, request).await;
    };
    add_empty_index("added").await;
    let report = service.drill(options.clone()).await;
    assert_report(&report, Passed, "the copy's own definition");
    assert!(!report.text().contains("that it should"));
    update(&service, without_the_index("theirs")).await;
    add_empty_index("by-state").await;
    let (report, result) = validate(&service, options.clone()).await;
    assert_report(&report, Unproved, "index by-state: is empty");
    assert_eq!(result, Value::Null);
    service.set_hook(|operation, _| match operation {
        "GetRecoveryPointRestoreMetadata" => Edit(|it| it["RestoreMetadata"]["primaryPartitionKey"] = json!("other")),
        _ => Forward,
    });
    assert_report(&service.drill(options).await, Failed, "the partition key is id");
}

#[tokio::test]
async fn an_empty_index_passes_if_the_source_defines_it_so() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    update(&service, with_an_index("sparse", "absent", "S")).await;
    let report = service.drill(service.options(Origin::Latest)).await;
    assert_report(&report, Passed, "the 0 items that it should");
}

#[tokio::test]
async fn a_report_says_if_the_origin_of_a_given_copy_was_not_observed() {
    let (service, of_point) = scene(Caller::Own).await;
    let of_job = service.restore_test(&of_point, Caller::Own, "tested").await;
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let given = restore(&service, "theirs", &at, 0.0).await;
    let edits: [fn(&mut Value); 3] = [
        |it| it["Table"]["RestoreSummary"] = Value::Null,
        |it| it["Table"]["RestoreSummary"] = json!({ "SourceTableArn": "another" }),
        |it| it["Table"]["RestoreSummary"] = json!({ "SourceTableArn": super::elsewhere::ORDERS }),
    ];
    for (options, edit, is_said) in
        [(&of_job, edits[0], false), (&given, edits[0], true), (&given, edits[1], true), (&given, edits[2], false)]
    {
        service.set_hook(move |operation, _| match operation {
            "DescribeTable" => Edit(edit),
            _ => Forward,
        });
        let report = service.drill(options.clone()).await;
        assert_report(&report, Passed, "orders restores");
        assert_eq!(report.not_proved.concat().contains("origin was not observed"), is_said);
    }
}
