//! Computes the smoke profile: the scenarios, and the cheapest cases that catch the data mutants which the scenarios
//! leave.
//!
//! The test of each mutant also checks that the profile catches it, which needs no further run. Only an ignored test
//! checks that no cheaper cases have turned up.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_case_format::case::dimension::Dimension;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::recovery_paths;
use lookback_check::check::SmokeProfile;
use lookback_check::cli::{CheckArgs, Profile};
use lookback_check::report::paths::{self, PathsRow};
use lookback_client::{Need, RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::Expectations;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::mutant::{Layer, Mutant};
use crate::{data, runner, trial};

const REMEDY: &str = "run `LOOKBACK_MUTANTS=smoke cargo test --features slow --test mutants`";
/// A request costs an emulator about as much as this many bytes of items.
pub const REQUEST_COST_BYTES: usize = 4096;
/// The promises of 35 days. A service that breaks one has lost data, although it returns no wrong item.
const RETENTION_CLAUSES: [&str; 2] = ["PITR-CFG-015", "SYSTEM-BACKUP-006"];
/// The cases that no mutant of items leads to.
const FURTHER_CASES: [&str; 9] = [
    // A window that reaches back into dropped history offers times whose items are wrong.
    "pitr-cfg/longer-period-brings-nothing-back",
    // Scenarios give each backup its own name, because a service may reject one that is in use.
    "backup-create/same-name-makes-another-backup",
    "backup-create/same-name-keeps-both-backups",
    // Scenarios stay in one region.
    "pitr-restore/across-regions",
    // It proves an earlier state to a service that rejects the binary keys of the scenario.
    "export-full/state-at-a-time",
    // It gives the cell of several paths to a service that has only backups and point-in-time recovery.
    "data-chain/overlapping-restores",
    // A decompressor may stop after the first part of an object.
    "data-import/gzip-members-many",
    "data-import/zstd-frames-many",
    // A record holds a time beside its images.
    "export-incr/time-of-the-last-write",
];

/// A mutant that the profile catches if any eligible case does.
pub struct Goal {
    pub name: String,
    /// A cheap filter of the cases that are worth running.
    pub may_catch: Box<dyn Fn(&Case) -> bool>,
    pub catches: Box<dyn Fn(&Case) -> bool>,
    pub run: Box<dyn Fn(&Case) -> CaseResult>,
}

fn quick() -> CheckArgs {
    CheckArgs { profile: Profile::Quick, start_cmd: Some(String::new()), ..CheckArgs::default() }
}

/// Whether a case may be in the profile: it is quick, and waits for no real timer, or may end where one would be
/// needed.
fn is_eligible(case: &Case) -> bool {
    let needs_timer = case.program().waits_for_expiry() && case.dimension() != Some(Dimension::TimeToLive);
    quick().has_time_for(case, true) && !needs_timer && case.unspecified.is_none()
}

/// Whether a case is in the profile beside the computed ones. It may be left out or unsupported, so no mutant depends
/// on it.
fn is_further(case: &Case) -> bool {
    case.replaces().next().is_some()
        || case.id == "backup-create/same-name-keeps-both-backups"
        || case.dimension().is_some_and(Dimension::is_further)
}

/// Whether the quick profile runs a case to its end without a movable clock.
pub fn runs_on_a_real_clock(case: &Case) -> bool {
    let needs_clock = case.needs.contains(&Need::MovableClock);
    !needs_clock && quick().has_time_for(case, false) && case.waits_s() <= quick().wait_s_max()
}

/// The id of the case that the profile has for a mutant.
pub fn case_for<'p>(profile: &'p SmokeProfile, mutant: &str) -> &'p str {
    let mut cases = profile.cases.iter();
    let found = cases.find(|(_, mutants)| mutants.iter().any(|it| it == mutant));
    found.unwrap_or_else(|| panic!("the smoke profile lacks {mutant}: {REMEDY}")).0
}

/// Whether a case can show that a mutant of this clause loses or changes data on a recovery path.
fn is_about_data(case: &Case, clause: &str) -> bool {
    let recovers_items = recovery_paths::tier_of(case) == Tier::Data && !recovery_paths::all_of(case).is_empty();
    case.clauses.iter().any(|it| it == clause)
        && (recovers_items || RETENTION_CLAUSES.contains(&clause))
        && !case.has_generated_data()
}

fn shows_wrong_data(run: &CaseResult, clause: &str) -> bool {
    crate::control::returns_wrong_data(run) || (run.failure.is_some() && RETENTION_CLAUSES.contains(&clause))
}

