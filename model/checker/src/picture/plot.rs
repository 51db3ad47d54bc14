//! The SVG timeline renderer: panels, bars, gaps, the axis and the legend. It draws witnesses and whole runs.

use maud::{Html, Output, ToHtml, html};

use super::scale::{Break, Scale};
use super::scene::Span;
use super::wording::{TimeFormat, duration, escape_hidden, truncate_to_width};

pub(super) const MARGIN: f64 = 16.0;
/// The left edge of the lane labels.
pub(super) const LABEL_X: f64 = 28.0;
pub(super) const LANE_GAP: f64 = 8.0;
/// The height of the strip above the lanes, which shows the lengths of compressed gaps.
pub(super) const GAPS_HEIGHT: f64 = 26.0;
/// The width of a character of the monospaced font.
pub(super) const MONOSPACE_WIDTH: f64 = 6.7;
pub(super) const BAR_WIDTH_MIN: f64 = 4.0;
const BAR_HEIGHT: f64 = 14.0;
const AXIS_HEIGHT: f64 = 52.0;
const LEGEND_HEIGHT: f64 = 34.0;
const TICK_LABEL_HALF_WIDTH: f64 = 46.0;
const GAP_HALF_WIDTH: f64 = 5.0;
const ZIGZAG_HEIGHT: f64 = 8.0;
/// How far the strip of a gap reaches beyond the lanes, and its label beyond the strip.
const GAP_OVERHANG: f64 = 6.0;
const LABEL_CHARACTER_WIDTH: f64 = 7.0;
const ARROW_WIDTH: f64 = 12.0;
const AXIS_GAP: f64 = 4.0;
const TICK_HEIGHT: f64 = 6.0;
const AXIS_TITLE_BASELINE: f64 = 18.0;
const TICK_LABEL_BASELINE: f64 = 19.0;
const TICK_LABEL_LINE_HEIGHT: f64 = 15.0;
/// A legend's entry is a swatch, a text and a gap.
const LEGEND_SWATCH_WIDTH: f64 = 28.0;
const LEGEND_CHARACTER_WIDTH: f64 = 6.6;
const LEGEND_GAP: f64 = 18.0;
const LEGEND_BASELINE: f64 = 9.0;

/// A coordinate, rounded to a tenth of a pixel.
#[derive(Clone, Copy)]
pub(super) struct Px(pub f64);

impl ToHtml for Px {
    fn append_html_to(&self, out: &mut Output) {
        let tenths = format!("{:.1}", self.0);
        out.push(tenths.strip_suffix(".0").unwrap_or(&tenths));
    }
}

/// The area in which time runs from left to right. Labels lie to its left, the axis and the legend below it.
pub(super) struct Plot {
    pub scale: Scale,
    pub left: f64,
    pub right: f64,
    pub top: f64,
    pub bottom: f64,
}

impl Plot {
    /// The `svg` element around `content`. `id` prefixes the ids of the texts for screen readers.
    pub fn image(&self, id: &str, title: &str, description: &str, content: &Html) -> Html {
        let width = Px(self.right + 2.0 * MARGIN);
        let height = Px(self.bottom + AXIS_HEIGHT + LEGEND_HEIGHT);
        html! {
            svg xmlns="http://www.w3.org/2000/svg" class="lookback" role="img"
                viewBox={ "0 0 " (width) " " (height) } width=(width) height=(height)
                aria-labelledby={ (id) "-title " (id) "-desc" } {
                title id={ (id) "-title" } { (escape_hidden(title)) }
                desc id={ (id) "-desc" } { (description) }
                style { (Html::from_already_escaped_const(include_str!("svg/picture.css"))) }
                defs {
                    pattern id={ (id) "-hatch" } width="7" height="7" patternUnits="userSpaceOnUse"
                        patternTransform="rotate(45)" {
                        rect class="hatch-ground" width="7" height="7" {}
                        rect class="hatch-line" width="3" height="7" {}
                    }
                }
                rect class="ground" width=(width) height=(height) rx="12" {}
                (content)
            }
        }
    }

    /// The x coordinates of both ends of an interval.
    pub fn ends(&self, span: Span) -> (f64, f64) {
        (self.scale.at(span.low()), self.scale.at(span.high()))
    }

    /// The background of a lane: the horizontal strip of one client, backup, restore or export.
    pub fn panel(&self, top: f64, height: f64) -> Html {
        html! { rect class="panel" x=(Px(MARGIN)) y=(Px(top)) width=(Px(self.right)) height=(Px(height)) rx="8" {} }
    }

    /// A lane's name, shortened to fit. Its tooltip has the whole name.
    pub fn lane_label(&self, name: &str, baseline: f64) -> Html {
        let name = escape_hidden(name);
        let columns = ((self.left - LABEL_X - LANE_GAP) / LABEL_CHARACTER_WIDTH) as usize;
        html! {
            g {
                title { (name) }
                text class="lane" x=(Px(LABEL_X)) y=(Px(baseline)) { (truncate_to_width(&name, columns, "…")) }
            }
        }
    }

