//! Draws the instants at which each read of a witness can have seen its value, and the instants common to all reads.
//!
//! CSS classes call such an instant a "cut".

use maud::{Html, html};

use super::{DESCRIPTION_BASELINE, DESCRIPTION_X, Figure, LaneLayout, PLOT_LEFT, PLOT_RIGHT, Px, ROW_HEIGHT};
use crate::picture::scene::{ReadInstantsStyle, Row, Span};

/// The bar of an interval is at least this wide, so that an instant shows.
const BAR_WIDTH_MIN: f64 = 3.0;
const BAR_HALF_HEIGHT: f64 = 5.0;
const CAP_HALF_HEIGHT: f64 = 9.0;
/// Half the width of the longest label of an empty interval, which has to stay inside the plot.
const LABEL_HALF_WIDTH: f64 = 140.0;

impl Figure<'_> {
    /// Draws the instants at which one read can have seen its value, around the middle `y` of its row.
    pub(super) fn draw_read_instants(&self, layout: &LaneLayout<'_>, row: &Row<'_>, y: f64) -> Html {
        let class = match row.instants_style {
            ReadInstantsStyle::Hidden => return html!(),
            ReadInstantsStyle::Impossible => {
                return self.empty_interval(layout.lane.permitted_interval, y);
            }
            ReadInstantsStyle::Allowed => "allowed",
            ReadInstantsStyle::Contradicted => "contradicted",
        };
        html! { @for span in &row.allowed_spans { (self.draw_instant_range(*span, y, class)) } }
    }

    /// Draws one interval of possible read instants. Closed ends have caps.
    fn draw_instant_range(&self, span: Span, y: f64, class: &str) -> Html {
        let (from, to) = self.plot.ends(span);
        html! {
            rect class={ "cut " (class) } x=(Px(from)) y=(Px(y - BAR_HALF_HEIGHT)) width=(Px((to - from).max(BAR_WIDTH_MIN))) height="10" {}
            @for edge in [span.from_us, span.to_us].into_iter().flatten() {
                line class={ "cap " (class) } x1=(Px(self.x(edge))) x2=(Px(self.x(edge)))
                    y1=(Px(y - CAP_HALF_HEIGHT)) y2=(Px(y + CAP_HALF_HEIGHT)) {}
            }
        }
    }

    /// A crossed-out line: no instant explains the read.
    fn empty_interval(&self, within: Option<Span>, y: f64) -> Html {
        let (from, to) = self.plot.ends(within.unwrap_or(Span::ALL));
        html! {
            line class="nothing" x1=(Px(from)) x2=(Px(to)) y1=(Px(y)) y2=(Px(y)) {}
            path class="cross" d={ "M" (Px(from + 16.0)) " " (Px(y - 6.0)) "l12 12m0-12l-12 12" } {}
        }
    }

    /// The label of the line from [`Self::empty_interval`], drawn last so that it stays on top.
    pub(super) fn empty_interval_label(&self, within: Option<Span>, y: f64, label: &str) -> Html {
        let (from, to) = self.plot.ends(within.unwrap_or(Span::ALL));
        let middle = f64::midpoint(from, to).clamp(PLOT_LEFT + LABEL_HALF_WIDTH, PLOT_RIGHT - LABEL_HALF_WIDTH);
        html! {
            text class="verdict halo" text-anchor="middle" x=(Px(middle)) y=(Px(y + 4.5)) { (label) }
        }
    }

    /// The smallest interval that contains every lane's permitted interval.
    fn read_intervals_hull(&self) -> Option<Span> {
        Span::hull(self.lanes.iter().filter_map(|layout| layout.lane.permitted_interval))
    }

    /// The background of the row that shows the instants common to all reads.
    pub(super) fn common_instants_panel(&self) -> Html {
        html! {
            @if self.scene.common_instants.is_some() {
                (self.plot.panel(self.common_instants_top, ROW_HEIGHT))
            }
        }
    }

    /// Draws the instants that all reads allow.
    pub(super) fn draw_common_instants(&self) -> Html {
        let y = self.common_instants_top + ROW_HEIGHT / 2.0;
        html! {
            @if let Some(common_instants) = &self.scene.common_instants {
                @for span in common_instants { (self.draw_instant_range(*span, y, "allowed")) }
                @if common_instants.is_empty() { (self.empty_interval(self.read_intervals_hull(), y)) }
            }
        }
    }

    /// The labels of the row that shows the instants common to all reads.
    pub(super) fn common_instants_labels(&self) -> Html {
        let y = self.common_instants_top + ROW_HEIGHT / 2.0;
        html! {
            @if let Some(common_instants) = &self.scene.common_instants {
                text class="what" x=(Px(DESCRIPTION_X)) y=(Px(y + DESCRIPTION_BASELINE)) {
                    (if common_instants.is_empty() { "common instant: none" } else { "common instant" })
                }
                @if common_instants.is_empty() {
                    (self.empty_interval_label(self.read_intervals_hull(), y, "no instant is allowed to all of them"))
                }
            }
        }
    }
}
