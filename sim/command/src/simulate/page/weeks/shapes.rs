//! The shapes of the picture, which the lanes and the legend share. `y` is the middle of a row, and `weeks.css` has the
//! classes.

use std::collections::BTreeSet;

use maud::{Html, html};

const BAR_HEIGHT: i64 = 8;
const BAR_WIDTH_MIN: i64 = 2;
/// The distance from the middle of a line of text to its baseline.
const BASELINE: i64 = 4;
/// The distance from the tip of an arrow to the middle of the mark that it points at.
const MARK_CLEARANCE: i64 = 4;

pub fn text(class: &str, x: i64, y: i64, text: &str) -> Html {
    html! { text class=(class) x=(x) y=(y + BASELINE) { (text) } }
}

pub fn bar(class: &str, left: i64, right: i64, y: i64) -> Html {
    let width = (right - left).max(BAR_WIDTH_MIN);
    html! { rect class=(class) x=(left) y=(y - BAR_HEIGHT / 2) width=(width) height=(BAR_HEIGHT) rx="2" {} }
}

/// A short vertical line at each position.
pub fn ticks(class: &str, positions: impl IntoIterator<Item = i64>, y: i64) -> Html {
    let positions = BTreeSet::from_iter(positions);
    html! {
        @if !positions.is_empty() {
            path class=(class) d={ @for x in positions { "M" (x) " " (y - 5) "v10" } } {}
        }
    }
}

/// The time of a backup at `x`, in the band from a minute before to a minute after it.
pub fn minute(left: i64, x: i64, right: i64, y: i64) -> Html {
    html! {
        rect.minute x=(left) y=(y - 6) width=((right - left).max(BAR_WIDTH_MIN)) height="12" rx="2" {}
        path.taken d={ "M" (x) " " (y - 5) "l5 5-5 5-5-5z" } {}
    }
}

/// A deletion.
pub fn cross(x: i64, y: i64) -> Html {
    html! { path.deleted d={ "M" (x - 4) " " (y - 4) "l8 8m0-8l-8 8" } {} }
}

/// A restore that has failed.
pub fn refusal(x: i64, y: i64) -> Html {
    html! { path.refused d={ "M" (x - 4) " " (y) "a4 4 0 1 0 8 0a4 4 0 1 0-8 0m1 3l6-6" } {} }
}

/// An arrow from a point to a mark, each as `(x, y)`. It arrives from above, unless both are in one row.
pub fn arrow(class: &str, (from_x, from_y): (i64, i64), (x, y): (i64, i64)) -> Html {
    let (line, head) = if from_y == y {
        let tip = x - MARK_CLEARANCE;
        (format!("H{tip}"), format!("M{tip} {y}l-5-3v6z"))
    } else {
        let (tip, bend) = (y - MARK_CLEARANCE, from_y + 8);
        // The line leaves its row at once, and runs just below it.
        let line = match x - from_x {
            ..8 => format!("L{x} {bend}V{tip}"),
            _ => format!("q0 8 4 8H{}q4 0 4 4V{tip}", x - 4),
        };
        (line, format!("M{x} {tip}l-3-5h6z"))
    };
    html! {
        g class=(class) {
            path.line d={ "M" (from_x) " " (from_y) (line) } {}
            path d=(head) {}
            circle cx=(from_x) cy=(from_y) r="2" {}
            rect x=(x - 3) y=(y - 3) width="6" height="6" rx="1" {}
        }
    }
}
