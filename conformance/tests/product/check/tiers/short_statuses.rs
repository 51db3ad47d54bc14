//! A gate is green whenever a transient status, such as CREATING, ends: in the run that wrote its file, and in a later
//! one.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use lookback_case_format::case::Case;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_runner::run::{CaseResult, Options, Verdict, judge_case, relies_on_transient_status};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Standing};

use super::service::{CORPUS, expectations_from};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// A service whose statuses end after a random number of requests. While they last, it returns the wrong errors.
struct Hasty {
    rng: Mutex<fastrand::Rng>,
    requests_left: Mutex<Option<u8>>,
}

#[async_trait]
impl Hooks for Hasty {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let left = *self.requests_left.lock().unwrap();
        if left == Some(0) {
            inner.wait(Duration::from_secs(30)).await?;
        }
        let mut answer = inner.call(request).await?;
        let is_read = ["Describe", "List"].iter().any(|it| request.operation.name().starts_with(it));
        let starts_status = answer.status == 200 && request.operation.name().contains("Table") && !is_read;
        *self.requests_left.lock().unwrap() = match starts_status {
            true => Some(self.rng.lock().unwrap().u8(..6)),
            false => left.and_then(|it| it.checked_sub(1)),
        };
        answer.body = String::from_utf8_lossy(&answer.body)
            .replace("InUseException", "BusyException")
            .replace("LimitExceededException", "BusyException")
            .replace("\"RestoreSummary\"", "\"Summary\"")
            .into();
        Ok(answer)
    }
}

/// The status of a backup is not tracked (`expectations/criteria.rs` of the cases).
fn is_chosen(case: &Case) -> bool {
    relies_on_transient_status(&case.program().steps)
        || (case.id.contains("creating") && !case.id.contains("creating-backup"))
}

async fn runs_with(seed: u64) -> Vec<CaseResult> {
    let (options, mut rng, mut runs) = (Options::new(), fastrand::Rng::with_seed(seed), Vec::new());
    for case in CORPUS.cases.iter().filter(|it| is_chosen(it)) {
        let hooks = Hasty { rng: rng.fork().into(), requests_left: Mutex::default() };
        let model = Arc::new(Model::new(Default::default()));
        let target = ModifiedTarget::with_hooks(model, Arc::new(hooks));
        runs.push(judge_case(&target, case, runs.len(), &options).await.unwrap());
    }
    runs
}

#[tokio::test(start_paused = true)]
async fn each_run_is_green_with_the_file_of_each_other() {
    let mut all = Vec::new();
    for seed in 0..8 {
        all.push(runs_with(seed).await);
    }
    for verdict in [Verdict::Pass, Verdict::Fail, Verdict::Unsupported] {
        assert!(all[0].iter().any(|it| it.verdict == verdict), "{verdict:?}");
    }
    let mut corpus = CORPUS.clone();
    corpus.cases.retain(is_chosen);
    let summary = |run: &CaseResult| {
        run.reason.clone().map(|it| it.text).or(run.failure.as_ref().map(lookback_findings::words::summary))
    };
    let mut red = std::collections::BTreeMap::new();
    for recorded in &all {
        let rules = Rules { expectations: Some(expectations_from(recorded)), wants_everything: true, strict: false };
        let criteria = Criteria::new(&corpus, &rules, Tier::Wording);
        for (before, now) in all.iter().flat_map(|runs| recorded.iter().zip(runs)) {
            if criteria.standing_of(now) != Standing::Expected {
                red.insert(&now.id, [before, now].map(summary));
            }
        }
    }
    assert!(red.is_empty(), "{red:#?}");
}
