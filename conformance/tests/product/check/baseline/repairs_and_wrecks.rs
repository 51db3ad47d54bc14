//! Changes that the gate of `check` has to let through although they have defects, and those that it must not.

use super::*;

/// May respond in place of the service, with a status and a body. It may also change the request, and has a counter.
pub(super) type Habit = fn(&str, &mut Value, &AtomicUsize) -> Option<(u16, Value)>;
/// Changes the body of a response to this request.
pub(super) type Edit = fn(&Value, &mut Value);

pub(super) const FAITHFUL: Habit = |_, _, _| None;
pub(super) const UNEDITED: Edit = |_, _| {};
/// An invalid write that is accepted does no harm, so only a strict gate fails for it.
const ROWS: &str = "--strict --case item/updates-that-do-not-fit-the-item-say-why";

pub(super) fn rejected(message: &str) -> Option<(u16, Value)> {
    Some((400, json!({ "__type": "a#ValidationException", "message": message })))
}

async fn build((habit, edit): (Habit, Edit)) -> (Running, String) {
    let hook = |state: Arc<(Habit, Edit, AtomicUsize)>, mut request: Incoming| async move {
        let asked: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let mut input = asked.clone();
        if let Some((status, body)) = request.operation().and_then(|it| state.0(it, &mut input, &state.2)) {
            return Response::builder().status(status).body(body.to_string().into()).unwrap();
        }
        let mut headers = request.headers();
        if input != asked {
            request.body = input.to_string().into();
            headers.retain(|(name, _)| !name.eq_ignore_ascii_case("content-length"));
        }
        let mut response = request.forward(headers).await.unwrap();
        if request.operation().is_some() && response.status == 200 {
            proxy::edit_json(&mut response, |body| state.1(&asked, body));
        }
        proxy::relay(response)
    };
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    proxy::start(config, Arc::new((habit, edit, AtomicUsize::new(0))), hook).await
}

/// The output of a gate that ends with this status.
pub(super) async fn gate_of(builds: [(Habit, Edit); 2], options: &str, status: i32) -> String {
    let ((_first, baseline), (_second, change)) = (build(builds[0]).await, build(builds[1]).await);
    let words = format!("--baseline-endpoint {baseline} --endpoint {change} {options}");
    let ran = check(tempfile::tempdir().unwrap().path(), words).await;
    let text = ran.out + &ran.err;
    assert_eq!(ran.status, Some(status), "{text}");
    text
}

pub(super) async fn gate(habits: [Habit; 2], options: &str, status: i32) -> String {
    gate_of(habits.map(|it| (it, UNEDITED)), options, status).await
}

