//! Writes the Python statements of a step with an injected fault, such as a lost response or a restart, for
//! `TestWriter::write_step`.
//!
//! Usually a helper of `faults.py` injects the fault, and the test goes on. But the failure may be the [`Harm`] that
//! the fault itself has done, such as a lost table or a job that never ends (a *stuck* job). The assertion that shows
//! the harm is then written into the test's body, where its reader sees it. For a table that is lost in a kill, that
//! is:
//!
//! ```text
//! restart(ddb, "KILL")
//! assert "Table" in response_of(ddb.describe_table, TableName=...)
//! ```

use std::collections::BTreeSet;

use lookback_case_format::case::fault::{Fault, Load, errors_of_overlap, errors_of_repetition};
use lookback_case_format::program::Restart;
use lookback_client::Operation::{self, CreateBackup, ImportTable};
use lookback_findings::finding::{Finding, Harm};
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_sequence::json::{Json, only_field, segments};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step, TABLE_PREFIX};
use serde_json::{Value, json};

use super::requests::Invocation;
use super::values::{joined, quoted};
use super::writer::{GIVES_UP_EARLY, TestWriter};

/// The environment variable with the command that restarts the emulator.
pub const RESTART_VARIABLE: &str = "DYNAMODB_RESTART";

// `helpers.py` has optional statements, each below a comment `# only with: WORD`. The test's file gets them if
// `select_helpers` is called with that word. So these two have to be spelled as they are there.
/// The setting by which the clean-up lists backups, to find those whose ARNs the test has never seen.
const LISTS_BACKUPS: &str = "lists_backups";

// The Python conditions on the items that are `found` after a restart under writes.
const NO_WRITE_IS_LOST: &str = "[it for it in acknowledged if it not in found] == []";
const NO_TRANSACTION_IS_PARTIAL: &str = "[it for it in sent if (it[0] in found) != (it[1] in found)] == []";
const EACH_ITEM_WAS_SENT: &str = "unordered(found) == unordered([it for items in sent for it in items if it in found])";

/// The name of the signal that stops the service, as a Python string.
fn signal(fault: Fault) -> &'static str {
    match fault {
        Fault::Kill => "\"KILL\"",
        _ => "\"TERM\"",
    }
}

/// The errors by which a service may tell a repeated call that its first copy has taken effect, for all calls that have
/// a fault. For example, a second CreateTable gets `ResourceInUseException`.
pub fn repetition_errors(sequence: &Sequence) -> Value {
    let mut errors = BTreeSet::<&str>::new();
    for step in &sequence.steps {
        if step.fault().is_some()
            && let Some(operation) = step.operation()
        {
            errors.extend(errors_of_repetition(operation));
        }
    }
    json!(errors)
}

/// Wraps a request in the Python helper that injects the fault of its step: `f(args)` becomes
/// `with_duplicate(f, args)`, for example.
pub fn with_fault(step: &Step, request: Invocation) -> Invocation {
    match step.fault() {
        None => request,
        Some(Fault::LostResponse) => request.through("with_lost_response", &[]),
        Some(Fault::Duplicate) => request.through("with_duplicate", &[]),
        Some(Fault::LostRequest) => request.through("with_lost_request", &["ddb"]),
        Some(Fault::Disconnect) => request.through("with_disconnect", &["ddb"]),
        Some(stop @ (Fault::CleanStop | Fault::Kill)) => request.through("with_restart", &["ddb", signal(stop)]),
    }
}

fn restart_statement(stop: Fault) -> String {
    format!("restart(ddb, {})", signal(stop))
}

/// A restart lists the reads whose responses it must not change in `keeps`, each as `{"Operation": input}`. Returns the
/// one at `position`.
fn compared_read(restart: &Restart, position: usize) -> Step {
    let read = restart.input.keeps.iter().flatten().nth(position);
    let Some((operation, input)) = read.and_then(only_field) else {
        unreachable!("a restart has lost its read");
    };
    step::call(operation.into(), input.clone())
}

