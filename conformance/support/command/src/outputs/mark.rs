//! Adds and recognises the *mark* that identifies a file as one of Lookback's reports. A run may replace a marked file,
//! but must not overwrite some other file that the user has named by mistake.
//!
//! | report | mark |
//! |---|---|
//! | JSON of `check` | `"format": "lookback-report"` |
//! | any other JSON | `"generator": "Lookback"` |
//! | badge | `"label": "lookback"`, beside `schemaVersion` |
//! | JUnit | the name of `testsuites` begins with `lookback` |
//! | page | `<meta name="generator" content="Lookback">` |

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;

const GENERATOR: &str = "Lookback";
const HTML_MARK: &str = r#"<head><meta name="generator" content="Lookback">"#;
/// Pages of release 0.10.0 and earlier have no generator tag. They begin like this, and have "Lookback" in their title.
const BEFORE_TITLE: &str = r#"<head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark"><title>"#;

/// The members of a JSON report that may hold its mark.
#[derive(Deserialize)]
struct Members {
    format: Option<Value>,
    generator: Option<Value>,
    label: Option<Value>,
    #[serde(rename = "schemaVersion")]
    schema_version: Option<Value>,
}

pub(super) fn is_on_file(path: &Path) -> bool {
    crate::read(path).is_ok_and(|text| is_on(&text))
}

fn is_on(text: &str) -> bool {
    if let Some(page) = text.strip_prefix(r#"<!DOCTYPE html><html lang="en">"#) {
        let title = page.strip_prefix(BEFORE_TITLE).and_then(|it| it.split_once("</title>"));
        return page.starts_with(HTML_MARK) || title.is_some_and(|it| it.0.contains(GENERATOR));
    }
    if let Some((_, xml)) = text.strip_prefix("<?xml").and_then(|it| it.split_once("?>")) {
        return xml.trim_start().starts_with(r#"<testsuites name="lookback "#);
    }
    let has = |member: &Option<Value>, word: &str| member.as_ref().is_some_and(|it| it == word);
    text.starts_with('{')
        && serde_json::from_str(text).is_ok_and(|it: Members| {
            has(&it.format, "lookback-report")
                || has(&it.generator, GENERATOR)
                || (has(&it.label, "lookback") && it.schema_version.is_some())
        })
}

pub(super) fn add_to_json(report: &str) -> String {
    // Parsing the whole report would lose the order of its members.
    match report.strip_prefix('{') {
        Some(rest) if !is_on(report) => format!("{{\n  \"generator\": \"{GENERATOR}\",{rest}"),
        _ => report.to_owned(),
    }
}

pub(super) fn add_to_html(page: &str) -> String {
    page.replacen("<head>", HTML_MARK, 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_only_mentions_lookback_has_no_mark() {
        for text in [
            r#"{"name": "lookback", "label": "lookback", "scripts": {"generator": "Lookback"}}"#,
            r#"{"format": "lookback-resume", "tool": "lookback 0.10.0"}"#,
            "{\"version\":2,\"lookback\":\"0.10.0\"}\n{\"case\":\"a/b\"}\n",
            "{\"generator\": \"Lookback\"}\n{\"generator\": \"Lookback\"}\n",
            r#"["lookback-report", "Lookback", "lookback", 1]"#,
            r#"<?xml version="1.0"?><testsuites name="pytest"><testsuites name="lookback check"/>"#,
            r#"<!DOCTYPE html><html lang="en"><head><title>Lookback</title>"#,
        ] {
            assert!(!is_on(text), "{text}");
        }
    }

    #[test]
    fn a_mark_is_added_once() {
        let json = add_to_json(r#"{"version": 1}"#);
        assert!(is_on(&json));
        assert_eq!(add_to_json(&json), json);
        let page = r#"<!DOCTYPE html><html lang="en"><head></head>"#;
        assert!(is_on(&add_to_html(page)));
    }
}
