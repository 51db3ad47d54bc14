//! What was seen is never erased: a defect that strikes only once, or only beside another table, does not pass either.
//!
//! Not every changed response is wrong where it stands, so each variant has a *yardstick*: the same defect, which
//! persists. If that fails a case or a program, the variant runs through the engine with all its second runs, and must
//! not end with status 0.
//!
//! | variant | yardstick |
//! | --- | --- |
//! | strikes once | strikes at that request and at its repetitions, in every run |
//! | strikes beside another table | strikes always |
//!
//! A poll may pass over a response that shows an [earlier state](crate::earlier), and no other.
//!
//! A change that a restart forgets has only one variant: the first service of a run forgets it, and no other.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{RawAnswer, Request, Target};
use lookback_explore::run::TargetFactory;

use crate::campaign;
use crate::defect::{self, Change, Defect};
use crate::judge::{Judge, conditions, in_parallel, services};
use crate::occasion::{Strikes, When};
use crate::trial::{self, Trial};

/// At how many of its first chances a defect is tried, until one fails the yardstick.
const CHANCES_MAX: usize = 4;

/// The cases of the sample. They have polls, and listings that may be stale.
const SAMPLED_GROUPS: [&str; 2] = ["members/description-of-", "members/period-of-"];
const SAMPLE_STEP: u32 = 4;

/// What has become of the variants of some defects.
#[derive(Default)]
struct Tally {
    /// The variants whose yardstick fails.
    tried_count: usize,
    passed: BTreeSet<String>,
}

impl Tally {
    fn note(&mut self, name: String, has_passed: bool) {
        self.tried_count += 1;
        self.passed.extend(has_passed.then_some(name));
    }

    fn assert_none_has_passed(all: Vec<Self>) {
        let tried_count: usize = all.iter().map(|it| it.tried_count).sum();
        let passed = Vec::from_iter(all.into_iter().flat_map(|it| it.passed));
        println!("{} of {tried_count} variants have passed", passed.len());
        assert!(tried_count > 0, "no yardstick has failed");
        assert!(passed.is_empty(), "these pass:\n{}", passed.join("\n"));
    }
}

/// Whether a defect fails a trial in its first run. `None` if it never strikes.
fn fails(trial: &Trial, defect: &Defect, when: When) -> Option<bool> {
    let (strikes, conditions) = (Strikes::new(when), conditions(defect, usize::MAX));
    let target = services(trial, defect, &conditions, strikes.clone());
    let has_failed = trial.failure_report(target, conditions).is_some();
    (has_failed || strikes.has_struck()).then_some(has_failed)
}

/// Whether the whole command passes although the defect has struck, and has not merely shown an earlier state to a
/// poll.
fn passes(trial: &Trial, defect: &Defect, when: When) -> bool {
    let run = |strikes: &Arc<Strikes>| {
        let conditions = conditions(defect, usize::MAX);
        let target = services(trial, defect, &conditions, strikes.clone());
        trial.passes(target, conditions) && strikes.has_struck()
    };
    let mut strikes = Strikes::new(when);
    if !run(&strikes) {
        return false;
    }
    // The reads of a watch move the model's clock, and with it the ARNs. So only a second watch is sure to have the
    // right request.
    for _ in 0..2 {
        match strikes.watching().filter(run) {
            Some(watched) if watched.has_shown_earlier_state() => return false,
            Some(watched) => strikes = watched,
            None => break,
        }
    }
    true
}

/// The first chance at which a defect fails a trial by itself.
fn telling_chance(trial: &Trial, defect: &Defect) -> Option<usize> {
    for number in 0..CHANCES_MAX {
        if fails(trial, defect, When::Throughout(number))? {
            return Some(number);
        }
    }
    None
}

/// Uses the first of two services for the first run that sends a request, and the second for all others.
struct ForgetfulOnce {
    services: [Arc<dyn Target>; 2],
    /// The number of this one among the services that were made, and that of the first one that was used.
    number: usize,
    first_used: Arc<OnceLock<usize>>,
}

impl Wrapper for ForgetfulOnce {
    fn inner(&self) -> &dyn Target {
        let is_first = self.first_used.get().is_none_or(|it| *it == self.number);
        &*self.services[usize::from(!is_first)]
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        self.first_used.get_or_init(|| self.number);
        self.inner().call(request)
    }
}

lookback_client::target_from_wrapper!(ForgetfulOnce);

fn forgetful_once(trial: &Trial, defect: &Defect) -> TargetFactory {
    let (forgetful, correct) = (trial.models(Some(defect.operation.clone())), trial.models(None));
    let (made_count, first_used) = (AtomicUsize::new(0), Arc::default());
    Arc::new(move || {
        Arc::new(ForgetfulOnce {
            services: [forgetful(), correct()],
            number: made_count.fetch_add(1, Ordering::Relaxed),
            first_used: Arc::clone(&first_used),
        })
    })
}

/// Tries the variants of a defect on the likeliest trial of a judge that the defect fails.
fn try_variants(judge: &Judge, defect: &Defect) -> Tally {
    let mut tally = Tally::default();
    let mut trials = judge.likeliest_trials(defect).into_iter();
    let Some(trial) = trials.find(|it| fails(it, defect, When::Always) == Some(true)) else {
        return tally;
    };
    let name = |variant| format!("{defect}, {variant}, in {}", trial.name());
    if defect.change == Change::Forgets {
        let has_passed = trial.passes(forgetful_once(trial, defect), conditions(defect, usize::MAX));
        tally.note(name("once"), has_passed);
        return tally;
    }
    let has_passed = passes(trial, defect, When::BesideAnotherTable);
    tally.note(name("beside another table"), has_passed);
    if let Some(number) = telling_chance(trial, defect) {
        tally.note(name("once"), passes(trial, defect, When::Once(number)));
    }
    tally
}

#[test]
fn no_variant_of_a_sample_passes() {
    let is_sampled = |id: &str| SAMPLED_GROUPS.iter().any(|it| id.starts_with(it));
    let judge = Judge::new(trial::cases(false, |case| is_sampled(&case.id)));
    let mut defects = defect::all();
    defects.retain(|it| it.is_one_in(SAMPLE_STEP) && !it.is_excused());
    Tally::assert_none_has_passed(in_parallel(&defects, |it| try_variants(&judge, it)));
}

#[test]
#[ignore = "takes minutes"]
fn no_variant_passes() {
    let mut defects = defect::chosen(|_| true);
    defects.retain(|it| !it.is_excused());
    let tallies = in_parallel(&defects, |defect| campaign::judges(defect).map(|judge| try_variants(judge, defect)));
    Tally::assert_none_has_passed(tallies.into_iter().flatten().collect());
}