impl<'s> TestWriter<'s> {
    /// The damage that the step's fault has done. `None` unless the test is meant to fail at this step.
    fn harm_of(&self, step: &Step) -> Option<&'s Harm> {
        self.finding_of(step)?.harm()
    }

    pub(super) fn write_call_with_fault(&mut self, step: &Step, operation: Operation) {
        // A fault makes the client send the request again, while its first copy may still be at work. The test's client
        // has to retry the errors that this causes, such as `TransactionInProgressException`.
        for error in errors_of_overlap(operation) {
            self.transient_errors.insert((*error).to_owned());
        }
        if let Some(Harm::StuckJob { .. }) = self.harm_of(step) {
            self.flags.insert(GIVES_UP_EARLY);
        }
        match step.fault() {
            Some(stop) if stop.shutdown().is_some() => self.write_interrupted_call(step, stop),
            _ => self.write_call_with_network_fault(step),
        }
    }

    /// Writes a call whose request or response is lost or duplicated. `write_call` injects that fault, through
    /// [`with_fault`].
    fn write_call_with_network_fault(&mut self, step: &Step) {
        self.write_call(step);
        if self.harm_of(step) == Some(&Harm::Crash) {
            // The test is meant to fail here, because the service no longer answers.
            self.line("assert \"TableNames\" in ddb.list_tables()");
            return;
        }
        // The first try of a CreateBackup may have made a backup too, whose ARN the test has never seen. So the test
        // waits for all backups of the table, and its clean-up finds them by listing.
        if step.calls(CreateBackup) {
            self.flags.insert(LISTS_BACKUPS);
            let table = self.boto3().value(step.input().at("TableName"));
            let listing = format!("ddb.list_backups(TableName={table})");
            self.line(&format!("wait_for_end(lambda: {listing})"));
        }
    }

    /// Writes a call that is followed by a restart. If the restart has left a job stuck or has lost a table, it is a
    /// statement of the test's body, after the call without its fault. Otherwise the helper `with_restart` makes both
    /// the call and the restart.
    fn write_interrupted_call(&mut self, step: &Step, stop: Fault) {
        // An import always goes through `with_restart`, which can delay the restart until the import is under way.
        let may_restart_in_body = !step.calls(ImportTable);
        let without_fault = step.clone().with(Step::remove_fault);
        match self.harm_of(step) {
            Some(Harm::StuckJob { .. }) if may_restart_in_body => {
                // This tells the test's client which errors to retry. The request below gets no loop, so the returned
                // timeout is not used.
                self.register_retries(step);
                self.line(&format!("response = {}", self.request(&without_fault)));
                self.line(&restart_statement(stop));
                self.line("wait_for_end(lambda: describe_job(ddb, response))");
            }
            Some(Harm::LostTable { .. }) if may_restart_in_body => {
                self.write_call(&without_fault);
                self.line(&restart_statement(stop));
            }
            // This step still has its fault, so `write_call` wraps its request in `with_restart`. See `with_fault`.
            _ => self.write_call(step),
        }
        self.assert_table_survives(step);
    }

    /// Writes a step that only restarts the service, and the assertion that shows the harm of that.
    pub(super) fn write_restart(&mut self, step: &Step, restart: &Restart) {
        let stop = restart.fault;
        if let Some(load) = &restart.input.load {
            self.restart_under_load(step, load, stop);
        } else if let Some(Harm::ChangedDescription { position, .. }) = self.harm_of(step) {
            let pointer = self.finding_of(step).and_then(Finding::pointer);
            let read = compared_read(restart, *position);
            self.restart_between_reads(&read, pointer.unwrap_or_default(), stop);
        } else {
            self.line(&restart_statement(stop));
        }
        self.assert_table_survives(step);
    }

    /// If the harm is a lost table, asserts that the table still exists.
    fn assert_table_survives(&mut self, step: &Step) {
        if let Some(Harm::LostTable { table, .. }) = self.harm_of(step) {
            let table = self.boto3().text(&format!("{TABLE_PREFIX}{table}"));
            self.line(&format!("assert \"Table\" in response_of(ddb.describe_table, TableName={table})"));
        }
    }

    /// Asserts that a restart leaves one field of a description unchanged. `pointer` is empty if the described resource
    /// disappeared or reappeared. The error codes are then compared.
    fn restart_between_reads(&mut self, read: &Step, pointer: &str, stop: Fault) {
        let response = self.invocation(read).catching_errors();
        let compared = if pointer.is_empty() { "/Error/Code" } else { pointer };
        let path = segments(compared);
        let value = format!("optional({response}, [{}])", joined(path.iter().map(|it| quoted(it))));
        self.line(&format!("before = {value}"));
        self.line(&restart_statement(stop));
        self.line(&format!("after = {value}"));
        self.line("assert in_any_order(after) == in_any_order(before)");
    }

    /// Writes a restart during which clients keep writing, and the assertion on what the table has afterwards.
    fn restart_under_load(&mut self, step: &Step, load: &Load, stop: Fault) {
        let (table, options) = match load {
            Load::PutItem(table) => (self.boto3().text(table), ""),
            Load::TransactWriteItems(table) => (self.boto3().text(table), ", items_per_write=2"),
        };
        let call = format!("restart_under_writes(ddb, {}, {table}{options})", signal(stop));
        // The helper returns a pair: the writes that it has sent, each as a list of items, and the items that were
        // acknowledged.
        match self.harm_of(step) {
            Some(Harm::LostWrite) => {
                self.line(&format!("_, acknowledged = {call}"));
                self.assert_on_scan(&table, NO_WRITE_IS_LOST);
            }
            Some(Harm::PartialTransaction) => {
                self.line(&format!("sent, _ = {call}"));
                self.assert_on_scan(&table, NO_TRANSACTION_IS_PARTIAL);
            }
            Some(Harm::DamagedItem) => {
                self.line(&format!("sent, _ = {call}"));
                self.assert_on_scan(&table, EACH_ITEM_WAS_SENT);
            }
            Some(Harm::WrongIndex { index, .. }) => {
                self.line(&call);
                self.assert_index_matches_table(step, &table, index);
            }
            _ => self.line(&call),
        }
    }

    /// Scans a table into the variable `found`, and asserts a condition on that.
    fn assert_on_scan(&mut self, table: &str, condition: &str) {
        self.line(&format!("found = scan(ddb, {table})"));
        self.line(&format!("assert {condition}"));
    }

    fn assert_index_matches_table(&mut self, step: &Step, table: &str, index: &str) {
        let arguments = format!("ddb, {table}, {}", quoted(index));
        let assertion = format!("assert unordered(scan_index({arguments})) == unordered(index_entries({arguments}))");
        self.in_polling_loop(step, Some(INDEX_WITHIN_S), |it| it.line(&assertion));
    }
}
