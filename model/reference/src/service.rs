//! The state of the whole service, and the steps common to all requests.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::table::TableDescription;
use lookback_protocol::wire::{Operation, Request, Response};

use crate::arn::table_arn;
use crate::aws_backup::AwsBackup;
use crate::caller::Caller;
use crate::choices::Choices;
use crate::failure::Failure;
use crate::ids::table_id;
use crate::op;
use crate::promises::rate_limits::{Throttle, Throttling};
use crate::storage::{ItemTotals, Position, Storage, Store, StoreId};
use crate::table::{Definition, RestoreOrigin, Table, TableInit, Tags, authorize};
use crate::tenant::Tenant;

/// The configuration of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The delays, staleness and backup read times, where DynamoDB's documentation leaves them open.
    pub choices: Choices,
    /// Which rate limits and quotas are enforced.
    pub throttling: Throttling,
}

/// How the S3 buckets of exports and imports are provided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Buckets {
    /// Every bucket exists, is empty and discards writes.
    #[default]
    Imaginary,
    /// The host (the program that embeds the model) writes and reads the objects. See the crate documentation.
    Served,
    /// Export and import operations return UnknownOperationException.
    Absent,
}

/// Whether an operation is about exports or imports.
fn needs_buckets(operation: Operation) -> bool {
    matches!(
        operation,
        Operation::ExportTableToPointInTime
            | Operation::DescribeExport
            | Operation::ListExports
            | Operation::ImportTable
            | Operation::DescribeImport
            | Operation::ListImports
    )
}

/// The state of every account in every region.
///
/// Each call supplies the current time. Statuses are computed from stored timestamps, so there are no timers.
#[derive(Debug, Default)]
pub struct Service {
    /// The delays, staleness and backup read times, where DynamoDB's documentation leaves them open.
    pub(crate) choices: Choices,
    pub(crate) buckets: Buckets,
    /// A cap on retained history. `None` keeps each table's full recovery period.
    pub(crate) history_us_max: Option<i64>,
    /// Whether the current request came through [`Service::answer_in_part`].
    pub(crate) answers_in_part: bool,
    /// Whether it came through [`Service::answer_stale`].
    pub(crate) answers_stale: bool,
    /// The resources of each account and region.
    pub(crate) tenants: BTreeMap<Caller, Tenant>,
    pub(crate) storage: Storage,
    pub(crate) aws_backup: AwsBackup,
    /// See [`Service::with_deferred_restores`].
    pub(crate) defers_restores: bool,
    throttle: Throttle,
    now_us: i64,
    /// The sequence number of the next commit.
    pub(crate) sequence: u64,
    /// The last number that `next_serial` returned.
    serial: u64,
    /// The times of future status changes, for [`Service::next_due`].
    pub(crate) status_changes_us: BTreeSet<i64>,
    /// The ARNs of exports whose `_started` marker object has yet to be written to S3.
    pub(crate) exports_awaiting_start_marker: VecDeque<String>,
    /// The ids of exports that the buckets hold from earlier runs. New exports must not reuse them.
    pub(crate) reserved_export_ids: BTreeSet<String>,
    /// Exports whose records the host has not fetched yet, by due time and ARN.
    pub(crate) exports_running: BTreeSet<(i64, String)>,
    /// Exports that are written in part, by the time of their next stage and ARN.
    pub(crate) exports_paused: BTreeSet<(i64, String)>,
    /// See [`Service::with_staged_exports`].
    pub(crate) stages_exports: bool,
    /// Whether any table or stream has had a policy with a `Deny`. Until then, no request needs to be inspected.
    pub(crate) has_table_denials: bool,
    /// Imports whose source was not read yet: when each comes due, and its ARN.
    pub(crate) imports_waiting: BTreeSet<(i64, String)>,
    /// The account and region that `catch_up_next_tenant` visited last in its round-robin.
    pub(crate) last_caught_up: Option<Caller>,
}

/// A table to be added.
pub(crate) struct NewTable {
    pub name: String,
    /// The unique number from which its id and delays are derived.
    pub serial: u64,
    /// How long it stays CREATING.
    pub creation_us: i64,
    /// Its source, if a restore creates it.
    pub restored: Option<RestoreOrigin>,
    pub definition: Definition,
    /// The item store. Its indexes are added from `definition`.
    pub store: Store,
    pub tags: Tags,
}

/// The time and the caller of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call<'a> {
    pub now_us: i64,
    pub caller: &'a Caller,
}

impl Service {
    /// A service without tables.
    pub fn new(settings: Settings) -> Self {
        Self { choices: settings.choices, throttle: Throttle::new(settings.throttling), ..Self::default() }
    }

