//! The [`Specimen`], a small distributed store, as an implementation of [`System`].

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_checker::Contract;
use lookback_protocol::wire::Request;

use crate::contract::contract;
use crate::fault::{ScheduledFault, inject};
use crate::host::Host;
use crate::message::{Answer, Rpc};
use crate::plan::Profile;
use crate::rng::{SeededRng, Stream};
use crate::runtime::{self, Pace, Task};
use crate::system::{CallResult, RunContext, Store, StoreStats, System};
use crate::world::World;

/// How long a client waits for a response, in microseconds.
pub const CLIENT_TIMEOUT_US: i64 = 8_000_000;

/// The built-in system under test: a small DynamoDB-like store with routers, Raft partitions and a log archive.
#[derive(Clone, Copy, Debug, Default)]
pub struct Specimen;

impl System for Specimen {
    fn name(&self) -> &str {
        "lookback-sim"
    }

    fn contract(&self, profile: &Profile) -> Contract {
        contract(profile)
    }

    /// Simulated time is exact to the microsecond.
    fn pace(&self) -> Pace {
        Pace::Exact
    }

    fn start(&self, context: &RunContext) -> Rc<dyn Store> {
        let world = World::new(context);
        let bus_world = Rc::clone(&world);
        let delivery = runtime::spawn(async move {
            let world = Rc::clone(&bus_world);
            bus_world.network.deliver_forever(move |envelope| world.deliver(envelope)).await;
        });
        world.start_all();
        Rc::new(Cluster { world, delivery, clients: RefCell::default() })
    }
}

/// A running cluster and its clients.
struct Cluster {
    world: Rc<World>,
    /// The task that delivers the network's messages.
    delivery: Task,
    clients: RefCell<BTreeMap<u32, Client>>,
}

/// A client's network endpoint. It never crashes.
struct Client {
    host: Rc<Host>,
    task: Task,
    rng: SeededRng,
}

impl Cluster {
    /// Returns a client, created on first use, and a random router for its next request.
    fn client_and_router(&self, number: u32) -> (Rc<Host>, Option<u32>) {
        let mut clients = self.clients.borrow_mut();
        let client = clients.entry(number).or_insert_with(|| {
            let host = self.world.add_client(number);
            let task_host = Rc::clone(&host);
            Client {
                task: runtime::spawn(async move { task_host.run_tasks().await }),
                host,
                rng: SeededRng::numbered(self.world.plan.seed, Stream::Clients, number),
            }
        });
        let router = client.rng.pick(&self.world.routers()).copied();
        (Rc::clone(&client.host), router)
    }
}

impl Store for Cluster {
    fn call(self: Rc<Self>, client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        Box::pin(async move {
            let (host, router) = self.client_and_router(client);
            let rpc = Rpc::Client(Rc::new(request));
            match host.call(router?, rpc, CLIENT_TIMEOUT_US).await {
                Some(Answer::Client(result)) => Some(Rc::unwrap_or_clone(result)),
                _ => None,
            }
        })
    }

    /// Removes a client that will not call again.
    fn leave(&self, client: u32) {
        let client = self.clients.borrow_mut().remove(&client);
        if let Some(client) = client {
            client.task.abort();
            self.world.remove_client(&client.host);
        }
    }

    fn fault(self: Rc<Self>, fault: ScheduledFault) -> LocalBoxFuture<'static, ()> {
        Box::pin(inject(Rc::clone(&self.world), fault))
    }

    fn object(self: Rc<Self>, name: String) -> LocalBoxFuture<'static, Option<Rc<[u8]>>> {
        Box::pin(async move { self.world.object_store.get(&name).await.ok()? })
    }

    /// Ends message loss, for the fault-free end of the run.
    fn settle(&self) {
        self.world.network.change(|links| links.loss_per_mille = 0);
    }

    fn stop(&self) {
        self.clients.borrow_mut().clear();
        self.world.stop_all();
        self.delivery.abort();
    }

    fn figures(&self) -> StoreStats {
        StoreStats {
            messages: self.world.network.sent(),
            groups: self.world.groups_with_leader_count(),
            // How often each rare situation occurred.
            sometimes: self.world.coverage_counts(),
        }
    }
}
