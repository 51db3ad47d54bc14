//! The command that sends one request: with the AWS CLI where that sends and shows it faithfully, else with curl.

use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::case::{CallStep, Expectation, Raw};
use lookback_client::Operation;
use lookback_findings::json::{Json, anywhere};
use serde_json::Value;

use super::shell::{Variables, quote, text_word};

/// The assignment before a command that makes it run as another caller.
pub fn caller_prefix(caller: Option<OtherCaller>) -> &'static str {
    match caller {
        Some(OtherCaller::OtherAccount) => "AWS_ACCESS_KEY_ID=$other_account ",
        Some(OtherCaller::OtherRegion) => "region=$other_region ",
        None => "",
    }
}

/// The command of a `call` step.
pub fn for_step(step: &CallStep, variables: &Variables) -> String {
    let expectation = step.until.as_ref().or(step.expect.as_ref());
    match &step.raw {
        Some(raw) => raw_command(step, raw, variables),
        None => command(step.call, &step.input, expectation, variables),
    }
}

/// The command that sends `input` to an operation.
pub fn command(
    operation: Operation,
    input: &Value,
    expectation: Option<&Expectation>,
    variables: &Variables,
) -> String {
    let arguments = format!("{} {}", quote(operation.name()), variables.json_word(input));
    // The AWS CLI silently repairs invalid base64, and with it a request that is meant to be rejected.
    let may_be_repaired = expectation.is_some_and(Expectation::wants_error) && has_field(input, is_binary);
    if expectation.is_some_and(Expectation::looks_at_http) {
        format!("call_with_curl {arguments} --dump-header -")
    } else if may_be_repaired || has_field(input, is_time) || expectation.is_some_and(is_hidden_by_cli) {
        format!("call_with_curl {arguments}")
    } else {
        format!("call {arguments}")
    }
}

fn has_field(value: &Value, test: fn(&str, &Value) -> bool) -> bool {
    anywhere(value, &|it| it.fields("").any(|(name, it)| test(name, it)))
}

fn is_binary(name: &str, _: &Value) -> bool {
    matches!(name, "B" | "BS")
}

/// The AWS CLI truncates times to seconds, which moves the earliest restorable time out of the window.
fn is_time(name: &str, value: &Value) -> bool {
    (name.ends_with("Time") && !value.is_boolean())
        || name.starts_with("TimeRange")
        || name == "IncrementalExportSpecification"
}

/// Whether an expectation is about a part of the response that the AWS CLI does not print.
fn is_hidden_by_cli(expectation: &Expectation) -> bool {
    let has_fields = expectation.body.is_some() || !expectation.absent.is_empty();
    expectation.empty.is_some()
        || (expectation.wants_error() && (has_fields || expectation.status.is_some()))
        || expectation.any_of.iter().any(is_hidden_by_cli)
}

fn raw_command(step: &CallStep, raw: &Raw, variables: &Variables) -> String {
    let body = raw.body.as_deref().map_or_else(|| variables.json_word(&step.input), text_word);
    let mut words =
        vec![format!("http {}", text_word(raw.path.as_deref().unwrap_or("/"))), body, "--dump-header -".to_owned()];
    words.extend(raw.method.iter().map(|it| format!("-X {}", quote(it))));
    let standard_target = format!("DynamoDB_20120810.{}", step.call);
    let target = raw.target.clone().unwrap_or(Some(standard_target));
    let mut headers = vec![
        ("X-Amz-Target".to_owned(), target),
        ("Content-Type".to_owned(), Some("application/x-amz-json-1.0".to_owned())),
    ];
    for (name, value) in &raw.headers {
        headers.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
        headers.push((name.clone(), value.clone()));
    }
    for (name, value) in headers {
        // curl removes a header that is given without a value.
        let header = value.map_or_else(|| format!("{name}:"), |text| format!("{name}: {text}"));
        words.push(format!("-H {}", text_word(&header)));
    }
    words.join(" ")
}
