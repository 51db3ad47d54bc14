//! Reads the controls that [`crate::blame`] needs, and no others.
//!
//! A service that agrees with its cases is asked for none. After wrong items, the live table is read if it is still in the state
//! that the path was asked for, and otherwise a twin. From then on, every case of the run reads each such state before it ends.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::BoxFuture;
use serde_json::{Value, json};

use super::scratch_model::ScratchModel;
use super::session::{Session, Stop};
use crate::blame::control::Control;
use crate::blame::timeline::{Items, State, Table, Timeline};
use crate::blame::twin::{Recipe, definition_of};
use crate::case::Case;
use crate::finding::RecoveryPath;
use crate::journal::Tape;
use crate::run::{Answer, TABLE_WITHIN_S};
use crate::target::Request;

/// The maximum number of requests in a BatchWriteItem (ITEM-016).
pub(super) const BATCH_ITEMS_MAX: usize = 25;

#[derive(Default)]
pub(in crate::run) struct Controls {
    /// `None` if the case takes no recovery path.
    pub timeline: Option<Timeline>,
    /// Set while requests are sent that are no part of the case.
    pub is_reading: bool,
    /// Whether the findings of the current step have been compared with a control.
    pub has_judged_step: bool,
    /// Whether a twin could not be given the items that it had to start with.
    pub has_unlike_twin: bool,
    /// The twins, by their table and the number of its writes.
    twins: BTreeMap<(usize, usize), String>,
    twin_count: usize,
}

impl Controls {
    pub fn of(case: &Case, other_region: &str, tape: &Tape) -> Self {
        // Recordings of earlier releases lack these requests.
        let has_controls = tape.flag("has_controls", !RecoveryPath::all_of(case).is_empty());
        Self {
            timeline: has_controls.then(|| Timeline::new(other_region)),
            ..Self::default()
        }
    }

    /// The timeline, unless the current request is no part of the case.
    pub fn of_case(&mut self) -> Option<&mut Timeline> {
        self.timeline.as_mut().filter(|_| !self.is_reading)
    }
}

