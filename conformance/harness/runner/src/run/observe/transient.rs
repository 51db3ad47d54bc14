//! Checks that a transient status still held before a step that relies on it is failed.
//!
//! For example, a case expects DeleteTable to be rejected while the table is CREATING. If the call succeeds, the table
//! may simply have become ACTIVE first.
//!
//! No minimum duration is promised for CREATING, UPDATING, DELETING or IN_PROGRESS, so a slow network can deliver a
//! request after the status has ended. The proof is a DescribeTable or DescribeImport response that still shows the
//! status after the mismatch. Where the request itself may have ended the status, the proof is a control experiment:
//! another [`attempt`](crate::run::schedule::attempt) at the case, which omits the request and measures how long the
//! status lasts.

use lookback_case_format::case::{CallStep, Expectation};
use lookback_case_format::program::{Action, flattened};
use lookback_client::Operation::{
    self, CreateTable, DeleteTable, DescribeBackup, DescribeImport, DescribeTable, ImportTable, ListBackups,
    RestoreTableFromBackup, RestoreTableToPointInTime, UpdateTable,
};
use lookback_client::Request;
use lookback_findings::finding::Finding;
use lookback_findings::json::Json;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};

use super::session::Session;
use crate::run::Answer;

/// In a control attempt, the status has to last this many times the interval from its start to the response of the
/// omitted request.
const DURATION_MARGIN: f64 = 4.0;

/// The transient status that an operation triggers.
fn status_after(operation: Operation) -> Option<&'static str> {
    match operation {
        CreateTable | RestoreTableFromBackup | RestoreTableToPointInTime => Some("CREATING"),
        UpdateTable => Some("UPDATING"),
        DeleteTable => Some("DELETING"),
        ImportTable => Some("IN_PROGRESS"),
        _ => None,
    }
}

/// A temporary status, such as CREATING, that a call of the case has caused.
#[derive(Clone, Debug)]
pub struct TransientStatus {
    status: &'static str,
    table: String,
    /// The name of the index, where the status is that of a new index.
    index: Option<String>,
    /// The request whose response shows the status.
    describe: Request,
    /// The target's time just before the call that triggered the status.
    triggered_at_s: f64,
    /// Whether the response to the triggering call showed the status.
    was_reported: bool,
    /// Whether a step has asserted the status, which makes it part of the behaviour under test.
    is_asserted_by_case: bool,
}

/// How a further attempt treats a step whose request may itself have ended the status.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub enum DurationCheck {
    /// Omits the request of the step at `path`, and checks that the status lasts for `lasts_s` seconds.
    Control { path: Vec<usize>, lasts_s: f64 },
    /// Sends the request, knowing from a control attempt that the status lasts for `lasts_s` seconds.
    Measured { lasts_s: f64 },
}

/// Whether the expected JSON of a step (`pattern`) requires this status, and allows no other.
fn requires_status(pattern: &Value, status: &str) -> bool {
    match pattern {
        Value::String(text) => text == status,
        Value::Array(patterns) => patterns.iter().any(|pattern| requires_status(pattern, status)),
        Value::Object(fields) => fields.iter().any(|(name, pattern)| {
            !matches!(name.as_str(), "$one_of" | "$not" | "$lacks") && requires_status(pattern, status)
        }),
        _ => false,
    }
}

/// Removes the differences that only say that a backup has become AVAILABLE, which it may at any time after
/// CreateBackup.
pub fn ignoring_backup_progress(operation: Operation, mut differences: Vec<Finding>) -> Vec<Finding> {
    if matches!(operation, ListBackups | DescribeBackup) {
        differences.retain(|it| {
            !(it.pointer().is_some_and(|it| it.ends_with("/BackupStatus"))
                && it.wanted.is_string("CREATING")
                && it.got.string().is_some_and(|it| it == "AVAILABLE"))
        });
    }
    differences
}

/// Whether the right response to one of these steps depends on a transient status. The status is tracked as in a run in
/// which every response is the expected one.
pub fn relies_on_transient_status(steps: &[Action]) -> bool {
    let mut tracked: Option<TransientStatus> = None;
    for step in flattened(steps) {
        match step {
            Action::Call(step) => {
                let transient = tracked.take().map(|it| it.before_step(step));
                let expectation = step.expect.clone().unwrap_or_default();
                if transient.is_none() && TransientStatus::is_sighted_by(step) {
                    return true;
                }
                if step.until.is_none()
                    && let Some(transient) = &transient
                    && transient.affects_answer(step, &expectation)
                {
                    return true;
                }
                tracked = TransientStatus::expected_after(step).or(transient).and_then(|it| it.after_step(step));
            }
            Action::Wait(_) | Action::Table(_) | Action::Export(_) => tracked = None,
            _ => {}
        }
    }
    false
}

