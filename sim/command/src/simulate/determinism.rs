//! `--meta`: checks determinism by running every seed in two processes and comparing their event logs.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use lookback_command::{CommandError, INTERRUPTED, Watchdog, counted, print};
use lookback_sim::RunOptions;
use lookback_sim::campaign::{Interrupted, Kind as CampaignConfig};
use lookback_simulate_options::SimulateArgs;

use super::interrupt::Interrupt;
use super::systems::AnyPlan;
use super::{EXIT_FINDING, jobs, pool};

/// The first line at which the log of this process (`ours`) differs from that of the child process (`theirs`).
struct Difference {
    line: usize,
    ours: String,
    theirs: String,
}

/// How the second process selects the run.
#[derive(Clone, Copy)]
pub enum Replay<'a> {
    /// By profile, planted bug and seed.
    Seeds(&'a CampaignConfig),
    /// By the file of the plan.
    Plan(&'a Path, &'a AnyPlan),
}

/// Compares the logs and returns the exit status.
pub fn run(args: &SimulateArgs, seeds: &[u64], replay: Replay<'_>) -> Result<u8, CommandError> {
    let interrupt = Interrupt::listen()?;
    let program = std::env::current_exe();
    let program = program.map_err(|error| CommandError(format!("--meta: {error}")))?;
    let started = Instant::now();
    let (mut lines, mut bytes, mut compared, mut differing_seeds) = (0, 0, 0, 0);
    let work = |seed: &u64| {
        let plan = match replay {
            Replay::Seeds(config) => super::plan(config, *seed)?,
            Replay::Plan(_, plan) => plan.clone(),
        };
        let theirs = log_from_child_process(&program, replay, *seed)?;
        // A panic must be deterministic, too.
        let ours = super::single_run::trace_of(&plan, &plan.run(RunOptions::traced()));
        let difference = first_difference(&ours, &theirs);
        Ok::<_, CommandError>((ours.lines().count(), ours.len(), difference))
    };
    pool::run_in_order(jobs(args), seeds, "seeds", &interrupt, work, |bar, seed, result| {
        let (more_lines, more_bytes, difference) = result?;
        compared += 1;
        lines += more_lines;
        bytes += more_bytes;
        if let Some(Difference { line, ours, theirs }) = difference {
            differing_seeds += 1;
            let text = format!("seed {seed}: the logs of two processes differ in line {line}\n  {ours}\n  {theirs}\n");
            bar.suspend(|| print(&text));
        }
        Ok(true)
    })?;
    let heading = match replay {
        Replay::Seeds(config) => format!("{} of {}", counted(compared, "seed"), config.profile),
        Replay::Plan(path, _) => path.display().to_string(),
    };
    print(&format!(
        "{heading} in two processes each: {} ({lines} lines, {:.0} MB, {:.1} s)\n",
        match differing_seeds {
            0 => "the logs are equal byte for byte".to_owned(),
            differing_seeds => format!("the logs of {} differ", counted(differing_seeds, "seed")),
        },
        bytes as f64 / 1e6,
        started.elapsed().as_secs_f64(),
    ));
    if interrupt.is_requested() {
        let (after, of) = (compared, seeds.len() as u64);
        print(&format!("{} seeds\n", Interrupted { after, of }));
        return Ok(INTERRUPTED);
    }
    Ok(if differing_seeds == 0 { 0 } else { EXIT_FINDING })
}

/// The log of the seed from another process.
fn log_from_child_process(program: &Path, replay: Replay<'_>, seed: u64) -> Result<String, CommandError> {
    let mut command = Command::new(program);
    command.args(["simulate", "--trace"]);
    match replay {
        Replay::Plan(path, _) => {
            command.arg("--plan").arg(path);
        }
        Replay::Seeds(config) => {
            command.args(super::command::seed_options(config, seed));
        }
    }
    // The child's own process group keeps Ctrl-C from it, so that its run finishes.
    let output = Watchdog::output_of(command.stderr(Stdio::null()));
    let output = output.map_err(|error| CommandError(format!("--meta: {error}")))?;
    match output.status.code() {
        Some(0 | 1) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        status => Err(CommandError(format!("--meta: the other process ended with {status:?}"))),
    }
}

fn first_difference(ours: &str, theirs: &str) -> Option<Difference> {
    if ours == theirs {
        return None;
    }
    let (mut left, mut right) = (ours.lines(), theirs.lines());
    let mut line = 1;
    loop {
        let (ours, theirs) = (left.next(), right.next());
        if ours != theirs || ours.is_none() {
            let line_text = |text: Option<&str>| text.unwrap_or("(the end)").to_owned();
            return Some(Difference { line, ours: line_text(ours), theirs: line_text(theirs) });
        }
        line += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_differing_line_is_reported() {
        assert!(first_difference("a\nb\n", "a\nb\n").is_none());
        let difference = first_difference("a\nb\n", "a\nc\n").unwrap();
        assert_eq!((difference.line, difference.ours.as_str(), difference.theirs.as_str()), (2, "b", "c"));
        let difference = first_difference("a\n", "a\nc\n").unwrap();
        assert_eq!((difference.line, difference.ours.as_str()), (2, "(the end)"));
    }
}
