//! A script as a list of steps, and as the file of a case.

use serde_json::{Value, json};

use super::{Origin, Script};

impl Script {
    /// The origin of each step of the case.
    pub fn origins(&self) -> &[Origin] {
        &self.origins
    }

    /// The fields of the case that say how its steps run.
    fn settings(&self) -> impl Iterator<Item = (&str, Value)> {
        let buckets = json!(Vec::from_iter(self.has_bucket.then_some("files")));
        let needs = (!self.needs.is_empty()).then(|| ("needs", json!(self.needs)));
        let overlaps = self.overlaps.iter().map(|(kind, it)| (*kind, json!(it)));
        [("buckets", buckets)].into_iter().chain(needs).chain(overlaps)
    }

    /// The text of the case file, with one step on each line. A failure is reported under `clause`, unless that is
    /// empty. `why` explains the purpose of the case.
    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> String {
        let mut clauses = Vec::from_iter((!clause.is_empty()).then_some(clause));
        for origin in self.origins.iter().rev() {
            if !origin.clause.is_empty() && !clauses.contains(&origin.clause) {
                clauses.push(origin.clause);
            }
        }
        let head = [("title", json!(title)), ("clauses", json!(clauses)), ("why", json!(why))];
        let head = head.into_iter().chain(self.settings());
        let head = String::from_iter(head.map(|(name, it)| format!("  \"{name}\": {it},\n")));
        let steps = Vec::from_iter(self.steps.iter().map(Value::to_string)).join(",\n    ");
        format!("{{\n{head}  \"steps\": [\n    {steps}\n  ]\n}}\n")
    }
}
