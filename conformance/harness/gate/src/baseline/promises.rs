//! Renders the table at the top of a comparison of two builds. It has a row for each *promise* (a guarantee of
//! DynamoDB, such as that a backup survives its table), and says whether the baseline and the changed build keep it.

use lookback_command::sanitised;
use lookback_reporting::lines::wrapped;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Comparison;

/// The indentation of a reason below its promise.
const REASON_INDENT: usize = 6;

/// What one build has shown of a promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PromiseCell {
    /// Such as `kept` or `broken`.
    pub answer: String,
    /// Why it is not kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The class of its colour on a page.
    #[serde(skip)]
    pub style: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComparedPromise {
    pub promise: String,
    pub baseline: PromiseCell,
    pub change: PromiseCell,
}

impl PromiseCell {
    fn markup(&self) -> Html {
        html! {
            td {
                strong class=(self.style) { (self.answer) }
                @if let Some(reason) = &self.reason { ": " (reason) }
            }
        }
    }
}

impl Comparison {
    /// The headings of the two columns. If both builds have the same name, "baseline" and "change" are added.
    pub(super) fn column_headings(&self) -> [String; 2] {
        match self.baseline == self.change {
            true => ["baseline", "change"].map(|it| format!("{} ({it})", self.change)),
            false => [self.baseline.clone(), self.change.clone()],
        }
    }

    /// A line for each promise. If the answer has changed and the change does not keep the promise, the reason follows.
    pub(super) fn promises_text(&self, columns: Option<usize>) -> String {
        let rows = &self.promises;
        let Some(promise_width) = rows.iter().map(|it| it.promise.chars().count()).max() else {
            return String::new();
        };
        let [baseline, change] = self.column_headings();
        let answers = rows.iter().map(|it| &it.baseline.answer).chain([&baseline]);
        let width = answers.map(|it| it.chars().count()).max().unwrap_or(0);
        let line =
            |promise: &str, before: &str, now: &str| format!("  {promise:promise_width$}  {before:width$}  {now}\n");
        let mut text = line("", &baseline, &change);
        for row in rows {
            text += &line(&row.promise, &row.baseline.answer, &row.change.answer);
            let reason = row.change.reason.as_ref();
            if let Some(reason) = reason.filter(|_| row.baseline.answer != row.change.answer) {
                let indented = format!("{:REASON_INDENT$}{reason}", "");
                text += wrapped(&indented, REASON_INDENT, columns).trim_end();
                text.push('\n');
            }
        }
        sanitised(&text) + "\n"
    }

    pub(super) fn promises_markup(&self) -> Html {
        html! {
            @if !self.promises.is_empty() {
                table.rows {
                    thead {
                        tr {
                            th scope="col" { "promise" }
                            @for name in self.column_headings() { th scope="col" { (name) } }
                        }
                    }
                    tbody {
                        @for row in &self.promises {
                            tr { th scope="row" { (row.promise) } (row.baseline.markup()) (row.change.markup()) }
                        }
                    }
                }
            }
        }
    }
}
