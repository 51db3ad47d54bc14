//! Former names of public items. Each is re-exported at its old path.

use std::sync::Arc;
use std::time::Duration;

use lookback_client::Answer;
use lookback_client::Target;
use lookback_faults::Fault;
use serde_json::Value;
use tokio::sync::{RwLockReadGuard, RwLockWriteGuard};

use crate::caller::Caller;
use crate::estimate::ClockReading;
use crate::faults::proxy::Proxy;
use crate::faults::restart::Restart;
use crate::recorder::Recorder;
use crate::time::{Awake, Time};

/// The former name of [`crate::estimate::ClockReading`].
#[deprecated(note = "use `ClockReading`")]
pub type Told = crate::estimate::ClockReading;

/// The result of [`fate`]. The proxy itself uses [`Fault`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// No fault.
    Spared,
    /// The request never reaches the target; the connection breaks.
    Reset,
    /// The request is carried out; the connection breaks before the response.
    AnswerDropped,
    /// The request is delayed.
    Delayed(Duration),
    /// The response is delayed.
    AnswerDelayed(Duration),
    /// The request is sent again after this delay. The client gets the first response.
    Duplicated(Duration),
}

/// The former name of [`crate::recorder::CallOutcome`].
pub use crate::recorder::CallOutcome as Ended;

/// What the proxy does to a call.
#[deprecated(note = "the history records each injected fault")]
pub fn fate(seed: u64, call: u64, writes: bool) -> Fate {
    let delivery = crate::faults::draw::choose_delivery(seed, call, writes);
    match (delivery.fault, delivery.delay, delivery.repeat_after) {
        (Some(Fault::LoseRequest), ..) => Fate::Reset,
        (Some(Fault::LoseAnswer), ..) => Fate::AnswerDropped,
        (Some(Fault::Slow(delay)), ..) => Fate::AnswerDelayed(delay),
        (_, Some(delay), _) => Fate::Delayed(delay),
        (.., Some(delay)) => Fate::Duplicated(delay),
        _ => Fate::Spared,
    }
}

/// The former name of [`crate::faults::restart::restart_and_wait`].
#[deprecated(note = "use `restart_and_wait`")]
pub async fn restart_within(caller: &Caller, restart: &Restart) {
    // The history records a failure of the command too.
    drop(crate::faults::restart::restart_and_wait(caller, restart).await);
}

impl Caller {
    /// The former name of [`Self::with_target`].
    #[deprecated(note = "use `with_target`")]
    pub fn by_way_of(&self, target: Arc<dyn Target>) -> Self {
        self.with_target(target)
    }

    /// The former name of [`Self::is_restarting`].
    #[deprecated(note = "use `is_restarting`")]
    pub fn is_away(&self) -> bool {
        self.is_restarting()
    }

    /// The former name of [`Self::add_clock_reading`].
    #[deprecated(note = "use `add_clock_reading`")]
    pub fn tell(&self, reading: ClockReading) {
        self.add_clock_reading(reading)
    }

    /// The former name of [`Self::call_unrecorded`].
    #[deprecated(note = "use `call_unrecorded`")]
    pub async fn ask(&self, operation: &str, body: &Value) -> Result<Answer, String> {
        self.call_unrecorded(operation, body).await
    }
}

impl Proxy {
    /// The former name of [`Self::record_to`].
    #[deprecated(note = "use `record_to`")]
    pub fn tell(&self, recorder: Arc<Recorder>) {
        self.record_to(recorder)
    }
}

impl Time {
    /// The former name of [`Self::register_task`].
    #[deprecated(note = "use `register_task`")]
    pub fn take_part(&self) -> Awake<'_> {
        self.register_task()
    }

    /// The former name of [`Self::lock_for_call`].
    #[deprecated(note = "use `lock_for_call`")]
    pub async fn pass(&self) -> RwLockReadGuard<'_, ()> {
        self.lock_for_call().await
    }

    /// The former name of [`Self::lock_exclusively`].
    #[deprecated(note = "use `lock_exclusively`")]
    pub async fn shut(&self) -> RwLockWriteGuard<'_, ()> {
        self.lock_exclusively().await
    }
}
