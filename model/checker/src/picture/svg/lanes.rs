//! Draws the lanes of a witness's timeline. They show the calls, the intervals in which a backup may read, and the
//! contradiction.

use maud::{Html, html};

use super::{
    DESCRIPTION_BASELINE, DESCRIPTION_X, Figure, LABEL_CHAR_WIDTH, LABEL_X, LaneLayout, NOTE_BASELINE, PLOT_LEFT,
    PLOT_RIGHT, Px, ROW_HEIGHT,
};
use crate::picture::plot::MONOSPACE_WIDTH;
use crate::picture::scene::{Arrow, ReadInstantsStyle, Row, Span};
use crate::picture::wording::{escape_hidden, truncate_to_width};
use crate::verdict::Role;

/// With more backups, restores and exports than this, each read interval is shaded only in its own lane.
const FULL_HEIGHT_INTERVALS_MAX: usize = 2;
/// The average width of a character of an arrow's label, which is bold.
const ARROW_CHAR_WIDTH: f64 = 7.2;

// Distances from the top of a lane.
const CLIENT_NAME_Y: f64 = 17.0;
const ARTEFACT_NAME_Y: f64 = 24.0;
const NOMINAL_TIME_Y: f64 = 18.0;
const CALL_Y: f64 = 42.0;

// The room that each note needs.
const INTERVAL_NOTE_WIDTH: f64 = 280.0;
const TIME_NOTE_WIDTH: f64 = 160.0;
const CALL_NOTE_WIDTH: f64 = 52.0;

/// The distance of a note from a bar or an edge, and from the symbol of a nominal time.
const NOTE_GAP: f64 = 8.0;
const TIME_NOTE_GAP: f64 = 11.0;
const BADGE_X: f64 = LABEL_X + 9.0;

