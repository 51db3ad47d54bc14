//! `lookback check`: runs cases, reports, and says by its status whether anything was unexpected.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use clap::{Args as _, FromArgMatches as _};

use super::args::{CheckArgs, Profile};
use super::aws::{self, Left};
use super::progress::Progress;
use super::select::{self, in_time, select, unknown};
use super::setup::{self, Setup};
use super::soak::{self, args::SoakArgs};
use super::{
    INTERRUPTED, NOT_MADE, NotMade, compare, expected, listen, load, print, repeat, resume, written,
};
use crate::case::Case;
use crate::corpus::Corpus;
use crate::expectations::standing::Rules;
use crate::expectations::{Expectations, Policy, Standing};
use crate::explain;
use crate::report::{About, Outcome, Report, TargetReport};
use crate::resume::Keeper;
use crate::run::{CaseRun, Expecting, Lacks, Options, Shared, run_many};
use crate::signals::Signals;
use crate::tier::Tier;
use crate::traces;

/// How many cases run side by side on a real clock.
pub(super) const JOBS: usize = 8;
/// How many verdicts have to be unexpected twice before the others are taken as they are.
const PROOFS: usize = 10;
/// The exit status where something that was asked for has no verdict.
const NOT_JUDGED: u8 = 3;

/// Runs the command; gives the exit status.
///
/// # Errors
/// Why the run could not be made.
pub async fn run(args: &CheckArgs) -> Result<u8, NotMade> {
    let (source, mut corpus) = load(args.corpus.as_deref())?;
    let args = &select::with_files(args, &mut corpus)?;
    if let Some(id) = &args.explain {
        let case = corpus
            .cases
            .iter()
            .find(|case| case.id == *id)
            .ok_or_else(|| unknown(&corpus.cases, id))?;
        print(&explain::script(case, args.at.endpoint.as_deref()));
        return Ok(0);
    }
    let is_located = args.at.endpoint.is_some() || args.aws.aws || args.in_process;
    setup::located(args.target.as_deref(), is_located)?;
    let declared = Lacks::declare(&args.lacks, &corpus.cases);
    let declared = declared.map_err(|why| NotMade(format!("--lacks: {why}")))?;
    // Before the run, which may take long and write over it.
    let before = args
        .baseline
        .as_deref()
        .map(|path| compare::baseline(path, args.tier()))
        .transpose()?;
    written::possible(args)?;
    let mut expected = expected::open(&source, args)?;
    let known = expected.known.iter();
    let lacks = known.flat_map(|file| file.lacks.iter().copied());
    let lacks: Vec<_> = lacks.chain(declared.needs()).collect();
    let cases = select(&corpus.cases, args)?;
    // Only the clock of an endpoint may turn out to be movable.
    let takes_time = args.aws.aws || args.resume.is_some();
    let cases = in_time(cases, args, !takes_time)?;
    let keeper = resume::open(args, &corpus)?;
    let cases = match &keeper {
        Some(keeper) => resume::unjudged(keeper, &corpus, &cases),
        None => cases,
    };
    if let Some(text) = keeper
        .as_ref()
        .and_then(|keeper| resume::nothing_left(keeper, &cases))
    {
        print(&text);
        // The service may be gone by now, and is not needed.
        let runs: Vec<CaseRun> = keeper.iter().flat_map(|keeper| keeper.verdicts()).collect();
        let wrote = expected.update(args, &runs, &corpus.cases, &Options::new().prefix)?;
        let known = expected.known.as_ref();
        let rules = rules(args, known);
        let target = TargetReport {
            name: resume::target(args),
            url: args.at.endpoint.clone(),
            versions: Vec::new(),
            movable_clock: false,
        };
        let about = about(args, known, target, 0.0);
        let report = report(args, &corpus, &runs, &rules, about);
        let outcome = Outcome::of(&report);
        written::text(args, &report, &outcome);
        print(&wrote);
        written::all(args, &report, &outcome, &corpus, before.as_ref())?;
        return Ok(outcome.status);
    }
    aws::agreed(args, &cases)?;
    let mut signals = listen()?;
    let setup = tokio::select! {
        setup = setup::target(args, lacks) => setup?,
        () = signals.next() => {
            eprintln!("interrupted: nothing was begun");
            return Ok(INTERRUPTED);
        }
    };
    setup.one_clock().await?;
    let cases = match keeper {
        Some(_) => cases,
        None => in_time(cases, args, setup.description.movable_clock)?,
    };
    let rules = Rules {
        // The model in process has no headers: what needs them is expected to be left out.
        wants_everything: (setup.is_own || expected.known.is_some()) && setup.description.http,
        ..rules(args, expected.known.as_ref())
    };
    let options = Options {
        shared: Arc::new(Shared::lacking(declared)),
        ..options(args, &corpus, &rules, keeper.clone())
    };
    if let Some(keeper) = &keeper {
        resume::prepare(keeper, setup.target().as_ref(), &options, &cases).await?;
    }
    let started = Instant::now();
    let (runs, left) = match &setup.aws {
        Some(target) => aws::run_all(args, target, &cases, &options, &mut signals).await?,
        None => run_all(args, &setup, &cases, &options, signals).await?,
    };
    let runs = match &keeper {
        Some(keeper) => resume::whole(keeper, runs),
        None => runs,
    };
    let took_s = started.elapsed().as_secs_f64();
    let wrote = match left.is_whole() {
        true => expected.update(args, &runs, &corpus.cases, &options.prefix)?,
        false => String::new(),
    };
    let known = expected.known.as_ref();
    let rules = Rules {
        expectations: known.cloned(),
        ..rules
    };
    let target = TargetReport {
        name: setup.description.name.clone(),
        url: setup.description.url.clone(),
        versions: Vec::new(),
        movable_clock: setup.description.movable_clock,
    };
    let about = about(args, known, target, took_s);
    let mut report = report(args, &corpus, &runs, &rules, about);
    let soaked = match args.level {
        Some(level) if level.soak => Some(survives(args).await),
        _ => None,
    };
    if let (Some(Ok(0)), Some(level)) = (&soaked, args.level) {
        report.has_soaked(level);
    }
    // Recorded histories are judged only where no cases were picked.
    let is_picked = !args.cases.is_empty() || !args.filters.is_empty() || args.level.is_some();
    let replayed = (!is_picked).then(|| traces::replay(&source));
    let of_histories = match &replayed {
        Some(Ok(replayed)) => u8::from(!traces::all_as_before(replayed)),
        Some(Err(_)) => NOT_MADE,
        None => 0,
    };
    let of_soak = soaked
        .as_ref()
        .map_or(0, |it| *it.as_ref().unwrap_or(&NOT_MADE));
    let outcome = Outcome::of(&report)
        .and(
            of_soak,
            if of_soak == 1 {
                "the soak found a violation"
            } else {
                "the soak has no verdict"
            },
        )
        .and(
            of_histories,
            "recorded histories do not have their known verdicts",
        )
        .and(
            left.status(0),
            if left.is_whole() {
                "the clean-up is incomplete"
            } else {
                "the run was interrupted"
            },
        );
    written::text(args, &report, &outcome);
    if report.exit_status() != 0 {
        for suggestion in options
            .shared
            .lacks()
            .suggestions(cases.len().min(2))
            .values()
        {
            print(&format!("hint: {suggestion}\n"));
        }
    }
    print(&expected.unknown(&corpus.cases));
    print(&expected.unrecorded(&runs));
    print(&wrote);
    written::all(args, &report, &outcome, &corpus, before.as_ref())?;
    if let Some(keeper) = &keeper {
        print(&resume::finish(keeper)?);
    }
    if let Some(running) = setup.running {
        running.shutdown().await;
    }
    // Only now: the results of the cases are reported even if the soak could not be made.
    soaked.transpose()?;
    if let Some(replayed) = replayed.transpose()? {
        print(&traces::text(&replayed));
    }
    Ok(outcome.status)
}

