//! Describes a contradiction about one item.

use super::wrong_read::{Anomaly, Read, WrongRead};
use super::{Candidate, Core, fact, format_duration, format_time, is_read, item_name, value_name};
use crate::judge::ReadInterval;
use crate::register::{ABSENT, Changes as _, Effect, Op, UNBOUNDED_US, ValueId};
use crate::trace::{ItemChanges, OpSource, Trace, TracedItem};
use crate::verdict::{Fact, Role, Witness};

/// Builds the witness from a core: a reduced set of operations that contradict each other.
pub(crate) fn build_witness(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    core: &Core,
) -> Witness {
    let ops = trace.ops_of(item);
    let candidates = core.candidates.iter();
    let mut facts: Vec<Fact> = candidates
        .filter_map(|candidate| {
            let traced = ops.get(candidate.op_index)?;
            let mut fact = fact(trace, read_intervals, item, traced);
            fact.allowed_us = vec![(candidate.op.lo_us, candidate.op.hi_us)];
            Some(fact)
        })
        .collect();
    facts.sort_by_key(|fact| fact.shown_us);
    let Some(main_read) = main_read(trace, read_intervals, item, &core.candidates) else {
        let name = item_name(trace, item);
        let summary = summary_without_a_value(trace, read_intervals, item, core, &name);
        return Witness::amid_faults(trace, summary, facts);
    };
    let (anomaly, mut summary) = diagnose(trace, read_intervals, item, core, &main_read);
    let alteration = super::altered::describe_alteration(trace, item, main_read.value);
    if let Some(alteration) = &alteration {
        summary = format!("{summary} {alteration}");
    }
    let read = Read { source: main_read.source, op: main_read.op, value: main_read.value, at_us: main_read.from_us };
    Witness {
        wrong_read: Some(Box::new(WrongRead::new(trace, item, &read, anomaly, alteration))),
        ..Witness::amid_faults(trace, summary, facts)
    }
}

/// Describes one event of a witness in a sentence.
pub(super) fn describe_fact(fact: &Fact) -> String {
    let (from_us, to_us) = fact.shown_us;
    let item = fact.item.as_deref().unwrap_or("an item");
    let (actor, label) = (&fact.lane, &fact.what);
    match (fact.role, fact.allowed_us.first()) {
        (Role::ArtefactRead, Some((first_us, last_us))) => format!(
            "{actor} {label} for {item}, which it read between {} and {}.",
            format_time(*first_us),
            format_time(*last_us)
        ),
        (Role::UncertainWrite, _) => format!(
            "{actor}: {label} of {item} was sent at {}, and may have taken effect or not.",
            format_time(from_us)
        ),
        (Role::Read, _) => {
            format!("{actor}: {label} for {item}, between {} and {}.", format_time(from_us), format_time(to_us))
        }
        _ if to_us == UNBOUNDED_US => format!(
            "{actor}: {label} of {item} was sent at {}, was never answered, and took effect, as reads show.",
            format_time(from_us)
        ),
        _ => format!(
            "{actor}: {label} of {item} was sent at {} and was acknowledged at {}.",
            format_time(from_us),
            format_time(to_us)
        ),
    }
}

/// The read on which the summary centres.
struct MainRead<'a> {
    source: OpSource,
    /// The name of the call, backup, restore or export that made the read.
    reader: String,
    /// A short form of `reader`.
    short_reader: String,
    op: &'a Op,
    value: ValueId,
    /// The time up to which the age of earlier events is measured: the read's start, or the time that its backup,
    /// restore or export represents.
    from_us: i64,
    /// How the summary refers to `from_us`.
    from_label: &'static str,
    /// The time from which the delay of later events is measured: the read's end, or the same represented time.
    to_us: i64,
    /// How the summary refers to `to_us`.
    to_label: &'static str,
}

