//! Where the contract leaves open which items a copy has, all ways of reading it still have to agree (CONSISTENCY-008).

use serde_json::{Value, json};

use super::ITSELF;
use super::teller::{State, Teller};
use super::writes::with;

const GLOBAL: (&str, &str) = ("GlobalSecondaryIndexes", "by-version");
const LOCAL: (&str, &str) = ("LocalSecondaryIndexes", "by-partition-and-version");

fn agreement(table: &str, subject: &str) -> Value {
    json!({ "items": table, "are": [{ ITSELF: true }], "note": subject })
}

impl Teller {
    /// Gives every table indexes by `v`, in which each write moves its item. An import cannot have a local one
    /// (IMPORT-002).
    pub fn add_indexes(&mut self, has_local: bool) {
        let attribute = |name, kind| json!({ "AttributeName": name, "AttributeType": kind });
        let key = |name, role| json!({ "AttributeName": name, "KeyType": role });
        let index = |name, keys: Value| json!([{ "IndexName": name, "KeySchema": keys, "Projection": { "ProjectionType": "ALL" } }]);
        let members = json!({
            "AttributeDefinitions": [attribute("pk", "S"), attribute("sk", self.sort.descriptor()), attribute("v", "N")],
            GLOBAL.0: index(GLOBAL.1, json!([key("v", "HASH")])),
        });
        let local = has_local.then(|| index(LOCAL.1, json!([key("pk", "HASH"), key("v", "RANGE")])));
        self.indexes = with(&members, json!({ LOCAL.0: local }));
    }

    /// Deletes the global index of a table. Its backups and earlier copies keep theirs.
    pub fn delete_index(&mut self, table: &str) {
        let updates = json!([{ "Delete": { "IndexName": GLOBAL.1 } }]);
        let input = json!({ "TableName": table, "GlobalSecondaryIndexUpdates": updates });
        self.push(json!({ "call": "UpdateTable", "in": input }));
        let first_index = format!("/Table/{}/0", GLOBAL.0);
        self.push(json!({
            "call": "DescribeTable", "in": { "TableName": table }, "within_s": 1800,
            "until": { "body": { "Table": { "TableStatus": "ACTIVE" } }, "absent": [first_index] },
        }));
    }

    /// Compares the reads by key of a table, and each of its indexes, with its Scan.
    pub fn check_agreement(&mut self, table: &str, subject: &str) {
        self.push(agreement(table, subject));
        self.check_indexes(table, subject);
    }

    pub fn check_indexes(&mut self, table: &str, subject: &str) {
        for (member, name) in [GLOBAL, LOCAL] {
            if self.indexes.get(member).is_some() {
                let index = json!({ "index": name, "within_s": 60 });
                self.push(with(&agreement(table, subject), index));
            }
        }
    }

    /// Checks a copy that may have each item as it was in either of two states.
    pub fn check_open_copy(&mut self, copy: &str, states: [&State; 2], subject: &str) {
        self.await_table(copy, "ACTIVE");
        let step = json!({ "items": copy, "note": subject });
        self.push(with(&step, self.common_to(states)));
        self.check_agreement(copy, subject);
    }

    /// The members `contain` and `lack` that hold for any mixture of two states.
    pub fn common_to(&self, states: [&State; 2]) -> Value {
        let (mut certain, mut absent) = (Vec::new(), Vec::new());
        for (number, key) in self.keys.iter().enumerate() {
            match states.map(|state| self.item(state, number)) {
                [None, None] => absent.push(key.attributes.clone()),
                [Some(old), Some(new)] if old == new => certain.push(old.clone()),
                [Some(_), Some(_)] => certain.push(key.attributes.clone()),
                _ => {}
            }
        }
        json!({ "contain": certain, "lack": absent })
    }
}