fn accepts(request: &Value, expressions: &[&str]) -> Option<(u16, Value)> {
    let expression = request["UpdateExpression"].as_str()?;
    expressions.contains(&expression).then(|| (200, json!({})))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_write_that_both_accept_hides_no_later_row_and_a_red_can_be_accepted() {
    let old: Habit = |_, request, _| accepts(request, &["SET word[0] = :n"]);
    let both: Habit = |_, request, _| accepts(request, &["SET word[0] = :n", "ADD ss :n"]);
    let text = gate([old, both], ROWS, 1).await;
    assert!(text.contains("ADD ss :n") && text.contains("ITEM-060"), "{text}");
    let id = ROWS.trim_start_matches("--strict --case ");
    let text = gate([old, both], &format!("{ROWS} --accept {id},no/such"), 0).await;
    for part in ["0 worse, 0 better than the baseline; 1 accepted", "ADD ss :n", "--accept no/such: no such case"] {
        assert!(text.contains(part), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_error_of_both_hides_no_later_row_and_each_lost_check_is_an_entry() {
    fn crashes(request: &Value) -> Option<(u16, Value)> {
        (request["UpdateExpression"] == "REMOVE seq[a]").then(|| (500, json!({})))
    }
    let old: Habit = |_, request, _| crashes(request);
    let both: Habit = |_, request, _| crashes(request).or(accepts(request, &["SET num = size(txt)", "REMOVE pk"]));
    let text = gate([old, both], "--strict --case item/invalid-expressions-update", 1).await;
    assert!(text.starts_with("WORSE: 2 worse"), "{text}");
    assert!(text.contains("baseline  HTTP 400 ValidationException: One or more parameter values"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_an_accepted_invalid_write_has_done_spoils_no_later_row() {
    // The repair rejects it, and has the further defect.
    let destroys: Habit = |_, request, _| {
        if request["UpdateExpression"] == "SET word[0] = :n" {
            request["UpdateExpression"] = json!("SET ss = :n");
        }
        None
    };
    let text = gate([destroys, |_, request, _| accepts(request, &["ADD ss :n"])], ROWS, 1).await;
    assert!(text.starts_with("WORSE: 1 worse, 1 better"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_item_that_is_rejected_is_not_reported_as_lost() {
    let rejects: Habit = |operation, _, _| rejected("no").filter(|_| operation == "PutItem");
    let text = gate([|_, _, _| None, rejects], "--case item/empty-values-outside-keys", 1).await;
    assert!(text.contains("got worse: PutItem rejects") && !text.contains("wrong items"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_valid_write_that_both_reject_hides_no_later_step() {
    let key = json!({ "pk": { "S": "a" } });
    let case = json!({
        "title": "An update is read back", "clauses": ["ITEM-001"], "tables": { "t": { "items": [key] } },
        "steps": [
            { "call": "UpdateItem", "in": { "TableName": "${t}", "Key": key, "UpdateExpression": "SET v = pk" } },
            { "call": "GetItem", "in": { "TableName": "${t}", "Key": key, "ProjectionExpression": "v" },
              "expect": { "body": { "Item": { "v": { "S": "a" } } } } },
        ],
    });
    let file = tempfile::Builder::new().prefix("own").suffix(".json").tempfile().unwrap();
    std::fs::write(&file, case.to_string()).unwrap();
    let old: Habit = |operation, _, _| rejected("no copies").filter(|_| operation == "UpdateItem");
    let both: Habit = |operation, request, _| {
        rejected("no").filter(|_| operation == "UpdateItem" || request.get("ProjectionExpression").is_some())
    };
    let options = format!("--case-file {}", file.path().display());
    assert!(gate([old, both], &options, 1).await.contains("got worse: GetItem rejects"));
}

pub(super) const EMPTIES_COPIES: Edit = |request, response| {
    let is_copy = request["TableName"].as_str().is_some_and(|it| it.ends_with("-restored"));
    if is_copy && response.get("Items").is_some() {
        *response = json!({ "Items": [], "Count": 0 });
    }
};

#[tokio::test(flavor = "multi_thread")]
async fn a_rejection_is_worse_than_a_restore_but_not_than_a_stub() {
    let rejects: Habit = |operation, _, _| rejected("not yet").filter(|_| operation == "RestoreTableFromBackup");
    gate_of([(FAITHFUL, EMPTIES_COPIES), (rejects, UNEDITED)], RESTORE, 0).await;
    let text = gate([FAITHFUL, rejects], &format!("{RESTORE} --tier data"), 1).await;
    assert!(text.starts_with("WORSE: 1 worse") && text.contains("not yet"), "{text}");
    assert!(text.contains("was: right data in 1 case"), "{text}");
    let text = gate([rejects, FAITHFUL], "--case data-backup/story-short", 0).await;
    assert!(text.starts_with("passed: 0 worse, 1 better") && text.contains("was: no data"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_path_that_only_a_repetition_has_reached_is_judged() {
    // The first copy that is asked for never gets past a proxy.
    let cuts_off_once: Habit = |_, request, _| {
        static FIRST: std::sync::OnceLock<String> = std::sync::OnceLock::new();
        let name = request["TargetTableName"].as_str()?;
        (FIRST.get_or_init(|| name.to_owned()) == name).then(|| (503, json!({})))
    };
    let text = gate([FAITHFUL, cuts_off_once], RESTORE, 0).await;
    assert!(text.contains("unsteady") && !text.contains("--lacks"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_is_sent_whatever_the_one_before_has_shown() {
    let ignores_select: Habit = |_, request, _| {
        request.as_object_mut()?.remove("Select");
        None
    };
    let repeats_an_item: Edit = |request, response| {
        if let (true, Some(items)) = (
            request["IndexName"] == "local" && request.get("Select").is_none(),
            response.get_mut("Items").and_then(Value::as_array_mut),
        ) {
            items.extend(items.last().cloned());
        }
    };
    let case = "--case item/generated-data-reads-back-numbers";
    gate_of([(ignores_select, repeats_an_item), (ignores_select, UNEDITED)], case, 0).await;
    gate_of([(FAITHFUL, repeats_an_item), (ignores_select, repeats_an_item)], case, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_baseline_that_shows_nothing_passes_no_wreck() {
    let no_table: Habit = |operation, _, _| rejected("no room").filter(|_| operation == "CreateTable");
    let text = gate_of([(no_table, UNEDITED), (FAITHFUL, EMPTIES_COPIES)], RESTORE, 2).await;
    assert!(text.contains("the baseline cannot create a table"), "{text}");
    let busy: Habit = |operation, _, _| (operation == "CreateBackup").then(|| (503, json!({})));
    let text = gate_of([(busy, UNEDITED), (FAITHFUL, EMPTIES_COPIES)], RESTORE, 3).await;
    assert!(text.contains("not judged: the restore of a backup lacks"), "{text}");
    gate([busy, FAITHFUL], RESTORE, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn running_builds_that_wear_out_alike_are_equal() {
    // The proof of the clock takes six tables.
    let wears_out: Habit = |operation, _, count| {
        rejected("no room").filter(|_| operation == "CreateTable" && count.fetch_add(1, Ordering::Relaxed) >= 12)
    };
    let text = gate([wears_out; 2], "--filter backup-delete/*", 0).await;
    assert!(text.contains("that neither build has reached"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_kind_of_table_hides_no_loss_on_a_path_that_was_right() {
    let no_local_index: Habit = |operation, request, _| {
        let has_index = request.get("LocalSecondaryIndexes").is_some();
        rejected("no local indexes").filter(|_| operation == "CreateTable" && has_index)
    };
    let loses_an_item: Edit = |request, response| {
        let table = request["TableName"].as_str().unwrap_or_default();
        if let Some(items) = response.get_mut("Items").and_then(Value::as_array_mut)
            && table.contains("-copy")
        {
            items.pop();
        }
    };
    let case = "--case data-backup/story-overlap";
    let builds = [(no_local_index, UNEDITED), (FAITHFUL, loses_an_item)];
    let text = gate_of(builds, case, 3).await;
    assert!(text.contains("only the change has lost data: backup"), "{text}");
    gate([no_local_index, FAITHFUL], case, 0).await;
}
