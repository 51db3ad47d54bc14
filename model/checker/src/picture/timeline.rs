//! The timeline of a whole run: named lanes of bars, with an optional histogram above them.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html, html};

use super::plot::{BAR_WIDTH_MIN, GAPS_HEIGHT, LABEL_X, LANE_GAP, MONOSPACE_WIDTH, Plot, Px};
use super::scale::{Scale, ScaleExtent};
use super::scene::Span;
use super::wording::{TimeFormat, escape_hidden};

const PLOT_LEFT: f64 = 270.0;
const PLOT_WIDTH_MIN: f64 = 900.0;
const PLOT_WIDTH_MAX: f64 = 6_000.0;
const WIDTH_PER_EVENT: f64 = 5.0;
const ROW_HEIGHT: f64 = 22.0;
const HISTOGRAM_HEIGHT: f64 = 80.0;
const BUCKET_WIDTH: f64 = 5.0;
const TICK_DISTANCE_MIN: f64 = 130.0;
const FIRST_EVENT_INDENT: f64 = 14.0;
const BUCKET_GAP: f64 = 1.0;
const HISTOGRAM_LABEL_BASELINE: f64 = 17.0;
const LANE_LABEL_BASELINE: f64 = 15.0;
const BAR_LABEL_INDENT: f64 = 6.0;
/// Measured from the middle of the bar.
const BAR_LABEL_BASELINE: f64 = 4.0;

/// What a bar or a counted call represents. It decides the colour and the entry in the legend.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Style {
    /// A successful call of any kind.
    Success,
    /// A successful write.
    Write,
    /// A successful read.
    Read,
    /// A successful table or backup operation.
    Admin,
    /// A call that returned an error.
    Rejected,
    /// A call whose effect is unknown.
    Uncertain,
    /// An injected fault.
    Fault,
    /// The lifetime of a node.
    Running,
    /// A node becomes a leader.
    Elected,
    /// A backup, restore or export, drawn from the point in time that it represents to the time it was requested.
    Artefact,
}

impl Style {
    fn class_and_legend(self) -> (&'static str, &'static str) {
        match self {
            Self::Success => ("success", "success"),
            Self::Write => ("write", "write"),
            Self::Read => ("read", "read"),
            Self::Admin => ("call", "admin"),
            Self::Rejected => ("rejected", "error"),
            Self::Uncertain => ("failed", "no answer"),
            Self::Fault => ("fault", "fault"),
            Self::Running => ("running", "running"),
            Self::Elected => ("success", "elected"),
            Self::Artefact => ("call", "from the time of the data to the request"),
        }
    }
}

/// An interval in a lane.
#[derive(Clone, Debug)]
pub struct Bar {
    span: Span,
    style: Style,
    text: String,
    is_labelled: bool,
}

impl Bar {
    /// A bar between two times, in either order, with a tooltip.
    pub fn new(from_us: i64, to_us: i64, style: Style, tooltip: &str) -> Self {
        Self {
            span: Span { from_us: Some(from_us.min(to_us)), to_us: Some(from_us.max(to_us)) },
            style,
            text: escape_hidden(tooltip),
            is_labelled: false,
        }
    }

    /// Also prints the tooltip on the bar. The bar gets its own row, because the text may be wider.
    #[must_use]
    pub fn labelled(self) -> Self {
        Self { is_labelled: true, ..self }
    }
}

/// Collects the events of a run and renders them as SVG. Times are microseconds since the run began.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    lanes: Vec<(String, Vec<Bar>)>,
    counted_calls: Vec<(i64, Style)>,
    markers: Vec<(i64, String)>,
}

impl Timeline {
    /// Adds a bar. Lanes appear in the order of their first use.
    pub fn add(&mut self, lane: &str, bar: Bar) {
        match self.lanes.iter_mut().find(|(name, _)| name == lane) {
            Some((_, bars)) => bars.push(bar),
            None => self.lanes.push((lane.to_owned(), vec![bar])),
        }
    }