    /// A bar centred on `y`. An open end is drawn as an arrow.
    pub fn bar(&self, span: Span, y: f64, class: &str) -> Html {
        let (from, to) = self.ends(span);
        let width = (to - from).max(BAR_WIDTH_MIN);
        let top = y - BAR_HEIGHT / 2.0;
        html! {
            @if span.to_us.is_some() && span.from_us.is_some() {
                rect class={ "bar " (class) } x=(Px(from)) y=(Px(top)) width=(Px(width)) height=(Px(BAR_HEIGHT)) rx="3" {}
            } @else {
                @let right = if span.to_us.is_none() { to - ARROW_WIDTH } else { to };
                @let left = if span.from_us.is_none() { from + ARROW_WIDTH } else { from };
                path class={ "bar " (class) } d={
                    "M" (Px(left)) " " (Px(top)) "H" (Px(right))
                    @if span.to_us.is_none() { "L" (Px(to)) " " (Px(y)) }
                    "L" (Px(right)) " " (Px(top + BAR_HEIGHT)) "H" (Px(left))
                    @if span.from_us.is_none() { "L" (Px(from)) " " (Px(y)) }
                    "Z"
                } {}
            }
        }
    }

    /// A vertical line through all lanes.
    pub fn marker(&self, at_us: i64, class: &str) -> Html {
        let x = Px(self.scale.at(at_us));
        html! { line class=(class) x1=(x) x2=(x) y1=(Px(self.top + GAPS_HEIGHT)) y2=(Px(self.bottom)) {} }
    }

    /// A zigzag strip across each idle period that is not drawn to scale.
    pub fn gaps(&self) -> Html {
        html! { @for gap in self.scale.breaks() { (self.gap(*gap)) } }
    }

    fn gap(&self, gap: Break) -> Html {
        let (x, top) = (f64::midpoint(gap.from, gap.to), self.top + GAPS_HEIGHT - GAP_OVERHANG);
        let steps = ((self.bottom + GAP_OVERHANG - top) / (2.0 * ZIGZAG_HEIGHT)).max(1.0) as usize;
        let down = format!("l3 {ZIGZAG_HEIGHT}l-3 {ZIGZAG_HEIGHT}").repeat(steps);
        let up = format!("l3-{ZIGZAG_HEIGHT}l-3-{ZIGZAG_HEIGHT}").repeat(steps);
        html! {
            g {
                title { (duration(gap.length_us)) " between two events, not drawn to scale" }
                path class="tear" d={
                    "M" (Px(x - GAP_HALF_WIDTH)) " " (Px(top)) (down) "h" (Px(2.0 * GAP_HALF_WIDTH)) (up) "z"
                } {}
                path class="tear-edge" d={
                    "M" (Px(x - GAP_HALF_WIDTH)) " " (Px(top)) (down)
                    "M" (Px(x + GAP_HALF_WIDTH)) " " (Px(top)) (down)
                } {}
                text class="note" text-anchor="middle" x=(Px(x)) y=(Px(top - GAP_OVERHANG)) { (duration(gap.length_us)) }
            }
        }
    }

    /// The time axis. Labels that would overlap are dropped, so `labels_us` starts with the most important ones.
    pub fn axis(&self, time_format: TimeFormat, ticks_us: &[i64], labels_us: impl IntoIterator<Item = i64>) -> Html {
        let y = self.bottom + AXIS_GAP;
        // The x coordinate, text line (0 or 1) and text of each label that fits.
        let mut labels: Vec<(f64, usize, String)> = Vec::new();
        for us in labels_us {
            let x = self.scale.at(us).clamp(self.left, self.right + MARGIN - TICK_LABEL_HALF_WIDTH);
            let is_free = |line: usize| {
                labels.iter().all(|(other_x, other_line, _)| {
                    *other_line != line || (other_x - x).abs() > 2.0 * TICK_LABEL_HALF_WIDTH
                })
            };
            if let Some(line) = (0..2).find(|line| is_free(*line)) {
                labels.push((x, line, time_format.time(us)));
            }
        }
        html! {
            line class="axis" x1=(Px(self.left)) x2=(Px(self.right)) y1=(Px(y)) y2=(Px(y)) {}
            @for us in ticks_us {
                @let x = Px(self.scale.at(*us));
                line class="axis" x1=(x) x2=(x) y1=(Px(y)) y2=(Px(y + TICK_HEIGHT)) {}
            }
            text class="lane" x=(Px(LABEL_X)) y=(Px(y + AXIS_TITLE_BASELINE)) { (time_format.axis_title()) }
            @for (x, line, label) in &labels {
                @let baseline = y + TICK_LABEL_BASELINE + *line as f64 * TICK_LABEL_LINE_HEIGHT;
                text class="tick" text-anchor="middle" x=(Px(*x)) y=(Px(baseline)) { (label) }
            }
        }
    }

    /// The legend, from pairs of a CSS class and its meaning. An entry for compressed gaps, which has no class, is
    /// added if there are any.
    pub fn legend<'a>(&self, entries: impl Iterator<Item = (&'a str, &'a str)>) -> Html {
        let gaps = (!self.scale.breaks().is_empty()).then_some(("", "time left out"));
        let y = self.bottom + AXIS_HEIGHT + LANE_GAP;
        let mut next_x = self.left;
        let entries = entries.chain(gaps).map(|(class, text)| {
            let x = next_x;
            next_x += LEGEND_SWATCH_WIDTH + LEGEND_CHARACTER_WIDTH * text.len() as f64 + LEGEND_GAP;
            (x, class, text)
        });
        html! {
            @for (x, class, text) in entries {
                @if class.is_empty() {
                    path class="tear-edge" d={
                        "M" (Px(x + 4.0)) " " (Px(y - 2.0)) "l3 4l-3 4l3 4M" (Px(x + 11.0)) " " (Px(y - 2.0)) "l3 4l-3 4l3 4"
                    } {}
                } @else {
                    rect class=(class) x=(Px(x)) y=(Px(y)) width="20" height="10" rx="2" {}
                }
                text class="note" x=(Px(x + LEGEND_SWATCH_WIDTH)) y=(Px(y + LEGEND_BASELINE)) { (text) }
            }
        }
    }
}
