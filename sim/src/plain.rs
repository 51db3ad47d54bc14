//! An adapter for key-value stores that do not speak DynamoDB's protocol.
//!
//! Implement [`KeyValueStore`] and wrap it with [`StoreAdapter::new`] to get a [`Store`] with tables, reads and writes
//! by key, scans, backups, restores and crashes. Conditions, updates, transactions and point-in-time recovery are not
//! supported; [`profile`] is a workload without them, and [`contract`] is what such a store promises.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::rc::Rc;

use futures::future::{AbortHandle, LocalBoxFuture, abortable};
use lookback_checker::Contract;
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::backup::{BackupDescription, BackupDetails, CreateBackupOutput, DescribeBackupOutput};
use lookback_protocol::wire::item::{DeleteItemOutput, GetItemOutput, PutItemOutput};
use lookback_protocol::wire::query::ScanOutput;
use lookback_protocol::wire::restore::RestoreTableFromBackupOutput;
use lookback_protocol::wire::table::{
    CreateTableOutput, DeleteTableOutput, DescribeTableOutput, KeySchemaElement, TableDescription,
};
use lookback_protocol::wire::{AnswerItem, Request, Response, Timestamp, WireItem, item_from_wire};
use lookback_traffic::{AdminOperationKind, Family, Mix, TableShape};

use crate::fault::{Fault, ScheduledFault};
use crate::partition::key_attributes;
use crate::plan::{Profile, Rates};
use crate::system::{CallResult, Store};
use crate::time;

/// The one-way latency of requests and responses.
const LATENCY_US: i64 = 2_000;

/// The operations of a simple store. Each returns `None` if its outcome is unknown. The adapter rejects requests for
/// tables and backups that do not exist.
pub trait KeyValueStore {
    /// Creates an empty table.
    fn create(&self, table: &str) -> impl Future<Output = Option<()>>;
    /// Deletes a table, and keeps its backups. It is called again if its outcome was unknown.
    fn drop(&self, _table: &str) -> impl Future<Output = Option<()>> {
        std::future::ready(Some(()))
    }
    /// Puts an item, or deletes it (`None`). Returns the previous item.
    fn write(
        &self,
        table: &str,
        key: &str,
        item: Option<AnswerItem>,
    ) -> impl Future<Output = Option<Option<AnswerItem>>>;
    /// Returns the item with this key.
    fn read(&self, table: &str, key: &str) -> impl Future<Output = Option<Option<AnswerItem>>>;
    /// Returns all items.
    fn scan(&self, table: &str) -> impl Future<Output = Option<Vec<AnswerItem>>>;
    /// Creates a backup of a table.
    fn back_up(&self, table: &str, backup: &str) -> impl Future<Output = Option<()>>;
    /// Restores a backup into a new table.
    fn restore(&self, backup: &str, table: &str) -> impl Future<Output = Option<()>>;
    /// Loses everything that is not durable, and returns `true`. The adapter then cancels the operations in progress,
    /// and does not respond for a while. Without this method, crashes are reported as not applied.
    fn crash(&self) -> bool {
        false
    }
}

/// Implements [`Store`] on top of a [`KeyValueStore`].
#[derive(Debug)]
pub struct StoreAdapter<V> {
    inner: V,
    /// The key schema of each table.
    tables: RefCell<BTreeMap<String, Vec<KeySchemaElement>>>,
    /// The description of each backup, and its table's key schema.
    backups: RefCell<BTreeMap<String, (BackupDetails, Vec<KeySchemaElement>)>>,
    /// The number of backup requests so far, which numbers the ARNs.
    backup_count: Cell<u32>,
    /// The deleted tables that the store may still hold.
    undropped: RefCell<BTreeSet<String>>,
    /// The operations since the last crash.
    operations: RefCell<Vec<AbortHandle>>,
    /// The store is down until then.
    restart_us: Cell<i64>,
    crash_count: Cell<u32>,
}

impl<V: KeyValueStore> StoreAdapter<V> {
    /// A store without tables.
    pub fn new(inner: V) -> Rc<Self> {
        Rc::new(Self {
            inner,
            tables: RefCell::default(),
            backups: RefCell::default(),
            backup_count: Cell::new(0),
            undropped: RefCell::default(),
            operations: RefCell::default(),
            restart_us: Cell::new(i64::MIN),
            crash_count: Cell::new(0),
        })
    }

    /// The wrapped store.
    pub fn inner(&self) -> &V {
        &self.inner
    }