impl TransientStatus {
    /// Whether a request may trigger a transient status.
    pub fn may_be_triggered_by(request: &Request) -> bool {
        status_after(request.operation).is_some()
    }

    /// The status that a request has triggered; `None` if it was rejected or triggers none.
    pub fn triggered_by(request: &Request, answer: &Answer, triggered_at_s: f64) -> Option<Self> {
        if !answer.is_ok() {
            return None;
        }
        let import_arn = answer.at("/ImportTableDescription/ImportArn");
        let mut transient = Self::after_accepted(request, import_arn, triggered_at_s)?;
        // The response need not list a new index yet.
        let is_updating = answer.is("/TableDescription/TableStatus", "UPDATING");
        transient.was_reported = is_updating || transient.is_reported_in(answer);
        Some(transient)
    }

    /// Whether a step has the precondition that a table is CREATING. The table of an import appears only long after its
    /// request.
    pub fn is_sighted_by(step: &CallStep) -> bool {
        let body = step.expect.as_ref().and_then(|it| it.body.as_ref());
        step.else_unspecified.is_some() && body.is_some_and(|it| it.is("/Table/TableStatus", "CREATING"))
    }

    /// The status that such a step is about to see.
    pub fn sighted(request: &Request, triggered_at_s: f64) -> Option<Self> {
        let creation = Request { operation: CreateTable, ..request.clone() };
        Some(Self { was_reported: true, ..Self::after_accepted(&creation, None, triggered_at_s)? })
    }

    /// The status that a step triggers if it gets the expected response.
    fn expected_after(step: &CallStep) -> Option<Self> {
        if step.expects_error() {
            return None;
        }
        // Nothing is sent, so any value can stand for the ARN.
        let import_arn = (step.call == ImportTable).then_some(Value::Null);
        let request = Request::of(step.call, &step.input);
        Self::after_accepted(&request, import_arn.as_ref(), 0.0)
    }

    /// The status that follows an accepted request, if any. `import_arn` is the import that the request has started.
    fn after_accepted(request: &Request, import_arn: Option<&Value>, triggered_at_s: f64) -> Option<Self> {
        let status = status_after(request.operation)?;
        let table = request.input().new_or_named_table()?.to_owned();
        let index = request.input().new_index.clone();
        let describe = match import_arn {
            Some(arn) => Request::of(DescribeImport, &json!({ "ImportArn": arn })),
            None => Request::of(DescribeTable, &json!({ "TableName": table })),
        };
        Some(Self {
            status: if index.is_some() { "CREATING" } else { status },
            table,
            index,
            describe: describe.by(request.caller),
            triggered_at_s,
            was_reported: false,
            is_asserted_by_case: false,
        })
    }

    /// Adjusts the tracked status before a step. A new index also makes its table UPDATING, which the step may be
    /// testing.
    pub fn before_step(self, step: &CallStep) -> Self {
        let pattern = step.expect.as_ref().and_then(|expect| expect.body.as_ref());
        if self.index.is_some() && pattern.is_some_and(|pattern| requires_status(pattern, "UPDATING")) {
            return Self { status: "UPDATING", index: None, ..self };
        }
        self
    }

    /// The status to track after a step; `None` once the step has polled for another state.
    pub fn after_step(mut self, step: &CallStep) -> Option<Self> {
        let expectation = step.until.as_ref().or(step.expect.as_ref());
        let is_required = expectation.is_some_and(|expectation| self.is_required(expectation));
        self.is_asserted_by_case |= is_required;
        (is_required || step.until.is_none()).then_some(self)
    }

    /// Whether an expectation demands this status.
    fn is_required(&self, expectation: &Expectation) -> bool {
        let pattern = expectation.body.as_ref();
        pattern.is_some_and(|pattern| requires_status(pattern, self.status))
    }

    /// Whether the right response to a step depends on the status.
    pub fn affects_answer(&self, step: &CallStep, expectation: &Expectation) -> bool {
        if step.call == self.describe.operation {
            return self.is_required(expectation);
        }
        // The name of a table is taken whatever its status is.
        let is_name_conflict = matches!(step.call, CreateTable | ImportTable) && self.status != "DELETING";
        let in_use_errors = ["TableInUseException", "BackupInUseException", "ImportConflictException"];
        let expects_in_use_error = in_use_errors.iter().any(|error| expectation.allows_error(error))
            || (expectation.allows_error("ResourceInUseException") && !is_name_conflict);
        // For these statuses, a precondition step (one with `else_unspecified`) is the only way in which a case can
        // check that it was fast enough.
        let is_timing_guard = step.else_unspecified.is_some() && matches!(self.status, "DELETING" | "IN_PROGRESS");
        is_timing_guard || (expectation.wants_error() && (self.is_asserted_by_case || expects_in_use_error))
    }

    /// Whether the invariant of a poll is about this status, which the service has reported.
    pub fn is_watched_by(&self, step: &CallStep) -> bool {
        self.was_reported && step.always.as_ref().is_some_and(|it| self.is_required(it))
    }

