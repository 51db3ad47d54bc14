//! Runs the stages of a restore drill, which the [crate documentation](crate) lists. With `--resume`, the report so far
//! is saved after each stage.

use std::panic::AssertUnwindSafe;

use futures::FutureExt;
use lookback_account::clean::CleanupReport;
use lookback_command::CommandError;

use crate::json::JsonPointerExt;
use crate::plan::{Ending, Plan};
use crate::record::{Report, Status};
use crate::restore::{Progress, Work, heartbeat};
use crate::verdict::{self, Limits};
use crate::{cleanup, compare, restore, validation};

/// One drill. Call [`Drill::run`], and then always [`Drill::clean_up`].
pub struct Drill {
    /// The current step, for a progress display.
    pub progress: Progress,
    work: Work,
}

impl Drill {
    /// A drill that has not started.
    pub fn new(plan: Plan) -> Self {
        let work = Work::new(plan);
        Self { progress: work.progress.share(), work }
    }

    /// Restores and compares, until that is done or `interrupt` completes. Nothing is deleted yet, so [`Report::left`]
    /// lists everything that was created.
    pub async fn run(&self, interrupt: impl Future<Output = ()>) -> Report {
        let plan = &self.work.plan;
        let mut report = plan.record();
        let result = tokio::select! {
            // A panic has printed its message, and must not prevent the clean-up.
            result = AssertUnwindSafe(self.run_stages(&mut report)).catch_unwind() => {
                result.unwrap_or_else(|_| Err(CommandError("ended by a defect of Lookback".to_owned())))
            }
            () = interrupt => Err(CommandError("interrupted".to_owned())),
        };
        self.work.stop().await;
        // The request for the copy may still be on its way.
        if plan.checkpoint.get().timing.requested_s > 0.0 {
            plan.copy_service.note_possible_copy();
        }
        if let Err(error) = result {
            // Save any failure that was found before the error, because it is final. Saving may fail: the error may be
            // that the file cannot be written.
            drop(self.save(&mut report));
            report.add_check("drill", Status::Error, error.0);
        }
        report.left = plan.services().flat_map(cleanup::labels).collect();
        report
    }

    async fn run_stages(&self, report: &mut Report) -> Result<(), CommandError> {
        let work = &self.work;
        // Save the drill's name before anything is created, so that a resumed drill can find its resources.
        self.save(report)?;
        match &work.plan.ending {
            Some(Ending::Judged) => return Ok(()),
            Some(Ending::Obstructed(why)) => {
                let detail = format!("the drill cannot go on: {why}");
                report.add_check("resume", Status::Unproved, detail);
                return Ok(());
            }
            None => {}
        }
        let restored = restore::run(work, report).await?;
        let copy = restored.copy.clone();
        if !work.plan.copy_service.is_beside(&work.plan.service) {
            report.copy_arn = Some(copy.text("/TableArn").to_owned());
        }
        self.save(report)?;
        let comparison = async {
            let scanned = compare::content(work, restored, report).await;
            let scanned = self.save_if_valid(scanned, report).await?;
            let read = compare::reads(work, scanned, report).await;
            self.save_if_valid(read, report).await
        };
        tokio::select! {
            biased;
            never = heartbeat::send_periodically(work, Some(&copy)) => match never {},
            result = comparison => result,
        }
    }

    /// Saves what a comparison has found. If the table of `--copy` was deleted or replaced meanwhile, the comparison
    /// may have read another table, so the report is rolled back and this fails.
    async fn save_if_valid<T>(&self, result: Result<T, CommandError>, report: &mut Report) -> Result<T, CommandError> {
        let plan = &self.work.plan;
        if let Err(error) = plan.confirm_given_copy().await {
            if let Some(saved) = plan.checkpoint.get().record {
                *report = saved;
            }
            return Err(error);
        }
        let value = result?;
        self.save(report).map(|()| value)
    }

    /// Updates the checks that depend on limits, and writes the report to the file of `--resume`.
    fn save(&self, report: &mut Report) -> Result<(), CommandError> {
        let plan = &self.work.plan;
        verdict::judge(report, &Limits::of(&plan.options));
        plan.checkpoint.save(|state| state.record = Some(report.clone()))
    }

    /// Whether the drill has ended early, and a later invocation could finish it with what this one has created.
    pub fn can_resume(&self, report: &Report) -> bool {
        self.work.plan.options.resume.is_some()
            && report.check("drill").is_some()
            && report.check("age").is_none()
            && !report.left.is_empty()
    }

    /// Reports the final verdict to the job of `--restore-job`. Returns false, and sends nothing, if the drill has
    /// neither passed nor failed.
    pub async fn send_validation(&self, report: &mut Report) -> bool {
        let plan = &self.work.plan;
        let Some(job) = &plan.options.restore_job else {
            return false;
        };
        let check = validation::send(&plan.copy_service, job, report).await;
        let is_sent = check.is_some();
        report.checks.extend(check);
        is_sent
    }

    /// Deletes the copy and the exported files. A restore or an export that is under way has to end first.
    pub async fn clean_up(&self, report: &mut Report) {
        self.progress.set("deleting what the drill created");
        let (plan, mut cleanup) = (&self.work.plan, CleanupReport::default());
        // If the clean-up is cut short, a resumed drill must not rely on half-deleted exports.
        drop(plan.checkpoint.save(|state| state.round = state.round.wrapping_add(1)));
        let has_unknown_export = self.work.has_unknown_export().await;
        if plan.starts_job() {
            let service = &plan.copy_service;
            service.target.wait_until_idle(service.patience).await;
            if let Err(error) = plan.checkpoint.get().wait_for_job(service).await {
                cleanup.left.push(format!("{}: its restore job may still create it: {error}", service.copy()));
            }
        }
        let mut caveats = Vec::new();
        for service in plan.services() {
            caveats.extend(cleanup::delete(service, &mut cleanup).await);
        }
        if let Some(bucket) = plan.options.bucket.as_ref().filter(|_| has_unknown_export) {
            let folder = plan.folder(bucket).resource();
            cleanup.left.push(format!("{folder}: an export whose response was lost may still write there"));
        }
        if cleanup.left.is_empty()
            && let Err(error) = plan.checkpoint.discard()
        {
            cleanup.left.push(format!("the file of --resume: {error}"));
        }
        let status = match cleanup.left.is_empty() {
            true => Status::Passed,
            false => Status::Error,
        };
        let detail = match caveats.first() {
            _ if status == Status::Error => "something could not be deleted".to_owned(),
            _ if plan.may_be_in_wrong_account => format!(
                "nothing is left in this account, but the drill has not found its source or its copy here. If it began with \
                 other credentials, run `lookback sweep --prefix {}` with those",
                plan.name()
            ),
            Some(caveat) => format!("the copy and the files are deleted, but {caveat}"),
            None => "everything that the drill created is deleted".to_owned(),
        };
        report.add_check("clean-up", status, detail);
        report.left = cleanup.left;
    }
}