/// Why the read is wrong, and the summary: one sentence on that, followed by the item, times and values.
fn diagnose(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    core: &Core,
    main_read: &MainRead<'_>,
) -> (Anomaly, String) {
    let name = item_name(trace, item);
    let candidates = &*core.candidates;
    let count = candidates.len();
    let value = value_name(trace, item, main_read.value);
    let (reader, short_reader) = (&main_read.reader, &main_read.short_reader);
    let ops = trace.ops_of(item);
    let may_have_been_written = main_read.value == item.initial
        || ops.iter().any(|traced| match traced.op.effect {
            Effect::Writes(written) => written == main_read.value,
            Effect::Changes(_) => true,
            Effect::Sees(_) => false,
        });
    if !may_have_been_written {
        let summary = format!(
            "What {short_reader} shows was never written. {reader} shows {value} for {name}, which no client ever wrote."
        );
        return (Anomaly::Unwritten, summary);
    }
    if let Some(total_ops) = core.truncated_from {
        let others = candidates.iter().filter(|it| it.op != *main_read.op);
        let contrast = describe_adjacent_op(trace, read_intervals, item, main_read.op, others);
        let contrast = contrast.map_or_else(String::new, |neighbour| format!(", though {neighbour}"));
        let summary = format!(
            "No order of the operations explains what {short_reader} shows. {reader} shows {value} for {name}{contrast}. No order \
             of its {total_ops} operations explains that; the {count} nearest are below."
        );
        return (Anomaly::Unordered, summary);
    }
    // A core that is not proven minimal may contain irrelevant operations, so blaming one of them would be a guess.
    if !core.irreducible {
        let summary = format!(
            "No order of the operations explains what {short_reader} shows. {reader} shows {value} for {name}, and the {count} \
             operations below fit into no order."
        );
        return (Anomaly::Unordered, summary);
    }
    if count == 1 {
        let summary = format!(
            "No write explains what {short_reader} shows. {reader} shows {value} for {name}, which no write explains."
        );
        return (Anomaly::Unwritten, summary);
    }
    let changes = ItemChanges::new(trace, item);
    let value_written_by = |op: &Op| match op.effect {
        Effect::Writes(written) => Some(written),
        Effect::Changes(change) => changes.writes(change),
        Effect::Sees(_) => None,
    };
    let writes = candidates.iter().filter(|candidate| !is_read(&changes, &candidate.op));
    let later_write = writes.clone().map(|candidate| &candidate.op).find(|op| {
        op.lo_us > main_read.op.hi_us && value_written_by(op).is_none_or(|written| written == main_read.value)
    });
    if let Some(write) = later_write.filter(|_| main_read.value != ABSENT) {
        let summary = format!(
            "What {short_reader} shows was written only later. {reader} shows {value} for {name}, which was written only at {}, \
             {} after {}.",
            format_time(write.lo_us),
            format_duration(write.lo_us.saturating_sub(main_read.to_us)),
            main_read.to_label
        );
        return (Anomaly::FutureWrite { delay_us: write.lo_us.saturating_sub(main_read.to_us) }, summary);
    }
    let observation = if main_read.value == ABSENT { "shows no item".to_owned() } else { format!("shows {value}") };
    // The core is minimal, so a later read in it is what contradicts the main read.
    let later_reads = candidates.iter().filter_map(|candidate| match candidate.op.effect {
        Effect::Sees(value) if value != main_read.value && candidate.op.lo_us > main_read.op.hi_us => {
            Some((candidate, value, ops.get(candidate.op_index)?.source))
        }
        _ => None,
    });
    if let Some((read, value, source)) = later_reads.min_by_key(|(read, ..)| read.op.lo_us) {
        let other_value = match value {
            ABSENT => "no item".to_owned(),
            value => value_name(trace, item, value),
        };
        let summary = format!(
            "What {short_reader} shows was not there yet for a later read. {name}: {reader} {observation}, and {} still showed {other_value}, {} after {}.",
            super::call_name(trace, source),
            format_duration(read.op.lo_us.saturating_sub(main_read.to_us)),
            main_read.to_label
        );
        return (Anomaly::NewerThanLaterRead { item: trace.values.text(value).map(str::to_owned) }, summary);
    }
    let lost: Vec<&Candidate> = writes
        .filter(|candidate| {
            candidate.op.hi_us < main_read.op.lo_us && value_written_by(&candidate.op) != Some(main_read.value)
        })
        .collect();
    if let Some(last) = lost.iter().max_by_key(|candidate| candidate.op.hi_us) {
        let lost_write_label = match value_written_by(&last.op) {
            Some(ABSENT) => "the deletion".to_owned(),
            Some(written) => value_name(trace, item, written),
            None => match ops.get(last.op_index) {
                Some(traced) => fact(trace, read_intervals, item, traced).what,
                None => "a write".to_owned(),
            },
        };
        let is_answered = |candidate: &Candidate| {
            let traced = ops.get(candidate.op_index);
            traced.is_some_and(|it| fact(trace, read_intervals, item, it).shown_us.1 < UNBOUNDED_US)
        };
        if !lost.iter().all(|it| is_answered(it)) {
            let summary = format!(
                "A write that took effect is missing from {short_reader}. {name}: {lost_write_label} had taken effect by {}, as \
                 responses show, and is missing: {reader} {observation}.",
                format_time(last.op.hi_us)
            );
            return (Anomaly::MissedWrite, summary);
        }
        let acknowledged_when = format!(
            "at {}, {} before {}",
            format_time(last.op.hi_us),
            format_duration(main_read.from_us.saturating_sub(last.op.hi_us)),
            main_read.from_label
        );
        // With several updates that depend on the previous value, it is unknown which one was lost.
        let summary = match lost.iter().all(|it| value_written_by(&it.op).is_none()) && lost.len() > 1 {
            true => format!(
                "An acknowledged update is missing from {short_reader}. {name}: {} updates were acknowledged, the last one ({lost_write_label}) {acknowledged_when}, and at least one is missing: \
                 {reader} {observation}.",
                lost.len()
            ),
            false => {
                let lost = match value_written_by(&last.op) {
                    Some(ABSENT) => "deletion",
                    _ => "write",
                };
                format!(
                    "An acknowledged {lost} is missing from {short_reader}. {name}: {lost_write_label} was acknowledged {acknowledged_when}, and is \
                     missing: {reader} {observation}."
                )
            }
        };
        return (Anomaly::MissedWrite, summary);
    }
    if let Some(deletion) = later_write.filter(|op| value_written_by(op).is_some()) {
        let summary = format!(
            "An item is missing from {short_reader}. {reader} shows no item for {name}, which was deleted only at {}, {} \
             after {}.",
            format_time(deletion.lo_us),
            format_duration(deletion.lo_us.saturating_sub(main_read.to_us)),
            main_read.to_label
        );
        return (Anomaly::FutureWrite { delay_us: deletion.lo_us.saturating_sub(main_read.to_us) }, summary);
    }
    // An earlier read returned another value, or no item.
    let earlier_reads = candidates.iter().filter_map(|candidate| match candidate.op.effect {
        Effect::Sees(value) if value != main_read.value && candidate.op.hi_us < main_read.op.lo_us => {
            Some((candidate, value, ops.get(candidate.op_index)?.source))
        }
        _ => None,
    });
    if let Some((read, value, source)) = earlier_reads.max_by_key(|(read, ..)| read.op.hi_us) {
        let other_value = match value {
            ABSENT => "no item".to_owned(),
            value => value_name(trace, item, value),
        };
        let summary = format!(
            "What {short_reader} shows is older than what was read before. {name}: {} had shown {other_value}, {} before {}, and {reader} {observation}.",
            super::call_name(trace, source),
            format_duration(main_read.from_us.saturating_sub(read.op.hi_us)),
            main_read.from_label
        );
        return (Anomaly::OlderThanEarlierRead { item: trace.values.text(value).map(str::to_owned) }, summary);
    }
    let others = candidates.iter().filter(|it| it.op != *main_read.op);
    let summary = match describe_adjacent_op(trace, read_intervals, item, main_read.op, others) {
        Some(neighbour) => format!(
            "No order of the operations explains what {short_reader} shows. {reader} {observation} for {name}, though {neighbour}."
        ),
        None => format!(
            "No order of the operations explains what {short_reader} shows. {reader} {observation} for {name}, and the {count} \
             operations below fit into no order."
        ),
    };
    (Anomaly::Unordered, summary)
}

