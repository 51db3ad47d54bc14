//! Responses of the model that are neither documented nor observed on AWS, so that no conformance case can require
//! them.

use serde_json::{Value, json};

use crate::fixture::{
    HOME_REGION, TestService, capacity, global_index, key_schema, merged, restore_input, table_arn, table_input, text,
    wire_item,
};

#[test]
fn invalid_requests_are_rejected_with_the_expected_message() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    let backup = aws.backup("music");
    let create = |parameters: Value| table_input("new", parameters);
    let on_music_table = |parameters: Value| merged(json!({"TableName": "music"}), parameters);
    let put_with_expected = |condition: Value| {
        let item = wire_item(&json!({"pk": "a", "sk": 1}));
        on_music_table(json!({"Item": item, "Expected": {"v": condition}}))
    };
    let arn_in_other_region =
        |kind: &str| format!("{}/{kind}/01700000000000-00000000", table_arn("music")).replace(HOME_REGION, "eu-west-3");
    let put_and_delete = json!({
        "PutRequest": {"Item": {"pk": {"S": "a"}, "sk": {"N": "1"}}},
        "DeleteRequest": {"Key": {"pk": {"S": "a"}, "sk": {"N": "1"}}},
    });
    let index = global_index("by-genre", "genre", "ALL", Some((1, 1)));
    let raise_index_capacity = json!({"Update": {"IndexName": "by-genre", "ProvisionedThroughput": capacity(9, 9)}});
    let query_from_sk_4 = |condition: &str, forward: bool| {
        on_music_table(json!({
            "KeyConditionExpression": format!("pk = :p AND {condition}"), "ScanIndexForward": forward,
            "ExpressionAttributeValues": {":p": {"S": "a"}, ":s": {"N": "4"}},
            "ExclusiveStartKey": {"pk": {"S": "a"}, "sk": {"N": "4"}},
        }))
    };
    let string_attribute = |name: &str| json!({"AttributeName": name, "AttributeType": "S"});
    let cases = [
        (
            "CreateTable",
            create(json!({
                "AttributeDefinitions": [string_attribute("pk"), string_attribute("genre"), string_attribute("extra")],
                "GlobalSecondaryIndexes": [global_index("by-genre", "genre", "ALL", None)],
            })),
            "not used. AttributeDefinitions: [genre, pk, extra], keys used: [genre, pk]",
        ),
        (
            "CreateTable",
            create(json!({"SSESpecification": {"Enabled": true, "SSEType": "AES256"}})),
            "SSEType AES256 is not supported",
        ),
        (
            "CreateTable",
            create(json!({"SSESpecification": {"Enabled": false, "KMSMasterKeyId": "k"}})),
            "KMSMasterKeyId cannot be specified when encryption is not enabled",
        ),
        ("CreateTable", create(json!({"GlobalSecondaryIndexes": []})), "List of GlobalSecondaryIndexes is empty"),
        ("CreateTable", create(json!({"LocalSecondaryIndexes": []})), "List of LocalSecondaryIndexes is empty"),
        (
            "CreateTable",
            create(json!({
            "KeySchema": key_schema("pk", Some("pk")),
            "AttributeDefinitions": [
                {"AttributeName": "pk", "AttributeType": "S"}, {"AttributeName": "sk", "AttributeType": "S"},
            ]})),
            "Both the Hash Key and the Range Key element in the KeySchema have the same name",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]})),
            "ReplicaUpdates is not served here",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"MultiRegionConsistency": "STRONG"})),
            "MultiRegionConsistency is not served here",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"DisassociationProtectionEnabled": true})),
            "DisassociationProtectionEnabled is not served here",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"GlobalSecondaryIndexUpdates": [{}]})),
            "GlobalSecondaryIndexUpdate.Delete must not be null",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"StreamSpecification": {"StreamEnabled": true}})),
            "StreamViewType must be specified when StreamEnabled is true",
        ),
        (
            "UpdateTable",
            on_music_table(json!({"GlobalSecondaryIndexUpdates": [raise_index_capacity, raise_index_capacity]})),
            "Only one global secondary index update per index is allowed simultaneously. Index: by-genre",
        ),
        (
            "BatchWriteItem",
            json!({"RequestItems": {"music": [put_and_delete]}}),
            "Supplied AttributeValue has more than one datatypes set",
        ),
        (
            "PutItem",
            put_with_expected(json!({"AttributeValueList": [{"S": "x"}]})),
            "AttributeValueList can only be used with a ComparisonOperator for Attribute: v",
        ),
        (
            "PutItem",
            put_with_expected(json!({"ComparisonOperator": "LT"})),
            "Value or AttributeValueList must be used with ComparisonOperator: LT for Attribute: v",
        ),
        (
            "PutItem",
            put_with_expected(json!({"ComparisonOperator": "IN", "AttributeValueList": [{"S": "x"}, {"N": "1"}]})),
            "AttributeValues inside AttributeValueList must be of same type",
        ),
        (
            "Query",
            on_music_table(json!({
            "KeyConditions": {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "a"}]}},
            "QueryFilter": {"sk": {"ComparisonOperator": "EQ", "AttributeValueList": [{"N": "1"}]}}})),
            "QueryFilter can only contain non-primary key attributes: Primary key attribute: sk",
        ),
        ("Query", query_from_sk_4("sk = :s", true), "The provided exclusive start key is invalid"),
        (
            "Query",
            query_from_sk_4("sk <= :s", true),
            "The provided starting key does not match the range key predicate",
        ),
        (
            "Query",
            query_from_sk_4("sk >= :s", false),
            "The provided starting key does not match the range key predicate",
        ),
        (
            "RestoreTableFromBackup",
            restore_input(&backup, "again", json!({"GlobalSecondaryIndexOverride": [index, index]})),
            "Duplicate index name: by-genre",
        ),
        (
            "RestoreTableFromBackup",
            restore_input(&backup, "again", json!({"OnDemandThroughputOverride": {"MaxReadRequestUnits": 5}})),
            "Cannot override MaxReadRequestUnits for OnDemandThroughput",
        ),
        (
            "RestoreTableFromBackup",
            restore_input(
                &backup,
                "again",
                json!({
            "OnDemandThroughputOverride": {"MaxWriteRequestUnits": 5}}),
            ),
            "Cannot override MaxWriteRequestUnits for OnDemandThroughput",
        ),
        (
            "ExportTableToPointInTime",
            json!({
            "TableArn": table_arn("music"), "S3Bucket": "demo-bucket", "ExportTime": 1_700_000_000,
            "ExportType": "INCREMENTAL_EXPORT",
            "IncrementalExportSpecification": {"ExportFromTime": 1_700_000_000}}),
            "ExportTime should not be provided when Export Type is Incremental Export",
        ),
        ("DescribeExport", json!({"ExportArn": arn_in_other_region("export")}), "Export not found: Invalid export arn"),
        ("DescribeImport", json!({"ImportArn": arn_in_other_region("import")}), "Import not found: Invalid import arn"),
    ];
    for (operation, input, message) in cases {
        let rejected = aws.expect_error(operation, input);
        assert!(rejected.message.contains(message), "{operation}: {rejected:?}");
    }
    aws.ok("CreateTable", create(json!({})));
    let ttl = json!({"Enabled": true, "AttributeName": "expires"});
    let rejected = aws.expect_error("UpdateTimeToLive", json!({"TableName": "new", "TimeToLiveSpecification": ttl}));
    assert!(rejected.message.ends_with("Table is being created: new"), "{rejected:?}");
}

