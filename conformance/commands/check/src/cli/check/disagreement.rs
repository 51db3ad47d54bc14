//! Keeps the evidence if DynamoDB disagrees with a case. Such a run takes long and costs money, so it is always recorded.

use std::path::PathBuf;

use lookback_account::names::now_ms;
use lookback_cases::run::{CaseResult, Verdict};
use lookback_command::quote;
use lookback_service::aws::MODEL_IS_SUSPECT;

use crate::cli::args::CheckArgs;

/// The recording of a run on AWS without `--record`. It is deleted unless a case fails.
pub(super) struct SpareRecording(pub PathBuf);

impl SpareRecording {
    pub fn new() -> Self {
        let name = format!(
            "lookback-aws-{}-{}.jsonl.gz",
            now_ms() / 1_000,
            std::process::id()
        );
        Self(std::env::temp_dir().join(name))
    }

    /// Moves it to the working directory, if that can be written.
    fn keep(mut self) -> PathBuf {
        let kept = PathBuf::from(self.0.file_name().unwrap_or_default());
        let is_there = std::env::current_dir().is_ok_and(|it| it.join(&kept) == self.0);
        match !is_there && std::fs::copy(&self.0, &kept).is_ok() {
            true => kept,
            false => std::mem::take(&mut self.0),
        }
    }
}

impl Drop for SpareRecording {
    fn drop(&mut self) {
        drop(std::fs::remove_file(&self.0));
    }
}

/// What to do about the failures among the cases that this invocation has run on AWS. Empty if there are none.
pub(super) fn advice(
    args: &CheckArgs,
    runs: &[CaseResult],
    spare: Option<SpareRecording>,
) -> String {
    if !args.aws.aws || runs.iter().all(|it| it.verdict != Verdict::Fail) {
        return String::new();
    }
    let path = spare.map(SpareRecording::keep).or(args.record.clone());
    let Some(path) = path.map(|it| it.display().to_string()) else {
        return format!("{MODEL_IS_SUSPECT}\n");
    };
    format!(
        "{MODEL_IS_SUSPECT}\nPlease send us {path}. It has the run's requests and responses, without account numbers, credentials \
         or the names of your own tables. To read it: lookback check --replay {}\n",
        quote(&path)
    )
}
