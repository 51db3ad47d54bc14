//! Chooses which facts of a witness to highlight, and which arrows to draw.

use super::{Lane, ReadInstantsStyle, Row, Span};
use crate::picture::wording::duration;
use crate::verdict::{Role, Rule};

/// An arrow that shows by how much time a write or a reported timestamp misses the interval in which it should lie.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::picture) struct Arrow {
    /// In which lane it is drawn, counted from 0.
    pub lane_index: usize,
    /// The number of the row in which it is drawn; `None` for the lane's heading.
    pub row_number: Option<usize>,
    /// Its start: a write, or the time of a backup, restore or export.
    pub from_us: i64,
    /// Its end.
    pub to_us: i64,
    /// Its label, such as `acknowledged 61.2 s before its time`.
    pub label: String,
}

/// Highlights the contradictory facts. Returns the arrows and, if the rule requires a common instant, the instants that
/// all reads allow.
///
/// This only presents the witness. An arrow is drawn only where its meaning is unambiguous.
pub(super) fn highlight(rule: Rule, lanes: &mut [Lane<'_>]) -> (Vec<Arrow>, Option<Vec<Span>>) {
    match rule {
        // The reported time lies outside its call.
        Rule::AnchorInCall => (arrows_to_call(lanes), None),
        // The items of a snapshot, a transaction or an atomic read share no instant.
        Rule::CommonCut | Rule::TransactionInstant | Rule::ReadInstant => (Vec::new(), highlight_reads(lanes)),
        // The reported time is not the requested one.
        Rule::AnchorAsAsked => (Vec::new(), None),
        Rule::ItemOrder | Rule::ControlPlane | Rule::LogPosition | Rule::IndexEntries => {
            for row in reads(lanes).filter(|row| row.fact.role == Role::ArtefactRead) {
                row.is_highlighted = row.allowed_spans.is_empty();
                row.instants_style =
                    if row.is_highlighted { ReadInstantsStyle::Impossible } else { ReadInstantsStyle::Allowed };
            }
            let arrows = if matches!(rule, Rule::ItemOrder | Rule::ControlPlane) {
                arrows_to_read_interval(lanes)
            } else {
                Vec::new()
            };
            (arrows, None)
        }
    }
}

fn reads<'a, 'b>(lanes: &'b mut [Lane<'a>]) -> impl Iterator<Item = &'b mut Row<'a>> {
    let rows = lanes.iter_mut().flat_map(|lane| &mut lane.rows);
    rows.filter(|row| is_read(row))
}

fn is_read(row: &Row<'_>) -> bool {
    matches!(row.fact.role, Role::Read | Role::ArtefactRead)
}

