//! Runs a list of steps in order.

use std::time::Instant;

use futures::future::BoxFuture;

use super::aftermath;
use crate::case::generated::WRITE;
use crate::case::{CallStep, Step, WaitStep};
use crate::finding::StepKind;
use crate::judge::{insight, response};
use crate::run::observe::session::{Session, Stop};
use crate::transcript::writes::writes_items;
use crate::verdict::trail::Ending;

impl Session<'_> {
    /// Runs the steps. If one ends the case, `step_location` and `step_path` still point to it.
    pub(in crate::run) fn run_steps<'s>(
        &'s mut self,
        steps: &'s [Step],
    ) -> BoxFuture<'s, Result<(), Stop>> {
        Box::pin(async move {
            let first_index = self.next_resume_index().unwrap_or(0);
            for (index, step) in steps.iter().enumerate().skip(first_index) {
                self.check_interrupted()?;
                self.step_location.push(index.to_string());
                if self.attempt.omitted.contains(&self.step_id().position) {
                    self.step_location.pop();
                    continue;
                }
                self.step_path.push(index);
                (self.step_label, self.step_kind) = (step.label(), kind_of(step));
                if !writes(step)
                    && let Some(transcript) = self.controls.of_case()
                {
                    transcript.hold();
                }
                let description = match step {
                    Step::Wait(WaitStep { why: Some(why), .. }) => {
                        format!("{} ({why})", self.step_label)
                    }
                    _ if self.step_kind == StepKind::GeneratedWrites => {
                        "generated writes".to_owned()
                    }
                    _ => self.step_label.clone(),
                };
                let (shared, id) = (&self.options.shared, &self.case.id);
                shared
                    .current_steps()
                    .insert(id.clone(), (Instant::now(), description));
                let remaining = steps.get(index..).unwrap_or_default();
                self.before_step(remaining).await;
                self.plan_meanwhile(remaining);
                let before = aftermath::tables_before(self, step).await;
                self.skip_output_before(step);
                let outcome = self.run_step(step).await;
                self.after_step(step);
                shared.current_steps().remove(id);
                self.note_on_trail(&outcome);
                if self.options.shared.is_beside_baseline {
                    self.note_job(step);
                }
                let outcome = match outcome {
                    Err(stop) => {
                        let outcome = self.past_write(step, stop.clone()).await;
                        if let (Ok(()), Stop::Fail(findings)) = (&outcome, stop) {
                            self.trail.further_findings.extend(findings.0);
                        }
                        outcome
                    }
                    done => done,
                };
                match outcome {
                    Err(Stop::Fail(mut findings)) => {
                        self.repeat_read(step, &mut findings).await;
                        let index = self.step_path.first().copied().unwrap_or(0);
                        crate::blame::name_path(self.case, index, step, &mut findings);
                        // A case whose right response is unknown does not continue after a mismatch.
                        if self.case.unspecified.is_some() {
                            return Err(Stop::Fail(findings));
                        }
                        if let Some(first) = findings.0.first_mut()
                            && first.insight.is_none()
                        {
                            first.insight = insight::of_rejection(self.case, step, first);
                        }
                        self.explain_by_import(step, &mut findings).await;
                        let was_sent = self.missing_variable.is_none();
                        let outcome = self.handle_step_failure(step, findings);
                        let is_unrejected =
                            matches!(self.trail.ending, Some(Ending::NotRejected { .. }));
                        match is_unrejected
                            && Box::pin(aftermath::look_and_undo(self, step, before)).await
                        {
                            true => self.trail.ending = None,
                            false => outcome?,
                        }
                        if was_sent {
                            self.note_checked();
                        }
                    }
                    outcome => outcome?,
                }
                if writes(step) {
                    self.skip_output();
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
        // A write takes a detour instead.
        if writes_items(&step.call) && self.case.takes_detours() {
            return outcome;
        }
        let always = self.expectation(always).await?;
        let answer = self
            .last_exchange
            .as_ref()
            .and_then(|(_, answer)| answer.as_ref());
        // Return any failure that the invariant did not cause.
        if answer.is_none_or(|it| self.findings(response::findings(&always, it)) != *failure) {
            return outcome;
        }
        self.record_mismatch(failure.clone());
        self.run_call(&CallStep {
            always: None,
            ..step.clone()
        })
        .await
    }
}

/// Whether a step writes items.
pub(in crate::run) fn writes(step: &Step) -> bool {
    matches!(step, Step::Call(it) if it.call == WRITE || writes_items(&it.call))
}

pub(in crate::run) fn kind_of(step: &Step) -> StepKind {
    let other = |name: &str| StepKind::Other(name.to_owned());
    match step {
        Step::Call(step) if step.call == WRITE => StepKind::GeneratedWrites,
        Step::Call(step) => StepKind::Call(step.call.clone()),
        Step::Pages(step) => StepKind::Pages(step.pages.clone()),
        Step::Items(step) => StepKind::Items {
            reads_index: step.index.is_some(),
        },
        Step::Export(_) => StepKind::Export,
        Step::Table(_) => StepKind::Table,
        Step::Wait(_) => other("wait"),
        Step::Put(_) => other("put"),
        Step::Objects(_) => other("objects"),
        Step::Object(_) => other("object"),
        Step::Let(_) => other("let"),
        Step::Each(_) => other("each"),
    }
}
