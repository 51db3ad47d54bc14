//! Mutants for settings that a restore drops (clauses `POLICY-*`, `KINESIS-*`, `INSIGHTS-*`, RESTORED-SETTINGS-015 and
//! -021).

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("a-policy-is-never-deleted", "POLICY-001")
            .does("DeleteResourcePolicy succeeds and the policy is still returned.")
            .on("GetResourcePolicy")
            .replays_last_success("ResourceArn"),
        mutant("policy-revisions-are-not-compared", "POLICY-002")
            .does("PutResourcePolicy ignores ExpectedRevisionId.")
            .on("PutResourcePolicy")
            .ignores("ExpectedRevisionId"),
        mutant("a-policy-may-have-any-size", "POLICY-003")
            .does("An oversized policy is accepted.")
            .on_error("Maximum policy size")
            .returns(json!({ "RevisionId": "1" })),
        mutant("a-policy-is-returned-as-sent", "POLICY-004").does("A policy is stored as text.").edits_response(
            |model, call, body| {
                if call.is("PutResourcePolicy") {
                    model.remember("policy", call.text("Policy"));
                } else if call.is("GetResourcePolicy") {
                    body.put("/Policy", model.recall("policy"));
                }
            },
        ),
        mutant("kinesis-destinations-are-forgotten", "KINESIS-001")
            .does("The list of destinations is always empty.")
            .sets_each("KinesisDataStreamDestinations", json!([])),
        mutant("any-kinesis-stream-can-be-disabled", "KINESIS-001")
            .does("Disabling a stream that was never enabled succeeds.")
            .on("DisableKinesisStreamingDestination")
            .returns(json!({ "DestinationStatus": "DISABLING" })),
        mutant("insights-cannot-be-disabled", "INSIGHTS-001").does("DISABLE acts as ENABLE.").treats_as(
            "ContributorInsightsAction",
            "DISABLE",
            "ENABLE",
        ),
        mutant("insights-ignore-index-name", "INSIGHTS-002").does("IndexName is ignored.").ignores("IndexName"),
        mutant("a-policy-outlives-its-table", "RESTORED-SETTINGS-015")
            .does(
                "Policies are stored by ARN, so a table restored under its old name inherits the \
                 old policy.",
            )
            .on("GetResourcePolicy")
            .replays_last_success("ResourceArn"),
        mutant("kinesis-destinations-are-restored", "RESTORED-SETTINGS-021")
            .does("A table restored to a time has the destinations of its source.")
            .on("DescribeKinesisStreamingDestination")
            .handles(|model, call| match model.restore_request(call.table_name())["SourceTableName"].as_str() {
                Some(source) => model.forward(&call.with("TableName", source)),
                None => model.forward(&call),
            }),
        mutant("insights-are-restored", "RESTORED-SETTINGS-021")
            .does("A table restored from a backup has contributor insights.")
            .on_restored_tables()
            .sets_each("ContributorInsightsStatus", "ENABLED"),
    ]
}
