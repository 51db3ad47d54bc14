//! The result of a trial against a baseline, as the entries of a [`Comparison`] and the standings of cases.

use std::collections::{BTreeMap, BTreeSet};

use lookback_command::counted;
use lookback_gate::baseline::{Comparison, Entry, Sides, Standing};

use super::{Judged, JudgedCase, Outcome};
use crate::check::{Sighting, Suspect, Trial};
use crate::expectations::Standing as CaseStanding;
use crate::finding::{Finding, Kind, Place, Shown, Tier, mask_volatile};
use crate::pattern::difference::shortened;
use crate::run::Verdict;
use crate::words;

/// The length limit of a request or a response, in characters.
const SHOWN_CHARS_MAX: usize = 420;

/// Adds the entries of a trial to `comparison`. In the report, only their cases are unexpected or unsettled.
pub fn conclude(trial: &Trial, report: Judged, comparison: &mut Comparison) -> (Judged, Outcome) {
    let cases = BTreeMap::from_iter(report.cases.iter().map(|it| (it.id.as_str(), it)));
    let mut standings = BTreeMap::new();
    let mut suspects = trial.suspects();
    suspects.sort_by_key(|it| it.standing.unwrap_or(Standing::Undecided));
    let (decided, open): (Vec<_>, Vec<_>) = suspects.iter().partition(|it| it.standing.is_some());
    // Each entry, with its cases.
    let mut entries = Vec::<(Entry, BTreeSet<&str>)>::new();
    for suspect in decided {
        let (standing, ids) = (suspect.standing, BTreeSet::from_iter(suspect.ids()));
        // A cause that shows only where a more important one does is most likely a part of it.
        let mut earlier = entries.iter_mut();
        match earlier.find(|(it, of)| Some(it.standing) == standing && ids.is_subset(of)) {
            Some((entry, _)) => entry
                .facts
                .push(("also".to_owned(), suspect.cause.title.clone())),
            None => entries.extend(entry(suspect, &cases).map(|it| (it, ids))),
        }
    }
    let is_listed = |id: &&str| {
        entries
            .iter()
            .any(|(it, of)| it.standing == Standing::Worse && of.contains(id))
    };
    let open = open.iter().filter(|it| it.is_reached_by_baseline());
    let mut unrepeated = BTreeSet::from_iter(open.flat_map(|it| it.ids()));
    unrepeated.retain(|id| !is_listed(id));
    if let Some(case) = unrepeated.first().and_then(|id| cases.get(id)) {
        let count = counted(unrepeated.len(), "more case");
        let title = format!("{count} may be worse; the run has ended without repeating enough");
        entries.push((
            of_case(Standing::Undecided, title, case, unrepeated.len()),
            unrepeated,
        ));
    }
    let mut unfinished = BTreeMap::<_, Vec<_>>::new();
    for case in trial.unfinished() {
        let why = mask_volatile(&words::plain_names(case.why));
        unfinished.entry(why).or_default().push(case.id);
    }
    for (why, ids) in unfinished {
        if let Some(case) = ids.first().and_then(|id| cases.get(id)) {
            let title = format!("the change has no verdict where the baseline has one: {why}");
            entries.push((
                of_case(Standing::Undecided, title, case, ids.len()),
                ids.into_iter().collect(),
            ));
        }
    }
    for (entry, ids) in entries {
        let standing = match entry.standing {
            Standing::Worse => CaseStanding::Unexpected,
            Standing::Undecided => CaseStanding::Unsettled,
            _ => CaseStanding::Expected,
        };
        for id in ids {
            standings.entry(id.to_owned()).or_insert(standing);
        }
        comparison.entries.push(entry);
    }
    let unlisted = report
        .cases
        .iter()
        .filter(|it| !standings.contains_key(&it.id));
    comparison
        .entries
        .extend(without_verdict(&report, unlisted));
    let report = report.edited(|view| {
        for case in &mut view.cases {
            case.standing = standings
                .get(&case.id)
                .copied()
                .unwrap_or(CaseStanding::Expected);
        }
    });
    let text = comparison.conclusion();
    (
        report,
        Outcome::success(&text).and(comparison.exit_status(), &text),
    )
}

/// Names the cases that neither build has a verdict on. A run that consists of them does not pass.
fn without_verdict<'a>(
    report: &Judged,
    cases: impl Iterator<Item = &'a JudgedCase>,
) -> Option<Entry> {
    let is_judged = |it: &JudgedCase| matches!(it.verdict, Verdict::Pass | Verdict::Fail);
    let mut counts = BTreeMap::<_, usize>::new();
    for case in cases.filter(|it| !is_judged(it) && it.verdict != Verdict::Unspecified) {
        let why = case.why().unwrap_or_default();
        *counts.entry(mask_volatile(&why)).or_default() += 1;
    }
    let entry = match counts.values().sum::<usize>() {
        _ if !report.cases.iter().any(is_judged) => {
            Entry::new(Standing::Undecided, "no case has passed or failed")
        }
        0 => return None,
        count => Entry::new(
            Standing::LeftOut,
            format!("{} without a verdict", counted(count, "case")),
        ),
    };
    let reasons = counts.into_iter();
    Some(reasons.fold(entry, |entry, (why, count)| {
        entry.with(&counted(count, "case"), why)
    }))
}

