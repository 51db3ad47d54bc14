//! Names the *trigger* of a failure: what it needs, such as "after a kill" or "with HeaderList". `Reproduction::title`
//! appends it to the *symptom*, the part of the title that says what is wrong. A *fault* is an injected failure, such
//! as a kill or a lost response.
//!
//! In a [minimal](Reproduction::is_minimal) case, shrinking has removed all that the failure can do without, so every
//! unusual feature that remains is needed. Apart from faults, triggers are therefore named only for minimal cases.

use lookback_case_format::case::fault::Fault;
use lookback_client::Operation::{self, BatchWriteItem, CreateBackup, DeleteBackup, PutItem, UpdateTable};
use lookback_findings::finding::Harm;
use lookback_findings::margins::TRANSACTION_TOKEN_S;
use lookback_sequence::json::Json;
use lookback_sequence::step::{self, Step};

use super::request::Trigger;
use crate::reproduction::Reproduction;

/// The options of restores, exports and imports that the rest of a title does not imply.
const OPTIONS: [&str; 8] = [
    "FilterSpecification",
    "GlobalSecondaryIndexOverride",
    "LocalSecondaryIndexOverride",
    "BillingModeOverride",
    "UseLatestRestorableTime",
    "ExportViewType",
    "HeaderList",
    "Delimiter",
];
/// Calls that no backup or restore requires. If one remains after shrinking, it is part of the trigger.
const UNRELATED_CALLS: [Operation; 2] = [UpdateTable, DeleteBackup];

impl Reproduction {
    /// A phrase that continues the title with the most telling thing that the failure needs. That is the first of these
    /// that applies:
    ///
    /// | the failure needs | example |
    /// | --- | --- |
    /// | a fault | after a kill |
    /// | a write, in a case with concurrent steps or a request token | after concurrent writes |
    /// | an option of a recovery | with HeaderList |
    /// | an unusual value, which follows the write if there is one | after UpdateItem with a comma in a key |
    /// | any other write | after UpdateItem |
    /// | an unrelated call | after UpdateTable |
    pub(super) fn trigger(&self) -> Option<String> {
        if let Some(fault) = self.needed_fault() {
            return Some(fault);
        }
        // The symptom already names a write after the recovered time, and a retried transaction.
        if !self.is_minimal || self.later_write().is_some() || self.applies_transaction_twice() {
            return None;
        }
        let write = self.needed_write();
        let may_race_or_repeat = self.sequence.is_concurrent() || self.sequence.mentions("ClientRequestToken");
        if may_race_or_repeat && write.is_some() {
            return write;
        }
        if let Some(option) = self.needed_option() {
            return Some(option);
        }
        // If digits are lost, the symptom says that the value is a number.
        let value = self.unusual_value().filter(|_| !self.loses_digits());
        match (write, value) {
            (Some(write), Some(value)) => Some(format!("{write} {value}")),
            (Some(phrase), None) | (None, Some(phrase)) => Some(phrase),
            (None, None) => self.needed_unrelated_call(),
        }
    }

    /// Names the last fault. The case need not be minimal, because shrinking starts by trying it without faults.
    fn needed_fault(&self) -> Option<String> {
        let step = self.sequence.iter().rfind(|it| it.fault().is_some())?;
        let fault = step.fault()?.noun();
        if step.is_under_load() {
            return Some(format!("after a {fault} under writes"));
        }
        // A *harm* is the damage that the fault has done. For these harms, the symptom already says which call the
        // fault has hit.
        let harm_names_call =
            matches!(self.finding().harm(), Some(Harm::Crash | Harm::StuckJob { .. } | Harm::SecondJob { .. }));
        let symptom_names_call = harm_names_call || self.applies_transaction_twice();
        match step.operation() {
            Some(operation) if !symptom_names_call => Some(format!("after a {fault} during {operation}")),
            _ => Some(format!("after a {fault}")),
        }
    }