impl Session<'_> {
    /// Makes every case of the run read its controls from now on.
    pub(in crate::run) fn distrust_live_tables(&self) {
        let reads_controls = &self.options.shared.reads_controls;
        reads_controls.store(true, Ordering::Relaxed);
    }

    /// Ends the states that a request is about to change. Returns the time, if the timeline needs it for this request.
    pub(in crate::run) async fn prepare_timeline(
        &mut self,
        request: &Request,
    ) -> Result<Option<f64>, Stop> {
        let Some(timeline) = self.controls.of_case() else {
            return Ok(None);
        };
        let (ended, needs_time) = (
            timeline.states_ended_by(request),
            timeline.needs_time_of(request),
        );
        self.end_states(ended, Timeline::may_start_expiry(request))
            .await?;
        match needs_time {
            true => self.service_clock_s().await.map(Some),
            false => Ok(None),
        }
    }

    /// `expire`: items may expire from now on, without any write.
    pub(in crate::run) async fn end_states(
        &mut self,
        states: Vec<State>,
        expire: bool,
    ) -> Result<(), Stop> {
        for state in states {
            let timeline = self.controls.timeline.as_ref();
            let is_timed = timeline.is_some_and(|it| it.is_timed(state));
            let table = timeline.and_then(|it| it.table(state));
            let has_no_twin = table.is_some_and(Table::has_no_twin);
            let is_distrusted = self.options.shared.reads_controls.load(Ordering::Relaxed);
            let ended_s = match is_timed {
                true => Some(self.service_clock_s().await?),
                false => None,
            };
            if self
                .attempt
                .tape
                .flag("reads_control", is_distrusted || has_no_twin)
            {
                let was = self.step_aside();
                self.read_control(state).await;
                self.step_back(was);
            }
            if let Some(timeline) = &mut self.controls.timeline {
                timeline.end(state, ended_s, expire);
            }
        }
        Ok(())
    }

    /// Begins requests that are no part of the case. Nothing that happens to them changes its verdict.
    pub(in crate::run) fn step_aside(&mut self) -> Aside {
        Aside {
            last_exchange: self.last_exchange.take(),
            ambiguous_write: self.attempt.ambiguous_write.take(),
            transient_status: self.attempt.transient_status.take(),
            was_reading: std::mem::replace(&mut self.controls.is_reading, true),
            was_reading_bulk: std::mem::replace(&mut self.is_reading_bulk, true),
        }
    }

    pub(in crate::run) fn step_back(&mut self, was: Aside) {
        self.last_exchange = was.last_exchange;
        self.attempt.ambiguous_write = was.ambiguous_write;
        self.attempt.transient_status = was.transient_status;
        self.controls.is_reading = was.was_reading;
        self.is_reading_bulk = was.was_reading_bulk;
    }

    pub(super) fn is_prepared(&self, table: &str) -> bool {
        let name = table.strip_prefix(&format!("{}-", self.prefix));
        name.is_some_and(|it| self.case.tables.contains_key(it))
    }

    /// Where the service has chosen the instant, the case means the state that is nearest to what it expects.
    pub(super) async fn nearest_control(
        &mut self,
        states: &[State],
        expected: Option<&Items>,
    ) -> Option<(State, Arc<Control>)> {
        let mut controls = Vec::new();
        for state in states {
            controls.push((*state, self.control_of(*state).await?));
        }
        let expected = expected.filter(|_| states.len() > 1).map(Items::to_vec);
        let distance = |control: &Control| expected.as_ref().map(|it| control.distance(it));
        controls.into_iter().min_by_key(|(_, it)| distance(it))
    }

    pub(super) async fn control_of(&mut self, state: State) -> Option<Arc<Control>> {
        match self.read_control(state).await {
            Some(control) => Some(control),
            None => self.control_of_twin(state).await,
        }
    }

    /// Whether a live table of the case has shown other items than the model does after the same writes.
    pub(super) async fn has_wrong_live_table(&mut self) -> bool {
        let states = self.controls.timeline.as_ref().map(Timeline::live_states);
        for state in states.unwrap_or_default() {
            if self.differs_from_model(state).await == Some(true) {
                return true;
            }
        }
        false
    }

    async fn differs_from_model(&mut self, state: State) -> Option<bool> {
        const NAME: &str = "twin";
        let timeline = self.controls.timeline.as_ref()?;
        let model = ScratchModel::new()?;
        model
            .create_table(NAME, timeline.table(state)?.definition.as_ref()?)
            .await?;
        for write in timeline.recipe(state, NAME)?.writes {
            model
                .call(&write.operation, &serde_json::from_slice(&write.body).ok()?)
                .await?;
        }
        let page = model
            .call(
                "Scan",
                &json!({ "TableName": NAME, "ConsistentRead": true }),
            )
            .await;
        let page = page.filter(|it| it.at("/LastEvaluatedKey").is_none())?;
        let control = self.control_of(state).await?;
        Some(control.distance(page.at("/Items")?.as_array()?) > 0)
    }

    /// What the table showed in this state, if it was read then or is still in it.
    fn read_control(&mut self, state: State) -> BoxFuture<'_, Option<Arc<Control>>> {
        Box::pin(async move {
            let timeline = self.controls.timeline.as_ref()?;
            if let Some(control) = timeline.control(state) {
                return Some(control);
            }
            let name = timeline.readable_name(state).map(str::to_owned);
            let control = self.scan_control(name).await?;
            self.controls
                .timeline
                .as_mut()?
                .set_control(state, Arc::clone(&control));
            Some(control)
        })
    }

    pub(super) async fn control_of_twin(&mut self, state: State) -> Option<Arc<Control>> {
        let twin = self.twin(state).await;
        self.scan_control(twin).await
    }

    pub(super) async fn scan_control(&mut self, table: Option<String>) -> Option<Arc<Control>> {
        let items = match self.scan(&table?, None).await {
            Ok(items) => Ok(items),
            Err(Stop::Fail(findings)) => Err(findings.first()?.got.clone()),
            Err(_) => return None,
        };
        Some(Arc::new(Control(items)))
    }

    /// The name of a twin of this state.
    async fn twin(&mut self, state: State) -> Option<String> {
        let key = (
            state.table,
            self.controls.timeline.as_ref()?.write_count(state),
        );
        if let Some(name) = self.controls.twins.get(&key) {
            return Some(name.clone());
        }
        let name = self.next_twin_name();
        let timeline = self.controls.timeline.as_ref()?;
        let definition = timeline.table(state)?.definition.clone()?;
        let recipe = timeline.recipe(state, &name)?;
        self.fill(&name, &definition, recipe).await.ok()?;
        self.controls.twins.insert(key, name.clone());
        Some(name)
    }

    pub(super) fn next_twin_name(&mut self) -> String {
        self.controls.twin_count += 1;
        format!("{}-live-{}", self.prefix, self.controls.twin_count)
    }

    /// Creates and fills a twin. What the service rejects is then missing there, which is what the twin has to show.
    pub(super) async fn fill(
        &mut self,
        name: &str,
        definition: &Value,
        recipe: Recipe,
    ) -> Result<(), Stop> {
        let mut definition = definition.clone();
        if let Value::Object(members) = &mut definition {
            members.insert("TableName".to_owned(), json!(name));
        }
        self.create_table(&definition).await?;
        self.wait_for_table_status(name, "ACTIVE", TABLE_WITHIN_S)
            .await?;
        for items in recipe.items.chunks(BATCH_ITEMS_MAX) {
            let puts = Value::from_iter(
                items
                    .iter()
                    .map(|it| json!({ "PutRequest": { "Item": it } })),
            );
            let batch = Request::of("BatchWriteItem", &json!({ "RequestItems": { name: puts } }));
            self.try_write(batch).await?;
        }
        // A defect of batches must not change the state that the twin starts in.
        let absent = self.absent_from(name, &recipe.items).await;
        for item in &absent {
            let input = json!({ "TableName": name, "Item": item });
            self.try_write(Request::of("PutItem", &input)).await?;
        }
        if !recipe.writes.is_empty() && !self.absent_from(name, &absent).await.is_empty() {
            self.controls.has_unlike_twin = true;
        }
        for write in recipe.writes {
            self.try_write(write).await?;
        }
        Ok(())
    }

    async fn absent_from(&mut self, table: &str, items: &[Value]) -> Vec<Value> {
        let table = (!items.is_empty()).then(|| table.to_owned());
        let control = self.scan_control(table).await;
        control.map(|it| it.absent(items)).unwrap_or_default()
    }

    /// Sends a write. `None` if the service does not offer it.
    pub(in crate::run) async fn try_write(
        &mut self,
        write: Request,
    ) -> Result<Option<Answer>, Stop> {
        match self.send_batch(write, "/UnprocessedItems", |_| {}).await {
            Err(Stop::Unsupported(_)) => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// A live table on which to repeat a read of a copy: its source if that has not changed, or else a twin. `None` if `table`
    /// is no copy. The caller has stepped aside.
    pub(in crate::run) async fn stand_in(&mut self, table: &str) -> Option<String> {
        let timeline = self.controls.timeline.as_ref()?;
        let state = timeline.state_of(table)?;
        let copy = timeline.table(state)?;
        if let [source] = copy.source.as_ref()?.states.as_slice()
            && let Some(original) = timeline.table(*source)
            && let Some(name) = timeline.readable_name(*source)
            && original.source.is_none()
            && original.definition == copy.definition
            && timeline.write_count(state) == 0
        {
            return Some(name.to_owned());
        }
        self.twin(state).await
    }

    /// A new live table with the definition of the copy `table`, into which these items are put.
    pub(in crate::run) async fn table_like(
        &mut self,
        table: &str,
        items: impl FnOnce() -> Vec<Value>,
    ) -> Option<String> {
        let timeline = self.controls.timeline.as_ref()?;
        let definition = match timeline.state_of(table).and_then(|it| timeline.table(it)) {
            Some(copy) => copy.source.as_ref().and(copy.definition.clone())?,
            None if self.is_prepared(table) => return None,
            None => definition_of(self.case.table_definitions().first()?, None)?,
        };
        let name = self.next_twin_name();
        self.fill(&name, &definition, Recipe::of(items()))
            .await
            .ok()?;
        Some(name)
    }
}

/// What a case had before it sent requests that are no part of it.
pub(in crate::run) struct Aside {
    last_exchange: Option<(Request, Option<Answer>)>,
    ambiguous_write: Option<crate::run::schedule::attempt::AmbiguousWrite>,
    transient_status: Option<super::transient::TransientStatus>,
    was_reading: bool,
    was_reading_bulk: bool,
}
