//! A node's process, from its start to its crash: RPCs and tasks.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Poll, Waker};

use futures::channel::oneshot;
use futures::future::LocalBoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};

use crate::clock::Clock;
use crate::message::{Answer, Ask, Body, Envelope, GroupId, NodeId, RaftMessage};
use crate::runtime;
use crate::world::World;

/// The message handlers of a node's role: router or storage.
pub trait Serve {
    /// Handles an RPC.
    fn ask(self: Rc<Self>, from: NodeId, ask: Ask) -> LocalBoxFuture<'static, Answer>;

    /// Handles a Raft message.
    fn raft(&self, message: Rc<RaftMessage>);
}

/// A node's process. A restart creates a new one.
pub struct Host {
    /// The node.
    pub id: NodeId,
    /// The simulated environment.
    pub world: Rc<World>,
    /// Its clock.
    pub clock: Rc<Clock>,
    /// The last known leader of each group.
    pub leaders: RefCell<BTreeMap<GroupId, NodeId>>,
    role: RefCell<Option<Rc<dyn Serve>>>,
    asked: Cell<u64>,
    open: RefCell<BTreeMap<u64, oneshot::Sender<Answer>>>,
    fresh: RefCell<Vec<LocalBoxFuture<'static, ()>>>,
    waker: RefCell<Option<Waker>>,
}

impl Host {
    /// A process without a role.
    pub fn new(id: NodeId, world: &Rc<World>, clock: Rc<Clock>) -> Rc<Self> {
        Rc::new(Self {
            id,
            world: Rc::clone(world),
            clock,
            leaders: RefCell::default(),
            role: RefCell::default(),
            asked: Cell::new(0),
            open: RefCell::default(),
            fresh: RefCell::default(),
            waker: RefCell::default(),
        })
    }

    /// Gives the node its role.
    pub fn serve(&self, role: Rc<dyn Serve>) {
        *self.role.borrow_mut() = Some(role);
    }

    /// Drops the process's role, pending RPCs and queued tasks.
    pub fn die(&self) {
        self.role.borrow_mut().take();
        self.open.borrow_mut().clear();
        self.fresh.borrow_mut().clear();
    }

    /// Starts a task that ends when the node crashes.
    pub fn spawn(&self, work: impl Future<Output = ()> + 'static) {
        self.fresh.borrow_mut().push(Box::pin(work));
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    /// Drives the spawned tasks. Never returns.
    pub async fn work(&self) {
        let mut working = FuturesUnordered::new();
        poll_fn(|context| {
            *self.waker.borrow_mut() = Some(context.waker().clone());
            loop {
                working.extend(self.fresh.borrow_mut().drain(..));
                match working.poll_next_unpin(context) {
                    Poll::Ready(Some(())) => {}
                    Poll::Ready(None) | Poll::Pending => {
                        if self.fresh.borrow().is_empty() {
                            return Poll::Pending;
                        }
                    }
                }
            }
        })
        .await
    }

    /// Sends a message.
    pub fn send(&self, to: NodeId, body: Body) {
        self.world.send(Envelope {
            from: self.id,
            to,
            hybrid_us: self.clock.heard_us(),
            body,
        });
    }

    /// Sends an RPC to another node. `None` on timeout.
    pub async fn ask(&self, to: NodeId, ask: Ask, within_us: i64) -> Option<Answer> {
        let number = self.asked.get();
        self.asked.set(number + 1);
        let (sender, receiver) = oneshot::channel();
        self.open.borrow_mut().insert(number, sender);
        self.send(to, Body::Ask(number, ask));
        let answer = runtime::within_us(within_us, receiver).await;
        self.open.borrow_mut().remove(&number);
        answer?.ok()
    }

    /// Dispatches an incoming message.
    pub fn receive(self: &Rc<Self>, envelope: Envelope) {
        self.clock.hear(envelope.hybrid_us);
        match envelope.body {
            Body::Answer(number, answer) => {
                let asked = self.open.borrow_mut().remove(&number);
                if let Some(asked) = asked {
                    // The caller may have timed out already.
                    let _unheard = asked.send(answer);
                }
            }
            Body::Raft(message) => {
                let role = self.role.borrow().clone();
                if let Some(role) = role {
                    role.raft(message);
                }
            }
            Body::Ask(number, ask) => {
                let role = self.role.borrow().clone();
                if let Some(role) = role {
                    let (host, from) = (Rc::clone(self), envelope.from);
                    self.spawn(async move {
                        let answer = role.ask(from, ask).await;
                        host.send(from, Body::Answer(number, answer));
                    });
                }
            }
        }
    }
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "node {}", self.id)
    }
}
