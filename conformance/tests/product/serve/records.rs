//! With `--choices typical`, the model answers as each record says, unless the record has the field `not_followed` or
//! `contradicted_by`. A record about a limit needs `--throttle observed` too.
//!
//! A record is shown by a case that cites it. But cases tolerate durations, absent fields and the form of files, so a
//! record about those of a recovery needs a scenario that demands exactly what it says. `all::stand_in::as_recorded`
//! applies the records that are not followed.

mod scenarios;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Record;
use lookback_client::Identities;
use lookback_in_process::model::Model;
use lookback_in_process::reference;
use lookback_reference::{Choices, Settings};
use lookback_runner::run::{CaseResult, Options, Verdict, judge_case};
use regex::Regex;

/// This record stands for a whole catalogue of messages, and states no fact that could be checked.
const CATALOGUE_OF_MESSAGES: &str = "7.25";

fn typical() -> Model {
    Model::new(Settings { choices: Choices::typical(), ..Settings::default() })
}

/// Runs a case in this process, or on a server if it needs HTTP.
async fn run_on_typical(case: &Case) -> CaseResult {
    let options = Options::new();
    let run = judge_case(&typical(), case, 0, &options).await.unwrap();
    if run.reason.as_deref() != Some("needs HTTP") {
        return run;
    }
    let settings = Settings { choices: Choices::typical(), ..Settings::default() };
    let server = reference::start(settings, Identities::default()).await;
    let server = server.unwrap();
    judge_case(&server.endpoint, case, 0, &options).await.unwrap()
}

#[tokio::test]
async fn every_record_is_shown_or_has_a_reason() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let pattern = |text| Regex::new(text).unwrap();
    let (numbered, worded) = (
        pattern(r"^(S\d|[1-6]\.|19\.|2[12]\.|12\.([0-9]|[12][0-9]|3[0-3]|4[01])$)"),
        pattern("(?i)backup|restor|export|import"),
    );
    let is_tolerated = pattern(
        r"\d ?(s|ms|min)\b|\b(absent|alone;|alone\.|neither \w+ nor|not returned|does not return|nothing else|gz|Ion)\b",
    );
    let (exact, mut open) = scenarios::run_all().await;
    for record in corpus.records.values() {
        let id = record.id.as_str();
        let text = format!("{} {}", record.fact, record.exact.as_deref().unwrap_or(""));
        let has_reason = !record.is_followed();
        assert!(!(has_reason && exact.contains(&id)), "{id} is shown");
        if has_reason || exact.contains(&id) || id == CATALOGUE_OF_MESSAGES {
            continue;
        }
        let is_of_recovery = numbered.is_match(id) || worded.is_match(&text);
        let needs_scenario = is_of_recovery && is_tolerated.is_match(&text);
        let mut is_shown = false;
        for case in corpus.cases.iter().filter(|it| !it.has_generated_data()) {
            if !is_shown && case.records.contains(&record.id) && !needs_scenario {
                let run = run_on_typical(case).await;
                assert_ne!(run.verdict, Verdict::Fail, "{}", case.id);
                is_shown = run.verdict == Verdict::Pass;
            }
        }
        open.extend((!is_shown).then(|| format!("{id}: {text}")));
    }
    assert!(open.is_empty(), "{open:#?}");
}

#[test]
fn a_contradicted_record_names_another_record() {
    let records = &lookback_case_format::corpus::shared().unwrap().records;
    for record in records.values() {
        let is_valid = |other: &String| *other != record.id && records.contains_key(other);
        assert!(record.contradicted_by.iter().all(is_valid), "{}", record.id);
    }
}

/// The first test has checked each record that this figure counts.
#[test]
fn the_results_count_the_records() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let records = corpus.records.keys();
    let checked_count = records.filter(|it| *it != CATALOGUE_OF_MESSAGES).count();
    let count = |is_counted: fn(&&Record) -> bool| corpus.records.values().filter(is_counted).count();
    let figure = format!(
        "The model is checked against {checked_count} recorded facts. It does not follow {} of them, in whole or in part. Another {} \
         are contradicted by a record that it follows.",
        count(|it| it.not_followed.is_some()),
        count(|it| it.contradicted_by.is_some())
    );
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/results.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (before, rest) = page.split_once("<!-- records:begin -->\n").unwrap();
    let (written, after) = rest.split_once("\n<!-- records:end -->").unwrap();
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        let page = format!("{before}<!-- records:begin -->\n{figure}\n<!-- records:end -->{after}");
        return std::fs::write(path, page).unwrap();
    }
    assert_eq!(written, figure, "run this test with LOOKBACK_UPDATE_DOCS=1");
}
