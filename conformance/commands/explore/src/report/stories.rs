//! The story of a cause that has not been shrunk.

use lookback_cases::story;
use lookback_gate::story::{Event, Severity, Story, plain};
use lookback_reproduce::Trigger;
use serde_json::Value;

use super::CauseReport;
use crate::judge::items::difference::{Kind, generic_path, visit_differences};
use crate::judge::items::execute::READ_BACK_PREFIX;
use crate::judge::recovery::Finding;

/// What fewer random requests have in common may be chance.
const EXAMPLES_MIN: usize = 3;

impl Finding {
    pub(crate) fn story(&self) -> Story {
        let mut story = self
            .example()
            .map_or_else(|| Story::new(self.severity(), &self.cause), story::of);
        match (&self.heading, &self.fault) {
            (Some(heading), _) => story.title.clone_from(heading),
            (None, Some((fault, _))) => story.title += &format!(" after a {}", fault.noun()),
            (None, None) => {}
        }
        if self.example().is_none() {
            story.fact("seen", &plain::text(&self.detail));
        }
        if self.is_flaky {
            story.fact("flaky", "it did not happen again");
        }
        story.severity = self.severity();
        story
    }
}

/// The body of a response as the report keeps it, unless that is truncated.
fn body(response: &str) -> Option<Value> {
    response.get(response.find('{')?..)?.parse().ok()
}

/// An error with its message, or else the response without its body.
fn outcome(response: &str) -> String {
    let body = body(response).unwrap_or_default();
    let text = |name| body.get(name).and_then(Value::as_str);
    match text("__type").and_then(|it| it.rsplit('#').next()) {
        Some(error) => format!(
            "{error}: {}",
            text("message").or(text("Message")).unwrap_or_default()
        ),
        None if response.starts_with("HTTP 200") || response.starts_with("all pages") => {
            "success".to_owned()
        }
        None => response.to_owned(),
    }
}

impl CauseReport {
    /// The two responses, or only the first place in them that has this cause.
    fn sides(&self) -> [String; 2] {
        let whole = [&self.expected, &self.found];
        let mut sides = None;
        if let (Kind::Body, [Some(expected), Some(found)]) =
            (self.cause.kind, whole.map(|it| body(it)))
        {
            visit_differences(
                &expected,
                &found,
                &mut Vec::new(),
                &mut |path, expected, found| {
                    // Lists of items were compared in no order, and a value needs its type.
                    let is_own = !path.iter().any(|it| it == "*")
                        && self.cause.at.trim_start_matches(READ_BACK_PREFIX) == generic_path(path);
                    let (place, kind) = match path.split_last() {
                        Some((kind, place)) if self.cause.at.contains("/../") => {
                            (place, Some(kind))
                        }
                        _ => (path, None),
                    };
                    let shown = |value: Option<&Value>| match (value, kind) {
                        (None, _) => "nothing".to_owned(),
                        (Some(it), Some(kind)) => serde_json::json!({ kind: it }).to_string(),
                        (Some(it), None) => it.to_string(),
                    };
                    if is_own && sides.is_none() {
                        sides = Some([
                            format!("/{}: {}", place.join("/"), shown(expected)),
                            shown(found),
                        ]);
                    }
                },
            );
        }
        sides.unwrap_or_else(|| {
            whole.map(|it| {
                if self.cause.kind == Kind::Body {
                    it.replace("HTTP 200 ", "")
                } else {
                    outcome(it)
                }
            })
        })
    }

    pub(crate) fn story(&self) -> Story {
        let (cause, request) = (&self.cause, self.first().1);
        let triggers = self
            .examples
            .iter()
            .map(|it| Trigger::all_of(&it.request.parse().unwrap_or_default()));
        let common = triggers
            .reduce(|all, it| &all & &it)
            .filter(|_| self.examples.len() >= EXAMPLES_MIN);
        let needs = Trigger::phrase(&common.unwrap_or_default());
        let mut story = Story::new(
            cause.severity(),
            format!("{}{needs} {}", cause.operation, cause.symptom()),
        );
        let details = plain::request_text(request);
        story.events.push(Event {
            at_s: 0,
            operation: cause.operation.clone(),
            details,
        });
        let [expected, got] = self.sides();
        // Its message tells one rejection from another.
        match story.severity {
            Severity::Rejection => {
                story.title += &format!(": {}", plain::cut(&plain::names(&got), 110))
            }
            Severity::Acceptance => {
                story.title += &format!(" ({})", plain::cut(&plain::names(&expected), 110))
            }
            _ => {}
        }
        story.sides([("expected", &expected), ("got", &got)]);
        story
    }
}
