//! Steps that create, write, change, read and delete tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_checker::trace::TracedIndex;
use lookback_protocol::error::ErrorCode::{
    self, ResourceInUseException, ResourceNotFoundException, ValidationException,
};
use lookback_protocol::time::{DAY_US, MINUTE_US, SECOND_US};
use lookback_protocol::value::Item;
use lookback_protocol::wire::table::TableDescription;
use lookback_protocol::wire::{Operation, Response};
use lookback_traffic::artefact::raw;
use lookback_traffic::dataset::{Activity, Dataset};
use lookback_traffic::recovery::{Change, Id, NewTable, Place};
use serde_json::{Value, json};

use super::backups::PROBE_TABLE_NUMBER;
use super::client::{Client, Goal, Reply, merged, string_at};
use super::coverage::CoveragePoint;
use crate::Guarantee;
use crate::runtime::{now_us, sleep_us};

#[derive(Clone)]
pub(super) struct Table {
    pub name: String,
    pub arn: String,
    /// Generates the program's next writes.
    pub data: Dataset,
    /// Whether point-in-time recovery is enabled.
    pub has_recovery: bool,
    /// The recovery period that was last set.
    pub period_days: Option<u8>,
    /// When recovery, or its period, was last set.
    pub recovery_changed_us: i64,
    pub is_deleted: bool,
    /// When a step last created, wrote to or changed it.
    pub changed_us: i64,
    /// An instant before each batch of writes since recovery was last set.
    pub before_writes_us: Vec<i64>,
    /// What acknowledged calls have switched on or off.
    settings: BTreeMap<Setting, bool>,
    has_changed_index: bool,
    has_ttl: bool,
    has_expiring_items: bool,
}

/// What a step can switch on and off.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Setting {
    Stream,
    TimeToLive,
    Index(&'static str),
}

impl std::fmt::Display for Setting {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Stream => f.write_str("a stream"),
            Self::TimeToLive => f.write_str("time to live"),
            Self::Index(name) => write!(f, "the index {name}"),
        }
    }
}

impl Setting {
    /// Whether a description of the table, or of its time to live, has it.
    fn is_in(self, description: &Value) -> bool {
        match self {
            Self::Stream => description.pointer("/StreamSpecification/StreamEnabled") == Some(&json!(true)),
            Self::TimeToLive => {
                let status = string_at(description, "/TimeToLiveDescription/TimeToLiveStatus");
                matches!(status, Some("ENABLED" | "ENABLING"))
            }
            Self::Index(name) => global_indexes(description).any(|index| string_at(index, "/IndexName") == Some(name)),
        }
    }
}

fn global_indexes(description: &Value) -> impl Iterator<Item = &Value> {
    description.get("GlobalSecondaryIndexes").and_then(Value::as_array).into_iter().flatten()
}

impl Client {
    pub fn table(&self, id: Id) -> Option<Table> {
        self.state().tables.get(&id).cloned()
    }

    /// Saves a table's state. Always returns `Some`, so that a step can return the result.
    pub fn set_table(&self, id: Id, table: Table) -> Option<()> {
        self.state().tables.insert(id, table);
        Some(())
    }

    /// Changes a table's state, which an overlapping step may have changed too.
    fn update_table(&self, id: Id, change: impl FnOnce(&mut Table)) -> Option<()> {
        self.state().tables.get_mut(&id).map(change)
    }

    /// Reserves an unused table name: `table-2` for the second number that is used, or `copy` for a table that is only
    /// read. A suffix, as in `table-2-1`, avoids the names of tables that unanswered calls may have created.
    pub fn reserve_name(&self, number: Id) -> String {
        let state = &mut *self.state();
        let count = state.name_numbers.len();
        let stem = match number {
            PROBE_TABLE_NUMBER => "copy".to_owned(),
            _ => format!("table-{}", state.name_numbers.entry(number).or_insert(count + 1)),
        };
        let suffix = state.first_free_suffixes.entry(number).or_default();
        loop {
            let name = match *suffix {
                0 => stem.clone(),
                suffix => format!("{stem}-{suffix}"),
            };
            *suffix += 1;
            if !state.retired_names.contains(&name) && state.used_names.insert(name.clone()) {
                return name;
            }
        }
    }

