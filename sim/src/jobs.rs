//! Background jobs. The control plane's leader runs each in its own task.
//!
//! A job may be restarted at any point, on another node. Each step is idempotent, and the last one is a command that
//! marks the job as done.

mod build;
mod close;
mod collect;
mod create_groups;
mod export;
mod load;
mod planted;
mod remove_replicas;
mod split;
mod ttl;

pub use collect::delete_segments;

use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_protocol::wire::AnswerItem;

use crate::archive::{RestorePoint, items_at};
use crate::calls::GroupClient;
use crate::control::{Control, ControlCommand, Source, Table, Work, covers_each_hash_once};
use crate::machine::{Command, StateMachine};
use crate::message::{Answer, CONTROL_PLANE_GROUP, Lock, Outcome, Rpc};
use crate::partition::{PartitionCommand, PartitionMeta};
use crate::runtime;
use crate::sometimes::{Activity, Sometimes};
use crate::storage::Storage;
use crate::world::World;

const RETRY_US: i64 = 150_000;
/// Timeout for creating or removing a replica.
const RPC_TIMEOUT_US: i64 = 1_000_000;

/// Starts the pending jobs that are not running yet.
pub fn start_pending(storage: &Rc<Storage>) {
    let work = inspect_control_plane(storage, Control::work).unwrap_or_default();
    for work in work {
        if !storage.jobs.borrow_mut().insert(work.clone()) {
            continue;
        }
        let storage = Rc::clone(storage);
        let host = Rc::clone(&storage.host);
        host.spawn(async move {
            let job = Job::new(&storage);
            job.log(format_args!("begin {work:?}"));
            let coverage = &storage.host.world.coverage;
            coverage.job_started(&work);
            while job.is_pending(&work) {
                if job.run(&work).await.is_some() {
                    coverage.job_finished(&work);
                    break;
                }
                runtime::sleep_us(RETRY_US).await;
            }
            job.log(format_args!("end {work:?}"));
            storage.jobs.borrow_mut().remove(&work);
        });
    }
}

/// Calls `inspect` on the control plane's state. `None` unless this node is its leader.
fn inspect_control_plane<T>(storage: &Storage, inspect: impl FnOnce(&Control) -> T) -> Option<T> {
    let result = storage.inspect(CONTROL_PLANE_GROUP, |replica| match &replica.machine {
        StateMachine::Control(control) if replica.is_leader() => Some(inspect(control)),
        _ => None,
    });
    result.flatten()
}

/// A running job. A step that fails returns `None`, and the whole job is retried.
struct Job {
    storage: Rc<Storage>,
    group_client: GroupClient,
}

impl Job {
    fn new(storage: &Rc<Storage>) -> Self {
        Self { storage: Rc::clone(storage), group_client: GroupClient::new(&storage.host) }
    }

    fn world(&self) -> &World {
        &self.storage.host.world
    }

    fn inspect<T>(&self, inspect: impl FnOnce(&Control) -> T) -> Option<T> {
        inspect_control_plane(&self.storage, inspect)
    }

    /// Sends `rpc` to one replica of the partition after another. `None` as soon as one does not confirm it.
    async fn call_replicas(&self, meta: &PartitionMeta, rpc: Rpc) -> Option<()> {
        for node in &meta.replicas {
            let answer = self.storage.host.call(*node, rpc.clone(), RPC_TIMEOUT_US);
            matches!(answer.await?, Answer::Done).then_some(())?;
        }
        Some(())
    }

    fn log(&self, details: std::fmt::Arguments<'_>) {
        let log = &self.world().log;
        log.event(self.storage.node(), "job", details);
    }

    fn is_pending(&self, work: &Work) -> bool {
        self.inspect(|it| it.work().contains(work)).unwrap_or(false)
    }

    async fn run(&self, work: &Work) -> Option<()> {
        match work {
            Work::Make(table) => self.create_groups(*table).await,
            Work::Load(table) => self.load_restored_items(*table).await,
            Work::TellTtl(table) => self.propagate_ttl(*table).await,
            Work::Close(table) => self.close(*table).await,
            Work::Retire(table) => self.remove_replicas(*table).await,
            Work::Collect(table) => self.collect_garbage(*table).await,
            Work::Forget(table) => self.purge_archive(*table).await,
            Work::Build(arn) => self.build_backup(arn).await,
            Work::Export(arn) => self.export(arn).await,
            Work::Split(table, group) => self.ensure_split(*table, *group).await,
        }
    }