fn of_case(standing: Standing, title: String, case: &JudgedCase, case_count: usize) -> Entry {
    let others = match case_count {
        0 | 1 => String::new(),
        count => format!(" (and {})", counted(count - 1, "more case")),
    };
    Entry {
        repeat: Some(case.repeat.clone()),
        ..Entry::new(standing, title).with("case", format!("{}: {}{others}", case.id, case.title))
    }
}

fn entry(suspect: &Suspect<'_>, cases: &BTreeMap<&str, &JudgedCase>) -> Option<Entry> {
    let (sighting, standing) = (suspect.sightings.first()?, suspect.standing?);
    let case = cases.get(sighting.change.run.id.as_str())?;
    let finding = sighting.defect.example();
    let mut entry = of_case(
        standing,
        suspect.cause.title.clone(),
        case,
        suspect.ids().len(),
    );
    entry.sides = Some(Sides {
        expected: words::plain_names(&words::wanted_at_place(&finding)),
        baseline: on_baseline(sighting, &finding, suspect.is_reached_by_baseline()),
        change: on_change(suspect, sighting, &finding),
    });
    entry = entry.with("step", words::step(&finding));
    // The case's clause and insight may be about a defect that the baseline has too.
    if sighting.baseline.defects.is_empty() && finding.step.index.is_some() {
        entry = entry.with("clause", format!("{}: {}", case.clause, case.statement));
        if let Some(insight) = words::insight(&sighting.defect.finding) {
            entry = entry.with("why", insight);
        }
    }
    if let Some(request) = finding
        .request
        .as_ref()
        .filter(|_| finding.parts.is_empty())
    {
        entry = entry.with("request", shortened(request, SHOWN_CHARS_MAX));
    }
    if let Some(printed) = sighting
        .change
        .run
        .failure
        .as_ref()
        .and_then(|it| it.first())
    {
        let last = printed.printed.iter().rev().take(3).rev();
        let last = Vec::from_iter(last.map(String::as_str)).join("\n");
        if !last.is_empty() && finding.got.is_error() {
            entry = entry.with("printed", last);
        }
    }
    Some(match standing {
        Standing::Worse | Standing::Undecided => entry.with("evidence", suspect.turns.words()),
        _ => entry,
    })
}

/// What the change has returned. Counts are of new defects only.
fn on_change(suspect: &Suspect<'_>, example: &Sighting<'_>, finding: &Finding) -> String {
    let alike = suspect.sightings.iter().filter(|it| {
        std::ptr::eq(it.change, example.change) && it.address.get(..2) == example.address.get(..2)
    });
    let keys = BTreeSet::from_iter(alike.filter_map(|it| it.defect.key()));
    match keys.len() {
        0 => words::got(finding),
        1 => words::got_alone(finding),
        count => format!(
            "{} (and {})",
            words::got_alone(finding),
            counted(count - 1, "more newly wrong item")
        ),
    }
}

/// What the baseline has returned in the same place.
fn on_baseline(sighting: &Sighting<'_>, finding: &Finding, is_reached: bool) -> String {
    let baseline = sighting.baseline;
    if !is_reached {
        let first = baseline.run.failure.as_ref().and_then(|it| it.first());
        let cover = baseline.covering(sighting.address).map(|it| &*it.finding);
        let why = cover
            .or(first)
            .map(words::cause)
            .or(baseline.run.reason.clone());
        return format!(
            "not reached: {}",
            words::plain_names(&why.unwrap_or_default())
        );
    }
    let response = baseline.run.trail.responses.get(&finding.step.position);
    let is_of_response = finding.parts.is_empty() && finding.kind == Kind::Differs;
    match (response.filter(|_| is_of_response), &finding.place) {
        (Some((_, body)), Place::Member(pointer)) => body
            .pointer(pointer)
            .map_or("nothing".to_owned(), |it| Shown::of(it).json),
        (Some((status, body)), Place::Status | Place::Error | Place::Message | Place::Body) => {
            shortened(&format!("HTTP {status} {body}"), SHOWN_CHARS_MAX)
        }
        _ if let Some(lesser) = baseline.below(sighting.address).next() => {
            format!("a lesser defect: {}", words::difference(&lesser.example()))
        }
        _ => {
            let check = sighting.address.iter().take(2).cloned().collect();
            let others = baseline
                .below(&check)
                .filter(|it| it.finding.tier() == Some(Tier::Data));
            match others.count() {
                0 => "as expected".to_owned(),
                _ => "as expected, although it has other wrong data here".to_owned(),
            }
        }
    }
}
