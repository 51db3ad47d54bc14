//! A store does not pass by withholding the data that the checker would judge.

use std::cell::Cell;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_checker::Contract;
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::Request;
use lookback_protocol::wire::backup::ListBackupsOutput;
use lookback_sim::system::{CallResult, Pace};
use lookback_sim::{
    Action, AdminStep, Lane, Plan, Profile, Report, RunContext, RunOptions, Specimen, Step, StepList, Steps, Store,
    System, run_on,
};
use lookback_traffic::AdminOperationKind::{
    self, Backup, DeleteTable, RecoveryOff, RecoveryOn, RestoreToLatest, RestoreToMillisecond,
};
use lookback_traffic::Traffic;

/// The specimen, except that some calls of one operation get a fixed result.
#[derive(Clone)]
struct Altered {
    operation: &'static str,
    /// The calls of the operation that are altered, numbered from 0.
    calls: std::ops::Range<u32>,
    /// Which requests of the operation count as such calls.
    applies: fn(&Request) -> bool,
    result: fn() -> CallResult,
}

fn always(operation: &'static str, result: fn() -> CallResult) -> Altered {
    Altered { operation, calls: 0..u32::MAX, applies: |_| true, result }
}

fn rejected(code: ErrorCode) -> CallResult {
    Some(Err(ServiceError::new(code, "")))
}

impl System for Altered {
    fn name(&self) -> &str {
        "an altered store"
    }

    fn contract(&self, profile: &Profile) -> Contract {
        Specimen.contract(profile)
    }

    fn pace(&self) -> Pace {
        Specimen.pace()
    }

    fn start(&self, context: &RunContext) -> Rc<dyn Store> {
        Rc::new(AlteredStore { inner: Specimen.start(context), altered: self.clone(), count: Cell::new(0) })
    }
}

struct AlteredStore {
    inner: Rc<dyn Store>,
    altered: Altered,
    count: Cell<u32>,
}

impl Store for AlteredStore {
    fn call(self: Rc<Self>, client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        if request.operation().name() == self.altered.operation
            && (self.altered.applies)(&request)
            && self.altered.calls.contains(&self.count.replace(self.count.get() + 1))
        {
            return Box::pin(std::future::ready((self.altered.result)()));
        }
        Rc::clone(&self.inner).call(client, request)
    }

    fn leave(&self, client: u32) {
        self.inner.leave(client);
    }

    fn fault(self: Rc<Self>, fault: lookback_sim::ScheduledFault) -> LocalBoxFuture<'static, ()> {
        Rc::clone(&self.inner).fault(fault)
    }

    fn settle(&self) {
        self.inner.settle();
    }

    fn stop(&self) {
        self.inner.stop();
    }

    fn object(self: Rc<Self>, name: String) -> LocalBoxFuture<'static, Option<Rc<[u8]>>> {
        Rc::clone(&self.inner).object(name)
    }
}

/// A plan without faults that runs these operations on one table. `RestoreToMillisecond` becomes an export.
fn plan(kinds: &[AdminOperationKind]) -> Plan {
    let profile = Profile::quick(1);
    let table = Traffic::new(1, &profile.load, "sim").names()[0].clone();
    let steps = kinds.iter().zip(1..).map(|(kind, number)| Step {
        at_us: number * 4_000_000,
        by: Lane::Deeds,
        doing: Action::Deed(AdminStep {
            kind: *kind,
            table: table.clone(),
            // This random number selects a full export, a second into the recovery window, that an incremental one
            // follows.
            draw: 1_000_002,
        }),
    });
    let steps = StepList { steps: steps.collect(), tables: vec![table], read_at_end: true };
    Plan { faults: Vec::new(), ..Plan::new(1, profile).with_steps(steps) }
}

fn run(system: &dyn System, plan: &Plan) -> Report {
    run_on(system, plan, RunOptions::default()).unwrap()
}

#[track_caller]
fn assert_good(report: &Report) {
    assert!(report.is_good(), "{:?} {:?} {:?}", report.broken, report.unfinished, report.verdict);
}

/// Asserts that the workload itself detected a violation whose description contains `text`.
#[track_caller]
fn assert_broken(report: &Report, text: &str) {
    let found = report.broken.iter().any(|it| it.promise.contains(text));
    assert!(found, "{text}: {:?}", report.broken);
}

#[test]
fn an_operation_that_always_fails_is_a_finding() {
    let plan = plan(&[RecoveryOn, Backup, RestoreToLatest, RestoreToMillisecond]);
    let correct = run(&Specimen, &plan);
    assert_good(&correct);
    assert_eq!(correct.stats.artefacts, 4);
    for (operation, text) in [
        ("CreateBackup", "a backup"),
        ("RestoreTableFromBackup", "a backup"),
        ("RestoreTableToPointInTime", "point-in-time"),
        ("ExportTableToPointInTime", "every export"),
        ("UpdateContinuousBackups", "enable point-in-time"),
        ("DeleteBackup", "delete a backup"),
        ("DeleteTable", "delete a restored table"),
    ] {
        assert_broken_unless_unsupported(always(operation, || None), &plan, text);
    }
}

/// Asserts that it is a finding if these calls time out or are rejected, unless they are rejected as unsupported.
#[track_caller]
fn assert_broken_unless_unsupported(mut system: Altered, plan: &Plan, text: &str) {
    system.result = || None;
    assert_broken(&run(&system, plan), text);
    system.result = || rejected(ErrorCode::ValidationException);
    assert_broken(&run(&system, plan), text);
    system.result = || rejected(ErrorCode::UnknownOperationException);
    assert_good(&run(&system, plan));
}

