//! Appends the steps for time to live (TTL): turning it on or off, defining expiry timestamps, and checking that
//! expired items are deleted. Called from `Machine::apply` and `settings`.

use lookback_case_format::program::build::absent;
use serde_json::json;

use crate::operation::{Name, Writers};
use crate::state::expiry::Spelling;
use crate::step::{NOW, body, call, call_on_table, full_name, get_item};
use crate::time::TIME_TO_LIVE_CHANGE_S;
use crate::{Api, Item, Machine};

impl Machine {
    /// Turns the time to live on for `attribute`. If it is on already, for whichever attribute, turns it off.
    pub fn toggle_time_to_live(&mut self, name: Name, attribute: &'static str, writers: Option<&Writers>) {
        let table = self.state.existing(name);
        let turns_on = table.expiry_attribute.is_none();
        let attribute = table.expiry_attribute.unwrap_or(attribute);
        // A service rejects a change while the previous one is in progress.
        self.wait_after(table.time_to_live_changed_s, TIME_TO_LIVE_CHANGE_S);

        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        // Set the attribute in both directions: items still expire while the time to live is being turned off.
        table.expiry_attribute = Some(attribute);
        table.time_to_live_changed_s = Some(now_s);
        // Items that are due already may be deleted from now on.
        self.state.refresh();

        let specification = json!({ "AttributeName": attribute, "Enabled": turns_on });
        self.note_settings(name, json!({ "TimeToLiveSpecification": specification }));
        let input = json!({ "TableName": full_name(name), "TimeToLiveSpecification": specification });
        self.label_next_steps("time to live", "TTL-001");
        self.send_with_writers(call(Api::UpdateTimeToLive, input), writers);

        if !turns_on {
            // Deletions may go on until the change has ended.
            self.wait(TIME_TO_LIVE_CHANGE_S);
            self.state.existing_mut(name).expiry_attribute = None;
        }
    }

    /// Defines a variable with the timestamp `ahead_s` from now, which items can use as their TTL value.
    pub fn define_expiry(&mut self, ahead_s: i64, spelling: Spelling) {
        let number = self.state.expiries.len();
        let time = self.state.now.plus(ahead_s);
        self.define_whole_seconds("expiry", number, NOW, ahead_s);
        self.state.expiries.insert(spelling.text(number), time);
    }

    /// Asserts that an expired item has been deleted.
    pub fn see_expiry(&mut self, name: Name, key: &Item) {
        let mut read = get_item(&full_name(name), key).expect(absent("/Item/pk"));
        // A service that accepts the TTL setting but keeps expired items has a defect. So that it is reported once,
        // only the probe (the short program that tests for this feature) fails for it. Other programs end here as
        // unsupported.
        if !self.is_probe() {
            read = read.or_unsupported("expired items are not deleted");
        }
        self.label_next_steps("time to live", "TTL-006");
        self.send(read);
    }

    /// Compares the items of a table, and checks that its time to live is still as it was set.
    pub fn check_expiry(&mut self, name: Name) {
        let attribute = self.state.existing(name).expiry_attribute;
        // With the time to live off, a missing item is a fault of the setting, and not of expiry.
        let clause_of_items = match attribute {
            Some(_) => "TTL-006",
            None => "TTL-001",
        };
        self.check_table(name, "time to live", clause_of_items);

        let description = match attribute {
            Some(attribute) => json!({ "TimeToLiveStatus": "ENABLED", "AttributeName": attribute }),
            None => json!({ "TimeToLiveStatus": "DISABLED" }),
        };
        let describe = call_on_table(Api::DescribeTimeToLive, &full_name(name));
        self.label_next_steps("setting of the time to live", "TTL-001");
        self.send(describe.expect(body(json!({ "TimeToLiveDescription": description }))));
    }
}
