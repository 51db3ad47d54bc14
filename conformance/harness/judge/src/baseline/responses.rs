//! Looks up what one build has responded at the place where the other build has a finding. Reports quote that response,
//! and if it has the same wrong value, the finding is no regression.

use lookback_case_format::pattern::difference::shortened;
use lookback_client::Operation::DescribeExport;
use lookback_findings::finding::{Finding, Got, Kind, Place, Shown, StepKind, Wanted, mask_volatile};
use lookback_findings::verdict::check_log::LoggedExchange;
use serde_json::Value;

use super::CheckedRun;

/// The length limit of a quoted response, in characters.
const RESPONSE_CHARS_MAX: usize = 420;

/// How the name of each member with a time ends.
const TIME: &str = "Time";
/// A service may round its times to whole seconds.
const ROUNDING_S: f64 = 1.5;

const EXPORT_DESCRIPTION: &str = "/ExportDescription";

/// This many bytes of a request suffice to identify it within its case.
const REQUEST_BYTES_MAX: usize = 1_000;

impl CheckedRun {
    /// What this run has got in the place of a finding of the run `wrong`. `None` unless that is about one response,
    /// which this run has too.
    pub fn response_beside(&self, wrong: &Self, finding: &Finding) -> Option<String> {
        // The format of an export shows in its files, and not in its description.
        if !is_about_one_response(finding) || finding.got == Got::OtherFormat {
            return None;
        }
        let exchange = exchange_at(self, wrong, finding)?;
        match finding.pointer().filter(|it| !it.is_empty()) {
            Some(pointer) => response_text(exchange, Some(&pointer_in_response(exchange, pointer)?)),
            None => response_text(exchange, None),
        }
    }

    /// Whether this run has got the same value that a finding of the run `wrong` reports as wrong, or has got no value
    /// that could have been judged.
    pub fn has_value_of(&self, wrong: &Self, finding: &Finding) -> bool {
        let finding = &*finding.narrowed();
        let is_same = || {
            let pointer = finding.pointer().filter(|it| !it.is_empty())?;
            let exchange = exchange_at(self, wrong, finding)?;
            let body = exchange.json()?;
            // A run that could not read the files of an export has judged nothing that depends on them.
            let value = match self.run.check_log.unread_exports.is_empty() {
                true => value_at(&body, &pointer_in_response(exchange, pointer)?),
                false => value_at(&body, pointer),
            };
            // The comparison with the reference model checks a field only in responses that have it.
            let is_unjudged = value.is_none()
                && finding.step.index.is_none()
                && !matches!(finding.wanted, Wanted::Absent | Wanted::NoSuchMember);
            let is_equal = Got::of(value) == finding.got;
            Some(is_equal || is_unjudged || wrong.has_time_like(&body, finding) == Some(true))
        };
        is_about_one_response(finding) && is_same() == Some(true)
    }

    /// Whether the wrong timestamp of a finding of this run is the same in `other_body`. Each build has its own clock,
    /// so the timestamp is measured from another one in the same response, which this run has right. A build that
    /// reports the present instead of an earlier time is caught only once some time has passed.
    fn has_time_like(&self, other_body: &Value, finding: &Finding) -> Option<bool> {
        let pointer = finding.pointer().filter(|it| it.ends_with(TIME))?;
        let body = exchange_at(self, self, finding)?.json()?;
        let findings = self.run.failure.iter().flat_map(|it| &it.0);
        let findings = Vec::from_iter(findings.chain(&self.run.check_log.further_findings));
        let is_right = |it: &String| findings.iter().all(|wrong| wrong.pointer() != Some(it));
        let (resource, fields) = body.as_object()?.iter().next()?;
        let times = fields.as_object()?.keys().filter(|it| it.ends_with(TIME));
        let origin = times.map(|it| format!("/{resource}/{it}")).find(is_right)?;
        let distance_s = |body: &Value| Some(body.pointer(pointer)?.as_f64()? - body.pointer(&origin)?.as_f64()?);
        Some((distance_s(&body)? - distance_s(other_body)?).abs() <= ROUNDING_S)
    }
}

/// Whether a finding is about the status or body of a single response, so that the other build's response can be quoted
/// beside it.
fn is_about_one_response(finding: &Finding) -> bool {
    finding.parts.is_empty() && finding.kind == Kind::Differs && !matches!(finding.place, Place::Header(_))
}

/// The exchange of `run` at the step in which the run `wrong` has sent the request of its finding.
fn exchange_at<'r>(run: &'r CheckedRun, wrong: &CheckedRun, finding: &Finding) -> Option<&'r LoggedExchange> {
    let exchanges = &run.run.check_log.exchanges;
    let step = &finding.step;
    let has_one_request = matches!(step.kind, StepKind::Call(_) | StepKind::Table);
    if has_one_request && step.index.is_some() {
        return exchanges.get(&step.position);
    }
    // A finding keeps only the start of a long request.
    let request = finding.request.as_deref()?;
    let start = request.get(..request.floor_char_boundary(REQUEST_BYTES_MAX))?;
    let mut of_wrong = wrong.run.check_log.exchanges.iter();
    let (position, _) = of_wrong.find(|(_, it)| it.request_text().starts_with(start))?;
    let exchange = exchanges.get(position)?;
    request.starts_with(exchange.operation.name()).then_some(exchange)
}

/// Where the field of a finding is in the response of its step. A step that reads an export judges a document, of which
/// only the member `description` is in that response. `None` for the other members, which come from the files.
fn pointer_in_response(exchange: &LoggedExchange, pointer: &str) -> Option<String> {
    if exchange.operation != DescribeExport || pointer.starts_with(EXPORT_DESCRIPTION) {
        return Some(pointer.to_owned());
    }
    Some(format!("{EXPORT_DESCRIPTION}{}", pointer.strip_prefix("/description")?))
}

/// The field of a successful response at `pointer`, or else the whole response. `None` if there was no
/// response.
fn response_text(exchange: &LoggedExchange, pointer: Option<&str>) -> Option<String> {
    let (status, raw_body) = exchange.response.as_ref()?;
    let json = exchange.json();
    if *status == 200
        && let Some(json) = &json
        && let Some(pointer) = pointer
    {
        return Some(match value_at(json, pointer) {
            Some(value) => Shown::of(value).json,
            None => "nothing".to_owned(),
        });
    }
    let error = json.as_ref().and_then(error_text);
    let body = error.as_ref().unwrap_or(raw_body);
    Some(shortened(&format!("HTTP {status} {body}"), RESPONSE_CHARS_MAX))
}

/// The type and message of an error response, without the namespace before the `#` of the type.
fn error_text(body: &Value) -> Option<String> {
    let text = |name: &str| body.get(name).and_then(Value::as_str);
    let error = text("__type")?.rsplit('#').next()?;
    let message = text("message").or(text("Message"))?;
    Some(format!("{error}: {message}"))
}

/// Follows a JSON pointer that comes from another run, and so may have that run's table names.
fn value_at<'v>(body: &'v Value, pointer: &str) -> Option<&'v Value> {
    let mut value = body;
    for segment in pointer.split('/').skip(1) {
        value = match value.pointer(&format!("/{segment}")) {
            Some(child) => child,
            None => field_with_similar_name(value, segment)?,
        };
    }
    Some(value)
}

/// The field whose name differs from `name` only in the parts that vary between runs.
fn field_with_similar_name<'v>(object: &'v Value, name: &str) -> Option<&'v Value> {
    let masked_name = mask_volatile(name);
    for (other_name, value) in object.as_object()? {
        if mask_volatile(other_name) == masked_name {
            return Some(value);
        }
    }
    None
}
