//! Checks the calls of a case against *relations*: rules that tie the fields of a response to earlier requests and
//! responses. For example, the description of a backup has to repeat the name that CreateBackup gave it.
//!
//! A relation is checked only in the cases that cite its clause, and is reported only once the case is over. One wrong
//! field therefore fails a few cases, and stops none early.

use std::collections::BTreeSet;

use lookback_case_format::program::Program;
use lookback_checker::relations::{self, Exchange, Relations};
use lookback_client::{Caller, Operation, Request};
use lookback_findings::finding::{Finding, Got, Wanted};

use crate::run::Answer;

/// The relations that a case judges.
pub struct CitedRelations<'a> {
    clauses: BTreeSet<&'a str>,
    relations: Relations,
}

impl<'a> CitedRelations<'a> {
    /// `has_shadow` says that all fields are [compared](lookback_differential_fields::fields) with the reference
    /// model's anyway, so that no relation needs checking.
    pub fn of(program: &'a Program, prefix: &str, has_shadow: bool) -> Self {
        // A failure weighs as much as the case's first clause, so a clause with weak evidence counts only if it is the
        // first.
        let counts =
            |it: &&str| relations::has_clause(it) && (Some(*it) == program.clause() || !relations::is_weak(it));
        let mut clauses: BTreeSet<&str> = program.clauses.iter().map(String::as_str).filter(counts).collect();
        // A random program cites a clause for each of its steps, and is about none of their responses.
        let is_program = has_shadow || program.is_random();
        if !clauses.is_empty() && (program.unspecified.is_some() || is_program || program.has_generated_data()) {
            clauses.clear();
        }
        Self { clauses, relations: Relations::of_tables(prefix) }
    }

    pub fn concern(&self, operation: Operation) -> bool {
        !self.clauses.is_empty() && relations::concerns(operation.name())
    }

    /// A finding for each relation that a response breaks.
    pub fn judge(&mut self, request: &Request, answer: &Answer) -> Vec<Finding> {
        let operation = request.operation;
        let is_rejected = !answer.is_ok() && answer.raw.status < 500;
        if is_rejected || !self.concern(operation) {
            return Vec::new();
        }
        let input = request.body.json();
        let breaches = self.relations.judge(&Exchange {
            id: 0,
            operation: operation.name(),
            input: &input,
            output: answer.json.as_ref().filter(|_| answer.is_ok()),
            scope: match request.caller {
                Caller::Own => 0,
                Caller::OtherAccount => 1,
                Caller::OtherRegion => 2,
            },
            table: request.input().source_table.as_deref(),
            is_undisturbed: true,
            sent_us: 0,
            returned_us: 0,
        });
        let is_poll = operation.is_describe() || operation.is_listing();
        let mut findings = Vec::new();
        for breach in breaches {
            // Whether a poll sees a job in progress depends on latency, and a verdict must not.
            if !self.clauses.contains(breach.clause) || is_poll && breach.is_transient {
                continue;
            }
            let basis = breach.basis.map(|it| format!(", as in {}", it.1));
            let wanted = Wanted::Words(format!("{}{}", breach.expected, basis.unwrap_or_default()));
            let finding = Finding {
                clause: Some(breach.clause.to_owned()),
                ..Finding::at(&breach.at, wanted, Got::of(breach.got.as_ref()))
            };
            findings.push(finding);
        }
        findings
    }
}
