//! The result of a restore drill, for the terminal and as JSON, JUnit XML and HTML.

mod html;
mod junit;
mod text;

use serde_json::json;

use crate::json::with_member;
pub use crate::record::{Check, Data, Report, Setting, SettingState, Status, Times};

impl Report {
    /// The report as JSON, with `version` and `verdict`.
    pub fn json(&self) -> String {
        let report = with_member(json!(self), "version", 1);
        format!(
            "{:#}\n",
            with_member(report, "verdict", json!(self.verdict()))
        )
    }
}
