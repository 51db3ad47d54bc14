//! Finds out whether the catalogue or `explore` fails a service with a defect, at a small part of the cost of running
//! all of it.
//!
//! Each case or program runs once on the correct model, which shows the defects that it meets. A defect then gets only
//! the few trials that are most likely to show it. So a failure here is one of the whole command, but the command may
//! find more.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, Mutex};

use lookback_explore::run::TargetFactory;
use regex::Regex;
use serde::{Deserialize, Serialize};

use crate::defect::{Change, Defect};
use crate::occasion::{Occasion, Strikes, When};
use crate::service::{Defective, Observed, Usage, Use};
use crate::trial::{Conditions, Trial, corpus};

/// How many programs are tried up to their first wrong response, and how many calls they get after it.
const SHORT_RUNS_MAX: usize = 4;
const FURTHER_CALLS: usize = 12;

/// How many whole item programs with a step of the operation are tried next.
const ITEM_RUNS_MAX: usize = 3;

/// How many trials a variant of a defect may choose from.
const LIKELIEST_MAX: usize = 2;

/// No further trial starts once those of a defect have had this cost. A defect that shows at once needs fewer.
const COST_MAX: usize = 3_000;
const COST_MAX_IF_SHOWN_AT_ONCE: usize = 700;

/// The futures of the runner are large in an unoptimised build.
const STACK_BYTES: usize = 16 << 20;

static RULE_ID: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\b[A-Z][A-Z-]+-\d{3}\b").unwrap());

/// What a judge makes of a defect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// No call has the member or the error.
    NotMet,
    Missed,
    /// With what the command prints about the failure.
    Found(String),
}

impl Verdict {
    pub fn failure_report(&self) -> Option<&str> {
        match self {
            Self::Found(failure_report) => Some(failure_report),
            Self::NotMet | Self::Missed => None,
        }
    }

    pub fn is_found(&self) -> bool {
        self.failure_report().is_some()
    }

    /// The ids of the rules that its failure report cites.
    pub fn rules(&self) -> Vec<&str> {
        let ids = RULE_ID.find_iter(self.failure_report().unwrap_or_default()).map(|it| it.as_str());
        ids.filter(|it| corpus().clauses.contains_key(*it)).collect()
    }
}

/// A trial that meets a defect.
struct User {
    trial_index: usize,
    /// The cost of the whole trial.
    cost: usize,
    how: Use,
}

/// The catalogue, or a run of `explore`.
pub struct Judge {
    trials: Vec<Trial>,
    users: BTreeMap<Defect, Vec<User>>,
}

impl Judge {
    /// Runs each trial on the correct model, which has to pass.
    pub fn new(trials: Vec<Trial>) -> Self {
        let mut users = BTreeMap::<Defect, Vec<User>>::new();
        for (trial_index, usage) in in_parallel(&trials, usage_of).into_iter().enumerate() {
            for (defect, how) in usage.uses {
                let user = User { trial_index, cost: usage.cost, how };
                users.entry(defect).or_default().push(user);
            }
        }
        Self { trials, users }
    }

    pub fn meets(&self, defect: &Defect) -> bool {
        self.users.contains_key(defect)
    }

    pub fn verdict(&self, defect: &Defect) -> Verdict {
        let Some(users) = self.users.get(defect) else {
            return Verdict::NotMet;
        };
        let failure_report = self
            .report_of_short_run(defect, users)
            .or_else(|| self.report_of_item_step(defect, users))
            .or_else(|| self.report_of_whole_run(defect, users));
        failure_report.map_or(Verdict::Missed, Verdict::Found)
    }

    /// Programs are long, and compare each response as it comes. So the beginning of one is usually enough.
    fn report_of_short_run(&self, defect: &Defect, users: &[User]) -> Option<String> {
        let is_program = |user: &&User| !matches!(self.trials[user.trial_index], Trial::Case { .. });
        let mut programs = Vec::from_iter(users.iter().filter(is_program));
        programs.sort_by_key(|it| (it.how.plain_count == 0, it.how.first_cost));
        let mut earliest = programs.into_iter().take(SHORT_RUNS_MAX);
        earliest.find_map(|it| self.run(defect, it, it.how.first_call + FURTHER_CALLS))
    }

    /// An item program also calls an operation to wait for a table, but compares only the responses to its steps.
    fn report_of_item_step(&self, defect: &Defect, users: &[User]) -> Option<String> {
        let has_step = |user: &&User| self.trials[user.trial_index].has_item_step(&defect.operation);
        let mut programs = Vec::from_iter(users.iter().filter(has_step));
        programs.sort_by_key(|it| Reverse(it.how.plain_count));
        let mut likeliest = programs.into_iter().take(ITEM_RUNS_MAX);
        likeliest.find_map(|it| self.run(defect, it, usize::MAX))
    }

