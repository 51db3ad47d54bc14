//! Which status each change of UpdateTable sets, and what is rejected meanwhile (TABLE-009, TABLE-013; AWS records
//! 20.14 and 20.15 in `corpus/records`).

use serde_json::{Value, json};

use crate::fixture::{TestService, capacity, merged};

const TABLE: &str = "/TableStatus";
const INDEX: &str = "/GlobalSecondaryIndexes/0/IndexStatus";
const ENCRYPTION: &str = "/SSEDescription/Status";
const WARM: &str = "/WarmThroughput/Status";
const INDEX_WARM: &str = "/GlobalSecondaryIndexes/0/WarmThroughput/Status";

fn service() -> TestService {
    let mut aws = TestService::with_aws_delays();
    aws.create_indexed_table("music");
    aws
}

fn request(change: &str) -> Value {
    let of_index = |member: &str, value: Value| {
        let mut action = json!({"IndexName": "by-genre"});
        action[member] = value;
        json!({"GlobalSecondaryIndexUpdates": [{"Update": action}]})
    };
    let members = match change {
        "capacity" => json!({"ProvisionedThroughput": capacity(9, 9)}),
        "billing" => json!({"BillingMode": "PAY_PER_REQUEST"}),
        "class" => json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"}),
        "stream" => {
            json!({"StreamSpecification": {"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"}})
        }
        "protection" => json!({"DeletionProtectionEnabled": false}),
        "managed key" => json!({"SSESpecification": {"Enabled": true}}),
        "owned key" => json!({"SSESpecification": {"Enabled": false}}),
        "warm" => json!({"WarmThroughput": {"ReadUnitsPerSecond": 20_000}}),
        "index capacity" => of_index("ProvisionedThroughput", capacity(9, 9)),
        "index warm" => of_index("WarmThroughput", json!({"ReadUnitsPerSecond": 20_000})),
        _ => panic!("{change}"),
    };
    merged(json!({"TableName": "music"}), members)
}

/// The statuses of a description that are UPDATING.
fn updating(table: &Value) -> Vec<&'static str> {
    let mut places = vec![TABLE, INDEX, ENCRYPTION, WARM, INDEX_WARM];
    places.retain(|place| table.pointer(place).is_some_and(|it| it == "UPDATING"));
    places
}

#[test]
fn each_change_sets_its_own_status() {
    for (change, place, rejection) in [
        ("capacity", Some(TABLE), Some("Table is being updated")),
        ("billing", Some(TABLE), Some("Table is being updated")),
        ("class", Some(TABLE), Some("Table is being updated")),
        ("stream", Some(TABLE), Some("Table is being updated")),
        ("protection", None, None),
        ("managed key", Some(ENCRYPTION), Some("in the process of")),
        ("warm", Some(WARM), Some("in the process of")),
        ("index capacity", Some(INDEX), Some("while indexes are")),
        ("index warm", Some(INDEX_WARM), None),
    ] {
        let mut aws = service();
        let table = aws.ok("UpdateTable", request(change))["TableDescription"].take();
        assert_eq!(updating(&table), Vec::from_iter(place), "{change}");
        if let Some(text) = rejection {
            let error = aws.expect_error("DeleteTable", json!({"TableName": "music"}));
            assert_eq!(error.code, "ResourceInUseException", "{change}");
            assert!(error.message.contains(text), "{change}: {error:?}");
        }
        aws.wait_for_pending_changes();
        assert!(updating(&aws.describe("music")).is_empty(), "{change}");
        aws.start_delete_table("music");
    }
}

#[test]
fn a_running_change_rejects_only_some_others() {
    for (first, second, rejection) in [
        ("managed key", "managed key", None),
        ("managed key", "owned key", Some("Encryption is still")),
        ("managed key", "stream", None),
        ("managed key", "class", None),
        ("warm", "warm", None),
        ("warm", "managed key", None),
        ("billing", "warm", None),
        ("billing", "stream", Some("Table is being updated")),
        ("class", "managed key", None),
        ("index capacity", "index capacity", Some("Index is being")),
    ] {
        let mut aws = service();
        aws.ok("UpdateTable", request(first));
        match (aws.call("UpdateTable", request(second)), rejection) {
            (Ok(_), None) => {}
            (Err(error), Some(text)) if error.message.contains(text) => {}
            (result, _) => panic!("{first}, {second}: {result:?}"),
        }
    }
}

#[test]
fn a_change_of_encryption_shows_the_earlier_key() {
    let mut aws = service();
    let change = |aws: &mut TestService, key: &str| {
        aws.ok("UpdateTable", request(key))["TableDescription"]["SSEDescription"].take()
    };
    assert_eq!(change(&mut aws, "managed key"), json!({"Status": "UPDATING"}));
    aws.advance_s(22);
    let mut enabled = aws.describe("music")["SSEDescription"].take();
    assert_eq!(enabled["Status"], "ENABLED");
    enabled["Status"] = json!("UPDATING");
    assert_eq!(change(&mut aws, "owned key"), enabled);
    aws.advance_s(22);
    assert_eq!(aws.describe("music").get("SSEDescription"), None);
}