/// If one of a mutant's `runs` shows wrong data, asserts that the profile's case for that mutant does.
pub fn assert_catches_if_data_is_wrong(profile: &SmokeProfile, mutant: &Mutant, cases: &[Case], runs: &[CaseResult]) {
    let counts = |run: &&CaseResult| {
        let case = cases.iter().find(|case| case.id == run.id).unwrap();
        shows_wrong_data(run, mutant.clause)
            && is_about_data(case, mutant.clause)
            && is_eligible(case)
            && !is_further(case)
    };
    let ids = Vec::from_iter(runs.iter().filter(counts).map(|run| run.id.as_str()));
    if !ids.is_empty() && !matches!(mutant.layer, Layer::Http(_)) {
        let id = case_for(profile, mutant.name);
        // A scenario need not cite the mutant's clause, so it may not have run yet.
        let mut failure_reports = cases.iter().filter(|case| case.id == id && case.kind().is_fixed());
        let is_caught = ids.contains(&id) || failure_reports.any(|failure_report| catches(mutant, failure_report));
        assert!(is_caught, "{id} no longer catches it: {REMEDY}");
    }
}

fn catches(mutant: &Mutant, case: &Case) -> bool {
    shows_wrong_data(&runner::run(&mutant.layer, &[case])[0], mutant.clause)
}

fn goals(mutants: &'static [Mutant], corpus: &'static Corpus) -> Vec<Goal> {
    let in_process = mutants.iter().filter(|it| !matches!(it.layer, Layer::Http(_)));
    let goals = in_process.map(|mutant| {
        // The paths of a case of the mutant's clause that shows wrong data. Their scenarios may take that case's place.
        let paths = LazyCell::new(move || {
            let cases = corpus.cases.iter();
            let mut cases = cases.filter(|it| is_about_data(it, mutant.clause) && is_eligible(it) && !is_further(it));
            let case = cases.find(|it| catches(mutant, it));
            case.map(recovery_paths::all_of).unwrap_or_default()
        });
        Goal {
            name: mutant.name.to_owned(),
            may_catch: Box::new(move |case| {
                is_about_data(case, mutant.clause)
                    || (case.kind().is_fixed() && !paths.is_disjoint(&recovery_paths::all_of(case)))
            }),
            catches: Box::new(|case| catches(mutant, case)),
            run: Box::new(|case| runner::run(&mutant.layer, &[case]).remove(0)),
        }
    });
    goals.chain(data::smoke_goals()).collect()
}

/// Adds up what the requests of a case cost a service, in bytes.
#[derive(Default)]
struct Meter(AtomicUsize);

#[async_trait]
impl Hooks for Meter {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let answer = inner.call(request).await?;
        let cost = REQUEST_COST_BYTES + request.body.len() + answer.body.len();
        self.0.fetch_add(cost, Ordering::Relaxed);
        Ok(answer)
    }
}

/// The cost of a case on the unmodified model. It is the same in every run.
fn cost(case: &Case) -> usize {
    let (meter, model) = (Arc::new(Meter::default()), Model::new(Settings::default()));
    let target = ModifiedTarget::with_hooks(Arc::new(model), meter.clone());
    let run = runner::run_on(Arc::new(target), case);
    assert!(run.failure.is_none(), "{run:#?}");
    meter.0.load(Ordering::Relaxed)
}

/// An eligible case in the search.
struct Candidate<'c> {
    case: &'c Case,
    cost: usize,
    /// The open goals, by index, that it is not known to miss.
    goals: BTreeSet<usize>,
    /// Whether it has run on these.
    is_tried: bool,
}

