//! Notices that a case has broken the *target* (the service under test), so that the cases after it are not blamed.
//!
//! The target is broken if a *probe* (ListTables or ListBackups) stops working for 15 s. The remaining cases on that
//! process then get no verdict, so risky cases, such as those with malformed messages, run last and alone.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Once, OnceLock};

use lookback_case_format::program::Program;
use lookback_client::Operation::{CreateBackup, ListBackups, ListTables};
use lookback_client::ledger::created_table_pointer;
use lookback_client::{Request, Target, Unreachable, retry};
use lookback_findings::finding::Findings;
use lookback_findings::json::Json;
use lookback_launch::started::Instance;
use lookback_runner::run::{Answer, CaseResult, Options, PRINTED_LINES_MAX, TargetLost, Verdict};
use serde_json::json;
use tokio::sync::OnceCell;

use crate::lock;

/// A probe that times out more often than this shows that the target is broken.
const PROBE_TIMEOUTS_MAX: u32 = 2;

/// Whether a case sends a request that may corrupt or crash a service: a malformed message, or the creation of a
/// resource without a name.
pub fn may_break_target(program: &Program) -> bool {
    program.calls().any(|call| {
        let backup = (call.call == CreateBackup).then_some("/BackupName");
        let name = created_table_pointer(call.call).or(backup);
        let is_unnamed = name.is_some_and(|it| call.input.text(it).is_none());
        call.raw.is_some() || (is_unnamed && (call.observe || call.expects_error()))
    })
}

fn without_verdict(mut result: CaseResult, why: String) -> CaseResult {
    result.check_log.met_broken_service = true;
    result.not_judged(why)
}

/// Tracks whether the target still responds to the `List*` requests that it responded to before the first case.
pub(crate) struct Health {
    /// The listing requests that serve as health checks.
    probes: OnceCell<Vec<Request>>,
    /// The cases that have run since the target was last seen to work.
    suspects: Mutex<Suspects>,
    /// Set once the target is broken: since which case, and the symptom.
    broken: OnceLock<String>,
    /// Set if Lookback has started the target, and replaces it when it breaks.
    instance: Option<Arc<Instance>>,
}

#[derive(Default)]
struct Suspects {
    running: BTreeSet<String>,
    ended: BTreeSet<String>,
}

impl Health {
    pub fn new(instance: Option<Arc<Instance>>) -> Self {
        Self { probes: OnceCell::new(), suspects: Mutex::default(), broken: OnceLock::new(), instance }
    }

    /// Before the first case, finds the listing operations that succeed. An in-process model gets no probes, because
    /// each case has its own model.
    pub async fn choose_probes(&self, target: &dyn Target) {
        let choose = async || {
            let mut probes = Vec::new();
            for operation in [ListTables, ListBackups] {
                let request = Request::of(operation, &json!({}));
                let is_remote = target.describe().url.is_some();
                if is_remote && retry::call(target, &request).await.is_ok_and(|it| it.is_ok()) {
                    probes.push(request);
                }
            }
            probes
        };
        self.probes.get_or_init(choose).await;
    }

    fn probes(&self) -> &[Request] {
        self.probes.get().map_or(&[], Vec::as_slice)
    }

    /// Whether Lookback has started the target and its process has ended, so that waiting for it is useless.
    fn has_process_ended(&self) -> bool {
        self.instance.as_ref().is_some_and(|it| it.has_ended())
    }

    /// Tidies up a failed result: adds a note if the service was restarted during the case, and removes the service's
    /// output if it may be about other cases.
    pub fn review_output(&self, run: &mut CaseResult) {
        let Some(instance) = &self.instance else {
            return;
        };
        let restart = instance.take_first_restart();
        if let Some(operation) = &restart
            && run.failure.is_some()
            && run.reason.is_none()
        {
            let why = format!("--persistent has restarted the service, first before {operation}");
            run.add_note(&why);
        }
        // The finding of an outage has the last output of the process.
        if run.check_log.outage.is_some() {
            return;
        }
        // On a real clock, cases share the process, and so most of its output is about others.
        let is_own = instance.describe().movable_clock || run.is_server_error();
        let Some(Findings(findings)) = &mut run.failure else {
            return;
        };
        if !is_own {
            findings.iter_mut().for_each(|it| it.printed.clear());
        } else if restart.is_some()
            && let Some(first) = findings.first_mut()
        {
            // A new process has an output of its own, which begins with how it has read its files.
            first.printed = instance.remarks(0, PRINTED_LINES_MAX);
        }
    }

    /// If a process that Lookback has started becomes unreachable, only the current case loses its verdict, and the run
    /// continues on another process. For any other service, the error ends the run.
    pub fn survive(&self, program: &Program, run: Result<CaseResult, TargetLost>) -> Result<CaseResult, TargetLost> {
        match run {
            Err(TargetLost(why)) if self.instance.is_some() => {
                Ok(CaseResult::new(&program.id, Verdict::Indeterminate, Some(why)))
            }
            run => run,
        }
    }

    pub fn is_broken(&self) -> bool {
        self.broken.get().is_some()
    }

