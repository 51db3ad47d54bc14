//! With `--choices typical`, the model answers as each record about backups, restores, exports and imports says.
//!
//! A record is shown by a case that cites it. But cases tolerate durations, absent fields and the form of files, so a record
//! about those needs a scenario that demands exactly what it says, or a reason.

mod scenarios;

use lookback_conformance::run::{Options, Verdict, run_case};
use lookback_conformance::target::model::Model;
use lookback_reference::{Choices, Settings};
use regex::Regex;

/// What the server does not do, and why.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("1.24", "only --throttling observed has these rates"),
    ("4.22", "only --throttling observed has this rate"),
    (
        "2.2b",
        "contested; the server follows record 2.2 (conflict C3)",
    ),
    (
        "4.8b",
        "contested; the server follows record 4.8 (conflict C4)",
    ),
    (
        "2.24",
        "a defect of DynamoDB, on which no client should rely",
    ),
    (
        "2.28",
        "the indexes are ACTIVE with their table, as in record S5",
    ),
    (
        "4.4",
        "a time of a second ago is accepted, as in record 19.11 (conflict C8)",
    ),
    (
        "5.1",
        "the bucket is first read when the table is due, so the import fails after minutes instead of 6 s",
    ),
    (
        "12.10",
        "the 60 s are the patience of AWS's check; no such delay is recorded",
    ),
    (
        "12.15",
        "the 90 s are the patience of AWS's check; the server follows record 3.5 (conflict C6)",
    ),
    (
        "12.9",
        "the 600 s are the longest restores, which --choices adversarial has",
    ),
    (
        "19.10",
        "about signatures, which the tests of the server's headers show",
    ),
    ("19.16", "the model's calendar ends with the year 9999"),
    (
        "20.9",
        "an impossible region gets the same error with another message",
    ),
    ("20.10", "the server checks all members before the ARN"),
];

fn typical() -> Model {
    Model::new(Settings {
        choices: Choices::typical(),
        ..Settings::default()
    })
}

#[tokio::test]
async fn every_record_about_recovery_is_shown_or_has_a_reason() {
    let corpus = lookback_conformance::corpus::shared().unwrap();
    let pattern = |text| Regex::new(text).unwrap();
    let (numbered, worded) = (
        pattern(r"^(S\d|[1-6]\.|19\.|12\.([0-9]|[12][0-9]|3[0-3]|4[01])$)"),
        pattern("(?i)backup|restor|export|import"),
    );
    let is_tolerated = pattern(
        r"\d ?(s|ms|min)\b|\b(absent|alone;|alone\.|neither \w+ nor|not returned|does not return|nothing else|gz|Ion)\b",
    );
    let (exact, mut open) = scenarios::run_all().await;
    for record in corpus.records.values() {
        let id = record.id.as_str();
        let text = format!("{} {}", record.fact, record.exact.as_deref().unwrap_or(""));
        let has_reason = EXCEPTIONS.iter().any(|it| it.0 == id);
        assert!(!(has_reason && exact.contains(&id)), "{id} is shown");
        if !(numbered.is_match(id) || worded.is_match(&text)) || has_reason || exact.contains(&id) {
            continue;
        }
        let mut is_shown = false;
        for case in corpus.cases.iter().filter(|it| !it.has_generated_data()) {
            if !is_shown && case.records.contains(&record.id) && !is_tolerated.is_match(&text) {
                let run = run_case(&typical(), case, 0, &Options::new())
                    .await
                    .unwrap();
                assert_ne!(run.verdict, Verdict::Fail, "{}", case.id);
                is_shown = run.verdict == Verdict::Pass;
            }
        }
        open.extend((!is_shown).then(|| format!("{id}: {text}")));
    }
    assert!(open.is_empty(), "{open:#?}");
}

/// A test of the classes demands evidence for the clause. That says nothing about a field that it does not mention.
#[test]
fn every_field_that_can_fail_cites_a_clause_that_names_it() {
    let corpus = lookback_conformance::corpus::shared().unwrap();
    let rows = include_str!("../../../../corpus/api/fields.txt").lines();
    let mut count = 0;
    for row in rows.filter(|it| !it.starts_with(['#', '@']) && !it.contains(" unspecified ")) {
        let [path, _, _, id] = *Vec::from_iter(row.split_whitespace()) else {
            assert_eq!(row, "");
            continue;
        };
        let (name, clause) = (path.rsplit('/').next().unwrap(), &corpus.clauses[id]);
        let text = format!("{} {:?}", clause.statement, clause.facts);
        assert!(text.contains(name), "{id} does not name {path}");
        count += 1;
    }
    assert!(count > 100);
}
