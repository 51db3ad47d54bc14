//! `lookback soak`: load, faults and artefacts on a target, and a verdict on what came back.

pub mod args;
mod command;
mod page;
mod report;
mod saved;
mod sql;
mod target;

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lookback_checker::Contract;
use lookback_checker::history::{Header, History, Stats, VERSION};
use lookback_checker::judge::{Options, judge};
use lookback_command::print_diagnostic;
use lookback_traffic::Profile;
use serde_json::json;

use super::history::check::{Judged, contract};
use super::{NotMade, listen, print};
use crate::aws::clean::clean;
use crate::aws::names::{Wanted, now_ms};
use crate::serve::ChoiceMode;
use crate::signals::Signals;
use crate::soak::artefact::Notes;
use crate::soak::run::Progress;
use crate::soak::{Plan, Recorded, soak};
use args::SoakArgs;
use lookback_checker::conclusion::VIOLATION;
use report::Report;
use saved::Saved;
use target::Loaded;

/// The contract that a service is judged by where nothing names another.
const USUAL: &str = "dynamodb";
/// How long a clean-up waits for what cannot be deleted yet.
const CLEAN_WITHIN: Duration = Duration::from_secs(600);

/// Runs the command; gives the exit status.
///
/// # Errors
/// Why the run could not be made.
pub async fn run(args: &SoakArgs) -> Result<u8, NotMade> {
    if let Some(profile) = &args.sql {
        return sql::run(args, profile).await;
    }
    let given = args.contract.as_deref();
    let contract = contract(Some(given.unwrap_or(USUAL)), &Header::default())?;
    let seed = args.seed.unwrap_or_else(|| now_ms() % 1_000_000);
    let first = Load {
        seed,
        clients: args.clients,
        seconds: args.seconds,
        faults: args.faults,
        choices: args.choices,
        profile: profile(&args.profile, seed)?,
        profile_name: args.profile.clone(),
    };
    let known = match &args.regressions {
        Some(folder) => saved::load(folder)?,
        None => Vec::new(),
    };
    let mut worst = 0;
    for (path, run) in known {
        let load = Load::of(&run, &path, args.choices);
        print_diagnostic(&format!("{}: {}", path.display(), run.found));
        let broken = match (given, Contract::builtin(&run.contract)) {
            (None, Some(broken)) => broken,
            (None, None) => {
                eprintln!(
                    "it broke the contract {:?}, which is not built in: {USUAL} counts unless --contract gives its file",
                    run.contract
                );
                contract.clone()
            }
            (Some(_), _) => contract.clone(),
        };
        let found = load.run(args, &broken, Some(&path)).await?;
        worst = worse(worst, found.status);
        if found.interrupted {
            return Ok(worst);
        }
    }
    let found = first.run(args, &contract, None).await?;
    Ok(worse(worst, found.status))
}

/// A violation is worse than something that could not be judged.
fn worse(one: u8, other: u8) -> u8 {
    match (one, other) {
        (VIOLATION, _) | (_, VIOLATION) => VIOLATION,
        _ => one.max(other),
    }
}

/// What one run is drawn from.
#[derive(Clone, Debug)]
struct Load {
    seed: u64,
    clients: u32,
    seconds: f64,
    faults: bool,
    choices: ChoiceMode,
    profile: Profile,
    /// How the command names the profile.
    profile_name: String,
}

/// The profile of this name, or of a file: of its own, or of a run that was saved.
fn profile(name: &str, seed: u64) -> Result<Profile, NotMade> {
    match name {
        "drawn" => return Ok(Profile::drawn(seed)),
        "steady" => return Ok(Profile::steady()),
        _ => {}
    }
    let wrong = |why: String| {
        NotMade(format!(
            "--profile {name}: {why}; give drawn, steady or a file"
        ))
    };
    let text = lookback_command::read(Path::new(name)).map_err(|error| wrong(error.to_string()))?;
    if let Ok(saved) = lookback_files::read::<Saved>(&text, 1) {
        return Ok(saved.profile);
    }
    lookback_files::read(&text, 1).map_err(|error| wrong(error.to_string()))
}