    /// Responds to a request. `None` if its outcome is unknown.
    async fn answer(&self, request: Request) -> CallResult {
        if time::now_us() < self.restart_us.get() {
            return None;
        }
        let (operation, handle) = abortable(self.dispatch(request));
        self.operations.borrow_mut().push(handle);
        match operation.await.ok()? {
            Ok(response) => Some(Ok(response?)),
            Err(error) => Some(Err(error)),
        }
    }

    async fn dispatch(&self, request: Request) -> Result<Option<Response>, ServiceError> {
        let inner = &self.inner;
        let response: Option<Response> = match request {
            Request::CreateTable(input) => {
                let name = input.table_name;
                let is_undropped = self.undropped.borrow().contains(&name);
                if is_undropped && self.drop_table(&name).await.is_none() {
                    return Ok(None);
                }
                let created = inner.create(&name).await;
                self.register_table(name, input.key_schema.unwrap_or_default());
                created.map(|()| CreateTableOutput::default().into())
            }
            Request::DescribeTable(input) => {
                self.key_schema(&input.table_name)?;
                let table = TableDescription { table_status: Some("ACTIVE".to_owned()), ..TableDescription::default() };
                Some(DescribeTableOutput { table: Some(table) }.into())
            }
            Request::DeleteTable(input) => {
                self.key_schema(&input.table_name)?;
                self.tables.borrow_mut().remove(&input.table_name);
                self.undropped.borrow_mut().insert(input.table_name.clone());
                let dropped = self.drop_table(&input.table_name).await;
                dropped.map(|()| DeleteTableOutput::default().into())
            }
            Request::PutItem(input) if input.condition_expression.is_none() && input.expected.is_none() => {
                let (key, item) = self.key_and_item(&input.table_name, input.item)?;
                let old = inner.write(&input.table_name, &key, Some(item)).await;
                self.unless_deleted(&input.table_name, old).map(|old| {
                    PutItemOutput {
                        attributes: old.filter(|_| returns_old_item(&input.return_values)),
                        ..PutItemOutput::default()
                    }
                    .into()
                })
            }
            Request::DeleteItem(input) if input.condition_expression.is_none() && input.expected.is_none() => {
                let (key, _) = self.key_and_item(&input.table_name, input.key)?;
                let old = inner.write(&input.table_name, &key, None).await;
                self.unless_deleted(&input.table_name, old).map(|old| {
                    DeleteItemOutput {
                        attributes: old.filter(|_| returns_old_item(&input.return_values)),
                        ..DeleteItemOutput::default()
                    }
                    .into()
                })
            }
            Request::GetItem(input) => {
                let (key, _) = self.key_and_item(&input.table_name, input.key)?;
                let read = inner.read(&input.table_name, &key).await;
                self.unless_deleted(&input.table_name, read)
                    .map(|item| GetItemOutput { item, ..GetItemOutput::default() }.into())
            }
            Request::Scan(input) => {
                self.key_schema(&input.table_name)?;
                let items = inner.scan(&input.table_name).await;
                self.unless_deleted(&input.table_name, items)
                    .map(|items| ScanOutput { items: Some(items), ..ScanOutput::default() }.into())
            }
            Request::CreateBackup(input) => self.back_up(&input.table_name).await?,
            Request::DescribeBackup(input) => {
                let (details, _) = self.backup(&input.backup_arn)?;
                let backup_description =
                    Some(BackupDescription { backup_details: Some(details), ..BackupDescription::default() });
                Some(DescribeBackupOutput { backup_description }.into())
            }
            Request::RestoreTableFromBackup(input) => {
                let (_, key_schema) = self.backup(&input.backup_arn)?;
                let name = input.target_table_name;
                let restored = inner.restore(&input.backup_arn, &name).await;
                self.register_table(name, key_schema);
                restored.map(|()| RestoreTableFromBackupOutput::default().into())
            }
            _ => return Err(service_error(ErrorCode::UnknownOperationException)),
        };
        Ok(response)
    }

    async fn drop_table(&self, table: &str) -> Option<()> {
        self.inner.drop(table).await?;
        self.undropped.borrow_mut().remove(table);
        Some(())
    }

    /// The result of an operation, which is unknown if its table was deleted meanwhile.
    fn unless_deleted<T>(&self, table: &str, result: Option<T>) -> Option<T> {
        result.filter(|_| self.tables.borrow().contains_key(table))
    }

    fn register_table(&self, table: String, key_schema: Vec<KeySchemaElement>) {
        self.tables.borrow_mut().insert(table, key_schema);
    }

