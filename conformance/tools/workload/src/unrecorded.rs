//! Wraps the target of a [`Caller`] for polls, listings and the clean-up, whose calls are mostly kept out of the
//! history. Only the calls about backups and recovery windows are recorded.

use std::time::Duration;

use lookback_checker::history::POLLING_CLIENT;
use lookback_client::wrapper::Pending;
use lookback_client::{Answer, Description, RawAnswer, Request, Target, Unreachable};

use crate::caller::Caller;

/// The checker's specification of the control plane needs every attempt of these operations.
const RECORDED: [&str; 4] = ["DescribeBackup", "DeleteBackup", "ListBackups", "DescribeContinuousBackups"];

/// Only the recorder may advance the target's clock, and never during a call, so a wait is a sleep on the recorder's
/// clock.
pub(crate) struct Unrecorded<'a> {
    caller: &'a Caller,
    description: Description,
}

impl<'a> Unrecorded<'a> {
    pub fn new(caller: &'a Caller, movable_clock: bool) -> Self {
        let description = Description { movable_clock, ..caller.target.describe().clone() };
        Self { caller, description }
    }
}

impl lookback_client::wrapper::Wrapper for Unrecorded<'_> {
    fn inner(&self) -> &dyn Target {
        self.caller.target.as_ref()
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let (operation, time) = (request.operation.name(), &self.caller.time);
            if RECORDED.contains(&operation) {
                let call = self.caller.call(POLLING_CLIENT, operation, request.body.to_vec());
                let unanswered = || Unreachable::Broken(format!("{operation}: no response"));
                return Ok(call.await.1.ok_or_else(unanswered)?.raw);
            }
            let clock_guard = time.lock_for_call().await;
            let called_us = time.now_us();
            let raw = self.caller.target.call(request).await?;
            let interval_us = (called_us, time.now_us());
            drop(clock_guard);
            // Only the headers of these responses are needed for the clock estimate, and their bodies may be large.
            let answer = Answer { raw, json: None };
            self.caller.observe_clock(request.operation.name(), interval_us, &answer);
            Ok(answer.raw)
        })
    }

    fn wait(&self, time: Duration) -> Pending<'_, ()> {
        Box::pin(async move {
            self.caller.time.sleep(time).await;
            Ok(())
        })
    }
}

lookback_client::target_from_wrapper!(Unrecorded<'_>);