    fn table(&self, id: u64) -> Option<Table> {
        self.inspect(|it| it.tables.get(&id).cloned())?
    }

    /// Records the job's result in the control plane.
    async fn record_done(&self, command: ControlCommand) -> Option<()> {
        let answer = self.storage.propose(CONTROL_PLANE_GROUP, Command::Control(command));
        matches!(answer.await, Answer::Applied(_)).then_some(())
    }

    /// Proposes a command to a partition. If a lock blocks it, resolves the lock and returns `None` for a retry.
    async fn propose(&self, meta: &PartitionMeta, command: PartitionCommand) -> Option<Outcome> {
        match self.group_client.propose(meta, command).await? {
            Outcome::Locked(lock) => {
                self.resolve_lock(meta, &lock).await?;
                None
            }
            outcome => Some(outcome),
        }
    }

    /// Commits or aborts the transaction that holds a lock, as the partition that records its commit decision says.
    async fn resolve_lock(&self, meta: &PartitionMeta, lock: &Lock) -> Option<()> {
        let coverage = &self.world().coverage;
        coverage.count(Sometimes::CutWaitedForATransaction);
        // Give the transaction's coordinator time to finish.
        runtime::sleep_us(RETRY_US).await;
        crate::router::resolve_lock(&self.group_client, meta, lock).await
    }

    /// A table's items at `at_us`, by storage key. First seals the logs (forbids further records up to that time) and
    /// archives them. `i64::MAX` reads the whole logs, without sealing them.
    async fn table_items_at(&self, table: &Table, at_us: i64) -> Option<BTreeMap<String, AnswerItem>> {
        let mut items = BTreeMap::new();
        let partitions = table.partitions_at(at_us);
        debug_assert!(
            self.world().plan.bug.is_some()
                || covers_each_hash_once(partitions.iter().map(|partition| &partition.meta)),
            "{partitions:?}"
        );
        for partition in partitions {
            if planted::skips_partition(self, &partition) {
                continue;
            }
            items.extend(self.items_of_partition(&partition, at_us.into()).await?);
        }
        self.confirm_leadership().await?;
        Some(items)
    }

    /// Confirms that this node still leads the control plane, so no other leader can have garbage-collected the data
    /// just read.
    async fn confirm_leadership(&self) -> Option<()> {
        self.storage.read_barrier(CONTROL_PLANE_GROUP).await.ok()
    }

    /// One partition's items at a point in time. First makes sure that its log is final and archived up to that time.
    async fn items_of_partition(
        &self,
        partition: &Source,
        point: RestorePoint,
    ) -> Option<BTreeMap<String, AnswerItem>> {
        let (meta, at_us) = (&partition.meta, point.at_us);
        if partition.replicas_removed {
            return self.items_in_archive(partition, point, u64::MAX).await;
        }
        for ancestor in &partition.ancestors {
            self.archive_log(ancestor, u64::MAX).await?;
        }
        let coverage = &self.world().coverage;
        let _reading = coverage.begin_activity(Activity::Reading(meta.group));
        let (was_split_later, has_ancestors) = (partition.split, !partition.ancestors.is_empty());
        coverage.count_if(was_split_later, Sometimes::RestoreBeforeASplit);
        coverage.count_if(has_ancestors, Sometimes::RestoreAcrossASplit);
        if planted::skips_archiving(self, partition, at_us) {
            return self.items_in_archive(partition, point, u64::MAX).await;
        }
        let through_record = if partition.split || at_us == i64::MAX {
            u64::MAX
        } else {
            let rpc = Rpc::Seal(meta.group, at_us);
            match self.group_client.call_partition(meta, rpc).await? {
                Outcome::Sealed(last) => last,
                Outcome::Locked(lock) => {
                    self.resolve_lock(meta, &lock).await?;
                    return None;
                }
                _ => return None,
            }
        };
        self.archive_log(meta, through_record).await?;
        self.items_in_archive(partition, point, through_record).await
    }

    async fn items_in_archive(
        &self,
        partition: &Source,
        point: RestorePoint,
        through_record: u64,
    ) -> Option<BTreeMap<String, AnswerItem>> {
        let world = self.world();
        items_at(world, partition, point, through_record).await.ok()
    }

    /// Has a partition's leader archive its log up to `through_record` (`u64::MAX` for all of it).
    async fn archive_log(&self, meta: &PartitionMeta, through_record: u64) -> Option<()> {
        let rpc = Rpc::Archive(meta.group, through_record);
        let done = self.group_client.call_partition(meta, rpc).await?;
        matches!(done, Outcome::Done).then_some(())
    }
}
