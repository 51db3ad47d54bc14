//! Finds out whether a wrong read of a restored or imported table (a *copy*) is the fault of that restore or import.
//!
//! For example, a Query on an index of a restored table misses an item. The runner repeats the Query on a *stand-in*: a
//! table that was filled by ordinary writes. If the item is missing there too, the defect is in the service's indexes,
//! and not in the restore. One kind of stand-in is the [twin](lookback_judge::tracker::twin): a new table that gets the
//! same writes as the original.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::program::Action;
use lookback_client::Operation::BatchWriteItem;
use lookback_client::{Caller, Request};
use lookback_findings::equality::are_equal;
use lookback_findings::finding::{Findings, reads_items};
use lookback_judge::blame::reads::{Repeated, StandIn};
use lookback_judge::journal::Stop;
use lookback_judge::judge::wrong::{ComparedItems, FoundItem};
use lookback_judge::tracker::evidence::TableEvidence;
use lookback_judge::tracker::source_scan::SourceScan;
use lookback_judge::tracker::twin::{BATCH_ITEMS_MAX, Twin, TwinEvent, TwinRecipe, names_table, renamed};
use lookback_judge::tracker::{State, Table};
use serde_json::{Value, json};

use super::session::Session;
use super::source_scan::scan_source;
use crate::run::TABLE_WITHIN_S;
use crate::run::observe::reads::{delete_item, put_item};
use crate::run::steps::call::run_call;
use crate::run::steps::pages::run_pages;
use crate::run::steps::prepare::create_table;
use crate::run::steps::table::wait_for_table_status;

#[derive(Default)]
pub struct Twins {
    names: BTreeMap<Twin, String>,
    /// The names of the twins that have rejected one of their initial items. A missing item proves nothing there.
    incomplete: BTreeSet<String>,
    count: usize,
}

pub(super) async fn read_twin(session: &mut Session<'_>, twin: Twin) {
    let was = session.step_aside(Caller::Own);
    let source_scan = async {
        let name = name_of_twin(session, twin).await?;
        let read = scan_source(session, Caller::Own, &name, twin.state, !twin.is_sample);
        let mut source_scan = read.await?;
        source_scan.has_gaps |= session.observers.source_scans.twins.incomplete.contains(&name);
        Some(source_scan)
    };
    let source_scan = source_scan.await;
    session.step_back(was);
    session.note(TableEvidence::ReadTwin(twin, source_scan.map(Into::into)));
}

/// The name of a twin, which is made if it does not exist.
async fn name_of_twin(session: &mut Session<'_>, twin: Twin) -> Option<String> {
    if let Some(name) = session.observers.source_scans.twins.names.get(&twin) {
        return Some(name.clone());
    }
    let name = next_twin_name(session);
    let recipe = session.tracker()?.recipe(twin, &name)?;
    fill(session, &name, twin.state, recipe).await?;
    let twins = &mut session.observers.source_scans.twins;
    twins.names.insert(twin, name.clone());
    Some(name)
}

fn next_twin_name(session: &mut Session<'_>) -> String {
    let twins = &mut session.observers.source_scans.twins;
    twins.count += 1;
    format!("{}-live-{}", session.resources.prefix, twins.count)
}

/// Creates and fills a table like that of `state`.
async fn fill(session: &mut Session<'_>, name: &str, state: State, recipe: TwinRecipe) -> Option<()> {
    let table = session.tracker()?.table(state)?;
    let key_names = table.key_names();
    let mut definition = table.definition.clone()?;
    let fields = definition.as_object_mut()?;
    fields.insert("TableName".to_owned(), json!(name));
    create_table(session, &definition).await.ok()?;
    let active = wait_for_table_status(session, name, "ACTIVE", TABLE_WITHIN_S);
    active.await.ok()?;
    for items in recipe.items.chunks(BATCH_ITEMS_MAX) {
        let puts = items.iter().map(|it| json!({ "PutRequest": { "Item": it } }));
        let input = json!({ "RequestItems": { name: Value::from_iter(puts) } });
        let batch = Request::of(BatchWriteItem, &input);
        try_write(session, batch).await.ok()?;
    }
    // A defect of batches must not change the state that the table starts in.
    let scan = match recipe.items.is_empty() {
        true => Vec::new(),
        false => session.scan(name, None).await.unwrap_or_default(),
    };
    let start = SourceScan::of_scan(key_names.clone(), Ok(scan));
    for item in &recipe.items {
        if !are_equal(start.item(item).flatten(), Some(item)) && !try_write(session, put_item(name, item)).await.ok()? {
            let twins = &mut session.observers.source_scans.twins;
            twins.incomplete.insert(name.to_owned());
        }
    }
    for event in recipe.history {
        let writes = match event {
            TwinEvent::Write(write) => vec![write],
            TwinEvent::Expiry(expiry) => {
                let own = SourceScan::of_scan(key_names.clone(), Ok(session.scan(name, None).await.ok()?));
                let deletion = |key| delete_item(name, key);
                expiry.keys_in(&own).into_iter().map(deletion).collect()
            }
        };
        for write in writes {
            try_write(session, write).await.ok()?;
        }
    }
    Some(())
}

