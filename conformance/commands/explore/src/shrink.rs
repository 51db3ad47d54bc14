//! Shrinks a program to the smallest one to which two services still respond differently.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use lookback_traffic::program::{Program, program};

use super::campaign::{Pair, Plan};
use super::difference::Cause;
use super::execute::Difference;
use lookback_traffic::program::tree::ValueTree as _;

/// The smallest program found, and what differs in it.
#[derive(Clone, Debug)]
pub struct Shrunk {
    pub program: Program,
    /// The difference that it shows.
    pub difference: Difference,
    /// How many programs were tried.
    pub tries: u32,
}

/// Regenerates the failing program from its number, and tries up to `tries_max` smaller ones. Returns `None` if no
/// difference of the class `cause` occurs again. `pair` holds the two services, and `plan` the generator's settings.
pub async fn shrink(
    pair: &Pair,
    plan: &Plan,
    program_number: u64,
    cause: &Cause,
    tries_max: u32,
) -> Option<Shrunk> {
    let never = AtomicBool::new(false);
    shrink_until(pair, plan, program_number, cause, tries_max, &never).await
}

/// Like [`shrink`], but returns the smallest program so far once `stop` is set.
pub(crate) async fn shrink_until(
    pair: &Pair,
    plan: &Plan,
    program_number: u64,
    cause: &Cause,
    tries_max: u32,
    stop: &AtomicBool,
) -> Option<Shrunk> {
    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    let reproduce = async |candidate: &Program| {
        let table_name_tag = format!("s{}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
        let result = pair.run(candidate, &table_name_tag).await;
        let mut differences = result.differences.into_iter();
        differences.find(|difference| difference.cause == *cause)
    };
    let mut tree = program(plan.programs, plan.seed, program_number);
    let mut best = tree.current();
    let mut difference = reproduce(&best).await?;
    let mut tries = 0;
    let mut has_candidate = tree.simplify();
    while has_candidate && tries < tries_max && !stop.load(Ordering::Relaxed) {
        // A service in this process never waits, so nothing else would get to set `stop`.
        tokio::task::yield_now().await;
        let candidate = tree.current();
        tries += 1;
        has_candidate = match reproduce(&candidate).await {
            Some(found) => {
                (best, difference) = (candidate, found);
                tree.simplify()
            }
            None => tree.complicate(),
        };
    }
    // The steps after the difference are irrelevant. `difference.step` also counts one CreateTable request per table.
    best.steps
        .truncate((difference.step + 1).saturating_sub(best.tables.len()));
    Some(Shrunk {
        program: best,
        difference,
        tries,
    })
}
