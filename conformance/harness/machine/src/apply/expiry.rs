//! The time to live: its setting, the times that items get, and the checks after their deletion.

use lookback_cases::program::build::absent;
use serde_json::json;

use crate::operation::Name;
use crate::state::TIME_TO_LIVE_CHANGE_S;
use crate::state::expiry::Spelling;
use crate::step::{body, call, full_name};
use crate::{Item, Machine};

impl Machine {
    pub(super) fn toggle_time_to_live(&mut self, name: Name, attribute: &'static str) {
        let table = self.state.existing(name);
        let (is_on, attribute) = match table.expiry_attribute {
            Some(current) => (false, current),
            None => (true, attribute),
        };
        self.wait_after(table.time_to_live_changed_s, TIME_TO_LIVE_CHANGE_S);
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        (table.expiry_attribute, table.time_to_live_changed_s) = (Some(attribute), Some(now_s));
        self.state.pass(0, 0);
        let specification = json!({ "AttributeName": attribute, "Enabled": is_on });
        self.note_settings(name, json!({ "TimeToLiveSpecification": specification }));
        self.about("time to live", "TTL-001");
        self.request(call(
            "UpdateTimeToLive",
            json!({ "TableName": full_name(name), "TimeToLiveSpecification": specification }),
        ));
        if !is_on {
            self.wait(TIME_TO_LIVE_CHANGE_S);
            self.state.existing_mut(name).expiry_attribute = None;
        }
    }

    pub(super) fn define_expiry(&mut self, ahead_s: i64, spelling: Spelling) {
        let (number, time) = (self.state.expiries.len(), self.state.now.plus(ahead_s));
        self.define_seconds("expiry", number, "${now}", ahead_s);
        self.state.expiries.insert(spelling.text(number), time);
    }

    /// A service that has accepted a time to live offers it, so an item that stays is a defect. Only the probe reports that.
    pub(super) fn see_expiry(&mut self, name: Name, key: &Item) {
        let input = json!({ "TableName": full_name(name), "Key": key, "ConsistentRead": true });
        let is_gone = absent("/Item/pk");
        self.about("time to live", "TTL-006");
        self.send(match call("GetItem", input).expect(is_gone) {
            step if self.is_probe => step,
            step => step.or_unsupported("expired items are not deleted"),
        });
    }

    pub(super) fn check_expiry(&mut self, name: Name) {
        let attribute = self.state.existing(name).expiry_attribute;
        let (setting, clause) = match attribute {
            Some(it) => (
                json!({ "TimeToLiveStatus": "ENABLED", "AttributeName": it }),
                "TTL-006",
            ),
            None => (json!({ "TimeToLiveStatus": "DISABLED" }), "TTL-001"),
        };
        self.check_table(name, "time to live", clause);
        self.about("setting of the time to live", "TTL-001");
        let describe = call(
            "DescribeTimeToLive",
            json!({ "TableName": full_name(name) }),
        );
        self.send(describe.expect(body(json!({ "TimeToLiveDescription": setting }))));
    }
}