    /// Registers a case that is about to start, or returns its result if the target is broken.
    pub fn register_start(&self, program: &Program) -> Option<CaseResult> {
        lock(&self.suspects).running.insert(program.id.clone());
        let why = self.broken.get()?;
        let unrun = CaseResult::new(&program.id, Verdict::Indeterminate, None);
        Some(without_verdict(unrun, why.clone()))
    }

    /// Checks the target after a case that may have broken it, or may have failed because it was broken.
    pub async fn check_after_case(
        &self,
        target: &dyn Target,
        options: &Options,
        program: &Program,
        run: CaseResult,
    ) -> CaseResult {
        let may_be_victim = run.is_server_error() || run.verdict == Verdict::Indeterminate;
        let may_be_culprit = run.verdict == Verdict::Fail
            || !run.leftovers.is_empty()
            || self.has_process_ended()
            || may_break_target(program);
        let mut is_only_suspect = false;
        // A run that ends early may have abandoned a restart, which leaves its service down.
        let is_ending = options.is_interrupted() || options.shared.time_limit.has_given_up();
        if (may_be_victim || may_be_culprit) && !self.is_broken() && !is_ending {
            let ended_before_probe = lock(&self.suspects).ended.clone();
            // Usually only the first probe (ListTables) is sent, because ListBackups has a low rate limit.
            let probe_count = if may_be_victim || may_break_target(program) { self.probes().len() } else { 1 };
            match self.detect_malfunction(target, options, probe_count).await {
                Some(symptom) => is_only_suspect = self.mark_broken(&symptom) == 1,
                None => {
                    let mut suspects = lock(&self.suspects);
                    suspects.ended.retain(|id| !ended_before_probe.contains(id));
                    suspects.running.remove(&program.id);
                    return run;
                }
            }
        }
        if let Some(instance) = self.instance.as_ref().filter(|it| it.has_ended()) {
            instance.note_case_of_outage(&program.id);
        }
        let mut suspects = lock(&self.suspects);
        suspects.running.remove(&program.id);
        // A case after which the target was not probed, such as one that passed, is a suspect only until the next one
        // ends.
        suspects.ended = [program.id.clone()].into();
        match self.broken.get().cloned() {
            Some(why) if is_only_suspect && run.verdict == Verdict::Fail => {
                let reason = Some(why.into());
                CaseResult { reason, ..run }
            }
            // Wrong items keep their verdict: the service returned them while it still responded.
            Some(why) if (is_only_suspect || may_be_victim) && !run.has_wrong_items() => without_verdict(run, why),
            _ => run,
        }
    }

    /// Checks the target while no case runs, so that the next case is the only suspect.
    pub async fn checkpoint(&self, target: &dyn Target, options: &Options) {
        if self.is_broken() || options.is_interrupted() {
            return;
        }
        if let Some(symptom) = self.detect_malfunction(target, options, self.probes().len()).await {
            self.mark_broken(&symptom);
        }
        lock(&self.suspects).ended.clear();
    }

    /// Marks the target as broken and logs the suspect cases. Returns their number, or 0 if it was already marked.
    fn mark_broken(&self, symptom: &str) -> usize {
        let suspects = lock(&self.suspects);
        let ids: Vec<&str> = suspects.running.union(&suspects.ended).map(String::as_str).collect();
        let (since, advice) = match ids.as_slice() {
            [id] => ((*id).to_owned(), format!("leave the case out with --lacks {id}")),
            _ => (format!("one of {}", ids.join(", ")), "run each of them alone with --case".to_owned()),
        };
        let why = format!("the service is broken since {since}: {symptom:?}");
        if self.broken.set(why.clone()).is_err() {
            return 0;
        }
        match &self.instance {
            // The report counts the crashes.
            Some(instance) => {
                static WARNING: Once = Once::new();
                let output = instance.output_tail();
                WARNING.call_once(|| {
                    tracing::warn!("{why}. Each such instance is replaced. Its output ends with:\n{output}")
                });
            }
            None => tracing::warn!("{why}. No further case is started. Restart the service, and {advice}"),
        }
        ids.len()
    }

    /// Sends the first `probe_count` probes, and describes the target's malfunction. `None` if the target works, or
    /// recovers within the time allowed for a restart.
    async fn detect_malfunction(&self, target: &dyn Target, options: &Options, probe_count: usize) -> Option<String> {
        for request in self.probes().iter().take(probe_count) {
            let (mut backoff, mut timeouts) = (options.backoff(), 0);
            loop {
                let got = match target.call(request).await.map(Answer::new) {
                    Ok(answer) if answer.raw.status < 500 => break,
                    Ok(answer) => answer.outline(),
                    Err(error) => {
                        timeouts += u32::from(matches!(error, Unreachable::Timeout(_)));
                        error.to_string()
                    }
                };
                if self.has_process_ended() {
                    return Some("its process has ended".to_owned());
                }
                if timeouts > PROBE_TIMEOUTS_MAX || !backoff.reconnects().await {
                    return Some(format!("{} gets {got}", request.operation));
                }
            }
        }
        None
    }
}
