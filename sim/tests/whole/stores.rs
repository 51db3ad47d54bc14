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
    Action, AdminStep, Lane, Plan, Profile, Report, RunContext, RunOptions, Specimen, Step,
    StepList, Store, System, run_on,
};
use lookback_traffic::AdminOperationKind::{
    self, Backup, DeleteTable, RecoveryOff, RecoveryOn, RestoreToLatest, RestoreToMillisecond,
};
use lookback_traffic::Traffic;

/// The built-in store, except that some calls of one operation get a fixed result.
#[derive(Clone)]
struct Altered {
    operation: &'static str,
    /// The calls of the operation that are altered, numbered from 0.
    calls: std::ops::Range<u32>,
    result: fn() -> CallResult,
}

fn always(operation: &'static str, result: fn() -> CallResult) -> Altered {
    Altered {
        operation,
        calls: 0..u32::MAX,
        result,
    }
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
        Rc::new(AlteredStore {
            inner: Specimen.start(context),
            altered: self.clone(),
            count: Cell::new(0),
        })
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
            && self
                .altered
                .calls
                .contains(&self.count.replace(self.count.get() + 1))
        {
            return Box::pin(std::future::ready((self.altered.result)()));
        }
        Rc::clone(&self.inner).call(client, request)
    }

    fn leave(&self, client: u32) {
        self.inner.leave(client);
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
            draw: 0,
        }),
    });
    let steps = StepList {
        steps: steps.collect(),
        tables: vec![table],
        read_at_end: true,
    };
    Plan {
        faults: Vec::new(),
        ..Plan::new(1, profile).with_steps(steps)
    }
}

fn run(system: &dyn System, plan: &Plan) -> Report {
    run_on(system, plan, RunOptions::default()).unwrap()
}

#[track_caller]
fn assert_good(report: &Report) {
    assert!(
        report.is_good(),
        "{:?} {:?} {:?}",
        report.broken,
        report.unfinished,
        report.verdict
    );
}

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
    assert_eq!(correct.stats.artefacts, 3);
    for (operation, text) in [
        ("CreateBackup", "a backup"),
        ("RestoreTableFromBackup", "a backup"),
        ("RestoreTableToPointInTime", "point-in-time"),
        ("ExportTableToPointInTime", "export"),
    ] {
        assert_broken(&run(&always(operation, || None), &plan), text);
        let rejecting = always(operation, || rejected(ErrorCode::ValidationException));
        assert_broken(&run(&rejecting, &plan), text);
        let unsupported = always(operation, || rejected(ErrorCode::UnknownOperationException));
        assert_good(&run(&unsupported, &plan));
    }
}

#[test]
fn failures_with_an_explanation_or_a_later_success_are_no_finding() {
    let failing = always("CreateBackup", || None);
    let mut with_faults = plan(&[Backup, Backup]);
    assert_good(&run(
        &Altered {
            calls: 0..1,
            ..failing.clone()
        },
        &with_faults,
    ));
    with_faults.faults = Plan::new(1, Profile::quick(1)).faults;
    assert_good(&run(&failing, &with_faults));
    let recovery_off = always("RestoreTableToPointInTime", || {
        rejected(ErrorCode::PointInTimeRecoveryUnavailableException)
    });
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
    let listed_late = Altered {
        calls: 0..5,
        ..missing
    };
    for report in [run(&Specimen, &plan), run(&listed_late, &plan)] {
        assert_good(&report);
        assert_eq!(report.stats.artefacts, 1);
    }
}

#[test]
fn a_system_backup_that_is_not_certainly_due_may_be_missing() {
    let missing = always("ListBackups", no_backups);
    assert_good(&run(
        &missing,
        &plan(&[RecoveryOn, RecoveryOff, DeleteTable]),
    ));
    let unsupported = always("ListBackups", || {
        rejected(ErrorCode::UnknownOperationException)
    });
    assert_good(&run(&unsupported, &plan(&[RecoveryOn, DeleteTable])));
}

#[test]
fn the_final_scan_is_retried_and_must_succeed() {
    let plan = plan(&[]);
    let unanswered = always("Scan", || None);
    let lost_table = always("Scan", || rejected(ErrorCode::ResourceNotFoundException));
    for system in [&unanswered, &lost_table] {
        let unfinished = run(system, &plan).unfinished;
        assert!(
            matches!(&unfinished[..], [it] if it.starts_with("the final scan")),
            "{unfinished:?}"
        );
    }
    let retried = run(
        &Altered {
            calls: 0..2,
            ..unanswered
        },
        &plan,
    );
    assert_good(&retried);
    assert_eq!(retried.stats.calls, run(&Specimen, &plan).stats.calls + 2);
}
