//! Chooses the *events* of a failure report, the lines that show what led to a failure. `journal::events` collects the
//! [`ReportCalls`], and `Context` asks [`ReportCalls::events`] for the lines about one wrong item.
//!
//! A few writes are all shown. Of many, only those of the wrong item are, and without such an item they are counted. A
//! long series of similar events keeps its first and its last ones.

use std::sync::Arc;

use lookback_client::Request;
use lookback_client::body::{self, ListKind};
use lookback_reporting::failure_report::Event;
use lookback_reporting::failure_report::plain::{self, TableDefinition};
use serde_json::Value;

use super::file::S3File;
use super::keys::{has_key, may_have_key};

/// If the failure is about items, up to this many writes are all shown.
const FEW_WRITES: usize = 5;
/// The same limit for any other failure. A shrunk case has no more writes than this, unless the failure needs them.
const FEW_UNRELATED_WRITES: usize = 2;
/// A batch or a transaction with at most this many entries is shown whole.
const FEW_ENTRIES: usize = 2;
/// A longer series of similar events loses its middle.
const SERIES_MAX: usize = 6;
/// How many events are kept at the end of such a series, beside its first.
const SERIES_END_LENGTH: usize = 3;

/// The calls up to the one that has shown a failure.
pub struct ReportCalls {
    pub earlier: Vec<Earlier>,
    pub last: Last,
    /// The keys that the last call asks for. If the finding names no wrong item, the writes of these keys are shown.
    pub requested_keys: Vec<Value>,
    /// The times that restores and exports ask for, in seconds since the start. A series of writes ends at each of
    /// them, so that abridging never drops the last write before such a time.
    pub recovery_points_s: Vec<u64>,
    /// Whether writes of items can explain the failure.
    pub is_about_items: bool,
}

/// Something that happened before the failing call.
pub enum Earlier {
    /// Anything but a write. It is always shown.
    Call(Event),
    Write(ReportWrite),
}

/// A request that writes items, or the upload of a file that may be imported.
pub struct ReportWrite {
    pub at_s: f64,
    /// Whether the last call depends on its table or its file. An item from elsewhere may still turn up where it should
    /// not.
    pub is_relevant: bool,
    pub written: ReportItem,
}

pub enum ReportItem {
    Request {
        request: Arc<Request>,
        /// Its caller, its fault and its error, each in parentheses and followed by a space.
        remarks: String,
    },
    File(Arc<S3File>),
}

/// The action that has shown the failure.
pub enum Last {
    Call(Event),
    /// The files of an export were read. `lines` is `None` for a generated dataset, whose lines are compared as they
    /// come and are not kept.
    ReadOfExport {
        at_s: f64,
        lines: Option<Arc<S3File>>,
    },
}

/// Which writes a failure report shows. *Relevant* means [`ReportWrite::is_relevant`], and the *keys* are those of the
/// items that the failure report is about.
#[derive(Clone, Copy, PartialEq)]
enum ShownWrites {
    /// All relevant writes, because there are few.
    Relevant,
    /// Only the relevant writes that have one of the keys.
    RelevantOfKeys,
    /// The other writes that have one of the keys. No relevant write has them, so the item has come from another table
    /// or file.
    OthersOfKeys,
    /// Only the number of the relevant writes, because there are many and none has the keys.
    OnlyCounts,
}

/// What consecutive events have in common if they form a series.
#[derive(PartialEq)]
enum Series {
    /// Writes after the same number of recovery points.
    Writes {
        earlier_points: usize,
    },
    Calls {
        operation: String,
    },
}

/// An event before abridging, with the series that it belongs to.
struct Chosen {
    series: Series,
    event: Event,
}

impl ReportCalls {
    fn writes(&self) -> impl Iterator<Item = &ReportWrite> {
        self.earlier.iter().filter_map(|earlier| match earlier {
            Earlier::Write(write) => Some(write),
            Earlier::Call(_) => None,
        })
    }

