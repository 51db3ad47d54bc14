//! The result of a restore drill, for the terminal and as JSON, JUnit XML and HTML.
//!
//! It is printed before the clean-up, and its files are written both before and after that. Each drill first deletes the
//! earlier reports in these files, even with `--dry-run`.

mod html;
mod junit;
mod text;

use serde_json::json;

use crate::json::with_member;
pub use crate::record::{Check, Data, Report, Setting, SettingState, Status, Times};

impl Report {
    /// Whether a text is a report of a drill, in any of its formats.
    #[doc(hidden)]
    pub fn is_written_in(text: &str) -> bool {
        let is_json = || {
            let value: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
            ["verdict", "table", "copy", "checks"]
                .iter()
                .all(|name| value.get(name).is_some())
        };
        text.contains("<h1>Restore drill: ") || text.contains(r#" classname="drill."#) || is_json()
    }

    /// The report as JSON, with `version` and `verdict`.
    pub fn json(&self) -> String {
        let report = with_member(json!(self), "version", 1);
        format!(
            "{:#}\n",
            with_member(report, "verdict", json!(self.verdict()))
        )
    }
}
