//! Soak runs against the reference server, with and without injected defects. The server's clock is advanced
//! artificially, so minutes take seconds. What needs a certain load runs in this process, in paused time: a slow
//! machine sends fewer calls.

mod baseline;
mod clocks;
mod command;
mod defective;
mod expectations;
mod faults;
mod injected_defects;
mod outcome;
mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_checker::history::{Entry, Header, Stats, VERSION};
use lookback_checker::judge::{Options, judge};
use lookback_checker::{Contract, Verdict};
use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Target};
use lookback_in_process::model::Model;
use lookback_reference::{Buckets, Choices, Service, Settings};
use lookback_reference_server::server::backend::Backend;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use lookback_traffic::Profile;
use lookback_workload::faults::proxy::Proxy;
use lookback_workload::run::Progress;
use lookback_workload::{Plan, Recorded, soak};

use crate::hooks::modified_backend::ModifiedBackend;
use crate::hooks::modified_target::ModifiedTarget;
use crate::running_clock;

/// A 30-second run of four clients, with an admin operation every one to five seconds.
fn plan(seed: u64) -> Plan {
    let mut profile = Profile::steady();
    profile.deed_pause_us = (1_000_000, 5_000_000);
    Plan {
        seed,
        profile,
        clients: 4,
        seconds: 30.0,
        wait_s_max: 60.0,
        prefix: lookback_runner::run::Options::new().prefix,
        restart: None,
        header: Header { version: VERSION, ..Header::default() },
        file: None,
    }
}

/// Starts a local server for `backend`.
async fn serve(clock: ClockKind, backend: Box<dyn Backend>) -> Running {
    let config = Config { clock, ..Config::default() };
    Server::start_with(config, backend).await.unwrap()
}

/// The unmodified model with S3.
fn service(choices: Choices) -> Box<dyn Backend> {
    Box::new(Service::new(Settings { choices, ..Settings::default() }).with_buckets(Buckets::Served))
}

/// The model with one defect. It offers exports only if the defect concerns them.
fn with_defect(defect: defective::Defect) -> ModifiedBackend {
    let settings = Settings { choices: Choices::exact(), ..Settings::default() };
    use defective::Defect::{IonIgnored, IonTooLate, IonUnsupported, ManifestUnnamed, OldImagesLost};
    let buckets = match defect {
        IonIgnored | IonTooLate | IonUnsupported | ManifestUnnamed | OldImagesLost => Buckets::Served,
        _ => Buckets::Absent,
    };
    defective::backend(Service::new(settings).with_buckets(buckets), defect)
}

/// Connects a client to `url`. `clock_url` overrides the address at which it advances the server's clock.
async fn endpoint(url: &str, clock_url: Option<&str>) -> Arc<dyn Target> {
    let identities = Identities::default();
    Arc::new(Endpoint::connect(url, "reference", identities, clock_url).await.unwrap())
}

/// `backend` as a service in this process, for a test in paused time.
fn in_process(backend: Box<dyn Backend>) -> ModifiedTarget {
    running_clock::movable(Model::with(backend))
}

/// Runs the soak and returns its history and notes.
async fn record(plan: &Plan, target: ModifiedTarget) -> Recorded {
    let (progress, never_stop) = (Progress::default(), std::future::pending());
    let recorded = soak(plan, Arc::new(target), None, &progress, never_stop);
    recorded.await.unwrap()
}

/// Like [`record`], for a server.
async fn record_over_http(plan: &Plan, running: &Running) -> Recorded {
    let target = endpoint(&running.url(), None).await;
    record(plan, ModifiedTarget::new(target)).await
}

/// Checks the recorded history against DynamoDB's documented guarantees.
fn verdict(recorded: &Recorded) -> Verdict {
    let contract = Contract::builtin("dynamodb").unwrap();
    judge(&recorded.history, &contract, &Options::default())
}

/// The violations and undecided checks, one per line.
fn findings(verdict: &Verdict) -> String {
    let violations = verdict.violations.iter();
    let violations = violations.map(|violation| violation.witness.summary.clone());
    let unknowns = verdict.unknowns.iter().map(|unknown| format!("{unknown:?}"));
    violations.chain(unknowns).collect::<Vec<_>>().join("\n")
}

#[track_caller]
fn assert_passes(verdict: &Verdict) {
    assert!(verdict.is_pass(), "{}", findings(verdict));
    assert!(!verdict.rules.is_empty());
}

/// Whether any recorded request has this JSON member.
fn any_request_has(recorded: &Recorded, member: &str) -> bool {
    recorded.history.entries.iter().any(|entry| match entry {
        Entry::Call(call) => call.input.get().contains(&format!("\"{member}\":")),
        _ => false,
    })
}

