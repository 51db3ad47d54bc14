//! The gate fails for harm, and opens with the promises of two named builds.

use super::*;

const RIGHT: Defect = |_, _, _, _| None;
const CAPACITY: &str = "--case item/capacity-follows-the-size";

const WRONG_CAPACITY: Defect = |_, _, response, _| {
    *response.pointer_mut("/ConsumedCapacity/CapacityUnits")? = json!(77);
    None
};
const WRONG_BACKUP_TYPE: Defect = |_, _, response, _| {
    *response.pointer_mut("/BackupDetails/BackupType")? = json!("SYSTEM");
    None
};
const REFUSES_PUTS: Defect = |operation, _, _, _| (operation == "PutItem").then_some("ValidationException");

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_member_outside_recovery_is_a_note_that_only_strict_fails() {
    let folder = tempfile::tempdir().unwrap();
    let gate = async |options: &str| {
        let options = format!("{CAPACITY} {options}");
        against(RIGHT, WRONG_CAPACITY, folder.path(), options.trim_end()).await
    };
    let CommandOutput { status, out, err } = gate("--junit r.xml").await;
    assert_eq!(status, Some(0), "{out}{err}");
    assert!(out.starts_with("passed: 0 worse, 0 better than the baseline; 1 note"), "{out}");
    assert!(out.contains("only --strict fails: see --verbose"), "{out}");
    assert!(!err.contains("repetition"), "a note needs no trial: {err}");
    let junit = std::fs::read_to_string(folder.path().join("r.xml")).unwrap();
    assert!(junit.contains("<skipped") && !junit.contains("<failure"), "{junit}");

    let told = gate("--verbose").await;
    assert_eq!(told.status, Some(0), "{}", told.out);
    assert!(told.out.contains("\nnote: ") && told.out.contains("change    77"), "{}", told.out);

    let strict = gate("--strict").await;
    assert_eq!(strict.status, Some(1), "{}", strict.out);
    assert!(strict.out.contains("--strict"), "{}", strict.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_request_and_a_wrong_member_of_a_backup_do_harm() {
    let folder = tempfile::tempdir().unwrap();
    for (defect, case) in [(REFUSES_PUTS, CAPACITY), (WRONG_BACKUP_TYPE, "--case backup-create/says-creating-and-user")]
    {
        let CommandOutput { status, out, err } = against(RIGHT, defect, folder.path(), case).await;
        assert_eq!(status, Some(1), "{out}{err}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_ends_one_item_early_is_a_note() {
    let folder = tempfile::tempdir().unwrap();
    let ends_early: Defect = |_, _, response, _| {
        response.get("LastEvaluatedKey")?;
        response["Count"] = json!(response["Count"].as_u64()? - 1);
        None
    };
    let case = "--case item/pages-count-the-names-of-attributes";
    let CommandOutput { status, out, err } = against(RIGHT, ends_early, folder.path(), case).await;
    assert_eq!(status, Some(0), "{out}{err}");
    assert!(out.contains("; 1 note"), "{out}");
}

/// The second step expects what the first has returned. The repair of the first makes the same value wrong in the
/// second.
#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_the_baseline_gives_too_is_not_worse() {
    let folder = tempfile::tempdir().unwrap();
    let case = json!({
        "title": "Two descriptions agree",
        "tables": { "t": {} },
        "steps": [
            { "call": "DescribeLimits", "in": {}, "bind": { "units": "/TableMaxReadCapacityUnits" } },
            { "call": "ListTables", "in": { "Limit": 1 }, "expect": { "body": { "Units": "${units}" } } }
        ]
    });
    std::fs::write(folder.path().join("own.json"), case.to_string()).unwrap();
    let before: Defect = |operation, _, response, _| {
        match operation {
            "DescribeLimits" => response["TableMaxReadCapacityUnits"] = json!(7),
            "ListTables" => response["Units"] = json!(7),
            _ => {}
        }
        None
    };
    let after: Defect = |operation, _, response, _| {
        if operation == "ListTables" {
            response["Units"] = json!(7);
        }
        None
    };
    let CommandOutput { status, out, err } = against(before, after, folder.path(), "--case-file own.json").await;
    assert_eq!(status, Some(0), "{out}{err}");
    assert!(out.contains("newly visible"), "{out}");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_report_opens_with_the_promises_of_both_builds_by_their_names() {
    let folder = tempfile::tempdir().unwrap();
    let options =
        "--profile promises --filter consistency/writes-* --html r.html --baseline-name db-1.0 --change-name db-<1.1>";
    let loses_all: Defect = |_, request, response, _| {
        let is_copy = request["TableName"].as_str()?.ends_with("-restored");
        response.get_mut("Items").filter(|_| is_copy)?.as_array_mut()?.clear();
        None
    };
    let CommandOutput { status, out, err } = against(RIGHT, loses_all, folder.path(), options).await;
    assert_eq!(status, Some(1), "{out}{err}");
    let lines = Vec::from_iter(out.lines().skip(2));
    assert_eq!(Vec::from_iter(lines[0].split_whitespace()), ["db-1.0", "db-<1.1>"]);
    assert!(lines[1].contains("a backup holds") && lines[1].ends_with("  broken"), "{out}");
    assert!(out.find("an export holds") < out.find("got worse"), "{out}");
    let page = std::fs::read_to_string(folder.path().join("r.html")).unwrap();
    assert!(page.find("db-&lt;1.1&gt;</th>").unwrap() < page.find("got worse").unwrap());
    assert!(page.contains(r#"<strong class="bad">broken</strong>"#));
}
