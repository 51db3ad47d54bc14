//! Renders a report as a self-contained HTML page: charts, then all tables.
//!
//! Each chart shows a [`Curve`]: the durations of one operation at growing sizes, with one cell per service at each
//! size.

use lookback_page::document;
use maud::{Html, html};

use crate::report::{Curve, Report};
use crate::{conclusion, table};

/// The chart's size and margins, in SVG units.
const WIDTH: f64 = 520.0;
const HEIGHT: f64 = 240.0;
const MARGIN_LEFT: f64 = 64.0;
const MARGIN_RIGHT: f64 = 40.0;
const MARGIN_BOTTOM: f64 = 30.0;

/// The HTML of the page.
pub(crate) fn render(report: &Report) -> String {
    let plottable_curves: Vec<&Curve> = report.curves.iter().filter(|curve| Axes::of(curve).is_some()).collect();
    let body = html! {
        main {
            header {
                h1 { "Services side by side" }
                @for line in conclusion::lines(report) { p { (line) } }
                (conditions(report))
            }
            @if !plottable_curves.is_empty() {
                section aria-labelledby="curves" {
                    h2 id="curves" { "Against size" }
                    ul.legend {
                        @for (index, service) in report.services.iter().enumerate() {
                            li { svg viewBox="0 0 26 12" class="curve" { (line(index, "1,6 25,6")) } (service.name) }
                        }
                    }
                    div.curves { @for curve in plottable_curves { (chart(curve, report)) } }
                }
            }
            @for section in table::sections(report) {
                section {
                    h2 { (section.title) }
                    p { (section.about) }
                    div.wide tabindex="0" role="region" aria-label=(section.title) {
                        table {
                            thead { tr { @for cell in &section.head { th scope="col" { (cell) } } } }
                            tbody {
                                @for row in &section.rows {
                                    tr { @for (index, cell) in row.iter().enumerate() {
                                        @if index == 0 { th scope="row" { (cell) } } @else { td { (cell) } }
                                    } }
                                }
                            }
                        }
                    }
                }
            }
        }
    };
    document("Lookback bench: services side by side", include_str!("page.css"), &body)
}

/// When, where and by which build a report was measured. The sentence is Markdown, which has its command in backticks.
pub(crate) fn conditions(report: &Report) -> Html {
    html! {
        p.quiet {
            @for (index, part) in table::measured(report).split('`').enumerate() {
                @if index % 2 == 1 { code { (part) } } @else { (part) }
            }
            " The program was " (report.tool) "."
        }
    }
}

/// Both axes are logarithmic: sizes and durations differ by powers of ten.
struct Axes {
    /// The range of the x axis, as base-10 logarithms of sizes.
    size: (f64, f64),
    /// The range of the y axis, as base-10 logarithms of milliseconds.
    ms: (f64, f64),
}

impl Axes {
    /// Axes that cover all measured durations; `None` if there are none.
    fn of(curve: &Curve) -> Option<Self> {
        let sizes = curve.points.iter().map(|point| point.size as f64);
        let durations_ms = curve.points.iter().flat_map(|point| &point.cells).filter_map(|cell| cell.took_ms);
        let range = |numbers: Vec<f64>| {
            let logs = numbers.iter().map(|number| number.max(0.01).log10());
            logs.clone().reduce(f64::min).zip(logs.reduce(f64::max))
        };
        let (low, high) = range(durations_ms.collect())?;
        Some(Self { size: range(sizes.collect())?, ms: (low.floor(), high.ceil().max(low.floor() + 1.0)) })
    }

    fn x(&self, size: f64) -> f64 {
        let (low, high) = self.size;
        MARGIN_LEFT + (size.log10() - low) / (high - low).max(0.1) * (WIDTH - MARGIN_LEFT - MARGIN_RIGHT)
    }

    fn y(&self, ms: f64) -> f64 {
        let (low, high) = self.ms;
        let height = HEIGHT - MARGIN_BOTTOM - 12.0;
        HEIGHT - MARGIN_BOTTOM - (ms.max(0.01).log10() - low) / (high - low) * height
    }
}

fn chart(curve: &Curve, report: &Report) -> Html {
    let Some(axes) = Axes::of(curve) else {
        return html! {};
    };
    let grid_lines_ms = (axes.ms.0 as i32..=axes.ms.1 as i32).map(|power| 10_f64.powi(power));
    html! {
        figure {
            figcaption { (curve.work) }
            svg.curve viewBox=(format!("0 0 {WIDTH} {HEIGHT}")) role="img" aria-label={ (curve.work) " against " (curve.axis) ": the table below has the figures" } {
                @for ms in grid_lines_ms {
                    @let y = px(axes.y(ms));
                    line.grid x1=(px(MARGIN_LEFT)) x2=(px(WIDTH - MARGIN_RIGHT)) y1=(y) y2=(y) {}
                    text x=(px(MARGIN_LEFT - 6.0)) y=(px(axes.y(ms) + 4.0)) text-anchor="end" { (duration_label(ms)) }
                }
                @for point in &curve.points {
                    text x=(px(axes.x(point.size as f64))) y=(px(HEIGHT - 10.0)) text-anchor="middle" { (point.size) }
                }
                @for (index, service) in report.services.iter().enumerate() {
                    @let points = points(curve, &axes, index);
                    @if !points.is_empty() { g { title { (service.name) }
                        (line(index, &points))
                        // Markers keep a series with a single point visible.
                        @for point in points.split(' ') {
                            @if let Some((x, y)) = point.split_once(',') { circle class=(format!("s{}", index % 6)) cx=(x) cy=(y) r="3" {} }
                        }
                    } }
                }
            }
            p.quiet { (curve.axis) }
        }
    }
}

/// The SVG `points` attribute for the service with this index.
fn points(curve: &Curve, axes: &Axes, index: usize) -> String {
    let points = curve.points.iter().filter_map(|point| {
        let ms = point.cells.get(index)?.took_ms?;
        Some(format!("{},{}", px(axes.x(point.size as f64)), px(axes.y(ms))))
    });
    points.collect::<Vec<_>>().join(" ")
}

/// The polyline of the service with this index. Its CSS class sets both colour and dash pattern, for colour-blind
/// readers. `page.css` defines six such classes.
fn line(index: usize, points: &str) -> Html {
    html! { polyline class=(format!("s{}", index % 6)) points=(points) {} }
}

fn duration_label(ms: f64) -> String {
    match ms {
        ..1_000.0 => format!("{ms} ms"),
        _ => format!("{} s", ms / 1e3),
    }
}

fn px(coordinate: f64) -> String {
    format!("{coordinate:.1}")
}
