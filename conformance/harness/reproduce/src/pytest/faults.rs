//! The statements of a step with a fault. Where the fault has done its harm by itself, the test asserts that in its own body.

use std::collections::BTreeSet;

use lookback_cases::case::fault::{Fault, Load, errors_of_overlap, errors_of_repetition};
use lookback_cases::finding::{Finding, Harm};
use lookback_cases::program::Restart;
use serde_json::{Value, json};

use super::steps::Writer;
use super::values::{joined, quoted};
use crate::json::{Json, only_field, segments};
use crate::sequence::Sequence;
use crate::step::{self, OWN, Step};

/// The variable with the command that restarts the emulator.
pub const RESTART_VARIABLE: &str = "DYNAMODB_RESTART";
const INDEX_WITHIN_S: f64 = 30.0;

fn signal(fault: Fault) -> &'static str {
    match fault {
        Fault::Kill => "\"KILL\"",
        _ => "\"TERM\"",
    }
}

/// The value of `REPETITION_ERRORS`.
pub fn repetition_errors(sequence: &Sequence) -> Value {
    let steps = sequence.iter().filter(|it| it.fault().is_some());
    let errors = steps
        .flat_map(|it| it.operation())
        .flat_map(errors_of_repetition);
    json!(BTreeSet::from_iter(errors))
}

/// Puts the helper of a step's fault before the function that sends its request.
pub fn with_fault(
    step: &Step,
    (function, arguments): (String, Vec<String>),
) -> (String, Vec<String>) {
    let (helper, first) = match step.fault() {
        None => return (function, arguments),
        Some(Fault::LostResponse) => ("with_lost_response", vec![]),
        Some(Fault::Duplicate) => ("with_duplicate", vec![]),
        Some(Fault::LostRequest) => ("with_lost_request", vec!["ddb"]),
        Some(Fault::Disconnect) => ("with_disconnect", vec!["ddb"]),
        Some(stop @ (Fault::CleanStop | Fault::Kill)) => {
            ("with_restart", vec!["ddb", signal(stop)])
        }
    };
    let first = first.into_iter().map(str::to_owned);
    (
        helper.to_owned(),
        first.chain([function]).chain(arguments).collect(),
    )
}

impl<'s> Writer<'s> {
    /// What the current step has done, if it is the check.
    fn harm(&self) -> Option<&'s Harm> {
        self.finding.filter(|_| self.is_check)?.harm()
    }

    pub(super) fn call_with_fault(&mut self, step: &Step, operation: &str) {
        let overlaps = errors_of_overlap(operation).iter();
        self.transient_errors
            .extend(overlaps.map(|it| (*it).to_owned()));
        let harm = self.harm();
        if let Some(Harm::StuckJob { .. }) = harm {
            self.words.insert("lookback_stuck".to_owned());
        }
        let Some(stop) = step.fault().filter(|it| it.shutdown().is_some()) else {
            self.call(step);
            if harm == Some(&Harm::Crash) {
                self.line("assert \"TableNames\" in ddb.list_tables()");
            } else if operation == "CreateBackup" {
                self.words.insert("lookback_unseen_backups".to_owned());
                let table = self.names.value(step.input().at("TableName"));
                self.line(&format!(
                    "wait_for_end(lambda: ddb.list_backups(TableName={table}))"
                ));
            }
            return;
        };
        let restart = format!("restart(ddb, {})", signal(stop));
        let plain = step.clone().with(|it| it.change_call(|it| it.fault = None));
        match harm {
            Some(Harm::StuckJob { .. }) if operation != "ImportTable" => {
                self.note_delays(step);
                self.line(&format!("response = {}", self.request(&plain)));
                self.line(&restart);
                self.line("wait_for_end(lambda: describe_job(ddb, response))");
            }
            Some(Harm::LostTable { .. }) if operation != "ImportTable" => {
                self.call(&plain);
                self.line(&restart);
            }
            _ => self.call(step),
        }
        self.assert_table();
    }

    pub(super) fn restart(&mut self, Restart { fault, input }: &Restart) {
        let restart = format!("restart(ddb, {})", signal(*fault));
        match (&input.load, self.harm()) {
            (Some(load), harm) => self.load(load, signal(*fault), harm),
            (_, Some(Harm::ChangedDescription { position, .. })) => {
                let read = input.keeps.iter().flatten().nth(*position);
                let Some((operation, input)) = read.and_then(only_field) else {
                    unreachable!("a restart has lost its read");
                };
                let pointer = self.finding.and_then(Finding::pointer).unwrap_or_default();
                self.description(&step::call(operation, input.clone()), pointer, &restart);
            }
            _ => self.line(&restart),
        }
        self.assert_table();
    }

    fn assert_table(&mut self) {
        if let Some(Harm::LostTable { table, .. }) = self.harm() {
            let table = self.names.value(&format!("{OWN}{table}").into());
            self.line(&format!(
                "assert \"Table\" in response_of(ddb.describe_table, TableName={table})"
            ));
        }
    }

    /// `pointer` is empty if the subject of the read has gone, or come back.
    fn description(&mut self, read: &Step, pointer: &str, restart: &str) {
        let (function, arguments) = self.invocation(read);
        let response = format!(
            "response_of({})",
            joined([function].into_iter().chain(arguments))
        );
        let value = match segments(pointer)
            .iter()
            .map(|it| quoted(it))
            .collect::<Vec<_>>()
        {
            path if path.is_empty() => format!("optional({response}, [\"Error\", \"Code\"])"),
            path => format!("optional({response}, [{}])", joined(path)),
        };
        self.line(&format!("before = {value}"));
        self.line(restart);
        self.line(&format!("after = {value}"));
        self.line("assert in_any_order(after) == in_any_order(before)");
    }

    fn load(&mut self, load: &Load, signal: &str, harm: Option<&Harm>) {
        let (table, size) = match load {
            Load::PutItem(table) => (self.names.text(table), ""),
            Load::TransactWriteItems(table) => (self.names.text(table), ", items_per_write=2"),
        };
        let call = format!("restart_under_writes(ddb, {signal}, {table}{size})");
        let (names, condition) = match harm {
            Some(Harm::LostWrite) => (
                "_, acknowledged",
                "[it for it in acknowledged if it not in found] == []",
            ),
            Some(Harm::PartialTransaction) => (
                "sent, _",
                "[it for it in sent if (it[0] in found) != (it[1] in found)] == []",
            ),
            Some(Harm::DamagedItem) => (
                "sent, _",
                "unordered(found) == unordered([it for items in sent for it in items if it in found])",
            ),
            Some(Harm::WrongIndex { index, .. }) => {
                self.line(&call);
                let arguments = format!("ddb, {table}, {}", quoted(index));
                return self.polling(Some(INDEX_WITHIN_S), |it| {
                    it.line(&format!("assert unordered(scan_index({arguments})) == unordered(index_entries({arguments}))"));
                });
            }
            _ => return self.line(&call),
        };
        self.line(&format!("{names} = {call}"));
        self.line(&format!("found = scan(ddb, {table})"));
        self.line(&format!("assert {condition}"));
    }
}
