//! Executes the steps of one client in order.

use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::{Request, Response};
use lookback_traffic::{Pause, next_page};

use super::script::Delay;
use super::{Caller, Workload};
use crate::plan::{Action, Call, Lane};
use crate::runtime;
use crate::system::CallResult;

/// The maximum number of pages fetched for one query or scan.
const PAGES_MAX: usize = 20;

impl Caller {
    /// Executes the steps of one actor (a client with its own sequence of steps) until the load ends.
    pub(super) async fn run_actor(self, actor: Lane) {
        let workload = &self.workload;
        for (delay, action) in workload.steps_of_actor(actor) {
            if workload.load_has_ended() {
                break;
            }
            workload.wait(delay).await;
            if workload.load_has_ended() {
                break;
            }
            workload.record_step(actor, &action);
            match action {
                Action::Call(call) => self.call_all_pages(call).await,
                // A backup, restore, export or other admin operation.
                Action::Deed(admin_step) => workload.run_admin(&admin_step).await,
            }
            // With a store that responds instantly, virtual time would otherwise never advance.
            runtime::sleep_us(1).await;
        }
        // Stay until the load ends, so that a replay of listed steps keeps this client as long as the original run did.
        runtime::Sleep::until(workload.stop_us).await;
    }

    /// Sends a request and fetches any further pages.
    async fn call_all_pages(&self, call: Call) {
        let mut request = Some(call.into_request(runtime::now_us()));
        for _ in 0..PAGES_MAX {
            let Some(call) = request.take().filter(|_| !self.workload.load_has_ended()) else {
                break;
            };
            let is_paginated = matches!(call, Request::Query(_) | Request::Scan(_));
            let paginated_request = is_paginated.then(|| call.clone());
            let operation = call.operation().name();
            let (_, result) = self.call(call).await;
            self.workload.note_client_call(operation, &result);
            request = paginated_request.and_then(|paginated_request| next_page_request(&paginated_request, &result));
        }
    }
}

impl Workload {
    /// Waits, at most until the load is over.
    pub(super) async fn wait(&self, delay: Delay) {
        let now_us = runtime::now_us();
        let until_us = match delay {
            Delay::None => now_us,
            Delay::At(us) => runtime::EPOCH_US + us,
            Delay::Pause(Pause::For { us }) => now_us + to_signed_us(us),
            Delay::Pause(Pause::SecondEdge { before_us } | Pause::BandEdge { before_us }) => {
                // Both pauses end `before_us` before the next full second.
                let next_second_us = (now_us / SECOND_US + 1) * SECOND_US;
                (next_second_us - to_signed_us(before_us)).max(now_us)
            }
        };
        runtime::Sleep::until(until_us.min(self.stop_us)).await;
    }
}

impl Call {
    /// The request, with `expires_in_s` converted to an absolute expiry time in the item.
    fn into_request(self, now_us: i64) -> Request {
        let mut request = self.request;
        if let (Request::PutItem(put), Some(in_s)) = (&mut request, self.expires_in_s) {
            super::expiry::set_ttl(&mut put.item, now_us / SECOND_US + in_s);
        }
        request
    }
}

fn to_signed_us(us: u64) -> i64 {
    i64::try_from(us).unwrap_or(i64::MAX / 2)
}

/// The request for the next page, if there is one.
pub(super) fn next_page_request(request: &Request, result: &CallResult) -> Option<Request> {
    let last_evaluated_key = match result {
        Some(Ok(Response::Scan(output))) => output.last_evaluated_key.as_ref()?,
        Some(Ok(Response::Query(output))) => output.last_evaluated_key.as_ref()?,
        _ => return None,
    };
    let text = serde_json::to_vec(last_evaluated_key).ok()?;
    next_page(request, serde_json::from_slice(&text).ok()?)
}
