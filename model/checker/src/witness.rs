//! Builds and describes witnesses.

mod altered;
mod core;
mod summary;
pub(crate) mod wrong_read;

use lookback_protocol::value::Item;

pub(crate) use self::core::{Candidate, Core, Effort, minimise};
pub(crate) use self::summary::build_witness;
use crate::judge::ReadInterval;
use crate::picture::wording::{TimeFormat, duration};
pub(crate) use crate::register::search::is_read;
use crate::register::{Effect, UNBOUNDED_US, ValueId};
use crate::trace::{ItemAction, ItemChanges, OpSource, Trace, TracedArtefact, TracedCall, TracedItem, TracedOp};
use crate::verdict::{Fact, Role, Source, Witness};

/// How many characters of a value a report shows.
const VALUE_CHARS_MAX: usize = 72;

/// Faults within this time of a contradiction are reported as context.
const FAULT_CONTEXT_DISTANCE_US: i64 = 5_000_000;

/// Formats a duration: `3.4 ms`, `61.2 s`, `35 days`.
pub fn format_duration(us: i64) -> String {
    duration(us.unsigned_abs())
}

/// Formats a timestamp of the history: as a time of day if it is a Unix time, else in seconds.
pub(crate) fn format_time(us: i64) -> String {
    TimeFormat::at(us).time(us)
}

/// The name of a client in reports.
pub(crate) fn client_name(client: u32) -> String {
    match client {
        crate::history::POLLING_CLIENT => "the poller".to_owned(),
        _ => format!("client {client}"),
    }
}

/// The name of a backup, restore or export in reports.
pub(crate) fn artefact_name(artefact: &TracedArtefact) -> String {
    let kind = artefact.kind.replace('-', " ");
    match &artefact.name {
        Some(name) => format!("{kind} {name}"),
        None => format!("{kind} {}", artefact.id),
    }
}

/// The name in reports of the call, backup, restore or export that an operation comes from.
pub(crate) fn call_name(trace: &Trace, source: OpSource) -> String {
    match source {
        OpSource::Call(call) => match trace.calls.get(call as usize) {
            Some(call) => {
                format!("{} of {} at {}", call.operation_name(), client_name(call.client), format_time(call.at_us))
            }
            None => "a call".to_owned(),
        },
        OpSource::Artefact(artefact) => match trace.artefacts.get(artefact as usize) {
            Some(artefact) => artefact_name(artefact),
            None => "an artefact".to_owned(),
        },
    }
}

/// The entry of the history that an operation comes from.
pub(crate) fn source_of(trace: &Trace, source: OpSource) -> Source {
    let found = match source {
        OpSource::Call(call) => trace.calls.get(call as usize).map(|it| Source::Call(it.id)),
        OpSource::Artefact(artefact) => {
            let artefact = trace.artefacts.get(artefact as usize);
            artefact.map(|it| Source::Artefact(it.id))
        }
    };
    found.unwrap_or(Source::Other)
}

/// The name of an item in reports: its table and key.
pub(crate) fn item_name(trace: &Trace, item: &TracedItem) -> String {
    let Some(table) = trace.table_of(item) else {
        return format!("{:?}", item.key);
    };
    format!("{} {}", table.name, shortened_in_the_middle(&key_json(trace, item)))
}

/// The key of an item in DynamoDB JSON, or its encoded bytes if no value of the item shows it.
fn key_json(trace: &Trace, item: &TracedItem) -> String {
    let rules = trace.table_of(item).and_then(|table| table.rules.as_ref());
    let key_of_value = |value: ValueId| -> Option<Item> {
        let version = crate::trace::read_text(trace.values.text(value)?)?;
        Some(rules?.key.key_attributes(&version))
    };
    let values = trace.ops_of(item).iter().map(|traced| match traced.op.effect {
        Effect::Sees(value) | Effect::Writes(value) => value,
        Effect::Changes(change) => match trace.changes.get(change as usize).map(|it| it.action) {
            Some(ItemAction::Put(value) | ItemAction::Update(value)) => value,
            _ => crate::register::ABSENT,
        },
    });
    let key = std::iter::once(item.initial).chain(values).find_map(key_of_value);
    match key {
        Some(key) => to_json(&key),
        None => item.key.as_bytes().escape_ascii().to_string(),
    }
}

