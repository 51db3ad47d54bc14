//! Checks a response against an expectation.

use std::collections::BTreeSet;

use regex::Regex;
use serde_json::Value;

use crate::bind::{BindError, Bindings};
use crate::case::expectation::CrcMode;
use crate::case::{Crc, Expectation, OneOrMany, Quantity};
use crate::finding::{Finding, Got, KEPT_CHARS_MAX, Place, Reply, Tier, Variant, Wanted};
use crate::pattern;
use lookback_client::{Answer, shortened};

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
                Value::Array(several) => {
                    list.extend(several.iter().filter_map(Value::as_str).map(str::to_owned))
                }
                Value::String(text) => list.push(text),
                other => list.push(other.to_string()),
            }
        }
        Ok(Some(OneOrMany::Many(list)))
    };
    let status = match &expectation.status {
        Some(Quantity::Binding(name)) => {
            let value = bindings.text(name)?;
            let not_a_number =
                || BindError::Compute(format!("the status {name} is {value}, not a number"));
            Some(Quantity::Number(value.as_f64().ok_or_else(not_a_number)?))
        }
        other => other.clone(),
    };
    Ok(Expectation {
        status,
        error: substitute_texts(&expectation.error)?,
        message: substitute_texts(&expectation.message)?,
        body: expectation
            .body
            .as_ref()
            .map(|body| bindings.value(body))
            .transpose()?,
        absent: expectation
            .absent
            .iter()
            .map(|pointer| bindings.string(pointer))
            .collect::<Result<_, _>>()?,
        headers: expectation
            .headers
            .iter()
            .map(|(name, pattern)| Ok((name.clone(), bindings.value(pattern)?)))
            .collect::<Result<_, BindError>>()?,
        crc: expectation.crc,
        empty: expectation.empty,
        any_of: expectation
            .any_of
            .iter()
            .map(|variant| bound(variant, bindings))
            .collect::<Result<_, _>>()?,
    })
}

/// The differences between an expectation and a response; empty if the response meets the expectation.
pub fn findings(expectation: &Expectation, answer: &Answer) -> Vec<Finding> {
    let mut findings = compare(expectation, answer, true);
    let asks_only_success = expectation.body.is_none() && expectation.any_of.is_empty();
    if findings.is_empty() && asks_only_success && !expectation.wants_error() {
        let operation = Wanted::Success("BatchExecuteStatement".to_owned());
        let rejection = statement_errors(answer).into_iter().flatten().next();
        findings.extend(rejection.map(|it| Finding::new(Place::Error, operation, Got::Reply(it))));
    }
    findings
}

/// For each statement of a BatchExecuteStatement, its error. That operation reports them with HTTP 200.
pub fn statement_errors(answer: &Answer) -> Vec<Option<Reply>> {
    let responses = answer.at("/Responses").and_then(Value::as_array);
    let errors = responses.into_iter().flatten().map(|response| {
        let error = response.get("Error").filter(|it| it.is_object())?;
        let text = |member| Some(shortened(error.get(member)?.as_str()?, KEPT_CHARS_MAX));
        Some(Reply {
            status: answer.raw.status,
            error: text("Code").or(Some("Error".to_owned())),
            message: text("Message"),
        })
    });
    errors.collect()
}

