//! The picture of a run of the reference model: its promises, and below them what happened to each table over the
//! weeks.
//!
//! [`events`] reads the history, [`axis`] gives each instant its position, and [`lanes`] draws the tables. The result
//! is one `svg` element that needs nothing else. It begins and ends on a line of its own, so that it can be cut out of
//! the page.

mod axis;
mod events;
mod lanes;
mod shapes;

use lookback_command::counted;
use lookback_protocol::time::DAY_US;
use lookback_sim::Report;
use maud::{Html, html};

use crate::simulate::promises::{Standing, Table};
use axis::Axis;
use events::Events;
use lanes::Lanes;

// All lengths are in pixels.
const WIDTH: i64 = 960;
const MARGIN: i64 = 16;
/// The axis leaves room for the names of the rows on its left.
const AXIS_LEFT: i64 = 140;
const AXIS_RIGHT: i64 = WIDTH - 2 * MARGIN;
const HEADLINE_Y: i64 = 28;
/// The middle of the first line of the promises, and of the legend beside them.
const PROMISES_Y: i64 = 52;
const LINE_HEIGHT: i64 = 19;
const VERDICT_X: i64 = 390;
const LEGEND_X: i64 = 650;
const LEGEND_SAMPLE_WIDTH: i64 = 34;
const LANES_TOP: i64 = 212;

/// Draws the run. `title` says which run it is.
pub fn render(report: &Report, promises: &Table, title: &str) -> Html {
    let events = Events::read(&report.history);
    let axis = Axis::new(events.instants_us(), AXIS_LEFT, AXIS_RIGHT);
    let lanes = Lanes::new(&events, &axis, LANES_TOP);
    let bottom = lanes.bottom();
    let height = bottom + MARGIN;
    let headline = format!(
        "{} of simulated time, {}, {}",
        counted(events.end_us / DAY_US, "day"),
        counted(report.stats.calls, "call"),
        counted(report.fault_count(), "fault")
    );
    let parts = [
        html! { title { (title) ": " (headline) } },
        html! { style { (Html::from_already_escaped_const(include_str!("weeks/weeks.css"))) } },
        html! { rect.ground width=(WIDTH) height=(height) rx="8" {} },
        html! { text.headline x=(MARGIN) y=(HEADLINE_Y) { (title) ": " (headline) } },
        promise_lines(promises),
        legend(),
        lanes.panels(),
        axis.draw(LANES_TOP, bottom),
        lanes.draw(),
    ];
    html! {
        "\n"
        svg.simulation xmlns="http://www.w3.org/2000/svg" role="img" viewBox={ "0 0 " (WIDTH) " " (height) } width=(WIDTH) height=(height) {
            "\n"
            @for part in parts { (part) "\n" }
        }
        "\n"
    }
}

fn promise_lines(promises: &Table) -> Html {
    html! {
        @for (row, line) in promises.rows.iter().zip(0..) {
            @let y = PROMISES_Y + line * LINE_HEIGHT;
            @let class = match row.standing {
                Standing::Kept => "kept",
                Standing::Broken => "broken",
                Standing::NotJudged => "quiet",
            };
            (shapes::text("promise", MARGIN, y, &row.promise))
            // What a promise would need is too long for the space beside the legend.
            @if row.standing == Standing::NotJudged {
                g { title { (row.verdict) } (shapes::text(class, VERDICT_X, y, "not judged in this seed")) }
            } @else {
                (shapes::text(class, VERDICT_X, y, &row.verdict))
            }
            "\n"
        }
    }
}

fn legend() -> Html {
    let (left, right) = (LEGEND_X, LEGEND_X + LEGEND_SAMPLE_WIDTH);
    let middle = i64::midpoint(left, right);
    let y = |line: i64| PROMISES_Y + line * LINE_HEIGHT;
    let table = html! {
        (shapes::bar("table", left, right, y(0)))
        (shapes::ticks("write", [left + 6, left + 9, middle + 2], y(0)))
        (shapes::cross(right, y(0)))
    };
    let backup = html! {
        (shapes::bar("backup", left + 8, right, y(1)))
        (shapes::minute(left, left + 8, left + 16, y(1)))
    };
    let restore = shapes::arrow("restore", (left, y(3)), (right - 4, y(3)));
    let export = shapes::arrow("export", (left, y(4)), (right - 4, y(4)));
    let entries = [
        (table, "a table, its writes, and its deletion"),
        (backup, "a backup, and a minute on either side"),
        (shapes::bar("system", left, right, y(2)), "a SYSTEM backup, until it expires"),
        (restore, "a restore, from the time of its data"),
        (export, "an export, from the time of its data"),
        (shapes::refusal(right - 4, y(5)), "a restore fails: the backup is gone"),
    ];
    html! {
        @for ((sample, meaning), line) in entries.into_iter().zip(0..) {
            (sample)
            (shapes::text("quiet", right + 12, y(line), meaning))
            "\n"
        }
    }
}