/// Highlights all reads and returns the instants that they have in common.
fn highlight_reads(lanes: &mut [Lane<'_>]) -> Option<Vec<Span>> {
    let mut common_instants: Option<Vec<Span>> = None;
    let mut count = 0;
    for row in reads(lanes) {
        count += 1;
        row.is_highlighted = true;
        row.instants_style =
            if row.allowed_spans.is_empty() { ReadInstantsStyle::Impossible } else { ReadInstantsStyle::Allowed };
        common_instants = Some(match common_instants {
            None => row.allowed_spans.clone(),
            Some(left) => intersect_all(&left, &row.allowed_spans),
        });
    }
    common_instants.filter(|_| count > 1)
}

fn intersect_all(left: &[Span], right: &[Span]) -> Vec<Span> {
    let pairs = left.iter().flat_map(|a| right.iter().map(|b| (*a, *b)));
    pairs.filter_map(|(a, b)| a.intersect(b)).collect()
}

/// For each item with exactly one read, an arrow from the nearest write that lies entirely outside the read's interval.
/// With several reads, no single write explains the contradiction.
fn arrows_to_read_interval(lanes: &mut [Lane<'_>]) -> Vec<Arrow> {
    let mut arrows: Vec<Arrow> = Vec::new();
    let mut highlighted_rows = Vec::new();
    for row in lanes.iter().flat_map(|lane| &lane.rows).filter(|row| is_read(row)) {
        let same_item = || {
            let rows = lanes.iter().enumerate();
            rows.flat_map(|(lane_index, lane)| lane.rows.iter().map(move |row| (lane_index, row)))
                .filter(|(_, other)| other.fact.item == row.fact.item)
        };
        if row.fact.item.is_none() || same_item().filter(|(_, other)| is_read(other)).count() > 1 {
            continue;
        }
        let is_artefact_read = row.fact.role == Role::ArtefactRead;
        let allowed = row.allowed_spans.iter().copied();
        let Some(read_interval) = Span::hull(allowed.chain((!is_artefact_read).then_some(row.call_span))) else {
            continue;
        };
        let found = arrow_from_earlier_write(row, read_interval, same_item())
            .or_else(|| arrow_from_later_write(row, read_interval, same_item()));
        if let Some((arrow, write_row_number)) = found {
            highlighted_rows.extend([row.number, write_row_number]);
            // A second arrow in the same row would cover the first.
            if arrows.iter().all(|other| other.row_number != arrow.row_number) {
                arrows.push(arrow);
            }
        }
    }
    for row in lanes.iter_mut().flat_map(|lane| &mut lane.rows) {
        if highlighted_rows.contains(&row.number) {
            row.is_highlighted = true;
            row.instants_style = if row.instants_style == ReadInstantsStyle::Allowed {
                ReadInstantsStyle::Contradicted
            } else {
                row.instants_style
            };
        }
    }
    arrows
}

/// The time at which an arrow to this read ends, and its name in the label. That is the anchor of a backup, restore or
/// export if it has one, and otherwise `edge_us`, the nearer end of the read's interval.
fn arrow_target(read: &Row<'_>, edge_us: i64) -> (i64, &'static str) {
    match (read.fact.anchor_us, read.fact.role) {
        (Some(anchor_us), Role::ArtefactRead) => (anchor_us, "its time"),
        (_, Role::ArtefactRead) => (edge_us, "its interval"),
        _ => (edge_us, "the read"),
    }
}

/// An arrow from the last write that was acknowledged before the read's interval, and the row number of that write.
fn arrow_from_earlier_write<'a>(
    read: &Row<'_>,
    read_interval: Span,
    writes: impl Iterator<Item = (usize, &'a Row<'a>)>,
) -> Option<(Arrow, usize)> {
    let read_start_us = read_interval.from_us?;
    let (to_us, target_name) = arrow_target(read, read_start_us);
    let acknowledged_before_read_us = |write: &Row<'_>| {
        let end = write.call_span.to_us.filter(|_| write.fact.role == Role::Write);
        end.filter(|end| *end < read_start_us && *end <= to_us)
    };
    let (lane, write, end) = writes
        .filter_map(|(lane, write)| acknowledged_before_read_us(write).map(|end| (lane, write, end)))
        .max_by_key(|(_, _, end)| *end)?;
    let label = format!("acknowledged {} before {target_name}", duration(to_us.abs_diff(end)));
    let arrow = Arrow { lane_index: lane, row_number: Some(write.number), from_us: end, to_us, label };
    Some((arrow, write.number))
}

/// An arrow from the first write that began after the read's interval, and the row number of that write.
fn arrow_from_later_write<'a>(
    read: &Row<'_>,
    read_interval: Span,
    writes: impl Iterator<Item = (usize, &'a Row<'a>)>,
) -> Option<(Arrow, usize)> {
    let read_end_us = read_interval.to_us?;
    let (to_us, target_name) = arrow_target(read, read_end_us);
    let (lane, write, begin) = writes
        .filter(|(_, row)| !is_read(row))
        .filter_map(|(lane, write)| Some((lane, write, write.call_span.from_us?)))
        .filter(|(_, _, begin)| *begin > read_end_us && *begin >= to_us)
        .min_by_key(|(_, _, begin)| *begin)?;
    let label = format!("begun {} after {target_name}", duration(begin.abs_diff(to_us)));
    let arrow = Arrow { lane_index: lane, row_number: Some(write.number), from_us: begin, to_us, label };
    Some((arrow, write.number))
}

/// Arrows from the reported time of a backup, restore or export to the call that should contain it.
fn arrows_to_call(lanes: &mut [Lane<'_>]) -> Vec<Arrow> {
    let mut arrows = Vec::new();
    for (lane_index, lane) in lanes.iter_mut().enumerate().filter(|(_, lane)| lane.is_artefact) {
        let (Some(nominal_us), Some(call)) = (lane.nominal_times_us.first(), lane.calls.first()) else {
            continue;
        };
        let edge = if *nominal_us < call.low() {
            call.from_us.map(|us| (us, "before the call began"))
        } else {
            call.to_us.filter(|us| nominal_us > us).map(|us| (us, "after the call ended"))
        };
        let Some((to_us, relation)) = edge else {
            continue;
        };
        arrows.push(Arrow {
            lane_index,
            row_number: None,
            from_us: *nominal_us,
            to_us,
            label: format!("{} {relation}", duration(to_us.abs_diff(*nominal_us))),
        });
        lane.rows.iter_mut().for_each(|row| row.is_highlighted = true);
    }
    arrows
}
