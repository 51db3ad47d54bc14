//! Tests of the shrinking passes. Each builds a sequence from a few steps in the JSON of a case file, applies the edits
//! of one pass, and compares the resulting steps. No service or model runs here, so the last step only stands in for a
//! failing one.

use lookback_case_format::case::load;
use serde_json::{Value, json};

use super::*;

const TABLE: &str = "${case}-t";
/// A sequence on a table begins with the CreateTable and the wait for it. The test's own steps start at this position.
const FIRST_OWN: usize = 2;

/// The sequence of a case file, which need not have a title.
fn sequence_with(mut file: Value) -> Sequence {
    file.set("title", "t");
    lookback_sequence::literal::sequence(&load::of_file("file/t", file).unwrap(), None).unwrap()
}

/// A sequence that creates [`TABLE`], and then has these steps.
fn on_table(steps: Value) -> Sequence {
    sequence_with(json!({ "tables": { "t": {} }, "steps": steps }))
}

fn item(key: &str) -> Value {
    json!({ "pk": { "S": key } })
}

fn call(operation: &str, mut input: Value) -> Value {
    input.set("TableName", TABLE);
    json!({ "call": operation, "in": input })
}

fn put(item: Value) -> Value {
    call("PutItem", json!({ "Item": item }))
}

fn scan() -> Value {
    json!({ "items": TABLE, "are": [] })
}

fn with_field(mut step: Value, field: &str, value: Value) -> Value {
    step.set(field, value);
    step
}

/// The steps that follow the table.
fn own_steps(sequence: &Sequence) -> Value {
    sequence.program(None).expect("the result is valid");
    sequence.file().list("steps")[FIRST_OWN..].into()
}

/// The steps that follow the table, after all edits of a pass are applied at once.
fn after_all(pass: fn(&Sequence) -> Vec<Edit>, sequence: &Sequence) -> Value {
    own_steps(&applied(sequence, &pass(sequence)).unwrap())
}

/// The result of each edit of a pass, applied alone. An edit that leaves no usable sequence (no *candidate*), for
/// example because it removes the final check, is left out.
fn after_each(pass: fn(&Sequence) -> Vec<Edit>, sequence: &Sequence) -> Vec<Sequence> {
    let edits = pass(sequence);
    Vec::from_iter(edits.chunks(1).filter_map(|it| applied(sequence, it)))
}

fn after_first(pass: fn(&Sequence) -> Vec<Edit>, sequence: &Sequence) -> Sequence {
    after_each(pass, sequence).remove(0)
}

fn labels(sequence: &Sequence) -> Vec<String> {
    sequence.iter().map(|it| it.label()).collect()
}

/// A backup of [`TABLE`], its restore, and a scan of the restored table.
fn backup_and_restore() -> [Value; 3] {
    let backup = call("CreateBackup", json!({ "BackupName": "b" }));
    let input = json!({ "BackupArn": "${arn}", "TargetTableName": "${case}-copy" });
    [
        with_field(backup, "bind", json!({ "arn": "/BackupDetails/BackupArn" })),
        json!({ "call": "RestoreTableFromBackup", "in": input }),
        json!({ "items": "${case}-copy", "are": [] }),
    ]
}