    /// The few trials that are most likely to show a defect. Of programs, which compare every response, these are the
    /// shortest.
    pub fn likeliest_trials(&self, defect: &Defect) -> Vec<&Trial> {
        let users = self.users.get(defect).map_or(&[][..], Vec::as_slice);
        let mut users = self.by_likelihood(defect, users);
        if !matches!(self.trials.first(), Some(Trial::Case { .. })) {
            users.sort_by_key(|it| (it.how.plain_count == 0, it.cost));
        }
        let likeliest = users.into_iter().take(LIKELIEST_MAX);
        likeliest.map(|it| &self.trials[it.trial_index]).collect()
    }

    /// Of the trials in which the defect would be plain, first the broad cases, then those that seem to be about the
    /// defect, and then those that meet it most often for their cost.
    fn by_likelihood<'u>(&self, defect: &Defect, users: &'u [User]) -> Vec<&'u User> {
        let rule = defect.ruling().rule().unwrap_or_default();
        let mut users = Vec::from_iter(users);
        users.sort_by_cached_key(|user| {
            let trial = &self.trials[user.trial_index];
            let hint_count = usize::from(trial.cites(rule)) + usize::from(trial.mentions(defect));
            let plain_count = user.how.plain_count;
            let cost_of_use = user.cost / plain_count.max(1);
            (plain_count == 0, !trial.compares_every_member(), Reverse(hint_count), cost_of_use)
        });
        users
    }

    fn report_of_whole_run(&self, defect: &Defect, users: &[User]) -> Option<String> {
        let mut budget = if defect.change.shows_at_once() { COST_MAX_IF_SHOWN_AT_ONCE } else { COST_MAX };
        for user in self.by_likelihood(defect, users) {
            let failure_report = self.run(defect, user, usize::MAX);
            // One large case must not use up the budget of the others.
            budget = budget.saturating_sub(user.cost.min(COST_MAX_IF_SHOWN_AT_ONCE / 2));
            if failure_report.is_some() || budget == 0 {
                return failure_report;
            }
        }
        None
    }

    fn run(&self, defect: &Defect, user: &User, calls_max: usize) -> Option<String> {
        let trial = &self.trials[user.trial_index];
        let conditions = conditions(defect, calls_max);
        let target = services(trial, defect, &conditions, Strikes::new(When::Always));
        trial.failure_report(target, conditions)
    }
}

/// The conditions of a run with a defect, which is interrupted after `calls_max` calls.
pub fn conditions(defect: &Defect, calls_max: usize) -> Conditions {
    // `check` reports the breach of a rule with weak evidence, but only `--strict` lets that fail a run.
    let rule = defect.ruling().rule().and_then(|it| corpus().clauses.get(it));
    Conditions { shared: Arc::default(), calls_max, is_strict: rule.is_some_and(|it| it.strength.is_weak()) }
}

/// Makes the services of one run with a defect.
pub fn services(trial: &Trial, defect: &Defect, conditions: &Conditions, strikes: Arc<Strikes>) -> TargetFactory {
    let forgotten = (defect.change == Change::Forgets).then(|| defect.operation.clone());
    let (models, defect) = (trial.models(forgotten), defect.clone());
    let (shared, calls_max) = (conditions.shared.clone(), conditions.calls_max);
    Arc::new(move || {
        Arc::new(Defective {
            model: models(),
            defect: defect.clone(),
            occasion: Occasion::new(strikes.clone()),
            calls_max,
            call_count: AtomicUsize::new(0),
            shared: shared.clone(),
        })
    })
}

fn usage_of(trial: &Trial) -> Usage {
    let usage = Arc::new(Mutex::new(Usage::default()));
    let conditions = Conditions { shared: Arc::default(), calls_max: usize::MAX, is_strict: true };
    let is_recovery = matches!(trial, Trial::Recovery { .. });
    let runner = is_recovery.then(|| conditions.shared.clone());
    let (models, noted) = (trial.models(None), usage.clone());
    let target = move || Arc::new(Observed { model: models(), usage: noted.clone(), runner: runner.clone() }) as _;
    if let Some(failure_report) = trial.failure_report(Arc::new(target), conditions) {
        panic!("the correct model fails:\n{failure_report}");
    }
    std::mem::take(&mut *usage.lock().unwrap())
}

/// Maps the inputs on all cores, and keeps their order.
pub fn in_parallel<I: Sync, O: Send>(inputs: &[I], work: impl Fn(&I) -> O + Sync) -> Vec<O> {
    let next_index = AtomicUsize::new(0);
    let outputs = Mutex::new(BTreeMap::new());
    let work_through = || {
        loop {
            let index = next_index.fetch_add(1, Ordering::Relaxed);
            let Some(input) = inputs.get(index) else {
                break;
            };
            let output = work(input);
            outputs.lock().unwrap().insert(index, output);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
            thread.spawn_scoped(scope, work_through).unwrap();
        }
    });
    outputs.into_inner().unwrap().into_values().collect()
}
