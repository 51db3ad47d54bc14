//! Reads a table by Scan, parallel Scan, Query, GetItem and BatchGetItem, and through its indexes, and compares each read with
//! the generated dataset.

use std::collections::BTreeMap;

use lookback_client::pagination::Cursors;
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Index, Key, Scalar, Schema};
use serde_json::{Value, json};

use super::allowed_versions::AllowedVersions;
use super::comparison::{Comparison, Mismatch, format_brief, key_json};
use crate::case::generated::{Indexes, TableData};
use crate::pattern::Difference;
use crate::run::Answer;
use crate::run::poll::Poll;
use crate::run::session::{Session, Stop};
use crate::target::Request;

/// Limits the additional reads: the number of keys that are looked up, and of items that are read again in small pages.
const SAMPLE_MAX: usize = 700;
/// The maximum number of keys in a BatchGetItem (ITEM-017).
const BATCH_KEYS_MAX: usize = 100;
/// The number of keys that are looked up by GetItem.
const SINGLE_KEYS: usize = 4;
/// A small page size, so that many unusual keys occur as cursors.
const SMALL_PAGE_ITEMS: usize = 97;

type Differences = Result<Vec<Difference>, Stop>;

impl Session<'_> {
    /// Compares a table with a dataset. A global index has `index_within_s` to catch up (CONSISTENCY-008); every other read must
    /// be correct immediately.
    pub(in crate::run) async fn check_table(
        &mut self,
        table: &str,
        reference: &Value,
        index_within_s: f64,
    ) -> Result<(), Stop> {
        let expected: TableData = self.resolve(reference).await?;
        let dataset = self.dataset(&expected.data)?;
        let (schema, mut contents) = (&dataset.schema(), self.datasets.contents(&dataset));
        if let Some(oldest) = &expected.or_since {
            // Each item may have any version since the dataset state `oldest`. A first Scan shows which versions the table has,
            // and all further reads have to agree with it.
            let mut allowed_versions = AllowedVersions::between(&self.dataset(oldest)?, &dataset);
            let mut first_scan = Comparison::new(schema, []);
            first_scan.collected = Some(Vec::new());
            let view = View {
                table,
                schema,
                index: None,
                selects_all: false,
                items: Vec::new(),
            };
            view.read_pages(self, "Scan", json!({}), &mut first_scan)
                .await?;
            for (key, item) in first_scan.collected.iter().flatten() {
                allowed_versions.accept_if_legal(&mut contents, key, Some(item));
            }
            allowed_versions.accept_legal_absences(&mut contents);
        }
        let view = View {
            table,
            schema,
            index: None,
            selects_all: false,
            items: contents.items().collect(),
        };
        let mut differences = view.scan(self).await?;
        // Where the Scan is wrong, the other reads would only repeat its differences.
        if differences.is_empty() && !expected.scan_only {
            if self.needs_read("BatchGetItem") || self.needs_read("GetItem") {
                differences.extend(view.look_up(self, &contents).await?);
            }
            if self.needs_read("segments") {
                differences.extend(view.scan_in_segments(self).await?);
            }
            if self.needs_read("Query") {
                differences.extend(view.query(self).await?);
            }
            let mut indexes = self.indexes(table, schema, expected.indexes).await?;
            indexes.retain(|index| self.needs_read(index.name));
            for index in indexes {
                match view.read_index(self, index, index_within_s).await {
                    Ok(found) => differences.extend(found),
                    Err(Stop::Indeterminate(_)) if !differences.is_empty() => break,
                    Err(stop) => return Err(stop),
                }
            }
        }
        if differences.is_empty() {
            return Ok(());
        }
        // The failure omits the last response, because that page rarely holds the item that differs.
        let request = differences
            .first()
            .and_then(|it| self.wrong_reads.remove(&it.at));
        self.last_exchange = request.map(|request| (request, None));
        Err(self.fail(differences))
    }

    /// The indexes of the dataset that this table is expected to have.
    async fn indexes<'s>(
        &mut self,
        table: &str,
        schema: &'s Schema,
        expected: Indexes,
    ) -> Result<Vec<&'s Index>, Stop> {
        let mut indexes: Vec<&Index> = schema
            .indexes
            .iter()
            .filter(|index| expected.includes(index) && !self.omitted_indexes.includes(index))
            .collect();
        if matches!(expected, Indexes::Listed) {
            let answer = self.wait_for_table_status(table, "ACTIVE", 0.0).await?;
            let lists = [
                "/Table/GlobalSecondaryIndexes",
                "/Table/LocalSecondaryIndexes",
            ]
            .map(|at| answer.at(at)?.as_array());
            let names: Vec<&str> = lists
                .into_iter()
                .flatten()
                .flatten()
                .filter_map(|index| index.get("IndexName")?.as_str())
                .collect();
            indexes.retain(|index| names.contains(&index.name));
        }
        Ok(indexes)
    }
}

