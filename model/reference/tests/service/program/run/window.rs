//! Enables and disables point-in-time recovery, and checks the reported recovery window.

use serde_json::json;

use super::{ProgramRunner, TtlLag};
use crate::fixture::{SECOND_US, merged, timestamp_to_us};
use crate::program::oracle::Window;

impl ProgramRunner {
    /// Enables or disables point-in-time recovery in the model and in the oracle.
    pub(super) fn set_recovery(&mut self, name: &str, enabled: bool, days: Option<u8>) {
        let days = days.filter(|_| enabled);
        let specification =
            merged(json!({"PointInTimeRecoveryEnabled": enabled, "RecoveryPeriodInDays": days}), json!({}));
        let input = json!({"TableName": name, "PointInTimeRecoverySpecification": specification});
        match self.aws.call("UpdateContinuousBackups", input) {
            Ok(_) if self.aws.table_status(name) == "CREATING" => assert!(!enabled),
            Ok(body) => {
                let now_us = self.aws.now_us;
                let history = &mut self.histories[self.history_index_by_name[name]];
                match (&mut history.window, enabled) {
                    (Some(window), true) => {
                        let before_us = window.earliest_us(now_us);
                        window.change_period(now_us, days);
                        self.tally.shortened_windows += usize::from(window.earliest_us(now_us) > before_us);
                    }
                    (window, true) => {
                        let recovery = &body["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"];
                        let start_us = timestamp_to_us(&recovery["EarliestRestorableDateTime"]);
                        window.insert(Window::new(now_us, days)).start_at(start_us);
                    }
                    (window, false) => *window = None,
                }
                self.check_window(name);
            }
            Err(error) if error.code == "ContinuousBackupsUnavailableException" => {
                assert_ne!(self.aws.table_status(name), "DELETING");
            }
            Err(error) => {
                assert_eq!(error.code, "TableNotFoundException");
                assert_ne!(self.aws.table_status(name), "ACTIVE");
            }
        }
    }

    /// Asserts that DescribeContinuousBackups reports the oracle's window. Returns the latest restorable time.
    pub(super) fn check_window(&mut self, name: &str) -> i64 {
        let now_us = self.aws.now_us;
        let body = self.aws.ok("DescribeContinuousBackups", json!({"TableName": name}));
        let recovery = &body["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"];
        let Some(window) = self.histories[self.history_index_by_name[name]].window else {
            assert_eq!(recovery, &json!({"PointInTimeRecoveryStatus": "DISABLED"}));
            return now_us;
        };
        let earliest_us = timestamp_to_us(&recovery["EarliestRestorableDateTime"]);
        let latest_us = timestamp_to_us(&recovery["LatestRestorableDateTime"]);
        assert_eq!(earliest_us, window.earliest_us(now_us), "{recovery}");
        assert_eq!(recovery["RecoveryPeriodInDays"], window.days());
        assert!(earliest_us <= latest_us && latest_us <= now_us, "{recovery}");
        // The TTL lag is variable only in adversarial mode, where the latest restorable time may also lag further.
        let lag_us_max = match self.ttl_lag {
            TtlLag::Fixed(_) => 300 * SECOND_US,
            TtlLag::AtMost(_) => 600 * SECOND_US,
        };
        let lag_us = now_us - latest_us;
        assert!(latest_us == earliest_us || lag_us < lag_us_max + 1_000, "{recovery}");
        self.tally.full_length_windows += usize::from(window.has_full_length(now_us));
        latest_us
    }
}
