//! Restores that are checked through reads of the restored table, and duplicate or altered items.

mod system_backups;

use lookback_checker::Outcome::{self, Pass, Unknown, Violation};
use serde_json::{Value, json};

use crate::script::{Script, item, key};

/// A history of calls ten minutes apart, on a table that starts with a=1 and b=1. The second field is the time of the
/// latest call in milliseconds.
struct CallLog(Script, i64);

impl CallLog {
    fn new() -> Self {
        let mut log = Self(Script::new(), 0);
        log.put("t", "a", 1).put("t", "b", 1);
        log
    }

    /// A history in which a=1 and b=1 are backed up, `a` changes to 2, and the backup is restored as the table `copy`.
    fn restored() -> Self {
        let mut log = Self::new();
        log.backup("t").put("t", "a", 2).restore("t", "copy");
        log
    }

    fn call(&mut self, operation: &str, input: Value, output: Value) -> &mut Self {
        self.1 += 600_000;
        self.0.call(self.1, self.1 + 1, operation, input, output);
        self
    }

    fn put(&mut self, table: &str, key: &str, value: i64) -> &mut Self {
        self.call("PutItem", json!({"TableName": table, "Item": item(key, value)}), json!({}))
    }

    /// Backs up a table. The table's name serves as the backup's ARN.
    fn backup(&mut self, table: &str) -> &mut Self {
        let details = json!({"BackupArn": table, "BackupCreationDateTime": self.1 / 1_000 + 600});
        self.call("CreateBackup", json!({"TableName": table}), json!({"BackupDetails": details}))
    }

    fn restore(&mut self, arn: &str, table: &str) -> &mut Self {
        self.call("RestoreTableFromBackup", json!({"BackupArn": arn, "TargetTableName": table}), json!({}))
    }

    fn rejected_restore(&mut self, arn: &str, error: &str) -> &mut Self {
        self.rejected_request(json!({"BackupArn": arn, "TargetTableName": "other"}), error)
    }

    /// A RestoreTableFromBackup request that fails with this error.
    fn rejected_request(&mut self, input: Value, error: &str) -> &mut Self {
        self.1 += 600_000;
        self.0.rejected(self.1, self.1 + 1, "RestoreTableFromBackup", input, error, json!({}));
        self
    }

    /// A history in which one backup was restored correctly, and a second backup, with the ARN `copy`, has not been
    /// restored yet.
    fn with_second_backup() -> Self {
        let mut log = Self::restored();
        log.scan("copy", BACKED_UP_ITEMS).backup("copy");
        log
    }

    /// One page of a Scan or Query by client 0. `start` is its `ExclusiveStartKey`.
    fn page(&mut self, operation: &str, mut input: Value, start: Option<&str>, output: Value) -> &mut Self {
        self.1 += 600_000;
        let (id, at_us) = (self.1, self.1 * 1_000);
        if let Some(start) = start {
            input["ExclusiveStartKey"] = key(start);
        }
        let call = json!({"id": id, "at_us": at_us, "op": operation, "in": input});
        self.0
            .line(self.1, json!({"call": call}))
            .line(self.1, json!({"return": {"id": id, "at_us": at_us, "out": output}}));
        self
    }

    fn scan(&mut self, table: &str, items: &[(&str, i64)]) -> &mut Self {
        let items: Vec<Value> = items.iter().map(|(key, value)| item(key, *value)).collect();
        self.call("Scan", json!({"TableName": table}), json!({"Items": items}))
    }

    /// A strongly consistent read of the restored table `copy` that returns this value.
    fn get(&mut self, name: &str, value: i64) -> &mut Self {
        let input = json!({"TableName": "copy", "Key": key(name), "ConsistentRead": true});
        self.call("GetItem", input, json!({"Item": item(name, value)}))
    }