/// How one run ended.
struct Found {
    status: u8,
    interrupted: bool,
}

impl Load {
    fn of(saved: &Saved, path: &Path, choices: ChoiceMode) -> Self {
        Self {
            seed: saved.seed,
            clients: saved.clients,
            seconds: saved.seconds,
            faults: saved.faults,
            choices: saved.choices.unwrap_or(choices),
            profile: saved.profile.clone(),
            profile_name: path.display().to_string(),
        }
    }

    /// Runs, judges, reports and cleans up. `again`: the file that this run was saved in.
    async fn run(
        &self,
        args: &SoakArgs,
        contract: &Contract,
        again: Option<&Path>,
    ) -> Result<Found, NotMade> {
        let mut signals = listen()?;
        let loaded = Loaded::start(args, self).await?;
        let command = command::of(args, self, contract);
        let plan = Plan {
            seed: self.seed,
            profile: self.profile.clone(),
            clients: self.clients,
            seconds: self.seconds,
            wait_s_max: args.max_wait,
            prefix: crate::run::Options::new().prefix,
            restart: args.restart_cmd.clone(),
            header: Header {
                version: VERSION,
                lookback: Some(env!("CARGO_PKG_VERSION").to_owned()),
                target: Some(loaded.name.clone()),
                seed: Some(self.seed),
                contract: Some(contract.name.clone()),
                command: Some(command.clone()),
            },
            file: args.history.clone(),
        };
        if !loaded.is_own {
            eprintln!("every name of this run starts with {}", plan.prefix);
        }
        let started = Instant::now();
        let soaked = load(&plan, &loaded, &mut signals).await;
        let took_s = started.elapsed().as_secs_f64();
        if !loaded.is_own {
            clean_up(&loaded, &plan.prefix, &mut signals).await;
        }
        let mut recorded = soaked?;
        excuse_unpromised(&mut recorded.notes, contract);
        let judged = judged(&recorded, contract, args.search_steps);
        let report = Report {
            stats: &Stats::of(&recorded.history),
            notes: &recorded.notes,
            judged: &judged,
            took_s,
            command: &command,
            about: &self.about(&loaded, &plan.profile),
            lost: &recorded.lost,
            interrupted: recorded.interrupted,
            profile: json!(plan.profile),
        };
        let status = tell(args, &report, &recorded.history)?;
        if let Some(violation) = judged.verdict.violations.first()
            && let (Some(folder), None) = (&args.regressions, again)
        {
            let saved = self.saved(&loaded, &plan.profile, contract, &violation.witness.summary);
            let path = saved::save(folder, &saved, violation)?;
            eprintln!("saved as {}", path.display());
        }
        Ok(Found {
            status,
            interrupted: recorded.interrupted,
        })
    }

    fn about(&self, loaded: &Loaded, profile: &Profile) -> String {
        format!(
            "{}, seed {}: {} clients on {} tables for {} s{}",
            loaded.name,
            self.seed,
            self.clients,
            profile.tables.len(),
            self.seconds,
            if self.faults { ", with faults" } else { "" }
        )
    }

    fn saved(&self, loaded: &Loaded, profile: &Profile, contract: &Contract, found: &str) -> Saved {
        Saved {
            seed: self.seed,
            clients: self.clients,
            seconds: self.seconds,
            faults: self.faults,
            choices: loaded.is_own.then_some(self.choices),
            profile: profile.clone(),
            target: loaded.name.clone(),
            contract: contract.name.clone(),
            found: found.to_owned(),
        }
    }
}

