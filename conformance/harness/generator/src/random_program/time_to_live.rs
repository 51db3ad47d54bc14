//! Generates the use of time to live in usual random programs: expiry times, changes of the setting, and attribute
//! values. The module `expiry` has a separate program that tests every kind of value.
//!
//! An expiry time depends on when the program runs, so the program first *defines* it as a variable, to which items
//! then refer. Its [`Spelling`] says how it is written as a DynamoDB number.

use lookback_machine::Feature;
use lookback_machine::attribute::Scalar;
use lookback_machine::operation::Operation::{Configure, DefineExpiry};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::random::Random;
use lookback_machine::state::expiry::Spelling;
use lookback_machine::time::{BAND_S, DAY_S, EXPIRY_WAIT_S, HOUR_S};
use serde_json::Value;

use super::Generator;
use super::expiry::lookalikes;

/// The furthest expiry time that a program waits for, in seconds from its definition.
const DUE_S_MAX: i64 = 3 * DAY_S;
/// After a wait of this length, all items that are meant to expire are gone.
pub(super) const WAIT_FOR_ALL_DUE_S: i64 = DUE_S_MAX + EXPIRY_WAIT_S;
/// The times that the first items can have, in seconds from now: one soon, one in days, and one that no program
/// reaches.
const FIRST_EXPIRIES_S: [i64; 3] = [10 * BAND_S, DUE_S_MAX, 400 * DAY_S];
/// The choices for a further expiry time, in seconds from now: recently past, imminent, tomorrow, and long past. The
/// last is within the five years beyond which DynamoDB ignores an expiry time.
const FURTHER_EXPIRIES_S: [i64; 4] = [-HOUR_S, 30, DAY_S, -400 * DAY_S];
/// How often an expiry time gets an unusual spelling, instead of whole seconds.
const UNUSUAL_SPELLING_PERCENT: u32 = 35;
/// How often a time to live that is already on is turned off, or moved to the other attribute.
const CHANGE_SETTING_PERCENT: u32 = 50;
/// How often the program then waits for the items to expire.
const AWAIT_EXPIRY_PERCENT: u32 = 70;
/// How often an attribute gets a value that only resembles an expiry time.
const LOOKALIKE_PERCENT: u32 = 20;

impl Generator {
    /// Defines the times that the first items can have, unless that has been done.
    pub fn define_first_expiries(&mut self) {
        if self.has(Feature::TimeToLive) && self.state().expiries.is_empty() {
            for ahead_s in FIRST_EXPIRIES_S {
                self.define_expiry(ahead_s);
            }
        }
    }

    fn define_expiry(&mut self, ahead_s: i64) {
        let unusual = self.perhaps_one_of(UNUSUAL_SPELLING_PERCENT, &Spelling::UNUSUAL);
        // Make every time distinct, because the expected state would treat two spellings of the same time as different
        // values.
        let shift_s = self.state().expiries.len() as i64;
        self.apply(DefineExpiry { ahead_s: ahead_s + shift_s, spelling: unusual.unwrap_or(Spelling::WHOLE) });
    }

    /// Writes items before and after a change of the time to live, and usually waits for them to expire.
    pub fn exercise_time_to_live(&mut self, table: Name) {
        if !self.has(Feature::TimeToLive) {
            return;
        }
        let ahead_s = self.rng.one_of(&FURTHER_EXPIRIES_S);
        self.define_expiry(ahead_s);
        self.send_batch(table);
        // Save a time from before the setting changes, which a later restore or export can read.
        self.save_instant_and_write(table);
        let Some(current) = self.state().table(table) else {
            return;
        };
        let is_off = current.expiry_attribute.is_none();
        if is_off {
            self.toggle_time_to_live(table);
        } else if self.rng.chance(CHANGE_SETTING_PERCENT) {
            // The first toggle turns it off, and a second turns it on for the other attribute.
            let setting = Setting::ToggleTimeToLive(self.world.other_expiry_name);
            let count = self.rng.one_of(&[1, 2]);
            self.apply_all(vec![Configure(table, setting); count]);
        }
        self.send_batch(table);
        if self.rng.chance(AWAIT_EXPIRY_PERCENT) {
            self.wait_between_instants(WAIT_FOR_ALL_DUE_S);
        }
    }

    /// Turns the time to live off if it is on, and otherwise on for the program's usual attribute.
    pub fn toggle_time_to_live(&mut self, table: Name) {
        let setting = Setting::ToggleTimeToLive(self.world.expiry_name);
        self.apply(Configure(table, setting));
    }

    /// The name and the value of an attribute that holds a time to live, or only resembles one. `None` if no time is
    /// defined.
    pub fn any_expiry_attribute(&mut self) -> Option<(&'static str, Value)> {
        let texts: Vec<String> = self.state().expiries.keys().cloned().collect();
        let text = self.rng.choose(&texts)?;
        let name = self.weighted_choice(&[(self.world.other_expiry_name, 1), (self.world.expiry_name, 3)]);
        match self.perhaps_one_of(LOOKALIKE_PERCENT, &lookalikes()) {
            Some((_, lookalike)) => Some((name, lookalike)),
            None => Some((name, Scalar::N.value(&text))),
        }
    }
}
