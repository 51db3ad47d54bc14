//! Lays out a witness on a [`Plot`], with its permitted intervals and its contradiction.

/// The instants at which values can have been read.
mod cuts;
/// Faults, clock moves and the legend.
mod frame;
/// The horizontal strips of clients and of backups, restores and exports.
mod lanes;

use maud::{Html, html};

use super::plot::{GAPS_HEIGHT, LABEL_X, LANE_GAP, MARGIN, Plot, Px};
use super::scale::{Scale, ScaleExtent};
use super::scene::{Lane, Scene};
use super::wording::{self, escape_hidden};
use crate::verdict::Violation;

/// The x coordinates of the left and right edges of the plot.
const PLOT_LEFT: f64 = 316.0;
const PLOT_RIGHT: f64 = 1048.0;
/// The minimum distance between neighbouring events, if they all fit.
const GAP_MIN: f64 = 26.0;

const HEADLINE_COLUMNS: usize = 96;
const HEADLINE_LINE_HEIGHT: f64 = 24.0;
const CLIENT_HEADING_HEIGHT: f64 = 22.0;
/// The height of the heading of a backup, restore or export.
const ARTEFACT_HEADING_HEIGHT: f64 = 36.0;
const CALL_HEIGHT: f64 = 22.0;
const ROW_HEIGHT: f64 = 40.0;
/// The height of the strip that shows faults and clock jumps.
const MARKERS_HEIGHT: f64 = 48.0;
/// The x coordinate of the headline and the subtitle.
const HEADLINE_X: f64 = LABEL_X - 4.0;
const SUBTITLE_HEIGHT: f64 = 26.0;
/// The space below the last row of a lane.
const LANE_PADDING: f64 = 6.0;
/// The space between the plot's edges and its first and last events.
const INSET_LEFT: f64 = 14.0;
const INSET_RIGHT: f64 = 40.0;
/// The x coordinate of a row's description, to the right of its badge.
const DESCRIPTION_X: f64 = LABEL_X + 28.0;
/// How far the baseline of a description, and of a smaller note, lies below the line on which it is centred.
const DESCRIPTION_BASELINE: f64 = 5.0;
const NOTE_BASELINE: f64 = 4.0;
/// The average width of a character of a label.
const LABEL_CHAR_WIDTH: f64 = 7.0;

/// A lane with its vertical position.
struct LaneLayout<'a> {
    index: usize,
    lane: &'a Lane<'a>,
    top: f64,
    height: f64,
}

impl LaneLayout<'_> {
    fn row_top(&self, row: usize) -> f64 {
        self.top + heading_height(self.lane) + row as f64 * ROW_HEIGHT
    }

    fn bottom(&self) -> f64 {
        self.top + self.height
    }
}

/// A scene with its layout.
struct Figure<'a> {
    scene: &'a Scene<'a>,
    plot: Plot,
    lanes: Vec<LaneLayout<'a>>,
    /// The y coordinate of the row that shows the instants common to all reads.
    common_instants_top: f64,
    /// The y coordinate of the strip that shows faults and clock jumps.
    markers_top: f64,
}

/// A standalone image with a headline.
pub(super) fn image(violation: &Violation) -> Html {
    let headline = textwrap::wrap(&escape_hidden(violation.witness.headline()), HEADLINE_COLUMNS)
        .into_iter()
        .map(|line| line.into_owned())
        .collect::<Vec<_>>();
    draw(violation, &headline)
}

/// An image without a headline, for a page that prints the summary.
pub(super) fn inline(violation: &Violation) -> Html {
    draw(violation, &[])
}

