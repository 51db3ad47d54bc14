//! Shrinks an item program to the smallest one to which two services still respond differently.
//!
//! `Saver` first tries to turn the difference into a case that passes on the model and fails on the service (see
//! [`assertion`]), which `lookback_reproduce` then shrinks like any other finding. The shrinker in this file is for
//! differences that no such case can show.

pub mod assertion;
pub mod case_file;
mod parallel_scan;
mod pattern;
mod recovery;

use std::sync::atomic::{AtomicU64, Ordering};

use lookback_differential_items::ServicePair;
use lookback_differential_items::difference::ItemCause;
use lookback_differential_items::execute::DifferingStep;
use lookback_traffic::program::tree::ValueTree as _;
use lookback_traffic::program::{Program, program};

use crate::settings::ItemSettings;

/// The smallest program found, and what differs in it.
#[derive(Clone, Debug)]
pub struct ShrunkItemProgram {
    pub program: Program,
    /// The difference that it shows.
    pub difference: DifferingStep,
    /// How many programs were tried.
    pub tries: u32,
}

impl ShrunkItemProgram {
    /// A program that is not shrunk, except that it ends at its difference.
    pub(crate) fn as_found(difference: DifferingStep, mut program: Program) -> Self {
        truncate_after(&mut program, difference.step);
        Self { program, difference, tries: 0 }
    }
}

/// Removes the steps after the request with this index. The index counts one CreateTable for each table first, and
/// those are not in `program.steps`. With two tables, index 2 is therefore the first step.
pub(crate) fn truncate_after(program: &mut Program, request_index: usize) {
    let step_count = (request_index + 1).saturating_sub(program.tables.len());
    program.steps.truncate(step_count);
}

/// Regenerates the failing program from its number, and tries up to `tries_max` smaller ones. Returns `None` if no
/// difference of the class `cause` occurs again. `pair` holds the two services, and `plan` the generator's settings.
pub async fn shrink(
    pair: &ServicePair,
    plan: &ItemSettings,
    program_number: u64,
    cause: &ItemCause,
    tries_max: u32,
) -> Option<ShrunkItemProgram> {
    let never_stops = || false;
    shrink_until(pair, plan, program_number, cause, tries_max, never_stops).await
}

/// Like [`shrink`], but returns the smallest program so far once `stops` says so.
pub(crate) async fn shrink_until(
    pair: &ServicePair,
    plan: &ItemSettings,
    program_number: u64,
    cause: &ItemCause,
    tries_max: u32,
    stops: impl Fn() -> bool,
) -> Option<ShrunkItemProgram> {
    // This is proptest's search: `simplify` moves the tree to a smaller program, and `complicate` steps back if that
    // has lost the difference. Each returns false when it has nothing left to try.
    let mut tree = program(plan.programs, plan.seed, program_number);
    let mut best = tree.current();
    let mut difference = difference_in(&best, pair, cause).await?;
    let mut tries = 0;
    let mut has_candidate = tree.simplify();
    while has_candidate && tries < tries_max && !stops() {
        // An in-process service never yields, so yield here to let the signal handler run.
        tokio::task::yield_now().await;
        let candidate = tree.current();
        tries += 1;
        has_candidate = match difference_in(&candidate, pair, cause).await {
            Some(found) => {
                best = candidate;
                difference = found;
                tree.simplify()
            }
            None => tree.complicate(),
        };
    }
    Some(ShrunkItemProgram { tries, ..ShrunkItemProgram::as_found(difference, best) })
}

/// Runs a program on both services, and returns its first difference with this cause.
async fn difference_in(program: &Program, pair: &ServicePair, cause: &ItemCause) -> Option<DifferingStep> {
    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    let table_name_tag = format!("s{}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
    let result = pair.run(program, &table_name_tag).await;
    result.differences.into_iter().find(|it| it.cause == *cause)
}