    /// The size of the requests and files that it keeps alive.
    pub fn size_bytes(&self) -> usize {
        let of_writes = self.writes().map(|write| match &write.written {
            ReportItem::Request { request, .. } => request.body.len(),
            ReportItem::File(file) => file.bytes.len(),
        });
        let of_export = match &self.last {
            Last::ReadOfExport { lines: Some(file), .. } => file.bytes.len(),
            _ => 0,
        };
        of_writes.sum::<usize>() + of_export
    }

    /// The events of the failure report about the item with this key, if there is one.
    pub fn events(&self, wrong_key: Option<&Value>) -> Vec<Event> {
        let keys = wrong_key.map_or(self.requested_keys.as_slice(), std::slice::from_ref);
        let mut events = abridged(&self.earlier_events(self.writes_to_show(keys), keys));
        match &self.last {
            Last::Call(event) => events.push(event.clone()),
            Last::ReadOfExport { at_s, lines: Some(file) } => events.extend(file.download(*at_s, keys)),
            Last::ReadOfExport { at_s, lines: None } => {
                events.push(Event::new(*at_s, "(the export's files are read)", ""));
            }
        }
        events
    }

    fn writes_to_show(&self, keys: &[Value]) -> ShownWrites {
        let (relevant, others): (Vec<&ReportWrite>, Vec<&ReportWrite>) =
            self.writes().partition(|write| write.is_relevant);
        let has_keys = |writes: &[&ReportWrite]| writes.iter().any(|write| !write.events_of_keys(keys).is_empty());
        let few = if self.is_about_items { FEW_WRITES } else { FEW_UNRELATED_WRITES };
        if has_keys(&relevant) {
            return if relevant.len() <= few { ShownWrites::Relevant } else { ShownWrites::RelevantOfKeys };
        }
        if has_keys(&others) {
            ShownWrites::OthersOfKeys
        } else if relevant.len() <= few {
            ShownWrites::Relevant
        } else {
            ShownWrites::OnlyCounts
        }
    }

    /// The events before the last call, not yet abridged.
    fn earlier_events(&self, shown: ShownWrites, keys: &[Value]) -> Vec<Chosen> {
        let mut chosen = Vec::new();
        // The writes since the previous call that will be summed up in one event.
        let mut counted: Vec<&ReportWrite> = Vec::new();
        // A failure report shows either relevant writes or the others, and never both.
        let shows_relevant = shown != ShownWrites::OthersOfKeys;
        for earlier in &self.earlier {
            match earlier {
                Earlier::Write(write) if write.is_relevant != shows_relevant => {}
                Earlier::Write(write) if shown == ShownWrites::OnlyCounts => counted.push(write),
                Earlier::Write(write) => {
                    let mut events = write.events_of_keys(keys);
                    if events.is_empty() && shown == ShownWrites::Relevant {
                        events = write.events();
                    }
                    chosen.extend(self.in_series_of_writes(events));
                }
                Earlier::Call(event) => {
                    chosen.extend(self.in_series_of_writes(summary_of(&counted)));
                    counted.clear();
                    chosen.push(Chosen {
                        series: Series::Calls { operation: event.operation.clone() },
                        event: event.clone(),
                    });
                }
            }
        }
        chosen.extend(self.in_series_of_writes(summary_of(&counted)));
        chosen
    }

    /// Assigns each event of a write to its series, by the number of recovery points before it.
    fn in_series_of_writes(&self, events: Vec<Event>) -> Vec<Chosen> {
        let mut chosen = Vec::new();
        for event in events {
            let points = self.recovery_points_s.iter();
            let earlier_points = points.filter(|point_s| **point_s < event.at_s).count();
            chosen.push(Chosen { series: Series::Writes { earlier_points }, event });
        }
        chosen
    }
}

