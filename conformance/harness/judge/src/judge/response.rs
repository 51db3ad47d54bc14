//! Checks a response against an expectation.

use std::collections::BTreeSet;

use lookback_case_format::bind::{BindError, Bindings};
use lookback_case_format::case::expectation::CrcMode;
use lookback_case_format::case::{Crc, Expectation, OneOrMany, Quantity};
use lookback_case_format::pattern;
use lookback_client::Operation::BatchExecuteStatement;
use lookback_client::{Answer, shortened};
use lookback_findings::finding::{Finding, Got, KEPT_CHARS_MAX, Place, Reply, Tier, Variant, Wanted};
use lookback_findings::json::Json;
use regex::Regex;
use serde_json::Value;

/// Returns the expectation with every `${name}` variable replaced by its value.
///
/// # Errors
/// A name is not bound.
pub fn bound(expectation: &Expectation, bindings: &Bindings) -> Result<Expectation, BindError> {
    let substitute_texts = |given: &Option<OneOrMany>| -> Result<Option<OneOrMany>, BindError> {
        let Some(given) = given else { return Ok(None) };
        let mut list = Vec::new();
        for text in given.texts() {
            match bindings.text(text)? {
                Value::Array(several) => list.extend(several.iter().filter_map(Value::as_str).map(str::to_owned)),
                Value::String(text) => list.push(text),
                other => list.push(other.to_string()),
            }
        }
        Ok(Some(OneOrMany::Many(list)))
    };
    let status = match &expectation.status {
        Some(Quantity::Binding(name)) => {
            let value = bindings.text(name)?;
            let not_a_number = || BindError::Compute(format!("the status {name} is {value}, not a number"));
            Some(Quantity::Number(value.as_f64().ok_or_else(not_a_number)?))
        }
        other => other.clone(),
    };
    Ok(Expectation {
        status,
        error: substitute_texts(&expectation.error)?,
        message: substitute_texts(&expectation.message)?,
        body: expectation.body.as_ref().map(|body| bindings.value(body)).transpose()?,
        absent: expectation.absent.iter().map(|pointer| bindings.string(pointer)).collect::<Result<_, _>>()?,
        headers: expectation
            .headers
            .iter()
            .map(|(name, pattern)| Ok((name.clone(), bindings.value(pattern)?)))
            .collect::<Result<_, BindError>>()?,
        crc: expectation.crc,
        empty: expectation.empty,
        any_of: expectation.any_of.iter().map(|variant| bound(variant, bindings)).collect::<Result<_, _>>()?,
    })
}

/// The differences between an expectation and a response; empty if the response meets the expectation.
pub fn findings(expectation: &Expectation, answer: &Answer) -> Vec<Finding> {
    let mut findings = compare(expectation, answer, true);
    let asks_only_success = expectation.body.is_none() && expectation.any_of.is_empty();
    if findings.is_empty() && asks_only_success && !expectation.wants_error() {
        let operation = Wanted::Success(BatchExecuteStatement);
        let rejection = statement_errors(answer).into_iter().flatten().next();
        findings.extend(rejection.map(|it| Finding::new(Place::Error, operation, Got::Reply(it))));
    }
    for finding in &mut findings {
        finding.is_of_page_size = finding.pointer() == Some("/Count") && is_sound_page(answer);
    }
    findings
}

/// Whether a page is consistent: it has a cursor to the remaining items, and its Count matches its Items.
fn is_sound_page(answer: &Answer) -> bool {
    let items = answer.at("/Items").and_then(Value::as_array);
    answer.at("/LastEvaluatedKey").is_some_and(Value::is_object)
        && items.is_none_or(|it| answer.at("/Count") == Some(&it.len().into()))
}

/// For each statement of a BatchExecuteStatement, its error. That operation reports them with HTTP 200.
pub fn statement_errors(answer: &Answer) -> Vec<Option<Reply>> {
    let responses = answer.at("/Responses").and_then(Value::as_array);
    let errors = responses.into_iter().flatten().map(|response| {
        let error = response.get("Error").filter(|it| it.is_object())?;
        let text = |field| Some(shortened(error.text(field)?, KEPT_CHARS_MAX));
        Some(Reply {
            status: answer.raw.status,
            error: text("Code").or(Some("Error".to_owned())),
            message: text("Message"),
        })
    });
    errors.collect()
}

