//! Appends the steps that change a listing between two of its pages. Called from `Machine::apply`.
//!
//! This is done only where a clause says what the next page holds: for ListBackups (LIST-BACKUPS-015), and for a Query
//! (ITEM-020, ITEM-022). Nothing is known about a token of ListExports or ListImports after a new job. The steps have a
//! table of their own, which is no part of the state, because the service decides which of its backups ends a page.

use serde_json::{Value, json};

use super::backups::describe_until_available;
use super::listings::{Arns, BACKUPS};
use crate::attribute::Scalar;
use crate::definition::Definition;
use crate::goal::PageChange;
use crate::sample::KEYS;
use crate::step::{body, call, full_name, merged, pages_of_items, variable, variable_name};
use crate::time::POLL_S_MAX;
use crate::{Api, Machine};

const PARTITION: &str = "paged";

/// The sort keys of the items on the first page of the Query, and of those after it. The cursor is the last key of the
/// first page.
const FIRST_PAGE: [u64; 2] = [10, CURSOR];
const CURSOR: u64 = 20;
const LATER_PAGES: [u64; 2] = [30, 40];
/// The sort keys of the items that are created between the pages, on either side of the cursor.
const NEW_BEFORE_CURSOR: u64 = 15;
const NEW_AFTER_CURSOR: u64 = 25;

/// The backups of a table are this far apart, so that their order is that of their creation (LIST-BACKUPS-017).
const BACKUP_DISTANCE_S: i64 = 1;

impl Machine {
    /// Lists three backups, and goes on from the second: once after a further backup, and once after the deletion of
    /// that second one.
    pub fn change_backups_between_pages(&mut self) {
        let table = self.create_paged_table();
        let places = ["before", "cursor", "after"];
        for _ in places {
            self.back_up_and_await(&table);
        }
        let number = self.next_number();
        let has_all = json!({ "BackupSummaries": { "$length": places.len() } });
        let mut listing = call(Api::ListBackups, json!({ "TableName": table })).expect(body(has_all));
        for (position, place) in places.into_iter().enumerate() {
            let pointer = format!("/BackupSummaries/{position}/BackupArn");
            listing = listing.bind(variable_name(place, number), &pointer);
        }
        self.label_next_steps("listing of backups", "LIST-BACKUPS-005");
        self.send(listing);

        let [before, cursor, after] = places.map(|place| variable(place, number));
        let next_page = json!({ "TableName": table, "ExclusiveStartBackupArn": cursor });
        let deletion = call(Api::DeleteBackup, json!({ "BackupArn": cursor }));
        let arns = Arns { included: vec![after], excluded: vec![before, cursor] };

        self.back_up_and_await(&table);
        self.label_next_steps(PageChange::Creation.subject(), "LIST-BACKUPS-015");
        self.list(&BACKUPS, next_page.clone(), &arns);

        self.label_next_steps("deletion of a backup", "BACKUP-DELETE-001");
        self.send(deletion);
        self.label_next_steps(PageChange::DeletionOfCursor.subject(), "LIST-BACKUPS-015");
        self.list(&BACKUPS, next_page, &arns);
    }

    /// Reads the first page of a Query, and goes on from its cursor: once after further puts, and once after the
    /// deletion of the cursor's own item.
    pub fn change_items_between_pages(&mut self) {
        let table = self.create_paged_table();
        self.put_paged_items(&table, &[FIRST_PAGE, LATER_PAGES].concat());
        let query = json!({
            "TableName": table,
            "ConsistentRead": true,
            "KeyConditionExpression": "pk = :pk",
            "ExpressionAttributeValues": { ":pk": Scalar::S.value(PARTITION) },
        });
        let first_page = merged(query.clone(), json!({ "Limit": FIRST_PAGE.len() }));
        let has_first_items = json!({ "Items": item_patterns(&FIRST_PAGE) });
        self.label_next_steps("first page", "ITEM-022");
        self.send(call(Api::Query, first_page).expect(body(has_first_items)));

        let next_page = merged(query, json!({ "ExclusiveStartKey": key(CURSOR) }));
        let later_keys = [&[NEW_AFTER_CURSOR], LATER_PAGES.as_slice()].concat();
        let later_pages = pages_of_items(Api::Query, next_page, Some(item_patterns(&later_keys)));

        self.put_paged_items(&table, &[NEW_BEFORE_CURSOR, NEW_AFTER_CURSOR]);
        self.label_next_steps(PageChange::Creation.subject(), "ITEM-022");
        self.push(later_pages.clone());

        let deletion = json!({ "TableName": table, "Key": key(CURSOR) });
        self.label_next_steps("live table", "ITEM-024");
        self.send(call(Api::DeleteItem, deletion));
        self.label_next_steps(PageChange::DeletionOfCursor.subject(), "ITEM-022");
        self.push(later_pages);
    }

    /// Creates an empty table, and returns its full name.
    fn create_paged_table(&mut self) -> String {
        let table = full_name(&format!("paged{}", self.next_number()));
        self.create_table_outside_state(&table, &Definition::of(&KEYS));
        table
    }

    fn back_up_and_await(&mut self, table: &str) {
        if self.state.can_wait(BACKUP_DISTANCE_S) {
            self.wait(BACKUP_DISTANCE_S);
        }
        let number = self.next_number();
        let name = format!("${{unique:paged:{number}}}");
        let input = json!({ "TableName": table, "BackupName": name });
        let request = call(Api::CreateBackup, input).bind(variable_name("paged", number), "/BackupDetails/BackupArn");
        self.label_next_steps("backup", "BACKUP-CREATE-008");
        self.send(request);
        self.send(describe_until_available(variable("paged", number)));
        self.state.may_take(POLL_S_MAX);
    }

    fn put_paged_items(&mut self, table: &str, sort_keys: &[u64]) {
        self.label_next_steps("live table", "ITEM-024");
        for &sort_key in sort_keys {
            let input = json!({ "TableName": table, "Item": key(sort_key) });
            self.send(call(Api::PutItem, input));
        }
    }
}

/// The key with this sort key, which is also the whole item.
fn key(sort_key: u64) -> Value {
    json!({ "pk": Scalar::S.value(PARTITION), "sk": Scalar::N.value(&sort_key.to_string()) })
}

fn item_patterns(sort_keys: &[u64]) -> Value {
    let pattern = |&sort_key: &u64| json!({ "$item": key(sort_key) });
    sort_keys.iter().map(pattern).collect()
}
