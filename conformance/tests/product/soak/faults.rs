//! What only repeated recovery calls and restarts show.

use std::path::{Path, PathBuf};

use lookback_reference::Answer;
use lookback_traffic::AdminOperationKind;
use lookback_workload::{Options as SoakOptions, soak_with};
use serde_json::{Value, json};

use super::*;
use crate::hooks::modified_backend::{Call, response};

fn short_plan(deeds: AdminOperationKind) -> Plan {
    let mut plan = Plan { seconds: 15.0, clients: 1, ..plan(8) };
    plan.profile.deeds = vec![(deeds, 1)];
    plan.profile.deed_pause_us = (500_000, 1_000_000);
    plan
}

fn backend(answer: impl FnMut(Call<'_>) -> Answer + Send + 'static) -> Box<dyn Backend> {
    Box::new(ModifiedBackend::new(Service::new(Settings::default()), answer))
}

/// Runs a soak whose recovery calls get faults.
async fn record_with_faults(plan: &Plan, backend: Box<dyn Backend>) -> Recorded {
    let target: Arc<dyn Target> = Arc::new(in_process(backend));
    let options = SoakOptions::default();
    // The load bypasses the proxy, and so has no faults.
    let proxy = Proxy::start(&crate::closed_port::url(), 8).await.unwrap();
    let proxy = Some((target.clone(), &proxy));
    let (progress, never_stop) = (Progress::default(), std::future::pending());
    let recorded = soak_with(plan, &options, target, proxy, &progress, never_stop);
    recorded.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_is_accepted_twice_fails() {
    let mut accepted = BTreeMap::new();
    let accepts_again = move |call: Call<'_>| match call.input["TargetTableName"].as_str() {
        Some(name) => {
            let body = (accepted.entry(name.to_owned()))
                .or_insert_with(|| serde_json::from_slice::<Value>(&call.forward().body).unwrap());
            response(200, body)
        }
        None => call.forward(),
    };
    let plan = short_plan(AdminOperationKind::BackupTwice);
    let recorded = record_with_faults(&plan, backend(accepts_again)).await;
    let contract = Contract::builtin("dynamodb-exclusive").unwrap();
    let verdict = judge(&recorded.history, &contract, &Options::default());
    let clauses = BTreeSet::from_iter(verdict.violations.into_iter().flat_map(|it| it.clauses));
    assert_eq!(clauses, BTreeSet::from(["RESTORE-005".to_owned()]));
}

/// Whether the service is away, as it is for one request after each restart of [`restarting`].
fn is_away(call: &Call<'_>, file: &Path) -> bool {
    call.operation == "ListTables" && std::fs::remove_file(file.with_extension("away")).is_ok()
}

/// A plan whose restart creates the returned file.
fn restarting(folder: &tempfile::TempDir, deeds: AdminOperationKind) -> (Plan, PathBuf) {
    let file = folder.path().join("restarted");
    let restart = Some(format!("touch '{0}' '{0}.away'", file.display()));
    let mut plan = Plan { restart, ..short_plan(deeds) };
    // The command is a process, so the load cannot run in paused time. It has minutes for the few calls before the
    // first restart.
    plan.seconds = 150.0;
    plan.profile.pace.pause_us = (200_000, 1_000_000);
    plan.profile.pace.burst_per_mille = 0;
    plan.profile.deed_pause_us = (2_000_000, 4_000_000);
    (plan, file)
}

#[tokio::test]
async fn an_index_may_lag_after_a_restart_but_not_stay_empty() {
    for (wrong_count, is_violation) in [(3, false), (usize::MAX, true)] {
        let folder = tempfile::tempdir().unwrap();
        let (mut plan, file) = restarting(&folder, AdminOperationKind::RecoveryOn);
        plan.profile.mix.0.remove(&lookback_traffic::Family::Scan);
        let mut count = 0;
        let loses_entries = move |call: Call<'_>| {
            let is_global = call.input["IndexName"].is_string() && call.input["ConsistentRead"] == false;
            count += usize::from(call.operation == "Scan" && is_global);
            match call.operation == "Scan" && is_global && count <= wrong_count && file.exists() {
                true => response(200, &json!({ "Items": [], "Count": 0, "ScannedCount": 0 })),
                false if is_away(&call, &file) => response(503, &json!({})),
                false => call.forward(),
            }
        };
        let running = serve(ClockKind::Real, backend(loses_entries)).await;
        let recorded = record_over_http(&plan, &running).await;
        let kinds = Vec::from_iter(faults_of(&recorded).into_iter().map(|it| it.0));
        assert!(kinds.starts_with(&["restart-begun", "restarted"]), "{kinds:?}");
        let causes = Vec::from_iter(recorded.notes.causes.values().flatten());
        assert_eq!(causes, Vec::from_iter(is_violation.then_some("live table: index-entries")));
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
            true if has_restarted => response(400, &json!({ "__type": "x#ResourceNotFoundException" })),
            true => response(200, &json!({ "Table": { "TableStatus": "CREATING" } })),
            false if is_away(&call, &file) => response(503, &json!({})),
            false => call.forward(),
        }
    };
    let running = serve(ClockKind::Real, backend(forgets_restores)).await;
    let recorded = record_over_http(&plan, &running).await;
    assert!(recorded.notes.skipped.contains_key("a restart has ended a restore or an export"));
    assert_eq!(recorded.notes.oddities, BTreeMap::new());
    assert_passes(&verdict(&recorded));
}
