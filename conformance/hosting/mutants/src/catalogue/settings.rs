//! Mutants for settings of tables (clauses `TAG-*`, `TTL-*` and `STREAM-*`).

use super::content::is_expired;
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    let no_time_to_live = json!({ "TimeToLiveDescription": { "TimeToLiveStatus": "DISABLED" } });
    vec![
        mutant("untagging-does-nothing", "TAG-001")
            .does("UntagResource succeeds but removes no tags.")
            .on("UntagResource")
            .returns(Value::Null),
        mutant("streams-have-the-tags-of-their-tables", "TAG-001")
            .does("Tag operations treat a stream's ARN as its table's.")
            .handles(|model, call| match call.text("ResourceArn").split_once("/stream/") {
                Some((table, _)) => model.forward(&call.with("ResourceArn", table)),
                None => model.forward(&call),
            }),
        mutant("tags-at-creation-are-forgotten", "TAG-001")
            .does("Tags given to CreateTable are ignored.")
            .on("CreateTable")
            .ignores("Tags"),
        mutant("aws-tags-are-accepted", "TAG-002")
            .does("Keys may begin with aws:.")
            .with_members("Tags")
            .edits_request(|body| {
                body.retain("/Tags", |tag| !tag.text("/Key").starts_with("aws:"));
                if body["Tags"] == json!([]) {
                    body["Tags"] = json!([{ "Key": "other", "Value": "x" }]);
                }
            }),
        mutant("any-number-of-tags", "TAG-002")
            .does("A resource may have more than fifty tags.")
            .on("TagResource")
            .on_error("Number of Tags")
            .returns(Value::Null),
        mutant("deleting-table-accepts-tags", "TAG-005")
            .does("TagResource succeeds on a table that is DELETING.")
            .on("TagResource")
            .on_error("Table is being deleted")
            .returns(Value::Null),
        mutant("empty-list-of-tags-is-accepted", "TAG-006")
            .does("TagResource succeeds without a tag.")
            .on("TagResource")
            .on_error("Atleast one Tag")
            .returns(Value::Null),
        mutant("deleting-table-rejects-time-to-live", "TTL-009")
            .does("UpdateTimeToLive is rejected for a table that is DELETING.")
            .on("UpdateTimeToLive")
            .while_table("TableName", "DELETING")
            .rejects("ResourceInUseException"),
        mutant("tags-survive-re-creation", "TAG-003")
            .does("A recreated table inherits the tags of its predecessor.")
            .on("CreateTable DeleteTable")
            .handles(|model, call| {
                let name = call.table_name();
                if call.is("DeleteTable") {
                    let arn = model.describe_table(name)["TableArn"].take();
                    let tags = model.call("ListTagsOfResource", json!({ "ResourceArn": arn }));
                    model.remember(name, tags.body["Tags"].clone());
                } else if model.memory.contains_key(name) {
                    let tags = model.recall(name);
                    return model.forward(&call.with("Tags", tags));
                }
                model.forward(&call)
            }),
        mutant("time-to-live-is-not-echoed", "TTL-001")
            .does("UpdateTimeToLive answers {}.")
            .hides("/TimeToLiveSpecification"),
        mutant("time-to-live-is-not-described", "TTL-001")
            .does("DescribeTimeToLive says DISABLED whatever was set.")
            .on("DescribeTimeToLive")
            .sets("/TimeToLiveDescription", no_time_to_live["TimeToLiveDescription"].clone()),
        mutant("disabled-time-to-live-has-an-attribute", "TTL-002")
            .does("A disabled time to live still names its attribute.")
            .edits_response(|_, _, body| {
                if body.text("/TimeToLiveDescription/TimeToLiveStatus") == "DISABLED" {
                    body.put("/TimeToLiveDescription/AttributeName", "expires");
                }
            }),
        mutant("time-to-live-may-be-set-twice", "TTL-003")
            .does("Enabling TTL succeeds when it is already enabled.")
            .on("UpdateTimeToLive")
            .on_error("already")
            .handles(|_, call| time_to_live_response(&call)),
        mutant("time-to-live-may-change-at-any-time", "TTL-004")
            .does("A second change soon after the first succeeds.")
            .on("UpdateTimeToLive")
            .on_error("ValidationException")
            .handles(|_, call| time_to_live_response(&call)),
        mutant("expiry-outlasts-its-disabling", "TTL-001")
            .does("Items go on expiring after time to live was disabled.")
            .handles(|model, call| reap(model, &call, Overlooked::Disabling)),
        mutant("renewed-item-expires", "TTL-006")
            .does("An item is deleted at the first expiry time that it had.")
            .handles(|model, call| reap(model, &call, Overlooked::Renewal)),
        mutant("former-attribute-expires-items", "TTL-005")
            .does("The attribute that time to live had first goes on expiring items.")
            .handles(|model, call| reap(model, &call, Overlooked::Change)),
        mutant("successor-inherits-the-reaper", "TABLE-004")
            .does("The items of a re-created table expire by the attribute of the deleted one.")
            .handles(|model, call| reap(model, &call, Overlooked::Deletion)),
        mutant("namesake-shares-the-reaper", "TABLE-004")
            .does("Time to live also deletes the items of the table of that name in another region.")
            .handles(|model, call| reap(model, &call, Overlooked::Region)),
        mutant("class-changes-count-for-ever", "TABLE-020")
            .does("A table name can change its class only twice, however much time passes.")
            .on("UpdateTable")
            .with_members("TableClass")
            .handles(|model, call| {
                if model.recall(call.table_name()).list("").len() >= 2 {
                    return Reply::error("LimitExceededException", "Only 2 updates of the TableClass");
                }
                let reply = model.forward(&call);
                if reply.is_ok() {
                    model.append_remembered(call.table_name(), json!(true));
                }
                reply
            }),
        mutant("describe-ttl-succeeds-on-creating-table", "TTL-008")
            .does("DescribeTimeToLive answers also for a table that is CREATING.")
            .on("DescribeTimeToLive")
            .on_error("ValidationException")
            .returns(no_time_to_live),
        mutant("stream-view-type-always-new-image", "STREAM-002")
            .does("The view type of a stream is NEW_IMAGE, whatever was asked.")
            .sets_each("StreamViewType", "NEW_IMAGE"),
        mutant("re-enabled-stream-reuses-arn", "STREAM-003")
            .does("A stream that is switched on again has the ARN it had.")
            .edits_response(|model, _, body| {
                keep_first_value(model, body, "LatestStreamArn");
                keep_first_value(model, body, "LatestStreamLabel");
            }),
        mutant("a-backup-switches-the-stream-off", "STREAM-004")
            .does("CreateBackup disables the table's stream.")
            .on("CreateBackup")
            .edits_response(|model, call, _| {
                let disabled = json!({ "StreamEnabled": false });
                let request = json!({ "TableName": call.table_name(), "StreamSpecification": disabled });
                model.call("UpdateTable", request);
            }),
    ]
}

