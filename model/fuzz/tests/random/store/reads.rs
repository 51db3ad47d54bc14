//! Serves reads from the test store's commit log.

use super::run::Simulation;
use super::{ItemState, Key, Operation, Outcome};

/// Fills in the result of every read, from a state of the log that its consistency level allows.
pub fn answer(run: &mut Simulation) {
    for call in 0..run.calls.len() {
        let recorded = &run.calls[call];
        let operation = recorded.operation.clone();
        let (from_us, to_us) = (recorded.from_us, recorded.to_us);
        let (keys, strong, is_atomic) = match &operation {
            Operation::Get { key, strong, .. } => (vec![*key], *strong, false),
            Operation::BatchGet { keys, strong } => (keys.clone(), *strong, false),
            Operation::TransactGet { keys } => (keys.clone(), true, true),
            Operation::IndexQuery { .. } => (run.keys_of(0), false, false),
            _ => continue,
        };
        let at_us = run.rng.between(from_us, to_us);
        let log_length = run.visible_length_at(at_us);
        let mut observed = Vec::new();
        for key in keys {
            match read_item(run, key, (from_us, to_us), at_us, strong, is_atomic.then_some(log_length)) {
                Some(state) => observed.push((key, state)),
                None => run.calls[call].outcome = Outcome::Rejected("ResourceNotFoundException"),
            }
        }
        if let Operation::IndexQuery { v } = operation {
            observed.retain(|(_, state)| state.is_some_and(|body| body.v == Some(v)));
        }
        run.calls[call].observed = observed;
    }
    for page_calls in run.paginations.clone() {
        answer_pages(run, &page_calls);
    }
}

/// Reads one item; `None` if its table does not exist at `at_us`. The read sees the first `log_length` commits, or, if
/// that is `None`, the state at a random instant that its consistency level allows.
fn read_item(
    run: &mut Simulation,
    key: Key,
    (from_us, to_us): (i64, i64),
    at_us: i64,
    strong: bool,
    log_length: Option<usize>,
) -> Option<ItemState> {
    let lifetime_index = run.lifetimes.iter().position(|lifetime| {
        lifetime.table == key.table
            && lifetime.creation.effective_us <= at_us
            && lifetime.deleted_us.is_none_or(|deleted_us| at_us < deleted_us)
    })?;
    let log_length = log_length.unwrap_or_else(|| {
        let (created_us, deleted_us) = (
            run.lifetimes[lifetime_index].creation.effective_us,
            run.lifetimes[lifetime_index].deleted_us.unwrap_or(i64::MAX),
        );
        let first_us = if strong { from_us.max(created_us) } else { created_us };
        let at_us = run.rng.between(first_us, to_us.min(deleted_us));
        run.visible_length_at(at_us)
    });
    Some(run.state_at(lifetime_index, key, log_length))
}

/// Fills in the pages of one Scan or Query, and omits the planned calls that follow its last page.
fn answer_pages(run: &mut Simulation, page_calls: &[usize]) {
    let mut cursor = None;
    let mut is_finished = false;
    for call in page_calls {
        if is_finished {
            run.omitted_calls.insert(*call);
            continue;
        }
        let Operation::Page { table, pk, strong, limit, .. } = run.calls[*call].operation else {
            unreachable!("a paginated read consists only of page calls");
        };
        let interval = (run.calls[*call].from_us, run.calls[*call].to_us);
        let at_us = run.rng.between(interval.0, interval.1);
        let mut observed = Vec::new();
        let mut next = None;
        for key in run.keys_of(table) {
            if cursor.is_some_and(|start| key <= start) || pk.is_some_and(|pk| key.pk != pk) {
                continue;
            }
            if observed.len() == limit {
                next = observed.last().map(|(key, _)| *key);
                break;
            }
            match read_item(run, key, interval, at_us, strong, None) {
                Some(Some(body)) => observed.push((key, Some(body))),
                Some(None) => {}
                None => {
                    run.calls[*call].outcome = Outcome::Rejected("ResourceNotFoundException");
                    is_finished = true;
                    break;
                }
            }
        }
        let recorded = &mut run.calls[*call];
        if let Operation::Page { start, .. } = &mut recorded.operation {
            *start = cursor;
        }
        is_finished |= next.is_none();
        cursor = next;
        recorded.observed = observed;
        recorded.last_evaluated_key = next;
    }
}
