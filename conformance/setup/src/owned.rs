//! Deletes what a run has created in a service that outlives it, such as AWS or an `--endpoint`, however the run ends.
//!
//! Every request passes through the run's *ledger*, which records the tables, backups and buckets that the run owns.
//! [`supervise`] deletes them after the work, also after a panic or Ctrl-C. If anything is left, it prints a `lookback
//! sweep` command that deletes the rest.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use lookback_account::clean::{self, CleanupReport};
use lookback_account::names::ResourceFilter;
use lookback_client::clock::shared::{self as shared_clock, cleaning_up};
use lookback_client::ledger::{GuardedTarget, Ledger};
use lookback_client::wait::Wait;
use lookback_client::{RateLimitedTarget, Target};
use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, Signals, print_diagnostic, quote};
use lookback_launch::one_clock;
use lookback_runner::run::Options;
use lookback_stored_files::resume::ResumeStore;

use crate::connection::{At, REGION};

/// How long the clean-up waits for what cannot be deleted yet: on AWS, where a restore may take an hour, and on another
/// service.
const LIMITS: (Duration, Duration) = (Duration::from_secs(7_200), Duration::from_secs(600));
/// The least time for the search that follows the ledger's clean-up.
const SEARCH_LIMIT_MIN: Duration = Duration::from_secs(30);
/// How long the clean-up waits for the responses to requests that were under way.
const IN_FLIGHT_LIMIT: Duration = Duration::from_secs(40);
/// How long a run may take to end after a second signal.
const EXIT_LIMIT: Duration = Duration::from_secs(2);
/// How often a long clean-up says what it waits for.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// A run's access to a service that outlives it. Every request passes the run's ledger.
pub struct OwnedRun {
    pub target: Arc<GuardedTarget>,
    /// The prefix of every name that the run chooses.
    pub prefix: String,
    /// Set on real DynamoDB, where what is left costs money.
    pub aws: Option<Arc<RateLimitedTarget>>,
    /// Set on real DynamoDB, for the reports of `soak` and `explore`.
    pub location: Option<crate::aws::Location>,
    /// The command that deletes what is left.
    sweep: String,
    /// Whether the clean-up also searches the service's listings by prefix. That finds what the ledger has missed,
    /// because a request bypassed it or took effect late.
    searches: bool,
    /// With `--resume`: the file of suspended cases, whose resources must not be deleted.
    resume: Option<Arc<ResumeStore>>,
}

impl OwnedRun {
    /// A run on the service at the endpoint of `connection`.
    pub fn on_endpoint(target: Arc<dyn Target>, prefix: &str, connection: &At) -> Self {
        let options = [
            ("endpoint", connection.endpoint.clone()),
            ("clock-url", connection.clock_url.clone()),
            ("s3-endpoint", connection.s3_endpoint.clone()),
            ("access-key", connection.access_key_for_rerun().cloned()),
            ("region", Some(connection.region.clone()).filter(|it| it != REGION)),
            ("ca-bundle", connection.ca_bundle.as_ref().map(|it| it.display().to_string())),
        ];
        let options = options.iter().filter_map(|(name, value)| {
            let value = value.as_ref().filter(|it| !it.is_empty())?;
            Some(format!(" --{name} {}", quote(value)))
        });
        let options: String = options.collect();
        Self {
            target: Arc::new(GuardedTarget::new(target, Ledger::new(prefix))),
            prefix: prefix.to_owned(),
            aws: None,
            location: None,
            sweep: format!("lookback sweep{options} --prefix {prefix}- --older-than 0s"),
            searches: false,
            resume: None,
        }
    }

    /// A run on real DynamoDB.
    pub fn on_aws(target: Arc<RateLimitedTarget>, prefix: &str, sweep: String) -> Self {
        Self { aws: Some(target.clone()), sweep, ..Self::on_endpoint(target, prefix, &At::default()).searching() }
    }

    /// On AWS, prints the command that cleans up if the process is killed.
    pub fn announced(self) -> Self {
        if self.aws.is_some() {
            let Self { prefix, sweep, .. } = &self;
            print_diagnostic(&format!(
                "every name of this run starts with {prefix}; if it is killed, clean up with: {sweep}"
            ));
        }
        self
    }

