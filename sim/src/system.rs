//! The traits that a store implements in order to be simulated.
//!
//! ```text
//! Plan ──> workload ── call ──> Store <── fault ── schedule
//!             └── history ──> checker, which applies the System's contract
//! ```
//!
//! A [`System`] starts a [`Store`] and declares its contract: the guarantees that it gives. The workload acts as an
//! ordinary client: it creates tables, writes and reads items, takes backups, restores them under other names and scans
//! the results. The plan's profile selects the operations. A store returns `UnknownOperationException` for those that
//! it does not implement.
//!
//! For runs to be repeatable, the store must take time and randomness from madsim or [`crate::time`], start no threads,
//! and never depend on the order of a hashed collection.

use std::collections::BTreeMap;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_checker::Contract;
use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::{Request, Response};
use lookback_traffic::recovery::Place;

use crate::event_log::{EventLog, Level};
use crate::fault::ScheduledFault;
use crate::plan::{Plan, Profile};
use crate::recorder::Recorder;
use crate::recovery::faults::{Faults, Injector};
pub use crate::runtime::Pace;

/// The result of a call; `None` if no response arrived.
pub type CallResult = Option<Result<Response, ServiceError>>;

/// A kind of store that can be simulated. Concurrent runs share one value.
pub trait System: Sync {
    /// The name under which histories record the system under test.
    fn name(&self) -> &str;

    /// The guarantees that a run of this profile is checked against.
    fn contract(&self, profile: &Profile) -> Contract;

    /// The time scale. A store that calls madsim's timers directly keeps the default.
    fn pace(&self) -> Pace {
        Pace::Real
    }

    /// Starts a store. Background work runs in tasks ([`crate::time::spawn`]).
    fn start(&self, context: &RunContext) -> Rc<dyn Store>;
}

/// A store in the simulated world.
pub trait Store {
    /// Handles a request. The client drops the future after eight seconds. The call then may or may not take effect,
    /// as when the result is `None`.
    fn call(self: Rc<Self>, client: u32, request: Request) -> LocalBoxFuture<'static, CallResult>;

    /// Handles a request of another region or account, which no history records and no fault strikes. `None` if the
    /// store has no such place.
    fn call_elsewhere(&self, _place: Place, _request: Request) -> CallResult {
        None
    }

    /// Releases the state of a client that will not call again.
    fn leave(&self, _client: u32) {}

    /// Injects a fault and resolves when it is over. Record it with [`RunContext::fault`]. A fault that resolves at
    /// once without a record is reported as not applied.
    ///
    /// A [`crate::recovery`] run sends only [`Fault::Crash`](crate::Fault::Crash), and records it itself. The store
    /// then drops what is not durable and its running tasks, waits for `lasts_us`, and starts again. The run ends the
    /// calls that were under way, and sends none meanwhile. Its other faults reach the store through [`crate::time`]
    /// and [`crate::Bucket`].
    fn fault(self: Rc<Self>, _fault: ScheduledFault) -> LocalBoxFuture<'static, ()> {
        Box::pin(async {})
    }

    /// The crashes so far of a store that has no [`RunContext`] to record them with. The run records them instead.
    fn crash_count(&self) -> u32 {
        0
    }

    /// Starts the liveness phase: there are no more faults, and all operations must finish.
    fn settle(&self) {}

    /// Ends the run: breaks reference cycles.
    fn stop(&self) {}

    /// Reads an object from the export bucket; `None` if it is missing or the read fails.
    fn object(self: Rc<Self>, _name: String) -> LocalBoxFuture<'static, Option<Rc<[u8]>>> {
        Box::pin(async { None })
    }

    /// Stores an object for an import to read. A store without imports ignores it.
    fn put_object(&self, _name: String, _bytes: Vec<u8>) {}

    /// Describes an internal invariant that does not hold. Called after each step of a [`crate::recovery`] run.
    fn violated_invariant(&self) -> Option<String> {
        None
    }

    /// Statistics for the report.
    fn figures(&self) -> StoreStats {
        StoreStats::default()
    }
}

/// Statistics of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreStats {
    /// Messages that were sent.
    pub messages: u64,
    /// Groups of replicas that had a leader.
    pub groups: usize,
    /// Coverage counts ("sometimes" assertions): how often each rare situation occurred, by name, including zeros.
    pub sometimes: BTreeMap<&'static str, u64>,
}

/// The context in which a store runs.
#[derive(Clone, Debug)]
pub struct RunContext {
    /// The plan of the run.
    pub plan: Rc<Plan>,
    /// The event log.
    pub log: Rc<EventLog>,
    pub(crate) recorder: Rc<Recorder>,
    pub(crate) injector: Rc<Injector>,
}

impl RunContext {
    pub(crate) fn new(plan: Plan, faults: Faults, level: Level, recorder: Recorder) -> Self {
        let (log, recorder) = (Rc::new(EventLog::new(level)), Rc::new(recorder));
        Self {
            injector: Rc::new(Injector::new(plan.seed, faults, &log, &recorder)),
            plan: Rc::new(plan),
            log,
            recorder,
        }
    }

    /// What the clock of a client shows, as in the header `X-Amz-Date` of its requests. It may be off by more than a
    /// minute.
    pub fn client_now_us(&self, client: u32) -> i64 {
        self.injector.client_now_us(client)
    }

    /// Records a fault in the log and the history.
    pub fn fault(&self, kind: &str, note: &str) {
        self.log.event("fault", kind, format_args!("{note}"));
        self.recorder.fault(kind, note.to_owned());
    }
}
