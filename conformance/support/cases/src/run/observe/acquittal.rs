//! Follows wrong items back through the [controls](super::control) of their tables, and acquits a path of those that it only
//! passed on.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use serde_json::Value;

use super::control::BATCH_ITEMS_MAX;
use super::session::{Session, Stop};
use crate::blame::control::Control;
use crate::blame::timeline::{Items, Source, State};
use crate::blame::twin::{Recipe, definition_of, renamed};
use crate::case::{CallStep, PagesStep, Step};
use crate::finding::{
    Blamed, Finding, Findings, Got, Insight, Kind, Place, RecoveryPath, Tier, Wanted,
};
use crate::judge::wrong::{Compared, Found, Wrong, fails_alike};

/// The wrong items that no control has explained yet, each with its position among all.
type Pending<'w> = Vec<(usize, &'w Wrong)>;

impl Session<'_> {
    /// Whose fault each wrong item of a table's Scan is. [`Blamed::Step`] leaves it to the path that the table came by.
    pub(in crate::run) async fn blame_scan(
        &mut self,
        table: &str,
        compared: &Compared,
        expected: Option<&Items>,
    ) -> Vec<Blamed> {
        let mut blames = vec![Blamed::Step; compared.wrongs.len()];
        let Some(timeline) = self.controls.of_case().filter(|_| !blames.is_empty()) else {
            return blames;
        };
        let state = timeline.state_of(table);
        self.controls.has_judged_step = true;
        let (was, pending) = (
            self.step_aside(),
            compared.wrongs.iter().enumerate().collect(),
        );
        match state {
            Some(state) => self.blame_copy(state, pending, expected, &mut blames).await,
            None if self.is_prepared(table) => {}
            None => {
                self.blame_by_items(None, pending, expected, &mut blames)
                    .await
            }
        }
        self.step_back(was);
        blames
    }

    /// Like [`Self::blame_scan`], for the items or records of an export.
    pub(in crate::run) async fn blame_export(
        &mut self,
        arn: &str,
        compared: &Compared,
        expected: Option<&Items>,
    ) -> Vec<Blamed> {
        let mut blames = vec![Blamed::Step; compared.wrongs.len()];
        let Some(timeline) = self.controls.of_case() else {
            return blames;
        };
        let source = timeline.source_of_export(arn).cloned();
        self.controls.has_judged_step = true;
        // No live table explains a file that cannot be read.
        let wrongs = compared.wrongs.iter().enumerate();
        let pending = Vec::from_iter(wrongs.filter(|(_, it)| it.found != Found::Failure));
        let was = self.step_aside();
        match source.filter(|it| !it.states.is_empty()) {
            _ if pending.is_empty() => {}
            Some(source) => {
                self.blame_source(&source, pending, expected, &mut blames)
                    .await
            }
            None => {
                self.blame_by_items(None, pending, expected, &mut blames)
                    .await
            }
        }
        self.step_back(was);
        blames
    }

    /// Acquits the path by which a table came of the wrong items that a live table explains.
    async fn blame_copy(
        &mut self,
        state: State,
        pending: Pending<'_>,
        expected: Option<&Items>,
        blames: &mut [Blamed],
    ) {
        let Some((timeline, table)) = self
            .controls
            .timeline
            .as_ref()
            .and_then(|it| Some((it, it.table(state)?)))
        else {
            return;
        };
        let (Some(source), definition) = (table.source.clone(), table.definition.clone()) else {
            return;
        };
        let is_written = timeline.write_count(state) > 0;
        if !is_written && !source.states.is_empty() {
            return self.blame_source(&source, pending, expected, blames).await;
        }
        let twin = match is_written {
            true => self.control_of_twin(state).await,
            false => None,
        };
        let Some(twin) = twin else {
            return self
                .blame_by_items(definition, pending, expected, blames)
                .await;
        };
        let explained = twin.explains(&wrongs_of(&pending));
        let pending = acquit(pending, explained, Blamed::LiveTable, blames).1;
        let pending = self.acquit_beside_unlike_twin(pending, blames);
        // A twin has the writes of every table before it, but not what an earlier path has lost.
        if source.states.iter().any(|it| self.path_of(*it).is_some()) {
            self.blame_source(&source, pending, None, blames).await;
        }
    }

    /// An import may bring items that no write of the service can produce, so that no twin starts like its table. If the import
    /// was right, what has gone wrong since then is the fault of those writes. Returns the items that are still pending.
    fn acquit_beside_unlike_twin<'w>(
        &self,
        pending: Pending<'w>,
        blames: &mut [Blamed],
    ) -> Pending<'w> {
        let is_excused = self.controls.has_unlike_twin
            && RecoveryPath::all_of(self.case).contains(&RecoveryPath::Import)
            && !self.mismatches.blames(RecoveryPath::Import);
        let explained = vec![is_excused; pending.len()];
        acquit(pending, explained, Blamed::LiveTable, blames).1
    }

    /// Acquits a path of the wrong items that its source showed too, and finds out whose fault those are.
    fn blame_source<'s>(
        &'s mut self,
        source: &'s Source,
        pending: Pending<'s>,
        expected: Option<&'s Items>,
        blames: &'s mut [Blamed],
    ) -> BoxFuture<'s, ()> {
        Box::pin(async move {
            let Some((state, control)) = self.nearest_control(&source.states, expected).await
            else {
                return;
            };
            let before = match source.since {
                Some(since) => self.control_of(since).await,
                None => None,
            };
            let explained = explains(source, &control, before.as_deref(), &pending);
            let blamed = self.path_of(state).map_or(Blamed::LiveTable, Blamed::Path);
            let inherited = acquit(pending, explained, blamed, blames).0;
            match source.since {
                _ if blamed == Blamed::LiveTable || inherited.is_empty() => {}
                None => self.blame_copy(state, inherited, expected, blames).await,
                Some(since) => {
                    let before = self.control_of_twin(since).await;
                    if let Some(after) = self.control_of_twin(state).await {
                        let explained = explains(source, &after, before.as_deref(), &inherited);
                        let pending = acquit(inherited, explained, Blamed::LiveTable, blames).1;
                        self.acquit_beside_unlike_twin(pending, blames);
                    }
                }
            }
        })
    }

    /// Acquits a path of the wrong items that a live table shows too when the expected items are put into it.
    async fn blame_by_items(
        &mut self,
        definition: Option<Value>,
        pending: Pending<'_>,
        expected: Option<&Items>,
        blames: &mut [Blamed],
    ) {
        let first = || definition_of(self.case.table_definitions().first()?, None);
        let (Some(definition), Some(expected)) = (definition.or_else(first), expected) else {
            return;
        };
        let items = expected.to_vec();
        let missing = pending.iter().filter(|(_, it)| it.found == Found::Nothing);
        // If no item came back, one that a live table returns settles the matter.
        let is_empty = missing.count() == items.len();
        let first_batch = items.get(..BATCH_ITEMS_MAX).filter(|_| is_empty);
        for items in first_batch.into_iter().chain([&*items]) {
            let name = self.next_twin_name();
            let filled = self
                .fill(&name, &definition, Recipe::of(items.to_vec()))
                .await;
            let Some(control) = self.scan_control(filled.ok().map(|()| name)).await else {
                return;
            };
            if first_batch.is_none_or(|it| !std::ptr::eq(it, items)) {
                let explained = control.explains(&wrongs_of(&pending));
                acquit(pending, explained, Blamed::LiveTable, blames);
                return;
            }
            if !control.items().is_empty() {
                return;
            }
        }
    }

    fn path_of(&self, state: State) -> Option<RecoveryPath> {
        Some(
            self.controls
                .timeline
                .as_ref()?
                .table(state)?
                .source
                .as_ref()?
                .path,
        )
    }

    /// Acquits a path of the findings of a `call` or `pages` step that the same request gets from a live table.
    pub(in crate::run) async fn blame_read(&mut self, step: &Step, findings: &mut Findings) {
        let (operation, input) = match step {
            Step::Call(step) if step.raw.is_none() => (&step.call, &step.input),
            Step::Pages(step) => (&step.pages, &step.input),
            _ => return,
        };
        let is_read = crate::finding::reads_items(operation) && self.missing_variable.is_none();
        if !is_read || self.controls.of_case().is_none() {
            return;
        }
        let was = self.step_aside();
        self.is_reading_bulk = false;
        let live = self
            .repeat_on_stand_in(
                step,
                input,
                findings.0.iter().any(Finding::is_wrong_rejection),
            )
            .await
            .unwrap_or_default();
        self.step_back(was);
        let is_alike =
            |one: &Got, other: &Got| one == other || (one.is_error() && fails_alike(one, other));
        for finding in &mut findings.0 {
            let mut live = live.0.iter();
            if live.any(|it| it.place == finding.place && is_alike(&it.got, &finding.got)) {
                finding.blamed = Blamed::LiveTable;
            }
        }
    }

    async fn repeat_on_stand_in(
        &mut self,
        step: &Step,
        input: &Value,
        is_rejected: bool,
    ) -> Option<Findings> {
        let input = self.value(input).await.ok()?;
        let table = input.get("TableName")?.as_str()?;
        // The table of another account or region only shares its name with one of the timeline.
        let own = match step {
            Step::Call(it) if it.caller.is_some() => None,
            _ => self.stand_in(table).await,
        };
        let stand_in = match own {
            // A table needs no items to reject a request.
            None if is_rejected => self.table_like(table, Vec::new).await,
            stand_in => stand_in,
        };
        let input = renamed(&input, table, &stand_in?);
        self.controls.has_judged_step = true;
        let bind = BTreeMap::new();
        let outcome = match step.clone() {
            Step::Call(step) => {
                self.run_call(&CallStep {
                    caller: None,
                    input,
                    bind,
                    ..*step
                })
                .await
            }
            Step::Pages(step) => {
                self.run_pages(&PagesStep {
                    input,
                    bind,
                    ..*step
                })
                .await
            }
            _ => return None,
        };
        match outcome {
            Err(Stop::Fail(findings)) => Some(findings),
            _ => None,
        }
    }

    /// Acquits a path of wrong items that no control can judge one by one, if a live table of the case was wrong. Such a step
    /// has a pattern, expects what an earlier step has read, or reads a table that the timeline does not follow.
    pub(in crate::run) async fn blame_without_control(
        &mut self,
        step: &Step,
        findings: &mut Findings,
    ) {
        let index = self.step_path.first().copied().unwrap_or(0);
        let expects_read =
            matches!(step, Step::Export(it) if it.are.as_ref().is_some_and(Value::is_string));
        let is_open = |it: &&mut Finding| {
            it.blamed == Blamed::Step
                && it.shows_wrong_items()
                && it.wanted != Wanted::ReadableFiles
        };
        let open = Vec::from_iter(findings.0.iter_mut().filter(is_open));
        if open.is_empty()
            || (self.controls.has_judged_step && !expects_read)
            || self.case.has_generated_data()
            || RecoveryPath::of_compared_items(self.case, index, step).is_none()
        {
            return;
        }
        let was = self.step_aside();
        if self.has_wrong_live_table().await {
            open.into_iter()
                .for_each(|it| it.blamed = Blamed::LiveTable);
        }
        self.step_back(was);
    }

    /// The findings of a comparison. If the live table has shown none of the items either, the path was not judged.
    pub(in crate::run) fn findings_of(
        &self,
        compared: &Compared,
        blames: &[Blamed],
        insight: Option<Insight>,
    ) -> Vec<Finding> {
        let mut findings = compared.findings(blames);
        if let Some(first) = findings.first_mut() {
            first.insight = insight;
        }
        let is_whole = match &compared.place {
            Place::Read(read) => *read == Default::default(),
            _ => self.step_kind != crate::finding::StepKind::Items { reads_index: true },
        };
        if is_whole && compared.shows_nothing() && blames.iter().all(|it| *it == Blamed::LiveTable)
        {
            let why = "none to compare, since the live table was empty too".to_owned();
            findings.push(Finding {
                blamed: Blamed::LiveTable,
                ..Finding::unchecked(self.step_id(), Kind::NotCompared, why)
            });
        }
        findings
    }

    /// Blames the findings of a step that no control has explained on the path by which its items came.
    pub(in crate::run) fn blame_path(&self, step: &Step, findings: &mut Findings) {
        if findings.tier() != Tier::Data {
            return;
        }
        self.distrust_live_tables();
        let index = self.step_path.first().copied().unwrap_or(0);
        if let Some(path) = RecoveryPath::of_compared_items(self.case, index, step) {
            let own = findings.0.iter_mut().filter(|it| it.blamed == Blamed::Step);
            own.for_each(|it| it.blamed = Blamed::Path(path));
        }
    }
}

