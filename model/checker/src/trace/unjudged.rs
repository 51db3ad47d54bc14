//! Writes whose effect the checker cannot determine, such as PartiQL statements and malformed requests. They may
//! explain any later observation.

use std::collections::BTreeMap;

use lookback_protocol::wire::{Operation, is_known_operation_name};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Trace;
use super::builder::{Builder, CompletedCall, Outcome};
use crate::verdict::{Rule, Unknown, Violation};
use crate::witness::format_time;

/// The time and call id of each write with an unknown effect, by category.
pub(crate) type UnknownWrites = BTreeMap<WriteCategory, Vec<(i64, Option<u64>)>>;

/// The category under which writes with an unknown effect are reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WriteCategory {
    operation: String,
    /// Why the effect is unknown.
    reason: String,
    /// The table that the writes name; `None` if they may have affected any table.
    table: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TableParameter {
    table_name: Option<String>,
}

/// The PartiQL statements of a request.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Statements {
    statement: Option<String>,
    #[serde(default, alias = "TransactStatements")]
    statements: Vec<Statements>,
}

impl Statements {
    fn are_all_selects(&self) -> bool {
        let is_select = |text: &String| {
            let verb = text.trim_start().get(..6);
            verb.is_some_and(|verb| verb.eq_ignore_ascii_case("select"))
        };
        self.statement.iter().all(is_select) && self.statements.iter().all(Self::are_all_selects)
    }
}

impl Builder {
    /// Handles an operation that the checker does not model. It counts as a write with an unknown effect if it is
    /// PartiQL other than `SELECT`, or if its name is unknown and it has parameters.
    pub(super) fn add_unmodelled_call(&mut self, completed: &CompletedCall<'_>) {
        let name = &*completed.call.op;
        match name {
            "ExecuteStatement" | "BatchExecuteStatement" | "ExecuteTransaction" => {
                if completed.input().is_some_and(|it: Statements| it.are_all_selects()) {
                    self.skip_unchecked("PartiQL reads are not checked");
                } else {
                    self.record_unknown_write_call(completed, "PartiQL writes are not checked");
                }
            }
            _ if is_known_operation_name(name) => {}
            // A request without parameters names no item. It is a service-specific request for a backup or export.
            _ if completed.input().is_some_and(|it: BTreeMap<String, IgnoredAny>| it.is_empty()) => {}
            _ => {
                let mut operation_names = Operation::ALL.iter().map(|known| known.name());
                let suggestion = operation_names.find(|known| known.eq_ignore_ascii_case(name));
                let suggestion = suggestion.map_or_else(String::new, |it| format!("; did you mean {it}?"));
                self.record_unknown_write_call(completed, &format!("there is no operation of this name{suggestion}"));
            }
        }
    }

    /// Records a call with an unknown effect, unless it was rejected.
    pub(super) fn record_unknown_write_call(&mut self, completed: &CompletedCall<'_>, reason: &str) {
        if !matches!(completed.outcome, Outcome::Rejected(..)) {
            let table = completed.input().and_then(|it: TableParameter| it.table_name);
            let call = Some(completed.call.id);
            self.record_unknown_write(&completed.call.op, reason, table.as_deref(), (completed.call.at_us, call));
        }
    }

    /// Records a write with an unknown effect. `start_and_call_id` holds the earliest time at which it may happen and
    /// its call id, if any.
    pub(super) fn record_unknown_write(
        &mut self,
        operation: &str,
        reason: &str,
        table: Option<&str>,
        start_and_call_id: (i64, Option<u64>),
    ) {
        let category = WriteCategory {
            operation: operation.to_owned(),
            reason: reason.to_owned(),
            table: table.map(|name| {
                let name = name.rsplit_once(":table/").map_or(name, |(_, name)| name);
                name.to_owned()
            }),
        };
        self.unknown_writes.entry(category).or_default().push(start_and_call_id);
    }

    /// Removes and returns the unknown writes. A call that produced a recorded backup, restore or export does not count
    /// as a write, even if its operation name is unknown.
    pub(super) fn take_unknown_writes(&mut self) -> UnknownWrites {
        let mut unknown_writes = std::mem::take(&mut self.unknown_writes);
        unknown_writes.retain(|_, writes| {
            writes.retain(|(_, call)| call.is_none_or(|call| !self.calls_with_recorded_content.contains(&call)));
            writes.sort_unstable();
            !writes.is_empty()
        });
        unknown_writes
    }
}

impl Trace {
    /// Whether an unknown write may explain an apparent violation.
    pub(crate) fn unknown_write_may_explain(&self, violation: &Violation) -> bool {
        match violation.rule {
            // No write affects the timestamp of a backup, restore or export, or whether an index matches its table.
            Rule::AnchorInCall | Rule::AnchorAsAsked | Rule::IndexEntries => return false,
            Rule::ItemOrder
            | Rule::ControlPlane
            | Rule::CommonCut
            | Rule::TransactionInstant
            | Rule::ReadInstant
            | Rule::LogPosition => {}
        }
        let facts = &violation.witness.facts;
        self.unknown_writes.iter().any(|(category, writes)| {
            let from_us = writes.first().map_or(i64::MAX, |(from_us, _)| *from_us);
            // A fact is one event of the witness.
            let may_precede = facts.iter().any(|fact| {
                let allowed = fact.allowed_us.iter().map(|(_, to_us)| *to_us);
                allowed.max().unwrap_or(fact.shown_us.1) >= from_us
            });
            let may_affect_table = category.table.as_ref().is_none_or(|table| {
                facts.iter().any(|fact| {
                    let fact_table = fact.item.as_ref().and_then(|item| item.split(' ').next());
                    fact_table.is_none_or(|fact_table| fact_table == table)
                })
            });
            may_precede && may_affect_table
        })
    }

    /// One entry for the verdict's list of unchecked parts per category of writes with an unknown effect.
    pub(crate) fn unknown_write_entries(&self) -> impl Iterator<Item = Unknown> {
        self.unknown_writes.iter().map(|(category, writes)| Unknown {
            rule: Rule::ItemOrder,
            subject: match &category.table {
                Some(table) => format!("{} of {table}", category.operation),
                None => category.operation.clone(),
            },
            reason: format!(
                "{} ({} times, first at {}); what it wrote may explain what was seen later",
                category.reason,
                writes.len(),
                format_time(writes.first().map_or(0, |(from_us, _)| *from_us)),
            ),
        })
    }
}
