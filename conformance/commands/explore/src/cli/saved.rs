//! Tells what has become of the findings, with the commands that run their tests.

use lookback_command::{counted, print};

use super::args::ExploreArgs;
use crate::save::{Event, Saver};

const NO_EVIDENCE: &str =
    "  No clause says which response is right, so this is kept apart from the regression tests.\n";
const UNFINISHED: &str =
    "  Shrinking reached its limit, so the failure may not need all of this.\n";

pub fn print_event(args: &ExploreArgs, event: Event<'_>) {
    print(&match event {
        Event::Saved {
            cause,
            path,
            steps,
            test,
            is_regression,
        } => {
            let (note, check) = (
                if is_regression { "" } else { NO_EVIDENCE },
                args.check_command(path),
            );
            match test {
                Some((shrunk, test)) => {
                    let (calls, pytest) = (counted(steps, "call"), args.pytest_command(test));
                    let progress = if shrunk.is_minimal { "" } else { UNFINISHED };
                    format!(
                        "\nshrunk to {calls}: {}\n{}{progress}{note}  {pytest}\n  {check}\n",
                        shrunk.title(),
                        shrunk.outline()
                    )
                }
                None => format!(
                    "\nshrunk to {}, as a case that only shows the responses: {cause}\n  {check}\n",
                    counted(steps, "call")
                ),
            }
        }
        Event::Merged { cause, path } => {
            format!("\nthe same calls as {}: {cause}\n", path.display())
        }
        Event::NotShrunk { cause, path, why } => format!(
            "\nnot shrunk: {cause}\n  {why}\n  {}\n",
            args.check_command(path)
        ),
        Event::NotReproduced { cause, program } => {
            format!(
                "\nprogram {program} does not show this again: {}\n",
                cause.heading()
            )
        }
    });
}

/// Says what is left for a later run.
pub fn print_rest(args: &ExploreArgs, saver: &Saver<'_>) {
    let (unshrunk, unsaved) = (saver.unshrunk_count(), saver.unsaved_count());
    if let (1.., Some(folder)) = (unshrunk, &args.regressions) {
        let cases = counted(unshrunk, "case");
        print(&format!(
            "\nsaved, but not fully shrunk: {cases} in {}; to continue without a new search, run again with --steps 0 --shrink {unshrunk}\n",
            folder.display()
        ));
    }
    if unsaved > 0 {
        let (causes, all) = (
            counted(unsaved, "further cause"),
            saver.total() + saver.unselected_count() as u64,
        );
        print(&format!(
            "\nnot saved: {causes}; --shrink {all} shrinks and saves each\n"
        ));
    }
}
