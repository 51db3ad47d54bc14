//! Compares a table with a generated dataset: by Scan, and then in each other way of reading.
//!
//! A recovered table is scanned as soon as it is ACTIVE. If the Scan is right, the table is read by key, in segments
//! (up to 700 items), by Query in both directions and through each index. Only a global index gets time to catch up.
//! Finally the table is written to and read again. Emulators are slowest at returning items, so the quick profile reads
//! most copies with one Scan.

use std::collections::{BTreeSet, VecDeque};

use lookback_case_format::case::generated::{Indexes, TableData};
use lookback_client::Caller;
use lookback_client::Operation::Scan;
use lookback_findings::equality::key_text;
use lookback_findings::finding::{Blamed, Place};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log;
use lookback_judge::blame;
use lookback_judge::blame::reads::Repeated;
use lookback_judge::blame::trace::BlamedRead;
use lookback_judge::journal::{Fact, Stop};
use lookback_judge::judge::allowed_versions::AllowedVersions;
use lookback_judge::judge::generated::ReadComparison;
use lookback_judge::judge::insight;
use lookback_judge::judge::wrong::{ComparedItems, Wrong};
use lookback_judge::tracker::KnownItems;
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::dataset::{Contents, Index, Schema};
use serde::Deserialize;
use serde_json::{Value, json};

use super::view::{Look, View};
use super::{dataset_of, resolve};
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::{blames, note_expected};
use crate::run::observe::twins::next_stand_in;
use crate::run::steps::table::wait_for_table_status;

/// Compares a table with a dataset. A global index has `index_within_s` to catch up (CONSISTENCY-008); every other read
/// must be correct immediately.
pub async fn check_table(
    session: &mut Session<'_>,
    table: &str,
    reference: &Value,
    index_within_s: f64,
) -> Result<(), Stop> {
    let expected: TableData = resolve(session, reference).await?;
    let dataset = dataset_of(session, &expected.data)?;
    let schema = &dataset.schema();
    let mut contents = session.resources.datasets.contents(&dataset);
    if let Some(oldest) = &expected.or_since {
        // Each item may have any version since the dataset state `oldest`. A first Scan shows which versions the table
        // has, and all further reads have to agree with it.
        let mut allowed_versions = AllowedVersions::between(&dataset_of(session, oldest)?, &dataset);
        let mut first_scan = ReadComparison::new(schema, []);
        first_scan.collected = Some(Vec::new());
        View::of(table, schema, &contents).read_pages(session, Scan, json!({}), &mut first_scan).await?;
        for (key, item) in first_scan.collected.iter().flatten() {
            allowed_versions.accept_if_legal(&mut contents, key, Some(item));
        }
        allowed_versions.accept_legal_absences(&mut contents);
    }
    let items = KnownItems::Generated(dataset.clone());
    note_expected(session, table, &items);
    let mut blamed = Vec::new();
    for compared in wrong_ones(View::of(table, schema, &contents).scan(session).await?) {
        let blames = blames(session, BlamedRead::Table(table), &compared, Some(&items)).await;
        blamed.push((compared, blames));
    }
    // If the Scan is wrong, the other reads would only repeat its differences, so they are skipped. The exceptions are
    // differences that the live table already had, and the policy to make every check. The scanned items then become
    // the expected ones, and the other reads have to agree with the Scan.
    let are_inherited = blamed.iter().all(|(compared, blames)| {
        let reads_on = session.env.policy().makes_every_check && !compared.shows_nothing();
        (reads_on || blames.iter().all(|it| it.is_live_table())) && adopt(&compared.wrongs, schema, &mut contents)
    });
    let wrongs = blamed.iter().flat_map(|(it, _)| &it.wrongs);
    let wrong_keys = BTreeSet::from_iter(wrongs.map(|it| key_text(&it.key)));
    if are_inherited && !expected.scan_only {
        let mut looks = VecDeque::from([Look::Keys, Look::Segments, Look::Query]);
        while let Some(look) = looks.pop_front() {
            let data = (schema, &contents);
            match read_again(session, table, data, &wrong_keys, look, index_within_s).await {
                Ok(found) => blamed.extend(found),
                // A way of reading that the service does not offer says nothing about a recovery path.
                Err(Stop::Unsupported(_)) if session.tracker().is_some() => {}
                Err(Stop::Indeterminate(_)) if !blamed.is_empty() => break,
                Err(stop) => return Err(stop),
            }
            if matches!(look, Look::Query) {
                let indexes = indexes(session, table, schema, expected.indexes).await?;
                looks.extend(indexes.into_iter().map(Look::Index));
            }
        }
    }
    // Wrong items that a recovery path has caused come first in the report.
    blamed.sort_by_key(|(_, blames)| blames.iter().min().copied());
    let Some((first, blames)) = blamed.first() else {
        return Ok(());
    };
    // The failure omits the last response, because that page rarely holds the item that differs.
    session.calls.last_exchange = first.request_of_example(blames).map(|it| (it.clone(), None));
    let findings = blamed.iter().flat_map(|(it, blames)| {
        let insight = insight::of_generated(&dataset, it, blames);
        blame::findings(session.at.id(), it, blames, insight)
    });
    Err(session.fail(findings.collect()))
}

