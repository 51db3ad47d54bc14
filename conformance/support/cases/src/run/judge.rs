//! Checks a response against an expectation.

use regex::Regex;
use serde_json::Value;

use super::Answer;
use crate::bind::{BindError, Bindings};
use crate::case::expectation::CrcMode;
use crate::case::{Crc, Expectation, OneOrMany, Quantity};
use crate::pattern::{self, Difference};
use crate::tier::Tier;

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
pub fn differences(expectation: &Expectation, answer: &Answer) -> Vec<Difference> {
    compare(expectation, answer, true)
}

/// Lists the differences. If `implies_success`, an expectation without a status or an error requires HTTP 200. The flag is false
/// for a variant of `any_of` whose enclosing expectation already gives a status or an error.
fn compare(expectation: &Expectation, answer: &Answer, implies_success: bool) -> Vec<Difference> {
    let mut mismatches = Vec::new();
    compare_outcome(expectation, answer, implies_success, &mut mismatches);
    if let Some(pattern) = &expectation.body {
        match &answer.json {
            Some(json) => mismatches.extend(pattern::differences(pattern, Some(json))),
            None => mismatches.push(Difference::words("(body)", "JSON", answer.shown())),
        }
    }
    for pointer in &expectation.absent {
        if let Some(value) = answer.at(pointer) {
            mismatches.push(Difference::new(pointer, "nothing", Some(value)));
        }
    }
    for (name, pattern) in &expectation.headers {
        let text = answer.header(name).map(Value::from);
        let location = format!("(header {name})");
        mismatches.extend(
            pattern::differences(pattern, text.as_ref())
                .into_iter()
                .map(|inner| inner.below(&location)),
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
        mismatches.push(Difference::words(
            "(body)",
            expected,
            format!("{} bytes", answer.raw.body.len()),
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
    mismatches: &mut Vec<Difference>,
) {
    let mut error_matches = true;
    if let Some(error) = &expectation.error {
        error_matches = answer
            .error()
            .is_some_and(|name| error.texts().any(|text| text == name));
        if !error_matches {
            mismatches.push(Difference::words(
                "(error)",
                join_alternatives(error),
                answer.outline(),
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
        mismatches.push(Difference::words(
            "(status)",
            format!("HTTP {status}"),
            answer.outline(),
        ));
    }
    if let Some(message) = expectation.message.as_ref().filter(|_| error_matches) {
        let text = answer.message().unwrap_or_default();
        let message_matches = message
            .texts()
            .any(|pattern| Regex::new(pattern).is_ok_and(|regex| regex.is_match(text)));
        if !message_matches {
            mismatches.push(Difference::words(
                "(message)",
                format!("a text with {}", join_alternatives(message)),
                format!("{text:?}"),
            ));
        }
    }
}

fn compare_crc(mode: Crc, answer: &Answer, mismatches: &mut Vec<Difference>) {
    let actual = crc32fast::hash(&answer.raw.body).to_string();
    match (mode, answer.header("x-amz-crc32")) {
        (Crc::IfPresent(false), _) | (Crc::IfPresent(true), None) => {}
        (Crc::Named(CrcMode::Required), None) => {
            mismatches.push(Difference::words("(header x-amz-crc32)", actual, "nothing"));
        }
        (_, Some(text)) if text.trim() == actual => {}
        (_, Some(text)) => mismatches.push(Difference::words("(header x-amz-crc32)", actual, text)),
    }
}

/// One of the variants must hold; otherwise the one that came closest is reported.
fn compare_variants(
    list: &[Expectation],
    answer: &Answer,
    implies_success: bool,
    mismatches: &mut Vec<Difference>,
) {
    let results: Vec<Vec<Difference>> = list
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
        let location = format!(
            "(closest of {} variants, number {}) ",
            list.len(),
            index + 1
        );
        mismatches.extend(
            closest
                .into_iter()
                .map(|difference| difference.below(&location)),
        );
    }
}

/// Ranks how far a response is from one alternative of `any_of`. A difference only in message text or extra members is the
/// closest, and a wrong status or error type the farthest.
fn mismatch_distance(differences: &[Difference]) -> (bool, usize, usize) {
    let is_wrong_status_or_error = |it: &Difference| it.at == "(status)" || it.at == "(error)";
    let is_beyond_wording =
        |it: &&Difference| Tier::of_difference("", &it.at, &it.expected) != Tier::Wording;
    (
        differences.iter().any(is_wrong_status_or_error),
        differences.iter().filter(is_beyond_wording).count(),
        differences.len(),
    )
}

fn join_alternatives(texts: &OneOrMany) -> String {
    texts.texts().collect::<Vec<_>>().join(" or ")
}

#[cfg(test)]
mod tests;