/// A table or one of its indexes, with the items that it must hold.
struct View<'a> {
    table: &'a str,
    schema: &'a Schema,
    index: Option<&'a Index>,
    /// Whether reads ask for all attributes instead of the projected ones.
    selects_all: bool,
    items: Vec<(&'a Key, &'a Item)>,
}

impl View<'_> {
    async fn scan(&self, session: &mut Session<'_>) -> Differences {
        let mut comparison = Comparison::new(self.schema, self.items.iter().copied());
        self.read_pages(session, "Scan", json!({}), &mut comparison)
            .await?;
        Ok(comparison.finish(
            self.index.map_or("", |index| index.name),
            &mut session.wrong_reads,
        ))
    }

    /// Runs a parallel Scan with small pages. Checks nothing if more than [`SAMPLE_MAX`] items are expected.
    async fn scan_in_segments(&self, session: &mut Session<'_>) -> Differences {
        if self.items.len() > SAMPLE_MAX {
            return Ok(Vec::new());
        }
        let mut comparison = Comparison::new(self.schema, self.items.iter().copied());
        for segment in 0..2 {
            let input =
                json!({ "Segment": segment, "TotalSegments": 2, "Limit": SMALL_PAGE_ITEMS });
            self.read_pages(session, "Scan", input, &mut comparison)
                .await?;
        }
        Ok(comparison.finish("segments", &mut session.wrong_reads))
    }

    /// Reads the largest partition forwards, and then the items with its lower sort keys backwards.
    async fn query(&self, session: &mut Session<'_>) -> Differences {
        let (hash, range) = self.key_names();
        let mut partitions: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (key, item) in self.items.iter().copied() {
            partitions
                .entry(Scalar::of(item, hash))
                .or_default()
                .push((key, item));
        }
        let Some((Some(partition), mut items)) =
            partitions.into_iter().max_by_key(|(_, items)| items.len())
        else {
            return Ok(Vec::new());
        };
        let read_name = self.index.map_or_else(
            || "Query".to_owned(),
            |index| format!("{}/Query", index.name),
        );
        let input = json!({
            "KeyConditionExpression": "#h = :h",
            "ExpressionAttributeNames": { "#h": hash },
            "ExpressionAttributeValues": { ":h": partition.value() },
        });
        let mut comparison = Comparison::new(self.schema, items.iter().copied());
        self.read_pages(session, "Query", input, &mut comparison)
            .await?;
        let differences = comparison.finish(&read_name, &mut session.wrong_reads);

        let sort_key = |item: &Item| Scalar::of(item, range?);
        items.sort_by_cached_key(|(_, item)| sort_key(item));
        let middle_sort_key = items
            .get(items.len().min(SAMPLE_MAX) / 2)
            .and_then(|(_, item)| sort_key(item));
        let Some(middle_sort_key) = middle_sort_key.filter(|_| differences.is_empty()) else {
            return Ok(differences);
        };
        items.retain(|(_, item)| sort_key(item).as_ref() <= Some(&middle_sort_key));
        let input = json!({
            "KeyConditionExpression": "#h = :h AND #r <= :r",
            "ExpressionAttributeNames": { "#h": hash, "#r": range },
            "ExpressionAttributeValues": { ":h": partition.value(), ":r": middle_sort_key.value() },
            "ScanIndexForward": false,
            "Limit": items.len() / 2 + 1,
        });
        let mut comparison = Comparison::new(self.schema, items);
        self.read_pages(session, "Query", input, &mut comparison)
            .await?;
        Ok(comparison.finish(&read_name, &mut session.wrong_reads))
    }

    /// Looks up present and deleted keys: a restored table may store an item under a key that differs from its key attributes.
    async fn look_up(&self, session: &mut Session<'_>, contents: &Contents) -> Differences {
        let stride = contents.written_since(0).count() / SAMPLE_MAX + 1;
        let sample: Vec<_> = contents.written_since(0).step_by(stride).collect();
        let present = |(key, item): &(_, Option<_>)| Some((*key, (*item)?));
        let mut batched = Comparison::new(self.schema, sample.iter().filter_map(present));
        for chunk in sample.chunks(BATCH_KEYS_MAX) {
            let keys: Value = chunk
                .iter()
                .map(|(key, _)| key_json(self.schema, key))
                .collect();
            let input =
                json!({ "RequestItems": { self.table: { "Keys": keys, "ConsistentRead": true } } });
            let on_page = |answer: &Answer| {
                let items = answer
                    .at("/Responses")
                    .and_then(|tables| tables.get(self.table)?.as_array());
                for item in items.into_iter().flatten() {
                    batched.add(item);
                }
            };
            let request = Request::of("BatchGetItem", &input);
            let answer = session
                .send_batch(request.clone(), "/UnprocessedKeys", on_page)
                .await?;
            batched.note_request(request, chunk.iter().map(|(key, _)| *key));
            succeeded_or_abort(&answer, "BatchGetItem", &mut batched);
        }
        let single_keys: Vec<_> = sample
            .iter()
            .step_by(sample.len() / SINGLE_KEYS + 1)
            .collect();
        let mut single =
            Comparison::new(self.schema, single_keys.iter().copied().filter_map(present));
        for (key, _) in single_keys {
            let input = json!({ "TableName": self.table, "Key": key_json(self.schema, key), "ConsistentRead": true });
            let request = Request::of("GetItem", &input);
            single.note_request(request.clone(), [*key]);
            let answer = session.send(request, |_| false).await?;
            if succeeded_or_abort(&answer, "GetItem", &mut single)
                && let Some(item) = answer.at("/Item")
            {
                single.add(item);
            }
        }
        Ok([
            batched.finish("BatchGetItem", &mut session.wrong_reads),
            single.finish("GetItem", &mut session.wrong_reads),
        ]
        .concat())
    }

    /// Scans and queries an index. A global one is polled for up to `within_s` until it is correct.
    async fn read_index(
        &self,
        session: &mut Session<'_>,
        index: &Index,
        within_s: f64,
    ) -> Differences {
        let project =
            |(key, item): &(&Key, &Item)| Some(((*key).clone(), self.schema.project(index, item)?));
        let projected: Vec<(Key, Item)> = self.items.iter().filter_map(project).collect();
        let items = projected.iter().map(|(key, item)| (key, item)).collect();
        let view = View {
            table: self.table,
            schema: self.schema,
            index: Some(index),
            selects_all: false,
            items,
        };
        let mut poll = Poll::new(session, if index.is_local { 0.0 } else { within_s }, None);
        loop {
            let mut differences = view.scan(session).await?;
            if differences.is_empty() {
                differences = view.query(session).await?;
            }
            if differences.is_empty() && index.is_local {
                // A query of a local index can also return unprojected attributes, which it fetches from the table.
                let is_indexed =
                    |(_, item): &(&Key, &Item)| self.schema.project(index, item).is_some();
                let items = self.items.iter().copied().filter(is_indexed).collect();
                differences = View {
                    items,
                    selects_all: true,
                    ..view
                }
                .query(session)
                .await?;
            }
            // Stop if nothing differs, or if waiting cannot help: it helps against index lag, but not against a wrong sort order
            // or a persistent server error.
            if differences
                .iter()
                .all(|it| it.at.starts_with("/Items/misordered") || it.got.starts_with("HTTP 500"))
            {
                return Ok(differences);
            }
            if !poll.pause(session).await? {
                return match poll.timed_out(session.fail(differences)) {
                    Stop::Fail(failure) => Ok(failure.differences),
                    stop => Err(stop),
                };
            }
        }
    }

    /// Follows a Scan or a Query to its end, and checks the order of a Query.
    async fn read_pages(
        &self,
        session: &mut Session<'_>,
        operation: &str,
        input: Value,
        comparison: &mut Comparison<'_>,
    ) -> Result<(), Stop> {
        let mut input = input.as_object().cloned().unwrap_or_default();
        input.insert("TableName".to_owned(), json!(self.table));
        input.extend(
            self.index
                .map(|index| ("IndexName".to_owned(), json!(index.name))),
        );
        if self.index.is_none_or(|index| index.is_local) {
            input.insert("ConsistentRead".to_owned(), json!(true));
        }
        if self.selects_all {
            input.insert("Select".to_owned(), json!("ALL_ATTRIBUTES"));
        }
        let ordered_by = self.key_names().1.filter(|_| operation == "Query");
        let is_forward = !input.contains_key("ScanIndexForward");
        let mut previous: Option<Scalar> = None;
        let mut cursors = Cursors::expecting(comparison.total());
        comparison.note_request(Request::of(operation, &json!(input)), []);
        loop {
            let request = Request::of(operation, &json!(input));
            let answer = session.send(request.clone(), |_| false).await?;
            session.check_supported(&request, &answer)?;
            if !succeeded_or_abort(&answer, operation, comparison) {
                return Ok(());
            }
            for item in answer
                .at("/Items")
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
            {
                let current = comparison
                    .add(item)
                    .and_then(|item| Scalar::of(&item, ordered_by?));
                if let Some((first, second)) = previous.as_ref().zip(current.as_ref())
                    && first != second
                    && (first < second) != is_forward
                {
                    let [first, second] =
                        [first, second].map(|key| format_brief(&json!(key.value())));
                    comparison.tally.add(Mismatch::Misordered, None, || {
                        (
                            format!("the sort key {second} before {first}"),
                            "the reverse".to_owned(),
                        )
                    });
                }
                previous = current;
            }
            let cursor = answer.at("/LastEvaluatedKey");
            match cursors.follow(cursor, 0) {
                Ok(Some(key)) => drop(input.insert("ExclusiveStartKey".to_owned(), key)),
                Ok(None) => return Ok(()),
                Err(_) => {
                    let cursor = cursor.map(format_brief).unwrap_or_default();
                    comparison.tally.add(Mismatch::Unreadable, None, || {
                        (
                            format!("a {operation} that ends"),
                            format!("no progress at {cursor}"),
                        )
                    });
                    return Ok(());
                }
            }
        }
    }

    /// The names of the partition key and of the sort key, if any.
    fn key_names(&self) -> (&'static str, Option<&'static str>) {
        self.index
            .map_or((self.schema.hash, self.schema.range), |index| {
                (index.hash, index.range)
            })
    }
}

/// Whether the read succeeded. An error is counted as a mismatch and aborts the comparison.
fn succeeded_or_abort(answer: &Answer, operation: &str, comparison: &mut Comparison<'_>) -> bool {
    if !answer.is_ok() {
        comparison.abort(format!("{operation} to succeed"), answer.outline());
    }
    answer.is_ok()
}
