//! The frame of every HTML report.

pub mod history;

use lookback_checker::picture;
use maud::{Markup, PreEscaped};

/// The style sheet that all HTML reports share.
const STYLE: &str = include_str!("page.css");

/// A self-contained page. `style` extends the shared style sheet.
pub fn document(title: &str, style: &str, body: &Markup) -> String {
    let body = PreEscaped(lookback_command::sanitised(&body.0));
    picture::document(title, &format!("{STYLE}{style}"), &body).into_string()
}
