//! The steps that compare items.

use serde_json::{Value, json};

use super::call;
use crate::machine::Machine;
use crate::machine::definition::Definition;
use crate::machine::history::{Contents, canonical, number};
use crate::recovery::merged;
use crate::recovery::situation::Path;
use crate::story::ITSELF;

/// The most items that a Query is expected to return. Patterns are slower to match than lists of items.
const QUERIED_MAX: usize = 60;

impl Machine {
    /// Adds the step that says whether a path has brought the items back.
    pub(super) fn compare(&mut self, step: Value, may_be_empty: bool) {
        self.origin.compares_items = self.origin.is_needed_for_recovery;
        self.origin.may_be_empty = may_be_empty;
        let position = self.script.origins().len();
        self.push(step);
        self.origin.first_read = Some(position);
        (
            self.origin.compares_items,
            self.origin.is_needed_for_recovery,
        ) = (false, false);
    }

    /// Scans a table and its indexes, and reads one of its keys.
    pub(in crate::machine) fn read_table(
        &mut self,
        table: &str,
        definition: &Definition,
        contents: &Contents,
    ) {
        let is_empty = contents.certain_items().next().is_none();
        let mut expectation = contents.expectation();
        // Items with one key overwrite each other (IMPORT-014).
        if let (Some(Value::Array(absent)), Some(Path::Import)) =
            (expectation.get_mut("lack"), self.origin.path)
        {
            absent.extend(contents.mixtures().into_iter().map(Value::from));
        }
        self.compare(merged(json!({ "items": table }), expectation), is_empty);
        let is_copy = self.origin.path.is_some();
        self.read_by_key(table, definition, contents);
        self.origin.clause = if is_copy {
            "CONSISTENCY-008"
        } else {
            self.origin.clause
        };
        for index in &definition.indexes {
            let expectation = match is_copy && !contents.is_certain() {
                true => json!({ "are": [{ ITSELF: true }] }),
                false => contents
                    .view(|it| definition.entry(index, it))
                    .expectation(),
            };
            self.push(merged(
                json!({ "items": table, "index": index.name }),
                expectation,
            ));
            self.state.now.s_max += 30;
        }
    }

    /// A Scan finds an item that is stored under the wrong key. GetItem and Query take turns.
    fn read_by_key(
        &mut self,
        table: &str,
        definition: &Definition,
        contents: &Contents,
    ) -> Option<()> {
        let (turn, count) = (self.next_number(), contents.certain_items().count());
        let item = contents.certain_items().nth(turn.checked_rem(count)?)?;
        let hash = definition.keys.first()?.0;
        let partition = contents
            .certain_items()
            .filter(|it| it.get(hash).map(canonical) == item.get(hash).map(canonical));
        let mut partition = Vec::from_iter(
            partition
                .take(QUERIED_MAX + 1)
                .map(|it| json!({ "$item": it })),
        );
        if !turn.is_multiple_of(3) || !contents.is_certain() || partition.len() > QUERIED_MAX {
            let input =
                json!({ "TableName": table, "Key": definition.key(item), "ConsistentRead": true });
            self.push(merged(
                call("GetItem", input),
                json!({ "expect": { "body": { "Item": { "$item": item } } } }),
            ));
            return Some(());
        }
        // Text may refer to variables, so only the order of numbers is known here.
        let expected = match definition.keys.get(1).filter(|it| it.1 == "N") {
            Some(range) => {
                partition.sort_by_cached_key(|it| number(it.get("$item")?.get(range.0)?));
                json!(partition)
            }
            None => json!({ "$unordered": partition }),
        };
        self.push(json!({
            "pages": "Query",
            "in": {
                "TableName": table,
                "ConsistentRead": true,
                "KeyConditionExpression": "#k = :k",
                "ExpressionAttributeNames": { "#k": hash },
                "ExpressionAttributeValues": { ":k": item.get(hash) },
            },
            "collect": "/Items",
            "cursor": "/LastEvaluatedKey",
            "as_input": "ExclusiveStartKey",
            "expect": { "body": expected },
        }));
        Some(())
    }
}