    fn key_schema(&self, table: &str) -> Result<Vec<KeySchemaElement>, ServiceError> {
        let key_schema = self.tables.borrow().get(table).cloned();
        key_schema.ok_or_else(|| service_error(ErrorCode::ResourceNotFoundException))
    }

    /// Validates an item, and returns it with its serialized key.
    fn key_and_item(&self, table: &str, item: WireItem) -> Result<(String, AnswerItem), ServiceError> {
        let item = AnswerItem::from(item_from_wire(item)?);
        let key = key_attributes(&self.key_schema(table)?, &item);
        // Serializing to memory cannot fail.
        Ok((serde_json::to_string(&key).unwrap_or_default(), item))
    }

    /// A backup is available once the request returns. Its creation time is the time of the request.
    async fn back_up(&self, table: &str) -> Result<Option<Response>, ServiceError> {
        let key_schema = self.key_schema(table)?;
        self.backup_count.set(self.backup_count.get() + 1);
        let details = BackupDetails {
            backup_arn: format!("backup-{}", self.backup_count.get()),
            backup_status: "AVAILABLE".to_owned(),
            backup_creation_date_time: Timestamp(time::now_us()),
            ..BackupDetails::default()
        };
        let arn = details.backup_arn.clone();
        let created = self.inner.back_up(table, &arn).await;
        let entry = (details.clone(), key_schema);
        self.backups.borrow_mut().insert(arn, entry);
        let backup_details = Some(details);
        Ok(created.map(|()| CreateBackupOutput { backup_details }.into()))
    }

    fn backup(&self, arn: &str) -> Result<(BackupDetails, Vec<KeySchemaElement>), ServiceError> {
        let backup = self.backups.borrow().get(arn).cloned();
        backup.ok_or_else(|| service_error(ErrorCode::BackupNotFoundException))
    }
}

fn service_error(code: ErrorCode) -> ServiceError {
    ServiceError::new(code, "")
}

fn returns_old_item(return_values: &Option<String>) -> bool {
    return_values.as_deref() == Some("ALL_OLD")
}

impl<V: KeyValueStore + 'static> Store for StoreAdapter<V> {
    fn call(self: Rc<Self>, _client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        Box::pin(async move {
            time::sleep_us(LATENCY_US).await;
            let answer = self.answer(request).await;
            time::sleep_us(LATENCY_US).await;
            answer
        })
    }

    /// The store is one node, so every kind of crash hits it. Other faults do not apply.
    fn fault(self: Rc<Self>, fault: ScheduledFault) -> LocalBoxFuture<'static, ()> {
        use Fault::{ControlOutage, Crash, LeaderLoss, LossAt, RackOutage, Storm};
        let is_crash =
            matches!(fault.fault, Crash(_) | LeaderLoss(_) | RackOutage(_) | ControlOutage | Storm(..) | LossAt(..));
        if !is_crash || !self.inner.crash() {
            return Box::pin(async {});
        }
        self.operations.take().iter().for_each(AbortHandle::abort);
        let restart_us = time::now_us() + fault.lasts_us;
        self.restart_us.set(self.restart_us.get().max(restart_us));
        self.crash_count.update(|count| count + 1);
        Box::pin(async move { time::sleep_us(fault.lasts_us).await })
    }

    fn crash_count(&self) -> u32 {
        self.crash_count.get()
    }
}

/// The guarantees of a [`KeyValueStore`]: a backup is its table at one instant of the call, however long that takes.
pub fn contract() -> Contract {
    let mut contract = Contract::statement();
    contract.artefacts.retain(|kind, _| kind == "on-demand-backup");
    contract
}

/// The workload for a [`KeyValueStore`]: puts, deletions and reads on one table, which is backed up, deleted and
/// created again. Three of four seeds have crashes; the others show operations that always fail.
pub fn profile(seed: u64) -> Profile {
    let mut profile = Profile::quick(seed);
    let mix = [(Family::Put, 6), (Family::Delete, 1), (Family::GetStrong, 4)];
    profile.load.tables = vec![TableShape::hash_only(8)];
    profile.load.mix = Mix(mix.into_iter().collect());
    profile.load.deeds = vec![(AdminOperationKind::Backup, 3), (AdminOperationKind::DeleteTable, 1)];
    Profile {
        name: "plain".to_owned(),
        rates: Rates { crash_us: (!seed.is_multiple_of(4)).then_some(profile.load_us / 4), ..Rates::default() },
        expiry: false,
        ..profile
    }
}