/// Lists the differences. If `implies_success`, an expectation without a status or an error requires HTTP 200. The flag is false
/// for a variant of `any_of` whose enclosing expectation already gives a status or an error.
fn compare(expectation: &Expectation, answer: &Answer, implies_success: bool) -> Vec<Finding> {
    let mut mismatches = Vec::new();
    compare_outcome(expectation, answer, implies_success, &mut mismatches);
    if let Some(pattern) = &expectation.body {
        match &answer.json {
            Some(json) => mismatches.extend(pattern::findings(pattern, Some(json))),
            None => mismatches.push(Finding::new(
                Place::Body,
                Wanted::words("JSON"),
                Got::Words(answer.shown()),
            )),
        }
    }
    for pointer in &expectation.absent {
        if let Some(value) = answer.at(pointer) {
            mismatches.push(Finding::at(pointer, Wanted::Absent, Got::of(Some(value))));
        }
    }
    for (name, pattern) in &expectation.headers {
        let text = answer.header(name).map(Value::from);
        let place = || Place::Header(name.clone());
        mismatches.extend(
            pattern::findings(pattern, text.as_ref())
                .into_iter()
                .map(|inner| Finding {
                    place: place(),
                    ..inner
                }),
        );
    }
    if let Some(wanted) = expectation.crc {
        compare_crc(wanted, answer, &mut mismatches);
    }
    if let Some(wanted) = expectation
        .empty
        .filter(|wanted| *wanted != answer.raw.body.is_empty())
    {
        let expected = if wanted { "no bytes" } else { "some bytes" };
        mismatches.push(Finding::new(
            Place::Body,
            Wanted::words(expected),
            Got::Words(format!("{} bytes", answer.raw.body.len())),
        ));
    }
    let has_no_status_or_error = expectation.error.is_none() && expectation.status.is_none();
    compare_variants(
        &expectation.any_of,
        answer,
        implies_success && has_no_status_or_error,
        &mut mismatches,
    );
    mismatches
}

/// Checks the status, the error type and the message.
fn compare_outcome(
    expectation: &Expectation,
    answer: &Answer,
    implies_success: bool,
    mismatches: &mut Vec<Finding>,
) {
    let mut error_matches = true;
    if let Some(error) = &expectation.error {
        error_matches = answer
            .error()
            .is_some_and(|name| error.texts().any(|text| text == name));
        if !error_matches {
            mismatches.push(Finding::new(
                Place::Error,
                Wanted::Error(texts(error)),
                answer.into(),
            ));
        }
    }
    let explicit = expectation.status.as_ref().and_then(Quantity::number);
    let implied = match (&expectation.error, expectation.any_of.is_empty()) {
        (Some(_), _) => Some(400.0).filter(|_| error_matches),
        (None, true) if implies_success => Some(200.0),
        (None, _) => None,
    };
    if let Some(status) = explicit
        .or(implied)
        .filter(|status| *status != f64::from(answer.raw.status))
    {
        mismatches.push(Finding::new(
            Place::Status,
            Wanted::HttpStatus(status as u16),
            answer.into(),
        ));
    }
    if let Some(message) = expectation.message.as_ref().filter(|_| error_matches) {
        let text = answer.message().unwrap_or_default();
        let message_matches = message
            .texts()
            .any(|pattern| Regex::new(pattern).is_ok_and(|regex| regex.is_match(text)));
        if !message_matches {
            mismatches.push(Finding::new(
                Place::Message,
                Wanted::Message(texts(message)),
                Got::Words(format!("{text:?}")),
            ));
        }
    }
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

/// One of the variants must hold; otherwise the one that came closest is reported.
fn compare_variants(
    list: &[Expectation],
    answer: &Answer,
    implies_success: bool,
    mismatches: &mut Vec<Finding>,
) {
    let results: Vec<Vec<Finding>> = list
        .iter()
        .map(|variant| compare(variant, answer, implies_success))
        .collect();
    if results.is_empty() || results.iter().any(Vec::is_empty) {
        return;
    }
    if let Some((index, closest)) = results
        .into_iter()
        .enumerate()
        .min_by_key(|(_, differences)| mismatch_distance(differences))
    {
        let (number, of) = (index + 1, list.len());
        for mut finding in closest {
            finding.variants.insert(0, Variant { number, of });
            mismatches.push(finding);
        }
    }
}

/// Ranks how far a response is from one alternative of `any_of`. A difference only in message text or extra members is the
/// closest, and a wrong status or error type the farthest.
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
