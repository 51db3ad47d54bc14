//! Draws the context of a witness: faults, clock moves and the legend.
//!
//! CSS classes call the interval in which a backup may read its items the "band", and an instant at which an item may
//! have been read a "cut".

use maud::{Html, html};

use super::{Figure, LABEL_CHAR_WIDTH, LABEL_X, MARKERS_HEIGHT, NOTE_BASELINE, PLOT_RIGHT, Px};
use crate::picture::scene::ReadInstantsStyle;
use crate::picture::wording::{escape_hidden, truncate_to_width};
use crate::verdict::Role;

/// The baselines of the strip's title and of its remark, below its top.
const TITLE_Y: f64 = 20.0;
const REMARK_Y: f64 = 36.0;
const SYMBOL_HALF_HEIGHT: f64 = 9.0;
/// The distance from a marker to its label.
const LABEL_OFFSET: f64 = 14.0;
/// The part of the distance between two markers that a label cannot use.
const LABEL_MARGINS: f64 = 24.0;

impl Figure<'_> {
    /// The background and title of the strip that shows faults and clock jumps.
    pub(super) fn markers_panel(&self) -> Html {
        if self.scene.markers.is_empty() {
            return html!();
        }
        let omitted = self.scene.omitted_marker_count;
        html! {
            (self.plot.panel(self.markers_top, MARKERS_HEIGHT))
            text class="lane" x=(Px(LABEL_X)) y=(Px(self.markers_top + TITLE_Y)) { "faults, moves of the clock" }
            text class="item" x=(Px(LABEL_X)) y=(Px(self.markers_top + REMARK_Y)) {
                "around it, no part of the contradiction"
                @if omitted > 0 { "; " (omitted) " more" }
            }
        }
    }

    /// The symbol and label of each fault and clock jump.
    pub(super) fn marker_labels(&self) -> Html {
        let y = self.markers_top + MARKERS_HEIGHT / 2.0;
        // Each label is shortened so that it ends before the next marker.
        let label_ends = self.scene.markers.iter().skip(1).map(|marker| self.x(marker.at_us)).chain([PLOT_RIGHT + 8.0]);
        html! {
            @for (marker, end) in self.scene.markers.iter().zip(label_ends) {
                @let x = self.x(marker.at_us);
                @let columns = ((end - x - LABEL_MARGINS) / LABEL_CHAR_WIDTH).max(0.0) as usize;
                g {
                    title { (escape_hidden(&marker.fact.words)) }
                    @if marker.fact.role == Role::ClockMove {
                        path class="mark" d={ "M" (Px(x - SYMBOL_HALF_HEIGHT)) " " (Px(y - SYMBOL_HALF_HEIGHT)) "l9 9l-9 9zm9 0l9 9l-9 9z" } {}
                    } @else {
                        path class="mark" d={ "M" (Px(x)) " " (Px(y - SYMBOL_HALF_HEIGHT)) "l10 18h-20z" } {}
                    }
                    @if columns > 4 {
                        text class="note halo" x=(Px(x + LABEL_OFFSET)) y=(Px(y + NOTE_BASELINE)) {
                            (marker.name) " " (truncate_to_width(&escape_hidden(&marker.fact.what), columns - 2, "…"))
                        }
                    }
                }
            }
        }
    }

    /// A legend of the symbols that occur.
    pub(super) fn legend(&self) -> Html {
        let scene = self.scene;
        let symbols = [
            (scene.has_role(Role::Write), "bar write", "write"),
            (scene.has_role(Role::UncertainWrite), "bar uncertain", "write, effect unknown"),
            (scene.has_role(Role::Read), "bar read", "read"),
            (
                self.lanes.iter().any(|layout| layout.lane.permitted_interval.is_some()),
                "band-sign",
                "permitted interval",
            ),
            (scene.uses_style(ReadInstantsStyle::Allowed), "cut allowed", "possible instants"),
            (scene.uses_style(ReadInstantsStyle::Contradicted), "cut contradicted", "no instant explains it"),
        ];
        let drawn = symbols.into_iter().filter(|(is_drawn, ..)| *is_drawn);
        self.plot.legend(drawn.map(|(_, class, text)| (class, text)))
    }
}