    #[track_caller]
    fn assert_outcome(&self, outcome: Outcome) {
        let verdict = self.0.judge("dynamodb");
        assert_eq!(verdict.outcome(), outcome, "{verdict:#?}");
    }
}

const BACKED_UP_ITEMS: &[(&str, i64)] = &[("a", 1), ("b", 1)];
/// Possible results of a Scan of the restored table, each with the expected verdict.
const SCAN_RESULTS: [(&[(&str, i64)], Outcome); 5] = [
    (BACKED_UP_ITEMS, Pass),
    (&[("a", 2), ("b", 1)], Violation),
    (&[("a", 1)], Violation),
    (&[("a", 1), ("b", 1), ("c", 1)], Violation),
    (&[], Violation),
];

#[test]
fn a_scan_of_the_restored_table_is_checked_for_every_kind_of_restore() {
    for (items, outcome) in SCAN_RESULTS {
        CallLog::restored().scan("copy", items).assert_outcome(outcome);
        CallLog::restored()
            .scan("copy", BACKED_UP_ITEMS)
            .backup("copy")
            .restore("copy", "third")
            .scan("third", items)
            .assert_outcome(outcome);
        let restore_request = json!({"SourceTableName": "t", "TargetTableName": "copy", "RestoreDateTime": 1_500});
        CallLog::new()
            .put("t", "a", 2)
            .call("RestoreTableToPointInTime", restore_request, json!({}))
            .scan("copy", items)
            .assert_outcome(outcome);
        let listed = json!([{"BackupArn": "system", "BackupType": "SYSTEM", "TableId": "1"}]);
        CallLog::new()
            .call("DeleteTable", json!({"TableName": "t"}), json!({"TableDescription": {"TableId": "1"}}))
            .call("ListBackups", json!({}), json!({"BackupSummaries": listed}))
            .restore("system", "t")
            .scan("t", items)
            .assert_outcome(outcome);
    }
}

#[test]
fn a_restore_passes_only_when_every_item_was_read() {
    CallLog::restored().assert_outcome(Unknown);
    CallLog::restored().get("a", 1).assert_outcome(Unknown);
    CallLog::restored().get("a", 2).assert_outcome(Violation);
    CallLog::restored().get("a", 1).get("b", 1).assert_outcome(Pass);
    CallLog::new().restore("older", "copy").scan("copy", BACKED_UP_ITEMS).assert_outcome(Unknown);
}

#[test]
fn writes_to_a_restored_table_are_not_mistaken_for_restored_content() {
    let changed = [("a", 7), ("b", 1)];
    CallLog::restored().put("copy", "a", 7).scan("copy", &changed).assert_outcome(Unknown);
    let statement = json!({"Statement": "UPDATE copy SET v = 7 WHERE pk = 'a'"});
    CallLog::restored().call("ExecuteStatement", statement, json!({})).scan("copy", &changed).assert_outcome(Unknown);
    for (value, outcome) in [(7, Pass), (1, Violation)] {
        CallLog::restored().scan("copy", BACKED_UP_ITEMS).put("copy", "a", 7).get("a", value).assert_outcome(outcome);
    }
}

#[test]
fn not_found_for_an_undeleted_backup_is_a_violation() {
    let not_found = "BackupNotFoundException";
    CallLog::new()
        .backup("t")
        .rejected_restore("t", not_found)
        // No other client can have deleted it, because it is still described.
        .call(
            "DescribeBackup",
            json!({"BackupArn": "t"}),
            json!({"BackupDescription": {"BackupDetails": {"BackupStatus": "AVAILABLE"}}}),
        )
        .assert_outcome(Violation);
    let restored_and_scanned = || {
        let mut log = CallLog::restored();
        log.scan("copy", BACKED_UP_ITEMS);
        log
    };
    restored_and_scanned().rejected_restore("t", "TableNotFoundException").assert_outcome(Violation);
    restored_and_scanned().rejected_restore("t", "TableAlreadyExistsException").assert_outcome(Pass);
    restored_and_scanned().rejected_restore("never-taken", not_found).assert_outcome(Pass);
    restored_and_scanned()
        .call("DeleteBackup", json!({"BackupArn": "t"}), json!({}))
        .rejected_restore("t", not_found)
        .assert_outcome(Pass);
}

