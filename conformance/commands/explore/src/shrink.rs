//! Shrinks an item program to the smallest one to which two services still respond differently.
//!
//! `Saver` shrinks this way only if no case can assert the difference. All other findings are shrunk by `lookback_reproduce`.

pub mod assertion;
pub mod case_file;
mod pattern;
mod recovery;

use std::sync::atomic::{AtomicU64, Ordering};

use lookback_traffic::program::tree::ValueTree as _;
use lookback_traffic::program::{Program, program};

use crate::judge::items::Pair;
use crate::judge::items::difference::Cause;
use crate::judge::items::execute::Difference;
use crate::settings::Plan;

/// The smallest program found, and what differs in it.
#[derive(Clone, Debug)]
pub struct Shrunk {
    pub program: Program,
    /// The difference that it shows.
    pub difference: Difference,
    /// How many programs were tried.
    pub tries: u32,
}

impl Shrunk {
    /// The program without the steps after its difference.
    pub(crate) fn up_to(difference: Difference, mut program: Program, tries: u32) -> Self {
        // `difference.step` also counts one CreateTable request per table.
        let count = (difference.step + 1).saturating_sub(program.tables.len());
        program.steps.truncate(count);
        Self {
            program,
            difference,
            tries,
        }
    }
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
    shrink_until(pair, plan, program_number, cause, tries_max, || false).await
}

/// Like [`shrink`], but returns the smallest program so far once `stops` says so.
pub(crate) async fn shrink_until(
    pair: &Pair,
    plan: &Plan,
    program_number: u64,
    cause: &Cause,
    tries_max: u32,
    stops: impl Fn() -> bool,
) -> Option<Shrunk> {
    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    let reproduce = |candidate: Program| async move {
        let table_name_tag = format!("s{}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
        let result = pair.run(&candidate, &table_name_tag).await;
        let mut differences = result.differences.into_iter();
        differences.find(|it| it.cause == *cause)
    };
    let mut tree = program(plan.programs, plan.seed, program_number);
    let mut best = tree.current();
    let mut difference = reproduce(best.clone()).await?;
    let mut tries = 0;
    let mut has_candidate = tree.simplify();
    while has_candidate && tries < tries_max && !stops() {
        // An in-process service never yields, so yield here to let the signal handler run.
        tokio::task::yield_now().await;
        let candidate = tree.current();
        tries += 1;
        has_candidate = match reproduce(candidate.clone()).await {
            Some(found) => {
                best = candidate;
                difference = found;
                tree.simplify()
            }
            None => tree.complicate(),
        };
    }
    Some(Shrunk::up_to(difference, best, tries))
}
