//! Lints that need the whole corpus: the cases, the *clauses* (rules of DynamoDB) that they test, and the *records*
//! (observations of DynamoDB) that they cite.

use std::collections::BTreeSet;

use lookback_client::ledger::created_table_pointer;
use lookback_findings::json::Json;
use serde_json::Value;

use super::typed::untyped;
use super::{CallStep, Case};
use crate::corpus::Corpus;
use crate::program::Action;

/// A lint warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LintWarning {
    /// The id of the affected case, clause or record.
    pub about: String,
    /// What is wrong and what to do.
    pub text: String,
}

impl LintWarning {
    fn new(about: &str, text: String) -> Self {
        Self { about: about.to_owned(), text }
    }
}

/// Finds citations of unknown clauses or records, attribute values without a type, and table names that clean-up would
/// miss.
pub fn cases(corpus: &Corpus) -> Vec<LintWarning> {
    let mut findings = Vec::new();
    for case in &corpus.cases {
        let mut report = |text: String| findings.push(LintWarning::new(&case.id, text));
        if case.clauses.is_empty() && !case.id.starts_with(super::OWN) {
            let text = "cites no clause; a case of the catalogue needs the id of one from corpus/clauses in `clauses`";
            report(text.to_owned());
        }
        let of_steps = case.program().calls().filter_map(|it| it.clause.as_ref());
        for clause in case.clauses.iter().chain(of_steps) {
            if !corpus.clauses.contains_key(clause) {
                report(format!(
                    "cites {clause}, which is no clause of corpus/clauses; correct the id, or move it to `why`"
                ));
            }
        }
        for record in &case.records {
            if !corpus.records.contains_key(record) && !corpus.conflicts.contains_key(record) {
                report(format!("cites {record}, which is neither record nor conflict of corpus/records"));
            }
        }
        for name in untyped(case) {
            report(format!("writes {name} without its type; write {{\"S\": \"text\"}} or {{\"N\": \"1\"}}"));
        }
        check_table_names(case, &case.steps, &mut BTreeSet::new(), &mut report);
    }
    findings
}

/// Finds observable clauses that have neither a case nor a stated exemption, in the groups marked as fully covered.
pub fn open_clauses(corpus: &Corpus) -> Vec<LintWarning> {
    let cited = BTreeSet::from_iter(corpus.cases.iter().flat_map(|it| &it.clauses));
    let open = corpus.clauses.values().filter(|it| {
        corpus.complete.contains(&it.group) && it.observable() && it.no_case.is_none() && !cited.contains(&it.id)
    });
    let text = |statement| format!("has no case and no reason why: {statement}");
    open.map(|it| LintWarning::new(&it.id, text(&it.statement))).collect()
}

/// Finds records (observations of DynamoDB) that no case cites and whose `later` field does not explain why.
pub fn uncited_records(corpus: &Corpus) -> Vec<LintWarning> {
    let cited = BTreeSet::from_iter(corpus.cases.iter().flat_map(|it| &it.records));
    corpus
        .records
        .values()
        .filter(|record| record.later.is_none() && !cited.contains(&record.id))
        .map(|record| LintWarning::new(&record.id, format!("is cited by no case: {}", record.fact)))
        .collect()
}

/// Checks that the name of every created table starts with `${case}`, the prefix by which clean-up finds it.
/// `prefixed_bindings` collects the variables whose values have that prefix.
fn check_table_names(
    case: &Case,
    steps: &[Action],
    prefixed_bindings: &mut BTreeSet<String>,
    report: &mut dyn FnMut(String),
) {
    for step in steps {
        match step {
            Action::Call(call) => {
                if let Some(name) = created_table(call)
                    && !has_case_prefix(case, name, prefixed_bindings)
                {
                    let operation = call.call;
                    report(format!("{operation} makes the table {name}; its name must start with ${{case}}"));
                }
            }
            Action::Let(values) => {
                for (name, value) in &values.values {
                    if has_case_prefix(case, text(value), prefixed_bindings) {
                        prefixed_bindings.insert(name.clone());
                    }
                }
            }
            Action::Each(each) => {
                for (name, values) in &each.each {
                    let mut texts = values.iter().map(text);
                    if texts.all(|it| has_case_prefix(case, it, prefixed_bindings)) {
                        prefixed_bindings.insert(name.clone());
                    }
                }
                check_table_names(case, &each.steps, prefixed_bindings, report);
            }
            _ => {}
        }
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn has_case_prefix(case: &Case, name: &str, prefixed_bindings: &BTreeSet<String>) -> bool {
    let after_brace = name.strip_prefix("${");
    let Some(variable) = after_brace.and_then(|it| it.split('}').next()) else {
        return false;
    };
    let table = variable.strip_suffix(".arn").unwrap_or(variable);
    name.starts_with("${case}") || case.tables.contains_key(table) || prefixed_bindings.contains(variable)
}

/// The name of the table that a call is expected to create.
fn created_table(call: &CallStep) -> Option<&str> {
    let is_rejected = call.final_expectation().is_some_and(super::Expectation::wants_error);
    let pointer = created_table_pointer(call.call)?;
    if is_rejected || call.raw.as_ref().is_some_and(|raw| raw.body.is_some()) {
        return None;
    }
    call.input.text(pointer)
}
