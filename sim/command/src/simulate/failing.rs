//! Shrinks, saves and reports a failing plan.

use indicatif::ProgressBar;
use lookback_checker::format_duration;
use lookback_command::{CommandError, columns, counted, print, write};
use lookback_sim::shrink::{Budget, Size};
use lookback_sim::{Finding, RunOptions};
use lookback_simulate_options::SimulateArgs;

use super::interrupt::Interrupt;
use super::regressions::PLAN_SUFFIX;
use super::systems::{AnyPlan, ShrunkPlan};
use super::{command, failure_reports, saved};

/// The plan (the complete input) of a run that failed.
pub struct FailingPlan {
    pub plan: AnyPlan,
    /// The class of failure that every smaller plan must still show.
    pub finding: Finding,
    /// The prefix of the names of the saved files.
    pub file_prefix: String,
}

impl FailingPlan {
    /// Shrinks the plan until it is minimal, `runs_max` is reached or the user interrupts.
    ///
    /// # Errors
    /// The failure does not recur once the steps that the seed generates are replaced by an explicit list.
    pub fn shrink_plan(&self, runs_max: u32, bar: &ProgressBar, interrupt: &Interrupt) -> Result<ShrunkPlan, String> {
        let mut should_continue = |runs, size: Size| {
            bar.set_position(u64::from(runs));
            bar.set_message(format!("{}, {}", counted(size.steps, "step"), counted(size.faults, "fault")));
            !interrupt.is_requested()
        };
        let budget = Budget { runs_max, go_on: &mut should_continue };
        self.plan.shrink(&self.finding, budget)
    }

    /// Shrinks the plan, saves it with the history and verdict of its run, and tells that run.
    pub fn shrink_and_save(&self, args: &SimulateArgs, interrupt: &Interrupt) -> Result<(), CommandError> {
        let runs = counted(args.shrink_runs, "run");
        eprintln!("shrinking the finding, in up to {runs} (--shrink-runs)");
        let bar = super::pool::progress_bar(args.shrink_runs as usize, "runs");
        let shrunk = self.shrink_plan(args.shrink_runs, &bar, interrupt);
        bar.finish_and_clear();
        let shrunk = match shrunk {
            Ok(shrunk) => shrunk,
            Err(why) => {
                eprintln!("{}: cannot be shrunk: {why}", self.file_prefix);
                return Ok(());
            }
        };
        let result = shrunk.plan.run(RunOptions::default());
        let name = format!("{}-{}", self.file_prefix, self.finding.slug());
        let mut files = saved::save(args.save_folder(), &name, &shrunk.plan, &result)?;
        if let Some(folder) = &args.regressions {
            files.plan = folder.join(format!("{name}{PLAN_SUFFIX}"));
            write(&files.plan, &shrunk.plan.to_json())?;
        }
        let (before, after) = (shrunk.before, shrunk.after);
        let suffix = if shrunk.finished { "" } else { " (shrinking stopped early)" };
        let command = command::for_plan(&files.plan);
        let mut text = format!(
            "\nshrunk to {} of {}, {} of {} and {} of {} of load, in {}{suffix}:\n",
            after.steps,
            counted(before.steps, "step"),
            after.faults,
            counted(before.faults, "fault"),
            format_duration(after.load_us),
            format_duration(before.load_us),
            counted(shrunk.runs, "run"),
        );
        if let Some(mut failure_report) =
            failure_reports::take(failure_reports::of(&shrunk.plan, &result, &command), &self.finding)
        {
            for file in &files.others {
                failure_report.command("saved", &file.display().to_string());
            }
            text += &failure_report.text(columns());
        }
        print(&text);
        Ok(())
    }
}
