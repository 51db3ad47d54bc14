//! With `--choices typical`, the model answers as each record about backups, restores, exports and imports says.
//!
//! A record is shown by a case that cites it. But cases tolerate durations, absent fields and the form of files, so a record
//! about those needs a scenario that demands exactly what it says, or a reason in its field `not_followed`.

mod scenarios;

use lookback_conformance::run::{Options, Verdict, run_case};
use lookback_conformance::target::model::Model;
use lookback_reference::{Choices, Settings};
use regex::Regex;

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
        let has_reason = corpus.not_followed.contains_key(id);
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
