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
use crate::message::{Answer, Body, Envelope, GroupId, NodeId, RaftMessage, Rpc};
use crate::runtime;
use crate::world::World;

/// The message handlers of a node's role: router or storage.
pub trait Role {
    /// Handles an RPC.
    fn call(self: Rc<Self>, from: NodeId, rpc: Rpc) -> LocalBoxFuture<'static, Answer>;

    /// Handles a Raft message.
    fn raft(&self, message: Rc<RaftMessage>);
}

/// A node's process. A restart creates a new one.
pub struct Host {
    pub id: NodeId,
    /// The simulated environment.
    pub world: Rc<World>,
    pub clock: Rc<Clock>,
    /// The last known leader of each Raft group.
    pub leaders: RefCell<BTreeMap<GroupId, NodeId>>,
    role: RefCell<Option<Rc<dyn Role>>>,
    next_rpc_id: Cell<u64>,
    pending_rpcs: RefCell<BTreeMap<u64, oneshot::Sender<Answer>>>,
    new_tasks: RefCell<Vec<LocalBoxFuture<'static, ()>>>,
    waker: RefCell<Option<Waker>>,
}

impl Host {
    /// A process that ignores RPCs and Raft messages until [`Self::serve`] is called.
    pub fn new(id: NodeId, world: &Rc<World>, clock: Rc<Clock>) -> Rc<Self> {
        Rc::new(Self {
            id,
            world: Rc::clone(world),
            clock,
            leaders: RefCell::default(),
            role: RefCell::default(),
            next_rpc_id: Cell::new(0),
            pending_rpcs: RefCell::default(),
            new_tasks: RefCell::default(),
            waker: RefCell::default(),
        })
    }

    /// Installs the handlers for incoming RPCs and Raft messages.
    pub fn serve(&self, role: Rc<dyn Role>) {
        *self.role.borrow_mut() = Some(role);
    }

    /// Drops the process's role, pending RPCs and queued tasks.
    pub fn kill(&self) {
        self.role.borrow_mut().take();
        self.pending_rpcs.borrow_mut().clear();
        self.new_tasks.borrow_mut().clear();
    }

    /// Starts a task that ends when the node crashes.
    pub fn spawn(&self, work: impl Future<Output = ()> + 'static) {
        self.new_tasks.borrow_mut().push(Box::pin(work));
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    /// Drives the spawned tasks. Never returns.
    pub async fn run_tasks(&self) {
        let mut tasks = FuturesUnordered::new();
        poll_fn(|context| {
            *self.waker.borrow_mut() = Some(context.waker().clone());
            loop {
                tasks.extend(self.new_tasks.borrow_mut().drain(..));
                match tasks.poll_next_unpin(context) {
                    Poll::Ready(Some(())) => {}
                    Poll::Ready(None) | Poll::Pending => {
                        if self.new_tasks.borrow().is_empty() {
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
        self.world.send(Envelope { from: self.id, to, hybrid_us: self.clock.latest_hybrid_us(), body });
    }

    /// Sends an RPC to another node. `None` on timeout.
    pub async fn call(&self, to: NodeId, rpc: Rpc, timeout_us: i64) -> Option<Answer> {
        let rpc_id = self.next_rpc_id.get();
        self.next_rpc_id.set(rpc_id + 1);
        let (sender, receiver) = oneshot::channel();
        self.pending_rpcs.borrow_mut().insert(rpc_id, sender);
        self.send(to, Body::Rpc(rpc_id, rpc));
        let answer = runtime::within_us(timeout_us, receiver).await;
        self.pending_rpcs.borrow_mut().remove(&rpc_id);
        answer?.ok()
    }

    /// Dispatches an incoming message.
    pub fn receive(self: &Rc<Self>, envelope: Envelope) {
        self.clock.observe(envelope.hybrid_us);
        match envelope.body {
            Body::Answer(rpc_id, answer) => {
                let reply = self.pending_rpcs.borrow_mut().remove(&rpc_id);
                if let Some(reply) = reply {
                    // The caller may have timed out already.
                    let _receiver_gone = reply.send(answer);
                }
            }
            Body::Raft(message) => {
                let role = self.role.borrow().clone();
                if let Some(role) = role {
                    role.raft(message);
                }
            }
            Body::Rpc(rpc_id, rpc) => {
                let role = self.role.borrow().clone();
                if let Some(role) = role {
                    let (host, from) = (Rc::clone(self), envelope.from);
                    self.spawn(async move {
                        let answer = role.call(from, rpc).await;
                        host.send(from, Body::Answer(rpc_id, answer));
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
