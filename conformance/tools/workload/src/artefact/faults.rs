//! Injects faults into backups, restores and exports: it sends some of their requests twice, and restarts the target.

use std::sync::atomic::{AtomicU64, Ordering};

use lookback_checker::history::POLLING_CLIENT;
use lookback_client::Answer;
use lookback_gate::evidence::{Coverage, RESTARTS};
use lookback_protocol::wire::Request;
use lookback_traffic::artefact::Admin as _;

use super::error::Cause;
use super::{AdminClient, AdminError, Driver};
use crate::caller::request_body;
use crate::faults::draw::{Repetition, choose_repetition};
use crate::faults::restart::{Restart, restart_and_watch};

#[derive(Default)]
pub(super) struct Faults {
    /// The seed that chooses which backup, restore and export calls are sent twice. `None` if none are.
    pub seed: Option<u64>,
    call_count: AtomicU64,
    /// How many restarts have begun.
    pub restart_count: AtomicU64,
}

impl Driver {
    /// Restarts the target at each of these times. `option` names what asked for the restarts, for error messages.
    pub(crate) async fn restart_at(&self, times_us: &[i64], restart: &Restart, option: &str) {
        let (time, _task) = (&self.caller.time, self.caller.time.register_task());
        for at_us in times_us {
            time.sleep_until(*at_us).await;
            // Do not restart while a table is being re-created: a lost CreateTable would leave the load without that
            // table.
            let mut guards = Vec::new();
            for table in &self.tables {
                guards.push(table.lock.read().await);
            }
            if time.is_stopped() {
                return;
            }
            self.faults.restart_count.fetch_add(1, Ordering::Relaxed);
            match restart_and_watch(&self.caller, restart).await {
                Ok(true) => self.record_coverage(RESTARTS, Coverage::Judged),
                Ok(false) => {
                    let cause = Cause::new("service", "does not come back");
                    let what = "the service has not come back from a restart".to_owned();
                    self.record_failure(Err(AdminError::Violation(cause, what)));
                    return time.stop();
                }
                // The code that started the service reports the outage.
                Err(_) if restart.has_met_outage() => return time.stop(),
                Err(outcome) => {
                    let why = format!("{option} failed: {outcome}");
                    self.record_inconclusive(why.clone());
                    let coverage = Coverage::missing(why, "correct the command");
                    return self.record_coverage(RESTARTS, coverage);
                }
            }
        }
    }

    pub(super) fn restart_count(&self) -> u64 {
        self.faults.restart_count.load(Ordering::Relaxed)
    }
}

impl AdminClient<'_> {
    /// Set if a restart has begun since the last job was requested. The job may then have failed, or be absent.
    pub(super) fn interruption(&self) -> Option<AdminError> {
        let is_interrupted = self.restart_count() > self.restarts_before_job.load(Ordering::Relaxed);
        is_interrupted.then(|| AdminError::Skipped("a restart has ended a restore or an export".to_owned()))
    }

    /// Sends and records a request, and sometimes a copy of it. The checker judges both responses.
    pub(super) async fn send(&self, request: &Request) -> (u64, Option<Answer>) {
        self.restarts_before_job.store(self.restart_count(), Ordering::Relaxed);
        let (repetition, mut request) = (self.repetition(request), request.clone());
        if let (Some(_), Request::ExportTableToPointInTime(input)) = (repetition, &mut request) {
            // As an SDK does, so that the copy starts no second export.
            input.client_token = Some(self.fresh_name("token"));
        }
        let send = |client| self.caller.call(client, request.operation().name(), request_body(&request));
        let (kind, (first, copy)) = match repetition {
            None => return send(self.client).await,
            Some(Repetition::Retried) => ("retried", (send(self.client).await, send(self.client).await)),
            // A client of the history has one call at a time, except for this one.
            Some(Repetition::Concurrent) => ("sent-twice", tokio::join!(send(self.client), send(POLLING_CLIENT))),
        };
        self.caller.recorder.fault(kind, Some(copy.0), Some(format!("a copy of call {}", first.0)));
        // Prefer a success, then a temporary failure. A rejection may only mean that the other call came first.
        std::cmp::min_by_key(first, copy, |(_, answer)| match answer {
            Some(it) if it.is_ok() => 0,
            Some(it) if !it.is_server_error() && !it.is_throttle() => 2,
            _ => 1,
        })
    }

    fn repetition(&self, request: &Request) -> Option<Repetition> {
        let is_recovery = matches!(
            request,
            Request::CreateBackup(_)
                | Request::RestoreTableFromBackup(_)
                | Request::RestoreTableToPointInTime(_)
                | Request::ExportTableToPointInTime(_)
                | Request::UpdateContinuousBackups(_)
        );
        let seed = self.faults.seed.filter(|_| is_recovery)?;
        choose_repetition(seed, self.faults.call_count.fetch_add(1, Ordering::Relaxed))
    }
}
