//! Keeps the evidence of a run on DynamoDB. Such a run takes long and costs money, so it always leaves a recording and
//! a report.

use std::path::PathBuf;
use std::sync::LazyLock;

use lookback_account::names::now_ms;
use lookback_command::{counted, quote};
use lookback_findings::verdict::reason::{Prerequisite, ReasonKind};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_setup::aws::MODEL_IS_SUSPECT;

use crate::check::Promise;
use crate::cli::args::CheckArgs;
use crate::cli::profile::Profile;

/// What the names of the run's files begin with.
static STEM: LazyLock<String> = LazyLock::new(|| format!("lookback-aws-{}-{}", now_ms() / 1_000, std::process::id()));

/// The path of an unrequested ("spare") file: in the working directory if writable, else in the temporary one.
fn spare_path(extension: &str) -> PathBuf {
    let name = format!("{}.{extension}", *STEM);
    let trial = format!("{name}.trial");
    match std::fs::write(&trial, "").and_then(|()| std::fs::remove_file(&trial)) {
        Ok(()) => name.into(),
        Err(_) => std::env::temp_dir().join(name),
    }
}

/// The recording of a run on AWS without `--record`. Each case is appended as it ends, so a run that is killed leaves
/// its verdicts.
pub(super) struct SpareRecording(pub PathBuf);

impl SpareRecording {
    pub fn new() -> Self {
        Self(spare_path("jsonl.gz"))
    }
}

impl CheckArgs {
    /// The JSON report of a run on AWS without `--json`. The invocations of `--resume` replace one file.
    pub(super) fn spare_report(&self) -> Option<PathBuf> {
        (self.aws.aws && self.json.is_none()).then(|| match &self.resume {
            Some(state) => state.with_extension("report.json"),
            None => spare_path("json"),
        })
    }
}

/// Names the recording of the cases that this invocation has run on AWS, and says what to do about their failures.
pub(super) fn advice(args: &CheckArgs, runs: &[CaseResult], mut spare: Option<SpareRecording>) -> String {
    if !args.aws.aws {
        return String::new();
    }
    // Most invocations of `--resume` only find that nothing is due.
    if let Some(needless) = spare.take_if(|_| runs.iter().all(|it| it.verdict == Verdict::Pending)) {
        drop(std::fs::remove_file(needless.0));
    }
    let has_failure = runs.iter().any(|it| it.verdict == Verdict::Fail);
    let path = spare.map(|it| it.0).or(args.record.clone());
    let path = path.map(|it| it.display().to_string());
    let mut text = never_run(args, runs);
    if has_failure {
        text += &format!("{MODEL_IS_SUSPECT}\n");
    }
    if let Some(path) = path {
        let start = if has_failure { "Please send us" } else { "The recording is" };
        text += &format!(
            "{start} {path}. It has the run's requests and responses, without account numbers, credentials or the names of your \
             own tables. To read it: lookback check --replay {}\n",
            quote(&path)
        );
    }
    text
}

/// Names the cases of the promises that need a movable clock, and so cannot run on AWS even with `--resume`.
fn never_run(args: &CheckArgs, runs: &[CaseResult]) -> String {
    let needs_clock = |run: &&CaseResult| {
        let (_, reason) = run.ending();
        reason.kind == ReasonKind::Missing(Prerequisite::MovableClock)
    };
    let left_out = runs.iter().filter(needs_clock).map(|it| it.id.as_str());
    let ids = Vec::from_iter(left_out.filter(|id| Promise::is_sampled(id)));
    if args.profile != Profile::Promises || args.resume.is_none() || ids.is_empty() {
        return String::new();
    }
    let cases = counted(ids.len(), "case");
    format!("No run on AWS has the movable clock of {cases}: {}\n", ids.join(", "))
}
