//! The `items` step: scans a whole table or index, and compares its items as a set.

use serde_json::{Map, Value, json};

use crate::blame::{self, reads::Repeated, trace::Subject};
use crate::case::{ItemsStep, generated};
use crate::finding::{Finding, Mismatch, Wanted};
use crate::judge::insight;
use crate::judge::listed::{self, ListedItems};
use crate::judge::wrong::Compared;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::{Session, Stop};
use crate::target::Caller;
use crate::transcript::Items;
use lookback_client::pagination::Cursors;

/// The default time for an index to catch up with its table (`within_s`), in seconds.
pub(in crate::run) const INDEX_WITHIN_S: f64 = 30.0;

impl Session<'_> {
    pub(in crate::run) async fn run_items(&mut self, step: &ItemsStep) -> Result<(), Stop> {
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
        if step.is_of_itself() {
            return self.check_agreement(step, &table, index.as_deref()).await;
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
        let items = Items::Listed(expected.expected().cloned().unwrap_or_default());
        if let Some(transcript) = self.controls.of_case().filter(|_| index.is_none()) {
            transcript.note_expected(&table, || items.clone());
        }
        let index = index.as_deref();
        let compared = self
            .compare_listed(&table, index, &expected, within_s)
            .await?;
        if compared.wrongs.is_empty() {
            return Ok(());
        }
        let blames = if index.is_none() {
            self.blames(Subject::Table(&table), &compared, Some(&items))
                .await
        } else {
            let state = self
                .controls
                .transcript
                .as_ref()
                .and_then(|it| it.state_of(&table));
            // With the expected entries beside its items, a copy passes on nothing but further ones.
            let found = std::slice::from_ref(&compared);
            let mut repeated = Repeated::new(state, found, |it| it.mismatch != Mismatch::Extra);
            let (was, indexed) = (self.step_aside(Caller::Own), items.to_vec());
            while let Some((stand_in, live)) = self.next_stand_in(&mut repeated, &indexed).await {
                if let Ok(live) = self.compare_listed(&live, index, &expected, within_s).await {
                    repeated.note(stand_in, &[live]);
                }
            }
            self.step_back(was);
            repeated.blames(self.controls.transcript.as_ref()).concat()
        };
        let insight = insight::of_story(
            step.note.as_deref(),
            step.are.as_deref(),
            &compared,
            &blames,
        );
        Err(self.fail(blame::findings(self.step_id(), &compared, &blames, insight)))
    }

    /// Scans until the items are right, or the time is over.
    pub(super) async fn compare_listed(
        &mut self,
        table: &str,
        index: Option<&str>,
        expected: &ListedItems,
        within_s: f64,
    ) -> Result<Compared, Stop> {
        let mut poll = Poll::new(self, within_s, None);
        loop {
            let compared = match self.scan(table, index).await {
                Ok(items) => expected.compare(self.case, &items),
                Err(Stop::Fail(mut findings)) => match findings.0.pop() {
                    Some(it) if index.is_none() => return Ok(listed::unread(it.wanted, it.got)),
                    Some(it) => listed::unread(it.wanted, it.got),
                    None => return Err(Stop::Fail(findings)),
                },
                Err(stop) => return Err(stop),
            };
            if compared.wrongs.is_empty() {
                return Ok(compared);
            }
            if !poll.pause(self).await? {
                return match poll.timed_out(self.fail(compared.findings(&[]))) {
                    Stop::Fail(_) => Ok(compared),
                    stop => Err(stop),
                };
            }
        }
    }

    /// Reads every item of an index, or of the table with ConsistentRead.
    pub(in crate::run) async fn scan(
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
            let mut answer = self.send_read("Scan", &Value::Object(body.clone())).await?;
            let is_ok = answer.is_ok();
            let page = answer
                .json
                .as_mut()
                .filter(|_| is_ok)
                .and_then(|it| it.get_mut("Items")?.as_array_mut());
            let Some(page) = page else {
                return Err(self.fail(vec![Finding::at(
                    "",
                    Wanted::ScannedItems,
                    (&answer).into(),
                )]));
            };
            items.append(page);
            let next = cursors.follow(answer.at("/LastEvaluatedKey"), items.len());
            match next.map_err(|got| self.fail_with("a Scan that ends", &got.to_string()))? {
                Some(key) => body.insert("ExclusiveStartKey".to_owned(), key),
                None => return Ok(items),
            };
        }
    }
}
