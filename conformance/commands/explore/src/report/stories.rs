//! The story of a cause that has not been shrunk.

use lookback_cases::json::Json as _;
use lookback_cases::story;
use lookback_gate::story::{Event, Severity, Story, plain};
use lookback_machine::Goal;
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
        let told = self.example().map(story::of);
        let mut story = told.unwrap_or_else(|| Story::new(self.severity(), &self.cause));
        let mut goals = self.whole.iter().flat_map(|it| it.goals());
        if let Some((goal @ Goal::Refusal(operation, _), _)) =
            goals.find(|it| Some(*it.1.start()) == self.step)
        {
            story.title = story.title.replacen(operation.name(), &goal.to_string(), 1);
        }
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

/// An error with its message, or that there was none.
fn outcome(response: &str) -> String {
    let body = body(response).unwrap_or_default();
    let message = body.text("message").or(body.text("Message"));
    match body.text("__type").and_then(|it| it.rsplit('#').next()) {
        Some(error) => format!("{error}: {}", message.unwrap_or_default()),
        None if ["HTTP 200", "all pages"]
            .iter()
            .any(|it| response.starts_with(it)) =>
        {
            "success".to_owned()
        }
        None => response.to_owned(),
    }
}

impl CauseReport {
    /// The two sides of the first place in the responses that has this cause.
    fn place(&self) -> Option<[String; 2]> {
        let (expected, found) = (body(&self.expected)?, body(&self.found)?);
        let (at, mut sides) = (self.cause.at.trim_start_matches(READ_BACK_PREFIX), None);
        visit_differences(&expected, &found, &mut Vec::new(), &mut |path, _, _| {
            // Lists of items were compared in no order, and a value needs its type.
            let place = path.get(..path.len().saturating_sub(at.contains("/../").into()));
            let pointer = format!("/{}", place.unwrap_or_default().join("/"));
            let shown = |it: &Value| {
                it.pointer(&pointer)
                    .map_or("nothing".into(), Value::to_string)
            };
            if !pointer.contains('*') && at == generic_path(path) && sides.is_none() {
                sides = Some([format!("{pointer}: {}", shown(&expected)), shown(&found)]);
            }
        });
        sides
    }

    pub(crate) fn story(&self) -> Story {
        let (cause, whole) = (&self.cause, [&self.expected, &self.found]);
        let inputs = self.examples.iter().map(|it| it.request.parse());
        let triggers = inputs.map(|it| Trigger::all_of(&it.unwrap_or_default()));
        let common = triggers.reduce(|all, it| &all & &it);
        let common = common.filter(|_| self.examples.len() >= EXAMPLES_MIN);
        let needs = Trigger::phrase(&common.unwrap_or_default());
        let [expected, got] = match cause.kind {
            Kind::Body => (self.place()).unwrap_or(whole.map(|it| it.replace("HTTP 200 ", ""))),
            _ => whole.map(|it| outcome(it)),
        };
        // Its message tells one rejection from another.
        let message = match cause.severity() {
            Severity::Rejection => format!(": {}", plain::cut(&plain::names(&got), 110)),
            Severity::Acceptance => format!(" ({})", plain::cut(&plain::names(&expected), 110)),
            _ => String::new(),
        };
        let title = format!("{}{needs} {}{message}", cause.operation, cause.symptom());
        let mut story = Story::new(cause.severity(), title);
        let details = plain::request_text(self.first().1);
        story.events = vec![Event::new(0.0, &cause.operation, &details)];
        story.sides(&expected, &[("got", &got)]);
        story
    }
}
