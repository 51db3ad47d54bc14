//! Reads generated items by Scan, parallel Scan, Query, GetItem and BatchGetItem, and through indexes.

use std::collections::BTreeMap;

use lookback_client::Operation::{self, BatchGetItem, GetItem, Query, Scan};
use lookback_client::Request;
use lookback_client::pagination::Cursors;
use lookback_findings::finding::{Aspect, Got, Mismatch, Read, ReadBy, Wanted};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use lookback_judge::judge::generated::{ReadComparison, format_brief, key_json};
use lookback_judge::judge::wrong::{ComparedItems, Wrong};
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Index, Key, Scalar, Schema};
use serde_json::{Value, json};

use crate::run::Answer;
use crate::run::observe::detour::send_read;
use crate::run::observe::poll::Poll;
use crate::run::observe::reads::get_item;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::BATCH_KEYS_MAX;

/// Limits the additional reads: the number of keys that are looked up, and of items that are read again in small pages.
const SAMPLE_MAX: usize = 700;
/// The number of keys that are looked up by GetItem.
const SINGLE_KEYS: usize = 4;
/// A small page size, so that many unusual keys occur as cursors.
const SMALL_PAGE_ITEMS: usize = 97;

/// The comparisons that were made.
type Comparisons = Result<Vec<ComparedItems>, Stop>;

/// The further ways of reading a table, which are tried after its Scan.
#[derive(Clone, Copy)]
pub(super) enum Look<'a> {
    Keys,
    Segments,
    Query,
    Index(&'a Index),
}

/// A table or one of its indexes, with the items that it must hold.
pub(super) struct View<'a> {
    table: &'a str,
    schema: &'a Schema,
    index: Option<&'a Index>,
    /// Whether reads ask for all attributes instead of the projected ones.
    selects_all: bool,
    items: Vec<(&'a Key, &'a Item)>,
}

fn are_right(comparisons: &[ComparedItems]) -> bool {
    comparisons.iter().all(|it| it.wrongs.is_empty())
}

impl<'a> View<'a> {
    pub fn of(table: &'a str, schema: &'a Schema, contents: &'a Contents) -> Self {
        Self { table, schema, index: None, selects_all: false, items: contents.items().collect() }
    }

    fn read(&self, by: ReadBy) -> Read {
        let index = self.index.map(|it| it.name.to_owned());
        Read { by, index }
    }

    pub async fn look(
        &self,
        session: &mut Session<'_>,
        contents: &Contents,
        look: Look<'_>,
        index_within_s: f64,
    ) -> Comparisons {
        match look {
            Look::Keys => self.look_up(session, contents).await,
            Look::Segments => self.scan_in_segments(session).await,
            Look::Query => self.query(session).await,
            Look::Index(index) => self.read_index(session, index, index_within_s).await,
        }
    }

    pub async fn scan(&self, session: &mut Session<'_>) -> Comparisons {
        let mut comparison = ReadComparison::new(self.schema, self.items.iter().copied());
        self.read_pages(session, Scan, json!({}), &mut comparison).await?;
        Ok(vec![comparison.finish(self.read(ReadBy::Scan))])
    }

    /// Runs a parallel Scan with small pages. Checks nothing if more than [`SAMPLE_MAX`] items are expected.
    async fn scan_in_segments(&self, session: &mut Session<'_>) -> Comparisons {
        if self.items.len() > SAMPLE_MAX {
            return Ok(Vec::new());
        }
        let mut comparison = ReadComparison::new(self.schema, self.items.iter().copied());
        for segment in 0..2 {
            let input = json!({ "Segment": segment, "TotalSegments": 2, "Limit": SMALL_PAGE_ITEMS });
            self.read_pages(session, Scan, input, &mut comparison).await?;
        }
        Ok(vec![comparison.finish(self.read(ReadBy::ParallelScan))])
    }

    /// Reads the largest partition forwards, and then the items with its lower sort keys backwards.
    async fn query(&self, session: &mut Session<'_>) -> Comparisons {
        let (hash, range) = self.key_names();
        let mut partitions: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (key, item) in self.items.iter().copied() {
            let partition = partitions.entry(Scalar::of(item, hash)).or_default();
            partition.push((key, item));
        }
        let Some((Some(partition), mut items)) = partitions.into_iter().max_by_key(|(_, items)| items.len()) else {
            return Ok(Vec::new());
        };
        let input = json!({
            "KeyConditionExpression": "#h = :h",
            "ExpressionAttributeNames": { "#h": hash },
            "ExpressionAttributeValues": { ":h": partition.value() },
        });
        let mut comparison = ReadComparison::new(self.schema, items.iter().copied());
        self.read_pages(session, Query, input, &mut comparison).await?;
        let [forwards, backwards] = match self.selects_all {
            true => [Aspect::AllAttributes, Aspect::AllAttributesBackwards],
            false => [Aspect::Plain, Aspect::Backwards],
        };
        let finished = |comparison: ReadComparison<'_>, aspect| ComparedItems {
            aspect,
            ..comparison.finish(self.read(ReadBy::Query))
        };
        let mut comparisons = vec![finished(comparison, forwards)];

