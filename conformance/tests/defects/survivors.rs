//! Compares the outcomes with `survivors.txt`, which says why each defect that is not found stays so.

use std::sync::LazyLock;

use regex::Regex;

use crate::campaign::Outcome;
use crate::defect::{self, Defect};
use crate::judge::Verdict;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/defects/survivors.txt");

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| parse(&std::fs::read_to_string(PATH).unwrap()));

/// What the list says about a defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// It can change nothing that a client sees.
    NoEffect,
    CatalogueMisses,
    /// Although its programs meet the defect.
    ExploreMisses,
    /// It is found, but a failure report does not show its operation or its member.
    ReportHides,
}

struct Entry {
    claim: Claim,
    /// It matches the whole names of defects.
    pattern: Regex,
}

fn parse(text: &str) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut claim = None;
    for line in text.lines().filter(|it| !it.starts_with('#')) {
        match line.split_once(": ") {
            _ if line.is_empty() => claim = None,
            Some(("no effect", _reason)) => claim = Some(Claim::NoEffect),
            Some(("catalogue", _reason)) => claim = Some(Claim::CatalogueMisses),
            Some(("explore", _reason)) => claim = Some(Claim::ExploreMisses),
            Some(("report", _reason)) => claim = Some(Claim::ReportHides),
            _ => entries.push(Entry {
                claim: claim.unwrap_or_else(|| panic!("`{line}` has no reason above it")),
                pattern: Regex::new(&format!("^(?:{})$", line.trim())).unwrap(),
            }),
        }
    }
    entries
}

pub fn is_listed(defect: &Defect, claim: Claim) -> bool {
    is_among(&ENTRIES, defect, claim)
}

fn is_among(entries: &[Entry], defect: &Defect, claim: Claim) -> bool {
    let name = defect.to_string();
    entries.iter().any(|it| it.claim == claim && it.pattern.is_match(&name))
}

/// Whether an outcome agrees with a claim.
fn supports(outcome: &Outcome, claim: Claim) -> bool {
    let verdicts = [&outcome.catalogue, &outcome.explore];
    match claim {
        // A wrong response is an effect, whether or not anything notices it.
        Claim::NoEffect if outcome.defect.change.shows_at_once() => verdicts.iter().all(|it| **it == Verdict::NotMet),
        Claim::NoEffect => !verdicts.iter().any(|it| it.is_found()),
        Claim::CatalogueMisses => !outcome.catalogue.is_found(),
        Claim::ExploreMisses => !outcome.explore.is_found(),
        Claim::ReportHides => outcome.has_unclear_report(),
    }
}

/// Where the list is wrong, given the outcomes of some defects. An entry can be needless only if they include all that
/// it lists.
pub fn mistakes(outcomes: &[Outcome]) -> Vec<String> {
    mistakes_of(&ENTRIES, outcomes, &defect::all())
}

fn mistakes_of(entries: &[Entry], outcomes: &[Outcome], all: &[Defect]) -> Vec<String> {
    let names = Vec::from_iter(all.iter().map(Defect::to_string));
    let mut mistakes = Vec::new();
    for outcome in outcomes {
        let Outcome { defect, catalogue, explore } = outcome;
        if defect.is_excused() && catalogue.is_found() {
            mistakes.push(format!("the catalogue finds `{defect}`, which the table excuses"));
        }
        if defect.is_excused() || is_among(entries, defect, Claim::NoEffect) {
            continue;
        }
        if !catalogue.is_found() && !is_among(entries, defect, Claim::CatalogueMisses) {
            mistakes.push(format!("the catalogue does not find `{defect}`"));
        }
        if *explore == Verdict::Missed && !is_among(entries, defect, Claim::ExploreMisses) {
            mistakes.push(format!("explore does not find `{defect}`"));
        }
        if outcome.has_unclear_report() && !is_among(entries, defect, Claim::ReportHides) {
            mistakes.push(format!("a report hides `{defect}`"));
        }
    }
    for Entry { claim, pattern } in entries {
        let listed = Vec::from_iter(outcomes.iter().filter(|it| pattern.is_match(&it.defect.to_string())));
        let is_needed = |it: &&Outcome| *claim != Claim::ExploreMisses || it.explore != Verdict::NotMet;
        let is_whole = listed.len() == names.iter().filter(|it| pattern.is_match(it)).count();
        if is_whole && !listed.iter().any(is_needed) {
            mistakes.push(format!("{claim:?} is needless for {pattern}"));
        }
        for outcome in listed.into_iter().filter(|it| !supports(it, *claim)) {
            mistakes.push(format!("{claim:?} is untrue of `{}`", outcome.defect));
        }
    }
    mistakes
}

#[test]
fn a_list_is_wrong_if_it_has_too_little_or_too_much() {
    let outcomes = [Outcome {
        defect: Defect::new(crate::defect::Change::Drops, "Query", "Count"),
        catalogue: Verdict::Found("Query returns no Count".to_owned()),
        explore: Verdict::Missed,
    }];
    let mistakes = |list: &str| mistakes_of(&parse(list), &outcomes, &[outcomes[0].defect.clone()]);
    assert!(mistakes("explore: Why.\n  drops Query .*").is_empty());
    assert_eq!(mistakes(""), ["explore does not find `drops Query Count`"]);
    assert_eq!(mistakes("no effect: Why.\n  drops Query .*"), ["NoEffect is untrue of `drops Query Count`"]);
    assert_eq!(
        mistakes("explore: Why.\n  drops Query .*\n  drops Scan .*\ncatalogue: Why.\n  .* Count"),
        ["ExploreMisses is needless for ^(?:drops Scan .*)$", "CatalogueMisses is untrue of `drops Query Count`"]
    );
}

#[test]
fn the_table_must_not_excuse_what_the_catalogue_finds() {
    let defect = Defect::new(defect::Change::Alters, "DescribeTable", "Table/ItemCount");
    let outcome = |catalogue| Outcome { defect: defect.clone(), catalogue, explore: Verdict::Missed };
    assert!(mistakes_of(&[], &[outcome(Verdict::Missed)], &[]).is_empty());
    assert_eq!(
        mistakes_of(&[], &[outcome(Verdict::Found(String::new()))], &[]),
        ["the catalogue finds `alters DescribeTable Table/ItemCount`, which the table excuses"]
    );
}
