//! Tells a defect of ordinary writes and reads from one of a backup, export or import.
//!
//! After wrong items, the same comparison is made on a live table that has to hold the same items: the source table if it is
//! still in that state, or else a new table. If the differences are the same there, the recovery path is not to blame. Nor is it
//! if it has only passed on the wrong items of an earlier restore or import.

use serde_json::{Value, json};

use super::Failure;
use super::session::{Session, Stop};
use crate::case::generated::{TableData, data_reference};
use crate::case::{CallStep, ItemsStep, Step};
use crate::pattern::Difference;
use crate::target::Request;
use crate::tier::path::RecoveryPath;

/// The maximum number of requests in a BatchWriteItem (ITEM-016).
const BATCH_ITEMS_MAX: usize = 25;

/// What a table held before `$write` changed it. Afterwards it is no control for a copy of that state.
#[derive(Default)]
pub(super) struct WrittenSource {
    /// Each earlier dataset, with the differences that the table had from it.
    earlier: Vec<(Value, Vec<Difference>)>,
}

impl Session<'_> {
    /// Compares a restored or imported table that a later step will copy, before `write` changes it.
    pub(super) async fn inspect_source_before_write(&mut self, write: &CallStep) {
        let (Some(Value::String(table)), Some(data)) =
            (write.input.get("table"), write.input.get("data"))
        else {
            return;
        };
        let mut steps = self.case.steps.iter().enumerate();
        let is_source = steps.any(|(index, step)| {
            let Step::Items(step) = step else {
                return false;
            };
            RecoveryPath::source_of_copy(self.case, index, &step.items)
                .is_some_and(|(source, _)| source == table)
        });
        // Recordings of earlier releases lack these requests.
        if !self
            .attempt
            .tape
            .flag("reads_source_before_write", is_source)
        {
            return;
        }
        let Ok(resolved) = self.value(data).await else {
            return;
        };
        let step = ItemsStep {
            items: table.clone(),
            ..exactly(vec![json!({ "$data": data, "scan_only": true })])
        };
        let found = self.control(step, false).await.map(|it| it.differences);
        let source = self.written_sources.entry(table.clone()).or_default();
        source.earlier.push((resolved, found.unwrap_or_default()));
    }

    /// Whether to make a read of generated items, given the name that it has in `/Items/KIND/NAME`. After its Scan, a control
    /// repeats only the reads that differed.
    pub(super) fn needs_read(&self, name: &str) -> bool {
        let mut places = self.control_places.iter();
        self.control_places.is_empty() || places.any(|at| at.split('/').nth(3) == Some(name))
    }

    /// If a live table shows all differences of this failed step: the failure of the comparison there.
    pub(super) async fn failure_on_live_table(
        &mut self,
        step: &Step,
        failure: &Failure,
    ) -> Option<Failure> {
        let (are, within_s) = match step {
            Step::Items(step) if step.index.is_none() => {
                // A table that was restored under its old name is no control for itself.
                let table = self.text(&step.items).await.ok()?;
                self.written_tables.remove(&table);
                (step.are.clone()?, step.within_s.clone())
            }
            Step::Export(step) => {
                let mut are = step.are.as_ref()?.as_array()?.clone();
                let reference = are.first_mut().and_then(Value::as_object_mut);
                if let Some(reference) = reference.filter(|it| it.contains_key("$data")) {
                    reference.insert("scan_only".to_owned(), true.into());
                }
                (are, None)
            }
            _ => return None,
        };
        // Recordings of earlier releases lack these requests.
        if !self.attempt.tape.flag("reads_live_table", true) {
            return None;
        }
        // Recordings of earlier releases repeat every read, with every item.
        let is_brief = self.attempt.tape.flag("reads_live_table_briefly", true);
        if is_brief {
            self.control_places =
                Vec::from_iter(failure.differences.iter().map(|it| it.at.clone()));
        }
        let lacks_every_item = is_brief && failure.differences.iter().any(misses_every_item);
        let step = ItemsStep {
            within_s,
            ..exactly(are)
        };
        let live = self.control(step, lacks_every_item).await;
        live.filter(|live| explains(&live.differences, failure))
    }

    /// The path of the table that this step's table was restored from, if a Scan of that already shows all differences.
    pub(super) async fn earlier_path_to_blame(
        &mut self,
        index: usize,
        step: &Step,
        failure: &Failure,
    ) -> Option<RecoveryPath> {
        let Step::Items(step) = step else { return None };
        let (source, path) = RecoveryPath::source_of_copy(self.case, index, &step.items)?;
        // Recordings of earlier releases lack these requests.
        if step.index.is_some() || !self.attempt.tape.flag("reads_source_of_copy", true) {
            return None;
        }
        let expected_data = match data_reference(step.are.as_ref()).and_then(|it| it.get("$data")) {
            Some(data) => self.value(data).await.ok(),
            None => None,
        };
        let mut earlier = self
            .written_sources
            .get(source)
            .into_iter()
            .flat_map(|it| &it.earlier);
        if let Some((_, differences)) =
            earlier.find(|(data, _)| Some(data) == expected_data.as_ref())
        {
            return explains(differences, failure).then_some(path);
        }
        let mut step = ItemsStep {
            items: source.to_owned(),
            within_s: None,
            ..step.clone()
        };
        let reference = step.are.iter_mut().flatten().next();
        let reference = reference.and_then(Value::as_object_mut);
        if let Some(reference) = reference.filter(|it| it.contains_key("$data")) {
            reference.insert("scan_only".to_owned(), true.into());
        }
        explains(&self.control(step, false).await?.differences, failure).then_some(path)
    }

    /// The failure of a comparison that is no part of the case, if any. A step that names no table gets a live one.
    async fn control(&mut self, step: ItemsStep, lacks_every_item: bool) -> Option<Failure> {
        // Nothing that happens to these requests may change the verdict.
        let saved = (
            self.last_exchange.take(),
            self.attempt.ambiguous_write.take(),
        );
        let outcome = match step.items.is_empty() {
            true => self.compare_live_table(step, lacks_every_item).await,
            false => self.run_items(&step).await,
        };
        (self.last_exchange, self.attempt.ambiguous_write) = saved;
        self.control_places.clear();
        match outcome {
            Err(Stop::Fail(failure)) => Some(*failure),
            _ => None,
        }
    }

    /// If the failed step `lacks_every_item`, the first item that a new table returns settles the matter.
    async fn compare_live_table(
        &mut self,
        mut step: ItemsStep,
        lacks_every_item: bool,
    ) -> Result<(), Stop> {
        let items: Vec<Value> = match data_reference(step.are.as_ref()) {
            Some(reference) => {
                let expected: TableData = self.resolve(reference).await?;
                let mut sources = self.written_tables.iter();
                if let Some((source, _)) = sources.find(|(_, data)| **data == expected.data) {
                    step.items = source.clone();
                    return self.run_items(&step).await;
                }
                let contents = self.datasets.contents(&self.dataset(&expected.data)?);
                let to_json = |item| json!(lookback_protocol::wire::AnswerItem::from(item));
                contents
                    .items()
                    .map(|(_, item)| to_json(item.clone()))
                    .collect()
            }
            None => self.resolve(&json!(step.are)).await?,
        };
        let Some(definition) = self.case.table_definitions().into_iter().next() else {
            return Ok(());
        };
        step.items = format!("{}-live-{}", self.prefix, self.mismatches.count());
        let definition = Value::from_iter(
            definition
                .as_object()
                .cloned()
                .into_iter()
                .flatten()
                .chain([
                    ("TableName".to_owned(), json!(step.items)),
                    ("DeletionProtectionEnabled".to_owned(), false.into()),
                ]),
        );
        self.create_table(&definition).await?;
        self.wait_for_table_status(&step.items, "ACTIVE", super::TABLE_WITHIN_S)
            .await?;
        for (number, chunk) in items.chunks(BATCH_ITEMS_MAX).enumerate() {
            let puts = Value::from_iter(
                chunk
                    .iter()
                    .map(|it| json!({ "PutRequest": { "Item": it } })),
            );
            let input = json!({ "RequestItems": { &step.items: puts } });
            let request = Request::of("BatchWriteItem", &input);
            let answer = self
                .send_batch(request, "/UnprocessedItems", |_| {})
                .await?;
            let is_probe = lacks_every_item && number == 0;
            if !answer.is_ok() || (is_probe && !self.scan(&step.items, None).await?.is_empty()) {
                return Ok(());
            }
        }
        self.run_items(&step).await
    }
}

/// A step that expects exactly these items, and names no table.
fn exactly(are: Vec<Value>) -> ItemsStep {
    ItemsStep {
        items: String::new(),
        index: None,
        are: Some(are),
        contain: None,
        lack: None,
        within_s: None,
        note: None,
    }
}

/// Whether the differences of a control include all those of a failure.
fn explains(control: &[Difference], failure: &Failure) -> bool {
    let control = Vec::from_iter(control.iter().map(ToString::to_string));
    let mut texts = failure.differences.iter().map(ToString::to_string);
    // An export names a missing item in its own way.
    texts.all(|text| control.contains(&text.replacen("a record of ", "", 1)))
}

/// Whether a difference of generated data says that a Scan or an export had none of the expected items.
fn misses_every_item(difference: &Difference) -> bool {
    let counts = difference.got.strip_suffix(" expected in all)");
    let counts = counts.and_then(|it| it.rsplit_once('(')?.1.split_once(" missing, "));
    difference.at == "/Items/missing" && counts.is_some_and(|(missing, all)| missing == all)
}
