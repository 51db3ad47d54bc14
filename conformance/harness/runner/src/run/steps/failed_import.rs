//! If a step finds a table missing or short of items, and the import that made the table has FAILED, adds the import's
//! error to the finding.
//!
//! An import that the case expects to fail explains nothing.

use lookback_case_format::program::{Action, Call};
use lookback_client::Operation::DescribeImport;
use lookback_client::{Caller, Request, shortened};
use lookback_findings::finding::{Findings, Insight};
use lookback_findings::json::Json;
use serde_json::{Value, json};

use crate::run::observe::session::Session;

const REASON_CHARS_MAX: usize = 400;

pub async fn explain_by_import(session: &mut Session<'_>, step: &Action, findings: &mut Findings) {
    let table = match step {
        Action::Table(step) if step.becomes == "ACTIVE" => &step.table,
        Action::Items(step) => &step.items,
        _ => return,
    };
    let Some(first) = findings.0.first_mut() else {
        return;
    };
    // The step has failed before it could look at its table.
    if session.at.missing_variable.is_some() {
        return;
    }
    // The request for the import's description is Lookback's own, and must not count as the step's last request.
    let before = session.step_aside(Caller::Own);
    let failure = failure_of_import(session, table).await;
    session.step_back(before);
    if let Some([code, message]) = failure {
        let of_items = first.insight.take().map(Box::new);
        first.insight = Some(Insight::FailedImport { code, message, of_items });
    }
}

/// The code and the message of the import that made `table`, if it has failed unexpectedly.
async fn failure_of_import(session: &mut Session<'_>, table: &str) -> Option<[String; 2]> {
    let table = session.text(table).await.ok()?;
    let tracker = session.tracker()?;
    let arn = &tracker.table(tracker.state_of(&table)?)?.import_arn;
    let input = json!({ "ImportArn": arn.as_ref()? });
    let request = Request::of(DescribeImport, &input);
    let answer = session.send(request).await.ok()?;
    let description = answer.at("/ImportTableDescription")?;
    if !description.is("ImportStatus", "FAILED") {
        return None;
    }
    let code = description.text("FailureCode");
    let is_about_import = |call: &Call| session.bindings.value(&call.input).is_ok_and(|it| it == input);
    let mut calls = session.env.program.calls();
    if calls.any(|call| expects_failure(call, code) && is_about_import(call)) {
        return None;
    }
    let texts = [code, description.text("FailureMessage")];
    Some(texts.map(|it| shortened(it.unwrap_or_default(), REASON_CHARS_MAX)))
}

/// Whether a call expects an import to be FAILED, and does not demand another code than this one.
fn expects_failure(call: &Call, code: Option<&str>) -> bool {
    let is_of_failure = |pattern: &Value| {
        let wanted_code = pattern.text("FailureCode");
        let allows_code = wanted_code.is_none() || code.is_none() || wanted_code == code;
        pattern.is("ImportStatus", "FAILED") && allows_code
    };
    let expectations = call.expect.iter().chain(&call.until);
    let mut patterns = expectations.filter_map(|it| it.body.as_ref()?.get("ImportTableDescription"));
    patterns.any(is_of_failure)
}