fn report(
    args: &CheckArgs,
    corpus: &Corpus,
    runs: &[CaseRun],
    rules: &Rules,
    about: About,
) -> Report {
    let mut report = Report::judged(
        corpus,
        runs,
        &Policy::new(corpus, rules, args.tier()),
        about,
    );
    repeat::name_files(args, &mut report);
    report
}

/// What a run is judged by.
fn rules(args: &CheckArgs, known: Option<&Expectations>) -> Rules {
    Rules {
        wants_everything: known.is_some(),
        expectations: known.cloned(),
        strict: args.strict,
    }
}

/// The beginning of a report. The target goes by the name that it was given.
fn about(
    args: &CheckArgs,
    known: Option<&Expectations>,
    target: TargetReport,
    took_s: f64,
) -> About {
    // The results of the embedded model are never reported under the name or the version of another service.
    let is_foreign = args.at.endpoint.is_some() || args.aws.aws;
    let known = known.filter(|_| is_foreign);
    let named = known.map(|file| file.target.clone());
    let named = named.filter(|name| !name.is_empty());
    About {
        target: TargetReport {
            name: args
                .target
                .clone()
                .filter(|_| is_foreign)
                .or(named)
                .unwrap_or(target.name),
            versions: known.map(|file| file.versions.clone()).unwrap_or_default(),
            ..target
        },
        profile: profile(args),
        took_s,
        repeat: repeat::command(args),
    }
}

