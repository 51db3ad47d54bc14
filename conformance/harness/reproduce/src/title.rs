//! Describes the failure of a `Reproduction`, as a title for reports and as the name of its test.
//!
//! A title has up to three parts: the *symptom* (what goes wrong), the *trigger* (what the failure needs), and the error.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

pub mod request;
mod symptom;
mod trigger;
mod value;

use lookback_cases::words;

use crate::pytest::snake_case;
use crate::reproduction::Reproduction;
use request::Trigger;

/// The most characters of a name.
const NAME_CHARS_MAX: usize = 80;

/// Turns a phrase into a Python identifier. To keep it short, drops articles, "HTTP 400", and all but the last field of a path.
fn identifier(text: &str) -> String {
    let text = text.replace("with HTTP 400 ", "with ");
    let mut words = Vec::new();
    for word in text
        .split(' ')
        .filter(|it| !["a", "an", "the"].contains(it))
    {
        let last_field = word.rsplit('/').find(|segment| *segment != "*");
        words.extend(last_field);
    }
    snake_case(&words.join(" "))
}

impl Reproduction {
    /// What goes wrong, and what it needs for that.
    pub fn title(&self) -> String {
        match (self.what(), self.trigger(), self.error()) {
            (what, None, None) => what,
            (what, None, Some(error)) => format!("{what} with {error}"),
            (what, Some(trigger), None) => format!("{what} {trigger}"),
            (what, Some(trigger), Some(error)) => format!("{what} {trigger} ({error})"),
        }
    }

    /// Its title as a name of Python. A phrase that does not fit is left out as a whole.
    pub fn name(&self) -> String {
        let what = self.what();
        let error = self.error().map(|it| format!("with {it}"));
        let details = self.trigger().into_iter().chain(error);
        let mut names = details.map(|it| identifier(&format!("{what} {it}")));
        let mut name = names
            .find(|it| it.len() <= NAME_CHARS_MAX)
            .unwrap_or_else(|| identifier(&what));
        name.truncate(NAME_CHARS_MAX);
        name.trim_end_matches('_').to_owned()
    }

    /// The error of a request or a job that should have succeeded.
    fn error(&self) -> Option<String> {
        if let Some(code) = self.failure_code() {
            return (!code.is_empty()).then(|| code.to_owned());
        }
        if !self.check().is_items() && !self.rejects_call() {
            return None;
        }
        self.finding().got.reply().map(words::outcome)
    }

    /// Whether the service rejected the check's own valid request, as opposed to one that the runner sends to poll or to read items.
    fn rejects_call(&self) -> bool {
        self.finding().is_wrong_rejection()
            && (self.check().operation().is_some() || self.check().is_restart())
    }

    /// The symptom. If it starts with the failing operation, the triggers in the request are inserted, as in `Query with Limit`.
    fn what(&self) -> String {
        let symptom = self.symptom();
        let check = self.check();
        if !self.is_minimal || check.marks.field.is_some() {
            return symptom;
        }
        let operation = self.operation();
        let Some(rest) = symptom.strip_prefix(&format!("{operation} ")) else {
            return symptom;
        };
        let needs = Trigger::phrase(&Trigger::all_of(check.input()));
        format!("{operation}{needs} {rest}")
    }
}