    /// Counts a call in the histogram, for runs with too many calls to draw each one.
    pub fn count_call(&mut self, at_us: i64, style: Style) {
        self.counted_calls.push((at_us, style));
    }

    /// Adds a dashed line through all lanes.
    pub fn mark(&mut self, at_us: i64, tooltip: &str) {
        self.markers.push((at_us, escape_hidden(tooltip)));
    }

    /// A self-contained `svg` element. `description` is for screen readers.
    pub fn render(&self, description: &str) -> Html {
        let bars = self.lanes.iter().flat_map(|(_, bars)| bars);
        let mut times_us: BTreeSet<i64> = bars.clone().flat_map(|bar| [bar.span.low(), bar.span.high()]).collect();
        times_us.extend(self.counted_calls.iter().map(|(at_us, _)| at_us));
        times_us.extend(self.markers.iter().map(|(at_us, _)| at_us));
        let mut styles: BTreeSet<Style> = bars.map(|bar| bar.style).collect();
        styles.extend(self.counted_calls.iter().map(|(_, style)| style));

        let mut plot = self.empty_plot(&times_us);
        let histogram = self.append_histogram(&mut plot);
        let lanes: Vec<Html> = self.lanes.iter().map(|(name, bars)| append_lane(&mut plot, name, bars)).collect();
        let mut ticks_us = Vec::from_iter(times_us);
        ticks_us.dedup_by(|next, kept| plot.scale.at(*next) - plot.scale.at(*kept) < TICK_DISTANCE_MIN);
        let content = html! {
            style { (Html::from_already_escaped_const(include_str!("timeline.css"))) }
            (histogram)
            @for lane in lanes { (lane) }
            (plot.gaps())
            @for (at_us, tooltip) in &self.markers { g { title { (tooltip) } (plot.marker(*at_us, "anchor-behind")) } }
            (plot.axis(TimeFormat::of_run(&ticks_us), &ticks_us, ticks_us.iter().copied()))
            (plot.legend(styles.into_iter().map(Style::class_and_legend)))
        };
        plot.image("timeline", "Timeline of the run", &escape_hidden(description), &content)
    }

    fn empty_plot(&self, times_us: &BTreeSet<i64>) -> Plot {
        // Spreading the events out makes single calls readable, but would flatten a histogram.
        let (width, gap_min) = if self.counted_calls.is_empty() {
            ((times_us.len() as f64 * WIDTH_PER_EVENT).clamp(PLOT_WIDTH_MIN, PLOT_WIDTH_MAX), BAR_WIDTH_MIN)
        } else {
            (PLOT_WIDTH_MIN, 0.0)
        };
        let (left, right) = (PLOT_LEFT, PLOT_LEFT + width);
        let extent = ScaleExtent { left, from: left + FIRST_EVENT_INDENT, to: right, right, gap_min };
        Plot { scale: Scale::new(times_us.iter().copied(), extent), left, right, top: 0.0, bottom: GAPS_HEIGHT }
    }

    fn append_histogram(&self, plot: &mut Plot) -> Html {
        let mut buckets: BTreeMap<u32, BTreeMap<Style, u32>> = BTreeMap::new();
        for (at_us, style) in &self.counted_calls {
            let bucket = (plot.scale.at(*at_us) / BUCKET_WIDTH) as u32;
            *buckets.entry(bucket).or_default().entry(*style).or_default() += 1;
        }
        let Some(peak) = buckets.values().map(|counts| counts.values().sum::<u32>()).max() else {
            return html!();
        };
        let top = plot.bottom;
        plot.bottom += HISTOGRAM_HEIGHT + LANE_GAP;
        let mut blocks = Vec::new();
        for (bucket, counts) in buckets {
            let mut y = top + HISTOGRAM_HEIGHT;
            for (style, count) in counts {
                let height = f64::from(count) / f64::from(peak) * (HISTOGRAM_HEIGHT - LANE_GAP);
                y -= height;
                blocks.push((style.class_and_legend().0, f64::from(bucket) * BUCKET_WIDTH, y, height));
            }
        }
        html! {
            (plot.panel(top, HISTOGRAM_HEIGHT))
            (plot.lane_label(&format!("calls, up to {peak} per column"), top + HISTOGRAM_LABEL_BASELINE))
            @for (class, x, y, height) in blocks {
                rect class=(class) x=(Px(x)) y=(Px(y)) width=(Px(BUCKET_WIDTH - BUCKET_GAP)) height=(Px(height)) {}
            }
        }
    }
}

