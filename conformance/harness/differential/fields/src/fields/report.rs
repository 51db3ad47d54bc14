//! Turns a field that differs from the reference model's into a finding. The finding has a title, such as
//! "DescribeBackup has a wrong BillingMode", the id of the broken rule (its *clause*), and an *assertion*: a JSON
//! pattern by which a saved test can check the same field without the model.

use lookback_case_format::knowledge::changes::changes_of;
use lookback_client::Operation::RestoreTableToPointInTime;
use lookback_findings::finding::{Finding, Got, Wanted};
use serde_json::{Value, json};

use super::classes::{FieldClass, KnowledgeRow};
use super::compare::DescriptionWalk;
use super::{Assertion, VariableSource};

/// The members of an `export` step's result that hold manifest-summary.json, and that file's times in seconds.
const SUMMARY: &str = "summary";
const TIMES_OF_SUMMARY: &str = "times";

/// In what way a field is wrong.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum How {
    Missing,
    Extra,
    Wrong,
    WrongElements,
    MissingEntry,
    ExtraEntry,
    TooManyEntries,
}

impl How {
    /// What stands between the operation and the field in a title.
    fn words(self) -> &'static str {
        match self {
            Self::Missing => "lacks",
            Self::Extra => "has an extra",
            Self::Wrong => "has a wrong",
            Self::WrongElements => "has wrong",
            Self::MissingEntry => "lacks an entry in",
            Self::ExtraEntry => "has an extra entry in",
            Self::TooManyEntries => "has too many",
        }
    }
}

/// What a wrong field should have been.
pub(super) struct Wrong {
    /// In words, for the report.
    pub wanted: String,
    pub pattern: Value,
    /// The model's value, for a `pattern` that is the placeholder `FROM_MODEL`.
    pub value: Value,
    pub variables: Vec<(String, VariableSource)>,
    /// The rule to cite, if it is not the one in the field's row of `corpus/api/fields.txt`.
    pub clause: Option<&'static str>,
}

impl Wrong {
    pub fn new(wanted: impl Into<String>, pattern: Value) -> Self {
        Self { wanted: wanted.into(), pattern, value: Value::Null, variables: Vec::new(), clause: None }
    }

    pub fn by(self, clause: &'static str) -> Self {
        Self { clause: Some(clause), ..self }
    }

    pub fn with(mut self, name: &str, source: VariableSource) -> Self {
        self.variables.push((name.to_owned(), source));
        self
    }
}

impl DescriptionWalk<'_> {
    /// Adds a finding about the current field. `shown` is the service's value.
    pub fn report(&mut self, row: &KnowledgeRow, how: How, wrong: Wrong, shown: Option<&Value>) {
        let is_of_restore_to_time =
            self.call.operation == RestoreTableToPointInTime && self.position.member() == "RestoreSummary";
        let clause = match is_of_restore_to_time {
            true => "PITR-RESTORE-012",
            false => wrong.clause.unwrap_or(row.clause),
        };
        let pattern = match self.may_show_several_states() {
            true => self.pattern_against(row, how, wrong.pattern, shown),
            false => self.pattern_for(row, wrong.pattern, shown),
        };
        let assertion = Assertion {
            value: wrong.value,
            may_follow_loss: matches!(
                row.class,
                FieldClass::Count | FieldClass::Lines | FieldClass::Entries | FieldClass::Write
            ),
            variables: [self.variables.clone(), wrong.variables].concat(),
            ..self.assertion(how, pattern)
        };
        let (pointer, got) = (self.position.pointer(), Got::of(shown));
        self.found.push(finding(&pointer, clause, wrong.wanted, got, assertion));
    }

    /// Adds a finding about a member that the API does not have, and that no rule is about.
    pub fn report_unknown_member(&mut self, shown: &Value) {
        let of_root = self.position.pattern_of_root(json!({ "$any": true }));
        let pattern = self.position.pattern_of_response(json!({ "$not": of_root }));
        let assertion = Assertion { variables: self.variables.clone(), ..self.assertion(How::Extra, pattern) };
        let pointer = self.position.pointer();
        self.found.push(Finding {
            assertion: Some(assertion.into()),
            ..Finding::at(&pointer, Wanted::NoSuchMember, Got::of(Some(shown)))
        });
    }

    /// An assertion about the current field, without variables.
    fn assertion(&self, how: How, pattern: Value) -> Assertion {
        let (mut field, mut name) = (self.position.path(), self.position.name());
        if field.is_empty() {
            field = self.position.root.last().cloned().unwrap_or_default();
            name.clone_from(&field);
        }
        let holder = match field.contains("Indexes/") {
            true => "index",
            false => self.section.subject,
        };
        let title = match (field.as_str(), how) {
            (SUMMARY, How::Missing) => format!("an export lacks {}", self.call.name),
            _ => format!("{} {} {field}", self.call.name, how.words()),
        };
        Assertion {
            title,
            topic: format!("{holder} {} {name}", how.words()).to_lowercase(),
            step: self.call.step,
            is_of_files: self.call.is_of_files(),
            pattern,
            ..Assertion::default()
        }
    }

    /// The pattern for a response that has `wanted` at the current position.
    fn pattern_for(&self, row: &KnowledgeRow, wanted: Value, shown: Option<&Value>) -> Value {
        let of_root = self.position.pattern_of_root(wanted);
        // A pattern cannot read the times of a manifest, so the document has them in seconds too.
        let is_time = matches!(row.class, FieldClass::Time | FieldClass::Near);
        if is_time && shown.is_some() && self.position.root == [SUMMARY] {
            return json!({ TIMES_OF_SUMMARY: of_root });
        }
        self.position.pattern_of_response(of_root)
    }

    /// Whether the current field is in a setting that the response may show from before or after its change.
    fn may_show_several_states(&self) -> bool {
        changes_of(self.call.operation).any(|it| it.member == self.position.member())
    }

    /// A pattern that rejects only the defect that was seen. Demanding `wanted` would be too strict for a setting that
    /// may be shown from before or after its change.
    fn pattern_against(&self, row: &KnowledgeRow, how: How, wanted: Value, shown: Option<&Value>) -> Value {
        let flaw = match (how, shown) {
            (How::WrongElements, Some(selectors)) => json!({ "$unordered": selectors }),
            (How::Wrong, Some(value)) if row.class == FieldClass::Equal => self.template(value),
            (_, Some(_)) => json!({ "$all": [{ "$any": true }, { "$not": wanted }] }),
            (_, None) => json!({ "$not": wanted }),
        };
        let of_root = self.position.pattern_of_root(flaw);
        self.position.pattern_of_response(json!({ "$not": of_root }))
    }
}

pub(super) fn finding(pointer: &str, clause: &str, wanted: String, got: Got, assertion: Assertion) -> Finding {
    Finding {
        clause: Some(clause.to_owned()),
        assertion: Some(assertion.into()),
        ..Finding::at(pointer, Wanted::Words(wanted), got)
    }
}
