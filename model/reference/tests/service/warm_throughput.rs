//! When warm throughput is reported, and what changes it (AWS records 10.21 to 10.24 in `corpus/records`).

use serde_json::{Value, json};

use crate::fixture::{TestService, capacity, global_index, merged, validation_error};

fn warm_units(read: i64, write: i64) -> Value {
    json!({"ReadUnitsPerSecond": read, "WriteUnitsPerSecond": write})
}

/// The WarmThroughput member of a table or index description.
fn warm_description(read: i64, write: i64, status: &str) -> Value {
    merged(warm_units(read, write), json!({"Status": status}))
}

fn create_table_input(parameters: Value) -> Value {
    let table = json!({
        "TableName": "music",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [
            {"AttributeName": "pk", "AttributeType": "S"},
            {"AttributeName": "genre", "AttributeType": "S"},
        ],
        "GlobalSecondaryIndexes": [global_index("by-genre", "genre", "ALL", None)],
    });
    merged(table, parameters)
}

fn on_demand_table_input() -> Value {
    create_table_input(json!({"BillingMode": "PAY_PER_REQUEST"}))
}

fn provisioned_table_input(read: i64, write: i64) -> Value {
    let index = global_index("by-genre", "genre", "ALL", Some((7, 8)));
    create_table_input(json!({
        "ProvisionedThroughput": capacity(read, write),
        "GlobalSecondaryIndexes": [index],
    }))
}

fn fixture_with_table(input: Value) -> TestService {
    let mut aws = TestService::with_fixed_delays();
    aws.ok("CreateTable", input);
    aws.wait_for_pending_changes();
    aws
}

fn update(aws: &mut TestService, parameters: Value) -> Value {
    let input = merged(json!({"TableName": "music"}), parameters);
    aws.ok("UpdateTable", input)["TableDescription"].take()
}

fn update_and_wait(aws: &mut TestService, parameters: Value) -> Value {
    update(aws, parameters);
    aws.wait_for_pending_changes();
    aws.describe("music")
}

fn index_warm_throughput(table: &Value) -> &Value {
    &table["GlobalSecondaryIndexes"][0]["WarmThroughput"]
}

#[test]
fn a_value_set_by_create_table_is_reported_at_once() {
    let mut aws = TestService::with_fixed_delays();
    let input = merged(on_demand_table_input(), json!({"WarmThroughput": {"ReadUnitsPerSecond": 12_001}}));
    let created = aws.ok("CreateTable", input)["TableDescription"].take();
    assert_eq!(created["WarmThroughput"], warm_description(12_001, 4_000, "UPDATING"));
    aws.wait_for_pending_changes();
    assert_eq!(aws.describe("music")["WarmThroughput"], warm_description(12_001, 4_000, "ACTIVE"));
}

#[test]
fn create_table_rejects_a_value_below_the_default() {
    let mut aws = TestService::with_fixed_delays();
    let with_warm_units =
        |table: Value, read: i64, write: i64| merged(table, json!({"WarmThroughput": warm_units(read, write)}));
    let errors = [
        with_warm_units(on_demand_table_input(), 11_999, 4_000),
        with_warm_units(provisioned_table_input(10, 10), 5, 5),
        with_warm_units(provisioned_table_input(10, 10), 10, 9),
    ]
    .map(|input| aws.expect_error("CreateTable", input));
    let expected = [
        "Requested ReadUnitsPerSecond for WarmThroughput for table is lower than initial throughput for OnDemand. See: \
         https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/on-demand-capacity-mode.html\
         #on-demand-capacity-mode-initial",
        "Requested ReadUnitsPerSecond for WarmThroughput for table is lower than ReadCapacityUnits of \
         ProvisionedThroughput",
        "Requested WriteUnitsPerSecond for WarmThroughput for table is lower than WriteCapacityUnits of \
         ProvisionedThroughput",
    ]
    .map(|text| validation_error(format!("One or more parameter values were invalid: {text}")));
    assert_eq!(errors, expected);
}

#[test]
fn warm_throughput_rises_with_capacity_and_never_falls() {
    let mut aws = fixture_with_table(provisioned_table_input(1, 1));
    let table = update_and_wait(&mut aws, json!({"ProvisionedThroughput": capacity(3, 3)}));
    assert_eq!(table["WarmThroughput"], warm_description(3, 3, "ACTIVE"));
    let table = update_and_wait(&mut aws, json!({"ProvisionedThroughput": capacity(2, 4)}));
    assert_eq!(table["WarmThroughput"], warm_description(3, 4, "ACTIVE"));
}

