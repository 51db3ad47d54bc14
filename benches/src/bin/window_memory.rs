//! Checks that memory is bounded by the recovery window, not by the number of writes: 10,000,000 updates of 100,000 items at 10
//! per second, with a one-day window. Prints the bytes in use at the end of days 2 and 11.
//!
//! After two more days without writes, only the items should remain. 36 days after the table's deletion, the items should be
//! freed too.
//!
//! Bytes in use are counted by the allocator, exactly.

use std::alloc::System;
use std::error::Error;

use lookback_benches::request::{
    RandomItemNumbers, create_table, delete_table, list_tables, put_small,
};
use lookback_benches::{Figures, Model, TABLE};
use lookback_protocol::time::DAY_US;
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const ITEMS: u32 = 100_000;
const UPDATES: u32 = 10_000_000;

/// Interval between updates.
const INTERVAL_US: i64 = 100_000;

/// Enough calls for incremental freeing to finish.
const IDLE_CALLS: u32 = 2_000_000;

fn main() -> Result<(), Box<dyn Error>> {
    let begin_bytes = in_use_bytes();
    let mut model = Model::with_recovery(1)?;
    for number in 0..ITEMS {
        model.apply(put_small(number, 0))?;
    }
    let items_bytes = in_use_bytes().saturating_sub(begin_bytes);
    let begin_us = model.now_us();
    let mut item_numbers = RandomItemNumbers::below(ITEMS);
    let mut bytes_by_day = Vec::new();
    for update in 0..UPDATES {
        // `apply` advances the clock by the remaining microsecond.
        model.advance(INTERVAL_US - 1);
        model.apply(put_small(item_numbers.next_number(), update))?;
        let days = (model.now_us() - begin_us) / DAY_US;
        if usize::try_from(days)? > bytes_by_day.len() {
            bytes_by_day.push(in_use_bytes().saturating_sub(begin_bytes));
        }
    }
    let bytes_on_day = |day: usize| bytes_by_day.get(day - 1).copied().ok_or("a day is missing");
    let ratio = bytes_on_day(11)? as f64 / bytes_on_day(2)? as f64;

    model.apply(create_table("Others"))?;
    model.advance(2 * DAY_US);
    free_garbage(&mut model)?;
    let idle_bytes = in_use_bytes().saturating_sub(begin_bytes);

    model.apply(delete_table(TABLE))?;
    model.advance(36 * DAY_US);
    free_garbage(&mut model)?;
    let deleted_bytes = in_use_bytes().saturating_sub(begin_bytes);

    let mut figures = Figures::of("window_memory");
    figures.add("items_bytes", items_bytes);
    figures.add("days_bytes", bytes_by_day.clone());
    figures.add("ratio_day_11_to_day_2", ratio);
    figures.add("idle_bytes", idle_bytes);
    figures.add("deleted_bytes", deleted_bytes);
    figures.report(&format!(
        "memory under a window of one day: {} bytes at the end of day 2, {} of day 11, ratio {ratio:.3}; {items_bytes} \
         before the first update, {idle_bytes} when idle, {deleted_bytes} when deleted",
        bytes_on_day(2)?,
        bytes_on_day(11)?
    ))
}

/// Makes trivial calls, each of which frees some garbage.
fn free_garbage(model: &mut Model) -> Result<(), Box<dyn Error>> {
    for _ in 0..IDLE_CALLS {
        model.apply(list_tables())?;
    }
    Ok(())
}

fn in_use_bytes() -> usize {
    let stats = ALLOCATOR.stats();
    stats
        .bytes_allocated
        .saturating_sub(stats.bytes_deallocated)
}