    /// Selects how buckets are provided. Call this before the first request.
    #[must_use]
    pub fn with_buckets(self, buckets: Buckets) -> Self {
        Self { buckets, ..self }
    }

    /// Caps the history of overwritten and deleted items, regardless of recovery periods. EarliestRestorableDateTime
    /// reflects the cap, and backups are unaffected. Call this before the first request.
    #[must_use]
    pub fn with_history_of_at_most(self, history_us: i64) -> Self {
        let history_us_max = Some(history_us.max(0));
        Self { history_us_max, ..self }
    }

    /// Switches the rate limits off or on again, and returns whether they were off. Code that wraps the service uses
    /// this for requests of its own, which must not count against its clients.
    pub fn suspend_rate_limits(&mut self, is_suspended: bool) -> bool {
        std::mem::replace(&mut self.throttle.is_suspended, is_suspended)
    }

    /// Runs a request at `now_us`, in microseconds since the Unix epoch. If time goes backwards, the latest time seen
    /// is used.
    ///
    /// # Errors
    /// The error that DynamoDB would return. See [`lookback_protocol::error`].
    pub fn apply(&mut self, now_us: i64, caller: &Caller, request: Request) -> Result<Response, ServiceError> {
        let call = self.begin_call(now_us, caller, request.operation().name())?;
        if self.has_table_denials {
            let mut body = Vec::new();
            request.to_json(&mut body);
            authorize(self, &call, request.operation().name(), &body)?;
        }
        op::dispatch(self, &call, request)
    }

