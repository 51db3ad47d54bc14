//! Tells what has become of the findings, with the commands that run their tests.

use lookback_command::{counted, print};
use lookback_reproduce::Ending;

use super::args::ExploreArgs;
use crate::save::{Event, Saver};

const NO_EVIDENCE: &str =
    "  No clause says which response is right, so this is kept apart from the regression tests.\n";
const UNFINISHED: &str =
    "  Shrinking has used up its tries, so the failure may not need all of this.\n";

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
                Some((shrunk, test)) if shrunk.ending == Ending::AsFound => format!(
                    "\nwritten as it is, with {}: {}\n{note}  {}\n  {check}\n",
                    counted(steps, "call"),
                    shrunk.title(),
                    args.pytest_command(test)
                ),
                Some((shrunk, test)) => {
                    let (calls, pytest) = (counted(steps, "call"), args.pytest_command(test));
                    let progress = if shrunk.is_minimal { "" } else { UNFINISHED };
                    let chance = shrunk.note_on_chance();
                    format!(
                        "\nshrunk to {calls}: {}\n{}{chance}{progress}{note}  {pytest}\n  {check}\n",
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
        Event::Twin { cause, path, twin } => format!(
            "\nprobably the defect of {}, so {} has no test of its own: {cause}\n",
            twin.display(),
            path.display()
        ),
        Event::Other { cause, path } => format!(
            "\nanother defect, which shrinking has met: {cause}\n  {}\n",
            args.check_command(path)
        ),
        Event::NotShrunk { cause, path, why } => format!(
            "\nsaved without a test: {cause}\n  {why}\n  {}\n",
            args.check_command(path)
        ),
        Event::NotReproduced { cause, program } => {
            format!(
                "\nflaky, since program {program} does not show it again: {}\n",
                cause.heading()
            )
        }
    });
}

/// Says what is left for a later run.
pub fn print_rest(args: &ExploreArgs, saver: &Saver<'_>) {
    let ((folder, unshrunk), unsaved) = (saver.unshrunk(), saver.unsaved_count());
    if unshrunk > 0 {
        print(&format!(
            "\nsaved, but not shrunk: {} in {}; to shrink them into tests without a new search:\n  {}\n",
            counted(unshrunk, "case"),
            folder.display(),
            args.shrink_command(folder, unshrunk)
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
