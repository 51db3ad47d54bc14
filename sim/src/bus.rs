//! The simulated network. Each message has its own latency, so messages are reordered. Links can fail in one direction.
//!
//! The network of madsim (the simulation runtime) has one latency and loss rate for all links, and immediately refuses
//! connections to a node that is down. [`Bus`] is instead a queue ordered by delivery time: links can differ, a failed
//! link drops messages silently, and a message needs neither a timer nor a task.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::task::Waker;

use crate::message::{Envelope, NodeId};
use crate::rng::SeededRng;
use crate::runtime::{self, Alarm};

/// The network of a run.
#[derive(Debug)]
pub struct Bus {
    /// The messages in transit, keyed by delivery time and sequence number.
    queue: RefCell<BTreeMap<(i64, u64), Envelope>>,
    sent: Cell<u64>,
    /// Wakes the delivery task when a message becomes the earliest one.
    delivery_waker: RefCell<Option<Waker>>,
    rng: SeededRng,
    links: RefCell<Links>,
}

/// The current network conditions.
#[derive(Clone, Debug)]
pub struct Links {
    /// Minimum and maximum latency.
    pub latency_us: (i64, i64),
    /// How many messages in a thousand are lost.
    pub loss_per_mille: u32,
    /// How many messages between replicas in a thousand arrive twice.
    pub duplicates_per_mille: u32,
    /// The failed links, as pairs of sender and recipient.
    pub failed: BTreeSet<(NodeId, NodeId)>,
    /// Latency multipliers of slow nodes.
    pub slow: BTreeMap<NodeId, i64>,
}

/// The result of sending a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendResult {
    /// The message is queued for delivery.
    Sent,
    /// The message was dropped.
    Lost,
}

impl Bus {
    /// A network with these links.
    pub fn new(rng: SeededRng, links: Links) -> Self {
        Self {
            queue: RefCell::default(),
            sent: Cell::new(0),
            delivery_waker: RefCell::default(),
            rng,
            links: RefCell::new(links),
        }
    }

    /// Changes the network conditions.
    pub fn change(&self, change: impl FnOnce(&mut Links)) {
        change(&mut self.links.borrow_mut());
    }

    /// How many messages have been queued so far, including duplicates but not dropped messages.
    pub fn sent(&self) -> u64 {
        self.sent.get()
    }

    /// Sends a message. Only Raft messages are duplicated; the others model TCP traffic, which has no duplicates.
    pub fn send(&self, envelope: Envelope) -> SendResult {
        let links = self.links.borrow();
        let link = (envelope.from, envelope.to);
        if links.failed.contains(&link) || self.rng.chance(links.loss_per_mille) {
            return SendResult::Lost;
        }
        let (min, mut max) = links.latency_us;
        for node in [envelope.from, envelope.to] {
            max = max.saturating_mul(links.slow.get(&node).copied().unwrap_or(1));
        }
        let between_replicas = matches!(envelope.body, crate::message::Body::Raft(_));
        if between_replicas && self.rng.chance(links.duplicates_per_mille) {
            self.enqueue(self.rng.between(min, 3 * max), envelope.clone());
        }
        self.enqueue(self.rng.between(min, max), envelope);
        SendResult::Sent
    }

    fn enqueue(&self, latency_us: i64, envelope: Envelope) {
        let due_us = runtime::now_us().saturating_add(latency_us);
        let number = self.sent.get();
        self.sent.set(number + 1);
        let mut queue = self.queue.borrow_mut();
        let is_earliest = queue.first_key_value().is_none_or(|((due, _), _)| due_us < *due);
        queue.insert((due_us, number), envelope);
        if is_earliest && let Some(waker) = self.delivery_waker.borrow_mut().take() {
            waker.wake();
        }
    }

    /// Delivers each message when it is due. Never returns.
    pub async fn deliver_forever(&self, deliver: impl Fn(Envelope)) {
        let mut alarm = Alarm::default();
        loop {
            poll_fn(|context| {
                *self.delivery_waker.borrow_mut() = Some(context.waker().clone());
                alarm.poll_until(self.due_us(), context)
            })
            .await;
            let now_us = runtime::now_us();
            while self.due_us().is_some_and(|due_us| due_us <= now_us) {
                let first = self.queue.borrow_mut().pop_first();
                if let Some((_, envelope)) = first {
                    deliver(envelope);
                }
            }
        }
    }

    fn due_us(&self) -> Option<i64> {
        let queue = self.queue.borrow();
        queue.first_key_value().map(|((due_us, _), _)| *due_us)
    }
}