    /// A phrase for the last write, such as "after UpdateItem", if the table that clients write to has wrong items. A
    /// plain put says nothing about the trigger, so it gets no phrase unless the case is concurrent.
    fn needed_write(&self) -> Option<String> {
        if !self.has_wrong_live_items() {
            return None;
        }
        let write = self.sequence.setup().iter().rfind(|it| it.writes_items())?;
        let operation = write.operation()?;
        if self.sequence.is_concurrent() {
            return Some("after concurrent writes".to_owned());
        }
        // This names the notable features of the request. It is empty, or begins with " with".
        let with_features = Trigger::phrase(&Trigger::all_of(write.input()));
        if !with_features.is_empty() {
            return Some(format!("after {operation}{with_features}"));
        }
        let is_plain_put = write.calls_any(&[PutItem, BatchWriteItem]);
        if is_plain_put {
            return None;
        }
        if self.sequence.mentions("ClientRequestToken") {
            return Some(format!("after a repeated {operation}"));
        }
        Some(format!("after {operation}"))
    }

    /// A phrase for the first of the [`OPTIONS`] that the case uses. An option is passed over if the failure is a wrong
    /// value of that very field.
    pub(super) fn needed_option(&self) -> Option<String> {
        if !self.needs_its_options() {
            return None;
        }
        let wrong_field = self.finding().pointer().unwrap_or_default();
        let mut options = OPTIONS.into_iter();
        let option = options.find(|it| !wrong_field.contains(it) && self.sequence.mentions(it))?;
        Some(format!("with {option}"))
    }

    /// The last of the [`UNRELATED_CALLS`] in the setup, unless the failing step is of the same operation.
    fn needed_unrelated_call(&self) -> Option<String> {
        let failing = self.operation();
        let mut earlier = self.sequence.setup().iter().filter_map(|step| step.operation());
        let operation = earlier.rfind(|it| UNRELATED_CALLS.contains(it) && *it != failing)?;
        Some(format!("after {operation}"))
    }

    /// Whether its items are wrong only because a transaction is sent again while its token is valid.
    pub(super) fn applies_transaction_twice(&self) -> bool {
        let setup = self.sequence.setup();
        if !self.is_minimal || !self.has_wrong_live_items() {
            return false;
        }
        let is_token_still_valid = self.sequence.waits_s() < TRANSACTION_TOKEN_S;
        is_token_still_valid && setup.iter().any(|step| is_retried_transaction(step, setup))
    }

    /// If the recovered items are wrong, the operation of the first write to the source table after the backup or the
    /// recovered time.
    pub(super) fn later_write(&self) -> Option<Operation> {
        let check = self.check();
        let has_wrong_recovered_items = self.finding().recovery_path().is_some()
            && self.failure.mismatch().is_some()
            && self.failure.job_failure().is_none();
        // An incremental export is meant to have the writes after the start of its period.
        let is_incremental_export = check.checks_records();
        if !self.is_minimal || !has_wrong_recovered_items || is_incremental_export {
            return None;
        }
        let setup = self.sequence.setup();
        let recovered_position = setup.iter().rposition(|it| it.stores_time() || it.calls(CreateBackup))?;
        // The final check reads the recovered copy, so a write to any other table is one to the source.
        let checked_tables = step::tables(check);
        let writes_source = |step: &&Step| step.writes_items() && step::tables(*step).is_disjoint(&checked_tables);
        setup.iter().skip(recovered_position).find(writes_source)?.operation()
    }
}

/// Whether a request with a token reaches the service twice, by a copy or by its fault, and has to succeed each time.
/// `step` is one of `steps`.
fn is_retried_transaction(step: &Step, steps: &[Step]) -> bool {
    if !step.input().has("ClientRequestToken") {
        return false;
    }
    let copies = Vec::from_iter(steps.iter().filter(|it| it.input() == step.input()));
    // With any fault other than `LostRequest`, the request may arrive twice: as the first attempt, and as its retry or
    // duplicate.
    let is_repeated_by_fault = step.fault().is_some_and(|it| it != Fault::LostRequest);
    // `copies` includes `step` itself.
    let arrives_twice = copies.len() > 1 || is_repeated_by_fault;
    // A request without an expectation must succeed. A copy that has one may be expecting a rejection.
    let must_all_succeed = copies.iter().all(|it| it.expected_once().is_none());
    arrives_twice && must_all_succeed
}
