//! Builds a drill's initial report (its *record*) from the plan, before anything is restored.

use lookback_client::Target;
use lookback_formats::manifest::ManifestTime;

use super::Plan;
use crate::description::identity;
use crate::json::{JsonPointerExt, seconds};
use crate::options::Origin;
use crate::record::{Authority, Band, Report, Times};

impl Plan {
    /// The record with which this invocation begins.
    pub(crate) fn record(&self) -> Report {
        let (state, target) = (self.checkpoint.get(), self.service.target.describe());
        let resumed_after_s = self.resumed_after_s();
        if let Some(mut saved) = state.record.filter(|_| self.ending.is_some()) {
            saved.times.resumed_after_s = resumed_after_s;
            return saved;
        }
        let unchecked_resources = "Anything about auto scaling, alarms, IAM policies, stream consumers and AWS Backup plans. They are kept outside \
                       the table, and a restore does not bring them back.";
        let (arn, window) = (state.subject.text("/table"), self.recovery_window);
        let age_s = |instant_us| (self.planned_at_s - seconds(instant_us)).max(0.0);
        Report {
            table: self.table.clone(),
            region: target.identities.region.clone(),
            account: arn.split(':').nth(4).map(str::to_owned),
            endpoint: target.url.clone(),
            backup: self.backup_arn().map(str::to_owned),
            instant: ManifestTime(state.instant_us),
            is_instant_requested: matches!(self.options.origin, Origin::At(_)),
            band: Some(self.band()),
            is_system_backup: self.is_system_backup,
            proof: self.proof(),
            copy: self.options.copy.as_deref().unwrap_or(self.name()).to_owned(),
            copy_arn: None,
            copy_id: self.given_copy.as_ref().map(identity),
            is_copy_given: self.options.copy.is_some(),
            shard: (self.options.shard != Default::default()).then(|| self.options.shard.to_string()),
            checks: Vec::new(),
            times: Times {
                latest_restorable_age_s: window.map(|it| age_s(it.latest_us)),
                restored_age_s: (age_s(state.instant_us) - resumed_after_s.unwrap_or(0.0)).max(0.0),
                resumed_after_s,
                ..Times::default()
            },
            data: None,
            settings: Vec::new(),
            not_proved: vec![unchecked_resources.to_owned()],
            left: Vec::new(),
            is_complete: false,
            joined: None,
        }
    }

    /// The time window in which the restore may have read each item. It depends on how the restored table was made.
    pub(crate) fn band(&self) -> Band {
        let options = &self.options;
        let has_summary = |member: &str| {
            let mut copy = self.given_copy.iter();
            copy.any(|it| !it.at("/RestoreSummary").at(member).is_null())
        };
        match (&options.copy, self.backup_arn()) {
            _ if let Some(point) = &self.point => Band::RecoveryPoint(point.band),
            (None, Some(_)) => Band::Backup(Authority::Drill),
            (None, None) => Band::PointInTime(Authority::Drill),
            (_, Some(_)) => Band::Backup(Authority::User),
            _ if options.is_copy_of_instant => Band::PointInTime(Authority::User),
            _ if options.is_copy_of_backup => Band::Backup(Authority::User),
            _ if has_summary("/SourceBackupArn") => Band::Backup(Authority::Service),
            _ if has_summary("/SourceTableArn") => Band::PointInTime(Authority::Service),
            _ => Band::Unknown,
        }
    }
}