fn append_lane(plot: &mut Plot, name: &str, bars: &[Bar]) -> Html {
    let rows = pack_rows(bars);
    let (top, height) = (plot.bottom, rows.len() as f64 * ROW_HEIGHT);
    plot.bottom += height + LANE_GAP;
    html! {
        (plot.panel(top, height))
        (plot.lane_label(name, top + LANE_LABEL_BASELINE))
        @for (index, row) in rows.iter().enumerate() {
            @let y = top + (index as f64 + 0.5) * ROW_HEIGHT;
            @for bar in row {
                g { title { (bar.text) } (plot.bar(bar.span, y, bar.style.class_and_legend().0)) }
                @if bar.is_labelled {
                    @let x_max = plot.right - bar.text.chars().count() as f64 * MONOSPACE_WIDTH;
                    @let x = (plot.ends(bar.span).0 + BAR_LABEL_INDENT).min(x_max).max(LABEL_X);
                    text class="item" x=(Px(x)) y=(Px(y + BAR_LABEL_BASELINE)) { (bar.text) }
                }
            }
        }
    }
}

/// Puts each bar into the first row in which it overlaps no other.
fn pack_rows(bars: &[Bar]) -> Vec<Vec<&Bar>> {
    let mut bars: Vec<&Bar> = bars.iter().collect();
    bars.sort_by_key(|bar| bar.span.low());
    let mut rows: Vec<Vec<&Bar>> = Vec::new();
    for bar in bars {
        let fits_after = |last: &&Bar| !last.is_labelled && !bar.is_labelled && last.span.high() <= bar.span.low();
        match rows.iter_mut().find(|row| row.last().is_none_or(fits_after)) {
            Some(row) => row.push(bar),
            None => rows.push(vec![bar]),
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_bars_get_separate_rows() {
        let bars =
            [(0, 10), (5, 8), (10, 12), (9, 11)].map(|(from_us, to_us)| Bar::new(from_us, to_us, Style::Write, ""));
        let lengths: Vec<usize> = pack_rows(&bars).iter().map(Vec::len).collect();
        assert_eq!(lengths, [2, 2]);
    }

    #[test]
    fn labels_of_short_bars_are_complete_escaped_and_on_separate_rows() {
        let label = "a <label> \u{1b} that is much wider than its bar";
        let mut timeline = Timeline::default();
        for at_us in [0, 1_000] {
            timeline.add("faults", Bar::new(at_us, at_us, Style::Fault, label).labelled());
        }
        let svg = timeline.render("").into_string();
        let svg = roxmltree::Document::parse(&svg).unwrap();
        let labels = svg.descendants().filter(|node| node.text() == Some(&escape_hidden(label)));
        let rows: BTreeSet<_> = labels.filter_map(|node| node.attribute("y")).collect();
        assert_eq!(rows.len(), 2);
    }

    #[test]
    fn empty_and_single_instant_timelines_render_without_nan() {
        let mut timeline = Timeline::default();
        assert!(!timeline.render("").into_string().contains("NaN"));
        timeline.count_call(5, Style::Success);
        timeline.count_call(5, Style::Rejected);
        let svg = timeline.render("").into_string();
        assert!(svg.contains("up to 2 per column") && !svg.contains("NaN"));
    }
}
