//! Runs a list of steps in order.

use std::time::Instant;

use futures::future::BoxFuture;

use super::judge;
use super::session::{Session, Stop};
use crate::case::{CallStep, Step, WaitStep};

impl Session<'_> {
    /// Runs the steps. If one ends the case, `step_location` and `step_path` still point to it.
    pub(super) fn run_steps<'s>(
        &'s mut self,
        steps: &'s [Step],
    ) -> BoxFuture<'s, Result<(), Stop>> {
        Box::pin(async move {
            let first_index = self.next_resume_index().unwrap_or(0);
            for (index, step) in steps.iter().enumerate().skip(first_index) {
                self.check_interrupted()?;
                self.step_location.push(index.to_string());
                self.step_path.push(index);
                self.step_label = step.label();
                let description = match step {
                    Step::Wait(WaitStep { why: Some(why), .. }) => {
                        format!("{} ({why})", self.step_label)
                    }
                    _ => self.step_label.clone(),
                };
                let (shared, id) = (&self.options.shared, &self.case.id);
                shared
                    .current_steps()
                    .insert(id.clone(), (Instant::now(), description));
                let outcome = self.run_step(step).await;
                shared.current_steps().remove(id);
                match outcome {
                    // A case whose right response is unknown (`unspecified`) does not continue after a mismatch.
                    Err(Stop::Fail(failure)) if self.case.unspecified.is_none() => {
                        let failure = self.name_origin(step, *failure).await;
                        self.handle_step_failure(step, failure)?
                    }
                    outcome => outcome?,
                }
                self.step_path.pop();
                self.step_location.pop();
            }
            Ok(())
        })
    }

    async fn run_step(&mut self, step: &Step) -> Result<(), Stop> {
        match step {
            Step::Call(step) => self.run_call_past_invariant_failure(step).await,
            Step::Wait(step) => self.run_wait(step).await,
            Step::Table(step) => self.run_table(step).await,
            Step::Items(step) => self.run_items(step).await,
            Step::Pages(step) => self.run_pages(step).await,
            Step::Put(step) => self.run_put(step).await,
            Step::Objects(step) => self.run_objects(step).await,
            Step::Object(step) => self.run_object(step).await,
            Step::Export(step) => self.run_export(step).await,
            Step::Let(step) => self.run_let(step).await,
            Step::Each(step) => self.run_each(step).await,
        }
    }

    /// Runs a `call` step. If an intermediate response of its poll violates the invariant in `always`, that is recorded and the
    /// poll continues without the invariant, because later steps need the awaited state.
    async fn run_call_past_invariant_failure(&mut self, step: &CallStep) -> Result<(), Stop> {
        let outcome = self.run_call(step).await;
        let (Err(Stop::Fail(failure)), Some(always), None) =
            (&outcome, &step.always, &self.case.unspecified)
        else {
            return outcome;
        };
        let always = self.expectation(always).await?;
        let answer = self
            .last_exchange
            .as_ref()
            .and_then(|(_, answer)| answer.as_ref());
        // Return any failure that the invariant did not cause.
        if answer.is_none_or(|it| judge::differences(&always, it) != failure.differences) {
            return outcome;
        }
        self.record_mismatch(failure.as_ref().clone());
        self.run_call(&CallStep {
            always: None,
            ..step.clone()
        })
        .await
    }
}