        let sort_key = |item: &Item| Scalar::of(item, range?);
        items.sort_by_cached_key(|(_, item)| sort_key(item));
        let middle_sort_key = items.get(items.len().min(SAMPLE_MAX) / 2).and_then(|(_, item)| sort_key(item));
        let reads_on = session.env.policy().makes_every_check || are_right(&comparisons);
        let Some(middle_sort_key) = middle_sort_key.filter(|_| reads_on) else {
            return Ok(comparisons);
        };
        items.retain(|(_, item)| sort_key(item).as_ref() <= Some(&middle_sort_key));
        let input = json!({
            "KeyConditionExpression": "#h = :h AND #r <= :r",
            "ExpressionAttributeNames": { "#h": hash, "#r": range },
            "ExpressionAttributeValues": { ":h": partition.value(), ":r": middle_sort_key.value() },
            "ScanIndexForward": false,
            "Limit": items.len() / 2 + 1,
        });
        let mut comparison = ReadComparison::new(self.schema, items);
        self.read_pages(session, Query, input, &mut comparison).await?;
        comparisons.push(finished(comparison, backwards));
        Ok(comparisons)
    }

    /// Looks up present and deleted keys: a restored table may store an item under a key that differs from its key
    /// attributes.
    async fn look_up(&self, session: &mut Session<'_>, contents: &Contents) -> Comparisons {
        let stride = contents.written_since(0).count() / SAMPLE_MAX + 1;
        let sample: Vec<_> = contents.written_since(0).step_by(stride).collect();
        let present = |(key, item): &(_, Option<_>)| Some((*key, (*item)?));
        let mut batched = ReadComparison::new(self.schema, sample.iter().filter_map(present));
        for chunk in sample.chunks(BATCH_KEYS_MAX) {
            let keys = Vec::from_iter(chunk.iter().map(|(key, _)| key_json(self.schema, key)));
            let on_item = |it: &Value| drop(batched.add(it));
            let (request, answer) = session.get_items(self.table, &keys, on_item).await?;
            batched.note_request(request, chunk.iter().map(|(key, _)| *key));
            succeeded_or_abort(&answer, BatchGetItem, &mut batched);
        }
        let single_keys: Vec<_> = sample.iter().step_by(sample.len() / SINGLE_KEYS + 1).collect();
        let mut single = ReadComparison::new(self.schema, single_keys.iter().copied().filter_map(present));
        for (key, _) in single_keys {
            let request = get_item(self.table, &key_json(self.schema, key));
            single.note_request(request.clone(), [*key]);
            let answer = session.send(request).await?;
            if succeeded_or_abort(&answer, GetItem, &mut single)
                && let Some(item) = answer.at("/Item")
            {
                single.add(item);
            }
        }
        Ok(vec![batched.finish(self.read(ReadBy::BatchGetItem)), single.finish(self.read(ReadBy::GetItem))])
    }

    /// Scans and queries an index. A global one is polled for up to `within_s` until it is correct.
    async fn read_index(&self, session: &mut Session<'_>, index: &Index, within_s: f64) -> Comparisons {
        let project = |(key, item): &(&Key, &Item)| Some(((*key).clone(), self.schema.project(index, item)?));
        let projected: Vec<(Key, Item)> = self.items.iter().filter_map(project).collect();
        let items = projected.iter().map(|(key, item)| (key, item)).collect();
        let view = View { index: Some(index), items, ..*self };
        let mut poll = Poll::new(session, if index.is_local { 0.0 } else { within_s }, None);
        // An index that has answered one way of reading is ready, so what it rejects from then on it will always
        // reject.
        let mut is_ready = false;
        loop {
            let takes_detours = session.tracker().is_some();
            let was_ready = is_ready && takes_detours;
            let mut comparisons = view.scan(session).await?;
            is_ready |= are_right(&comparisons);
            // An index that cannot be scanned may still be queried.
            let is_rejected = |it: &ComparedItems| it.wrongs.iter().any(|it| it.got.is_error());
            let reads_on = session.env.policy().makes_every_check;
            if reads_on || are_right(&comparisons) || (takes_detours && comparisons.iter().all(is_rejected)) {
                let of_query = view.query(session).await?;
                is_ready |= are_right(&of_query) && !view.items.is_empty();
                comparisons.extend(of_query);
            }
            if (reads_on || are_right(&comparisons)) && index.is_local {
                // A query of a local index can also return unprojected attributes, which it fetches from the table.
                let is_indexed = |(_, item): &(&Key, &Item)| self.schema.project(index, item).is_some();
                let items = self.items.iter().copied().filter(is_indexed).collect();
                let of_all = View { items, selects_all: true, ..view };
                comparisons.extend(of_all.query(session).await?);
            }
            // Stop if nothing differs, or if waiting cannot help: it helps against index lag, but not against a wrong
            // sort order or a persistent error.
            let is_lasting = |wrong: &Wrong| {
                let status = wrong.got.reply().map(|it| it.status);
                let is_lasting_error = status == Some(500) || (was_ready && status == Some(400));
                is_lasting_error || wrong.mismatch == Mismatch::Misordered
            };
            if comparisons.iter().flat_map(|it| &it.wrongs).all(is_lasting) {
                return Ok(comparisons);
            }
            let findings = || comparisons.iter().flat_map(|it| it.findings(&[])).collect();
            if !poll.retries(session, findings).await? {
                return Ok(comparisons);
            }
        }
    }

    /// Follows a Scan or a Query to its end, and checks the order of a Query.
    pub async fn read_pages(
        &self,
        session: &mut Session<'_>,
        operation: Operation,
        mut input: Value,
        comparison: &mut ReadComparison<'_>,
    ) -> Result<(), Stop> {
        input.set("TableName", self.table);
        if let Some(index) = self.index {
            input.set("IndexName", index.name);
        }
        if self.index.is_none_or(|index| index.is_local) {
            input.set("ConsistentRead", true);
        }
        if self.selects_all {
            input.set("Select", "ALL_ATTRIBUTES");
        }
        let (_, sort_key) = self.key_names();
        let ordered_by = sort_key.filter(|_| operation == Query);
        let is_forward = !input.has("ScanIndexForward");
        let mut previous: Option<Scalar> = None;
        let mut cursors = Cursors::expecting(comparison.total());
        comparison.note_request(Request::of(operation, &input), []);
        loop {
            let answer = send_read(session, operation, &input).await?;
            if !succeeded_or_abort(&answer, operation, comparison) {
                return Ok(());
            }
            let page = comparison.add_page(&answer.raw.body);
            for item in page.items {
                let current = item.and_then(|item| Scalar::of(&item, ordered_by?));
                if let Some((first, second)) = previous.as_ref().zip(current.as_ref())
                    && first != second
                    && (first < second) != is_forward
                {
                    let [first, second] = [first, second].map(|key| format_brief(&json!(key.value())));
                    let wanted = Wanted::Words(format!("the sort key {second} before {first}"));
                    let got = Got::words("the reverse");
                    let tally = &mut comparison.tally;
                    tally.add_failure(Mismatch::Misordered, wanted, got);
                }
                previous = current;
            }
            let cursor = page.last_evaluated_key.as_ref();
            match cursors.follow(cursor, 0) {
                Ok(Some(key)) => input.set("ExclusiveStartKey", key),
                Ok(None) => return Ok(()),
                Err(_) => {
                    let cursor = cursor.map(format_brief).unwrap_or_default();
                    let wanted = Wanted::Words(format!("a {operation} that ends"));
                    let got = Got::Words(format!("no progress at {cursor}"));
                    let tally = &mut comparison.tally;
                    tally.add_failure(Mismatch::Unreadable, wanted, got);
                    return Ok(());
                }
            }
        }
    }

    /// The names of the partition key and of the sort key, if any.
    fn key_names(&self) -> (&'static str, Option<&'static str>) {
        match self.index {
            Some(index) => (index.hash, index.range),
            None => (self.schema.hash, self.schema.range),
        }
    }
}

/// Whether the read succeeded. An error is counted as a mismatch and aborts the comparison.
fn succeeded_or_abort(answer: &Answer, operation: Operation, comparison: &mut ReadComparison<'_>) -> bool {
    if !answer.is_ok() {
        comparison.abort(Wanted::Success(operation), answer.into());
    }
    answer.is_ok()
}
