//! Passes the calls of a case through the relations between the members of requests and responses.
//!
//! A relation counts only in the cases that cite its clause, and only once the case is over. One wrong echo therefore fails a
//! few cases and stops none.

use std::collections::BTreeSet;

use lookback_checker::relations::{self, Exchange, Relations};
use serde_json::Value;

use super::Answer;
use super::session::{Session, Stop};
use crate::case::Case;
use crate::pattern::Difference;
use crate::target::{Caller, Request};
use crate::tier::finding::{self, Finding};
use crate::verdict::Failure;

/// The relations that a case judges, and what has broken them.
pub(super) struct CitedRelations<'a> {
    clauses: BTreeSet<&'a str>,
    relations: Relations,
    /// One for each member of each response.
    failures: Vec<Failure>,
}

impl<'a> CitedRelations<'a> {
    pub fn of(case: &'a Case, prefix: &str) -> Self {
        // A case is as strong as its first clause, so a weak clause counts only there.
        let counts = |it: &&str| {
            relations::has_clause(it) && (*it == case.clause() || !relations::is_weak(it))
        };
        let mut clauses: BTreeSet<&str> = case
            .clauses
            .iter()
            .map(String::as_str)
            .filter(counts)
            .collect();
        if !clauses.is_empty() && (case.unspecified.is_some() || case.has_generated_data()) {
            clauses.clear();
        }
        Self {
            clauses,
            relations: Relations::of_tables(prefix),
            failures: Vec::new(),
        }
    }
}

/// What makes two differences the same: their operation and their place.
fn place<'f>(finding: &Finding<'f>) -> (&'f str, String) {
    (finding.operation(), finding.wildcard_pointer())
}

impl Session<'_> {
    /// Judges the response of the last exchange.
    pub(super) fn judge_relations(&mut self, request: &Request, answer: &Answer) {
        let operation = &*request.operation;
        let is_rejected = !answer.is_ok() && answer.raw.status < 500;
        if self.relations.clauses.is_empty() || is_rejected || !relations::concerns(operation) {
            return;
        }
        let input: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let tables = ["TableName", "TableArn", "SourceTableName", "SourceTableArn"];
        let breaches = self.relations.relations.judge(&Exchange {
            id: 0,
            operation,
            input: &input,
            output: answer.json.as_ref().filter(|_| answer.is_ok()),
            scope: match request.caller {
                Caller::Own => 0,
                Caller::OtherAccount => 1,
                Caller::OtherRegion => 2,
            },
            table: tables.iter().find_map(|it| input.get(it)?.as_str()),
            is_undisturbed: true,
            sent_us: 0,
            returned_us: 0,
        });
        let is_poll = operation.starts_with("Describe") || operation.starts_with("List");
        for breach in breaches {
            // Whether a poll sees a job in progress depends on latency, and a verdict must not.
            if !self.relations.clauses.contains(breach.clause) || is_poll && breach.is_transient {
                continue;
            }
            let basis = breach.basis.map(|it| format!(", as in {}", it.1));
            let expected = format!(
                "{}{} ({})",
                breach.expected,
                basis.unwrap_or_default(),
                breach.clause
            );
            let difference = Difference::new(&breach.at, expected, breach.got.as_ref());
            if let Stop::Fail(failure) = self.fail(vec![difference]) {
                // For the same reason, the failure does not name the step that first showed it.
                let step = format!("steps/any {operation}");
                self.relations.failures.push(Failure { step, ..*failure });
            }
        }
    }

    /// Adds the broken relations to the outcome of a case, except those that a step has reported itself.
    pub(super) fn with_broken_relations(&mut self, outcome: Result<(), Stop>) -> Result<(), Stop> {
        let mut broken = std::mem::take(&mut self.relations.failures).into_iter();
        let mut failure = match outcome {
            Ok(()) => match broken.next() {
                Some(first) => Box::new(first),
                None => return Ok(()),
            },
            Err(Stop::Fail(failure)) => failure,
            outcome => return outcome,
        };
        for Failure {
            step, differences, ..
        } in broken
        {
            for difference in differences {
                let found = Finding {
                    step: &step,
                    location: &difference.at,
                    expected: "",
                    got: "",
                };
                if finding::all(&failure)
                    .iter()
                    .any(|it| place(it) == place(&found))
                {
                    continue;
                }
                failure.differences.push(match failure.step == step {
                    true => difference,
                    false => finding::in_step(&step, difference),
                });
            }
        }
        Err(Stop::Fail(failure))
    }
}
