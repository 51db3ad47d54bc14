//! Generates thousands of wrong services from the API model. The catalogue and `explore` each have to fail them, unless
//! `corpus/api/fields.txt` allows what they do, or `survivors.txt` has a reason. The catalogue must not fail one that
//! the table allows.
//!
//! | module | job |
//! | --- | --- |
//! | `defect` | generates the defects |
//! | `service`, `durable`, `members` | put one into the reference model |
//! | `restarted` | restarts that model as `check --persistent` would |
//! | `trial` | runs one case or program, with the judges of the product |
//! | `judge` | chooses the few trials that a defect gets |
//! | `campaign`, `log` | give the defects to both judges, and keep the verdicts |
//! | `occasion`, `variants` | let them strike only once, or only beside another table, which must not pass either |
//! | `earlier` | says whether such a response shows an earlier state, which is lawful |
//! | `failure_reports` | says whether the report of a defect shows what that has touched |
//! | `survivors`, `score` | compare the outcomes with the list of survivors, and with `docs/results.md` |
//!
//! A small sample runs by default, and `-- --ignored` runs the one of `docs/results.md`. `ONLY='drops Query .*'` runs
//! the defects that match instead, and `ONLY='.*'` all. That leaves each verdict with its failure report in
//! `target/tmp/defects.jsonl`. After a repair, `AGAIN='catalogue drops Query .*'` judges only some defects again, and
//! takes the other verdicts from there.
#![cfg(test)]

mod campaign;
mod defect;
mod durable;
mod earlier;
mod failure_reports;
mod judge;
mod log;
mod members;
mod occasion;
mod restarted;
mod score;
mod service;
mod survivors;
mod trial;
mod variants;

use lookback_allocator as _;

use survivors::Claim;

/// The score counts one defect in so many.
const SCORED_STEP: u32 = 3;

#[test]
fn a_sample_of_defects_is_found() {
    let outcomes = campaign::sample();
    let mut missed = Vec::new();
    for outcome in &outcomes {
        let claims = [Claim::NoEffect, Claim::CatalogueMisses];
        let is_listed = claims.into_iter().any(|it| survivors::is_listed(&outcome.defect, it));
        if outcome.defect.is_excused() {
            let defect = &outcome.defect;
            assert!(!outcome.catalogue.is_found(), "the table excuses `{defect}`");
            continue;
        }
        // Another case may be the one that shows the effect of an ignored member.
        if outcome.defect.change.shows_at_once() && !outcome.catalogue.is_found() && !is_listed {
            missed.push(outcome.defect.to_string());
        }
    }
    assert!(missed.is_empty(), "the catalogue misses {missed:#?}");
    for outcome in outcomes.iter().filter(|it| it.has_unclear_report()) {
        assert!(survivors::is_listed(&outcome.defect, Claim::ReportHides), "the report hides `{}`", outcome.defect);
    }
    assert!(outcomes.iter().any(|it| it.catalogue.is_found() && it.explore.is_found()));
}

#[test]
#[ignore = "takes minutes"]
fn every_defect_is_found_or_listed() {
    let defects = defect::chosen(|it| it.is_one_in(SCORED_STEP));
    let outcomes = campaign::outcomes(&defects);
    let block = score::block(&outcomes);
    println!("{block}");
    let written = std::env::var("ONLY").is_err().then(|| score::block_of_page(&block));
    let mistakes = survivors::mistakes(&outcomes);
    assert!(mistakes.is_empty(), "survivors.txt or fields.txt is wrong:\n{}", mistakes.join("\n"));
    if let Some(written) = written {
        assert_eq!(written, block, "run this test with LOOKBACK_UPDATE_DOCS=1");
    }
}
