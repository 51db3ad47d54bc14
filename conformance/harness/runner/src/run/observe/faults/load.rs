//! Restarts the service while several clients are writing to a table. Afterwards every acknowledged write has to be
//! there, every other write has to be applied in full or not at all, and the indexes have to match the table.
//!
//! Each write has new keys: item `n` has that number in every attribute of the table's keys and indexes. The service
//! stops after a number of responses, not after a time, so that writes are in flight on a machine of any speed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use lookback_case_format::case::fault::Load;
use lookback_client::Operation::{DescribeTable, PutItem, TransactWriteItems};
use lookback_client::Request;
use lookback_client::fault::Shutdown;
use lookback_findings::equality::{Canonical, canonical_item};
use lookback_findings::finding::{Got, Harm};
use lookback_findings::json::Json;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_judge::journal::Stop;
use lookback_judge::judge::agreement::entries;
use serde_json::{Value, json};

use super::restart::stop_and_start;
use crate::run::Answer;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;

const CLIENTS: usize = 16;
/// The service is stopped after so many responses.
const RESPONSES_BEFORE_STOP: usize = 100;
/// Ends the load in any case, because a service that stops cleanly may go on serving its open connections.
const WRITES_MAX: usize = 300;

pub struct LoadWrites {
    table: String,
    definition: Value,
    /// The items of each request, and whether it was acknowledged.
    writes: Vec<(Vec<Value>, bool)>,
}

fn item(definition: &Value, number: usize) -> Value {
    let attributes = definition.list("AttributeDefinitions").iter();
    let values = attributes.filter_map(|attribute| {
        let kind = attribute.text("AttributeType")?;
        let text = match kind {
            "B" => STANDARD.encode(number.to_string()),
            _ => number.to_string(),
        };
        Some((attribute.text("AttributeName")?, json!({ kind: text })))
    });
    values.collect()
}

pub async fn write_until_stopped(
    session: &mut Session<'_>,
    shutdown: Shutdown,
    load: &Load,
) -> Result<LoadWrites, Stop> {
    let (Load::PutItem(table) | Load::TransactWriteItems(table)) = load;
    let table = session.text(table).await?;
    let env = session.env;
    let described = (session.call(DescribeTable, &json!({ "TableName": table }))).await?;
    let Some(definition) = described.at("/Table").cloned() else {
        return Err(session.give_up(format!("the table of the load: {}", described.outline())));
    };
    let request = |number: usize| {
        let put = |item: &Value| json!({ "TableName": table, "Item": item });
        let items = [2 * number, 2 * number + 1].map(|it| item(&definition, it));
        match (load, items) {
            (Load::PutItem(_), [item, _]) => (Request::of(PutItem, &put(&item)), vec![item]),
            (_, items) => {
                let actions = items.each_ref().map(|it| json!({ "Put": put(it) }));
                let input = json!({ "TransactItems": actions });
                (Request::of(TransactWriteItems, &input), items.into())
            }
        }
    };
    let sent = AtomicUsize::new(0);
    let (responses, mut progress) = tokio::sync::watch::channel(0);
    let client = async || {
        let mut writes = Vec::new();
        while let number @ ..WRITES_MAX = sent.fetch_add(1, Ordering::Relaxed) {
            let (request, items) = request(number);
            let answer = env.service.call(&request).await.map(Answer::new);
            writes.push((items, answer.as_ref().is_ok_and(Answer::is_ok)));
            // A client that has no response ends, and the stop must not wait for it.
            responses.send_modify(|it| *it += answer.as_ref().map_or(RESPONSES_BEFORE_STOP, |_| 1));
            if answer.is_err() {
                break;
            }
        }
        writes
    };
    let stop = async {
        drop(progress.wait_for(|it| *it >= RESPONSES_BEFORE_STOP).await);
        stop_and_start(env, shutdown).await
    };
    let clients = futures::future::join_all((0..CLIENTS).map(|_| client()));
    let (writes, restarted) = futures::join!(clients, stop);
    restarted?;
    let writes = writes.concat();
    if !writes.iter().any(|(_, is_acknowledged)| *is_acknowledged) {
        return Err(session.give_up("no write of the load was acknowledged"));
    }
    Ok(LoadWrites { table, definition, writes })
}