fn draw(violation: &Violation, headline: &[String]) -> Html {
    let scene = Scene::of(violation);
    let top = if headline.is_empty() {
        MARGIN
    } else {
        MARGIN + headline.len() as f64 * HEADLINE_LINE_HEIGHT + SUBTITLE_HEIGHT
    };
    let figure = Figure::new(&scene, top);
    let more_items = (violation.also > 0).then(|| wording::more_items_note(violation.also));
    let subtitle = std::iter::once(violation.rule.title())
        .chain([wording::evidence_label(violation.grade)])
        .chain(violation.clauses.iter().map(String::as_str))
        .chain(more_items.as_deref())
        .collect::<Vec<_>>()
        .join("  ·  ");
    let description: String = violation.witness.facts.iter().map(|fact| escape_hidden(&fact.words) + "\n").collect();
    let content = html! {
        @if !headline.is_empty() {
            text class="headline" x=(Px(HEADLINE_X)) y=(Px(MARGIN + 18.0)) {
                @for (index, line) in headline.iter().enumerate() {
                    tspan x=(Px(HEADLINE_X)) dy=(if index == 0 { Px(0.0) } else { Px(HEADLINE_LINE_HEIGHT) }) { (line) }
                }
            }
            text class="muted" x=(Px(HEADLINE_X)) y=(Px(top - 14.0)) { (escape_hidden(&subtitle)) }
        }
        (figure.render())
    };
    figure.plot.image("lookback", &violation.witness.summary, &description, &content)
}

fn heading_height(lane: &Lane<'_>) -> f64 {
    match (lane.is_artefact, lane.calls.is_empty()) {
        (false, _) => CLIENT_HEADING_HEIGHT,
        (true, true) => ARTEFACT_HEADING_HEIGHT,
        (true, false) => ARTEFACT_HEADING_HEIGHT + CALL_HEIGHT,
    }
}

impl<'a> Figure<'a> {
    fn new(scene: &'a Scene<'a>, top: f64) -> Self {
        let extent = ScaleExtent {
            left: PLOT_LEFT,
            from: PLOT_LEFT + INSET_LEFT,
            to: PLOT_RIGHT - INSET_RIGHT,
            right: PLOT_RIGHT,
            gap_min: GAP_MIN,
        };
        let mut lanes = Vec::with_capacity(scene.lanes.len());
        let mut y = top + GAPS_HEIGHT;
        for (index, lane) in scene.lanes.iter().enumerate() {
            let height = heading_height(lane) + lane.rows.len() as f64 * ROW_HEIGHT + LANE_PADDING;
            lanes.push(LaneLayout { index, lane, top: y, height });
            y += height + LANE_GAP;
        }
        let common_instants_top = y;
        if scene.common_instants.is_some() {
            y += ROW_HEIGHT + LANE_GAP;
        }
        let markers_top = y;
        if !scene.markers.is_empty() {
            y += MARKERS_HEIGHT + LANE_GAP;
        }
        Self {
            scene,
            plot: Plot {
                scale: Scale::new(scene.events_us.iter().copied(), extent),
                left: PLOT_LEFT,
                right: PLOT_RIGHT,
                top,
                bottom: y,
            },
            lanes,
            common_instants_top,
            markers_top,
        }
    }

    fn render(&self) -> Html {
        html! {
            @for layout in &self.lanes { (self.panel(layout)) }
            (self.common_instants_panel())
            (self.markers_panel())
            @for layout in &self.lanes { (self.shade_read_interval_across_lanes(layout)) }
            @for layout in &self.lanes { (self.shade_read_interval(layout)) }
            @for marker in &self.scene.markers { (self.plot.marker(marker.at_us, "mark-line")) }
            @for layout in &self.lanes { (self.rows(layout)) }
            (self.draw_common_instants())
            (self.plot.gaps())
            @for layout in &self.lanes { (self.draw_nominal_times(layout)) }
            @for layout in &self.lanes { (self.labels(layout)) }
            (self.common_instants_labels())
            (self.marker_labels())
            @for arrow in &self.scene.arrows { (self.arrow(arrow)) }
            (self.plot.axis(self.scene.time_format, &self.scene.events_us, self.scene.ticks_us()))
            (self.legend())
        }
    }

    fn x(&self, us: i64) -> f64 {
        self.plot.scale.at(us)
    }
}
