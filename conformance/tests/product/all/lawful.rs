//! What is lawful is never accused: every lawful fault and choice of the reference server passes `check` and `explore`.
//!
//! [`items`] and [`cases`] show where each tolerance ends.

mod cases;
mod items;
mod late_listing;

use clap::ValueEnum;
use lookback_case_format::case::Case;
use lookback_client::Identities;
use lookback_client::http::HttpClient;
use lookback_client::pace::per_second;
use lookback_faults::Fault;
use lookback_in_process::reference;
use lookback_protocol::wire::Operation;
use lookback_reference::{ChoiceKind, Choices, Settings, Throttling};
use lookback_reference_server::ChoiceMode;
use lookback_reference_server::scenario::Choice;
use lookback_reference_server::server::faults::{self, KINDS};
use lookback_serve::cli::ThrottlingMode;
use serde_json::{Value, json};

use crate::check::reference::corpus;
use crate::program::lookback;

/// The clauses by which a job uses none of a table's capacity. Their cases stay within it, so a throttle is not lawful
/// there.
const CAPACITY_CLAUSES: [&str; 3] = ["BACKUP-CREATE-009", "RESTORE-031", "EXPORT-FULL-011"];

/// One lawful way in which the server may depart from its simplest behaviour.
#[derive(Clone, Debug)]
enum Habit {
    /// A fault, with its name at the server's route.
    Fault(&'static str, Fault),
    /// The worst permitted behaviour in one respect.
    Choice(ChoiceKind),
    /// A mode of `--choices`, in all respects.
    Mode(ChoiceMode),
    Limits(Throttling),
}

impl Habit {
    /// All that the server has, by its own lists.
    fn all() -> Vec<Self> {
        let delay = (faults::DELAY, Fault::Slow(Default::default()));
        let faults = KINDS.into_iter().chain([delay]);
        let lawful = faults.filter(|(_, fault)| fault.is_lawful());
        let mut habits = Vec::from_iter(lawful.map(|(name, fault)| Self::Fault(name, fault)));
        habits.extend(Choice::kinds_of_dynamodb().into_iter().map(Self::Choice));
        let modes = ChoiceMode::value_variants().iter();
        let unusual_modes = modes.filter(|it| **it != ChoiceMode::Exact);
        habits.extend(unusual_modes.copied().map(Self::Mode));
        let limits = ThrottlingMode::value_variants().iter();
        let enforced = limits.filter(|it| **it != ThrottlingMode::Off);
        habits.extend(enforced.map(|it| Self::Limits(it.throttling())));
        habits
    }

    /// Whether a server can have both. It has one mode, and one set of limits.
    fn goes_with(&self, other: &Self) -> bool {
        !matches!(
            (self, other),
            (Self::Mode(_), Self::Mode(_) | Self::Choice(_))
                | (Self::Choice(_), Self::Mode(_))
                | (Self::Limits(_), Self::Limits(_))
        )
    }
}

fn settings(habits: &[Habit], seed: u64) -> Settings {
    let kinds = habits.iter().filter_map(|habit| match habit {
        Habit::Choice(kind) => Some(*kind),
        _ => None,
    });
    let choices = Choices { applies_to: kinds.collect(), ..Choices::adversarial(seed) };
    let mut settings = Settings { choices, ..Settings::default() };
    for habit in habits {
        match habit {
            Habit::Mode(mode) => settings.choices = mode.choices(seed),
            Habit::Limits(throttling) => settings.throttling = *throttling,
            Habit::Fault(..) | Habit::Choice(_) => {}
        }
    }
    settings
}

/// The rules that inject a fault. A failed call is rare, and a partial or stale response is common.
fn rules(kind: &str, fault: &Fault, seed: u64) -> Vec<Value> {
    let rule = |rate: f64| json!({ "kind": kind, "rate": rate, "seed": seed });
    match fault {
        Fault::Unprocessed | Fault::ShortPage | Fault::StaleRead => vec![rule(0.3)],
        Fault::Slow(_) => {
            vec![json!({ "kind": kind, "rate": 0.002, "seed": seed, "delay_ms": 50 })]
        }
        // A throttle below a documented rate breaks a promise.
        Fault::Throttle => {
            let names = Operation::ALL.iter().map(|it| it.name());
            let unlimited = names.filter(|it| per_second(it).is_none());
            let of_operation = |name| json!({ "kind": kind, "rate": 0.01, "seed": seed, "operation": name });
            unlimited.map(of_operation).collect()
        }
        _ => vec![rule(0.002)],
    }
}

/// How much runs on one server.
#[derive(Clone, Copy)]
struct Effort {
    /// `check` gets one in so many cases. The seed says which.
    stride: usize,
    item_steps: u64,
}

/// The ids of a share of the cases, without those that take long.
fn share_of_cases(habits: &[Habit], stride: usize, seed: u64) -> Vec<&'static str> {
    let is_throttled = habits.iter().any(|it| matches!(it, Habit::Fault(_, Fault::Throttle)));
    let is_fit = |case: &&Case| {
        let forbids_throttles = CAPACITY_CLAUSES.contains(&case.clause());
        !(case.is_slow() || case.program().has_bulk_data() || (is_throttled && forbids_throttles))
    };
    let cases = corpus().cases.iter().filter(is_fit);
    let share = cases.skip(seed as usize % stride).step_by(stride);
    share.map(|it| it.id.as_str()).collect()
}

