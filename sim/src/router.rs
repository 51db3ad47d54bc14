//! A request router. It finds an item's partition in a cached partition map, and refreshes the map when it is stale.

mod batch;
mod catalogue;
mod item;
mod query;
mod transaction;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::item_op::ItemRules;
use lookback_protocol::value::Item;
use lookback_protocol::wire::{Request, Response, WireItem, item_from_wire};

use crate::calls::GroupClient;
use crate::control::TableMap;
use crate::host::{Host, Role};
use crate::machine::Command;
use crate::message::{Answer, Lock, NodeId, Outcome, RaftMessage, Rpc};
use crate::partition::{PartitionCommand, PartitionMeta, rules, storage_key_of};
use crate::runtime;
use crate::sometimes::Sometimes;

/// How long a router retries one request.
const REQUEST_TIMEOUT_US: i64 = 6_000_000;
const RETRY_DELAY_US: i64 = 15_000;
/// How many times a request runs into a lock before the router commits or aborts the transaction that holds it.
const CONFLICTS_BEFORE_RESOLVING: u32 = 40;

pub struct Router {
    host: Rc<Host>,
    group_client: GroupClient,
    /// The cached partition maps, by table name.
    maps: RefCell<BTreeMap<String, Rc<TableMap>>>,
    /// The number of transaction attempts so far.
    transaction_attempts: std::cell::Cell<u64>,
    /// When the router started. As part of transaction ids, it keeps them unique across restarts.
    started_us: i64,
}

/// The result of a client request.
type ApiResult = Result<Response, ServiceError>;

/// A table's partition map, and its validation rules for items.
struct TableRoute {
    map: Rc<TableMap>,
    rules: ItemRules,
}

impl Router {
    /// Starts a router with an empty cache.
    pub fn start(host: &Rc<Host>) -> Rc<Self> {
        let router = Rc::new(Self {
            host: Rc::clone(host),
            group_client: GroupClient::new(host),
            maps: RefCell::default(),
            transaction_attempts: std::cell::Cell::new(0),
            started_us: runtime::elapsed_us(),
        });
        host.serve(router.clone());
        router
    }

    async fn handle_request(&self, request: &Request) -> ApiResult {
        match request {
            Request::GetItem(input) => self.get_item(input).await,
            Request::PutItem(_) | Request::UpdateItem(_) | Request::DeleteItem(_) => self.write_item(request).await,
            Request::Query(input) => self.query(input).await,
            Request::Scan(input) => self.scan(input).await,
            Request::BatchGetItem(input) => self.batch_get(input).await,
            Request::BatchWriteItem(input) => self.batch_write(input).await,
            Request::TransactWriteItems(input) => self.transact_write(input).await,
            Request::TransactGetItems(input) => self.transact_get(input).await,
            request => self.forward_to_control_plane(request).await,
        }
    }

    /// Looks a table up, in the cache first.
    async fn route(&self, name: &str) -> Result<TableRoute, ServiceError> {
        let cached = self.maps.borrow().get(name).cloned();
        let map = match cached {
            Some(map) => map,
            None => {
                let map = self.group_client.table_map(name).await.ok_or_else(unknown_outcome)?;
                let map = map.ok_or_else(no_such_table)?;
                let cached = Rc::clone(&map);
                self.maps.borrow_mut().insert(name.to_owned(), cached);
                map
            }
        };
        let rules = rules(&map.key_schema, &map.definitions).ok_or_else(no_such_table)?;
        Ok(TableRoute { map, rules })
    }

    /// Drops a table's stale map from the cache.
    fn invalidate_map(&self, name: &str) {
        self.maps.borrow_mut().remove(name);
    }