/// Sums up consecutive writes in one event, such as `(40 writes of items)`. A single write is shown as it is.
fn summary_of(writes: &[&ReportWrite]) -> Vec<Event> {
    let are_files = writes.iter().all(|write| matches!(write.written, ReportItem::File(_)));
    let nouns = if are_files { "files are put into S3" } else { "writes of items" };
    match writes {
        [] => Vec::new(),
        [only] => only.events(),
        [first, ..] => vec![Event::new(first.at_s, &format!("({} {nouns})", writes.len()), "")],
    }
}

/// The events without the middle of each long series.
fn abridged(chosen: &[Chosen]) -> Vec<Event> {
    let mut events = Vec::new();
    for series in chosen.chunk_by(|one, next| one.series == next.series) {
        let mut kept: Vec<Event> = series.iter().map(|it| it.event.clone()).collect();
        if series.len() > SERIES_MAX
            && let Some(first_omitted) = series.get(1)
        {
            let omitted = 1..series.len() - SERIES_END_LENGTH;
            let remark = match &first_omitted.series {
                Series::Writes { .. } => format!("({} more writes)", omitted.len()),
                Series::Calls { operation } => {
                    format!("({} more times {operation})", omitted.len())
                }
            };
            let remark = Event { at_s: first_omitted.event.at_s, operation: remark, details: String::new() };
            kept.splice(omitted, [remark]);
        }
        events.extend(kept);
    }
    events
}

impl ReportWrite {
    fn events(&self) -> Vec<Event> {
        match &self.written {
            ReportItem::File(file) => file.upload(self.at_s),
            ReportItem::Request { request, remarks } => {
                vec![self.event(request, remarks, &request.body.json())]
            }
        }
    }

    /// The events for those entries or lines of this write that have one of the keys. Empty if it has none.
    fn events_of_keys(&self, keys: &[Value]) -> Vec<Event> {
        let (request, remarks) = match &self.written {
            ReportItem::File(_) if keys.is_empty() => return Vec::new(),
            ReportItem::File(file) => return file.uploads_of_keys(self.at_s, keys),
            ReportItem::Request { request, remarks } => (request, remarks),
        };
        if !keys.iter().any(|key| may_have_key(&request.body, key)) {
            return Vec::new();
        }
        let has_any_key = |value: &Value| keys.iter().any(|key| has_key(value, key));
        let mut input = request.body.json();
        if !has_any_key(&input) {
            return Vec::new();
        }
        let remarks = remarks.clone() + &keep_only_entries(&mut input, &has_any_key);
        vec![self.event(request, &remarks, &input)]
    }

    fn event(&self, request: &Request, remarks: &str, input: &Value) -> Event {
        let details = plain::request(input, TableDefinition::Hidden, &|_timestamp| None);
        Event::new(self.at_s, request.operation.name(), &format!("{remarks}{details}"))
    }
}

/// Removes the entries of a long batch or transaction that `is_kept` rejects. Returns a remark such as
/// `(1 of 25 writes shown) `, which is empty if nothing was removed.
fn keep_only_entries(input: &mut Value, is_kept: &dyn Fn(&Value) -> bool) -> String {
    let mut lists = body::entry_lists(input);
    lists.retain(|list| list.kind != ListKind::BatchKeys);
    let count: usize = lists.iter().map(|list| list.entries.len()).sum();
    if count <= FEW_ENTRIES {
        return String::new();
    }
    let pointers: Vec<String> = lists.into_iter().map(|list| list.pointer).collect();
    let mut kept_count = 0;
    for pointer in pointers {
        if let Some(Value::Array(entries)) = input.pointer_mut(&pointer) {
            entries.retain(is_kept);
            kept_count += entries.len();
        }
    }
    // A batch should not name the tables whose writes were all removed.
    if let Some(Value::Object(tables)) = input.get_mut("RequestItems") {
        tables.retain(|_, writes| writes.as_array().is_none_or(|it| !it.is_empty()));
    }
    if kept_count == count {
        return String::new();
    }
    format!("({kept_count} of {count} writes shown) ")
}