/// Runs both commands on a server with these habits. Returns the output of each that does not end with status 0.
async fn accusations(habits: &[Habit], effort: Effort, seed: u64) -> Vec<String> {
    let started = reference::start(settings(habits, seed), Identities::default());
    let server = started.await.unwrap().running;
    let url = server.url();
    let mut all_rules = Vec::new();
    for (position, habit) in (0..).zip(habits) {
        if let Habit::Fault(kind, fault) = habit {
            // Rules with one seed would select the same calls, and only the first would apply.
            all_rules.extend(rules(kind, fault, seed * 100 + position));
        }
    }
    let route = format!("{url}{}", faults::PATH);
    let client = HttpClient::default();
    let posted = client.send(&route, Some(json!(all_rules).to_string())).await;
    assert_eq!(posted.unwrap().0, 200);

    let cases = share_of_cases(habits, effort.stride, seed).join(" --case ");
    let steps = effort.item_steps;
    let mut outputs = Vec::new();
    for command in
        [format!("check --case {cases}"), format!("explore --seed {seed} --steps {steps} --small-data --keep-going")]
    {
        let mut arguments = Vec::from_iter(command.split(' '));
        arguments.extend(["--endpoint", &url]);
        let ran = tokio::task::block_in_place(|| lookback(&arguments));
        if ran.status != Some(0) {
            let status = ran.status;
            outputs.push(format!("{habits:?}, seed {seed}: {status:?}\n{}{}", ran.out, ran.err));
        }
    }
    server.shutdown().await;
    outputs
}

/// Each server gets a seed of its own. `LOOKBACK_SEED` selects one server by the seed that its failure names.
async fn assert_all_pass(servers: Vec<Vec<Habit>>, effort: Effort) {
    let selected = std::env::var("LOOKBACK_SEED").map(|it| it.parse::<u64>().unwrap());
    let mut failure_count = 0;
    for (seed, habits) in (1..).zip(servers) {
        if selected.as_ref().is_ok_and(|it| *it != seed) {
            continue;
        }
        for accusation in accusations(&habits, effort, seed).await {
            println!("{accusation}");
            failure_count += 1;
        }
    }
    assert_eq!(failure_count, 0);
}

/// One server has all faults and all of the worst choices.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes a minute; .ci/run full runs it"]
async fn a_server_with_everything_at_once_passes() {
    let mut habits = Habit::all();
    habits.retain(|it| matches!(it, Habit::Fault(..) | Habit::Choice(_)));
    let effort = Effort { stride: 12, item_steps: 1_000 };
    assert_all_pass(vec![habits], effort).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it runs the catalogue for each fault and choice; .ci/run full runs it"]
async fn each_fault_and_choice_passes_alone() {
    let servers = Habit::all().into_iter().map(|it| vec![it]).collect();
    let effort = Effort { stride: 1, item_steps: 3_000 };
    assert_all_pass(servers, effort).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "there are hundreds of pairs; .ci/run full runs it"]
async fn each_pair_of_faults_and_choices_passes() {
    let habits = Habit::all();
    let mut servers = Vec::new();
    for (position, first) in habits.iter().enumerate() {
        let partners = habits[position + 1..].iter().filter(|it| first.goes_with(it));
        servers.extend(partners.map(|second| vec![first.clone(), second.clone()]));
    }
    let effort = Effort { stride: 40, item_steps: 300 };
    assert_all_pass(servers, effort).await;
}