/// Formats a value of an item for reports: as JSON without the key attributes, truncated if it is long. Absence is
/// formatted as `no item`.
pub(crate) fn value_name(trace: &Trace, item: &TracedItem, value: ValueId) -> String {
    let Some(item_json) = trace.values.text(value) else {
        return "no item".to_owned();
    };
    let rules = trace.table_of(item).and_then(|table| table.rules.as_ref());
    let description = match (crate::trace::read_text(item_json), rules) {
        (Some(value), Some(rules)) => {
            let non_key_attributes: Item = value.into_iter().filter(|(name, _)| !rules.key.contains(name)).collect();
            to_json(&non_key_attributes)
        }
        _ => item_json.to_owned(),
    };
    shortened(&description)
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}...", text.get(..end).unwrap_or_default()),
        None => text.to_owned(),
    }
}

/// Shortens a long key, entry or expression. Long ones often differ only at the end, so that is kept too.
pub(crate) fn shortened_in_the_middle(text: &str) -> String {
    let end_chars = VALUE_CHARS_MAX * 2 / 3;
    match text.chars().count().saturating_sub(2 * end_chars) {
        omitted @ 25.. => {
            let head: String = text.chars().take(end_chars).collect();
            let tail: String = text.chars().skip(end_chars + omitted).collect();
            format!("{head}...({omitted} more)...{tail}")
        }
        _ => text.to_owned(),
    }
}

