//! Classifies failures, so that those of different runs can be compared.

use std::fmt;

use lookback_checker::contract::{Contract, Grade};
use serde::{Deserialize, Serialize};

use crate::run::Report;

/// A class of failure. Equal findings may differ in items, times and values.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    /// The checker found a violation of the contract.
    Violation {
        /// The name of the checker rule that was violated. Under the contract `dynamodb-exclusive`, the id of the
        /// violated clause instead, such as PITR-CFG-008.
        rule: String,
        /// The strength of the evidence: whether the violated guarantee is documented or only inferred.
        grade: Grade,
    },
    /// The workload itself, not the checker, detected a violation. The string describes the guarantee.
    Broken(String),
    /// An operation of this kind did not finish in time.
    Unfinished(String),
    /// The simulation panicked.
    Panic,
}

/// A violation that the workload detected itself, because the checker cannot see it in the recorded history of calls.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct BrokenPromise {
    /// A description of the violated guarantee with its clause id, without details of the run.
    pub promise: &'static str,
    /// The affected table, backup or operation.
    pub subject: String,
    /// What had to come, with the values that decide.
    pub expected: String,
    /// What came instead.
    pub got: String,
    /// When it was noticed, in microseconds since the Unix epoch.
    pub at_us: i64,
    /// The request that began the failing work, if it is known: when it was sent, its operation, and its JSON.
    pub origin: Option<(i64, &'static str, String)>,
}

impl fmt::Display for BrokenPromise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}. Got {}", self.subject, self.promise, self.got)
    }
}

impl Finding {
    /// The distinct findings of a run, worst first. An `Err` is the message of a panic.
    pub fn all(result: &Result<Report, String>) -> Vec<Self> {
        let Ok(report) = result else {
            return vec![Self::Panic];
        };
        let mut all: Vec<Self> = Vec::new();
        // Under this contract one rule covers several clauses. Findings name the clause, so that shrinking
        // cannot turn the violation of one clause into that of another.
        let by_clause = report.history.header.contract == Some(Contract::dynamodb_exclusive().name);
        let violations = report.verdict.violations.iter().map(|it| Self::Violation {
            rule: it.clauses.first().filter(|_| by_clause).map_or(it.rule.name(), String::as_str).to_owned(),
            grade: it.grade,
        });
        let unfinished = report.unfinished.iter().map(|operation| {
            let kind = operation.split(" of table ").next().unwrap_or(operation);
            Self::Unfinished(kind.to_owned())
        });
        let broken = report.broken.iter().map(|broken| Self::Broken(broken.promise.to_owned()));
        for finding in violations.chain(broken).chain(unfinished) {
            if !all.contains(&finding) {
                all.push(finding);
            }
        }
        all
    }

    /// A short form for file names.
    pub fn slug(&self) -> String {
        let text = match self {
            Self::Violation { rule, .. } => rule.clone(),
            Self::Broken(_) => "broken".to_owned(),
            Self::Unfinished(operation) => format!("unfinished {operation}"),
            Self::Panic => "panic".to_owned(),
        };
        text.to_lowercase().replace(' ', "-")
    }

    /// Describes the worst finding of a run, if there is one.
    pub fn describe(result: &Result<Report, String>) -> Option<String> {
        let report = match result {
            Err(panic) => return Some(format!("the simulation panicked: {panic}")),
            Ok(report) => report,
        };
        let violation = report.verdict.violations.first();
        let description = violation.map(|it| it.witness.summary.clone());
        description.or_else(|| report.broken.first().map(ToString::to_string)).or_else(|| {
            let operation = report.unfinished.first()?;
            Some(format!("did not finish: {operation}"))
        })
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Violation { rule, grade } => {
                let grade = format!("{grade:?}").to_lowercase();
                write!(f, "{rule} ({grade})")
            }
            Self::Broken(guarantee) => write!(f, "broken ({guarantee})"),
            Self::Unfinished(operation) => write!(f, "unfinished ({operation})"),
            Self::Panic => f.write_str("panic"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_is_read_as_it_was_written() {
        let findings = [
            Finding::Violation { rule: "item-order".to_owned(), grade: Grade::Documented },
            Finding::Unfinished("Backup".to_owned()),
            Finding::Panic,
        ];
        let text = serde_json::to_string(&findings).unwrap();
        insta::assert_snapshot!(text, @r#"[{"violation":{"rule":"item-order","grade":"documented"}},{"unfinished":"Backup"},"panic"]"#);
        assert_eq!(serde_json::from_str::<Vec<Finding>>(&text).unwrap(), findings);
        let description: Vec<String> = findings.iter().map(ToString::to_string).collect();
        assert_eq!(description, ["item-order (documented)", "unfinished (Backup)", "panic"]);
    }

    #[test]
    fn workload_violations_on_different_tables_are_the_same_finding() {
        let plan = crate::Plan::new(1, crate::Profile::quick(1));
        let run = |table: &str| Report {
            broken: vec![BrokenPromise {
                promise: "the window reaches back too far (PITR-CFG-008)",
                subject: table.to_owned(),
                expected: "a window from 00:10:00".to_owned(),
                got: "one from 00:00:00".to_owned(),
                ..BrokenPromise::default()
            }],
            ..Report::empty(&plan)
        };
        let (first_run, second_run) = (Ok(run("sim-0-hash")), Ok(run("sim-1-ranged")));
        assert_eq!(Finding::all(&first_run), Finding::all(&second_run));
        let description = Finding::all(&first_run).pop().unwrap().to_string();
        assert_eq!(description, "broken (the window reaches back too far (PITR-CFG-008))");
        assert!(Finding::describe(&first_run).unwrap().starts_with("sim-0-hash: "));
    }

    #[test]
    fn a_panic_is_a_finding() {
        let result = Err("at line 7".to_owned());
        assert_eq!(Finding::all(&result), [Finding::Panic]);
        assert_eq!(Finding::describe(&result).unwrap(), "the simulation panicked: at line 7");
    }
}