    /// Waits until a table and its indexes are ACTIVE, and returns its description.
    pub async fn wait_until_active(&self, name: &str) -> Option<TableDescription> {
        let is_active = |status: &Option<String>| status.as_deref() == Some("ACTIVE");
        let if_active = |reply: Reply| {
            let Ok(Response::DescribeTable(output)) = reply.result else {
                return None;
            };
            output.table.filter(|table| {
                let mut indexes = table.global_secondary_indexes.iter().flatten();
                is_active(&table.table_status) && indexes.all(|it| is_active(&it.index_status))
            })
        };
        self.poll_replies(
            Operation::DescribeTable,
            &json!({ "TableName": name }),
            &[ResourceNotFoundException],
            Goal {
                promise: "a table never becomes ACTIVE",
                expected: "a table that is ACTIVE, with all its indexes,",
                pending: "another status",
            },
            if_active,
        )
        .await
    }

    /// Waits for a table that is being created, restored or imported.
    pub async fn wait_for_new_table(&self, name: String, data: &Dataset) -> Option<Table> {
        let description = self.wait_until_active(&name).await?;
        Some(Table {
            name,
            arn: self.required(description.table_arn, "TableArn")?,
            data: data.clone(),
            has_recovery: false,
            period_days: None,
            recovery_changed_us: 0,
            is_deleted: false,
            changed_us: now_us(),
            before_writes_us: Vec::new(),
            settings: BTreeMap::new(),
            has_changed_index: false,
            has_ttl: false,
            has_expiring_items: false,
        })
    }

    /// Makes a call, and records it and its retries as a single call. A retry that fails with one of
    /// `already_done_errors` shows that an earlier attempt succeeded; a response with the table's `description` is then
    /// recorded in place of the lost one.
    pub async fn call_recorded_once(
        &self,
        operation: Operation,
        input: &Value,
        already_done_errors: &[ErrorCode],
        description: &Value,
    ) -> Option<()> {
        let recorder = &self.driver.context.recorder;
        let id = recorder.call(self.number, &self.request(operation, input)?);
        let result = self.call(operation, input, already_done_errors).await?.result;
        match result {
            Ok(response) => recorder.returned(id, Some(&Ok(response))),
            Err(_) => recorder.succeeded(id, &json!({ "TableDescription": description })),
        }
        Some(())
    }

    pub async fn create_table(&self, target: NewTable, data: &Dataset, has_indexes: bool) -> Option<()> {
        let name_number = target.name;
        let name = self.reserve_name(name_number);
        let input = merged(json!({ "TableName": name }), data.schema().definition(|_| has_indexes));
        self.call_recorded_once(Operation::CreateTable, &input, &[ResourceInUseException], &json!({})).await?;
        self.set_table(target.id, self.wait_for_new_table(name, data).await?)
    }

    /// Deletes a table while other clients write to it. If it had point-in-time recovery, waits for its SYSTEM backup
    /// and saves that under the id `system_backup`.
    pub async fn delete_table(&self, id: Id, system_backup: Option<Id>) -> Option<()> {
        let table = Table { is_deleted: true, ..self.table(id)? };
        let description = json!(self.wait_until_active(&table.name).await?);
        self.write_around_instant(id, now_us() + 2 * SECOND_US);
        sleep_us(2 * SECOND_US).await;
        let input = json!({ "TableName": table.name });
        let began_us = now_us();
        let already_done_errors = [ResourceInUseException, ResourceNotFoundException];
        self.call_recorded_once(Operation::DeleteTable, &input, &already_done_errors, &description).await?;
        self.poll_replies(
            Operation::DescribeTable,
            &input,
            &[ResourceNotFoundException],
            Goal {
                promise: "a deleted table never vanishes",
                expected: "ResourceNotFoundException",
                pending: "the table",
            },
            |reply| reply.result.err(),
        )
        .await?;
        self.count_if_crashed(began_us, CoveragePoint::CrashDuringDeletion);
        self.set_table(id, table.clone());
        // Lets the writers' last calls return. The name is not reused while one of them could reach the new table.
        sleep_us(SECOND_US).await;
        if !self.state().tables_in_use.contains(&table.name) {
            self.state().used_names.remove(&table.name);
        }
        self.state().first_free_suffixes.clear();
        if table.has_recovery {
            let search = self.find_system_backup(id, string_at(&description, "/TableId"));
            let backup = self.test(Guarantee::SystemBackup, search).await?;
            self.state().backups.extend(system_backup.zip(Some(backup)));
        } else {
            // Shows the checker that no SYSTEM backup appears.
            let client = Client::new(&self.driver);
            self.driver.spawn(async move {
                sleep_us(30 * SECOND_US).await;
                client.list_backups(Some(&table.name)).await
            });
        }
        Some(())
    }

