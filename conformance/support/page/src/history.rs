//! The page of a checked history that has no violation. [`lookback_checker::picture::html`] draws a violation.

use lookback_checker::conclusion::Conclusion;
use maud::html;

use super::document;

/// Renders a self-contained page with the conclusion as its heading, and `details` as preformatted text.
pub fn render(conclusion: &Conclusion, details: &str) -> String {
    let body = html! {
        main {
            h1 { (conclusion.sentence()) }
            pre tabindex="0" { (details) }
        }
    };
    document(&format!("Lookback: {}", conclusion.label()), "", &body)
}
