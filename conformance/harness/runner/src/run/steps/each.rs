//! The `each` step: a loop that runs its nested steps once for each value of its variables.

use std::collections::BTreeSet;

use lookback_case_format::pattern::difference::{shortened, shown};
use lookback_case_format::program::Each;
use lookback_judge::journal::Stop;

use super::step::run_steps;
use super::suspend::next_resume_index;
use crate::run::observe::session::Session;

pub async fn run_each(session: &mut Session<'_>, step: &Each) -> Result<(), Stop> {
    let resumed_iteration = next_resume_index(&mut session.at);
    let mut labels = BTreeSet::new();
    for iteration in resumed_iteration.unwrap_or(0)..step.rounds() {
        let mut assignments = Vec::new();
        for (name, values) in &step.each {
            let saved = session.bindings.get(name).filter(|_| resumed_iteration == Some(iteration));
            let value = match (saved, values.get(iteration)) {
                (Some(value), _) => value,
                (None, Some(value)) => session.value(value).await?,
                (None, None) => continue,
            };
            // Shows the value before substitution: expectation files contain this text, so it must be the same in every
            // run.
            let template = values.get(iteration).unwrap_or(&value);
            assignments.push(format!("{name}={}", shortened(&shown(template), 60)));
            session.bindings.set(name, value);
        }
        let mut label = format!("do[{}]", assignments.join(", "));
        // Long values may look alike, and two builds are compared by position.
        if session.env.policy().makes_every_check && !labels.insert(label.clone()) {
            label += &format!("#{iteration}");
        }
        session.at.enter(label, iteration);
        run_steps(session, &step.steps).await?;
        session.at.leave();
    }
    Ok(())
}
