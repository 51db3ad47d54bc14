//! What only repeated recovery calls and restarts show.

use std::path::{Path, PathBuf};

use lookback_conformance::soak::{Options as SoakOptions, soak_with};
use lookback_reference::Answer;
use lookback_traffic::AdminOperationKind;
use serde_json::{Value, json};

use super::*;
use crate::hooks::modified_backend::{Call, response};

fn short_plan(deeds: AdminOperationKind) -> Plan {
    let mut plan = Plan {
        seconds: 15.0,
        clients: 1,
        ..plan(8)
    };
    plan.profile.deeds = vec![(deeds, 1)];
    plan.profile.deed_pause_us = (500_000, 1_000_000);
    plan
}

async fn record_on(
    plan: &Plan,
    (has_proxy, keeps_released_faults): (bool, bool),
    answer: impl FnMut(Call<'_>) -> Answer + Send + 'static,
) -> Recorded {
    let backend = ModifiedBackend::new(Service::new(Settings::default()), answer);
    let running = serve(ClockKind::Real, Box::new(backend)).await;
    let (target, mut options) = (endpoint(&running.url(), None).await, SoakOptions::default());
    options.keeps_released_faults = keeps_released_faults;
    // The load bypasses it, and so has no faults.
    let proxy = Proxy::start(&running.url(), 8).await.unwrap();
    let (proxy, progress) = (
        has_proxy.then(|| (target.clone(), &proxy)),
        Progress::default(),
    );
    let recorded = soak_with(
        plan,
        &options,
        target,
        proxy,
        &progress,
        std::future::pending(),
    );
    recorded.await.unwrap()
}

#[tokio::test]
async fn a_restore_that_is_accepted_twice_fails_unless_the_run_has_expectations() {
    for keeps_released_faults in [false, true] {
        let mut accepted = BTreeMap::new();
        let accepts_again = move |call: Call<'_>| match call.input["TargetTableName"].as_str() {
            Some(name) => {
                let body = (accepted.entry(name.to_owned())).or_insert_with(|| {
                    serde_json::from_slice::<Value>(&call.forward().body).unwrap()
                });
                response(200, body)
            }
            None => call.forward(),
        };
        let plan = short_plan(AdminOperationKind::BackupTwice);
        let recorded = record_on(&plan, (true, keeps_released_faults), accepts_again).await;
        let contract = Contract::builtin("dynamodb-exclusive").unwrap();
        let verdict = judge(&recorded.history, &contract, &Options::default());
        let clauses = BTreeSet::from_iter(verdict.violations.into_iter().flat_map(|it| it.clauses));
        assert_eq!(
            clauses,
            BTreeSet::from_iter((!keeps_released_faults).then(|| "RESTORE-005".to_owned()))
        );
    }
}

/// Whether the service is away, as it is for one request after each restart of [`restarting`].
fn is_away(call: &Call<'_>, file: &Path) -> bool {
    call.operation == "ListTables" && std::fs::remove_file(file.with_extension("away")).is_ok()
}

/// A plan whose restart creates the returned file.
fn restarting(folder: &tempfile::TempDir, deeds: AdminOperationKind) -> (Plan, PathBuf) {
    let file = folder.path().join("restarted");
    let restart = Some(format!("touch '{0}' '{0}.away'", file.display()));
    (
        Plan {
            restart,
            ..short_plan(deeds)
        },
        file,
    )
}

#[tokio::test]
async fn an_index_may_lag_after_a_restart_but_not_stay_empty() {
    for (wrong_count, is_violation) in [(3, false), (usize::MAX, true)] {
        let folder = tempfile::tempdir().unwrap();
        let (mut plan, file) = restarting(&folder, AdminOperationKind::RecoveryOn);
        plan.profile.mix.0.remove(&lookback_traffic::Family::Scan);
        let mut count = 0;
        let loses_entries = move |call: Call<'_>| {
            let is_global =
                call.input["IndexName"].is_string() && call.input["ConsistentRead"] == false;
            count += usize::from(call.operation == "Scan" && is_global);
            match call.operation == "Scan" && is_global && count <= wrong_count && file.exists() {
                true => response(200, &json!({ "Items": [], "Count": 0, "ScannedCount": 0 })),
                false if is_away(&call, &file) => response(503, &json!({})),
                false => call.forward(),
            }
        };
        let recorded = record_on(&plan, (false, false), loses_entries).await;
        let kinds = Vec::from_iter(faults_of(&recorded).into_iter().map(|it| it.0));
        assert!(
            kinds.starts_with(&["restart-begun", "restarted"]),
            "{kinds:?}"
        );
        let causes = Vec::from_iter(recorded.notes.causes.values().flatten());
        assert_eq!(
            causes,
            Vec::from_iter(is_violation.then_some("live table: index-entries"))
        );
        assert!(is_violation || verdict(&recorded).is_pass());
    }
}

#[tokio::test]
async fn a_restore_that_a_restart_has_interrupted_may_be_absent() {
    let folder = tempfile::tempdir().unwrap();
    let (plan, file) = restarting(&folder, AdminOperationKind::Backup);
    let mut interrupted = BTreeSet::new();
    let forgets_restores = move |call: Call<'_>| {
        let (name, has_restarted) = (|field: &str| call.input[field].to_string(), file.exists());
        if call.operation == "RestoreTableFromBackup" && !has_restarted {
            interrupted.insert(name("TargetTableName"));
        }
        match call.operation == "DescribeTable" && interrupted.contains(&name("TableName")) {
            true if has_restarted => {
                response(400, &json!({ "__type": "x#ResourceNotFoundException" }))
            }
            true => response(200, &json!({ "Table": { "TableStatus": "CREATING" } })),
            false if is_away(&call, &file) => response(503, &json!({})),
            false => call.forward(),
        }
    };
    let recorded = record_on(&plan, (false, false), forgets_restores).await;
    assert!(
        recorded
            .notes
            .skipped
            .contains_key("a restart has ended a restore or an export")
    );
    assert_eq!(recorded.notes.oddities, BTreeMap::new());
    assert_passes(&verdict(&recorded));
}