#[test]
fn a_backup_whose_valid_restores_are_all_rejected_is_a_violation() {
    for error in ["ValidationException", "CorruptBackupException"] {
        let mut log = CallLog::with_second_backup();
        log.rejected_restore("copy", "BackupInUseException").rejected_restore("copy", error).assert_outcome(Violation);
        log.restore("copy", "third").scan("third", BACKED_UP_ITEMS).assert_outcome(Pass);
    }
}

#[test]
fn a_rejection_that_the_request_or_the_caller_may_explain_is_unknown() {
    for error in
        ["AccessDeniedException", "ExpiredTokenException", "ThrottlingException", "BackupInUseException", "403"]
    {
        CallLog::with_second_backup().rejected_restore("copy", error).assert_outcome(Unknown);
    }
    for input in [
        json!({"BackupArn": "copy", "TargetTableName": "no spaces"}),
        json!({"BackupArn": "copy", "TargetTableName": "copy"}),
        json!({"BackupArn": "copy", "TargetTableName": "other", "BillingModeOverride": "PROVISIONED"}),
    ] {
        CallLog::with_second_backup().rejected_request(input, "ValidationException").assert_outcome(Unknown);
    }
    let assert_outcome_after_deletion = |error, outcome| {
        CallLog::with_second_backup()
            .call("DeleteBackup", json!({"BackupArn": "copy"}), json!({}))
            .rejected_restore("copy", error)
            .assert_outcome(outcome)
    };
    assert_outcome_after_deletion("ValidationException", Unknown);
    assert_outcome_after_deletion("BackupNotFoundException", Pass);
}

#[test]
fn an_internal_error_of_a_restore_is_a_violation_only_when_it_repeats() {
    let with_failed_restores = |times| {
        let mut log = CallLog::with_second_backup();
        for _ in 0..times {
            log.rejected_restore("copy", "InternalServerError");
        }
        log
    };
    with_failed_restores(2).assert_outcome(Unknown);
    with_failed_restores(3).assert_outcome(Violation);
    with_failed_restores(3).rejected_restore("copy", "TableInUseException").assert_outcome(Unknown);
    with_failed_restores(3).restore("copy", "third").scan("third", BACKED_UP_ITEMS).assert_outcome(Pass);
    let mut log = with_failed_restores(3);
    log.0.line(1, json!({"fault": {"at_us": 1_000, "kind": "restarted"}}));
    assert_eq!(log.0.judge("dynamodb").violations, []);
}

