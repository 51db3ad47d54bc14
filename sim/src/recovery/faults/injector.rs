//! Decides which faults strike at a call, and applies those of the service.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, Shared, select};
use lookback_checker::format_duration;
use lookback_protocol::time::MILLISECOND_US;

use super::draw::{Dice, Target};
use super::{CLOCK_ERROR_MS_MAX, FaultKind, Faults, PlannedFault};
use crate::event_log::EventLog;
use crate::recorder::Recorder;
use crate::runtime::{self, Sleep, now_us, sleep_us};
use crate::{Fault, ScheduledFault, Store, time};

/// How long the service takes for each request that has waited for the end of a stall.
const BACKLOG_STEP_US: i64 = 20 * MILLISECOND_US;

/// The faults of one run, and the state that they have left.
#[derive(Debug)]
pub(crate) struct Injector {
    faults: RefCell<Faults>,
    dice: Dice,
    log: Rc<EventLog>,
    recorder: Rc<Recorder>,
    store: OnceCell<Weak<dyn Store>>,
    step: Cell<usize>,
    /// How often each operation was called during the current step.
    call_counts: RefCell<BTreeMap<&'static str, u32>>,
    /// All that was drawn, or found in the list.
    struck: RefCell<Vec<PlannedFault>>,
    /// The time and the operation of each call that the service has made to S3.
    pub s3_calls: RefCell<Vec<(i64, &'static str)>>,
    client_clock_errors_us: RefCell<BTreeMap<u32, i64>>,
    is_down: Cell<bool>,
    /// The sender is dropped at the next crash, which ends the calls that are under way.
    next_crash: RefCell<(oneshot::Sender<()>, Shared<oneshot::Receiver<()>>)>,
    /// When the service can take up a request that arrives now, if that is after a stall.
    backlog_end_us: Cell<i64>,
    /// The sum of all crashes and stalls, which is no delay of the service's own.
    pub outages_us: Cell<i64>,
    /// When the first fault of the service struck that no audit has followed yet.
    pub unaudited_us: Cell<Option<i64>>,
    pub last_crash_us: Cell<Option<i64>>,
    /// When a fault last struck that may end an export or an import.
    pub transfer_fault_us: Cell<Option<i64>>,
}

fn crash_signal() -> (oneshot::Sender<()>, Shared<oneshot::Receiver<()>>) {
    let (sender, receiver) = oneshot::channel();
    (sender, receiver.shared())
}

impl Injector {
    pub fn new(seed: u64, faults: Faults, log: &Rc<EventLog>, recorder: &Rc<Recorder>) -> Self {
        Self {
            faults: RefCell::new(faults),
            dice: Dice::new(seed),
            log: Rc::clone(log),
            recorder: Rc::clone(recorder),
            store: OnceCell::new(),
            step: Cell::new(0),
            call_counts: RefCell::default(),
            struck: RefCell::default(),
            s3_calls: RefCell::default(),
            client_clock_errors_us: RefCell::default(),
            is_down: Cell::new(false),
            next_crash: RefCell::new(crash_signal()),
            backlog_end_us: Cell::new(0),
            outages_us: Cell::new(0),
            unaudited_us: Cell::new(None),
            last_crash_us: Cell::new(None),
            transfer_fault_us: Cell::new(None),
        }
    }

    /// Names the store that crashes.
    pub fn attach(&self, store: &Rc<dyn Store>) {
        self.store.get_or_init(|| Rc::downgrade(store));
    }

    pub fn begin_step(&self, step: usize) {
        self.step.set(step);
        self.call_counts.borrow_mut().clear();
    }

    /// The faults that are tied to the call that is being made now.
    pub fn faults_at(&self, call: &'static str) -> Vec<PlannedFault> {
        let mut counts = self.call_counts.borrow_mut();
        let count = counts.entry(call).or_default();
        let (step, skip) = (self.step.get(), std::mem::replace(count, *count + 1));
        let faults = match &*self.faults.borrow() {
            Faults::Listed(listed) => {
                let is_tied = |it: &&PlannedFault| (it.step, &*it.call, it.skip) == (step, call, skip);
                listed.iter().filter(is_tied).cloned().collect()
            }
            Faults::PerMille(rates) => {
                let tied = |kind| PlannedFault { step, call: call.to_owned(), skip, kind, size_ms: 0, after_ms: None };
                let target = Target::of_call(call).unwrap_or(Target::Look);
                self.dice.faults_at(rates, target, tied)
            }
        };
        self.struck.borrow_mut().extend_from_slice(&faults);
        faults
    }

    pub fn has_struck(&self) -> bool {
        !self.struck.borrow().is_empty()
    }

    /// The faults so far, as a list that repeats them.
    pub fn struck(&self) -> Vec<PlannedFault> {
        self.struck.borrow().clone()
    }

    /// Applies the faults of the service that precede the effect of their call.
    pub fn before_effect(self: &Rc<Self>, faults: &[PlannedFault]) {
        let of_service = faults.iter().filter(|it| it.kind.is_of_service());
        for fault in of_service.filter(|it| it.after_ms.is_none()) {
            self.strike(fault);
        }
    }

    /// Applies or schedules those that follow it.
    pub fn after_effect(self: &Rc<Self>, faults: &[PlannedFault]) {
        for fault in faults {
            match fault.after_ms {
                None => {}
                Some(0) => self.strike(fault),
                Some(after_ms) => {
                    let (injector, fault) = (Rc::downgrade(self), fault.clone());
                    let delay = sleep_us(after_ms * MILLISECOND_US);
                    runtime::spawn(async move {
                        delay.await;
                        if let Some(injector) = injector.upgrade() {
                            injector.strike(&fault);
                        }
                    });
                }
            }
        }
    }

