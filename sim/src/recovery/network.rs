//! Carries one attempt at a call to the store and back, through the faults that are tied to it.

use std::rc::Rc;

use futures::FutureExt;
use futures::channel::oneshot;
use lookback_checker::format_duration;
use lookback_checker::history::{Entry, Fault};
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_protocol::wire::Request;
use lookback_traffic::recovery::Place;

use super::client::{Client, Role};
use super::coverage::CoveragePoint;
use super::driver::Driver;
use super::faults::{FaultKind, PlannedFault};
use crate::runtime::{self, Sleep, now_us, sleep_us};
use crate::system::CallResult;

/// How long a client waits for a response.
const TIMEOUT_US: i64 = 8 * SECOND_US;

/// What the network does to one attempt.
#[derive(Default)]
struct Transit {
    delay_us: i64,
    is_duplicated: bool,
    loses_response: bool,
}

/// The end of one attempt.
pub(super) struct Attempt {
    /// Its id in the history, if it was recorded.
    pub id: Option<u64>,
    pub result: CallResult,
    /// Whether its request may take effect, or may have done so, beside what `result` says.
    pub is_in_doubt: bool,
}

impl Client {
    /// Sends a request once. `is_on_items` allows it to arrive after its timeout: the workload would lose track of
    /// other calls.
    pub(super) async fn attempt(
        &self,
        request: Request,
        is_recorded: bool,
        is_on_items: bool,
        is_duplicated: bool,
    ) -> Attempt {
        let context = &self.driver.context;
        let (injector, sent) = (&context.injector, context.log.sent(self.number, &request));
        if injector.is_down() {
            // The client knows that nothing has arrived, so the history has no call to be unsure about.
            self.count(CoveragePoint::ConnectionRefused);
            let remarks = vec!["the connection is refused".to_owned()];
            context.log.returned(sent, &None, remarks);
            return Attempt { id: None, result: None, is_in_doubt: false };
        }
        let id = is_recorded.then(|| context.recorder.call(self.number, &request));
        let faults = match self.role {
            Role::Direct => Vec::new(),
            _ => injector.faults_at(request.operation().name()),
        };
        let (mut transit, mut remarks) = (Transit::default(), Vec::new());
        let is_planned = faults.iter().any(|it| it.kind == FaultKind::Duplicated);
        let of_program = (is_duplicated && !is_planned).then_some((FaultKind::Duplicated, 0));
        let planned = faults.iter().map(|it| (it.kind, it.size_ms));
        for (kind, size_ms) in planned.chain(of_program) {
            if let Some(remark) = self.apply(kind, size_ms * MILLISECOND_US, &mut transit) {
                context.log.count(kind.name(), format_args!("{remark}"));
                context.recorder.push(Entry::Fault(Fault {
                    at_us: now_us(),
                    kind: kind.name().to_owned(),
                    call: id,
                    note: Some(format!("{}: {remark}", request.operation().name())),
                }));
                remarks.push(remark);
            }
        }
        let transmission = self.transmit(request, &transit, faults, is_on_items);
        let result = runtime::within_us(TIMEOUT_US, transmission).await;
        if let Some(None) = result {
            self.count(CoveragePoint::CallEndedByCrash);
            remarks.push("the connection breaks".to_owned());
        }
        let result = result.flatten();
        if let Some(id) = id {
            context.recorder.returned(id, result.as_ref());
        }
        context.log.returned(sent, &result, remarks);
        Attempt { id, is_in_doubt: result.is_none() || transit.is_duplicated, result }
    }

    /// Makes a call in another region or account, which no fault strikes and no history records.
    pub(super) fn call_elsewhere(&self, place: Place, request: Request) -> CallResult {
        let log = &self.driver.context.log;
        let sent = log.sent(self.number, &request);
        let result = self.driver.store.call_elsewhere(place, request);
        let remark = match place {
            Place::OtherRegion => "in another region",
            _ => "in another account",
        };
        log.returned(sent, &result, vec![remark.to_owned()]);
        result
    }

    /// Applies a fault of the client or of the network, and says what it does. `None` for a fault of the service.
    fn apply(&self, kind: FaultKind, size_us: i64, transit: &mut Transit) -> Option<String> {
        let size = format_duration(size_us);
        Some(match kind {
            FaultKind::AnswerDropped => {
                transit.loses_response = true;
                "the response is lost".to_owned()
            }
            FaultKind::Delayed => {
                transit.delay_us = size_us;
                format!("the request arrives {size} late")
            }
            FaultKind::Duplicated => {
                transit.is_duplicated = true;
                "the request arrives twice".to_owned()
            }
            FaultKind::ClientClock => {
                let injector = &self.driver.context.injector;
                injector.set_client_clock(self.number, size_us);
                let side = if size_us < 0 { "behind" } else { "ahead" };
                format!("from now on, the client's clock is {size} {side}")
            }
            _ => return None,
        })
    }

    /// Never resolves if the response is lost. `None` if the connection breaks.
    async fn transmit(
        &self,
        request: Request,
        transit: &Transit,
        faults: Vec<PlannedFault>,
        is_on_items: bool,
    ) -> CallResult {
        let (driver, client) = (&self.driver, self.number);
        if let Role::Direct = self.role {
            return deliver(Rc::clone(driver), client, request, faults).await;
        }
        let latency = || sleep_us(self.rng.between(200, 3_000));
        if transit.delay_us >= TIMEOUT_US && is_on_items {
            self.count(CoveragePoint::ArrivesAfterTimeout);
            let (delay, late_driver) = (sleep_us(transit.delay_us), Rc::clone(driver));
            driver.spawn(async move {
                delay.await;
                let operation = request.operation().name();
                let remark = format_args!("the late {operation} of c{client} arrives");
                late_driver.context.log.trace("network", "", remark);
                deliver(late_driver, client, request, faults).await
            });
            return std::future::pending().await;
        }
        sleep_us(transit.delay_us).await;
        latency().await;
        let duplicate = transit.is_duplicated.then(|| request.clone());
        let result = deliver(Rc::clone(driver), client, request, faults).await;
        if let Some(duplicate) = duplicate {
            self.count(CoveragePoint::Duplicated);
            latency().await;
            deliver(Rc::clone(driver), client, duplicate, Vec::new()).await;
        }
        if transit.loses_response {
            self.count(CoveragePoint::ResponseLost);
            return std::future::pending().await;
        }
        latency().await;
        result
    }
}

/// Hands a request to the store, at once or after a stall. One that has to wait is handled even if its client gives up.
async fn deliver(driver: Rc<Driver>, client: u32, request: Request, faults: Vec<PlannedFault>) -> CallResult {
    let injector = Rc::clone(&driver.context.injector);
    injector.before_effect(&faults);
    let turn_us = injector.join_backlog();
    let (store, struck) = (Rc::clone(&driver.store), Rc::clone(&injector));
    let handling = injector.unless_crashed(async move {
        if let Some(turn_us) = turn_us {
            Sleep::until(turn_us).await;
        }
        let result = store.call(client, request).await;
        struck.after_effect(&faults);
        result
    });
    if turn_us.is_none() {
        return handling.await?;
    }
    driver.count_if(true, CoveragePoint::CallWaitsForStall);
    let (sender, receiver) = oneshot::channel();
    driver.spawn(handling.map(|result| sender.send(result).is_ok()));
    receiver.await.ok()??
}
