//! The steps that compare items.

use lookback_cases::case::ITSELF;
use lookback_cases::program::Action;
use lookback_cases::program::build::PAGES_OF_ITEMS;
use serde_json::{Value, json};

use super::queries::QUERIED_MAX;
use crate::definition::Definition;
use crate::history::{Contents, Expected, canonical, number};
use crate::step::{body, call, pages, scan};
use crate::{Known, Machine, Path};

impl Machine {
    /// Adds the step that says whether a path has brought the items back.
    pub(crate) fn compare(&mut self, step: Action, may_be_empty: bool) {
        self.origin.compares_items = self.origin.is_needed_for_recovery;
        self.origin.may_be_empty = may_be_empty;
        let position = self.program.steps.len();
        self.push(step);
        self.origin.first_read = Some(position);
        (
            self.origin.compares_items,
            self.origin.is_needed_for_recovery,
        ) = (false, false);
    }

    /// Scans a table and its indexes, and reads one of its keys. If no write is recent, no index lags, and each is queried too.
    pub(crate) fn read_table(
        &mut self,
        table: &str,
        definition: &Definition,
        contents: &Contents,
        is_quiet: bool,
    ) {
        let is_empty = contents.certain_items().next().is_none();
        let mut expected = contents.expected();
        // Items with one key overwrite each other (IMPORT-014).
        if let (Expected::Partly { lack, .. }, Some(Path::Import)) =
            (&mut expected, self.origin.path)
        {
            lack.extend(contents.mixtures().into_iter().map(Value::from));
        }
        self.compare(scan(table, None, expected), is_empty);
        let is_copy = self.origin.path.is_some();
        self.read_by_key(table, definition, contents);
        let clause = match is_copy {
            true => "CONSISTENCY-008",
            false => self.origin.clause,
        };
        for index in &definition.indexes {
            let mut items = contents.0.iter().flat_map(|it| &it.1).flatten();
            let has_misfit = items.any(|item| index.keys.iter().any(|it| !it.admits(item)));
            self.origin.clause = if has_misfit { "TABLE-011" } else { clause };
            let entries = contents.view(|it| definition.entry(index, it));
            let expected = match is_copy && !contents.is_certain() {
                true => Expected::Exactly(vec![json!({ ITSELF: true })]),
                false => entries.expected(),
            };
            self.push(scan(table, Some(index.name), expected));
            self.state.now.s_max += 30;
            if is_quiet && self.is_random() && contents.is_certain() {
                self.query_index(table, definition, index, &entries);
            }
        }
    }

    /// A Scan finds an item that is stored under the wrong key. GetItem and Query take turns.
    fn read_by_key(&mut self, table: &str, definition: &Definition, contents: &Contents) {
        let (turn, count) = (self.next_number(), contents.certain_items().count());
        let Some(item) = contents.certain_items().nth(turn % count.max(1)) else {
            return;
        };
        let hash = definition.keys.first().known("a partition key").0;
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
            return self
                .send(call("GetItem", input).expect(body(json!({ "Item": { "$item": item } }))));
        }
        // Text may refer to variables, so only the order of numbers is known here.
        let expected = match definition.keys.get(1).filter(|it| it.1 == "N") {
            Some(range) => {
                partition.sort_by_cached_key(|it| number(it.get("$item")?.get(range.0)?));
                json!(partition)
            }
            None => json!({ "$unordered": partition }),
        };
        let input = json!({
            "TableName": table,
            "ConsistentRead": true,
            "KeyConditionExpression": "#k = :k",
            "ExpressionAttributeNames": { "#k": hash },
            "ExpressionAttributeValues": { ":k": item.get(hash) },
        });
        self.push(pages("Query", input, PAGES_OF_ITEMS, Some(expected)));
    }
}