    /// Sends an RPC to a partition, and retries while the map is stale or an item is locked. `address`
    /// returns the partition and the RPC. Only a read is idempotent.
    async fn call(
        &self,
        table: &str,
        address: impl Fn(&TableRoute) -> Result<(PartitionMeta, Rpc), ServiceError>,
    ) -> Result<(Outcome, TableRoute), ServiceError> {
        let mut conflicts = 0;
        let deadline_us = runtime::now_us() + REQUEST_TIMEOUT_US;
        while runtime::now_us() < deadline_us {
            let route = self.route(table).await?;
            let (meta, request) = address(&route)?;
            let idempotent = matches!(request, Rpc::Read(..));
            let Some(outcome) = self.group_client.call_partition(&meta, request).await else {
                // An idempotent RPC has tried every replica. Those of a deleted table are no longer there to answer
                // `Gone`.
                if idempotent {
                    self.invalidate_map(table);
                }
                return Err(unknown_outcome());
            };
            match outcome {
                Outcome::Moved | Outcome::Gone => {
                    self.host.world.coverage.count(Sometimes::OldMap);
                    self.invalidate_map(table);
                }
                Outcome::Locked(lock) => {
                    conflicts += 1;
                    if conflicts % CONFLICTS_BEFORE_RESOLVING == 0 {
                        resolve_lock(&self.group_client, &meta, &lock).await;
                    }
                }
                outcome => return Ok((outcome, route)),
            }
            runtime::sleep_us(RETRY_DELAY_US).await;
        }
        Err(unknown_outcome())
    }
}

impl Role for Router {
    fn call(self: Rc<Self>, _from: NodeId, rpc: Rpc) -> LocalBoxFuture<'static, Answer> {
        Box::pin(async move {
            match rpc {
                Rpc::Client(request) => Answer::Client(self.handle_request(&request).await.into()),
                _ => Answer::NoGroup,
            }
        })
    }

    fn raft(&self, _message: Rc<RaftMessage>) {}
}

impl TableRoute {
    /// The partition and storage key of an item or of a primary key.
    fn locate(&self, item_or_key: &WireItem) -> Result<(PartitionMeta, String), ServiceError> {
        self.locate_item(&item_from_wire(item_or_key.clone())?)
    }

    /// The same for one whose values have been validated.
    fn locate_item(&self, item_or_key: &Item) -> Result<(PartitionMeta, String), ServiceError> {
        let Some(storage_key) = storage_key_of(&self.rules, item_or_key) else {
            self.rules.key.key_of_item(item_or_key)?;
            return Err(ServiceError::validation("no key"));
        };
        let meta = self.partition_of(&storage_key).ok_or_else(unknown_outcome)?;
        Ok((meta.clone(), storage_key))
    }

    /// The partition that holds a storage key. The key's first eight hexadecimal digits are the hash of the partition
    /// key.
    fn partition_of(&self, storage_key: &str) -> Option<&PartitionMeta> {
        self.map.partitions.iter().find(|it| it.holds(storage_key))
    }
}

/// Releases a lock on the partition `meta`. Asks the partition that records the outcome of the lock's transaction (the
/// decider), and commits or aborts the transaction on `meta` accordingly. An undecided transaction is aborted.
pub async fn resolve_lock(group_client: &GroupClient, meta: &PartitionMeta, lock: &Lock) -> Option<()> {
    let id = lock.transaction.clone();
    let decide = Command::Partition(PartitionCommand::Decide(id.clone(), None));
    let decide = Rpc::Propose(lock.decider, Rc::new(decide));
    let decided = group_client.call(lock.decider, &lock.replicas, decide);
    let Outcome::Decided(commit_us) = decided.await? else {
        return None;
    };
    let coverage = &group_client.world().coverage;
    coverage.count(match commit_us {
        Some(_) => Sometimes::MetTransactionTookEffect,
        None => Sometimes::MetTransactionEnded,
    });
    let finish = PartitionCommand::Finish(id, commit_us);
    group_client.propose(meta, finish).await?;
    Some(())
}

/// The error for a request whose outcome is unknown.
fn unknown_outcome() -> ServiceError {
    ServiceError::new(ErrorCode::InternalServerError, "Internal server error")
}

fn no_such_table() -> ServiceError {
    ServiceError::new(ErrorCode::ResourceNotFoundException, "Requested resource not found")
}