async fn assert_reference_passes(choices: Choices) {
    let target = in_process(service(choices));
    // A backup may omit the writes of the last minute. Run longer, so that it must contain some.
    let mut plan = Plan { seconds: 75.0, ..plan(3) };
    plan.profile.pace.pause_us = (1_000, 1_000_000);
    let recorded = record(&plan, target).await;
    let stats = Stats::of(&recorded.history);
    for kind in ["on-demand-backup", "point-in-time-restore"] {
        assert!(stats.artefacts.contains_key(kind), "{kind}: {:?}", recorded.notes);
    }
    // No unsupported operation, no violation noticed during the run (such as a failed restore), and no table that
    // disappeared.
    assert_eq!(recorded.notes.lacks, BTreeSet::new());
    assert_eq!(recorded.notes.contradictions, BTreeMap::new());
    assert!(stats.ended && recorded.lost.is_empty());
    for member in ["AttributeUpdates", "Expected"] {
        assert!(any_request_has(&recorded, member), "no {member}");
    }
    let verdict = verdict(&recorded);
    assert_passes(&verdict);
}

#[tokio::test(start_paused = true)]
async fn the_reference_passes_with_instant_snapshots() {
    assert_reference_passes(Choices::exact()).await;
}

#[tokio::test(start_paused = true)]
async fn the_reference_passes_with_realistic_timing() {
    assert_reference_passes(Choices::typical()).await;
}