/// Reads a table in one more way. If items are wrong, repeats the read on live tables (*stand-ins*), to see whether the
/// restore or import has caused that.
async fn read_again(
    session: &mut Session<'_>,
    table: &str,
    (schema, contents): (&Schema, &Contents),
    wrong_keys: &BTreeSet<String>,
    look: Look<'_>,
    index_within_s: f64,
) -> Result<Vec<(ComparedItems, Vec<Blamed>)>, Stop> {
    let view = View::of(table, schema, contents);
    let found = view.look(session, contents, look, index_within_s).await?;
    for compared in &found {
        if let Place::Read(read) = &compared.place {
            let subject = check_log::CheckSubject::of_read(read, compared.aspect);
            session.note(Fact::Checked(subject, wrong_keys.clone()));
        }
    }
    let found = wrong_ones(found);
    let state = session.state_of(table);
    let mut repeated = Repeated::new(state, &found, |_| true);
    let was = session.step_aside(Caller::Own);
    while let Some((stand_in, live)) = next_stand_in(session, &mut repeated, &[]).await {
        let view = View::of(&live, schema, contents);
        if let Ok(live) = view.look(session, contents, look, index_within_s).await {
            repeated.note(stand_in, &wrong_ones(live));
        }
    }
    session.step_back(was);
    let blames = repeated.blames(session.tracker());
    Ok(found.into_iter().zip(blames).collect())
}

/// The indexes of the dataset that this table is expected to have.
async fn indexes<'s>(
    session: &mut Session<'_>,
    table: &str,
    schema: &'s Schema,
    expected: Indexes,
) -> Result<Vec<&'s Index>, Stop> {
    let mut indexes: Vec<&Index> = schema
        .indexes
        .iter()
        .filter(|index| expected.includes(index) && !session.resources.omitted_indexes.includes(index))
        .collect();
    if matches!(expected, Indexes::Listed) {
        let answer = wait_for_table_status(session, table, "ACTIVE", 0.0).await?;
        let lists = ["Global", "Local"].map(|it| answer.list(&format!("/Table/{it}SecondaryIndexes")));
        let listed = lists.concat();
        indexes.retain(|index| listed.iter().any(|it| it.is("IndexName", index.name)));
    }
    Ok(indexes)
}

fn wrong_ones(mut comparisons: Vec<ComparedItems>) -> Vec<ComparedItems> {
    comparisons.retain(|it| !it.wrongs.is_empty());
    comparisons
}

/// Makes the items that a Scan has returned the expected ones. Returns whether each of them is a valid item.
fn adopt(wrongs: &[Wrong], schema: &Schema, contents: &mut Contents) -> bool {
    wrongs.iter().all(|wrong| {
        let key = AnswerItem::deserialize(&wrong.key).ok();
        let Some(key) = key.and_then(|it| schema.key(&it)) else {
            return false;
        };
        let item = wrong.found.items().first();
        let item = item.and_then(|it| AnswerItem::deserialize(it).ok());
        contents.apply((key, item.map(|it| it.0)));
        true
    })
}
