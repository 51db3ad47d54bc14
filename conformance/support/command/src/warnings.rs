//! Collects the warnings of a run, and inserts them into its JSON, JUnit and HTML reports.

use std::borrow::Cow;
use std::sync::{Mutex, MutexGuard, PoisonError};

use maud::html;
use serde::Deserialize;

use crate::{hide_secrets, print_diagnostic, sanitised};

/// How many different warnings a report lists.
const LISTED_MAX: usize = 100;
const MORE: &str = "there are further warnings, which only the log of the run has";

/// `None` until [`collect`] is called, so that programs which use this crate as a library accumulate no global state.
static OF_THIS_RUN: Mutex<Option<Vec<String>>> = Mutex::new(None);

/// What this module needs of a JSON report.
#[derive(Deserialize)]
struct Report {
    warnings: Option<Vec<String>>,
}

fn locked() -> MutexGuard<'static, Option<Vec<String>>> {
    OF_THIS_RUN.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn collect() {
    locked().get_or_insert_default();
}

/// Prints a warning on standard error, unless the run has done so before, and keeps it for the reports.
pub fn warn(text: &str) {
    if keep_warning(text) {
        print_diagnostic(&format!("warning: {text}"));
    }
}

/// Keeps a warning for the reports, which the caller shows on the terminal. Returns `false` if they already have it.
pub fn keep_warning(text: &str) -> bool {
    let text = hide_secrets(text).into_owned();
    match &mut *locked() {
        Some(all) if all.contains(&text) => return false,
        Some(all) if all.len() < LISTED_MAX => all.push(text),
        Some(all) if all.len() == LISTED_MAX => all.push(MORE.to_owned()),
        _ => {}
    }
    true
}

/// The warnings so far.
pub fn warnings() -> Vec<String> {
    locked().clone().unwrap_or_default()
}

/// Makes the warnings of a JSON report those of this run too.
pub(crate) fn repeat_those_of(report: &str) {
    let report = serde_json::from_str::<Report>(report).ok();
    for warning in report.and_then(|it| it.warnings).unwrap_or_default() {
        warn(&warning);
    }
}

/// A JSON report with the member `warnings`, if there are any and it lacks that.
pub(crate) fn json_with_warnings(report: &str) -> Cow<'_, str> {
    let all = warnings();
    let lacks_them = || matches!(serde_json::from_str(report), Ok(Report { warnings: None }));
    // Parsing the whole report would lose the order of its members.
    match report.strip_prefix('{') {
        Some(rest) if !all.is_empty() && lacks_them() => {
            let list = sanitised(&serde_json::Value::from(all).to_string());
            format!("{{\n  \"warnings\": {list},{rest}").into()
        }
        _ => report.into(),
    }
}

/// A JUnit report with a suite for the warnings. It has no tests, so that it changes no count.
pub(crate) fn junit_with_warnings(report: &str) -> Cow<'_, str> {
    let lines = String::from_iter(warnings().iter().map(|it| format!("warning: {it}\n")));
    let suite = html! {
        testsuite name="warnings" tests="0" errors="0" failures="0" { system-err { (lines) } }
    };
    match report.rsplit_once("</testsuites>") {
        Some((head, tail)) if !lines.is_empty() => {
            format!("{head}    {}\n</testsuites>{tail}", sanitised(&suite.into_string())).into()
        }
        _ => report.into(),
    }
}

/// A page with the warnings above everything else. It brings its own style, because the pages have different sheets.
pub(crate) fn html_with_warnings(page: &str) -> Cow<'_, str> {
    const STYLE: &str = "padding:4px 24px;border-bottom:3px solid #bf8700;overflow-wrap:anywhere;white-space:pre-wrap";
    let all = warnings();
    let banner = html! {
        aside aria-label="Warnings" style=(STYLE) {
            @for warning in &all { p { strong { "Warning: " } (warning) } }
        }
    };
    match page.split_once("<body>") {
        Some((head, body)) if !all.is_empty() => {
            format!("{head}<body>{}{body}", sanitised(&banner.into_string())).into()
        }
        _ => page.into(),
    }
}