#[test]
fn a_duplicate_item_in_a_page_or_a_backup_is_a_violation() {
    let mut log = CallLog::restored();
    log.scan("copy", &[("a", 1), ("b", 1), ("a", 1)]);
    let summary = &log.0.violations("dynamodb")[0];
    assert!(summary.contains(r#"twice. copy {"pk":{"S":"a"}}"#), "{summary}");
    let mut log = CallLog::new();
    log.0.backup(2_000_000, &[item("a", 1), item("b", 1), item("b", 1)]);
    log.assert_outcome(Violation);
    CallLog::restored().scan("copy", BACKED_UP_ITEMS).scan("copy", BACKED_UP_ITEMS).assert_outcome(Pass);
}

#[test]
fn a_duplicate_item_across_pages_is_a_violation_unless_it_was_rewritten() {
    let scan = || json!({"TableName": "copy"});
    let first_page = || json!({"Items": [item("a", 1)], "LastEvaluatedKey": key("a")});
    let last_page = |keys: &[&str]| json!({"Items": keys.iter().map(|key| item(key, 1)).collect::<Vec<_>>()});
    let after_first_page = || {
        let mut log = CallLog::restored();
        log.page("Scan", scan(), None, first_page());
        log
    };
    after_first_page().page("Scan", scan(), Some("a"), last_page(&["a", "b"])).assert_outcome(Violation);
    after_first_page()
        .put("copy", "a", 1)
        .page("Scan", scan(), Some("a"), last_page(&["b", "a"]))
        .assert_outcome(Unknown);
    // Every page is requested twice, as by a client that retries.
    after_first_page()
        .page("Scan", scan(), None, first_page())
        .page("Scan", scan(), Some("a"), last_page(&["b"]))
        .page("Scan", scan(), Some("a"), last_page(&["b"]))
        .assert_outcome(Pass);
}

#[test]
fn a_query_that_pages_backwards_may_return_an_item_again() {
    let row = |sort: &str| json!({"pk": {"S": "a"}, "sk": {"S": sort}});
    let mut log = CallLog::new();
    log.0.line(0, json!({"table": {
            "name": "sorted", "at_us": 0, "items": [row("1"), row("2"), row("3")],
            "key_schema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
            "attribute_definitions": [{"AttributeName": "pk", "AttributeType": "S"}, {"AttributeName": "sk", "AttributeType": "S"}],
        }}));
    let mut query = json!({"TableName": "sorted", "KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}});
    log.page("Query", query.clone(), None, json!({"Items": [row("1"), row("2")], "LastEvaluatedKey": row("2")}));
    query["ExclusiveStartKey"] = row("2");
    query["ScanIndexForward"] = json!(false);
    log.page("Query", query, None, json!({"Items": [row("1")]})).assert_outcome(Pass);
}

#[test]
fn an_index_may_hold_two_versions_of_an_item_but_no_entry_twice() {
    for (second_value, outcome) in [(2, Pass), (1, Violation)] {
        let input = json!({"TableName": "t", "IndexName": "by-value"});
        CallLog::new()
            .put("t", "a", 2)
            .call("Scan", input, json!({"Items": [item("a", 1), item("a", second_value)]}))
            .assert_outcome(outcome);
    }
}

#[test]
fn an_altered_item_is_reported_by_key_and_attribute() {
    let item_with_total =
        |number: &str| json!({"pk": {"S": "a"}, "pad": {"S": "x".repeat(200)}, "total": {"N": number}});
    let mut script = Script::new();
    script.call(1, 2, "PutItem", json!({"TableName": "t", "Item": item_with_total("9007199254740993")}), json!({}));
    script.backup(200_000, &[item_with_total("9007199254740992")]);
    let summary = &script.violations("dynamodb")[0];
    let expected_text = r#"attribute "total" is {"N":"9007199254740992"} instead of {"N":"9007199254740993"}"#;
    assert!(summary.contains(r#"{"pk":{"S":"a"}}"#) && summary.contains(expected_text), "{summary}");
}

#[test]
fn time_to_live_excuses_a_missing_item_only_once_it_is_enabled() {
    let ttl = json!({"TableName": "copy", "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "v"}});
    let partial = &[("a", 1)];
    CallLog::restored()
        .scan("copy", partial)
        .call("UpdateTimeToLive", ttl.clone(), json!({}))
        .assert_outcome(Violation);
    CallLog::restored().call("UpdateTimeToLive", ttl, json!({})).scan("copy", partial).assert_outcome(Unknown);
}

#[test]
fn a_parallel_scan_shows_the_content_of_a_restored_table() {
    let segment = |number| json!({"TableName": "copy", "Segment": number, "TotalSegments": 2});
    for (last_items, outcome) in [(json!([item("b", 1)]), Pass), (json!([]), Violation)] {
        CallLog::restored()
            .call("Scan", segment(0), json!({"Items": [item("a", 1)]}))
            .call("Scan", segment(1), json!({"Items": last_items}))
            .assert_outcome(outcome);
    }
}
