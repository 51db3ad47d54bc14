//! Each row of the gate's table, with a change that it fails and one that it passes.

use serde_json::json;

use super::RESTORE;
use super::repairs_and_wrecks::{EMPTIES_COPIES, Edit, FAITHFUL, Habit, UNEDITED, gate, gate_of, rejected};

const FILTERS: &str = "--case item/filters-compare-by-type-and-bytes";
const FILTERS_ALL_OUT: Edit = |request, response| {
    if request.get("FilterExpression").is_some() {
        (response["Items"], response["Count"]) = (json!([]), json!(0));
    }
};

#[tokio::test(flavor = "multi_thread")]
async fn a_result_set_is_worse_only_than_a_right_one() {
    let adds_an_item: Edit = |request, response| {
        if request.get("FilterExpression").is_some() {
            let items = response["Items"].as_array_mut().unwrap();
            items.push(json!({ "pk": { "S": "z" } }));
            response["Count"] = items.len().into();
        }
    };
    gate_of([adds_an_item, FILTERS_ALL_OUT].map(|it| (FAITHFUL, it)), FILTERS, 0).await;
    let miscounts: Edit = |_, response| response["Count"] = json!(9);
    let text = gate_of([miscounts, FILTERS_ALL_OUT].map(|it| (FAITHFUL, it)), FILTERS, 1).await;
    assert!(text.contains("FilterExpression"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_accepted_write_is_worse_than_a_server_error_only_if_it_destroys_data() {
    let key = json!({ "pk": { "S": "a" } });
    let case = json!({
        "title": "A condition protects an item", "clauses": ["ITEM-014"], "tables": { "t": { "items": [key] } },
        "steps": [
            { "call": "DeleteItem", "in": { "TableName": "${t}", "Key": key, "ConditionExpression": "attribute_exists(v)" },
              "expect": { "error": "ConditionalCheckFailedException" } },
            { "items": "${t}", "are": [key] },
        ],
    });
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("condition.json");
    std::fs::write(&file, case.to_string()).unwrap();
    let options = format!("--case-file {}", file.display());
    let breaks: Habit = |operation, _, _| (operation == "DeleteItem").then(|| (500, json!({})));
    let pretends: Habit = |operation, _, _| (operation == "DeleteItem").then(|| (200, json!({})));
    let deletes: Habit = |_, request, _| {
        request.as_object_mut()?.remove("ConditionExpression");
        None
    };
    for habits in [[breaks, pretends], [pretends, breaks], [deletes, deletes]] {
        let text = gate(habits, &options, 0).await;
        assert!(text.starts_with("passed: 0 worse, 0 better"), "{text}");
    }
    let text = gate([breaks, deletes], &options, 1).await;
    assert!(
        text.contains("got worse: DeleteItem destroys data") && text.contains("it is kept, after HTTP 500"),
        "{text}"
    );
    // The deletion is undone, so the later step is right.
    assert!(!text.contains("steps/1"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_verdict_in_one_case_does_not_settle_wrong_data_in_another() {
    let busy_after_one: Habit = |operation, _, count| {
        let is_later = || count.fetch_add(1, std::sync::atomic::Ordering::Relaxed) > 0;
        (operation == "RestoreTableFromBackup" && is_later()).then(|| (503, json!({})))
    };
    let options = format!("{RESTORE} --case backup-create/second-backup-is-full-again");
    gate_of([busy_after_one, FAITHFUL].map(|it| (it, EMPTIES_COPIES)), &options, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_name_accepts_all_cases_of_an_entry_and_no_other_defect_in_them() {
    let rejects: Habit =
        |_, request, _| request.get("ScanFilter").or(request.get("BackupName")).and(rejected("not so far"));
    let cases = format!("{FILTERS} {RESTORE}");
    let text = gate([FAITHFUL, rejects], &cases, 1).await;
    let line = text.lines().find_map(|it| it.strip_prefix("  accept ")).unwrap();
    let options = format!("{cases} {}", line.trim());
    let text = gate([FAITHFUL, rejects], &options, 0).await;
    assert!(text.contains("; 1 accepted") && !text.contains("warning: --accept"), "{text}");
    gate_of([(FAITHFUL, UNEDITED), (rejects, FILTERS_ALL_OUT)], &options, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_item_is_written_for_a_recovery_that_is_known_to_be_missing() {
    let no_writes: Habit = |operation, _, _| rejected("too costly").filter(|_| operation == "BatchWriteItem");
    gate([FAITHFUL, no_writes], &format!("{FILTERS} --lacks exports --case data-export/json-many"), 0).await;
    let no_backups: Habit = |operation, request, _| match operation {
        "CreateBackup" => Some((501, json!({}))),
        _ => request.get("RequestItems").and(rejected("too costly")),
    };
    let text =
        gate([FAITHFUL, no_backups], &format!("{FILTERS} {RESTORE} --case data-backup/complete-when-active-text"), 1)
            .await;
    assert!(
        text.contains("also in   data-backup/") && !text.contains("too costly") && !text.contains("\nnot judged:"),
        "{text}"
    );
}