/// The summary when the core has no plain read of the whole item, so that the contradiction lies in other responses:
/// the outcomes of conditions, `ReturnValues`, projections or index entries.
fn summary_without_a_value(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    core: &Core,
    name: &str,
) -> String {
    let count = core.candidates.len();
    if let Some(total_ops) = core.truncated_from {
        return format!(
            "The answers contradict each other. No order of the {total_ops} operations on {name} explains their answers; {count} of them are below."
        );
    }
    let changes = ItemChanges::new(trace, item);
    let ops = trace.ops_of(item);
    let ops_with_observed_outcome = core.candidates.iter().filter_map(|candidate| {
        let Effect::Changes(change) = candidate.op.effect else {
            return None;
        };
        Some((candidate, change, ops.get(candidate.op_index)?))
    });
    let last =
        ops_with_observed_outcome.max_by_key(|(candidate, change, _)| (changes.is_read(*change), candidate.op.hi_us));
    match last.filter(|_| core.irreducible) {
        Some((candidate, change, traced)) => {
            let call = super::call_name(trace, traced.source);
            let description = changes.describe(change, &|value| value_name(trace, item, value));
            if count == 1 {
                return format!(
                    "No write explains an answer. {call}: {description} for {name}, which no write explains."
                );
            }
            let others = core.candidates.iter().filter(|it| it.op_index != candidate.op_index);
            match describe_adjacent_op(trace, read_intervals, item, &candidate.op, others) {
                Some(neighbour) => {
                    format!("The answers contradict each other. {call}: {description} for {name}, though {neighbour}.")
                }
                None => format!(
                    "The answers contradict each other. {call}: {description} for {name}, and the {count} \
                     operations below fit into no order."
                ),
            }
        }
        None => format!("The answers contradict each other. {count} operations on {name} fit into no order."),
    }
}

