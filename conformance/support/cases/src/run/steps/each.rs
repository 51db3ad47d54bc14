//! The `each` step: a loop that runs its nested steps once for each value of its variables.

use std::collections::BTreeSet;

use crate::case::EachStep;
use crate::pattern::difference::{shortened, shown};
use crate::run::observe::session::{Session, Stop};

impl Session<'_> {
    pub(in crate::run) async fn run_each(&mut self, step: &EachStep) -> Result<(), Stop> {
        let resumed_iteration = self.next_resume_index();
        let mut labels = BTreeSet::new();
        for iteration in resumed_iteration.unwrap_or(0)..step.rounds() {
            let mut assignments = Vec::new();
            for (name, values) in &step.each {
                let saved = self
                    .bindings
                    .get(name)
                    .filter(|_| resumed_iteration == Some(iteration));
                let value = match (saved, values.get(iteration)) {
                    (Some(value), _) => value,
                    (None, Some(value)) => self.value(value).await?,
                    (None, None) => continue,
                };
                // Shows the value before substitution: expectation files contain this text, so it must be the same in every run.
                let template = values.get(iteration).unwrap_or(&value);
                assignments.push(format!("{name}={}", shortened(&shown(template), 60)));
                self.bindings.set(name, value);
            }
            let mut label = format!("do[{}]", assignments.join(", "));
            // Long values may look alike, and two builds are compared by position.
            if self.options.shared.is_beside_baseline && !labels.insert(label.clone()) {
                label += &format!("#{iteration}");
            }
            self.step_location.push(label);
            self.step_path.push(iteration);
            self.run_steps(&step.steps).await?;
            self.step_path.pop();
            self.step_location.pop();
        }
        Ok(())
    }
}
