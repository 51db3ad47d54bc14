//! A table that is missing or lacks items because its import has FAILED is explained by that import, unless it had to fail.

use lookback_client::{Caller, Request, shortened};
use serde_json::{Value, json};

use crate::finding::{Findings, Insight};
use crate::json::Json;
use crate::program::Action;
use crate::run::observe::session::Session;

const REASON_CHARS_MAX: usize = 400;

pub async fn explain_by_import(session: &mut Session<'_>, step: &Action, findings: &mut Findings) {
    let table = match step {
        Action::Table(step) if step.becomes == "ACTIVE" => &step.table,
        Action::Items(step) => &step.items,
        _ => return,
    };
    if let Some(first) = findings.0.first_mut()
        && session.at.missing_variable.is_none()
    {
        let was = session.step_aside(Caller::Own);
        let why = failure_of_import(session, table).await;
        session.step_back(was);
        if let Some([code, message]) = why {
            let of_items = first.insight.take().map(Box::new);
            first.insight = Some(Insight::FailedImport {
                code,
                message,
                of_items,
            });
        }
    }
}

/// The code and the message.
async fn failure_of_import(session: &mut Session<'_>, table: &str) -> Option<[String; 2]> {
    let table = session.text(table).await.ok()?;
    let transcript = session.transcript()?;
    let arn = &transcript.table(transcript.state_of(&table)?)?.import_arn;
    let input = json!({ "ImportArn": arn.as_ref()? });
    let request = Request::of("DescribeImport", &input);
    let answer = session.send(request).await.ok()?;
    let description = answer.at("/ImportTableDescription")?;
    let text = |field| description.text(field);
    let why = ["FailureCode", "FailureMessage"]
        .map(|it| shortened(text(it).unwrap_or_default(), REASON_CHARS_MAX));
    let has_failed = text("ImportStatus") == Some("FAILED");
    (has_failed && !expects_failure(session, &input, text("FailureCode"))).then_some(why)
}

/// Whether a step demands FAILED, with this code if it names one, of the import that `input` describes.
fn expects_failure(session: &Session<'_>, input: &Value, code: Option<&str>) -> bool {
    session.env.program.calls().any(|call| {
        let bodies = call.expect.iter().chain(&call.until);
        let mut patterns = bodies.filter_map(|it| it.body.as_ref()?.get("ImportTableDescription"));
        patterns.any(|pattern| {
            let codes = pattern.text("FailureCode").zip(code);
            pattern.is("ImportStatus", "FAILED") && codes.is_none_or(|(wanted, got)| wanted == got)
        }) && session
            .bindings
            .value(&call.input)
            .is_ok_and(|it| it == *input)
    })
}
