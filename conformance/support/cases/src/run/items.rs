//! The `items` step: scans a whole table or index, and compares its items as a set.

use serde_json::{Map, Value, json};

use super::listed::ListedItems;
use super::poll::Poll;
use super::session::{Session, Stop};
use crate::case::{ItemsStep, generated};
use crate::pattern::Difference;
use crate::target::Request;
use lookback_client::pagination::Cursors;

/// The default time for an index to catch up with its table (`within_s`), in seconds.
pub(super) const INDEX_WITHIN_S: f64 = 30.0;

impl Session<'_> {
    pub(super) async fn run_items(&mut self, step: &ItemsStep) -> Result<(), Stop> {
        let table = self.text(&step.items).await?;
        if let Some(reference) = generated::data_reference(step.are.as_ref()) {
            let within_s = self
                .quantity(step.within_s.as_ref(), INDEX_WITHIN_S)
                .await?;
            self.is_reading_bulk = true;
            let outcome = self.check_table(&table, reference, within_s).await;
            self.is_reading_bulk = false;
            return outcome;
        }
        let index = match &step.index {
            Some(index) => Some(self.text(index).await?),
            None => None,
        };
        if index
            .as_ref()
            .is_some_and(|name| self.omitted_indexes.includes_name(name))
        {
            return Ok(());
        }
        // The exact items, and partial items that must and must not occur.
        let [are, contain, lack] = [&step.are, &step.contain, &step.lack].map(|list| json!(list));
        let expected = ListedItems {
            are: self.value(&are).await?,
            contain: self.value(&contain).await?,
            lack: self.value(&lack).await?,
        };
        // A consistent Scan must be correct immediately; an index is eventually consistent.
        let default_s = if index.is_some() { INDEX_WITHIN_S } else { 0.0 };
        let within_s = self.quantity(step.within_s.as_ref(), default_s).await?;
        let mut poll = Poll::new(self, within_s, None);
        loop {
            let scanned = self.scan(&table, index.as_deref()).await;
            let differences = match scanned {
                Ok(items) => expected.differences(self.case, &items),
                Err(Stop::Fail(failure)) if index.is_some() => failure.differences,
                Err(stop) => return Err(stop),
            };
            if differences.is_empty() {
                return Ok(());
            }
            if !poll.pause(self).await? {
                return Err(poll.timed_out(self.fail(differences)));
            }
        }
    }

    /// Reads every item of an index, or of the table with ConsistentRead.
    pub(super) async fn scan(
        &mut self,
        table: &str,
        index: Option<&str>,
    ) -> Result<Vec<Value>, Stop> {
        let mut body = Map::new();
        body.insert("TableName".to_owned(), json!(table));
        match index {
            Some(index) => body.insert("IndexName".to_owned(), json!(index)),
            None => body.insert("ConsistentRead".to_owned(), json!(true)),
        };
        let mut items = Vec::new();
        let mut cursors = Cursors::default();
        loop {
            let request = Request::of("Scan", &Value::Object(body.clone()));
            let answer = self.send(request.clone(), |_| false).await?;
            self.check_supported(&request, &answer)?;
            let page = answer
                .at("/Items")
                .and_then(Value::as_array)
                .filter(|_| answer.is_ok());
            let Some(page) = page else {
                return Err(self.fail(vec![Difference::words(
                    "",
                    "the items of a Scan",
                    answer.outline(),
                )]));
            };
            items.extend(page.iter().cloned());
            let next = cursors.follow(answer.at("/LastEvaluatedKey"), items.len());
            match next.map_err(|got| self.fail_with("a Scan that ends", &got.to_string()))? {
                Some(key) => body.insert("ExclusiveStartKey".to_owned(), key),
                None => return Ok(items),
            };
        }
    }
}