    /// Sends the dataset's next batch of writes. The checker derives the items from the responses, so
    /// lost and rejected writes are fine.
    pub async fn write_next_batch(&self, id: Id, activity: Activity) -> Option<()> {
        let table = self.table(id)?;
        let schema = table.data.schema();
        let writes = self.state().contents.next_writes(&table.data, activity);
        let before_us = now_us() / 1_000 * 1_000 - 1_000;
        for write in writes {
            let request = self.request(Operation::from_name(write.operation)?, &write.body(&schema, &table.name))?;
            if self.send_as_sdk(request, &table.name).await.result.is_none() {
                // Otherwise one outage would swallow the rest of the batch, and leave little to compare.
                self.driver.context.injector.until_available().await;
            }
        }
        // Advances the dataset past this batch; the empty set says that no write had an unexpected result.
        self.update_table(id, |table| {
            table.data = table.data.after(activity, [].into());
            table.changed_us = now_us();
            table.before_writes_us.push(before_us);
            table.has_expiring_items |= matches!(activity, Activity::PutExpiring(_));
        })
    }

    /// Creates, writes to and deletes a table of the same name in another place.
    pub async fn twin(&self, id: Id, place: Place) -> Option<()> {
        let table = self.table(id)?;
        for (operation, input) in Place::requests(&table.name, &table.data, table.has_recovery) {
            let request = self.request(Operation::from_name(operation)?, &input)?;
            self.driver.context.injector.until_available().await;
            if let Err(error) = self.call_elsewhere(place, request)? {
                let promise = "a table name is not free in another region or account (TABLE-004)";
                let sides = [&format!("a success of {operation} there"), &error.to_string()];
                return self.fail(promise, &table.name, sides.map(String::as_str));
            }
            // Every change of a table has ended by then.
            sleep_us(MINUTE_US).await;
        }
        Some(())
    }

    /// Compares the indexes of the tables that got one later with their items. No write may be under way.
    pub async fn check_changed_indexes(&self) -> Option<()> {
        sleep_us(MINUTE_US).await;
        let tables = self.state().tables.clone();
        for table in tables.values().filter(|it| it.has_changed_index && !it.is_deleted && !it.has_ttl) {
            self.check_indexes(&table.name, &self.scan(&table.name).await?).await?;
        }
        Some(())
    }

    pub async fn scan(&self, name: &str) -> Option<Vec<Arc<Item>>> {
        self.scan_with(json!({ "TableName": name, "ConsistentRead": true })).await
    }

    /// Records the description of a table for the checker, and compares its indexes with its `items`.
    pub async fn check_indexes(&self, name: &str, items: &[Arc<Item>]) -> Option<()> {
        let input = json!({ "TableName": name });
        self.call_recorded_once(Operation::DescribeTable, &input, &[], &Value::Null).await?;
        let table = self.wait_until_active(name).await?;
        if table.global_secondary_indexes.is_none() && table.local_secondary_indexes.is_none() {
            return Some(());
        }
        let table = json!(table);
        let items: Vec<Item> = items.iter().map(|it| Item::clone(it)).collect();
        let local_indexes = table.get("LocalSecondaryIndexes").and_then(Value::as_array);
        for index in global_indexes(&table).chain(local_indexes.into_iter().flatten()) {
            let input = json!({ "TableName": name, "IndexName": index.get("IndexName") });
            let entries = raw(&self.scan_with(input).await?);
            if let Some(difference) = TracedIndex::difference_of((&table, &items), (index, entries)) {
                let promise = "an index does not match its table (CONSISTENCY-008)";
                let index = string_at(index, "/IndexName").unwrap_or_default();
                let expected = format!("the entries that the {} items of {name} give its index {index}", items.len());
                return self.fail(promise, name, [&expected, &format!("an index that {difference}")]);
            }
        }
        Some(())
    }

    async fn scan_with(&self, input: Value) -> Option<Vec<Arc<Item>>> {
        let pages = self.fetch_all_pages(Operation::Scan, input, ("LastEvaluatedKey", "ExclusiveStartKey")).await?;
        let items = pages.into_iter().filter_map(|page| match page {
            Response::Scan(output) => output.items,
            _ => None,
        });
        Some(items.flatten().map(|item| item.0).collect())
    }

