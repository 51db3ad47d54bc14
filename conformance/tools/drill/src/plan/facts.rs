//! Derives the facts that a drill needs to judge the restored table (the copy). Many combinations of options name a
//! copy, and this file reduces them to four questions:
//!
//! | question | where the answer comes from |
//! | --- | --- |
//! | Which table is the copy? | [`super::given`], or the drill's own restore |
//! | Which instant should it show? | `--at`, the backup, the recovery point, or the recovery window |
//! | Which settings did the source table have then? | [`Plan::settings_then`] and [`Plan::expected_copy`] |
//! | Which export can prove the copy right? | [`Plan::proving_us`] and [`Plan::proof`] |
//!
//! The verdict, the cost estimate and the advice to the user rely on these answers instead of the options.

use std::ops::RangeInclusive;

use lookback_protocol::time::{MINUTE_US, SECOND_US};
use serde_json::Value;

use super::Plan;
use crate::json::{JsonPointerExt, seconds};
use crate::options::Origin;
use crate::record::Proof;

/// How far the service's clock may be ahead of this machine's, or of the latest restorable time.
const FUTURE_S_MAX: f64 = 600.0;

/// How well the plan's description of the source table matches the table that the copy was made from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SettingsThen {
    /// Exactly: a backup has recorded the description, or the drill has read it just before its restore.
    Known,
    /// The description is of a later time. Anything but the key and the local indexes may have changed in between.
    Later,
    /// Not at all: the source table is gone, or a newer table has its name.
    Unknown,
}

impl Plan {
    pub(crate) fn settings_then(&self) -> SettingsThen {
        let Some(live) = &self.live_description else {
            return match self.point {
                Some(_) => SettingsThen::Unknown,
                None => SettingsThen::Known,
            };
        };
        match self.options.origin {
            _ if self.point.is_some() => SettingsThen::Later,
            Origin::At(at_us) if self.options.copy.is_some() => {
                match live.instant_us("/CreationDateTime") > Some(at_us) {
                    true => SettingsThen::Unknown,
                    false => SettingsThen::Later,
                }
            }
            Origin::At(_) | Origin::Latest if self.checkpoint.get().source.is_none() => SettingsThen::Later,
            _ => SettingsThen::Known,
        }
    }

    /// The description with the key and the indexes that the copy should have, as far as [`Self::settings_then`] says.
    pub(crate) fn expected_schema(&self) -> Value {
        let saved = self.checkpoint.get().source;
        saved.unwrap_or_else(|| self.source_description.clone())
    }

    /// A description with the size and the capacity that the copy is going to have.
    pub(crate) fn expected_copy(&self) -> Value {
        match &self.point {
            Some(point) => point.expected_copy(&self.source_description),
            None => self.source_description.clone(),
        }
    }

    /// The export times for which an export shows what the copy has to hold.
    pub(crate) fn proving_us(&self) -> RangeInclusive<i64> {
        let around = |margin_us| self.instant_us - margin_us..=self.instant_us + margin_us;
        match (&self.point, &self.options.origin) {
            (Some(point), _) => point.proving_us(),
            (None, Origin::Backup(_)) => around(MINUTE_US),
            (None, Origin::At(_)) => around(SECOND_US),
            // The user has named no instant, so a later export is acceptable, just as the live table would be.
            (None, Origin::Latest) => self.instant_us - SECOND_US..=i64::MAX,
        }
    }

    pub(super) fn is_instant_in_the_future(&self) -> bool {
        let latest_s = self.recovery_window.map_or(0.0, |it| seconds(it.latest_us));
        seconds(self.instant_us) > self.planned_at_s.max(latest_s) + FUTURE_S_MAX
    }

    /// Where an export of the instant can come from.
    pub(crate) fn proof(&self) -> Proof {
        match self.recovery_window {
            None if self.is_window_unknown => Proof::Unknown,
            None if self.live_description.is_some() => Proof::NoRecovery,
            Some(window) if window.earliest_us <= self.instant_us && !self.is_instant_in_the_future() => {
                Proof::NewExport
            }
            _ => Proof::KeptExport,
        }
    }
}