    fn strike(self: &Rc<Self>, fault: &PlannedFault) {
        let size_us = fault.size_ms * MILLISECOND_US;
        let note = match fault.kind {
            FaultKind::Crash | FaultKind::Stall if self.is_down() => return,
            FaultKind::Stall if now_us() < self.backlog_end_us.get() => return,
            FaultKind::Crash => format!("the service is down for {}", format_duration(size_us)),
            FaultKind::Stall => {
                time::stall_until(now_us() + size_us);
                self.backlog_end_us.set(now_us() + size_us);
                self.outages_us.update(|sum_us| sum_us + size_us);
                format!("the service stands still for {}", format_duration(size_us))
            }
            _ => change_clock(fault.kind, size_us),
        };
        self.record(fault.kind, note);
        self.unaudited_us.update(|at_us| at_us.or(Some(now_us())));
        if fault.kind == FaultKind::Crash {
            self.crash(size_us);
        }
    }

    fn crash(self: &Rc<Self>, lasts_us: i64) {
        let Some(store) = self.store.get().and_then(Weak::upgrade) else {
            return;
        };
        self.is_down.set(true);
        self.last_crash_us.set(Some(now_us()));
        *self.next_crash.borrow_mut() = crash_signal();
        time::stall_until(0);
        self.backlog_end_us.set(0);
        self.outages_us.update(|sum_us| sum_us + lasts_us);
        let downtime = sleep_us(lasts_us);
        let restart = store.fault(ScheduledFault { at_us: runtime::elapsed_us(), lasts_us, fault: Fault::Crash(0) });
        let injector = Rc::clone(self);
        runtime::spawn(async move {
            restart.await;
            downtime.await;
            injector.is_down.set(false);
            injector.log.event("service", "restart", format_args!(""));
        });
    }

    /// Records a fault that is not one of a client's call.
    pub fn record(&self, kind: FaultKind, note: String) {
        if kind.is_of_s3() || kind == FaultKind::Crash {
            self.transfer_fault_us.set(Some(now_us()));
        }
        self.log.event("fault", kind.name(), format_args!("{note}"));
        self.recorder.fault(kind.name(), note);
    }

    pub fn is_down(&self) -> bool {
        self.is_down.get()
    }

    /// When the service will take up a request that arrives now, if it has to wait.
    pub fn join_backlog(&self) -> Option<i64> {
        let turn_us = Some(self.backlog_end_us.get()).filter(|it| now_us() < *it)?;
        self.backlog_end_us.set(turn_us + BACKLOG_STEP_US);
        Some(turn_us)
    }

    /// The result of work inside the service; `None` if the service is down, or crashes before the work has ended.
    pub fn unless_crashed<T, F: Future<Output = T>>(&self, work: F) -> impl Future<Output = Option<T>> + use<T, F> {
        let crash = (!self.is_down()).then(|| self.next_crash.borrow().1.clone());
        async move {
            match select(crash?, std::pin::pin!(work)).await {
                Either::Left(_) => None,
                Either::Right((result, mut crash)) => (&mut crash).now_or_never().is_none().then_some(result),
            }
        }
    }

    /// Waits until the service neither is down nor stands still.
    pub async fn until_available(&self) {
        while self.is_down() || now_us() < self.backlog_end_us.get() {
            sleep_us(1_000 * MILLISECOND_US).await;
        }
    }

    /// Ends all faults, and sets the clock of the service right.
    pub async fn end(&self) {
        self.faults.take();
        sleep_us(super::AFTER_MS_MAX * MILLISECOND_US).await;
        self.until_available().await;
        time::step_clock(-time::clock_error_us());
        Sleep::until(now_us() + CLOCK_ERROR_MS_MAX * MILLISECOND_US).await;
    }

    /// Says how far a job has come that never ends, to follow its status.
    pub fn describe_s3_calls_since(&self, since_us: i64) -> String {
        let calls = self.s3_calls.borrow();
        let count = calls.iter().filter(|(at_us, _)| *at_us >= since_us).count();
        match calls.last().filter(|_| count > 0) {
            Some((at_us, operation)) => format!(
                "; calls to S3 in that time: {count}, the last a {operation} after {}",
                format_duration(at_us - since_us)
            ),
            None => String::new(),
        }
    }

    pub fn set_client_clock(&self, client: u32, error_us: i64) {
        let mut errors_us = self.client_clock_errors_us.borrow_mut();
        errors_us.insert(client, error_us);
    }

    /// What the clock of a client shows.
    pub fn client_now_us(&self, client: u32) -> i64 {
        let errors_us = self.client_clock_errors_us.borrow();
        now_us() + errors_us.get(&client).unwrap_or(&0)
    }
}

/// Steps the clock of the service, or lets it drift. A change that would leave the bound goes the other way. Returns
/// its description.
fn change_clock(kind: FaultKind, by_us: i64) -> String {
    let error_us = time::clock_error_us();
    let bound_us = CLOCK_ERROR_MS_MAX * MILLISECOND_US;
    let is_beyond_bound = (error_us + by_us).abs() > bound_us;
    let by_us = if is_beyond_bound { -by_us } else { by_us };
    let mut amount = format_duration(by_us);
    if is_beyond_bound {
        amount += " (the other way than planned, to stay within its bound)";
    }
    if kind == FaultKind::ClockStep {
        time::step_clock(by_us);
        let direction = if by_us < 0 { "back" } else { "forward" };
        return format!("the clock of the service is set {direction} by {amount}");
    }
    let lasts = format_duration(time::let_clock_drift(by_us));
    let verb = if by_us < 0 { "loses" } else { "gains" };
    format!("the clock of the service {verb} {amount} over {lasts}")
}
