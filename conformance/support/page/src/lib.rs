//! The frame of every HTML report.

pub mod history;

use lookback_checker::picture;
use maud::Html;

/// The style sheet that all HTML reports share.
const STYLE: &str = include_str!("page.css");

/// A self-contained page. `style` extends the shared style sheet.
pub fn document(title: &str, style: &str, body: &Html) -> String {
    let body = Html::from_already_escaped(lookback_command::sanitised(&body.clone().into_string()));
    picture::document(title, &format!("{STYLE}{style}"), &body).into_string()
}