/// Describes the last operation that ended before `op`, or else the first that began after it.
fn describe_adjacent_op<'s>(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    op: &Op,
    others: impl Iterator<Item = &'s Candidate> + Clone,
) -> Option<String> {
    let describe = |candidate: &Candidate| {
        let traced = trace.ops_of(item).get(candidate.op_index)?;
        let fact = fact(trace, read_intervals, item, traced);
        Some(format!("{}: {}", fact.lane, fact.what))
    };
    let before = others.clone().filter(|it| it.op.hi_us < op.lo_us);
    if let Some(last) = before.max_by_key(|it| it.op.hi_us) {
        let gap = format_duration(op.lo_us.saturating_sub(last.op.hi_us));
        return Some(format!("{} was over {gap} before it was asked for", describe(last)?));
    }
    let after = others.filter(|it| it.op.lo_us > op.hi_us);
    let first = after.min_by_key(|it| it.op.lo_us)?;
    let gap = format_duration(first.op.lo_us.saturating_sub(op.hi_us));
    Some(format!("{} was sent only {gap} after it was answered", describe(first)?))
}

/// Chooses the read for the summary, preferring backups, restores and exports to ordinary reads, and later reads to
/// earlier ones.
fn main_read<'a>(
    trace: &Trace,
    read_intervals: &[Option<ReadInterval<'_>>],
    item: &TracedItem,
    core: &'a [Candidate],
) -> Option<MainRead<'a>> {
    let ops = trace.ops_of(item);
    let reads = core.iter().filter_map(|candidate| {
        let Effect::Sees(value) = candidate.op.effect else {
            return None;
        };
        Some((candidate, value, ops.get(candidate.op_index)?.source))
    });
    let (candidate, value, source) = reads.max_by_key(|(candidate, _, source)| match source {
        OpSource::Artefact(_) => (1, candidate.op.hi_us),
        OpSource::Call(_) => (0, candidate.op.hi_us),
    })?;
    let reader = super::call_name(trace, source);
    let short_reader = match source {
        OpSource::Artefact(_) => reader.clone(),
        OpSource::Call(_) => "a read".to_owned(),
    };
    let anchor_us = match source {
        OpSource::Artefact(artefact) => read_intervals
            .get(artefact as usize)
            .and_then(Option::as_ref)
            .and_then(|read_interval| read_interval.anchor_us),
        OpSource::Call(_) => None,
    };
    Some(match anchor_us {
        Some(anchor_us) => MainRead {
            source,
            reader,
            short_reader,
            op: &candidate.op,
            value,
            from_us: anchor_us,
            from_label: "its point in time",
            to_us: anchor_us,
            to_label: "its point in time",
        },
        None => MainRead {
            source,
            reader,
            short_reader,
            op: &candidate.op,
            value,
            from_us: candidate.op.lo_us,
            from_label: "it was asked for",
            to_us: candidate.op.hi_us,
            to_label: "it was answered",
        },
    })
}