    /// Makes the clean-up also search the service's listings.
    pub fn searching(self) -> Self {
        Self { searches: true, ..self }
    }

    /// Takes over the suspended cases of earlier invocations.
    pub fn resuming(mut self, resume: Option<Arc<ResumeStore>>) -> Self {
        if let Some(store) = &resume {
            self.sweep += &format!(" --resume {}", quote(&store.path().display().to_string()));
            let mut ledger = self.target.ledger();
            *ledger = store.with_suspended_cases(ledger.clone());
        }
        Self { resume, ..self }
    }

    /// Completes if the credentials expire and cannot be renewed.
    pub async fn until_expired(&self) -> &str {
        match &self.aws {
            Some(target) => target.until_expired().await,
            None => std::future::pending().await,
        }
    }

    /// Rejects a target whose movable clock does not advance for all accounts and regions.
    pub async fn check_clock(&self) -> Result<(), CommandError> {
        if !self.target.describe().movable_clock {
            return Ok(());
        }
        let checked = one_clock::check(self.target.as_ref(), &format!("{}-0", self.prefix)).await;
        if self.due().remaining().next().is_some() {
            self.print_sweep(&mut Completion::default());
        }
        checked.map_err(|error| CommandError(error.to_string()))
    }

    /// The ledger without what suspended cases still need.
    fn due(&self) -> Ledger {
        let mut ledger = self.target.ledger().clone();
        if let Some(store) = &self.resume {
            let suspended = store.with_suspended_cases(Ledger::default());
            let kept: Vec<_> = ledger.remaining().filter(|it| suspended.owns(it)).cloned().collect();
            kept.iter().for_each(|resource| ledger.release(resource));
        }
        ledger
    }

    async fn delete_all(&self) -> Result<CleanupReport, String> {
        self.target.wait_until_idle(IN_FLIGHT_LIMIT).await;
        let limit = if self.aws.is_some() { LIMITS.0 } else { LIMITS.1 };
        let (target, mut wait) = (self.target.as_ref(), Wait::new(limit));
        // An emulator that has never created anything is broken, and waiting does not mend it.
        let may_recover = self.aws.is_some() || self.target.ledger().has_created();
        let patience_max = if may_recover { limit } else { Duration::ZERO };
        let (started, backoff) = (std::time::Instant::now(), clean::backoff(target, patience_max));
        let cleanup = self.due().clean_up(target, &mut wait, &backoff, |_| {}).await;
        let mut report = CleanupReport::default();
        if self.searches && !cleanup.met_outage {
            let filter = ResourceFilter {
                held: self.resume.as_ref().map(|it| it.suspended_prefixes()).unwrap_or_default(),
                ..ResourceFilter::of_run(&self.prefix)
            };
            let limit = limit.saturating_sub(started.elapsed()).max(SEARCH_LIMIT_MIN);
            report = clean::clean(target, &filter, limit, |_| {}).await?;
        }
        // Add what the ledger's clean-up has left, unless the search has since deleted or reported it.
        for (resource, why) in cleanup.left {
            let (name, line_start) = (resource.to_string(), format!("{resource}:"));
            if !report.deleted.contains(&name) && !report.left.iter().any(|it| it.starts_with(&line_start)) {
                report.left.push(format!("{name}: {why}"));
            }
        }
        Ok(report)
    }

