//! The content of a picture, independent of the output format. The text and SVG renderers both draw from it.

mod contradiction;

use crate::verdict::{Fact, Role, Rule, Violation};

use super::wording::TimeFormat;
pub(super) use contradiction::Arrow;

/// The limit on drawn markers for faults and clock jumps; further ones are only counted.
const MARKERS_MAX: usize = 16;
/// Times beyond this magnitude denote an open end.
const UNBOUNDED_THRESHOLD_US: i64 = i64::MAX / 2;

/// A time interval. `None` means that it is unbounded on that side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    /// Its beginning.
    pub from_us: Option<i64>,
    /// Its end.
    pub to_us: Option<i64>,
}

impl Span {
    /// All of time.
    pub const ALL: Self = Self { from_us: None, to_us: None };

    /// Converts the interval of a fact; its ends may be in either order.
    pub fn of((a, b): (i64, i64)) -> Self {
        let if_bounded = |us: i64| (-UNBOUNDED_THRESHOLD_US..=UNBOUNDED_THRESHOLD_US).contains(&us).then_some(us);
        Self { from_us: if_bounded(a.min(b)), to_us: if_bounded(a.max(b)) }
    }

    /// The start, or `i64::MIN` if it is open.
    pub fn low(self) -> i64 {
        self.from_us.unwrap_or(i64::MIN)
    }

    /// The end, or `i64::MAX` if it is open.
    pub fn high(self) -> i64 {
        self.to_us.unwrap_or(i64::MAX)
    }

    /// The smallest interval that contains all `spans`; `None` if there are none.
    pub fn hull(spans: impl IntoIterator<Item = Self>) -> Option<Self> {
        let join = |hull: Self, span: Self| Self {
            from_us: hull.from_us.zip(span.from_us).map(|(hull, span)| hull.min(span)),
            to_us: hull.to_us.zip(span.to_us).map(|(hull, span)| hull.max(span)),
        };
        spans.into_iter().reduce(join)
    }

    fn contains(self, other: Self) -> bool {
        self.low() <= other.low() && other.high() <= self.high()
    }

    fn intersect(self, other: Self) -> Option<Self> {
        let (low, high) = (self.low().max(other.low()), self.high().min(other.high()));
        (low <= high).then(|| Self::of((low, high)))
    }
}

/// One numbered event of the witness, drawn as a row of the timeline.
#[derive(Clone, Debug)]
pub(super) struct Row<'a> {
    /// Its number in the list of facts, from 1.
    pub number: usize,
    /// The event.
    pub fact: &'a Fact,
    /// The call's interval. A backup, restore or export without a call has its permitted read interval here.
    pub call_span: Span,
    /// The intervals in which the event may have taken effect.
    pub allowed_spans: Vec<Span>,
    /// How to draw the instants at which it can have been read.
    pub instants_style: ReadInstantsStyle,
    /// Whether it is highlighted as part of the contradiction.
    pub is_highlighted: bool,
}

/// How to draw the instants at which a value can have been read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadInstantsStyle {
    /// Not drawn: they are irrelevant to the contradiction.
    Hidden,
    /// Drawn as allowed.
    Allowed,
    /// Drawn as contradicted: none of them explains the value.
    Contradicted,
    /// Drawn as crossed out: no instant explains the value.
    Impossible,
}

/// The horizontal strip with the events of one client, backup, restore or export.
#[derive(Clone, Debug)]
pub(super) struct Lane<'a> {
    pub name: &'a str,
    /// Whether it shows a backup, restore or export rather than a client.
    pub is_artefact: bool,
    /// Its events, one per row.
    pub rows: Vec<Row<'a>>,
    /// The calls that requested the backup, restore or export.
    pub calls: Vec<Span>,
    /// The points in time that the backup, restore or export represents.
    pub nominal_times_us: Vec<i64>,
    /// The interval in which the items of the backup, restore or export may have been read.
    pub permitted_interval: Option<Span>,
}

