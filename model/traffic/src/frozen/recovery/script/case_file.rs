//! A script as a list of steps, and as the file of a case.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Origin, Script};

impl Script {
    /// The script of a program from another generator.
    #[doc(hidden)]
    pub fn of_steps(
        steps: impl Iterator<Item = (Value, Origin)>,
        has_bucket: bool,
        needs: BTreeSet<&'static str>,
        takes_detours: bool,
        overlaps: BTreeMap<&'static str, BTreeMap<usize, usize>>,
    ) -> Self {
        let (steps, origins) = steps.unzip();
        Self {
            steps,
            origins,
            has_bucket,
            needs,
            takes_detours,
            overlaps,
            ..Self::default()
        }
    }

    /// The origin of each step of the case.
    pub fn origins(&self) -> &[Origin] {
        &self.origins
    }

    #[doc(hidden)]
    pub fn operation_count(&self) -> usize {
        self.origins.last().map_or(0, |it| it.step + 1)
    }

    /// The script up to and including this step of its case.
    #[doc(hidden)]
    #[must_use]
    pub fn ending_at(&self, last: usize) -> Self {
        let mut script = self.clone();
        script.steps.truncate(last + 1);
        script.origins.truncate(last + 1);
        for counts in script.overlaps.values_mut() {
            counts.retain(|first, count| {
                *count = last.saturating_sub(*first).min(*count);
                *count > 0
            });
        }
        script.overlaps.retain(|_, it| !it.is_empty());
        script
    }

    /// The fields of the case that say how its steps run.
    fn settings(&self) -> impl Iterator<Item = (&str, Value)> {
        let settings = [
            Some((
                "buckets",
                json!(Vec::from_iter(self.has_bucket.then_some("files"))),
            )),
            (!self.needs.is_empty()).then(|| ("needs", json!(self.needs))),
            self.takes_detours.then_some(("detours", json!(true))),
        ];
        let overlaps = self.overlaps.iter().map(|(kind, it)| (*kind, json!(it)));
        settings.into_iter().flatten().chain(overlaps)
    }

    /// The text of the case file, with one step on each line. A failure is reported under `clause`, unless that is empty.
    /// `why` explains the purpose of the case.
    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> String {
        let mut clauses = Vec::from_iter((!clause.is_empty()).then_some(clause));
        for origin in self.origins.iter().rev() {
            if !origin.clause.is_empty() && !clauses.contains(&origin.clause) {
                clauses.push(origin.clause);
            }
        }
        let head = [
            ("title", json!(title)),
            ("clauses", json!(clauses)),
            ("why", json!(why)),
        ];
        let head = head.into_iter().chain(self.settings());
        let head = String::from_iter(head.map(|(name, it)| format!("  \"{name}\": {it},\n")));
        let steps = Vec::from_iter(self.steps.iter().map(Value::to_string)).join(",\n    ");
        format!("{{\n{head}  \"steps\": [\n    {steps}\n  ]\n}}\n")
    }
}