pub async fn check(session: &mut Session<'_>, written: &LoadWrites) -> Result<(), Stop> {
    let LoadWrites { table, definition, writes } = written;
    let items = session.scan(table, None).await?;
    if let Some((harm, wanted, got)) = harm_to_items(writes, &items) {
        return Err(session.fail(vec![harm.finding(wanted, got)]));
    }
    let indexes = ["GlobalSecondaryIndexes", "LocalSecondaryIndexes"].iter().flat_map(|it| definition.list(it));
    for index in indexes.filter_map(|it| it.text("IndexName")) {
        let Some(expected) = entries(definition, index, &items) else {
            return Err(session.give_up(format!("DescribeTable does not define the index {index}")));
        };
        let expected = by_value(&expected);
        let mut poll = Poll::new(session, INDEX_WITHIN_S, None);
        loop {
            let found = session.scan(table, Some(index)).await?;
            let Some((has_extra, wanted, got)) = harm_to_index(&expected, &by_value(&found)) else {
                break;
            };
            let harm = Harm::WrongIndex { index: index.to_owned(), has_extra };
            let finding = harm.finding(wanted, got);
            if !poll.retries(session, || vec![finding.clone()]).await? {
                return Err(session.fail(vec![finding]));
            }
        }
    }
    Ok(())
}

type LoadItems<'v> = BTreeMap<Canonical, &'v Value>;

fn by_value(items: &[Value]) -> LoadItems<'_> {
    items.iter().map(|it| (canonical_item(it), it)).collect()
}

fn harm_to_items(writes: &[(Vec<Value>, bool)], items: &[Value]) -> Option<(Harm, String, Got)> {
    let sent = writes.iter().flat_map(|(items, _)| items);
    let sent = BTreeSet::from_iter(sent.map(canonical_item));
    let mut found = BTreeSet::new();
    for item in items {
        if !sent.contains(&canonical_item(item)) || !found.insert(canonical_item(item)) {
            let wanted = "each item once, as it was sent".to_owned();
            return Some((Harm::DamagedItem, wanted, Got::of(Some(item))));
        }
    }
    for (items, is_acknowledged) in writes {
        let is_found = |it: &&Value| found.contains(&canonical_item(it));
        let Some(missing) = items.iter().find(|it| !is_found(it)) else {
            continue;
        };
        let got = Got::words("no such item");
        if *is_acknowledged {
            let wanted = format!("the acknowledged item {missing}");
            return Some((Harm::LostWrite, wanted, got));
        }
        if let Some(other) = items.iter().find(is_found) {
            let wanted = format!("{missing} beside {other}");
            return Some((Harm::PartialTransaction, wanted, got));
        }
    }
    None
}

/// If an index differs from its table: whether it has too many items, and what was wanted and found.
fn harm_to_index(expected: &LoadItems<'_>, found: &LoadItems<'_>) -> Option<(bool, String, Got)> {
    let beyond = |one: &LoadItems<'_>, other: &LoadItems<'_>| {
        let mut items = one.iter().filter(|(it, _)| !other.contains_key(*it));
        let (_, example) = items.next()?;
        Some((example.to_string(), items.count() + 1))
    };
    let wanted = format!("the {} items of the table in its index", expected.len());
    let (has_extra, got) = match (beyond(found, expected), beyond(expected, found)) {
        (Some((item, count)), _) => (true, format!("{count} more, such as {item}")),
        (None, Some((item, count))) => (false, format!("{count} fewer, without {item}")),
        (None, None) => return None,
    };
    Some((has_extra, wanted, Got::Words(got)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unanswered_write_is_whole_or_absent_and_an_acknowledged_one_is_there() {
        let items = |numbers: &[u8]| Vec::from_iter(numbers.iter().map(|it| json!({ "pk": { "N": it.to_string() } })));
        let writes = [(items(&[0, 1]), true), (items(&[2, 3]), false)];
        for (found, harm) in [
            (&[0, 1][..], None),
            (&[3, 2, 1, 0], None),
            (&[0, 1, 3], Some(Harm::PartialTransaction)),
            (&[2, 3], Some(Harm::LostWrite)),
            (&[0, 1, 1], Some(Harm::DamagedItem)),
            (&[0, 1, 4], Some(Harm::DamagedItem)),
        ] {
            assert_eq!(harm_to_items(&writes, &items(found)).map(|it| it.0), harm, "{found:?}");
        }
    }
}