    /// Runs the steps that precede every operation: advances time, does the work that has come due, and applies the
    /// rate limit. With [`Buckets::Absent`] it first rejects export and import operations.
    pub(crate) fn begin_call<'a>(
        &mut self,
        now_us: i64,
        caller: &'a Caller,
        operation: &'static str,
    ) -> Result<Call<'a>, ServiceError> {
        if self.buckets == Buckets::Absent && Operation::from_name(operation).is_some_and(needs_buckets) {
            return Err(op::unknown_operation(format!(
                "{operation} needs S3, which this service was started without: use `lookback serve`"
            )));
        }
        let now_us = self.advance_to(now_us);
        self.storage.before_request(now_us, self.defers_restores);
        self.apply_due_changes(caller);
        self.catch_up_next_tenant();
        self.complete_exports_without_host();
        self.complete_imports_without_host();
        self.throttle.try_acquire(now_us, caller, operation)?;
        Ok(Call { now_us, caller })
    }

    /// Applies the observed rate limit to a request that the API model rejects. DynamoDB throttles before it validates
    /// (AWS record 21.39 in `corpus/records`).
    pub(crate) fn throttle_invalid_request(
        &mut self,
        call: &Call<'_>,
        operation: &'static str,
    ) -> Result<(), ServiceError> {
        if self.throttling() != Throttling::Observed {
            return Ok(());
        }
        let now_us = self.advance_to(call.now_us);
        self.throttle.try_acquire(now_us, call.caller, operation)
    }

    /// Advances the clock, never backwards, and returns the current time. It stops at each event of AWS Backup on the
    /// way.
    pub(crate) fn advance_to(&mut self, now_us: i64) -> i64 {
        let now_us = self.now_us.max(now_us);
        while let Some(event) = self.aws_backup.pop_due_event(now_us) {
            self.now_us = self.now_us.max(event.due_us);
            event.run(self);
        }
        self.now_us = now_us;
        now_us
    }

    /// Does one short step of background work: copying restored items, backfilling indexes or freeing deleted tables.
    /// Returns whether more remains. Calling it is optional, and only reduces the latency of later requests.
    pub fn work_ahead(&mut self) -> bool {
        self.storage.background_step()
    }

    /// The time at which a request at `now_us` would run, since time never goes backwards.
    pub fn latest_us(&self, now_us: i64) -> i64 {
        self.now_us.max(now_us)
    }

    /// Whether the embedding program has export files to write or import files to read at `now_us`.
    pub fn files_due(&self, now_us: i64) -> bool {
        let now_us = self.latest_us(now_us);
        let earliest_transfers =
            [self.exports_running.first(), self.exports_paused.first(), self.imports_waiting.first()];
        let has_due_transfer = earliest_transfers.into_iter().flatten().any(|(due_us, _)| *due_us <= now_us);
        (has_due_transfer || !self.exports_awaiting_start_marker.is_empty()) && self.buckets == Buckets::Served
    }

    /// The first instant after `now_us` at which some status changes by itself; `None` when nothing is pending.
    pub fn next_due(&self, now_us: i64) -> Option<i64> {
        self.status_changes_us.range(now_us.saturating_add(1)..).next().copied()
    }

    /// How many entries the current page may have, if the request allows `limit`.
    pub(crate) fn page_size(&self, limit: usize) -> usize {
        if self.answers_in_part { 1 } else { limit }
    }

    /// Like [`Self::page_size`], for the limit in a request, which is `default` if it is absent.
    pub(crate) fn page_limit(&self, limit: Option<i32>, default: usize) -> usize {
        let limit = limit.and_then(|limit| usize::try_from(limit).ok());
        self.page_size(limit.unwrap_or(default))
    }

    /// Why the export or import that is being accepted is going to fail, if it is to be carried out only in part.
    pub(crate) fn forced_failure(&self) -> Option<Failure> {
        self.answers_in_part.then(Failure::access_denied)
    }

    /// Which rates and quotas are enforced.
    pub(crate) fn throttling(&self) -> Throttling {
        self.throttle.throttling()
    }

    /// Registers the time of a future status change for [`Self::next_due`].
    pub(crate) fn schedule_status_change(&mut self, due_us: i64) {
        self.status_changes_us.insert(due_us);
    }

    /// Adds a table in the CREATING state. Returns its description and the time at which it becomes ACTIVE.
    pub(crate) fn add_table(&mut self, call: &Call<'_>, table: NewTable) -> (TableDescription, i64) {
        let NewTable { name, serial, creation_us, restored, definition, mut store, tags } = table;
        if let Some(encryption) = &definition.encryption {
            self.note_key(call.caller, &encryption.key_arn);
        }
        store.set_refresh_schedule(self.choices.statistics_refresh(serial));
        for index in definition.indexes() {
            let mut index_store = definition.index_store(index);
            if definition.is_global(&index.name) {
                index_store = index_store.with_lag(self.choices.global_index_lag(serial));
            }
            store.add_index(index_store);
        }
        let active_us = call.now_us + creation_us;
        // DescribeTable may miss a CREATING table, but never a writable one.
        let visible_us = match restored {
            None => active_us.min(call.now_us + self.choices.table_visibility_us(serial)),
            Some(_) => call.now_us,
        };
        let backups_ready_us = active_us + self.choices.backups_ready_delay_us(serial);
        let table = Table::new(TableInit {
            id: table_id(self.choices.seed, serial),
            arn: table_arn(call.caller, &name),
            created_us: call.now_us,
            visible_us,
            active_us,
            backups_ready_us,
            restored,
            definition,
            store: self.storage.add(store),
            tags,
            name,
            reports_throughput_mode: self.choices.reports_undocumented_members(),
        });
        self.schedule_status_change(visible_us);
        self.schedule_status_change(active_us);
        self.schedule_status_change(backups_ready_us);
        let description = table.describe(call.now_us, &|_| ItemTotals::default());
        self.tenant(call.caller).tables.insert(table.name.clone(), table);
        (description, active_us)
    }

    /// The resources of the caller's account and region. The entry is created on first use.
    pub(crate) fn tenant(&mut self, caller: &Caller) -> &mut Tenant {
        self.tenant_and_storage(caller).0
    }

    /// Like [`Self::tenant`], but also borrows the item storage.
    pub(crate) fn tenant_and_storage(&mut self, caller: &Caller) -> (&mut Tenant, &mut Storage) {
        (self.tenants.entry(caller.clone()).or_default(), &mut self.storage)
    }

    /// Allocates the next position (time and sequence number) in the service-wide order of commits.
    pub(crate) fn allocate_commit_position(&mut self) -> Position {
        let position = self.commit_position();
        self.sequence += 1;
        position
    }

    /// Makes a store's items at a recent instant readable, and returns the position that they precede.
    pub(crate) fn recall_items_at(&mut self, store: StoreId, instant_us: i64) -> Position {
        let mut next = self.commit_position();
        let position = self.storage.repeat_writes_after(store, instant_us, &mut next);
        self.sequence = next.sequence;
        position
    }

    /// The position that a commit would get now. All commits so far precede it.
    pub(crate) fn commit_position(&self) -> Position {
        Position { instant_us: self.now_us, sequence: self.sequence }
    }

    /// Allocates a unique serial number, from which the ids and delays of a table, backup or change are derived.
    pub(crate) fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }
}

/// Reports an inconsistency in the model as InternalServerError.
pub(crate) fn internal_error() -> ServiceError {
    ServiceError::new(ErrorCode::InternalServerError, "Internal server error")
}
