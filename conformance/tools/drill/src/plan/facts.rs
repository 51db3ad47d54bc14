//! What a drill establishes before it judges, whichever option names the copy:
//!
//! | fact | where it comes from |
//! | --- | --- |
//! | which table is the copy | [`super::given`], or the drill's own restore |
//! | of which instant | `--at`, the backup, the recovery point, or the recovery window |
//! | with which settings then | [`Plan::settings_then`] and [`Plan::expected_copy`] |
//! | what can prove it | [`Plan::proving_us`] and [`Plan::proof`] |
//!
//! The verdict, the estimate and the advice ask these, and not the options.

use std::ops::RangeInclusive;

use lookback_protocol::time::{MINUTE_US, SECOND_US};
use serde_json::Value;

use super::Plan;
use crate::json::{JsonPointerExt, seconds};
use crate::options::Origin;
use crate::record::Proof;

/// How far the service's clock may be ahead of this machine's, or of the latest restorable time.
const FUTURE_S_MAX: f64 = 600.0;

/// What the source's description says about the table that the copy was made from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SettingsThen {
    /// It is that table's: a backup has recorded it, or the drill has read it before its restore.
    Known,
    /// It is of the same table, which may since have got or lost anything but its key and its local indexes.
    Later,
    /// Nothing: the table is gone, or only its name is left.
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

    /// The instants as of which an export shows what the copy has to hold.
    pub(crate) fn proving_us(&self) -> RangeInclusive<i64> {
        let around = |margin_us| self.instant_us - margin_us..=self.instant_us + margin_us;
        match (&self.point, &self.options.origin) {
            (Some(point), _) => point.proving_us(),
            (None, Origin::Backup(_)) => around(MINUTE_US),
            (None, Origin::At(_)) => around(SECOND_US),
            // Nobody has asked for this instant, so a later one will do, as the live table does.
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