#[test]
fn transactions_read_four_megabytes_at_most() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let text = "x".repeat(390 * 1_024);
    for number in 0..11 {
        aws.put("music", json!({"pk": format!("{number}"), "text": text}));
    }
    let reads = |count: usize| {
        let get = |number| json!({"Get": {"TableName": "music", "Key": {"pk": {"S": format!("{number}")}}}});
        json!({"TransactItems": (0..count).map(get).collect::<Vec<_>>()})
    };
    aws.ok("TransactGetItems", reads(10));
    let rejected = aws.expect_error("TransactGetItems", reads(11));
    assert_eq!(rejected.message, "Payload in response is too large.");
}

#[test]
fn the_arn_partition_depends_on_the_region() {
    for (region, partition) in [("cn-north-1", "aws-cn"), ("us-gov-west-1", "aws-us-gov"), ("eu-west-1", "aws")] {
        let mut aws = TestService::with_fixed_delays();
        aws.caller.region = region.to_owned();
        aws.create_table("music");
        let arn = text(&aws.describe("music")["TableArn"]);
        assert!(arn.starts_with(&format!("arn:{partition}:dynamodb:{region}:")), "{arn}");
    }
}

/// Uses the region name `local`, as DynamoDB Local does.
#[test]
fn a_region_of_any_name_can_restore_its_own_tables() {
    let mut aws = TestService::with_fixed_delays();
    aws.caller.region = "local".to_owned();
    aws.create_table_with_pitr("music");
    let source = aws.describe("music")["TableArn"].clone();
    aws.ok(
        "RestoreTableToPointInTime",
        json!({
            "SourceTableArn": source, "TargetTableName": "again", "UseLatestRestorableTime": true,
        }),
    );
    let backup = aws.backup("music");
    aws.restore(&backup, "third");
}

