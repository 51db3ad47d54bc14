//! Items expire. What was kept before still has them, and what is kept afterwards does not.

use serde_json::{Value, json};

use super::crossing::Path;
use super::keys::{Action, Key, Route, SortKey, Way, When};
use super::plots::{BEFORE, FIRST, LAST, SECOND};
use super::recoveries::{BAND, Kept, PERIOD};
use super::survivors::Survivors;
use super::teller::{DAY_S, TABLE, Teller, Write};
use super::writes::{Change, EXPIRES, Version};

const WAITED: When = ("waited", "while the table was idle");

const HOUR_S: u64 = 3600;
/// How often a plot looks whether an item is gone.
const LOOK_EVERY_S: u64 = 6 * HOUR_S;
const EXPIRED: &str = "items had expired";
const RETURNED: &str = "with new items under expired keys";
const NOT_DELETED: &str = "expired items are not deleted";
/// Some services return an empty `Item` for a key that has none.
const ITEM_KEY: &str = "/Item/pk";

/// The variables with times to live: one that passes during the long wait, one that does not, and one that passes
/// later.
const SOON: &str = "soon";
const NEVER: &str = "never";
const LATE: &str = "late";

/// The word of some keys, their number, when they are put, their time to live, and a later write.
type Kind = (&'static str, usize, When, &'static str, Option<(When, Action)>);

const KINDS: [Kind; 6] = [
    ("expire", 3, BEFORE, SOON, None),
    ("expire", 3, FIRST, SOON, None),
    ("stay", 2, BEFORE, NEVER, None),
    ("stay", 2, FIRST, NEVER, None),
    // A put without the attribute takes the time to live away.
    ("reprieve", 2, BEFORE, SOON, Some((FIRST, Action::Replace))),
    ("return", 2, FIRST, SOON, Some((SECOND, Action::Upsert))),
];

pub(super) fn plot(path: Path) -> Teller {
    let mut teller = Teller::new(SortKey::Text, &[]);
    KINDS.into_iter().for_each(|it| teller.add_mortals(it));
    teller.set_time_to_live(true);
    teller.name_time(SOON, DAY_S);
    teller.name_time(NEVER, 400 * DAY_S);
    let mut it = Survivors::new(teller, path);
    it.crossing.tell(BEFORE);
    it.crossing.begin();
    it.round(FIRST, "from before the expiry");
    // A restored table has no time to live, so its items stay.
    it.keep_copy("a table that was restored before the expiry");
    if path == Path::SystemBackup {
        it.outlive_time_to_live();
    }
    it.teller().wait_days(7);
    let key = it.teller().expire(SOON);
    it.teller().push(json!({
        "call": "GetItem", "in": { "TableName": TABLE, "Key": key, "ConsistentRead": true },
        "expect": { "absent": [ITEM_KEY] }, "else_unspecified": NOT_DELETED,
    }));
    if path == Path::Incremental {
        // With updates alone, the period would be empty on a service that loses them.
        it.teller().add_mortals(("stay", 1, SECOND, NEVER, None));
        it.crossing.begin_period();
        it.round(SECOND, RETURNED);
        it.compare_after(EXPIRED);
        it.teller().export_deletion();
        return it.end();
    }
    // A service may hide expired items only while time to live is on.
    it.crossing.mark("of a week later");
    it.compare_after(EXPIRED);
    it.crossing.marks.clear();
    it.backups.clear();
    it.teller().end_time_to_live();
    it.round(SECOND, RETURNED);
    if path == Path::SystemBackup {
        it.leave_system_backup("the restore of a SYSTEM backup from after the expiry");
    }
    it.compare_after("time to live was turned off");
    it.end()
}

impl Survivors {
    /// Restores the table under its own name, where it keeps its items until it gets a time to live of its own.
    fn outlive_time_to_live(&mut self) {
        let backup = self.leave_system_backup("the restore of a SYSTEM backup from before the expiry");
        self.bring_table_back(&backup);
        self.teller().wait_days(7);
        self.compare_after("the times to live of the deleted table had passed");
        self.crossing.set_recovery(true);
        self.teller().set_time_to_live(true);
    }
}