    /// Cleans up, and prints what is left with the command that deletes it.
    async fn clean_up(&self, completion: &mut Completion) {
        let report_progress = async {
            loop {
                tokio::time::sleep(PROGRESS_INTERVAL).await;
                let waited_for = self.due().remaining().next().map(|it| format!(": waiting for {it}"));
                print_diagnostic(&format!("cleaning up{}", waited_for.unwrap_or_default()));
            }
        };
        let report = tokio::select! {
            biased;
            why = self.until_expired() => {
                completion.has_expired = true;
                return self.give_up(&format!(
                    "the credentials have expired and cannot be renewed ({why}); sign in again (docs/aws.md)"
                ), completion);
            }
            report = self.delete_all() => report,
            report = report_progress => report,
        };
        let report = match report {
            Ok(report) => report,
            Err(why) => return self.give_up(&format!("clean-up failed: {why}"), completion),
        };
        let left = report.left.iter().map(|line| format!("left: {line}"));
        let system_backups = report.system_backups_note().filter(|_| self.aws.is_some());
        let lines = left.chain(report.unseen.iter().cloned()).chain(system_backups);
        lines.for_each(|line| print_diagnostic(&line));
        if !report.left.is_empty() {
            self.print_sweep(completion);
        } else if !report.unseen.is_empty() {
            completion.is_known_clean = false;
            print_diagnostic(&format!("to search again: {}", self.sweep));
        }
    }

    /// Ends a clean-up early, for the reason `why`.
    fn give_up(&self, why: &str, completion: &mut Completion) {
        print_diagnostic(why);
        for resource in self.due().remaining() {
            print_diagnostic(&format!("left: {resource}"));
        }
        self.print_sweep(completion);
    }

    fn print_sweep(&self, completion: &mut Completion) {
        completion.is_known_clean = false;
        completion.has_costly_leftovers |= self.aws.is_some();
        print_diagnostic(&format!("to delete what is left: {}", self.sweep));
    }
}

/// Runs [`OwnedRun::check_clock`] under a prefix of its own, for a run that has not begun.
pub async fn check_clock(target: Arc<dyn Target>, connection: &At) -> Result<(), CommandError> {
    OwnedRun::on_endpoint(target, &Options::new().prefix, connection).check_clock().await
}

/// How a run and its clean-up ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Completion {
    pub interrupted: bool,
    /// Whether the clean-up has looked everywhere and left nothing.
    pub is_known_clean: bool,
    /// Whether something may be left on AWS.
    has_costly_leftovers: bool,
    /// Whether the credentials expired during the run.
    pub has_expired: bool,
    /// Whether the service could no longer be reached.
    pub has_lost_service: bool,
}

impl Completion {
    /// Whether every case was run to its end.
    pub fn is_complete(self) -> bool {
        !self.interrupted && !self.has_expired && !self.has_lost_service
    }

    /// The exit status and the reason, if the run or its clean-up on AWS is incomplete.
    pub fn problem(self) -> Option<(u8, &'static str)> {
        if self.interrupted {
            Some((INTERRUPTED, "the run was interrupted"))
        } else if self.has_expired {
            Some((EXIT_ERROR, "the credentials have expired"))
        } else if self.has_lost_service {
            Some((EXIT_ERROR, "the service was lost before the run ended"))
        } else if self.has_costly_leftovers {
            Some((EXIT_ERROR, "the clean-up is incomplete"))
        } else {
            None
        }
    }

    /// The exit status of a run whose report has `report_status`.
    pub fn status(self, report_status: u8) -> u8 {
        self.problem().map_or(report_status, |(status, _)| status)
    }
}

impl Default for Completion {
    /// A whole run that has left nothing.
    fn default() -> Self {
        Self {
            interrupted: false,
            is_known_clean: true,
            has_costly_leftovers: false,
            has_expired: false,
            has_lost_service: false,
        }
    }
}

