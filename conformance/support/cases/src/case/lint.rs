//! Lints that need the whole corpus.

use std::collections::BTreeSet;

use serde_json::Value;

use super::typed::untyped;
use super::{CallStep, Case, Step};
use crate::corpus::Corpus;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::idle_records;

/// A lint warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The id of the affected case, clause or record.
    pub about: String,
    /// What is wrong and what to do.
    pub text: String,
}

impl Finding {
    fn new(about: &str, text: String) -> Self {
        Self {
            about: about.to_owned(),
            text,
        }
    }
}

/// Finds citations of unknown clauses or records, attribute values without a type, and table names that clean-up would miss.
pub fn cases(corpus: &Corpus) -> Vec<Finding> {
    let mut findings = Vec::new();
    for case in &corpus.cases {
        if case.clauses.is_empty() && !case.id.starts_with(super::OWN) {
            let text = "cites no clause; a case of the catalogue needs the id of one from corpus/clauses in `clauses`";
            findings.push(Finding::new(&case.id, text.to_owned()));
        }
        for clause in case
            .clauses
            .iter()
            .filter(|id| !corpus.clauses.contains_key(*id))
        {
            findings.push(Finding::new(
                &case.id,
                format!("cites {clause}, which is no clause of corpus/clauses; correct the id, or move it to `why`"),
            ));
        }
        for record in case
            .records
            .iter()
            .filter(|id| !corpus.records.contains_key(*id) && !corpus.conflicts.contains_key(*id))
        {
            findings.push(Finding::new(
                &case.id,
                format!("cites {record}, which is neither record nor conflict of corpus/records"),
            ));
        }
        for name in untyped(case) {
            findings.push(Finding::new(
                &case.id,
                format!(
                    "writes {name} without its type; write {{\"S\": \"text\"}} or {{\"N\": \"1\"}}"
                ),
            ));
        }
        let mut prefixed_bindings = BTreeSet::new();
        check_table_names(case, &case.steps, &mut prefixed_bindings, &mut findings);
    }
    findings
}

/// Finds observable clauses that have neither a case nor a stated exemption, in the groups marked as fully covered.
pub fn open_clauses(corpus: &Corpus) -> Vec<Finding> {
    let cited: BTreeSet<&str> = corpus
        .cases
        .iter()
        .flat_map(|case| case.clauses.iter().map(String::as_str))
        .collect();
    corpus
        .clauses
        .values()
        .filter(|clause| corpus.complete.contains(&clause.group))
        .filter(|clause| {
            clause.observable() && clause.no_case.is_none() && !cited.contains(clause.id.as_str())
        })
        .map(|clause| {
            Finding::new(
                &clause.id,
                format!("has no case and no reason why: {}", clause.statement),
            )
        })
        .collect()
}

/// Finds records (observations of DynamoDB) that no case cites and whose `later` field does not explain why.
pub fn uncited_records(corpus: &Corpus) -> Vec<Finding> {
    let cited: BTreeSet<&str> = corpus
        .cases
        .iter()
        .flat_map(|case| case.records.iter().map(String::as_str))
        .collect();
    corpus
        .records
        .values()
        .filter(|record| record.later.is_none() && !cited.contains(record.id.as_str()))
        .map(|record| Finding::new(&record.id, format!("is cited by no case: {}", record.fact)))
        .collect()
}

/// Checks that the name of every created table starts with `${case}`, the prefix by which clean-up finds it. `prefixed_bindings`
/// collects the variables whose values have that prefix.
fn check_table_names(
    case: &Case,
    steps: &[Step],
    prefixed_bindings: &mut BTreeSet<String>,
    findings: &mut Vec<Finding>,
) {
    for step in steps {
        match step {
            Step::Call(call) => {
                if let Some(name) = created_table(call)
                    .filter(|name| !has_case_prefix(case, name, prefixed_bindings))
                {
                    let text = format!(
                        "{} makes the table {name}; its name must start with ${{case}}",
                        call.call
                    );
                    findings.push(Finding::new(&case.id, text));
                }
            }
            Step::Let(values) => {
                for (name, value) in &values.values {
                    if value
                        .as_str()
                        .is_some_and(|text| has_case_prefix(case, text, prefixed_bindings))
                    {
                        prefixed_bindings.insert(name.clone());
                    }
                }
            }
            Step::Each(each) => {
                for (name, values) in &each.each {
                    if values.iter().all(|value| {
                        value
                            .as_str()
                            .is_some_and(|text| has_case_prefix(case, text, prefixed_bindings))
                    }) {
                        prefixed_bindings.insert(name.clone());
                    }
                }
                check_table_names(case, &each.steps, prefixed_bindings, findings);
            }
            _ => {}
        }
    }
}

fn has_case_prefix(case: &Case, name: &str, prefixed_bindings: &BTreeSet<String>) -> bool {
    let leading_binding = name
        .strip_prefix("${")
        .and_then(|rest| rest.split('}').next());
    name.starts_with("${case}")
        || leading_binding.is_some_and(|binding| {
            let table = binding.strip_suffix(".arn").unwrap_or(binding);
            case.tables.contains_key(table) || prefixed_bindings.contains(binding)
        })
}

/// The name of the table that a call is expected to create.
fn created_table(call: &CallStep) -> Option<&str> {
    let is_rejected = call
        .expect
        .as_ref()
        .or(call.until.as_ref())
        .is_some_and(super::Expectation::wants_error);
    let pointer = match call.call.as_str() {
        "CreateTable" => "/TableName",
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => "/TargetTableName",
        "ImportTable" => "/TableCreationParameters/TableName",
        _ => return None,
    };
    if is_rejected || call.raw.as_ref().is_some_and(|raw| raw.body.is_some()) {
        return None;
    }
    call.input.pointer(pointer).and_then(Value::as_str)
}
