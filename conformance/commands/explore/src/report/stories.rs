//! Describes a finding that has not been shrunk as a [`Story`]: the title, requests, and expected and actual results that a report
//! prints for a failure.
//!
//! - A *cause* is the symptom by which failures are grouped.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.

use lookback_cases::json::Json as _;
use lookback_cases::story;
use lookback_gate::story::{Event, Severity, Story, plain};
use lookback_machine::Goal;
use lookback_reproduce::Trigger;
use serde_json::Value;

use super::CauseReport;
use crate::judge::items::difference::{Kind, READ_BACK_PREFIX, generic_path, visit_differences};
use crate::judge::recovery::Finding;

/// The minimum number of requests with one cause before the title names what they have in common. With fewer, that may be chance.
const EXAMPLES_MIN: usize = 3;
/// The maximum length of an error message in a title.
const MESSAGE_CHARS_MAX: usize = 110;

impl Finding {
    pub(crate) fn story(&self) -> Story {
        let mut story = match self.example() {
            Some(example) => story::of(example),
            None => {
                let mut story = Story::new(self.severity(), &self.cause);
                story.fact("seen", &plain::text(&self.detail));
                story
            }
        };
        story.severity = self.severity();
        // A `Refusal` goal is a request that the service must reject. It prints as "OPERATION with OBSTACLE", so putting it in place of
        // the operation's name makes the title say why a rejection was expected.
        if let Some(goal @ Goal::Refusal(operation, _)) = &self.goal_of_step() {
            story.title = story.title.replacen(operation.name(), &goal.to_string(), 1);
        }
        if let Some(heading) = &self.heading {
            story.title.clone_from(heading);
        } else if let Some(needed) = &self.fault {
            story.title += &format!(" after a {}", needed.fault.noun());
        }
        if self.is_flaky {
            story.fact("flaky", "it did not happen again");
        }
        story
    }

    /// The goal whose request is the failing step.
    fn goal_of_step(&self) -> Option<Goal> {
        let step = self.step?;
        let mut goals = self.whole.as_ref()?.goals().into_iter();
        goals
            .find(|(_, steps)| *steps.start() == step)
            .map(|(goal, _)| goal)
    }
}

/// Parses the JSON body out of a response that the report stores as text. `None` if there is no body, or it was truncated.
fn body(response: &str) -> Option<Value> {
    let start = response.find('{')?;
    response.get(start..)?.parse().ok()
}

/// The error of a response with its message, or "success".
fn outcome(response: &str) -> String {
    let body = body(response).unwrap_or_default();
    if let Some(error) = body.text("__type").and_then(|it| it.rsplit('#').next()) {
        let message = body.text("message").or(body.text("Message"));
        return format!("{error}: {}", message.unwrap_or_default());
    }
    if response.starts_with("HTTP 200") || response.starts_with("all pages") {
        return "success".to_owned();
    }
    response.to_owned()
}

/// Short forms of the reference's response (`expected`) and of the target's (`got`).
struct Sides {
    expected: String,
    got: String,
}

impl CauseReport {
    pub(crate) fn story(&self) -> Story {
        let cause = &self.cause;
        let Sides { expected, got } = self.sides();
        let shorten = |error: &str| plain::cut(&plain::names(error), MESSAGE_CHARS_MAX).to_string();
        // Wrong rejections, or wrong acceptances, of one operation differ only in the error message, so the title includes it.
        let message = match cause.severity() {
            Severity::Rejection => format!(": {}", shorten(&got)),
            Severity::Acceptance => format!(" ({})", shorten(&expected)),
            _ => String::new(),
        };
        let title = format!(
            "{}{} {}{message}",
            cause.operation,
            self.common_triggers(),
            cause.symptom()
        );
        let mut story = Story::new(cause.severity(), title);
        let (_, request) = self.first();
        story.events = vec![Event::new(
            0.0,
            &cause.operation,
            &plain::request_text(request),
        )];
        story.sides(&expected, &[("got", &got)]);
        story
    }

    /// A phrase for the features that all requests with this cause share. It follows the operation's name in the title.
    fn common_triggers(&self) -> String {
        let requests = self
            .examples
            .iter()
            .map(|it| it.request.parse().unwrap_or_default());
        let common = requests
            .map(|request| Trigger::all_of(&request))
            .reduce(|common, next| &common & &next);
        match common {
            Some(common) if self.examples.len() >= EXAMPLES_MIN => Trigger::phrase(&common),
            _ => Trigger::phrase(&Default::default()),
        }
    }

    fn sides(&self) -> Sides {
        if self.cause.kind != Kind::Body {
            return Sides {
                expected: outcome(&self.expected),
                got: outcome(&self.found),
            };
        }
        self.sides_at_place().unwrap_or_else(|| Sides {
            expected: self.expected.replace("HTTP 200 ", ""),
            got: self.found.replace("HTTP 200 ", ""),
        })
    }

    /// The expected and the actual value at the first location where the bodies differ in the way that this cause describes.
    fn sides_at_place(&self) -> Option<Sides> {
        let expected = body(&self.expected)?;
        let found = body(&self.found)?;
        let at = self.cause.at.trim_start_matches(READ_BACK_PREFIX);
        // `generic_path` writes `/../` for the segments that it omits, as in `/Item/../S`. What follows is a type tag, or a member of a
        // cancellation reason. Show the enclosing object then, so that a value appears with its tag.
        let has_omitted_segments = at.contains("/../");
        let levels_up = usize::from(has_omitted_segments);
        let mut pointers = Vec::new();
        visit_differences(&expected, &found, &mut Vec::new(), &mut |path, _, _| {
            if generic_path(path) == at {
                let place = path
                    .get(..path.len().saturating_sub(levels_up))
                    .unwrap_or_default();
                pointers.push(format!("/{}", place.join("/")));
            }
        });
        // A `*` stands for an element of a list that was compared without regard to order. No JSON pointer can address it.
        let pointer = pointers.into_iter().find(|it| !it.contains('*'))?;
        let shown = |body: &Value| {
            body.pointer(&pointer)
                .map_or("nothing".into(), Value::to_string)
        };
        Some(Sides {
            expected: format!("{pointer}: {}", shown(&expected)),
            got: shown(&found),
        })
    }
}