/// Runs `work` and then cleans up, also after an error, a panic or a signal. `work` is expected to end by itself after
/// the first signal. A second one ends everything at once; if that hits `work`, there is no result.
///
/// `signals` must have been created together with the listener that ends `work`, so that both count the same signals.
///
/// # Errors
/// The service's [movable clock](shared_clock) could no longer be used, for example because someone else has moved it.
/// That has ended `work`, whose results would say nothing about the service.
pub async fn supervise<T>(
    runs: &[&OwnedRun],
    signals: Signals,
    work: impl Future<Output = T>,
) -> Result<(Option<T>, Completion), CommandError> {
    let (mut completion, mut result, mut why_stopped) = (Completion::default(), None, None);
    let is_working = AtomicBool::new(true);
    let whole = async {
        let urls = runs.iter().map(|it| it.target.describe().url.as_deref());
        let mut stops = FuturesUnordered::from_iter(urls.clone().map(shared_clock::until_stopped));
        tokio::select! {
            biased;
            Some(_) = stops.next() => {}
            ended = AssertUnwindSafe(Box::pin(work)).catch_unwind() => result = Some(ended),
        }
        // A last reading, for work that has not asked the clock itself.
        for run in runs.iter().filter(|it| it.target.describe().movable_clock) {
            let _ = run.target.now().await;
        }
        why_stopped = urls.filter_map(shared_clock::why_stopped).next();
        is_working.store(false, Ordering::Relaxed);
        for run in runs {
            cleaning_up(run.target.describe().url.as_deref(), run.clean_up(&mut completion)).await;
        }
    };
    let abandon = async {
        second_signal(signals).await;
        let mut abandoned = Completion::default();
        for run in runs {
            run.give_up("stopped before everything was cleaned up", &mut abandoned);
        }
        if is_working.load(Ordering::Relaxed) {
            end_process_soon(runs.is_empty());
        }
        abandoned
    };
    let abandoned = tokio::select! {
        biased;
        abandoned = abandon => Some(abandoned),
        () = whole => None,
    };
    if let Some(abandoned) = abandoned {
        completion = Completion { interrupted: true, ..abandoned };
    }
    let result = result.map(|result| result.unwrap_or_else(|panic| resume_unwind(panic)));
    why_stopped.map_or(Ok((result, completion)), |why| Err(CommandError(why)))
}

/// Exits the process after [`EXIT_LIMIT`]. Dropping the abandoned work could block until a started service has stopped,
/// which is needless, because the service's supervisor stops it anyway.
fn end_process_soon(has_no_ledger: bool) {
    if has_no_ledger {
        print_diagnostic(&format!(
            "stopped before everything was cleaned up. If the service stores its data, start it and delete what is left: \
             lookback sweep --endpoint URL --prefix {}- --older-than 0s",
            Options::new().prefix
        ));
    }
    std::thread::spawn(|| {
        std::thread::sleep(EXIT_LIMIT);
        std::process::exit(INTERRUPTED.into());
    });
}

async fn second_signal(mut signals: Signals) {
    signals.next().await;
    print_diagnostic("interrupted: cleaning up; a second Ctrl-C stops at once");
    signals.next().await;
}

#[cfg(test)]
mod tests {
    use lookback_client::Request;
    use lookback_in_process::model::Model;
    use serde_json::json;

    use super::*;

    #[test]
    fn interrupts_and_leftovers_on_aws_affect_the_exit_status() {
        let completion = |interrupted, has_costly_leftovers| Completion {
            interrupted,
            has_costly_leftovers,
            is_known_clean: false,
            ..Completion::default()
        };
        assert_eq!(completion(false, false).status(0), 0);
        assert_eq!(completion(false, true).status(0), 2);
        assert_eq!(completion(false, true).status(3), 2);
        assert_eq!(completion(true, false).status(0), 130);
    }

    #[tokio::test]
    async fn the_clean_up_runs_after_a_panic() {
        let model = Arc::new(Model::new(Default::default()));
        let run = OwnedRun::on_endpoint(model.clone(), "lb-1", &At::default());
        let spec: lookback_case_format::case::TableSpec = serde_json::from_value(json!({})).unwrap();
        let work = async {
            let create = Request::of("CreateTable", &spec.create_body("lb-1-t"));
            assert_eq!(run.target.call(&create).await.unwrap().status, 200);
            panic!("a defect");
        };
        let runs = [&run];
        let supervised = AssertUnwindSafe(supervise::<()>(&runs, Signals::new().unwrap(), work)).catch_unwind();
        assert_eq!(supervised.await.unwrap_err().downcast_ref(), Some(&"a defect"));
        model.wait(Duration::from_secs(60)).await.unwrap();
        let listed = model.call(&Request::of("ListTables", &json!({}))).await;
        assert_eq!(listed.unwrap().body, br#"{"TableNames":[]}"#);
    }
}
