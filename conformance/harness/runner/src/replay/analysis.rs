//! Analyses a recording. Finds responses that differ from the reference model's, and collects the responses in
//! unspecified cases.
//!
//! Each case is run again on the model. The last response of each step is compared with the recorded one in full,
//! including the parts that the case does not check.
//!
//! The comparison leaves out times, identifiers, listings, pages and responses above 16 KiB. A different status may
//! only be due to timing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lookback_case_format::case::Case;
use lookback_client::Operation::{Query, Scan};
use lookback_client::{Operation, shortened};
use lookback_in_process::model::Model;
use lookback_judge::journal::wire::{Received, RecordedRequest};
use lookback_reference::{Choices, Settings};
use lookback_stored_files::recording::JournalWriter;
use lookback_stored_files::recording::events::{RecordedEvent, SOURCE_SCAN_STEP, last_attempt_events};
use regex::Regex;
use serde_json::Value;

use crate::run::{CaseResult, Options, Verdict, run_alone};

const DISPLAYED_CHARS_MAX: usize = 240;
/// The largest response body that is compared with the model's. Larger ones hold generated data, which the case itself
/// compares.
const COMPARED_BYTES_MAX: usize = 16 << 10;
/// Name suffixes of the JSON fields whose values differ between two runs on one service.
const VOLATILE_FIELD_SUFFIXES: [&str; 9] =
    ["Time", "Bytes", "ItemCount", "Token", "Id", "Arn", "Label", "Address", "Timestamp"];

/// ARNs, resource names, identifiers, times and regions inside texts.
static VOLATILE_TEXT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"arn:[!-~]+|lb-[0-9a-z]+-[0-9]+(-?x+)?|[0-9]{4}-[0-9-]{5}T[0-9:.]+|[0-9a-f][0-9a-f.-]{9,}|[a-z]{2}(-gov)?-[a-z]+-[0-9]").ok()
});

/// What the recording of one case shows about the service and the reference model.
#[derive(Debug, Default)]
pub(super) struct CaseAnalysis {
    /// Set if the service fails the case.
    failure: Option<String>,
    /// One line for each value that the service and the model return differently.
    model_differences: BTreeSet<String>,
    /// Whether any response was compared with the model's.
    is_compared_with_model: bool,
    /// The service's responses, if the case is unspecified (the right response is unknown) and ran up to its last step.
    unspecified_case_answers: Vec<String>,
    /// The reason why an unspecified case ended before its last step.
    early_stop_reason: Option<String>,
}

impl CaseAnalysis {
    /// Analyses the result and the recorded events of a case, and runs the case on the reference model for comparison.
    pub async fn of(case: &Case, run: &CaseResult, recorded: &[RecordedEvent]) -> Self {
        let mut analysis =
            Self { failure: run.failure.as_ref().map(lookback_findings::words::summary), ..Self::default() };
        let reason = run.reason.as_deref().unwrap_or_default();
        // An unspecified case ends at the first response that it does not expect. Its reason then names that step and
        // mismatch after "; recorded at ".
        let first_mismatch = reason.split_once("; recorded at ").map(|(_, rest)| rest);
        let last_step = format!("steps/{} ", case.steps.len().saturating_sub(1));
        if run.verdict == Verdict::Unspecified
            && !run.is_not_shown()
            && first_mismatch.is_none_or(|it| it.starts_with(&last_step))
        {
            let observed = run.observed.iter();
            let answers = observed.map(|it| format!("{}: {}", it.step, it.answer));
            let last = first_mismatch.map_or_else(|| format!("question: {reason}"), str::to_owned);
            analysis.unspecified_case_answers = answers.chain([last]).collect();
        } else if case.unspecified.is_some() {
            analysis.early_stop_reason = Some(first_mismatch.unwrap_or(reason).to_owned());
        }
        if run.verdict == Verdict::Indeterminate || last_answers(recorded).is_empty() || case.has_bulk_data() {
            return analysis;
        }
        let model_events = events_on_model(case, recorded).await;
        let model_answers = last_answers(&model_events);
        for (key, (request, answer)) in last_answers(recorded) {
            if let Some((_, expected)) = model_answers.get(&key) {
                analysis.is_compared_with_model = true;
                let lines = differences(request, answer, expected);
                analysis.model_differences.extend(lines);
            }
        }
        analysis
    }
}

/// Runs a case on the reference model, and records that.
async fn events_on_model(case: &Case, recorded: &[RecordedEvent]) -> Vec<RecordedEvent> {
    let model = Model::new(Settings { choices: Choices::typical(), ..Settings::default() });
    // Resource names are padded to their recorded length, because error messages mention lengths and columns.
    let prefix = last_attempt_events(recorded).find_map(|it| it.input("prefix")?.as_str());
    let id_chars = prefix.map_or(0, str::len).saturating_sub("lb--0".len());
    let options = Options { prefix: format!("lb-{}", "z".repeat(id_chars)), ..Options::new() };
    let journal = JournalWriter::new(true);
    drop(run_alone(&model, case.program(), 0, &options, &journal).await);
    journal.into_events()
}

/// The last DynamoDB exchange of each step and operation.
fn last_answers(events: &[RecordedEvent]) -> BTreeMap<(&str, Operation), (&RecordedRequest, &Received)> {
    let (mut answers, mut step) = (BTreeMap::new(), "");
    for event in last_attempt_events(events) {
        match event {
            RecordedEvent::Step(name) => step = name,
            RecordedEvent::Exchange { request, answer: Ok(answer) }
                if !request.operation.is_of_s3() && step != SOURCE_SCAN_STEP =>
            {
                answers.insert((step, request.operation), (request, answer));
            }
            _ => {}
        }
    }
    answers
}