    /// Whether this is the error that a request gets anyway once the status is over, so that it may be right only by
    /// its timing.
    pub fn may_have_ended_before(&self, answer: &Answer) -> bool {
        let afterwards = match self.status {
            "DELETING" => "NotFoundException",
            _ => "AlreadyExistsException",
        };
        self.was_reported && answer.error().is_some_and(|it| it.ends_with(afterwards))
    }

    /// Whether a response shows the table, index or import in this status.
    fn is_reported_in(&self, answer: &Answer) -> bool {
        let table = answer.at("/Table").or_else(|| answer.at("/TableDescription"));
        let status = match (table, &self.index) {
            (Some(table), Some(name)) => {
                let mut indexes = table.list("GlobalSecondaryIndexes").iter();
                let index = indexes.find(|index| index.is("IndexName", name));
                index.and_then(|index| index.get("IndexStatus"))
            }
            (Some(table), None) => table.get("TableStatus"),
            (None, _) => answer.at("/ImportTableDescription/ImportStatus"),
        };
        status.is_some_and(|status| status == self.status)
    }

    /// Whether the request, once accepted, has given the table a new status.
    fn is_replaced_by(&self, request: &Request) -> bool {
        let replaces = match request.operation {
            DeleteTable | CreateTable => true,
            UpdateTable => self.index.is_none(),
            _ => false,
        };
        replaces && request.input().table_name.as_ref() == Some(&self.table)
    }

    /// Ends the case without a pass or a failure, because the step did not run during the status.
    pub fn missed_status_stop(&self, step: &CallStep) -> Stop {
        Stop::StatusMissed(match (&step.else_unspecified, self.was_reported) {
            (_, true) => {
                ReasonKind::TransientStatusMissed.because(format!("{} did not outlast {}", self.status, step.call))
            }
            (Some(reason), false) => ReasonKind::StateNotReached.because(reason),
            (None, false) => ReasonKind::StateNotReached.because(format!("the status was never {}", self.status)),
        })
    }
}

/// Ends the case unless the resource still had the transient status when the target gave this response.
pub async fn verify_status_held(
    session: &mut Session<'_>,
    transient: &TransientStatus,
    step: &CallStep,
    request: &Request,
    answer: &Answer,
) -> Result<(), Stop> {
    let held = if step.call == transient.describe.operation {
        transient.is_reported_in(answer)
    } else if answer.is_ok() {
        let elapsed_s = (session.env.clock_s().await? - transient.triggered_at_s).max(0.0);
        (!transient.is_replaced_by(request) && still_holds(session, transient).await?)
            || control_confirms_duration(session, step, elapsed_s)
    } else {
        still_holds(session, transient).await?
    };
    if held {
        return Ok(());
    }
    session.observe(answer);
    Err(transient.missed_status_stop(step))
}

/// Whether a control attempt has shown that the status outlasts `elapsed_s`. Schedules such an attempt if none has run.
fn control_confirms_duration(session: &mut Session<'_>, step: &CallStep, elapsed_s: f64) -> bool {
    if session.attempt.plan.duration_check.is_none() && step.else_unspecified.is_none() {
        session.attempt.next_duration_check =
            Some(DurationCheck::Control { path: session.at.path.clone(), lasts_s: elapsed_s * DURATION_MARGIN });
    }
    // Of the factor 4 in `DURATION_MARGIN`, a factor 2 allows for a slower request, and the other for a shorter status.
    matches!(session.attempt.plan.duration_check, Some(DurationCheck::Measured { lasts_s }) if elapsed_s <= lasts_s / 2.0)
}

/// If this is a control attempt and has reached the step to omit: waits, checks whether the status has lasted, and ends
/// the attempt. Otherwise does nothing.
pub async fn run_control_attempt(
    session: &mut Session<'_>,
    transient: &TransientStatus,
    step: &CallStep,
) -> Result<(), Stop> {
    let lasts_s = match &session.attempt.plan.duration_check {
        Some(DurationCheck::Control { path, lasts_s }) if *path == session.at.path => {
            lasts_s.min(session.env.options.wait_s_max)
        }
        _ => return Ok(()),
    };
    session.env.sleep(lasts_s).await?;
    if still_holds(session, transient).await? {
        session.attempt.next_duration_check = Some(DurationCheck::Measured { lasts_s });
    }
    Err(transient.missed_status_stop(step))
}

/// Asks the service whether the resource is still in this status.
async fn still_holds(session: &mut Session<'_>, transient: &TransientStatus) -> Result<bool, Stop> {
    // Preserve `last_exchange`, so that a failure shows the step's request and response rather than this check's.
    let last = session.calls.last_exchange.take();
    let answer = session.send(transient.describe.clone()).await?;
    session.calls.last_exchange = last;
    Ok(transient.is_reported_in(&answer))
}
