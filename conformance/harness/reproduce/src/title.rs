//! Describes the failure of a [`Reproduction`], a shrunk case, as a title for reports and as the name of its test.
//!
//! A title has up to three parts, as in "an import ends as FAILED with Delimiter (ItemValidationError)":
//!
//! | part | example | module |
//! | --- | --- | --- |
//! | the *symptom*: what goes wrong | an import ends as FAILED | `symptom` |
//! | the *trigger*: what the failure needs | with Delimiter | `trigger`, `request`, `value` |
//! | the error | ItemValidationError | this one |
//!
//! The reason of a broken promise has the same symptom, after all that its `history` needs.

mod history;
pub mod request;
mod symptom;
mod trigger;
mod value;

use lookback_case_format::case::Case;
use lookback_findings::{failure_report, words};

use crate::pytest::snake_case;
use crate::reproduction::Reproduction;
use request::Trigger;

/// The most characters in the name of a test.
const NAME_CHARS_MAX: usize = 80;

/// Turns a phrase into a Python identifier. To keep it short, drops articles, "HTTP 400", and all but the last field of
/// a path: "a wrong /Table/Keys/*" becomes `wrong_keys`.
fn identifier(text: &str) -> String {
    let text = text.replace("with HTTP 400 ", "with ");
    let mut words = Vec::new();
    for word in text.split(' ') {
        if matches!(word, "a" | "an" | "the") {
            continue;
        }
        // A word that is no path is its own last field.
        if let Some(last_field) = word.rsplit('/').find(|segment| *segment != "*") {
            words.push(last_field);
        }
    }
    snake_case(&words.join(" "))
}

/// The whole words at the start of an identifier that fit into [`NAME_CHARS_MAX`].
fn first_words(identifier: &str) -> &str {
    let mut words = identifier;
    while words.len() > NAME_CHARS_MAX
        && let Some((fewer, _)) = words.rsplit_once('_')
    {
        words = fewer;
    }
    words.get(..NAME_CHARS_MAX).unwrap_or(words)
}

impl Reproduction {
    /// What goes wrong, and what it needs for that.
    pub fn title(&self) -> String {
        let symptom = self.symptom_with_features();
        match (self.trigger(), self.error()) {
            (None, None) => symptom,
            (None, Some(error)) => format!("{symptom} with {error}"),
            (Some(trigger), None) => format!("{symptom} {trigger}"),
            (Some(trigger), Some(error)) => format!("{symptom} {trigger} ({error})"),
        }
    }

    /// Names its test after the case that it comes from, if that is handwritten and a request has the wrong outcome.
    /// Only the case says what is special about the request.
    pub fn name_after(&mut self, case: &Case) {
        if self.sequence.is_handwritten && self.finding().is_wrong_status_or_error() {
            self.name_of_case = Some(snake_case(&case.id));
        }
    }

    /// The title as a Python name. It is the first of these that fits into [`NAME_CHARS_MAX`]: the symptom with the
    /// trigger, the symptom with the error, the symptom, and as many words as fit of the symptom without the features
    /// of its request.
    pub fn name(&self) -> String {
        if let Some(name) = &self.name_of_case {
            return first_words(name).to_owned();
        }
        let symptom = self.symptom_with_features();
        let error = self.error().map(|error| format!("with {error}"));
        for detail in [self.trigger(), error].into_iter().flatten() {
            let name = identifier(&format!("{symptom} {detail}"));
            if name.len() <= NAME_CHARS_MAX {
                return name;
            }
        }
        match identifier(&symptom) {
            name if name.len() <= NAME_CHARS_MAX => name,
            _ => first_words(&identifier(&self.symptom())).to_owned(),
        }
    }

    /// The error of a request, or the FailureCode of a job, that should have succeeded. `None` if there is none, or the
    /// symptom names it.
    fn error(&self) -> Option<String> {
        if let Some(code) = self.failure_code() {
            return (!code.is_empty()).then(|| code.to_owned());
        }
        let is_in_symptom = failure_report::title_of_earlier_cause(self.finding()).is_some();
        let should_have_succeeded = self.check().is_items() || self.rejects_call();
        if is_in_symptom || !should_have_succeeded {
            return None;
        }
        self.finding().got.reply().map(words::outcome)
    }

    /// Whether the service rejected the failing step's own valid request, as opposed to one that the runner sends to
    /// poll or to read items.
    fn rejects_call(&self) -> bool {
        self.finding().is_wrong_rejection() && (self.check().operation().is_some() || self.check().is_restart())
    }

    /// The symptom. If it starts with the failing operation, the triggers in the request are inserted, as in
    /// `Query with Limit`.
    fn symptom_with_features(&self) -> String {
        let symptom = self.symptom();
        let check = self.check();
        // In a minimal case, the shrinker has removed every option that the failure does not need, so those that are
        // left are triggers. In any other case they may be incidental. A wrong field has a complete title already.
        if !self.needs_its_options() || check.marks.field.is_some() {
            return symptom;
        }
        let operation = self.operation();
        let Some(rest) = symptom.strip_prefix(&format!("{operation} ")) else {
            return symptom;
        };
        let mut triggers = Trigger::all_of(check.input());
        // The item in the error of a failed condition needs a condition, but no particular one.
        if check.wants_error() && self.finding().pointer().is_some() {
            triggers.retain(|it| matches!(it, Trigger::Parameter(_)));
        }
        let needs = Trigger::phrase(&triggers);
        format!("{operation}{needs} {rest}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_ends_with_a_whole_word() {
        let name = "transact_write_items_returns_validation_exception_instead_of_transaction_canceled_exception";
        assert!(first_words(name).ends_with("_instead_of_transaction"));
        assert_eq!(first_words("scan_fails"), "scan_fails");
    }
}