#[test]
fn a_table_reports_its_kms_key_until_encryption_is_disabled() {
    let mut aws = TestService::with_fixed_delays();
    let id = "1234abcd-12ab-34cd-56ef-1234567890ab";
    let arn = format!("arn:aws:kms:us-east-1:111122223333:key/{id}");
    for (name, key) in [("by-id", id), ("by-arn", &arn)] {
        let encryption = json!({"Enabled": true, "KMSMasterKeyId": key});
        aws.create_table_with(name, json!({"SSESpecification": encryption}));
        assert_eq!(aws.describe(name)["SSEDescription"]["KMSMasterKeyArn"], arn.as_str());
        aws.ok("UpdateTable", json!({"TableName": name, "SSESpecification": {"Enabled": false}}));
        aws.wait_for_pending_changes();
        assert_eq!(aws.describe(name).get("SSEDescription"), None);
    }
}

#[test]
fn on_demand_read_and_write_limits_can_be_set_separately() {
    let mut aws = TestService::with_fixed_delays();
    let reads = |units: i64| json!({"MaxReadRequestUnits": units});
    aws.create_table_with("music", json!({"OnDemandThroughput": reads(7)}));
    assert_eq!(aws.describe("music")["OnDemandThroughput"], reads(7));
    let backup = aws.backup("music");
    aws.restore_with(&backup, "copy", json!({"OnDemandThroughputOverride": reads(50)}));
    assert_eq!(aws.describe("copy")["OnDemandThroughput"], reads(50));
    aws.ok("UpdateTable", json!({"TableName": "music", "OnDemandThroughput": reads(-1)}));
    aws.wait_for_pending_changes();
    assert_eq!(aws.describe("music").get("OnDemandThroughput"), None);
}

#[test]
fn a_long_placeholder_of_a_filter_is_rejected_before_the_table_is_looked_up() {
    let mut aws = TestService::with_fixed_delays();
    let name = format!("#{}", "a".repeat(255));
    let filter = json!({"ProjectionExpression": name, "ExpressionAttributeNames": {&name: "a"}});
    let error = aws.expect_export_error("gone", json!({"FilterSpecification": filter}));
    assert!(error.message.ends_with("too long; size of key: 256"));
}

#[test]
fn a_decrease_does_not_set_the_last_increase_time() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    aws.ok("UpdateTable", json!({"TableName": "music", "ProvisionedThroughput": capacity(1, 6)}));
    aws.wait_for_pending_changes();
    let reported = aws.describe("music")["ProvisionedThroughput"].take();
    assert!(reported.get("LastDecreaseDateTime").is_some());
    assert_eq!(reported.get("LastIncreaseDateTime"), None);
}