/// Prints the report, and writes it wherever it is wanted; gives the exit status.
fn tell(args: &SoakArgs, report: &Report<'_>, history: &History) -> Result<u8, NotMade> {
    print(&report::text(report));
    if let Some(path) = &args.json {
        lookback_command::write(path, &report::json(report))?;
    }
    if let Some(path) = &args.html {
        let kept = args.history.as_ref().map(|path| path.display().to_string());
        let text = page::text(report, history, kept.as_deref());
        lookback_command::write(path, &text)?;
        print(&format!("wrote {}\n", path.display()));
    }
    Ok(report.conclusion().status())
}

/// Exports and SYSTEM backups break only a contract that promises them.
fn excuse_unpromised(notes: &mut Notes, contract: &Contract) {
    for (words, kinds) in [
        ("an export", &["export", "export-at"][..]),
        ("SYSTEM backup", &["system-backup"]),
    ] {
        if kinds.iter().all(|kind| contract.promise(kind).is_none()) {
            notes.skipped.extend(
                notes
                    .contradictions
                    .extract_if(.., |why, _| why.contains(words)),
            );
        }
    }
}

/// Runs the plan; the first signal ends it early.
async fn load(plan: &Plan, loaded: &Loaded, signals: &mut Signals) -> Result<Recorded, NotMade> {
    let progress = Progress::default();
    let faulty = loaded
        .faulty
        .as_ref()
        .map(|(target, proxy)| (target.clone(), proxy));
    let stop = until_interrupted(signals);
    let done = soak(plan, loaded.target.clone(), faulty, &progress, stop);
    watched(plan.seconds, &progress, done).await
}

/// Ready at the first signal.
async fn until_interrupted(signals: &mut Signals) {
    signals.next().await;
    eprintln!("interrupted: cleaning up; a second Ctrl-C stops at once");
}

/// Shows how far a run has come until it is done.
async fn watched<E: std::fmt::Display>(
    seconds: f64,
    progress: &Progress,
    done: impl Future<Output = Result<Recorded, E>>,
) -> Result<Recorded, NotMade> {
    let bar = ProgressBar::with_draw_target(Some(seconds as u64), ProgressDrawTarget::stderr());
    if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} s, {elapsed}, {msg}") {
        bar.set_style(style);
    }
    let showing = async {
        loop {
            bar.set_position(progress.passed_s.load(Ordering::Relaxed));
            let calls = progress.calls.load(Ordering::Relaxed);
            let artefacts = progress.artefacts.load(Ordering::Relaxed);
            bar.set_message(format!("{calls} calls, {artefacts} artefacts"));
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let done = tokio::select! {
        done = done => done,
        () = showing => return Err(NotMade("the progress bar ended".to_owned())),
    };
    bar.finish_and_clear();
    done.map_err(|error| NotMade(error.to_string()))
}

/// Deletes whatever the run has made.
async fn clean_up(loaded: &Loaded, prefix: &str, signals: &mut Signals) {
    let wanted = Wanted::of_run(prefix);
    let cleaned = tokio::select! {
        cleaned = clean(loaded.target.as_ref(), &wanted, CLEAN_WITHIN, |_| {}) => cleaned,
        () = signals.next() => Err("stopped before everything was cleaned up".to_owned()),
    };
    let left = match cleaned {
        Ok(cleaned) => cleaned.left,
        Err(why) => vec![why],
    };
    if left.is_empty() {
        return;
    }
    left.iter()
        .for_each(|left| print_diagnostic(&format!("left: {left}")));
    let url = loaded.url.as_deref().unwrap_or_default();
    eprintln!("to delete it: lookback sweep --endpoint {url} --prefix {prefix}- --older-than 0s");
}

fn judged(recorded: &Recorded, contract: &Contract, steps_max: u64) -> Judged {
    let options = Options {
        threads: available_parallelism().map_or(1, NonZeroUsize::get),
        steps_max,
        ..Options::default()
    };
    // The command is printed once, at the very end.
    let header = Header {
        command: None,
        ..recorded.history.header.clone()
    };
    Judged {
        header,
        contract: contract.clone(),
        verdict: judge(&recorded.history, contract, &options),
        truncated: None,
    }
}