impl Teller {
    fn add_mortals(&mut self, (word, count, when, time, sequel): Kind) {
        for number in 0..count {
            let name = format!("{}/{word}/{number}", when.0);
            self.keys.push(Key {
                held: json!({ "S": "a" }),
                further: time_to_live(time),
                sequel,
                facts: vec![match time {
                    NEVER => "have a time to live in the future",
                    _ => "had a time to live that has passed",
                }],
                ..Key::kept(&name, self.sort.plain(), when)
            });
        }
    }

    fn set_time_to_live(&mut self, is_on: bool) {
        let specification = json!({ "AttributeName": EXPIRES, "Enabled": is_on });
        self.push(json!({ "call": "UpdateTimeToLive", "in": { "TableName": TABLE, "TimeToLiveSpecification": specification } }));
    }

    /// Turns it off, so that the next round can write items whose time has passed, and which stay.
    fn end_time_to_live(&mut self) {
        self.set_time_to_live(false);
        self.wait(2 * HOUR_S, "deletions may go on for an hour after time to live is turned off");
        self.add_mortals(("outlast", 2, SECOND, SOON, None));
    }

    /// Binds `name` to a time in whole seconds.
    fn name_time(&mut self, name: &str, ahead_s: u64) {
        let exact = format!("{name}_exactly");
        self.push(json!({ "let": { &exact: { "$add": ["${now}", ahead_s] } } }));
        self.push(json!({ "let": { name: { "$first": [format!("${{{exact}}}."), "."] } } }));
    }

    /// Takes note that the items with this time to live are gone. Returns the key of one.
    fn expire(&mut self, time: &str) -> Option<Value> {
        let (mut items, mut example) = (self.items(&self.state(TABLE)), None);
        items.retain(|_, it| it.get(EXPIRES) == time_to_live(time).get(EXPIRES));
        let version = Version { number: Value::Null, is_selected: None };
        for number in items.into_keys() {
            let key = self.keys.get(number)?;
            example = Some(key.attributes.clone());
            let change = Change::all_of(key, Action::Delete, &version, None).pop()?;
            let way = Way::plain(Route::Expiry, Action::Delete);
            self.record(TABLE, Write::new(number, way, WAITED, TABLE, change));
        }
        example
    }

    /// An item is deleted at any time within two days, and a period lasts one at most. So this one is watched until it
    /// is gone.
    fn export_deletion(&mut self) {
        const WATCHED: When = ("watched", "in the third round of writes");
        self.add_mortals(("expire", 1, WATCHED, LATE, None));
        self.add_mortals(("stay", 1, LAST, NEVER, None));
        self.name_time(LATE, 3 * LOOK_EVERY_S);
        self.tell(WATCHED, TABLE);
        self.pause(BAND);
        let before = self.state(TABLE);
        // The path gets the table while it has the item, so that its control has it too.
        let comparison = self.comparison("the export of an item that has not expired yet", &before);
        self.exports(vec![(json!({}), comparison)]);
        let key = self.expire(LATE);
        self.push(json!({
            "call": "GetItem", "in": { "TableName": TABLE, "Key": key, "ConsistentRead": true },
            "until": { "absent": [ITEM_KEY] }, "within_s": 4 * DAY_S, "every_s": LOOK_EVERY_S,
            "else_unspecified": NOT_DELETED,
        }));
        self.push(json!({ "let": { "present": { "$add": ["${now}", -2 * LOOK_EVERY_S.cast_signed()] } } }));
        self.tell(LAST, TABLE);
        self.pause(PERIOD);
        let end = self.instant("gone", TABLE, BAND);
        self.wait_for_lag();
        let start = Kept("${present}".to_owned(), before);
        let (members, mut comparison) = self.period(&start, &end, None);
        comparison.subject = "the incremental export of the period in which an item expired".to_owned();
        self.exports(vec![(members, comparison)]);
    }
}

fn time_to_live(time: &str) -> Value {
    json!({ EXPIRES: { "N": format!("${{{time}}}") } })
}