/// Takes every scenario, and then repeatedly the case with the least cost for each mutant that it newly catches. Cases
/// that run on a real clock come first, so that a mutant needs a movable clock only if there is no other way.
///
/// A case runs on the mutants only once it would be the best choice if it caught them all, which saves most runs.
fn compute(mutants: &'static [Mutant], corpus: &'static Corpus) -> SmokeProfile {
    let goals = goals(mutants, corpus);
    let (mut caught, mut cases) = (BTreeSet::new(), BTreeMap::new());
    let eligible = corpus.cases.iter().filter(|case| is_eligible(case) && !is_further(case));
    let stages: (Vec<&Case>, Vec<&Case>) = eligible.partition(|case| runs_on_a_real_clock(case));
    for stage in <[_; 2]>::from(stages) {
        let (failure_reports, others): (Vec<&Case>, Vec<&Case>) =
            stage.into_iter().partition(|case| case.kind().is_fixed());
        for failure_report in failure_reports {
            let mut names = Vec::new();
            for (index, goal) in goals.iter().enumerate() {
                if !caught.contains(&index) && (goal.may_catch)(failure_report) && (goal.catches)(failure_report) {
                    caught.insert(index);
                    names.push(goal.name.clone());
                }
            }
            names.sort();
            println!("{:>9} {}: {}", cost(failure_report), failure_report.id, names.join(", "));
            cases.insert(failure_report.id.clone(), names);
        }
        let candidates = others.into_iter().filter_map(|case| {
            let is_open = |index: &usize| !caught.contains(index) && (goals[*index].may_catch)(case);
            let goals: BTreeSet<usize> = (0..goals.len()).filter(is_open).collect();
            (!goals.is_empty()).then(|| Candidate { case, cost: cost(case), goals, is_tried: false })
        });
        let mut candidates: Vec<Candidate<'_>> = candidates.collect();
        while let Some(best) =
            candidates.iter_mut().filter(|it| !it.goals.is_empty()).min_by_key(|it| it.cost / it.goals.len())
        {
            if !std::mem::replace(&mut best.is_tried, true) {
                let case = best.case;
                best.goals.retain(|index| (goals[*index].catches)(case));
                continue;
            }
            let mut names = Vec::from_iter(best.goals.iter().map(|it| goals[*it].name.clone()));
            names.sort();
            println!("{:>9} {}: {}", best.cost, best.case.id, names.join(", "));
            cases.insert(best.case.id.clone(), names);
            caught.append(&mut best.goals);
            for candidate in &mut candidates {
                candidate.goals.retain(|index| !caught.contains(index));
            }
        }
    }
    let further = corpus.cases.iter().filter(|it| is_further(it));
    for id in further.map(|it| it.id.as_str()).chain(FURTHER_CASES) {
        cases.entry(id.to_owned()).or_default();
    }
    SmokeProfile { cases }
}

/// Computes the profile, and writes it into the corpus in `folder`.
pub fn write(mutants: &'static [Mutant], corpus: &'static Corpus, folder: &Path) {
    let text = serde_json::to_string_pretty(&compute(mutants, corpus)).unwrap();
    std::fs::write(folder.join(SmokeProfile::PATH), text + "\n").unwrap();
}

pub fn trials(
    mutants: &'static [Mutant],
    corpus: &'static Corpus,
    profile: &'static SmokeProfile,
    folder: PathBuf,
) -> Vec<Trial> {
    let is_cheapest = trial("smoke-has-the-cheapest-cases", move || {
        assert_eq!(&compute(mutants, corpus), profile, "{REMEDY}");
    });
    let is_well_formed = trial("smoke-has-eligible-cases-and-known-mutants", move || {
        let goals = goals(mutants, corpus);
        for failure_report in corpus.cases.iter().filter(|it| it.kind().is_fixed() && is_eligible(it)) {
            assert!(profile.includes(&failure_report.id), "{}: {REMEDY}", failure_report.id);
        }
        for id in corpus.replacements().keys() {
            assert!(profile.cases.contains_key(id), "{id} is replaced, but not in the profile");
        }
        for (id, names) in &profile.cases {
            let case = corpus.cases.iter().find(|case| case.id == *id);
            assert!(case.is_some_and(is_eligible), "{id}: {REMEDY}");
            for name in names {
                assert!(goals.iter().any(|it| it.name == *name), "{name}: {REMEDY}");
            }
        }
    });
    let is_covered = trial("smoke-loses-no-mutant-by-replacements", move || {
        let (goals, mut missed) = (goals(mutants, corpus), Vec::new());
        for (replaced, ids) in corpus.replacements() {
            for goal in goals.iter().filter(|it| profile.cases[&replaced].contains(&it.name)) {
                let mut runs = ids.iter().map(|id| (goal.run)(crate::control::case(corpus, id)));
                if runs.all(|it| it.has_only_right_items()) {
                    missed.push(&goal.name);
                }
            }
        }
        assert!(missed.is_empty(), "{missed:?}");
    });
    let tables = ["ministack", "moto", "roto"].map(|target| {
        let path = folder.join(format!("targets/{target}.json"));
        let name = format!("smoke-gives-the-whole-table-of-paths-of-{target}");
        trial(name, move || {
            let text = std::fs::read_to_string(path).unwrap();
            let verdicts: Expectations = serde_json::from_str(&text).unwrap();
            // The profile has no cases about the live table alone, whose cell follows the service's name.
            let table = |corpus| {
                let text = paths::markdown(&[PathsRow::of_expectations(corpus, &verdicts)]);
                let cells = text.lines().last().unwrap().split(" | ").skip(2);
                // The profile stops at a path's first defect, which may be either of these.
                Vec::from_iter(cells.map(|it| it.replace("no data", "wrong data")))
            };
            let part = corpus.part(|case| profile.includes(&case.id));
            assert_eq!(table(&part), table(corpus));
        })
    });
    let mut trials = vec![is_cheapest.with_ignored_flag(true), is_covered.with_ignored_flag(true), is_well_formed];
    trials.extend(tables);
    trials
}
