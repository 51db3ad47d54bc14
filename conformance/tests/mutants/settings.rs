//! Mutants for settings of tables (clauses `TAG-*`, `TTL-*` and `STREAM-*`).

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
            .handles(
                |model, call| match call.text("ResourceArn").split_once("/stream/") {
                    Some((table, _)) => model.forward(&call.with("ResourceArn", table)),
                    None => model.forward(&call),
                },
            ),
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
            .sets(
                "/TimeToLiveDescription",
                no_time_to_live["TimeToLiveDescription"].clone(),
            ),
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
                let request =
                    json!({ "TableName": call.table_name(), "StreamSpecification": disabled });
                model.call("UpdateTable", request);
            }),
    ]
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
            body.put(
                &pointer,
                model.remember_first(format!("{name} {member}"), reported),
            );
        }
    }
}