/// Whose fault each wrong item of a read is, given what the same read of a live table got.
pub(in crate::run) fn blames_beside(compared: &Compared, live: &[Compared]) -> Vec<Blamed> {
    let live = live.iter().filter(|it| it.place == compared.place);
    let mut by_key = BTreeMap::<_, Vec<_>>::new();
    for wrong in live.flat_map(|it| &it.wrongs) {
        by_key.entry(wrong.key.to_string()).or_default().push(wrong);
    }
    let blames = compared.wrongs.iter().map(|wrong| {
        let mut alike = by_key.get(&wrong.key.to_string()).into_iter().flatten();
        match alike.any(|it| it.is_like(wrong)) {
            true => Blamed::LiveTable,
            false => Blamed::Step,
        }
    });
    blames.collect()
}

fn wrongs_of<'w>(pending: &Pending<'w>) -> Vec<&'w Wrong> {
    pending.iter().map(|(_, wrong)| *wrong).collect()
}

fn explains(
    source: &Source,
    control: &Control,
    before: Option<&Control>,
    pending: &Pending<'_>,
) -> Vec<bool> {
    match (source.path, before) {
        (RecoveryPath::Incremental, Some(before)) => control.explains_records(
            before,
            &wrongs_of(pending),
            source.has_old_images,
            &source.filter,
        ),
        (RecoveryPath::Incremental, None) => vec![false; pending.len()],
        _ if source.filter.0.is_some() => control
            .filtered(&source.filter)
            .explains(&wrongs_of(pending)),
        _ => control.explains(&wrongs_of(pending)),
    }
}

/// Moves the blame of the explained items. Returns those, and the others.
fn acquit<'w>(
    pending: Pending<'w>,
    explained: Vec<bool>,
    blamed: Blamed,
    blames: &mut [Blamed],
) -> (Pending<'w>, Pending<'w>) {
    let (mut acquitted, mut others) = (Vec::new(), Vec::new());
    for (wrong, is_explained) in pending.into_iter().zip(explained) {
        match blames.get_mut(wrong.0).filter(|_| is_explained) {
            Some(blame) => {
                *blame = blamed;
                acquitted.push(wrong);
            }
            None => others.push(wrong),
        }
    }
    (acquitted, others)
}
