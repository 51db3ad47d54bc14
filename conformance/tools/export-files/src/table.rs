//! Reads a table or an index with a parallel Scan.

use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use lookback_client::pagination::{Cursors, cursor};
use lookback_client::retry::Backoff;
use lookback_client::{Answer, RawAnswer, Request, Target};
use lookback_command::{CommandError, Shard};
use lookback_formats::laws::KeyNames;
use lookback_formats::verify::JsonItem;
use lookback_protocol::value::Item;
use lookback_protocol::wire::{WireItem, item_from_wire};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::runtime::Handle;

use crate::cancel::Cancel;

/// The prefix of a location that names a live table.
pub const SCHEME: &str = "dynamodb://";
/// The read units per second that one segment is expected to reach.
const SEGMENT_UNITS_PER_S: f64 = 1_000.0;
/// The size of a strongly consistent read unit.
const READ_UNIT_BYTES: f64 = 4096.0;
/// How long a request is repeated while the service fails or throttles it. A table with little capacity needs minutes
/// to recover from reading one page, and hours of reading should outlast an outage.
pub const PATIENCE: Duration = Duration::from_secs(600);

/// A callback for every item of a Scan.
pub type ItemObserver = Arc<dyn Fn(&JsonItem<'_>) + Send + Sync>;

/// A table, and how to read it.
#[derive(Clone)]
#[non_exhaustive]
pub struct TableScan {
    /// The client of the service that has the table.
    pub target: Arc<dyn Target>,
    /// The table's name.
    pub name: String,
    /// The TableId, which distinguishes the table from an earlier one of the same name.
    pub(crate) id: Option<Value>,
    pub(crate) arn: String,
    /// The table's key.
    pub key: KeyNames,
    /// An index to read instead of the table.
    pub index: Option<String>,
    /// How many segments are read at once.
    pub segments: NonZero<u32>,
    /// The limit of read units per second, for all segments together.
    pub units_per_s: Option<f64>,
    /// The table's [`read_capacity`].
    pub read_capacity: Option<u64>,
    /// Called for every item.
    pub observer: Option<ItemObserver>,
    /// How many items have been read, for progress reports.
    pub items_read: Arc<AtomicU64>,
    /// How many items there may be, for progress reports.
    pub items_estimate: Arc<AtomicU64>,
}

/// A Scan response whose items have been visited.
struct Page {
    items: u64,
    last_evaluated_key: Option<Value>,
    consumed_capacity: Option<Value>,
}

impl Page {
    /// Parses a Scan response and passes each item to `visit`. Returns `None` for an invalid response.
    fn read(
        body: &[u8],
        mut visit: impl FnMut(&JsonItem<'_>) -> Result<(), CommandError>,
    ) -> Result<Option<Self>, CommandError> {
        let mut items = 0;
        let members = JsonItem::read_page(str::from_utf8(body).unwrap_or_default(), |item| {
            items += 1;
            visit(item)
        })?;
        Ok(members.map(|mut members| Self {
            items,
            last_evaluated_key: cursor(members.get("LastEvaluatedKey")).cloned(),
            consumed_capacity: members.remove("ConsumedCapacity"),
        }))
    }
}

/// The key attribute names in the KeySchema of a table or index description.
pub fn key_of(description: &Value) -> Option<KeyNames> {
    let name = |role: &str| {
        let mut elements = description.get("KeySchema")?.as_array()?.iter();
        let element = elements.find(|it| it.get("KeyType").is_some_and(|it| it == role))?;
        Some(element.get("AttributeName")?.as_str()?.to_owned())
    };
    Some(KeyNames { hash: name("HASH")?, range: name("RANGE") })
}

/// The read units per second that a table or a global index has: its provisioned capacity, or its maximum on demand.
pub fn read_capacity(description: &Value) -> Option<u64> {
    let pointers = ["/ProvisionedThroughput/ReadCapacityUnits", "/OnDemandThroughput/MaxReadRequestUnits"];
    let units = pointers.map(|it| description.pointer(it).and_then(Value::as_u64));
    units.into_iter().flatten().filter(|it| *it > 0).min()
}

/// The read rate that leaves a table half of its capacity, even if all shards read at once.
pub fn sparing_rate(read_capacity: u64, shard: Shard) -> f64 {
    // The floor keeps the pause after a page within what a clock can express.
    (read_capacity as f64 / 2.0 / shard.count() as f64).max(1e-6)
}

/// Sends an idempotent request, retrying on throttles, server errors and broken connections for up to ten minutes.
/// Unlike `retry::call`, it does not parse a successful response.
///
/// # Errors
/// No response arrived.
pub async fn send(target: &dyn Target, operation: &str, body: &Value) -> Result<RawAnswer, CommandError> {
    send_within(PATIENCE, target, operation, body).await
}

/// Like [`send`], but retries for `patience`. If that is zero, the default retries of a few seconds remain.
pub(crate) async fn send_within(
    patience: Duration,
    target: &dyn Target,
    operation: &str,
    body: &Value,
) -> Result<RawAnswer, CommandError> {
    let backoff = Backoff::default().with_patience(patience);
    let answer = backoff.send(target, &Request::of(operation, body)).await;
    answer.map_err(|error| CommandError(format!("{operation} failed: {error}")))
}

/// Sends a request and returns the body of its successful response. Any other response is an error.
async fn read(
    patience: Duration,
    target: &dyn Target,
    table: &str,
    operation: &str,
    body: &Value,
) -> Result<Vec<u8>, CommandError> {
    let answer = match send_within(patience, target, operation, body).await? {
        raw if raw.status == 200 => return Ok(raw.body),
        raw => Answer::new(raw),
    };
    let advice = match answer.is_server_error() || answer.is_throttle() {
        true => "try again later",
        false => "check its name, the region and the permissions",
    };
    Err(CommandError(format!("{operation} of the table {table} failed ({}); {advice}", answer.outline())))
}

/// The error for an invalid response. It omits the parser's message, which may quote an item.
fn invalid_response(table: &str, description: &str) -> CommandError {
    CommandError(format!(
        "the table {table} returns {description}; `lookback check` shows how the service differs from DynamoDB"
    ))
}

impl TableScan {
    /// Prepares a Scan of the table, and looks up its key attributes with DescribeTable.
    ///
    /// # Errors
    /// The table cannot be described.
    pub async fn open(target: Arc<dyn Target>, name: &str, segments: NonZero<u32>) -> Result<Self, CommandError> {
        // The endpoint may be wrong, so the first request is not repeated for long.
        let request = json!({ "TableName": name });
        let body = read(Duration::ZERO, &*target, name, "DescribeTable", &request).await?;
        let response: Value = serde_json::from_slice(&body).unwrap_or_default();
        let description = response.get("Table").unwrap_or(&Value::Null);
        Self::of(target, name, description, segments)
    }

    /// Like [`Self::open`], for a table whose description is known.
    ///
    /// # Errors
    /// The description has no key schema.
    pub fn of(
        target: Arc<dyn Target>,
        name: &str,
        description: &Value,
        segments: NonZero<u32>,
    ) -> Result<Self, CommandError> {
        let key = key_of(description).ok_or_else(|| invalid_response(name, "no key schema"))?;
        let item_count = description.get("ItemCount").and_then(Value::as_u64);
        Ok(Self {
            target,
            name: name.to_owned(),
            id: description.get("TableId").cloned(),
            arn: description.get("TableArn").and_then(Value::as_str).unwrap_or_default().to_owned(),
            key,
            index: None,
            segments,
            units_per_s: None,
            read_capacity: read_capacity(description),
            observer: None,
            items_read: Arc::default(),
            items_estimate: Arc::new(AtomicU64::new(item_count.unwrap_or(0))),
        })
    }

    /// The text that names this table in [`Options`](crate::Options).
    pub fn location(&self) -> String {
        format!("{SCHEME}{}", self.name)
    }

    /// Reads one item with a strongly consistent GetItem.
    ///
    /// # Errors
    /// The request fails, or the response is invalid.
    pub async fn get(&self, key: &Value) -> Result<Option<Item>, CommandError> {
        #[derive(Deserialize)]
        #[serde(rename_all = "PascalCase")]
        struct Output {
            item: Option<WireItem>,
        }
        let request = json!({ "TableName": self.name, "Key": key, "ConsistentRead": true });
        let body = read(PATIENCE, &*self.target, &self.name, "GetItem", &request).await?;
        let output = serde_json::from_slice::<Output>(&body).ok();
        let item = output.and_then(|output| output.item.map(item_from_wire).transpose().ok());
        item.ok_or_else(|| invalid_response(&self.name, "an invalid item"))
    }

    /// Scans the table only to pass every item to the observer. This blocks.
    ///
    /// # Errors
    /// A request fails, a response is invalid, or the work is cancelled.
    pub fn observe(&self, runtime: &Handle, cancel: &Cancel) -> Result<(), CommandError> {
        self.run(Shard::default(), runtime, cancel, |segment| segment.for_each(|_| Ok(())))
    }

    /// Limits the read units per second, and drops the segments that such a rate cannot keep busy.
    pub fn limit_rate(&mut self, units_per_s: f64) {
        let busy = NonZero::new((units_per_s / SEGMENT_UNITS_PER_S).ceil() as u32);
        self.segments = self.segments.min(busy.unwrap_or(NonZero::<u32>::MIN));
        self.units_per_s = Some(units_per_s);
    }

    /// Calls `read` for each segment of a shard, on a thread of its own.
    pub(crate) fn run(
        &self,
        shard: Shard,
        runtime: &Handle,
        cancel: &Cancel,
        read: impl Fn(Segment<'_>) -> Result<(), CommandError> + Sync,
    ) -> Result<(), CommandError> {
        let total_segments = self.segments.get() * shard.count() as u32;
        let next_read_at = &Mutex::new(Instant::now());
        cancel.in_parallel((0..total_segments).filter(|number| shard.contains(u64::from(*number))), |number| {
            read(Segment { scan: self, number, total_segments, next_read_at, runtime, cancel })
        })
    }
}

/// One segment of a running Scan.
pub(crate) struct Segment<'s> {
    scan: &'s TableScan,
    pub number: u32,
    total_segments: u32,
    /// The earliest time at which the rate limit allows another read. All segments share it.
    next_read_at: &'s Mutex<Instant>,
    runtime: &'s Handle,
    cancel: &'s Cancel,
}

impl Segment<'_> {
    pub fn for_each(
        &self,
        mut visit: impl FnMut(&JsonItem<'_>) -> Result<(), CommandError>,
    ) -> Result<(), CommandError> {
        let (scan, name) = (self.scan, &self.scan.name);
        let (mut cursors, mut cursor) = (Cursors::default(), None);
        // With a rate limit, start with one item per page; `pace` sizes the later pages.
        let mut limit = scan.units_per_s.map(|_| 1);
        loop {
            let request = self.request(cursor, limit);
            let reading = read(PATIENCE, &*scan.target, name, "Scan", &request);
            let body = self.cancel.block_on(self.runtime, reading)??;
            let page = Page::read(&body, |item| {
                scan.observer.iter().for_each(|observer| observer(item));
                visit(item)
            })?;
            let page = page.ok_or_else(|| invalid_response(name, "an invalid Scan page or item"))?;
            scan.items_read.fetch_add(page.items, Ordering::Relaxed);
            let Some(next) = &page.last_evaluated_key else {
                return Ok(());
            };
            cursors.advance(next).map_err(|error| invalid_response(name, &error.to_string()))?;
            if let Some(rate) = scan.units_per_s {
                limit = Some(self.pace(rate, &page, body.len())?);
            }
            cursor = page.last_evaluated_key;
        }
    }

    fn request(&self, cursor: Option<Value>, limit: Option<u32>) -> Value {
        let is_parallel = self.total_segments > 1;
        let members = [
            ("TableName", Some(json!(self.scan.name))),
            ("IndexName", self.scan.index.clone().map(Value::from)),
            ("ConsistentRead", Some(json!(self.scan.index.is_none()))),
            ("Segment", is_parallel.then(|| json!(self.number))),
            ("TotalSegments", is_parallel.then(|| json!(self.total_segments))),
            ("ExclusiveStartKey", cursor),
            ("Limit", limit.map(Value::from)),
            ("ReturnConsumedCapacity", limit.map(|_| json!("TOTAL"))),
        ];
        members.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Sleeps until the capacity that a page consumed fits the rate limit. Returns the Limit for the next page, sized
    /// to use about one second of this segment's share of the rate.
    fn pace(&self, rate: f64, page: &Page, body_bytes: usize) -> Result<u32, CommandError> {
        let reported_units = page.consumed_capacity.as_ref().and_then(|it| it.get("CapacityUnits")?.as_f64());
        let units_by_size = body_bytes as f64 / READ_UNIT_BYTES;
        // Some emulators report one unit for any page, so count at least a quarter of the size-based estimate: JSON is
        // rarely four times as large as its items.
        let units = reported_units.unwrap_or(units_by_size).max(units_by_size / 4.0).clamp(1.0, 1e5);
        let until = {
            let mut until = self.next_read_at.lock().unwrap_or_else(PoisonError::into_inner);
            *until = (*until + Duration::from_secs_f64(units / rate)).max(Instant::now());
            *until
        };
        self.cancel.block_on(self.runtime, async { tokio::time::sleep_until(until.into()).await })?;
        let items = page.items as f64;
        // Even the smallest page costs a unit.
        let page_units = (rate / f64::from(self.scan.segments.get())).max(1.0);
        // The Limit grows by at most a factor of 8 per page.
        Ok((items * (page_units / units_by_size).min(8.0)).max(1.0) as u32)
    }
}