/// A marker on the timeline for an injected fault or a jump of the clock.
#[derive(Clone, Debug)]
pub(super) struct Marker<'a> {
    /// The label: a letter, or the number of a fact.
    pub name: String,
    /// What happened.
    pub fact: &'a Fact,
    /// When it happened, in microseconds.
    pub at_us: i64,
}

/// Everything there is to draw.
#[derive(Clone, Debug)]
pub(super) struct Scene<'a> {
    /// The horizontal strips of the picture: clients first, then backups, restores and exports.
    pub lanes: Vec<Lane<'a>>,
    /// Faults and moves of the clock, in the order of time.
    pub markers: Vec<Marker<'a>>,
    /// How many markers were omitted.
    pub omitted_marker_count: usize,
    /// The instants common to all reads, if the rule requires one. An empty list means that the rule is violated.
    pub common_instants: Option<Vec<Span>>,
    /// The arrows that show by how much time the events miss their permitted intervals.
    pub arrows: Vec<Arrow>,
    /// The times that need distinct coordinates, ascending.
    pub events_us: Vec<i64>,
    /// How times are formatted.
    pub time_format: TimeFormat,
}

impl<'a> Scene<'a> {
    /// Builds the scene of a violation.
    pub fn of(violation: &'a Violation) -> Self {
        let mut lanes: Vec<Lane<'a>> = Vec::new();
        let mut markers = Vec::new();
        for (number, fact) in (1..).zip(&violation.witness.facts) {
            if is_marker(fact) {
                markers.extend(marker_of(number.to_string(), fact));
                continue;
            }
            let row = Row {
                number,
                fact,
                call_span: Span::of(fact.shown_us),
                allowed_spans: sorted_spans(fact.allowed_us.iter().copied().map(Span::of).collect()),
                instants_style: ReadInstantsStyle::Hidden,
                is_highlighted: false,
            };
            match lanes.iter_mut().find(|lane| lane.name == fact.lane) {
                Some(lane) => lane.rows.push(row),
                None => lanes.push(Lane::of(row)),
            }
        }
        for lane in &mut lanes {
            lane.collect_artefact_times(violation.rule);
        }
        lanes.sort_by_key(|lane| lane.is_artefact);
        let (arrows, common_instants) = match violation.witness.headline() {
            // Its facts belong to several instants, so they need have none in common.
            crate::judge::NO_SINGLE_ORDER => (Vec::new(), None),
            _ => contradiction::highlight(violation.rule, &mut lanes),
        };

        let letters = ('a'..='z').map(String::from).chain(std::iter::repeat(String::from("*")));
        let context_markers: Vec<Marker<'a>> =
            letters.zip(&violation.witness.context).filter_map(|(name, fact)| marker_of(name, fact)).collect();
        let free_slots = MARKERS_MAX.saturating_sub(markers.len());
        let omitted_marker_count = context_markers.len().saturating_sub(free_slots);
        markers.extend(context_markers.into_iter().take(free_slots));
        markers.sort_by_key(|marker| marker.at_us);

        let mut events_us: Vec<i64> = lanes.iter().flat_map(Lane::times).collect();
        events_us.extend(markers.iter().map(|marker| marker.at_us));
        events_us.sort_unstable();
        events_us.dedup();
        let time_format = TimeFormat::of(&events_us);
        Self { lanes, markers, omitted_marker_count, common_instants, arrows, events_us, time_format }
    }

    /// Whether some event is of this kind, such as a read or a write.
    pub fn has_role(&self, role: Role) -> bool {
        self.rows().any(|row| row.fact.role == role)
    }

    /// Whether any row uses this style.
    pub fn uses_style(&self, style: ReadInstantsStyle) -> bool {
        self.rows().any(|row| row.instants_style == style)
    }