#[tokio::test(start_paused = true)]
async fn the_reference_passes_with_the_worst_legal_behaviour() {
    assert_reference_passes(Choices::adversarial(7)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_frozen_clock_is_advanced() {
    let running = serve(ClockKind::Manual, service(Choices::exact())).await;
    let plan = Plan { seconds: 20.0, ..plan(4) };
    let recorded = record_over_http(&plan, &running).await;
    let verdict = verdict(&recorded);
    assert_passes(&verdict);
    let stats = Stats::of(&recorded.history);
    // The total by which the run advanced the server's clock.
    assert!(stats.moved_us > 0);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_table_is_restored_from_its_system_backup() {
    use lookback_traffic::AdminOperationKind::{DeleteTable, RecoveryOn};
    let target = in_process(service(Choices::exact()));
    let mut plan = plan(5);
    plan.profile.deeds = vec![(RecoveryOn, 3), (DeleteTable, 2)];
    let recorded = record(&plan, target).await;
    let stats = Stats::of(&recorded.history);
    assert!(stats.artefacts.contains_key("system-backup"), "{:?}", recorded.notes);
    let verdict = verdict(&recorded);
    assert_passes(&verdict);
}

/// Covers clause EXPORT-FORMAT-017.
#[tokio::test(start_paused = true)]
async fn an_export_file_that_contradicts_its_manifest_is_a_violation() {
    let service = Service::new(Settings::default()).with_buckets(Buckets::Served);

    let mut plan = Plan { clients: 1, ..plan(3) };
    plan.profile.deeds = vec![(lookback_traffic::AdminOperationKind::RestoreToSecond, 1)];
    let mut target = in_process(Box::new(service));
    target.edit_download = |key, object| {
        if key.ends_with(".gz")
            && let Some(byte) = object.bytes.get_mut(9)
        {
            // The OS field of the gzip header: the checksum changes, the records do not.
            *byte ^= 1;
        }
    };
    let recorded = record(&plan, target).await;
    let findings: Vec<&String> = recorded.notes.contradictions.keys().collect();
    let expected =
        "the files of an export contradict each other: a data file's checksum or item count differs from the manifest";
    assert_eq!(findings, [expected]);
    let incomplete_reasons = recorded.notes.oddities.keys();
    assert!(incomplete_reasons.clone().all(|why| !why.contains("export")), "{incomplete_reasons:?}");
}

#[tokio::test(start_paused = true)]
async fn an_unimplemented_operation_is_noted_and_skipped() {
    let backend = with_defect(defective::Defect::NoBackups);
    let target = in_process(Box::new(backend));
    let mut plan = Plan { seconds: 20.0, ..plan(6) };
    plan.profile.deeds = vec![(lookback_traffic::AdminOperationKind::Backup, 1)];
    let recorded = record(&plan, target).await;
    assert_eq!(recorded.notes.lacks, ["CreateBackup".to_owned()].into());
    assert_eq!(Stats::of(&recorded.history).operations["CreateBackup"].answered, 0);
    assert_passes(&verdict(&recorded));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn faults_are_recorded_and_cause_no_violation() {
    let expected = ["answer-delayed", "answer-dropped", "delayed", "duplicated", "reset", "retried", "sent-twice"]
        .map(str::to_owned);
    // A fault is drawn for each call, and a busy machine makes fewer calls in the same time.
    let (mut kinds, mut seconds) = (BTreeSet::new(), 30.0);
    while kinds.len() < expected.len() && seconds < 4_000.0 {
        kinds.extend(faults_of_a_sound_run(seconds).await);
        seconds *= 2.0;
    }
    assert_eq!(kinds, expected.into());
}

/// Checks a run of this length under faults, and returns their kinds.
async fn faults_of_a_sound_run(seconds: f64) -> Vec<String> {
    let running = serve(ClockKind::Real, service(Choices::exact())).await;
    let url = running.url();
    // The proxy injects network faults; 8 is its random seed.
    let proxy = Proxy::start(&url, 8).await.unwrap();
    let clock = format!("{url}/_lookback/clock");
    let faulty_target = endpoint(&proxy.url(), Some(&clock)).await;
    let target = endpoint(&url, None).await;
    let never_stop = std::future::pending();
    let (plan, progress) = (Plan { seconds, ..plan(8) }, Progress::default());
    let recorded = soak(&plan, target, Some((faulty_target, &proxy)), &progress, never_stop);
    let recorded = recorded.await.unwrap();
    let mut faults_by_call: BTreeMap<u64, String> = BTreeMap::new();
    for entry in &recorded.history.entries {
        if let Entry::Fault(fault) = entry {
            faults_by_call.insert(fault.call.unwrap(), fault.kind.clone());
        }
    }
    for entry in &recorded.history.entries {
        let Entry::Return(returned) = entry else {
            continue;
        };
        let is_response_lost =
            faults_by_call.get(&returned.id).is_some_and(|kind| kind == "answer-dropped" || kind == "reset");
        // On a loaded machine, a call may time out without a fault.
        let timed_out = returned.uncertain.as_deref().is_some_and(|why| why.contains("no answer within"));
        assert!(timed_out || returned.uncertain.is_some() == is_response_lost, "{returned:?}");
    }
    // This contract also judges the responses to the copies of recovery calls.
    let contract = Contract::builtin("dynamodb-exclusive").unwrap();
    assert_passes(&judge(&recorded.history, &contract, &Options::default()));
    assert_passes(&verdict(&recorded));
    assert_eq!(recorded.notes.contradictions, BTreeMap::new());
    faults_by_call.into_values().collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_restart_is_recorded_and_makes_the_run_inconclusive() {
    let running = serve(ClockKind::Real, service(Choices::exact())).await;
    let plan = Plan { seconds: 10.0, restart: Some("exit 3".to_owned()), ..plan(9) };
    let recorded = record_over_http(&plan, &running).await;
    let failure = "`exit 3` exited with status 3";
    assert_eq!(faults_of(&recorded), [("restart-begun", None), ("restart-failed", Some(failure))]);
    let reasons = Vec::from_iter(recorded.notes.oddities.into_keys());
    assert_eq!(reasons, [format!("--restart-cmd failed: {failure}")]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_command_that_restarts_nothing_makes_the_run_inconclusive() {
    let running = serve(ClockKind::Real, service(Choices::exact())).await;
    let plan = Plan { seconds: 10.0, restart: Some("true".to_owned()), ..plan(9) };
    let recorded = record_over_http(&plan, &running).await;
    let failure = "`true` has ended, but the service was never away, so no restart took place";
    assert_eq!(faults_of(&recorded), [("restart-begun", None), ("restart-failed", Some(failure))]);
    assert_eq!(recorded.notes.oddities.len(), 1);
}

/// The kind and the note of each fault in the history.
fn faults_of(recorded: &Recorded) -> Vec<(&str, Option<&str>)> {
    let entries = recorded.history.entries.iter();
    let faults = entries.filter_map(|entry| match entry {
        Entry::Fault(fault) => Some((fault.kind.as_str(), fault.note.as_deref())),
        _ => None,
    });
    faults.collect()
}

/// Runs a soak whose only table has a local and a global index.
async fn record_with_indexes(defect: defective::Defect) -> Recorded {
    let target = in_process(Box::new(with_defect(defect)));
    let mut plan = plan(1);
    plan.profile.tables.retain(|table| table.local_index.is_some());
    (plan.clients, plan.seconds) = (1, 15.0);
    record(&plan, target).await
}

#[tokio::test(start_paused = true)]
async fn a_restore_without_the_indexes_is_a_violation() {
    let notes = record_with_indexes(defective::Defect::IndexesLost).await.notes;
    let mut violations = notes.contradictions.keys();
    assert!(violations.any(|it| it.contains("RESTORE-017")), "{notes:?}");
}

#[tokio::test(start_paused = true)]
async fn the_order_in_which_an_index_lists_its_keys_does_not_matter() {
    let recorded = record_with_indexes(defective::Defect::IndexKeysReversed).await;
    let has_indexes = |entry: &Entry| matches!(entry, Entry::Artefact(it) if it.indexes.len() == 2);
    assert!(recorded.history.entries.iter().any(has_indexes));
    assert_eq!(recorded.notes.contradictions, BTreeMap::new());
    assert_passes(&verdict(&recorded));
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_index_does_not_keep_its_table_from_being_judged() {
    let recorded = record_with_indexes(defective::Defect::IndexesUnreadable).await;
    let has_items = |entry: &Entry| matches!(entry, Entry::Artefact(it) if !it.items.is_empty());
    assert!(recorded.history.entries.iter().any(has_items));
    let mut left_out = recorded.notes.oddities.keys();
    assert!(left_out.any(|it| it == "Scan: ValidationException"));
}
