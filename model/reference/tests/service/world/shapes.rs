//! Inputs that many tests share.

use serde_json::{Value, json};

use super::World;

/// The input of CreateTable for an on-demand table with the key `pk`, with `parameters` added or replaced.
pub fn table_input(name: &str, parameters: Value) -> Value {
    let defaults = json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    });
    merged(defaults, parameters)
}

/// The CreateTable parameters of [`World::create_indexed_table`].
pub fn indexed_table_parameters() -> Value {
    json!({
        "BillingMode": "PROVISIONED",
        "ProvisionedThroughput": capacity(5, 6),
        "KeySchema": key_schema("pk", Some("sk")),
        "AttributeDefinitions": [
            {"AttributeName": "genre", "AttributeType": "S"},
            {"AttributeName": "pk", "AttributeType": "S"},
            {"AttributeName": "sk", "AttributeType": "N"},
            {"AttributeName": "year", "AttributeType": "N"},
        ],
        "GlobalSecondaryIndexes": [global_index("by-genre", "genre", "ALL", Some((7, 8)))],
        "LocalSecondaryIndexes": [local_index("by-year", "pk", "year")],
    })
}

/// A ProvisionedThroughput parameter.
pub fn capacity(read: i64, write: i64) -> Value {
    json!({"ReadCapacityUnits": read, "WriteCapacityUnits": write})
}

pub fn key_schema(hash: &str, range: Option<&str>) -> Value {
    let mut elements = vec![json!({"AttributeName": hash, "KeyType": "HASH"})];
    elements.extend(range.map(|range| json!({"AttributeName": range, "KeyType": "RANGE"})));
    Value::Array(elements)
}

/// A global index with the partition key `hash`. `units` are its provisioned read and write capacity, if any.
pub fn global_index(name: &str, hash: &str, projection: &str, units: Option<(i64, i64)>) -> Value {
    let mut index = json!({
        "IndexName": name,
        "KeySchema": key_schema(hash, None),
        "Projection": {"ProjectionType": projection},
    });
    if let Some((read, write)) = units {
        index["ProvisionedThroughput"] = capacity(read, write);
    }
    index
}

pub fn local_index(name: &str, hash: &str, range: &str) -> Value {
    json!({
        "IndexName": name,
        "KeySchema": key_schema(hash, Some(range)),
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    })
}

/// A RestoreTableFromBackup request, with `overrides` added.
pub fn restore_input(arn: &str, target: &str, overrides: Value) -> Value {
    merged(
        json!({"BackupArn": arn, "TargetTableName": target}),
        overrides,
    )
}

/// Merges two objects. Members of `overrides` win, and null removes a member.
pub fn merged(mut base: Value, overrides: Value) -> Value {
    for (name, value) in overrides.as_object().unwrap() {
        base[name] = value.clone();
    }
    base.as_object_mut()
        .unwrap()
        .retain(|_, value| !value.is_null());
    base
}

/// Formats a value, without quotes if it is a string.
pub fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), ToOwned::to_owned)
}

/// Creates a provisioned table with every feature: both kinds of indexes, a stream, time to live, encryption, tags,
/// a table class and point-in-time recovery. It has one item and no deletion protection.
pub fn create_table_with_all_features(aws: &mut World, name: &str) {
    let everything = json!({
        "StreamSpecification": {"StreamEnabled": true, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        "SSESpecification": {"Enabled": true, "SSEType": "KMS"},
        "TableClass": "STANDARD_INFREQUENT_ACCESS",
        "Tags": [{"Key": "team", "Value": "audio"}],
    });
    aws.table_with(name, merged(indexed_table_parameters(), everything));
    let ttl = json!({"Enabled": true, "AttributeName": "expires"});
    aws.ok(
        "UpdateTimeToLive",
        json!({"TableName": name, "TimeToLiveSpecification": ttl}),
    );
    let recovery = json!({"PointInTimeRecoveryEnabled": true});
    aws.ok(
        "UpdateContinuousBackups",
        json!({"TableName": name, "PointInTimeRecoverySpecification": recovery}),
    );
    aws.put(
        name,
        json!({"pk": "a", "sk": 1, "genre": "jazz", "year": 1959}),
    );
    aws.settle();
}