#[test]
fn a_switch_to_on_demand_raises_warm_throughput_permanently() {
    let mut aws = fixture_with_table(provisioned_table_input(2, 2));
    let table = update(&mut aws, json!({"BillingMode": "PAY_PER_REQUEST"}));
    assert_eq!(table["WarmThroughput"], warm_description(2, 2, "ACTIVE"));
    aws.wait_for_pending_changes();
    let table = aws.describe("music");
    assert_eq!(table["WarmThroughput"], warm_description(12_000, 4_000, "ACTIVE"));
    let index = json!({"IndexName": "by-genre", "ProvisionedThroughput": capacity(1, 1)});
    let back_to_provisioned = json!({
        "BillingMode": "PROVISIONED",
        "ProvisionedThroughput": capacity(1, 1),
        "GlobalSecondaryIndexUpdates": [{"Update": index}],
    });
    let table = update_and_wait(&mut aws, back_to_provisioned);
    assert_eq!(table["WarmThroughput"], warm_description(12_000, 4_000, "ACTIVE"));
    assert_eq!(*index_warm_throughput(&table), warm_description(12_000, 4_000, "ACTIVE"));
}

#[test]
fn an_increase_takes_effect_after_a_delay() {
    let mut aws = fixture_with_table(on_demand_table_input());
    let index = json!({"IndexName": "by-genre", "WarmThroughput": {"ReadUnitsPerSecond": 14_000}});
    let increase = json!({
        "WarmThroughput": warm_units(13_000, 5_000),
        "GlobalSecondaryIndexUpdates": [{"Update": index}],
    });
    let table = update(&mut aws, increase);
    assert_eq!(table["WarmThroughput"], warm_description(12_000, 4_000, "UPDATING"));
    assert_eq!(*index_warm_throughput(&table), warm_description(12_000, 4_000, "UPDATING"));
    aws.wait_for_pending_changes();
    let table = aws.describe("music");
    assert_eq!(table["WarmThroughput"], warm_description(13_000, 5_000, "ACTIVE"));
    assert_eq!(*index_warm_throughput(&table), warm_description(14_000, 4_000, "ACTIVE"));
}

#[test]
fn setting_write_units_keeps_read_units() {
    let mut aws = fixture_with_table(on_demand_table_input());
    let table = update_and_wait(&mut aws, json!({"WarmThroughput": {"WriteUnitsPerSecond": 6_000}}));
    assert_eq!(table["WarmThroughput"], warm_description(12_000, 6_000, "ACTIVE"));
}

#[test]
fn a_restored_table_derives_warm_throughput_from_its_capacity() {
    let mut aws = fixture_with_table(provisioned_table_input(3, 3));
    update_and_wait(&mut aws, json!({"WarmThroughput": warm_units(50, 50)}));
    let backup = aws.ok("CreateBackup", json!({"TableName": "music", "BackupName": "before"}));
    aws.wait_for_pending_changes();
    let input = json!({
        "TargetTableName": "again",
        "BackupArn": backup["BackupDetails"]["BackupArn"],
    });
    let restoring = aws.ok("RestoreTableFromBackup", input)["TableDescription"].take();
    assert_eq!(restoring.get("WarmThroughput"), None);
    aws.wait_for_pending_changes();
    assert_eq!(aws.describe("again")["WarmThroughput"], warm_description(3, 3, "ACTIVE"));
}

#[test]
fn an_index_is_warm_as_soon_as_it_has_its_new_capacity() {
    let mut aws = TestService::with_aws_delays();
    aws.ok("CreateTable", provisioned_table_input(1, 1));
    aws.wait_for_pending_changes();
    let index = json!({"IndexName": "by-genre", "ProvisionedThroughput": capacity(20, 30)});
    update(&mut aws, json!({"GlobalSecondaryIndexUpdates": [{"Update": index}]}));
    // The index takes two seconds. A change of the table in between does not delay it.
    aws.advance_s(1);
    update(&mut aws, json!({"ProvisionedThroughput": capacity(2, 2)}));
    aws.advance_s(1);
    assert_eq!(*index_warm_throughput(&aws.describe("music")), warm_description(20, 30, "ACTIVE"));
}