#[test]
fn a_table_that_cannot_be_deleted_is_a_finding() {
    let plan = plan(&[DeleteTable]);
    assert_good(&run(&Specimen, &plan));
    assert_broken_unless_unsupported(always("DeleteTable", || None), &plan, "delete a table");
}

#[test]
fn recovery_that_cannot_be_disabled_is_a_finding() {
    let system = Altered { calls: 1..u32::MAX, ..always("UpdateContinuousBackups", || None) };
    assert_broken_unless_unsupported(system, &plan(&[RecoveryOn, RecoveryOff]), "disable");
}

#[test]
fn time_to_live_that_cannot_be_enabled_is_a_finding() {
    let mut plan = plan(&[]);
    if let Steps::Listed(steps) = &mut plan.steps {
        steps.tables.push("sim-expiring".to_owned());
    }
    assert_good(&run(&Specimen, &plan));
    assert_broken_unless_unsupported(always("UpdateTimeToLive", || None), &plan, "time to live");
}

#[test]
fn full_exports_do_not_excuse_incremental_ones_that_always_fail() {
    let export = RestoreToMillisecond;
    let plan = plan(&[RecoveryOn, export, export, export]);
    let mut system = Altered {
        applies: |request| matches!(request, Request::ExportTableToPointInTime(it) if it.export_type.is_some()),
        ..always("ExportTableToPointInTime", || None)
    };
    assert_broken(&run(&system, &plan), "incremental");
    system.result = || rejected(ErrorCode::InternalServerError);
    assert_broken(&run(&system, &plan), "incremental");
    let failing_once = Altered { calls: 0..1, ..system.clone() };
    assert_good(&run(&failing_once, &plan));
    // DynamoDB rejects a period as short as this one.
    system.result = || rejected(ErrorCode::InvalidExportTimeException);
    assert_good(&run(&system, &plan));
}

#[test]
fn a_missing_table_explains_a_failure_only_if_it_may_be_missing() {
    for (operation, kind, text) in [
        ("CreateBackup", Backup, "a backup"),
        ("UpdateContinuousBackups", RecoveryOn, "enable"),
        ("DeleteTable", DeleteTable, "delete a table"),
    ] {
        let system = always(operation, || rejected(ErrorCode::TableNotFoundException));
        assert_broken(&run(&system, &plan(&[kind])), text);
    }
    let mut plan = plan(&[Backup, RecoveryOn, DeleteTable]);
    if let Steps::Listed(steps) = &mut plan.steps {
        steps.tables.clear();
    }
    assert_good(&run(&Specimen, &plan));
}

#[test]
fn a_client_operation_that_always_fails_is_a_finding() {
    let profile = Profile {
        load_us: 4_000_000,
        // Every fourth seed has no crashes.
        ..lookback_sim::plain::profile(4)
    };
    let plan = Plan::new(1, profile);
    let failing = always("PutItem", || rejected(ErrorCode::InternalServerError));
    assert_broken(&run(&failing, &plan), "every call");
    let recovering = Altered { calls: 0..3, ..failing };
    assert_good(&run(&recovering, &plan));
    let unsupported = always("PutItem", || rejected(ErrorCode::UnknownOperationException));
    assert_good(&run(&unsupported, &plan));
}

#[test]
fn failures_with_an_explanation_or_a_later_success_are_no_finding() {
    let failing = always("CreateBackup", || None);
    let mut with_faults = plan(&[Backup, Backup]);
    assert_good(&run(&Altered { calls: 0..1, ..failing.clone() }, &with_faults));
    with_faults.faults = Plan::new(1, Profile::quick(1)).faults;
    assert_good(&run(&failing, &with_faults));
    let recovery_off =
        always("RestoreTableToPointInTime", || rejected(ErrorCode::PointInTimeRecoveryUnavailableException));
    assert_good(&run(&recovery_off, &plan(&[RecoveryOn, RestoreToLatest])));
}

fn no_backups() -> CallResult {
    Some(Ok(ListBackupsOutput::default().into()))
}

#[test]
fn a_missing_system_backup_is_a_finding() {
    let plan = plan(&[RecoveryOn, DeleteTable]);
    let missing = always("ListBackups", no_backups);
    assert_broken(&run(&missing, &plan), "SYSTEM-BACKUP-001");
    let listed_late = Altered { calls: 0..5, ..missing };
    for report in [run(&Specimen, &plan), run(&listed_late, &plan)] {
        assert_good(&report);
        assert_eq!(report.stats.artefacts, 1);
    }
}

#[test]
fn a_system_backup_that_is_not_certainly_due_may_be_missing() {
    let missing = always("ListBackups", no_backups);
    assert_good(&run(&missing, &plan(&[RecoveryOn, RecoveryOff, DeleteTable])));
    let unsupported = always("ListBackups", || rejected(ErrorCode::UnknownOperationException));
    assert_good(&run(&unsupported, &plan(&[RecoveryOn, DeleteTable])));
}

#[test]
fn the_final_scan_is_retried_and_must_succeed() {
    let plan = plan(&[]);
    let unanswered = always("Scan", || None);
    let lost_table = always("Scan", || rejected(ErrorCode::ResourceNotFoundException));
    for system in [&unanswered, &lost_table] {
        let unfinished = run(system, &plan).unfinished;
        assert!(matches!(&unfinished[..], [it] if it.starts_with("the final scan")), "{unfinished:?}");
    }
    let retried = run(&Altered { calls: 0..2, ..unanswered }, &plan);
    assert_good(&retried);
    assert_eq!(retried.stats.calls, run(&Specimen, &plan).stats.calls + 2);
}
