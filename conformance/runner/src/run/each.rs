//! `each`: the same steps once for each value.

use super::session::{Session, Stop};
use crate::case::EachStep;
use crate::pattern::difference::{shortened, shown};

impl Session<'_> {
    pub(super) async fn run_each(&mut self, step: &EachStep) -> Result<(), Stop> {
        let entered = self.next_resume_index();
        for round in entered.unwrap_or(0)..step.rounds() {
            let mut tried = Vec::new();
            for (name, values) in &step.each {
                let kept = self.bindings.get(name).filter(|_| entered == Some(round));
                let value = match (kept, values.get(round)) {
                    (Some(value), _) => value,
                    (None, Some(value)) => self.value(value).await?,
                    (None, None) => continue,
                };
                // Shows the value before substitution: expectation files contain this text, so it must be the same in every run.
                let written = values.get(round).unwrap_or(&value);
                tried.push(format!("{name}={}", shortened(&shown(written), 60)));
                self.bindings.set(name, value);
            }
            self.place.push(format!("do[{}]", tried.join(", ")));
            self.path.push(round);
            self.run_steps(&step.steps).await?;
            self.path.pop();
            self.place.pop();
        }
        Ok(())
    }
}