/// The values at each path of a response, regardless of the order of lists.
type ValuesByPath = BTreeMap<String, BTreeSet<String>>;

/// Collects the leaf values of `value` by path. Resource names in a path become `~`, and volatile values are masked.
fn flatten(path: &str, value: &Value, fields: &mut ValuesByPath) {
    match value {
        Value::Object(object) if !object.is_empty() || path.is_empty() => {
            for (name, value) in object {
                let is_resource = name.starts_with("lb-") || name.starts_with("arn:");
                let name = if is_resource { "~" } else { name };
                flatten(&format!("{path}/{name}"), value, fields);
            }
        }
        Value::Array(values) if !values.is_empty() => values.iter().for_each(|value| flatten(path, value, fields)),
        _ => {
            let is_volatile = VOLATILE_FIELD_SUFFIXES.iter().any(|it| path.ends_with(it));
            let text = match is_volatile {
                true => "a value".to_owned(),
                false => value.to_string(),
            };
            fields.entry(path.to_owned()).or_default().insert(text);
        }
    }
}

/// The values as text, with `~` for the parts that vary between runs.
fn format_masked(values: Option<&BTreeSet<String>>) -> String {
    let Some(values) = values else {
        return "nothing".to_owned();
    };
    let masked = values.iter().map(|text| match &*VOLATILE_TEXT {
        Some(volatile) => volatile.replace_all(text, "~").into_owned(),
        None => text.clone(),
    });
    Vec::from_iter(BTreeSet::from_iter(masked)).join(", ")
}

/// One line for each difference between the service's and the model's response to a request.
fn differences(request: &RecordedRequest, service: &Received, model: &Received) -> Vec<String> {
    let line = |path: &str, service: &str, model: &str| {
        format!(
            "{}{path}: the service returns {}, the model {}",
            request.operation,
            shortened(service, DISPLAYED_CHARS_MAX),
            shortened(model, DISPLAYED_CHARS_MAX)
        )
    };
    let is_large = |answer: &Received| answer.body.bytes().len() > COMPARED_BYTES_MAX;
    let [found, expected] = [service, model].map(|answer| {
        let mut fields = ValuesByPath::new();
        if !is_large(answer) {
            let body = serde_json::from_slice(answer.body.bytes()).unwrap_or_default();
            flatten("", &body, &mut fields);
        }
        fields
    });
    if service.status != model.status {
        let [service, model] =
            [(service, &found), (model, &expected)].map(|(answer, fields)| match fields.get("/__type") {
                None => format!("HTTP {}", answer.status),
                error => format!("HTTP {} {}", answer.status, format_masked(error)),
            });
        return vec![line("", &service, &model)];
    }
    // Listings include other cases' resources, and pages may end anywhere.
    let body = String::from_utf8_lossy(request.body.bytes());
    let is_partial = ["ExclusiveStartKey", "Segment", "Limit"].iter().any(|it| body.contains(it));
    let is_paged = matches!(request.operation, Scan | Query);
    let is_page = request.operation.is_listing() || (is_paged && is_partial);
    if (service.status == 200 && is_page) || is_large(service) || is_large(model) {
        return Vec::new();
    }
    let mut paths = BTreeSet::from_iter(found.keys().chain(expected.keys()));
    paths.retain(|path| found.get(*path) != expected.get(*path));
    // If a field such as `TableStatus` differs, report only that: the other differences follow from it.
    let is_status =
        |path: &&String| path.ends_with("Status") && found.contains_key(*path) && expected.contains_key(*path);
    if paths.iter().any(is_status) {
        paths.retain(is_status);
    }
    paths
        .into_iter()
        .filter_map(|path| {
            let [service, model] = [&found, &expected].map(|it| format_masked(it.get(path)));
            (service != model).then(|| line(&format!(" {path}"), &service, &model))
        })
        .collect()
}

/// Formats the analyses of all cases, given by id. Each difference from the model is listed once.
pub(super) fn format_report<'a>(cases: impl Iterator<Item = (&'a String, &'a CaseAnalysis)>) -> String {
    let one_line = |text: &str| shortened(&text.replace('\n', " "), DISPLAYED_CHARS_MAX);
    let mut ids_by_difference = BTreeMap::<&str, Vec<&str>>::new();
    let (mut failed, mut answered, mut unanswered) = (Vec::new(), Vec::new(), Vec::new());
    for (id, case) in cases {
        for difference in &case.model_differences {
            ids_by_difference.entry(difference).or_default().push(id);
        }
        let line = |it: &String| format!("  {id}: {}\n", one_line(it));
        failed.extend(case.failure.iter().map(line));
        unanswered.extend(case.early_stop_reason.iter().map(line));
        if !case.unspecified_case_answers.is_empty() {
            let model = match case.model_differences.is_empty() {
                _ if !case.is_compared_with_model => "not compared with the model",
                true => "no difference from the model found",
                false => "the model disagrees",
            };
            let mut text = format!("  {id} ({model})\n");
            for answer in &case.unspecified_case_answers {
                text += &format!("      {}\n", one_line(answer));
            }
            answered.push(text);
        }
    }
    let mut disagreed = Vec::new();
    for (difference, ids) in ids_by_difference {
        match ids.as_slice() {
            [] => {}
            [id] => disagreed.push(format!("  {difference} ({id})\n")),
            [id, more @ ..] => disagreed.push(format!("  {difference} ({id} and {} more)\n", more.len())),
        }
    }
    [
        ("Cases whose expectations the service contradicts", failed),
        ("Answers in which the model disagrees", disagreed),
        ("Unspecified cases that the run settles", answered),
        ("Unspecified cases that stay open", unanswered),
    ]
    .iter()
    .map(|(title, lines)| format!("\n{title}: {}\n{}", lines.len(), lines.concat()))
    .collect()
}