    /// Enables point-in-time recovery with this retention period, or disables it (`None`).
    pub async fn set_recovery(&self, id: Id, period_days: Option<u8>) -> Option<()> {
        let mut table = Table { has_recovery: period_days.is_some(), period_days, ..self.table(id)? };
        let specification =
            json!({ "PointInTimeRecoveryEnabled": table.has_recovery, "RecoveryPeriodInDays": period_days });
        let input = json!({ "TableName": table.name, "PointInTimeRecoverySpecification": specification });
        self.call(Operation::UpdateContinuousBackups, &input, &[]).await?;
        table.recovery_changed_us = now_us();
        table.changed_us = now_us();
        table.before_writes_us.clear();
        self.describe_recovery(&table).await;
        self.set_table(id, table)
    }

    /// Toggles a table's stream, its TTL or one of its global indexes, or provisions its capacity.
    pub async fn toggle_setting(&self, id: Id, change: Change) -> Option<()> {
        let mut table = self.table(id)?;
        let description = json!(self.wait_until_active(&table.name).await?);
        let (operation, request_fields, setting) = match change {
            Change::ToggleStream => {
                let enable = !Setting::Stream.is_in(&description);
                let stream = json!({ "StreamEnabled": enable, "StreamViewType": enable.then_some("KEYS_ONLY") });
                let fields = json!({ "StreamSpecification": stream });
                (Operation::UpdateTable, fields, Some((Setting::Stream, enable)))
            }
            Change::ToggleTimeToLive => {
                table.has_ttl = !table.has_ttl;
                let ttl = json!({ "Enabled": table.has_ttl, "AttributeName": "expires_s" });
                let fields = json!({ "TimeToLiveSpecification": ttl });
                (Operation::UpdateTimeToLive, fields, Some((Setting::TimeToLive, table.has_ttl)))
            }
            Change::ToggleIndex(position) => {
                let name = table.data.schema().indexes.get(position)?.name;
                let create = !Setting::Index(name).is_in(&description);
                let fields = index_update(&table.data, name, create)?;
                (Operation::UpdateTable, fields, Some((Setting::Index(name), create)))
            }
            Change::Provision => (Operation::UpdateTable, Change::provisioning(), None),
            _ => return self.unsupported(&change),
        };
        // A retry after a lost response finds the change already made.
        let already_done_errors =
            [ValidationException, ResourceInUseException, ResourceNotFoundException, ErrorCode::LimitExceededException];
        let reply = self
            .call(operation, &merged(json!({ "TableName": table.name }), request_fields), &already_done_errors)
            .await?;
        self.wait_until_active(&table.name).await?;
        if table.has_ttl && std::mem::take(&mut table.has_expiring_items) {
            // Wait half of the time that deleting expired items may take (TTL-006), so that later steps can overlap
            // with the deletions.
            sleep_us(DAY_US).await;
        }
        self.update_table(id, |it| {
            (it.has_ttl, it.has_expiring_items) = (table.has_ttl, table.has_expiring_items);
            it.has_changed_index |= matches!(change, Change::ToggleIndex(_));
            it.changed_us = now_us();
            match (setting, reply.result.is_ok()) {
                (Some((setting, is_on)), true) => drop(it.settings.insert(setting, is_on)),
                // An earlier attempt may have made the change.
                (Some((setting, _)), false) => drop(it.settings.remove(&setting)),
                (None, _) => {}
            }
        })
    }

    /// Compares the stream, the time to live and the global indexes of a table with the acknowledged changes.
    pub async fn check_settings(&self, table: &Table) -> Option<()> {
        let description = json!(self.wait_until_active(&table.name).await?);
        for (setting, is_on) in &table.settings {
            let is_shown = match setting {
                Setting::TimeToLive => {
                    let input = json!({ "TableName": table.name });
                    let reply = self.call(Operation::DescribeTimeToLive, &input, &[]).await?;
                    setting.is_in(&reply.body()?)
                }
                _ => setting.is_in(&description),
            };
            let side = |is_on| format!("{} {} {setting}", table.name, if is_on { "with" } else { "without" });
            let promise = "an acknowledged change of a table is undone";
            self.ensure(is_shown == *is_on, promise, &table.name, [&side(*is_on), &side(is_shown)])?;
        }
        Some(())
    }
}

/// The members of an UpdateTable request that creates or deletes an index.
fn index_update(data: &Dataset, name: &str, create: bool) -> Option<Value> {
    let schema = data.schema();
    if !create {
        return Some(json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": name } }] }));
    }
    let definition = schema.definition(|index| index.name == name);
    Some(json!({
        "AttributeDefinitions": definition.get("AttributeDefinitions"),
        "GlobalSecondaryIndexUpdates": [{ "Create": definition.get("GlobalSecondaryIndexes")?.get(0) }],
    }))
}