/// The soak under faults that a level asks for beside its cases; gives its exit status.
async fn survives(args: &CheckArgs) -> Result<u8, NotMade> {
    if args.aws.aws {
        eprintln!(
            "the level is not judged: it needs a soak under faults, which cannot run with --aws"
        );
        return Ok(NOT_JUDGED);
    }
    let wrong = |error: clap::Error| NotMade(error.to_string());
    let command = SoakArgs::augment_args(clap::Command::new("soak"));
    let options = command.try_get_matches_from(["soak", "--faults"]);
    let mut soak = SoakArgs::from_arg_matches(&options.map_err(wrong)?).map_err(wrong)?;
    soak.at = args.at.clone();
    soak.lacks = soak::applicable_lacks(&args.lacks);
    soak::run(&soak).await
}

fn options(
    args: &CheckArgs,
    corpus: &Corpus,
    rules: &Rules,
    keeper: Option<Arc<Keeper>>,
) -> Options {
    let policy = Policy::new(corpus, rules, args.tier());
    // A list of expectations has no entry for what happens now and then, so that a gate needs the second run.
    let is_gate = rules.expectations.is_some();
    let expecting = Expecting {
        expects: Arc::new(move |run| {
            match policy.standing(run) {
                Standing::Expected => true,
                // A second run that passes does not take back wrong data.
                _ if !is_gate && has_returned_wrong_data(run) => true,
                // Weak evidence is no reason to count a failure of the target itself.
                Standing::Weak => !run.is_server_error(),
                Standing::Unexpected | Standing::Unsettled => false,
            }
        }),
        // What is written down has to hold the next time.
        proofs: match args.update_expectations {
            true => usize::MAX,
            false => PROOFS,
        },
    };
    let options = match keeper {
        Some(keeper) => Options::resumable(keeper, args.wait_s_max()),
        None => Options {
            wait_s_max: args.wait_s_max(),
            ..Options::new()
        },
    };
    Options {
        poll_s_max: args.poll_s_max(),
        expecting: Some(expecting),
        ..options
    }
}

fn has_returned_wrong_data(run: &CaseRun) -> bool {
    run.failure.as_ref().is_some_and(|failure| {
        let was_accepted = failure.answer.iter().all(|it| it.starts_with("HTTP 200"));
        was_accepted && Tier::of_failure(failure) == Tier::Data
    })
}

async fn run_all(
    args: &CheckArgs,
    setup: &Setup,
    cases: &[&Case],
    options: &Options,
    mut signals: Signals,
) -> Result<(Vec<CaseRun>, Left), NotMade> {
    // Cases that move one clock would move it for each other; a model of its own is fast enough alone.
    let jobs = if setup.description.movable_clock {
        1
    } else {
        args.jobs.map_or(JOBS, usize::from)
    };
    let shared = options.shared.clone();
    let interrupt = tokio::spawn(async move {
        signals.next().await;
        eprintln!("interrupted: cleaning up; a second Ctrl-C stops at once");
        shared.interrupted.store(true, Ordering::Relaxed);
        signals.next().await;
        std::process::exit(INTERRUPTED.into());
    });
    let mut progress = Progress::new(cases.len(), options);
    let done = |run: &CaseRun| progress.done(run);
    let runs = if setup.running.is_some() && cases.len() > 1 {
        super::lanes::run(args, setup, cases, options, done).await
    } else {
        run_many(|| setup.target(), cases, jobs, options, done).await
    };
    progress.finish();
    interrupt.abort();
    let runs =
        runs.map_err(|lost| NotMade(format!("{lost}; check that the service still runs")))?;
    let interrupted = options.shared.interrupted.load(Ordering::Relaxed);
    Ok((runs, Left::clean(interrupted)))
}

fn profile(args: &CheckArgs) -> String {
    match (
        args.cases.is_empty() && args.filters.is_empty(),
        args.profile,
    ) {
        (false, _) => "selection",
        (true, Profile::Quick) => "quick",
        (true, Profile::Full) => "full",
    }
    .to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::corpus::Source;

    #[test]
    fn wrong_items_get_no_second_run_and_a_server_error_does() {
        let corpus = Corpus::load(&Source::BuiltIn).unwrap();
        let options = options(&CheckArgs::default(), &corpus, &Rules::default(), None);
        let stands = options.expecting.unwrap().expects;
        for (answer, is_final) in [("HTTP 200 {}", true), ("HTTP 500", false)] {
            let difference = json!({ "at": "", "expected": "the item a", "got": "no items" });
            let failure = json!({ "step": "steps/4 items of t", "differences": [difference], "answer": answer });
            let run = json!({ "id": "restore/all-items", "verdict": "fail", "failure": failure, "took_s": 0 });
            assert_eq!(stands(&serde_json::from_value(run).unwrap()), is_final);
        }
    }
}
