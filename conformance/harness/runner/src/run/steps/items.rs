//! The `items` step: scans a whole table or index, and compares its items as a set.

use lookback_case_format::case::{ItemsStep, generated};
use lookback_client::Caller;
use lookback_findings::finding::Mismatch;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_judge::blame;
use lookback_judge::blame::reads::Repeated;
use lookback_judge::blame::trace::BlamedRead;
use lookback_judge::journal::Stop;
use lookback_judge::judge::insight;
use lookback_judge::judge::listed::{self, ListedItems};
use lookback_judge::judge::wrong::ComparedItems;
use lookback_judge::tracker::KnownItems;
use serde_json::json;

use super::agreement::check_agreement;
use super::generated::table::check_table;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::{blames, note_expected};
use crate::run::observe::twins::next_stand_in;

pub async fn run_items(session: &mut Session<'_>, step: &ItemsStep) -> Result<(), Stop> {
    let table = session.text(&step.items).await?;
    if let Some(reference) = generated::data_reference(step.are.as_ref()) {
        let within_s = session.limit(&step.within_s, INDEX_WITHIN_S).await?;
        return check_table(session, &table, reference, within_s).await;
    }
    let index = session.optional_text(&step.index).await?;
    let index = index.as_deref();
    if index.is_some_and(|name| session.resources.omitted_indexes.includes_name(name)) {
        return Ok(());
    }
    if step.is_of_itself() {
        return check_agreement(session, step, &table, index).await;
    }
    // The exact items, and partial items that must and must not occur.
    let [are, contain, lack] = [&step.are, &step.contain, &step.lack].map(|list| json!(list));
    let expected = ListedItems {
        are: session.value(&are).await?,
        contain: session.value(&contain).await?,
        lack: session.value(&lack).await?,
    };
    // A consistent Scan must be correct immediately; an index is eventually consistent.
    let default_s = if index.is_some() { INDEX_WITHIN_S } else { 0.0 };
    let within_s = session.limit(&step.within_s, default_s).await?;
    let items = KnownItems::Listed(expected.expected().cloned().unwrap_or_default());
    if index.is_none() {
        note_expected(session, &table, &items);
    }
    let compared = compare_listed(session, &table, index, &expected, within_s).await?;
    if compared.wrongs.is_empty() {
        return Ok(());
    }
    let blames = if index.is_none() {
        blames(session, BlamedRead::Table(&table), &compared, Some(&items)).await
    } else {
        let state = session.state_of(&table);
        // A stand-in that is refilled from this table also gets the expected entries, so extra entries are the only
        // defect that it can inherit.
        let found = std::slice::from_ref(&compared);
        let mut repeated = Repeated::new(state, found, |it| it.mismatch != Mismatch::Extra);
        let was = session.step_aside(Caller::Own);
        let indexed = items.to_vec();
        while let Some((stand_in, live)) = next_stand_in(session, &mut repeated, &indexed).await {
            if let Ok(live) = compare_listed(session, &live, index, &expected, within_s).await {
                repeated.note(stand_in, &[live]);
            }
        }
        session.step_back(was);
        repeated.blames(session.tracker()).concat()
    };
    let note = step.note.as_deref();
    let list = step.are.as_deref();
    let insight = insight::of_fixed_scenario(session.env.program, note, list, &compared, &blames);
    let findings = blame::findings(session.at.id(), &compared, &blames, insight);
    Err(session.fail(findings))
}

/// Scans until the items are right, or the time is over.
pub(super) async fn compare_listed(
    session: &mut Session<'_>,
    table: &str,
    index: Option<&str>,
    expected: &ListedItems,
    within_s: f64,
) -> Result<ComparedItems, Stop> {
    let mut poll = Poll::new(session, within_s, None);
    loop {
        let compared = match session.scan(table, index).await {
            Ok(items) => expected.compare(session.env.program, &items),
            Err(Stop::Fail(mut findings)) => match findings.0.pop() {
                Some(it) if index.is_none() => return Ok(listed::unread(it.wanted, it.got)),
                Some(it) => listed::unread(it.wanted, it.got),
                None => return Err(Stop::Fail(findings)),
            },
            Err(stop) => return Err(stop),
        };
        if compared.wrongs.is_empty() || !poll.retries(session, || compared.findings(&[])).await? {
            return Ok(compared);
        }
    }
}