fn to_json(item: &Item) -> String {
    let mut bytes = Vec::new();
    lookback_protocol::wire::write_item(item, &mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Describes an operation on an item as an event of a witness. `read_intervals` has one entry per backup, restore
/// or export.
pub(crate) fn fact(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    traced: &TracedOp,
) -> Fact {
    let changes = ItemChanges::new(trace, item);
    let is_read_op = is_read(&changes, &traced.op);
    let mut fact = match traced.source {
        OpSource::Artefact(artefact) => {
            let read_interval = read_intervals.get(artefact as usize).and_then(Option::as_ref);
            match trace.artefacts.get(artefact as usize) {
                Some(artefact) => {
                    let allowed_us = read_interval.map_or((0, 0), |read_interval| {
                        let read = read_interval.apply_to(traced.op);
                        (read.lo_us, read.hi_us)
                    });
                    artefact_fact(artefact, allowed_us, read_interval.and_then(|read_interval| read_interval.anchor_us))
                }
                None => Fact::of(Role::ArtefactRead, Source::Other),
            }
        }
        OpSource::Call(call) => match trace.calls.get(call as usize) {
            Some(call) => Fact {
                lane: client_name(call.client),
                shown_us: (call.at_us, call.answered_us),
                allowed_us: vec![(traced.op.lo_us, traced.op.hi_us)],
                ..Fact::of(
                    match (is_read_op, traced.op.must) {
                        (true, _) => Role::Read,
                        (false, true) => Role::Write,
                        (false, false) => Role::UncertainWrite,
                    },
                    Source::Call(call.id),
                )
            },
            None => Fact::of(Role::Read, Source::Other),
        },
    };
    fact.item = Some(item_name(trace, item));
    let operation = match traced.source {
        OpSource::Call(call) => trace.calls.get(call as usize).map(TracedCall::operation_name),
        OpSource::Artefact(_) => None,
    };
    let operation = operation.unwrap_or("it");
    fact.what = match traced.op.effect {
        Effect::Sees(value) => {
            let shows = format!("shows {}", value_name(trace, item, value));
            match traced.source {
                OpSource::Call(_) => format!("{operation} {shows}"),
                OpSource::Artefact(_) => shows,
            }
        }
        Effect::Writes(value) if value == crate::register::ABSENT => format!("{operation} deletes"),
        Effect::Writes(value) => format!("{operation} {}", value_name(trace, item, value)),
        Effect::Changes(change) => {
            let format_value = |value| value_name(trace, item, value);
            format!("{operation} {}", changes.describe(change, &format_value))
        }
    };
    fact.words = summary::describe_fact(&fact);
    fact
}

/// Describes a backup, restore or export as an event of a witness, with its call and permitted read interval.
pub(crate) fn artefact_fact(artefact: &TracedArtefact, allowed_us: (i64, i64), anchor_us: Option<i64>) -> Fact {
    Fact {
        lane: artefact_name(artefact),
        shown_us: artefact.call_us.unwrap_or(allowed_us),
        allowed_us: vec![allowed_us],
        anchor_us,
        ..Fact::of(Role::ArtefactRead, Source::Artefact(artefact.id))
    }
}

impl Witness {
    /// A witness without context.
    pub(crate) fn new(summary: String, facts: Vec<Fact>) -> Self {
        Self { summary, facts, ..Self::default() }
    }

    /// A witness whose context is the faults around its events.
    pub(crate) fn amid_faults(trace: &Trace, summary: String, facts: Vec<Fact>) -> Self {
        Self { summary, context: surrounding_faults(trace, &facts), facts, ..Self::default() }
    }
}

/// The injected faults that are close in time to the given events, and the moves of the clock between them.
fn surrounding_faults(trace: &Trace, facts: &[Fact]) -> Vec<Fact> {
    let calls = facts.iter().map(|fact| fact.shown_us);
    let from_us = calls.clone().map(|(from_us, _)| from_us).min();
    let to_us = calls.map(|(from_us, to_us)| if to_us == UNBOUNDED_US { from_us } else { to_us }).max();
    let (Some(from_us), Some(to_us)) = (from_us, to_us) else {
        return Vec::new();
    };
    let nearby_faults = trace.faults.iter().filter(|fault| {
        fault.at_us >= from_us.saturating_sub(FAULT_CONTEXT_DISTANCE_US)
            && fault.at_us <= to_us.saturating_add(FAULT_CONTEXT_DISTANCE_US)
    });
    let faults = nearby_faults.map(|fault| {
        let note = fault.note.as_deref().unwrap_or_default();
        let source = fault.call.map_or(Source::Other, Source::Call);
        let words = format!("{} {note}", fault.kind);
        Fact::of(Role::Fault, source).at(fault.at_us, &fault.kind, words.trim_end())
    });
    let mut context: Vec<Fact> = faults.chain(clock_moves(trace, from_us, to_us)).collect();
    context.sort_by_key(|fact| fact.shown_us);
    context
}

/// All moves of the clock in a period as one event. A reader needs only to know how much of that time was not real.
fn clock_moves(trace: &Trace, from_us: i64, to_us: i64) -> Option<Fact> {
    let moves = trace.clock_moves.iter();
    let moves = moves.filter(|it| (from_us..to_us).contains(&it.at_us));
    let first_us = moves.clone().next()?.at_us;
    let total_us = moves.fold(0, |sum: i64, it| sum.saturating_add(it.moved_us));
    let words = format!("from here on, the clock was moved by {} in all", format_duration(total_us));
    Some(Fact::of(Role::ClockMove, Source::Other).at(first_us, "clock-moved", &words))
}

impl Fact {
    /// Makes this an instant in the lane of faults.
    fn at(self, at_us: i64, what: &str, words: &str) -> Self {
        Self {
            lane: "faults".to_owned(),
            what: what.to_owned(),
            shown_us: (at_us, at_us),
            words: format!("{}: {words}", format_time(at_us)),
            ..self
        }
    }

    /// Makes this a client's call, with `what` as its operation and outcome. The sentence names the time `told_us`.
    pub(crate) fn by_client(self, client: u32, what: String, interval_us: (i64, i64), told_us: i64) -> Self {
        let lane = client_name(client);
        Self {
            words: format!("{lane}: {what} at {}.", format_time(told_us)),
            lane,
            what,
            shown_us: interval_us,
            allowed_us: vec![interval_us],
            ..self
        }
    }

    /// An event with this role and source, and all other fields empty.
    pub(crate) fn of(role: Role, source: Source) -> Self {
        Self {
            role,
            source,
            lane: String::new(),
            item: None,
            what: String::new(),
            shown_us: (0, 0),
            allowed_us: Vec::new(),
            anchor_us: None,
            words: String::new(),
        }
    }
}
