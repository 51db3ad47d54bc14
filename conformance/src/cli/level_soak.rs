//! The soak that `check --level` runs for some levels.

use clap::{Args as _, FromArgMatches as _};
use lookback_check::cli::args::CheckArgs;
use lookback_command::CommandError;
use lookback_gate::outcome::NOT_JUDGED;
use lookback_soak as soak;
use lookback_soak::args::SoakArgs;

/// Runs the load test with faults that a conformance level requires in addition to its cases, and
/// returns its exit status.
pub async fn run(args: &CheckArgs) -> Result<u8, CommandError> {
    if args.aws.aws {
        lookback_command::print_diagnostic(
            "the level is not judged: it needs a soak under faults, which cannot run with --aws",
        );
        return Ok(NOT_JUDGED);
    }
    let to_error = |error: clap::Error| CommandError(error.to_string());
    let command = SoakArgs::augment_args(clap::Command::new("soak"));
    let options = command.try_get_matches_from(["soak", "--faults"]);
    let mut soak = SoakArgs::from_arg_matches(&options.map_err(to_error)?).map_err(to_error)?;
    soak.at = args.at.clone();
    soak.start_cmd.clone_from(&args.start_cmd);
    (soak.persistent, soak.clean_stops) = (args.persistent, args.clean_stops);
    soak.lacks = soak::applicable_missing_features(&args.lacks);
    soak::run(&soak).await
}