impl Figure<'_> {
    /// The background and name of a lane.
    pub(super) fn panel(&self, layout: &LaneLayout<'_>) -> Html {
        let lane = layout.lane;
        let baseline = layout.top + if lane.is_artefact { ARTEFACT_NAME_Y } else { CLIENT_NAME_Y };
        html! {
            (self.plot.panel(layout.top, layout.height))
            (self.plot.lane_label(lane.name, baseline))
        }
    }

    /// Shades the permitted read interval across all lanes, to show which calls lie outside it.
    pub(super) fn shade_read_interval_across_lanes(&self, layout: &LaneLayout<'_>) -> Html {
        let artefact_count = self.lanes.iter().filter(|other| other.lane.is_artefact).count();
        let Some(permitted_interval) =
            layout.lane.permitted_interval.filter(|_| artefact_count <= FULL_HEIGHT_INTERVALS_MAX)
        else {
            return html!();
        };
        let (from, to) = self.plot.ends(permitted_interval);
        let (top, bottom) = (self.lanes.first().map_or(self.plot.top, |first| first.top), self.plot.bottom);
        html! {
            rect class="behind" x=(Px(from)) y=(Px(top)) width=(Px(to - from)) height=(Px(bottom - top)) {}
            @for edge in [permitted_interval.from_us, permitted_interval.to_us].into_iter().flatten() {
                line class="edge" x1=(Px(self.x(edge))) x2=(Px(self.x(edge))) y1=(Px(top)) y2=(Px(bottom)) {}
            }
        }
    }

    /// Shades the permitted read interval of a backup, restore or export in its own lane.
    pub(super) fn shade_read_interval(&self, layout: &LaneLayout<'_>) -> Html {
        html! {
            @if let Some(permitted_interval) = layout.lane.permitted_interval {
                @let (from, to) = self.plot.ends(permitted_interval);
                rect class="band" x=(Px(from)) y=(Px(layout.top)) width=(Px(to - from))
                    height=(Px(layout.height)) {}
            }
        }
    }

    /// Draws the times that a backup, restore or export represents, the label of its read interval, and its calls.
    pub(super) fn draw_nominal_times(&self, layout: &LaneLayout<'_>) -> Html {
        let lane = layout.lane;
        let y = layout.top + NOMINAL_TIME_Y;
        let bottom = layout.bottom();
        let top = self.lanes.first().map_or(self.plot.top, |first| first.top);
        html! {
            @for nominal_us in &lane.nominal_times_us {
                @let x = self.x(*nominal_us);
                line class="anchor" x1=(Px(x)) x2=(Px(x)) y1=(Px(layout.top)) y2=(Px(bottom)) {}
                line class="anchor-behind" x1=(Px(x)) x2=(Px(x)) y1=(Px(top)) y2=(Px(layout.top)) {}
                path class="anchor-head" d={ "M" (Px(x)) " " (Px(y - 6.0)) "l6 6l-6 6l-6-6z" } {}
            }
            @if let (Some(permitted_interval), first_nominal_us) = (lane.permitted_interval, lane.nominal_times_us.first()) {
                @let (from, to) = self.plot.ends(permitted_interval);
                @let available_width = first_nominal_us.map_or(to, |us| self.x(*us)) - from;
                @if available_width > INTERVAL_NOTE_WIDTH {
                    text class="note halo" x=(Px(from + NOTE_GAP)) y=(Px(y + NOTE_BASELINE)) {
                        "permitted: " (self.format_interval(permitted_interval))
                    }
                }
            }
            @if let [nominal_us] = lane.nominal_times_us.as_slice() {
                @let x = self.x(*nominal_us);
                @let label_on_left = x + TIME_NOTE_WIDTH > PLOT_RIGHT;
                text class="note anchor-note halo" text-anchor=(if label_on_left { "end" } else { "start" })
                    x=(Px(if label_on_left { x - TIME_NOTE_GAP } else { x + TIME_NOTE_GAP })) y=(Px(y + NOTE_BASELINE)) {
                    "its time " (self.scene.time_format.time(*nominal_us))
                }
            }
            @for call in &lane.calls {
                (self.plot.bar(*call, layout.top + CALL_Y, "call"))
                @let (from, to) = self.plot.ends(*call);
                @let label_on_left = to + CALL_NOTE_WIDTH > PLOT_RIGHT;
                text class="note halo" text-anchor=(if label_on_left { "end" } else { "start" })
                    x=(Px(if label_on_left { from - NOTE_GAP } else { to + NOTE_GAP })) y=(Px(layout.top + CALL_Y + NOTE_BASELINE)) { "its call" }
            }
        }
    }

    fn format_interval(&self, span: Span) -> String {
        let end = |us: Option<i64>| us.map_or_else(|| "open".to_owned(), |us| self.scene.time_format.time(us));
        format!("{} to {}", end(span.from_us), end(span.to_us))
    }

    /// Draws each row's call, and the instants at which its value may have been read.
    pub(super) fn rows(&self, layout: &LaneLayout<'_>) -> Html {
        let lane = layout.lane;
        html! {
            @for (index, row) in lane.rows.iter().enumerate() {
                @let y = layout.row_top(index) + ROW_HEIGHT / 2.0;
                @if index > 0 || lane.is_artefact {
                    line class="rule" x1=(Px(LABEL_X)) x2=(Px(PLOT_RIGHT))
                        y1=(Px(y - ROW_HEIGHT / 2.0)) y2=(Px(y - ROW_HEIGHT / 2.0)) {}
                }
                g {
                    title { (escape_hidden(&row.fact.words)) }
                    @if !lane.is_artefact { (self.plot.bar(row.call_span, y, class(row))) }
                    (self.draw_read_instants(layout, row, y))
                }
            }
        }
    }

    /// Draws each row's number, description and item to the left of the plot.
    pub(super) fn labels(&self, layout: &LaneLayout<'_>) -> Html {
        let label_width = PLOT_LEFT - LABEL_X - 34.0;
        html! {
            @for (index, row) in layout.lane.rows.iter().enumerate() {
                @let y = layout.row_top(index) + ROW_HEIGHT / 2.0;
                @let item = row.fact.item.as_deref().map(escape_hidden);
                @if row.instants_style == ReadInstantsStyle::Impossible {
                    (self.empty_interval_label(layout.lane.permitted_interval, y, "no instant explains it"))
                }
                @if !layout.lane.is_artefact && row.call_span.to_us.is_none() {
                    text class="note halo" text-anchor="end" x=(Px(PLOT_RIGHT - 16.0)) y=(Px(y - 11.0)) { "never answered" }
                }
                g {
                    title { (escape_hidden(&row.fact.words)) }
                    (badge(row, y))
                    text class="what" x=(Px(DESCRIPTION_X)) y=(Px(if item.is_some() { y - 2.0 } else { y + DESCRIPTION_BASELINE })) {
                        (truncate_to_width(&escape_hidden(&row.fact.what), (label_width / LABEL_CHAR_WIDTH) as usize, "…"))
                    }
                    @if let Some(item) = &item {
                        text class="item" x=(Px(DESCRIPTION_X)) y=(Px(y + 13.0)) {
                            (truncate_to_width(item, (label_width / MONOSPACE_WIDTH) as usize, "…"))
                        }
                    }
                }
            }
        }
    }

    /// Draws an arrow that shows by how much time an event misses its permitted interval, with its label.
    pub(super) fn arrow(&self, arrow: &Arrow) -> Html {
        let Some(layout) = self.lanes.iter().find(|layout| layout.index == arrow.lane_index) else {
            return html!();
        };
        let row = layout.lane.rows.iter().position(|row| Some(row.number) == arrow.row_number);
        let y = row.map_or(layout.top + CALL_Y, |row| layout.row_top(row) + ROW_HEIGHT / 2.0);
        let (from, to) = (self.x(arrow.from_us), self.x(arrow.to_us));
        let direction = (to - from).signum();
        let length = arrow.label.len() as f64 * ARROW_CHAR_WIDTH;
        let middle = f64::midpoint(from, to).clamp(PLOT_LEFT + length / 2.0, PLOT_RIGHT - length / 2.0);
        html! {
            line class="distance" x1=(Px(from)) x2=(Px(to - direction * 7.0)) y1=(Px(y)) y2=(Px(y)) {}
            line class="distance" x1=(Px(from)) x2=(Px(from)) y1=(Px(y - 7.0)) y2=(Px(y + 7.0)) {}
            path class="distance-head" d={
                "M" (Px(to)) " " (Px(y)) "l" (Px(-direction * 10.0)) " -5v10z"
            } {}
            text class="verdict halo" text-anchor="middle" x=(Px(middle)) y=(Px(y - 8.0)) { (arrow.label) }
        }
    }
}

/// The CSS class of a row's bar.
fn class(row: &Row<'_>) -> &'static str {
    match row.fact.role {
        Role::UncertainWrite => "uncertain",
        Role::Read => "read",
        _ => "write",
    }
}

/// The circled number of an event. The circle is filled if the event is highlighted as contradictory.
fn badge(row: &Row<'_>, y: f64) -> Html {
    let class = if row.is_highlighted { "culprit" } else { "plain" };
    html! {
        circle class={ "badge " (class) } cx=(Px(BADGE_X)) cy=(Px(y)) r="10" {}
        text class={ "number " (class) } text-anchor="middle" x=(Px(BADGE_X)) y=(Px(y + NOTE_BASELINE)) { (row.number) }
    }
}
