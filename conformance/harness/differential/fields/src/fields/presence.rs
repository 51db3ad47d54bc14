//! Judges a field that only the reference model's response has, or only the service's.
//!
//! That need not be a defect: the field may be optional, or an empty list may stand for an absent one. The field's
//! *row* in `corpus/api/fields.txt` says when it has to be there, and when it must not.

use lookback_case_format::knowledge::changes::says_nothing;
use lookback_case_format::knowledge::is_unknown_member;
use serde_json::{Value, json};

use super::classes::{FieldClass, KnowledgeRow, Presence};
use super::compare::DescriptionWalk;
use super::position::Part;
use super::report::{How, Wrong};

/// The side that has a field which the other lacks.
#[derive(Clone, Copy, PartialEq)]
enum Holder {
    Model,
    Service,
}

impl DescriptionWalk<'_> {
    /// Whether a field cannot be compared yet, because the model and the service do not show the status that it needs.
    pub(super) fn is_too_early_for(&self, row: &KnowledgeRow) -> bool {
        match row.presence {
            Presence::Settled => !self.described.has_ended,
            Presence::Staged => !self.described.has_same_status,
            _ => false,
        }
    }

    pub(super) fn compare_missing(&mut self, model: &Value) {
        if let Some(row) = self.demanding_row(model, Holder::Model) {
            let wrong = Wrong::new("a value", json!({ "$any": true }));
            self.report(row, How::Missing, wrong, None);
        }
    }

    pub(super) fn compare_extra(&mut self, shown: &Value) {
        let is_in_response = !self.call.is_of_files();
        if is_in_response && is_unknown_member(self.call.operation, &self.position.pointer()) {
            return self.report_unknown_member(shown);
        }
        if let Some(row) = self.demanding_row(shown, Holder::Service) {
            let wrong = Wrong::new("nothing", json!({ "$not": any_like(shown) }));
            return self.report(row, How::Extra, wrong, Some(shown));
        }
        // The service is allowed to have the field. Some classes of field can be checked without a value of the model:
        // a size must not be negative, for example.
        let is_bounded = |row: &&KnowledgeRow| {
            let has_own_row = row.path == self.position.path();
            let has_bounds = matches!(row.class, FieldClass::Statistic | FieldClass::Past | FieldClass::Text);
            has_own_row && has_bounds && !shown.is_object()
        };
        if let Some(row) = self.row().filter(is_bounded)
            && let Some(mut wrong) = self.compare_values(row, &Value::Null, shown)
        {
            wrong.pattern = json!({ "$one_of": [{ "$not": { "$any": true } }, wrong.pattern] });
            self.report(row, How::Wrong, wrong, Some(shown));
        }
    }

    /// The row that makes it a defect that only `holder` has the current field, or a field inside it. `None` if the
    /// difference is allowed.
    fn demanding_row(&mut self, value: &Value, holder: Holder) -> Option<&'static KnowledgeRow> {
        if self.counts_as_absent(value, holder) {
            return None;
        }
        if let Some(row) = self.row() {
            return self.is_demanded(row, value, holder).then_some(row);
        }
        value.as_object()?.iter().find_map(|(name, inner)| {
            let part = Part::Field(name.clone());
            self.within(part, |it| it.demanding_row(inner, holder))
        })
    }

    fn counts_as_absent(&self, value: &Value, holder: Holder) -> bool {
        let name = self.position.name();
        // Only a table that is not provisioned is known to have a summary of its billing.
        let is_default_billing = name == "BillingMode" && self.section.subject == "table" && value == "PROVISIONED";
        // A service may leave out a whole setting that is off, but not the status in one that it shows.
        let is_missing_status = holder == Holder::Model && value == "DISABLED";
        let is_empty = says_nothing(&name, value) && !is_missing_status;
        is_empty || is_default_billing || self.call.open.contains(&name.as_str())
    }

    fn is_demanded(&self, row: &KnowledgeRow, value: &Value, holder: Holder) -> bool {
        if holder == Holder::Service {
            // The row of a structure does not say that the model has all of its parts.
            let is_of_outer_structure = row.path != self.position.path();
            let is_alternative = row.alternatives.iter().any(|it| value == it);
            if is_of_outer_structure || is_alternative {
                return false;
            }
        }
        match row.presence {
            Presence::Optional => false,
            Presence::Repeated => holder == Holder::Model && self.was_shown(row, value),
            Presence::Required => holder == Holder::Model,
            Presence::Exact | Presence::Literal => true,
            Presence::Active | Presence::Settled => self.described.has_ended,
            Presence::Staged => self.described.has_same_status,
        }
    }
}

/// A pattern that matches an extra field like `shown`, but not an empty list or a stream setting in the other state.
/// The comparison treats empty values as absent, and a saved test has to agree with it.
fn any_like(shown: &Value) -> Value {
    match (shown, shown.get("StreamEnabled")) {
        (Value::Array(_), _) => json!({ "$contains": [{ "$any": true }] }),
        (_, Some(is_enabled)) => json!({ "StreamEnabled": is_enabled }),
        _ => json!({ "$any": true }),
    }
}
