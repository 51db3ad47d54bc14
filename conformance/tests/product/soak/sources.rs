//! A path is blamed only for what differs from its source too.

use std::collections::BTreeSet;

use lookback_checker::Contract;
use lookback_reference::{Buckets, Choices, Service, Settings};
use lookback_traffic::AdminOperationKind::{Backup, DeleteTable, RecoveryOn, RestoreToLatest};
use lookback_traffic::{Family, Mix};
use lookback_workload::Report;
use serde_json::{Value, json};

use super::expectations::{STEPS, status};
use super::{in_process, plan, record};
use crate::hooks::modified_backend::ModifiedBackend;

/// Changes a table's description, or a page of an index.
type Edit = fn(&mut Value);

/// The responses that are changed.
#[derive(Clone, Copy)]
enum Scope {
    All,
    AllButCreateTable,
    Copies,
}

/// Soaks a table with a local and a global index, on a service that edits some responses.
async fn run(scope: Scope, edit: Edit) -> Report {
    let model =
        Service::new(Settings { choices: Choices::exact(), ..Settings::default() }).with_buckets(Buckets::Absent);
    let mut copies = BTreeSet::new();
    let backend = ModifiedBackend::new(model, move |call| {
        let target = call.input["TargetTableName"].as_str();
        copies.extend(target.map(str::to_owned));
        let name = target.or(call.input["TableName"].as_str());
        let is_edited = match scope {
            Scope::All => true,
            Scope::AllButCreateTable => call.operation != "CreateTable",
            Scope::Copies => name.is_some_and(|it| copies.contains(it)),
        };
        let pointer = match call.operation {
            "DescribeTable" => Some("/Table"),
            "Scan" => call.input["IndexName"].is_string().then_some(""),
            _ => Some("/TableDescription"),
        };
        let mut answer = call.forward();
        let mut output: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        if let Some(part) = pointer.and_then(|it| output.pointer_mut(it))
            && is_edited
        {
            edit(part);
            answer.body = output.to_string().into_bytes();
        }
        answer
    });
    let target = in_process(Box::new(backend));
    let mut plan = plan(1);
    (plan.clients, plan.seconds) = (1, 15.0);
    plan.profile.tables.retain(|it| it.local_index.is_some());
    plan.profile.mix = Mix([(Family::Put, 1)].into());
    plan.profile.pace.pause_us = (50_000, 200_000);
    plan.profile.deeds = vec![(RecoveryOn, 20), (Backup, 20), (RestoreToLatest, 20), (DeleteTable, 1)];
    let recorded = record(&plan, target).await;
    let mut report = Report::judge(recorded, &Contract::dynamodb_exclusive(), STEPS);
    report.judge_remaining_paths(STEPS);
    report
}

fn only_key_attributes(table: &mut Value) {
    if let Some(Value::Array(definitions)) = table.get_mut("AttributeDefinitions") {
        definitions.retain(|it| it["AttributeName"] == "pk" || it["AttributeName"] == "sk");
    }
}

fn no_global_indexes(table: &mut Value) {
    if let Some(indexes) = table.get_mut("GlobalSecondaryIndexes") {
        *indexes = json!([]);
    }
}

fn no_indexes(table: &mut Value) {
    no_global_indexes(table);
    if let Some(indexes) = table.get_mut("LocalSecondaryIndexes") {
        *indexes = json!([]);
    }
}

fn wrong_capacity(table: &mut Value) {
    if let Some(units) = table.pointer_mut("/ProvisionedThroughput/ReadCapacityUnits") {
        *units = json!(77);
    }
}

fn no_entries(page: &mut Value) {
    if let Some(entries) = page.get_mut("Items") {
        *entries = json!([]);
    }
}

fn causes(texts: &[&str]) -> BTreeSet<String> {
    texts.iter().map(|it| it.to_string()).collect()
}

fn on_every_restore(kind: &str) -> BTreeSet<String> {
    let paths = ["on-demand-backup", "point-in-time-restore", "system-backup"];
    paths.iter().map(|path| format!("{path}: {kind}")).collect()
}

fn violated(report: &Report) -> BTreeSet<String> {
    let features = report.recorded.notes.lacks.iter();
    let features = features.map(|it| lookback_gate::causes::not_offered(it));
    &report.causes() - &features.collect()
}

#[tokio::test(start_paused = true)]
async fn a_defect_is_that_of_the_live_table_if_that_has_it_too() {
    const DESCRIPTION: &str = "control plane: TABLE-001";
    let entries = on_every_restore("index-entries");
    let defects: [(Edit, &[&str], _); 5] = [
        (
            only_key_attributes,
            &[DESCRIPTION, "DescribeTable: wrong AttributeDefinitions"],
            &entries | &causes(&["control plane: RESTORE-007"]),
        ),
        (
            no_global_indexes,
            &[DESCRIPTION, "DescribeTable: wrong GlobalSecondaryIndexes"],
            &on_every_restore("wrong GlobalSecondaryIndexes") | &causes(&["control plane: RESTORE-002"]),
        ),
        (wrong_capacity, &[DESCRIPTION], causes(&["control plane: RESTORE-002"])),
        (
            no_indexes,
            &[DESCRIPTION, "DescribeTable: wrong LocalSecondaryIndexes"],
            &on_every_restore("wrong LocalSecondaryIndexes") | &causes(&["control plane: RESTORE-002"]),
        ),
        (no_entries, &["live table: index-entries"], entries),
    ];
    for (edit, of_source, of_copies) in defects {
        assert_eq!(violated(&run(Scope::Copies, edit).await), of_copies);
        let report = run(Scope::All, edit).await;
        assert_eq!(violated(&report), causes(of_source));
    }
    // The known defect of one path does not excuse a new one of the live table.
    let report = run(Scope::All, no_entries).await;
    let features = &report.causes() - &violated(&report);
    let known = causes(&["on-demand-backup: index-entries"]);
    assert_eq!(status(report, &(&known | &features)), 1);
}

#[tokio::test(start_paused = true)]
async fn the_first_operation_that_shows_a_wrong_member_is_named() {
    for (scope, operation) in
        [(Scope::All, "CreateTable"), (Scope::AllButCreateTable, "DescribeTable"), (Scope::Copies, "RestoreTable")]
    {
        let violations = run(scope, wrong_capacity).await.verdict.violations;
        let summaries = Vec::from_iter(violations.iter().map(|it| &it.witness.summary));
        assert!(matches!(summaries[..], [it] if it.starts_with(operation)), "{summaries:?}");
    }
}
