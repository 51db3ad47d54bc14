//! Executes a tiny history, and corrupts its responses.

use super::generator::Generator;
use super::{EXPIRING, ItemState, Operation, PutOutcome, TinyOp};
use crate::rng::Rng;

/// Executes each operation at a random instant of its interval and records what it observes. Expired items are deleted
/// at random, possibly never.
pub(super) fn execute(initial: &[ItemState], ops: &mut [TinyOp], expires: bool, rng: &mut Rng) {
    let mut items = initial.to_vec();
    // Each access is its time, a random tie-breaker, the index of its operation, and its index within the operation
    // (the item, for a backup that reads each item separately).
    let mut accesses: Vec<(i64, u64, usize, usize)> = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        let (mut from_s, mut to_s) = (op.from_s, op.to_s);
        let mut access_count = 1;
        match &op.operation {
            Operation::Get { strong: false, .. } => from_s = 0,
            Operation::Artefact { mode, observed } => {
                (from_s, to_s) = (op.from_s - 1, op.from_s + 1);
                access_count = if mode.is_atomic() { 1 } else { observed.len() };
            }
            _ => {}
        }
        for access_index in 0..access_count {
            accesses.push((rng.between(from_s, to_s), rng.next_u64(), index, access_index));
        }
    }
    accesses.sort_unstable();
    for (at_s, _, index, access_index) in accesses {
        for item in &mut items {
            // The 50 values from `EXPIRING` on encode expiry times.
            let is_expired =
                item.is_some_and(|it| (EXPIRING..EXPIRING + 50).contains(&it) && i64::from(it - EXPIRING) <= at_s);
            if expires && is_expired && rng.one_in(2) {
                *item = None;
            }
        }
        // Whether the request never arrives; this applies only to an unanswered write.
        let is_lost = rng.one_in(2);
        match &mut ops[index].operation {
            Operation::Write { item, written, unanswered } => {
                if !*unanswered || !is_lost {
                    items[*item] = *written;
                }
            }
            Operation::Add { item, unanswered, returned } => {
                if !*unanswered || !is_lost {
                    items[*item] = Some(items[*item].unwrap_or(0) + 1);
                }
                *returned = items[*item].filter(|_| !*unanswered && rng.one_in(2));
            }
            Operation::ConditionalPut { item, written, put_condition, put_outcome } => {
                let condition_holds = put_condition.holds(items[*item]);
                *put_outcome = match (condition_holds, rng.one_in(5)) {
                    (_, true) => PutOutcome::Unanswered,
                    (true, false) => PutOutcome::Done,
                    (false, false) => PutOutcome::Rejected,
                };
                if condition_holds && (*put_outcome != PutOutcome::Unanswered || !is_lost) {
                    items[*item] = Some(*written);
                }
            }
            Operation::TransactWrite { writes, check, unanswered } => {
                if let Some((item, required)) = check {
                    *required = items[*item];
                }
                if !*unanswered || !is_lost {
                    for (item, written) in writes {
                        items[*item] = *written;
                    }
                }
            }
            Operation::Get { item, observed, .. } => *observed = items[*item],
            Operation::TransactGet { observed } => {
                for (item, observed) in observed {
                    *observed = items[*item];
                }
            }
            Operation::Artefact { mode, observed } if mode.is_atomic() => observed.clone_from(&items),
            Operation::Artefact { observed, .. } => observed[access_index] = items[access_index],
        }
    }
}

/// Changes the response of an operation: a returned value, or whether a write succeeded.
pub(super) fn corrupt_response(operation: &mut Operation, generator: &mut Generator, rng: &mut Rng) {
    let random_state = |rng: &mut Rng| match rng.below(4) {
        0 => None,
        1 => Some(rng.between(1, 4) as u8),
        _ => Some(10 * rng.between(1, 1 + i64::from(generator.last_unique_value / 10)) as u8),
    };
    match operation {
        Operation::Get { observed, .. } | Operation::TransactWrite { check: Some((_, observed)), .. } => {
            *observed = random_state(rng)
        }
        Operation::TransactGet { observed } => {
            let index = rng.below(observed.len());
            observed[index].1 = random_state(rng);
        }
        Operation::Artefact { observed, .. } => {
            let index = rng.below(observed.len());
            observed[index] = random_state(rng);
        }
        Operation::ConditionalPut { put_outcome, .. } => {
            *put_outcome = match put_outcome {
                PutOutcome::Done => PutOutcome::Rejected,
                _ => PutOutcome::Done,
            };
        }
        Operation::Add { returned, .. } => *returned = returned.map(|it| it + 1),
        Operation::Write { unanswered, .. } | Operation::TransactWrite { unanswered, .. } => *unanswered = false,
    }
}