/// What a wrong deletion of expired items does not take note of.
#[derive(Clone, Copy, PartialEq)]
enum Overlooked {
    Disabling,
    Renewal,
    Change,
    Deletion,
    Region,
}

/// Deletes expired items before each read, in addition to the model's own deletions.
fn reap(model: &mut Model, call: &Call, overlooked: Overlooked) -> Reply {
    let table = call.table_name();
    let name = match overlooked {
        Overlooked::Region => table.to_owned(),
        _ => format!("{} {table}", model.caller().region),
    };
    let (first_name, ttl) = (format!("first {name}"), &call.body["TimeToLiveSpecification"]);
    if ttl["Enabled"] == true {
        let first = model.remember_first(&first_name, ttl["AttributeName"].clone());
        let keeps_first = overlooked == Overlooked::Change;
        model.remember(&name, if keeps_first { first } else { ttl["AttributeName"].clone() });
    } else if ttl["Enabled"] == false && overlooked != Overlooked::Disabling
        || call.is("DeleteTable") && overlooked != Overlooked::Deletion
    {
        model.memory.remove(&name);
    }
    let attribute = model.recall(&name);
    if let Some(attribute) = attribute.as_str().filter(|_| call.is("Scan GetItem UpdateItem")) {
        for item in model.items(table) {
            let first = model.remember_first(format!("{name} {}", item["pk"]), item.clone());
            let seen = if overlooked == Overlooked::Renewal { &first } else { &item };
            // Only what the model would have deleted too: two days late at most, and nothing ancient.
            let is_due = |days: f64| is_expired(seen, attribute, model.now_s() - days * 86_400.0);
            if is_due(2.0) && !is_due(1_800.0) {
                model.call("DeleteItem", json!({ "TableName": table, "Key": { "pk": item["pk"] } }));
            }
        }
    }
    model.forward(call)
}

/// A successful response to UpdateTimeToLive.
pub fn time_to_live_response(call: &Call) -> Reply {
    Reply::ok(json!({ "TimeToLiveSpecification": call.body["TimeToLiveSpecification"] }))
}

/// Overwrites `member` in the table description in `body` with the first value ever reported for a table of that name.
pub fn keep_first_value(model: &mut Model, body: &mut Value, member: &str) {
    for table in ["/Table", "/TableDescription"] {
        let pointer = format!("{table}/{member}");
        let name = body.text(&format!("{table}/TableName")).to_owned();
        if let Some(reported) = body.pointer(&pointer).cloned() {
            body.put(&pointer, model.remember_first(format!("{name} {member}"), reported));
        }
    }
}
