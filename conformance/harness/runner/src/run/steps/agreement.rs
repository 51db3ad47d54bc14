//! The `items` step with `$itself`: compares the reads by key of a table, or one of its indexes, with that table's own
//! Scan.
//!
//! The reads have to agree whichever items the table has. So this can check a restored table whose exact items the case
//! cannot predict. A disagreement is tried on [stand-ins](crate::run::observe::twins) too, to see whether the restore
//! or import has caused it.

use lookback_case_format::case::ItemsStep;
use lookback_client::Caller;
use lookback_client::Operation::GetItem;
use lookback_findings::equality::has;
use lookback_findings::finding::{Blamed, Insight, Kind, Wanted};
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_judge::blame;
use lookback_judge::blame::reads::Repeated;
use lookback_judge::journal::Stop;
use lookback_judge::judge::agreement;
use lookback_judge::judge::listed::{self, ListedItems};
use lookback_judge::judge::wrong::ComparedItems;
use lookback_judge::tracker::State;
use serde_json::Value;

use super::items::compare_listed;
use crate::run::observe::reads::get_item;
use crate::run::observe::session::Session;
use crate::run::observe::twins::next_stand_in;

/// How many keys are looked up, one by one.
const LOOKUPS_MAX: usize = 100;

pub(super) async fn check_agreement(
    session: &mut Session<'_>,
    step: &ItemsStep,
    table: &str,
    index: Option<&str>,
) -> Result<(), Stop> {
    let state = session.state_of(table).ok_or_else(keys_are_unknown)?;
    let within_s = session.limit(&step.within_s, INDEX_WITHIN_S).await?;
    let compared = compare_with_scan(session, table, state, index, within_s).await?;
    if compared.wrongs.is_empty() {
        return Ok(());
    }
    // A stand-in may rightly have other items, so it is compared with itself too.
    let mut repeated = Repeated::new(Some(state), std::slice::from_ref(&compared), |_| true);
    let was = session.step_aside(Caller::Own);
    let mut live_disagrees = false;
    while let Some((stand_in, live)) = next_stand_in(session, &mut repeated, &[]).await {
        if let Ok(live) = compare_with_scan(session, &live, state, index, within_s).await {
            live_disagrees |= !live.wrongs.is_empty();
            repeated.note(stand_in, &[live]);
        }
    }
    session.step_back(was);
    let mut blames = repeated.blames(session.tracker()).concat();
    // A stand-in that disagrees with itself may just lack the items that would have shown the same defect.
    for blamed in &mut blames {
        if live_disagrees && *blamed == Blamed::Step {
            *blamed = Blamed::Unjudged;
        }
    }
    let read = index.map_or(GetItem.to_string(), |it| format!("the index {it}"));
    let subject = step.note.as_deref().unwrap_or("the table");
    let insight = Insight::cause(format!("in {subject}, {read} disagrees with a Scan of its own table"));
    let mut findings = blame::findings(session.at.id(), &compared, &blames, Some(insight));
    // If the Scan has returned items, the recovery has been checked, even if a further read returns nothing.
    findings.retain(|it| it.kind != Kind::NotCompared || compared.expected_count == 0);
    Err(session.fail(findings))
}

/// `table` has the keys and indexes of `state`.
async fn compare_with_scan(
    session: &mut Session<'_>,
    table: &str,
    state: State,
    index: Option<&str>,
    within_s: f64,
) -> Result<ComparedItems, Stop> {
    let scanned = match session.scan(table, None).await {
        Err(Stop::Fail(findings)) => {
            let unread = findings.first().map(|it| listed::unread(it.wanted.clone(), it.got.clone()));
            return unread.ok_or(Stop::Fail(findings));
        }
        scanned => scanned?,
    };
    let tracker = session.tracker().ok_or_else(keys_are_unknown)?;
    let known = tracker.table(state).ok_or_else(keys_are_unknown)?;
    let exactly = |items: Vec<Value>| ListedItems { are: items.into(), contain: Value::Null, lack: Value::Null };
    if let Some(name) = index {
        let definition = known.definition.as_ref().ok_or_else(keys_are_unknown)?;
        let entries = agreement::entries(definition, name, &scanned);
        let expected = exactly(entries.ok_or_else(keys_are_unknown)?);
        return compare_listed(session, table, index, &expected, within_s).await;
    }
    // A key that the Scan lacks may still be found.
    let written = Vec::from_iter(tracker.keys(state, &Vec::new).into_values());
    let names = known.key_names();
    let mut keys = agreement::keys(&names, scanned.iter().chain(&written));
    keys.truncate(LOOKUPS_MAX);
    let mut found = Vec::new();
    for key in &keys {
        let answer = session.send(get_item(table, key)).await?;
        if !answer.is_ok() {
            return Ok(ComparedItems {
                expected_count: scanned.len(),
                ..listed::unread(Wanted::Success(GetItem), (&answer).into())
            });
        }
        found.extend(answer.at("/Item").cloned());
    }
    let is_looked_up = |item: &Value| keys.iter().any(|key| has(key, item));
    let scanned = scanned.into_iter().filter(is_looked_up).collect();
    Ok(exactly(scanned).compare(session.env.program, &found))
}

fn keys_are_unknown() -> Stop {
    Stop::Indeterminate("`$itself` needs a restored or imported table, and an index, that this run has defined".into())
}