/// Lists the differences. If `implies_success`, an expectation without a status or an error requires HTTP 200. The flag
/// is false for a variant of `any_of` whose enclosing expectation already gives a status or an error.
fn compare(expectation: &Expectation, answer: &Answer, implies_success: bool) -> Vec<Finding> {
    let mut mismatches = Vec::new();
    let mut report = |place, wanted, got| mismatches.push(Finding::new(place, wanted, got));
    let is_other = |it: &&OneOrMany| !it.texts().any(|name| answer.error() == Some(name));
    let missed_error = expectation.error.as_ref().filter(is_other);
    if let Some(error) = missed_error {
        report(Place::Error, Wanted::Error(texts(error)), answer.into());
    }
    let explicit = expectation.status.as_ref().and_then(Quantity::number);
    let status = explicit.or(match expectation.error {
        Some(_) => missed_error.is_none().then_some(400.0),
        None => (implies_success && expectation.any_of.is_empty()).then_some(200.0),
    });
    if let Some(it) = status.filter(|it| *it != f64::from(answer.raw.status)) {
        report(Place::Status, Wanted::HttpStatus(it as u16), answer.into());
    }
    let text = answer.message().unwrap_or_default();
    let is_found = |pattern| Regex::new(pattern).is_ok_and(|regex| regex.is_match(text));
    if let (Some(message), None) = (&expectation.message, missed_error)
        && !message.texts().any(is_found)
    {
        let got = Got::Words(format!("{text:?}"));
        report(Place::Message, Wanted::Message(texts(message)), got);
    }

    if let Some(pattern) = &expectation.body {
        match &answer.json {
            Some(json) => mismatches.extend(pattern::findings(pattern, Some(json))),
            None => mismatches.push(of_body("JSON", answer.shown())),
        }
    }
    for pointer in &expectation.absent {
        if let Some(value) = answer.at(pointer) {
            mismatches.push(Finding::at(pointer, Wanted::Absent, Got::of(Some(value))));
        }
    }
    for (name, pattern) in &expectation.headers {
        for inner in pattern::findings(pattern, answer.header(name).map(Value::from).as_ref()) {
            let place = Place::Header(name.clone());
            mismatches.push(Finding { place, ..inner });
        }
    }
    if let Some(wanted) = expectation.crc {
        compare_crc(wanted, answer, &mut mismatches);
    }
    let length = answer.raw.body.len();
    if expectation.empty == Some(length > 0) {
        let expected = if length > 0 { "no bytes" } else { "some bytes" };
        mismatches.push(of_body(expected, format!("{length} bytes")));
    }

    // One of the variants must hold; otherwise the one that came closest is reported.
    let is_open = implies_success && expectation.error.is_none() && expectation.status.is_none();
    let (variants, of) = (expectation.any_of.iter(), expectation.any_of.len());
    let results = (1..).zip(variants.map(|it| compare(it, answer, is_open)));
    if let Some((number, closest)) = results.min_by_key(|(_, it)| mismatch_distance(it)) {
        for mut finding in closest {
            finding.variants.insert(0, Variant { number, of });
            mismatches.push(finding);
        }
    }
    mismatches
}

fn of_body(wanted: &str, got: String) -> Finding {
    Finding::new(Place::Body, Wanted::words(wanted), Got::Words(got))
}

fn compare_crc(mode: Crc, answer: &Answer, mismatches: &mut Vec<Finding>) {
    let actual = crc32fast::hash(&answer.raw.body).to_string();
    let got = match (mode, answer.header("x-amz-crc32")) {
        (Crc::IfPresent(false), _) | (Crc::IfPresent(true), None) => return,
        (Crc::Named(CrcMode::Required), None) => Got::Nothing,
        (_, Some(text)) if text.trim() == actual => return,
        (_, Some(text)) => Got::words(text),
    };
    let place = Place::Header("x-amz-crc32".to_owned());
    mismatches.push(Finding::new(place, Wanted::Words(actual), got));
}

/// Ranks how far a response is from one alternative of `any_of`. A difference only in message text or extra fields is
/// the closest, and a wrong status or error type the farthest.
fn mismatch_distance(findings: &[Finding]) -> (bool, usize, usize) {
    let is_beyond_wording = |it: &&Finding| it.tier() != Some(Tier::Wording);
    (
        findings.iter().any(Finding::is_wrong_status_or_error),
        findings.iter().filter(is_beyond_wording).count(),
        findings.len(),
    )
}

/// Each text once: a variable may stand for one that the case also lists.
fn texts(texts: &OneOrMany) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let distinct = texts.texts().filter(|it| seen.insert(*it));
    distinct.map(str::to_owned).collect()
}

#[cfg(test)]
mod tests;
