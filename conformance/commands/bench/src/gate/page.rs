//! Renders a gate as a self-contained page: what got worse, and then each operation's ratio with its interval.

use lookback_page::document;
use maud::{Html, html};

use super::text::change;
use super::{Comparison, Gate, GateReport, Verdict};

/// The height of one operation's drawing, in pixels. Horizontal positions are percentages, so the drawing fills any
/// width.
const ROW_HEIGHT: u32 = 28;

/// The logarithmic axis that all drawings share, so that twice and half the time are equally far from no change.
struct Axis {
    low: f64,
    high: f64,
}

impl Axis {
    /// Covers no change, the limit and every median. An interval that reaches further is cut off by the edge.
    fn of(gate: &Gate) -> Self {
        let limit = gate.ratio_max().ln().max(0.01);
        let medians = gate.comparisons.iter().filter_map(|it| it.ratio).map(f64::ln);
        let (low, high) = medians.fold((-limit, limit), |(low, high), it| (low.min(it), high.max(it)));
        let margin = (high - low) / 3.0;
        Self { low: low - margin, high: high + margin }
    }

    fn x(&self, ratio: f64) -> String {
        let share = (ratio.ln() - self.low) / (self.high - self.low);
        format!("{:.1}%", share.clamp(0.0, 1.0) * 100.0)
    }
}

impl Verdict {
    fn class(self) -> &'static str {
        match self {
            Self::LeftOut => "quiet",
            Self::Within => "good",
            Self::NotJudged => "unsure",
            Self::Slower => "bad",
        }
    }
}

fn drawing(comparison: &Comparison, axis: &Axis, ratio_max: f64) -> Html {
    html! {
        svg width="100%" height=(ROW_HEIGHT) aria-hidden="true" {
            line.same x1=(axis.x(1.0)) x2=(axis.x(1.0)) y1="0" y2="100%" {}
            line.limit x1=(axis.x(ratio_max)) x2=(axis.x(ratio_max)) y1="0" y2="100%" {}
            @if let Some(ratio) = comparison.ratio {
                @let (low, high) = (comparison.low.unwrap_or(0.0), comparison.high.unwrap_or(f64::INFINITY));
                line.interval x1=(axis.x(low)) x2=(axis.x(high)) y1="50%" y2="50%" {}
                circle cx=(axis.x(ratio)) cy="50%" r="5" {}
            }
        }
    }
}

impl GateReport {
    /// The report as a self-contained HTML page.
    pub(crate) fn html(&self, comparison: &lookback_gate::baseline::Comparison) -> String {
        let (axis, ratio_max) = (Axis::of(&self.gate), self.gate.ratio_max());
        let section = self.section();
        let body = html! {
            main.gate {
                (comparison.section())
                section {
                    h2 { (section.title) }
                    p { (section.about) " The dashed line is the limit. An interval that reaches the edge goes on beyond it." }
                    div.wide tabindex="0" role="region" aria-label=(section.title) {
                        table {
                            thead { tr {
                                @for cell in &section.head { th scope="col" { (cell) } }
                                th.drawing scope="col" {
                                    svg width="100%" height="18" {
                                        text x=(axis.x(1.0)) y="13" text-anchor="end" { "same" }
                                        text x=(axis.x(ratio_max)) y="13" { (change(ratio_max)) }
                                    }
                                }
                            } }
                            tbody {
                                @for (row, (verdict, comparison)) in section.rows.iter().zip(self.gate.ranked()) {
                                    tr class=(verdict.class()) {
                                        @for (index, cell) in row.iter().enumerate() {
                                            @if index == 0 { th scope="row" { (cell) } } @else { td { (cell) } }
                                        }
                                        td.drawing { (drawing(comparison, &axis, ratio_max)) }
                                    }
                                }
                            }
                        }
                    }
                }
                (crate::page::conditions(&self.conditions))
            }
        };
        let title = format!("Lookback bench: {}", comparison.conclusion());
        document(&title, include_str!("../page.css"), &body)
    }
}
