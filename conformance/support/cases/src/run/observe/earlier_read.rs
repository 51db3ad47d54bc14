//! Blames the wrong items of an export that is compared with what earlier steps have read.
//!
//! If the export agrees with its control and the live table with the model, then the expected items are the wrong ones.

use serde_json::Value;

use super::session::Session;
use crate::blame::timeline::Items;
use crate::case::Step;
use crate::finding::{Blamed, Findings, Insight, RecoveryPath};
use crate::run::steps::mismatch::bound_variables;

impl Session<'_> {
    /// Moves the blame from a right live table to the path of the first earlier read that no control confirms.
    pub(in crate::run) async fn blame_earlier_read(
        &mut self,
        step: &Step,
        findings: &mut Findings,
    ) {
        let expects_read =
            matches!(step, Step::Export(it) if it.lists().any(|(_, list)| list.is_string()));
        if !expects_read || findings.0.iter().all(|it| it.blamed != Blamed::LiveTable) {
            return;
        }
        let index = self.step_path.first().copied().unwrap_or(0);
        let was = self.step_aside();
        if !self.has_wrong_live_table().await
            && let Some((label, path)) = self.unconfirmed_read(index).await
        {
            let of_live_table = findings
                .0
                .iter_mut()
                .filter(|it| it.blamed == Blamed::LiveTable);
            let mut insight = Some(Insight::EarlierRead(label));
            for finding in of_live_table {
                (finding.blamed, finding.insight) = (Blamed::Path(path), insight.take());
            }
        }
        self.step_back(was);
    }

    /// The label of its step, and its path.
    async fn unconfirmed_read(&mut self, step_count: usize) -> Option<(String, RecoveryPath)> {
        let case = self.case;
        for (index, step) in case.steps.iter().enumerate().take(step_count) {
            for (name, pointer) in bound_variables(step).into_iter().flatten() {
                let is_unconfirmed = match (step, pointer.as_str()) {
                    (Step::Export(it), "/items") => {
                        self.agrees_with_control(&it.export, name).await != Some(true)
                    }
                    (_, pointer) => matches!(pointer, "/records" | "/Items"),
                };
                if is_unconfirmed {
                    return Some((
                        step.label(),
                        RecoveryPath::of_compared_items(case, index, step)?,
                    ));
                }
            }
        }
        None
    }

    /// Whether the items of a full export, which `variable` holds, are those of its control.
    async fn agrees_with_control(&mut self, export: &str, variable: &str) -> Option<bool> {
        let Value::Array(items) = self.bindings.get(variable)? else {
            return None;
        };
        let arn = self.bindings.string(export).ok()?;
        let states = self
            .controls
            .timeline
            .as_ref()?
            .source_of_export(&arn)?
            .states
            .clone();
        let listed = Items::Listed(items.clone());
        let (_, control) = self.nearest_control(&states, Some(&listed)).await?;
        Some(control.distance(&items) == 0)
    }
}