/// A sequence that uploads these lines of CSV, imports them, and scans the new table.
fn import(lines: Value, fault: Option<&str>) -> Sequence {
    let table = json!({ "TableName": "${case}-i", "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }] });
    let input =
        json!({ "InputFormat": "CSV", "S3BucketSource": { "S3Bucket": "${b}" }, "TableCreationParameters": table });
    let mut import = json!({ "call": "ImportTable", "in": input });
    if let Some(fault) = fault {
        import.set("fault", fault);
    }
    let upload = json!({ "put": "a", "bucket": "${b}", "lines": lines });
    let steps = json!([upload, import, { "items": "${case}-i", "are": [] }]);
    sequence_with(json!({ "buckets": ["b"], "steps": steps }))
}

#[test]
fn faults_and_restarts_are_removed() {
    let faulty = with_field(put(item("a")), "fault", json!("duplicate"));
    let sequence = on_table(json!([faulty, { "call": "$restart", "fault": "kill" }, scan()]));
    assert_eq!(after_all(faults::without_faults, &sequence), json!([put(item("a")), scan()]));
}

#[test]
fn an_edit_that_removes_the_check_gives_no_candidate() {
    let sequence = on_table(json!([{ "call": "$restart", "fault": "kill" }]));
    assert_eq!(faults::without_faults(&sequence).len(), 1);
    assert!(after_each(faults::without_faults, &sequence).is_empty());
}

#[test]
fn a_kill_under_load_becomes_a_clean_stop_at_rest() {
    let restart = json!({ "call": "$restart", "fault": "kill", "in": { "load": { "PutItem": TABLE } } });
    let mild = json!([{ "call": "$restart", "fault": "clean-stop", "in": {} }]);
    assert_eq!(after_all(faults::milder_faults, &on_table(json!([restart]))), mild);
}

#[test]
fn an_interrupted_import_gets_fewer_lines_only_in_large_steps() {
    let sequence = import(json!(vec!["a"; 200]), Some("kill"));
    let shorter = after_each(faults::shorter_jobs, &sequence);
    assert_eq!(Vec::from_iter(shorter.iter().map(|it| it.steps[0].sent().len())), [1, 100]);
    assert!(calls::without_writes(&sequence).is_empty());
}

/// Three writes and a scan, of which step 0 overlaps with the next two. `field` is the field of the case file that says
/// so: `together` or `meanwhile`.
fn overlapping(field: &str) -> Sequence {
    let steps = json!([put(item("a")), put(item("b")), put(item("c")), scan()]);
    sequence_with(json!({ "tables": { "t": {} }, "steps": steps, field: { "0": 2 } }))
}

#[test]
fn only_a_together_group_survives_the_removal_of_its_first_call() {
    // In the resulting file, `{ "2": n }` says that the first step after the table overlaps with the next n.
    for (field, rest) in [("together", json!({ "2": 1 })), ("meanwhile", Value::Null)] {
        let sequence = overlapping(field);
        assert_eq!(sequence.file()[field], json!({ "2": 2 }));
        assert_eq!(after_first(calls::without_writes, &sequence).file()[field], rest);
        assert!(!without_overlap(&sequence).unwrap().is_concurrent());
    }
}

#[test]
fn a_slice_keeps_what_the_check_depends_on() {
    let [backup, restore, check] = backup_and_restore();
    let other = json!({ "call": "PutItem", "in": { "TableName": "${case}-other", "Item": item("x") } });
    let sequence = on_table(json!([put(item("a")), other, call("DescribeTable", json!({})), backup, restore, check]));
    let sliced = &after_first(slice::sliced, &sequence);
    assert_eq!(labels(sliced)[FIRST_OWN..][..3], ["PutItem", "CreateBackup", "RestoreTableFromBackup"]);
    assert_eq!(sliced.steps[FIRST_OWN].item(), Some(&item("a")));
}

#[test]
fn removing_a_step_removes_the_users_of_its_variable() {
    let [backup, restore, _] = backup_and_restore();
    let sequence = on_table(json!([backup, restore, scan()]));
    let without_backup = &after_first(calls::without_any_steps, &sequence);
    assert_eq!(own_steps(without_backup), json!([scan()]));
}

#[test]
fn a_handwritten_case_keeps_the_calls_that_it_is_about() {
    let read = call("DescribeTable", json!({}));
    let mut sequence = on_table(json!([call("UpdateTable", json!({})), read, scan()]));
    // The CreateTable, the UpdateTable and the read can be removed. If the sequence is a handwritten case, the
    // UpdateTable stays.
    assert_eq!(calls::without_non_writes(&sequence).len(), 3);
    sequence.is_handwritten = true;
    assert_eq!(labels(&after_each(calls::without_non_writes, &sequence)[1])[FIRST_OWN], "UpdateTable");
    assert_eq!(calls::without_non_writes(&sequence).len(), 2);
}

#[test]
fn a_restored_table_is_replaced_by_a_new_one_or_by_its_source() {
    let sequence = on_table(backup_and_restore().into());
    let [new, source] = &after_each(calls::without_copying, &sequence)[..] else { panic!() };
    assert_eq!(new.tables(), ["${case}-copy"]);
    assert_eq!(own_steps(source), json!([scan()]));
}

fn batch(keys: &[&str]) -> Value {
    let puts = keys.iter().map(|it| json!({ "PutRequest": { "Item": item(it) } }));
    json!({ "call": "BatchWriteItem", "in": { "RequestItems": { TABLE: Value::from_iter(puts) } } })
}

#[test]
fn a_batch_loses_single_writes_and_is_removed_when_empty() {
    let sequence = on_table(json!([batch(&["a", "b"]), scan()]));
    let without_first = &after_first(calls::without_writes, &sequence);
    assert_eq!(own_steps(without_first), json!([batch(&["b"]), scan()]));
    assert_eq!(after_all(calls::without_writes, &sequence), json!([scan()]));
}

#[test]
fn a_small_batch_becomes_single_writes() {
    let sequence = on_table(json!([batch(&["a", "b"]), scan()]));
    let single = json!([put(item("a")), put(item("b")), scan()]);
    assert_eq!(after_all(requests::single_writes, &sequence), single);
}

#[test]
fn many_items_become_numbered_copies_of_one() {
    let keys = ["q", "w", "e", "r", "t", "y", "u", "i", "o"];
    let numbered = &after_first(quantity::numbered_copies, &on_table(json!([batch(&keys), scan()])));
    let items = Vec::from_iter(numbered.steps[FIRST_OWN].entry_items());
    assert_eq!(items, Vec::from_iter((0..9).map(|it| item(&format!("{it:08}")))));
}

#[test]
fn a_row_of_csv_is_edited_as_an_item_and_written_as_a_row() {
    let sequence = import(json!(["pk,v", "a,1", "b,2"]), None);
    let decoded = &after_first(requests::decoded_sources, &sequence);
    let shorter = &after_first(calls::without_writes, decoded);
    let narrower = &after_first(attributes::without_attributes, shorter);
    assert_eq!(narrower.file()["steps"][0]["lines"], json!(["pk", "b"]));
}

#[test]
fn an_option_is_removed_with_its_placeholders() {
    let input = json!({ "Item": item("a"), "ConditionExpression": "pk <> :v", "ExpressionAttributeValues": { ":v": { "S": "b" } } });
    let sequence = on_table(json!([call("PutItem", input), scan()]));
    assert_eq!(after_all(options::without_options, &sequence), json!([put(item("a")), scan()]));
}

fn update(expression: &str, names: Value) -> Sequence {
    let input = json!({ "Key": item("a"), "UpdateExpression": expression, "ExpressionAttributeNames": names });
    on_table(json!([call("UpdateItem", input), scan()]))
}

#[test]
fn an_expression_loses_each_action_and_its_placeholders() {
    let sequence = update("REMOVE #a, b", json!({ "#a": "long" }));
    let expression = |it: &Sequence| it.steps[FIRST_OWN].input()["UpdateExpression"].clone();
    let shorter = after_each(expressions::shorter, &sequence);
    assert_eq!(Vec::from_iter(shorter.iter().map(expression)), ["REMOVE b", "REMOVE #a"]);
    assert!(!shorter[0].mentions("ExpressionAttributeNames"));
    let direct = &after_first(expressions::without_name_placeholders, &sequence);
    assert_eq!(expression(direct), "REMOVE long, b");
}

#[test]
fn an_update_becomes_a_put_that_tells_its_version() {
    let plain = after_all(requests::puts_for_updates, &update("REMOVE #a", json!({ "#a": "a" })));
    assert_eq!(plain[0], put(with_field(item("a"), "version", json!({ "S": "version 2" }))));
}

#[test]
fn a_statement_loses_attributes_or_becomes_a_transaction() {
    let text = format!("INSERT INTO \"{TABLE}\" VALUE {{'pk': ?, 'v': ?}}");
    let input = json!({ "Statement": text, "Parameters": [{ "S": "a" }, { "N": "1" }] });
    let sequence = on_table(json!([{ "call": "ExecuteStatement", "in": input }, scan()]));
    // The edits are: without `pk`, with a simple `pk`, without `v`, and with a simple `v`.
    let without_v = &after_each(statements::shorter, &sequence)[2];
    let plain = after_all(requests::without_statements, without_v);
    assert_eq!(plain[0]["in"]["TransactItems"], json!([{ "Put": { "TableName": TABLE, "Item": item("a") } }]));
}

#[test]
fn values_and_names_change_in_the_check_as_in_the_writes() {
    let stored = |key: &str, name: &str, text: &str| {
        let item = with_field(item(key), name, json!({ "S": text }));
        json!([put(item.clone()), { "items": TABLE, "are": [item] }])
    };
    let sequence = on_table(stored("Ørsted", "Item", "long text"));
    assert_eq!(after_all(values::simplest_values, &sequence), stored("a", "Item", "b"));
    assert_eq!(after_all(attributes::short_names, &sequence), stored("Ørsted", "a", "long text"));
    let smaller = Vec::from_iter(after_each(values::smaller_values, &sequence).iter().map(own_steps));
    assert!(smaller.contains(&stored("Ørs", "Item", "long text")));
}

#[test]
fn two_keys_become_one_in_which_distinct_items_stay_distinct() {
    let pair = |number: &str| put(with_field(item("x"), "sk", json!({ "N": number })));
    let file = json!({ "tables": { "t": { "range": "sk:N" } }, "steps": [pair("1"), pair("2"), scan()] });
    let plain = &after_first(keys::simpler_keys, &sequence_with(file));
    assert_eq!(own_steps(plain), json!([put(item("a")), put(item("b")), scan()]));
    assert_eq!(plain.key_type("sk"), None);
}

#[test]
fn a_table_loses_its_index_and_its_capacity() {
    let attributes = ["pk", "g"].map(|it| json!({ "AttributeName": it, "AttributeType": "S" }));
    let index = json!({ "IndexName": "i", "KeySchema": [{ "AttributeName": "g", "KeyType": "HASH" }] });
    let fields =
        json!({ "AttributeDefinitions": attributes, "GlobalSecondaryIndexes": [index], "BillingMode": "PROVISIONED" });
    let update = call("UpdateTable", json!({ "ProvisionedThroughput": {} }));
    let sequence = sequence_with(json!({ "tables": { "t": { "with": fields } }, "steps": [update, scan()] }));
    let bare = &after_first(tables::without_indexes, &sequence);
    let on_demand = &after_first(tables::simpler_definitions, bare);
    assert_eq!(on_demand.file(), on_table(json!([scan()])).file());
}

#[test]
fn waits_shrink_to_their_margins_and_needless_ones_go() {
    let [backup, restore, check] = backup_and_restore();
    let wait = json!({ "wait_s": 5000 });
    let sequence = on_table(json!([wait, put(item("a")), wait, backup, wait, restore, check]));
    let shortest = &after_first(waits::all_cut_to_margins, &sequence);
    assert_eq!(labels(shortest)[FIRST_OWN..][..4], ["PutItem", "wait 61 s", "CreateBackup", "RestoreTableFromBackup"]);
    let shorter = after_each(waits::one_shorter, shortest);
    // The pass offers two shorter lengths for the remaining wait. Both put the write within a minute of the backup (its
    // *margin*), where a correct backup may lack it.
    assert_eq!(shorter.len(), 2);
    assert!(!shorter.iter().any(crate::margins::are_kept));
}

fn restore_to_instant() -> Value {
    let input = json!({ "SourceTableName": TABLE, "TargetTableName": "${case}-copy", "RestoreDateTime": "${then}" });
    json!({ "call": "RestoreTableToPointInTime", "in": input })
}

#[test]
fn a_restore_polls_until_its_instant_is_restorable() {
    let sequence = on_table(json!([{ "let": { "then": "${now}" } }, restore_to_instant(), scan()]));
    let polling = after_all(waits::polling_for_lag, &sequence);
    assert_eq!(polling[1]["always"]["error"][0], "InvalidRestoreTimeException");
}

#[test]
fn a_check_that_computes_its_table_reads_the_restored_one() {
    let restore = with_field(restore_to_instant(), "observe", json!(true));
    let restore = with_field(restore, "bind", json!({ "which": "/TableDescription/TableName" }));
    let sequence = on_table(json!([{ "let": { "then": "${now}" } }, restore, { "items": "${which}", "are": [] }]));
    let direct = &after_first(calls::without_branches, &sequence);
    assert_eq!(direct.check().scanned_table(), Some("${case}-copy"));
    assert!(direct.steps[FIRST_OWN + 1].polls());
}

#[test]
fn tables_and_variables_are_named_by_their_roles() {
    let named = after_all(names::named_by_role, &on_table(backup_and_restore().into()));
    let restore = json!({ "BackupArn": "${backup_arn}", "TargetTableName": "${case}-restored" });
    assert_eq!(named[1]["in"], restore);
    assert_eq!(named[0]["bind"], json!({ "backup_arn": "/BackupDetails/BackupArn" }));
}