    fn rows(&self) -> impl Iterator<Item = &Row<'a>> {
        self.lanes.iter().flat_map(|lane| &lane.rows)
    }

    /// The candidates for axis labels, by priority: the ends of arrows, the times of backups, restores and exports, the
    /// edges of permitted intervals, then all other events.
    pub fn ticks_us(&self) -> Vec<i64> {
        let arrows = self.arrows.iter().flat_map(|arrow| [arrow.to_us, arrow.from_us]);
        let nominal_times = self.lanes.iter().flat_map(|lane| lane.nominal_times_us.iter().copied());
        let edges = self
            .lanes
            .iter()
            .filter_map(|lane| lane.permitted_interval)
            .flat_map(|permitted_interval| [permitted_interval.from_us, permitted_interval.to_us])
            .flatten();
        let mut ticks: Vec<i64> = Vec::new();
        for us in arrows.chain(nominal_times).chain(edges).chain(self.events_us.iter().copied()) {
            if !ticks.contains(&us) {
                ticks.push(us);
            }
        }
        ticks
    }
}

impl<'a> Lane<'a> {
    fn of(row: Row<'a>) -> Self {
        Self {
            name: &row.fact.lane,
            is_artefact: row.fact.role == Role::ArtefactRead,
            rows: vec![row],
            calls: Vec::new(),
            nominal_times_us: Vec::new(),
            permitted_interval: None,
        }
    }

    /// For a backup, restore or export: collects its calls, its nominal times and its permitted read interval.
    fn collect_artefact_times(&mut self, rule: Rule) {
        self.is_artefact = self.rows.iter().any(|row| row.fact.role == Role::ArtefactRead);
        if !self.is_artefact {
            return;
        }
        self.nominal_times_us = self.rows.iter().filter_map(|row| row.fact.anchor_us).collect();
        self.nominal_times_us.retain(|us| (-UNBOUNDED_THRESHOLD_US..=UNBOUNDED_THRESHOLD_US).contains(us));
        self.nominal_times_us.sort_unstable();
        self.nominal_times_us.dedup();
        let allowed = Span::hull(self.rows.iter().flat_map(|row| row.allowed_spans.iter().copied()));
        let call_span = Span::hull(self.rows.iter().map(|row| row.call_span));
        // For a backup, restore or export without a call, the row's interval is the permitted read interval instead.
        let has_no_call = call_span.zip(allowed).is_none_or(|(call_span, allowed)| call_span.contains(allowed));
        // `AnchorInCall` compares the reported time with the call, so its picture has no read interval.
        if rule != Rule::AnchorInCall && has_no_call {
            self.permitted_interval = call_span;
            return;
        }
        for row in &self.rows {
            if !self.calls.contains(&row.call_span) {
                self.calls.push(row.call_span);
            }
        }
        self.permitted_interval = allowed.filter(|_| rule != Rule::AnchorInCall);
    }

    /// All times of the lane.
    fn times(&self) -> impl Iterator<Item = i64> {
        let spans = self.rows.iter().flat_map(|row| {
            // Allowed instants need coordinates only if they are drawn.
            let allowed: &[Span] =
                if row.instants_style == ReadInstantsStyle::Hidden { &[] } else { &row.allowed_spans };
            allowed.iter().chain([&row.call_span])
        });
        spans
            .chain(&self.permitted_interval)
            .flat_map(|span| [span.from_us, span.to_us])
            .flatten()
            .chain(self.nominal_times_us.iter().copied())
    }
}

/// Whether an event is drawn as a marker (a fault or a clock jump) instead of a row.
fn is_marker(fact: &Fact) -> bool {
    matches!(fact.role, Role::Fault | Role::ClockMove)
}

/// The marker of an event; `None` if the event has no finite time.
fn marker_of(name: String, fact: &Fact) -> Option<Marker<'_>> {
    let span = Span::of(fact.shown_us);
    let at_us = span.from_us.or(span.to_us)?;
    Some(Marker { name, fact, at_us })
}

fn sorted_spans(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_by_key(|span| (span.low(), span.high()));
    spans
}
