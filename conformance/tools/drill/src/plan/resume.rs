//! Decides how a drill continues from the file of `--resume`:
//!
//! - If it has its verdict already, or an obstacle prevents it from continuing, it only cleans up.
//! - If its restored table (the copy) exists or may still appear, it continues with that copy.
//! - Otherwise it starts again.

use lookback_client::body::table_name;
use serde_json::{Value, json};

use super::{Obstacle, Plan};
use crate::description::identity;
use crate::jobs;
use crate::json::JsonPointerExt;
use crate::options::Origin;
use crate::record::{STALE_AFTER_S, Status};

/// Why a resumed drill only cleans up.
pub(crate) enum Ending {
    /// An earlier invocation has reached the verdict.
    Judged,
    /// The drill cannot go on, for this reason.
    Obstructed(String),
}

impl Plan {
    /// Fills the plan in for a drill that an earlier invocation has begun.
    pub(super) async fn resume(&mut self) -> Result<(), Obstacle> {
        self.check_subject()?;
        self.planned_at_s = self.service.now().await?;
        let state = self.checkpoint.get();
        let is_stale = self.resumed_after_s() > Some(STALE_AFTER_S);
        let is_given = self.options.copy.is_some();
        // The job is asked first, because its table exists once it has ended.
        let is_copy_found = match &state.job {
            _ if is_given => false,
            Some(id) if jobs::is_own_running(&self.copy_service, id).await? => true,
            _ => {
                let copy = self.copy_service.table_or_soon(self.name()).await?;
                copy.is_some_and(|it| it.text("/TableStatus") != "DELETING")
            }
        };
        let has_copy = is_copy_found || (self.starts_job() && state.has_unknown_job());
        // A failed check is final. The exception is `time`: a slow restore can still be compared if its copy exists.
        let is_judged = state.record.as_ref().is_some_and(|record| {
            let mut failures = record.checks.iter().filter(|it| it.status == Status::Failed);
            record.is_complete || failures.any(|it| it.name != "time" || !has_copy)
        });
        // Without its copy, the drill starts again under its name, so that its clean-up covers the earlier files.
        self.checkpoint.is_resumed = is_judged || is_given || has_copy;
        let read = match is_judged {
            true => self.read_source().await.and_then(|_| self.check_subject()),
            false => self.read().await,
        };
        // Where neither the source nor the copy is found, the account may be wrong, and a clean-up would miss the copy.
        let is_right_account = is_copy_found || !self.source_description.is_null();
        self.may_be_in_wrong_account = !is_right_account;
        let judged_id = state.record.as_ref().and_then(|it| it.copy_id.as_ref());
        let is_replaced = match judged_id.filter(|_| is_judged && !is_stale) {
            Some(id) => {
                let copy = self.copy_service.table(self.copy_name()).await?;
                copy.is_some_and(|it| identity(&it) != *id)
            }
            None => false,
        };
        self.ending = match read {
            Err(mismatch @ Obstacle::Mismatch(_)) => return Err(mismatch),
            Err(obstacle) if !is_stale && !is_right_account => return Err(obstacle),
            _ if is_replaced => {
                Some(Ending::Obstructed("the copy that it has checked was replaced by another table".to_owned()))
            }
            _ if is_judged => Some(Ending::Judged),
            Ok(()) => None,
            Err(obstacle @ Obstacle::Passing(_)) if !is_stale => return Err(obstacle),
            Err(Obstacle::Lasting(why) | Obstacle::Passing(why)) => {
                // Messages have the form "reason; advice". The advice is meant for a new drill, so it is dropped.
                let reason = why.split("; ").next().unwrap_or_default();
                Some(Ending::Obstructed(reason.to_owned()))
            }
        };
        if self.ending.is_some() {
            self.checkpoint.is_resumed = true;
            table_name(state.subject.text("/table")).clone_into(&mut self.table);
        }
        Ok(())
    }

    /// The time from the drill's first start to the start of this invocation. `None` unless the drill is resumed.
    pub(super) fn resumed_after_s(&self) -> Option<f64> {
        let state = self.checkpoint.get();
        let requested_s = Some(state.timing.requested_s).filter(|it| *it > 0.0);
        let began_s = state.began_s.or(requested_s);
        let began_s = began_s.filter(|_| self.checkpoint.is_resumed)?;
        Some((self.planned_at_s - began_s).max(0.0))
    }

    /// The table's ARN and the options that decide what is created.
    pub(super) fn subject(&self) -> Value {
        let options = &self.options;
        let is_own_copy_apart = self.services().count() > 1;
        json!({
            "table": self.source_description.at("/TableArn"),
            "origin": match &options.origin {
                Origin::Latest => Value::Null,
                Origin::At(at_us) => json!(at_us),
                Origin::Backup(arn) => json!(arn),
            },
            "copy": options.copy,
            "restore_job": options.restore_job,
            "point_in_time": options.is_copy_of_instant.then_some(true),
            "of_backup": options.is_copy_of_backup.then_some(true),
            "bucket": options.bucket.as_ref().map(|it| format!("{}/{}", it.name, it.prefix)),
            "export_kms_key": options.export_kms_key,
            "copy_region": is_own_copy_apart.then(|| self.copy_service.region()),
            "copy_kms_key": options.copy_kms_key,
            "bucket_owner": options.bucket_owner,
        })
    }

    /// Fails if the file of `--resume` is of another drill, as far as the options and the source that has been read
    /// show.
    pub(super) fn check_subject(&self) -> Result<(), Obstacle> {
        let (state, subject) = (self.checkpoint.get(), self.subject());
        let members = subject.as_object().into_iter().flatten();
        let members = members.filter(|(name, value)| match name.as_str() {
            "table" => !value.is_null(),
            // The files of 0.4.0 lack it.
            "restore_job" => state.subject.get(name).is_some(),
            _ => true,
        });
        let mut pairs = Vec::from_iter(members.map(|(name, value)| {
            let earlier = state.subject.get(name).cloned().unwrap_or_default();
            (name.as_str(), earlier, value.clone())
        }));
        let earlier_table = table_name(state.subject.text("/table"));
        if let Some(table) = self.options.table.as_ref().filter(|_| !earlier_table.is_empty()) {
            pairs.push(("table", json!(earlier_table), json!(table_name(table))));
        }
        if let Some(record) = &state.record {
            let region = self.service.region();
            let shard = record.shard.as_deref().unwrap_or("0/1");
            pairs.push(("region", json!(record.region), json!(region)));
            pairs.push(("shard", json!(shard), json!(self.options.shard.to_string())));
        }
        match pairs.iter().find(|(_, earlier, now)| earlier != now) {
            Some((name, earlier, now)) if self.has_predecessor => Err(Obstacle::Mismatch(format!(
                "the file of --resume is of another drill: its {name} is {earlier} instead of {now}; run that one to its end, or \
                 sweep and delete the file"
            ))),
            _ => Ok(()),
        }
    }
}