/// Sends a write. Returns whether the service offers and accepts it.
pub(super) async fn try_write(session: &mut Session<'_>, write: Request) -> Result<bool, Stop> {
    match session.send_batch(write, "/UnprocessedItems", |_| {}).await {
        Err(Stop::Unsupported(_)) => Ok(false),
        answer => Ok(answer?.is_ok()),
    }
}

/// The next live table on which to repeat a read of a copy, and its name. [`StandIn::Refilled`] also gets `more_items`.
/// Call [`Session::step_aside`] first.
pub async fn next_stand_in(
    session: &mut Session<'_>,
    repeated: &mut Repeated<'_>,
    more_items: &[Value],
) -> Option<(StandIn, String)> {
    let state = repeated.state?;
    while let Some(stand_in) = repeated.next_stand_in() {
        let tracker = session.tracker()?;
        let copy = tracker.table(state)?;
        let source = tracker.source_of(state)?;
        let name = match (stand_in, source.states.as_slice()) {
            (StandIn::Source, [original]) if tracker.write_count(state) == 0 => {
                let original = tracker
                    .readable(*original)
                    .filter(|it| it.source.is_none() && it.caller == Caller::Own && it.definition == copy.definition);
                original.map(|it| it.name.clone())
            }
            (StandIn::Source, _) => None,
            (StandIn::Twin, _) => name_of_twin(session, tracker.twin_of(state)).await,
            (StandIn::Refilled, _) => {
                let copy_name = copy.name.clone();
                let caller = copy.caller;
                let mut items = scan_source(session, caller, &copy_name, state, true).await?;
                items.add(more_items.to_vec(), true);
                let name = next_twin_name(session);
                let recipe = TwinRecipe::of(items.items().cloned().collect());
                fill(session, &name, state, recipe).await.map(|()| name)
            }
        };
        if let Some(name) = name {
            return Some((stand_in, name));
        }
    }
    None
}

/// Decides whose fault the findings of a `call` or `pages` step that reads items are, by repeating it on stand-ins.
pub async fn repeat_read(session: &mut Session<'_>, step: &Action, findings: &mut Findings) {
    let last = session.calls.last_request();
    let is_sent = matches!(step, Action::Call(_) | Action::Pages(_)) && session.at.missing_variable.is_none();
    let Some(request) = last.filter(|it| is_sent && reads_items(it.operation)) else {
        return;
    };
    let is_read = |it: &Table| it.caller == request.caller && names_table(request, &it.name);
    let tracker = session.tracker();
    let table = tracker.and_then(|it| it.tables().rfind(|(_, it)| is_read(it)));
    let (state, name) = table.map(|(state, it)| (state, it.name.clone())).unzip();
    let compared = |it: &Findings| Vec::from_iter(it.0.iter().map(ComparedItems::of_response));
    let found = compared(findings);
    let mut repeated = Repeated::new(state, &found, |it| it.found == FoundItem::Failure);
    let was = session.step_aside(Caller::Own);
    while let Some((stand_in, live)) = next_stand_in(session, &mut repeated, &[]).await {
        let copy = name.as_deref().unwrap_or_default();
        if let Some(live) = findings_on(session, step, copy, &live).await {
            repeated.note(stand_in, &compared(&live));
        }
    }
    session.step_back(was);
    let blames = repeated.blames(session.tracker());
    for (finding, blamed) in findings.0.iter_mut().zip(blames.concat()) {
        finding.blamed = blamed;
    }
}

/// The findings of a step that reads the table `live` in place of `copy`.
async fn findings_on(session: &mut Session<'_>, step: &Action, copy: &str, live: &str) -> Option<Findings> {
    let outcome = match step.clone() {
        Action::Call(mut step) if step.raw.is_none() => {
            step.input = renamed(&session.value(&step.input).await.ok()?, copy, live);
            (step.plain.caller, step.plain.bind) = Default::default();
            run_call(session, &step).await
        }
        Action::Pages(mut step) => {
            step.input = renamed(&session.value(&step.input).await.ok()?, copy, live);
            step.bind.clear();
            run_pages(session, &step).await
        }
        _ => return None,
    };
    match outcome {
        Ok(()) => Some(Findings::default()),
        Err(Stop::Fail(findings)) => Some(findings),
        Err(_) => None,
    }
}
