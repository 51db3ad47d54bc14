//! The reference model frees deleted data a little with each call; this measures the worst pause that results.
//!
//! Deletes or disables a table, backup, recovery window, index or TTL with 1,000,000 items, then makes calls until nothing
//! more is freed. Prints the largest number of deallocations ("frees") and the longest CPU time of any one call.
//!
//! The allocator counts frees exactly. Times vary with other load, because a preempted call resumes with cold caches.

use std::alloc::System;
use std::error::Error;

use lookback_benches::request::{
    add_index, create_backup, create_table, delete_backup, delete_item, delete_table, list_tables,
    put_small, remove_index, set_recovery, time_to_live,
};
use lookback_benches::{Figures, Model, TABLE, backup_arn, cpu_ns, microseconds};
use lookback_protocol::time::DAY_US;
use lookback_protocol::wire::Request;
use serde_json::{Value, json};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const ITEMS: u32 = 1_000_000;

/// Freeing counts as complete after this many consecutive idle calls.
const IDLE_CALLS: u32 = 1_000;

/// A call with at most this many frees counts as idle.
const IDLE_FREES_MAX: usize = 8;

/// A filled model, and the request that makes its data garbage.
type Setup = Result<(Model, Request), Box<dyn Error>>;

/// A scenario's name and setup.
type Scenario = (&'static str, fn() -> Setup);

fn main() -> Result<(), Box<dyn Error>> {
    let scenarios: [Scenario; 9] = [
        ("a table", delete_filled_table),
        (
            "a backup of a table that is gone",
            delete_backup_of_deleted_table,
        ),
        (
            "a backup of a table rewritten since",
            delete_backup_of_rewritten_table,
        ),
        (
            "a backup of a table emptied since",
            delete_backup_of_emptied_table,
        ),
        ("a window over as many versions", disable_recovery),
        (
            "a window over versions of one key",
            expire_versions_of_one_key,
        ),
        (
            "a table with versions of one key",
            delete_table_with_versions_of_one_key,
        ),
        ("an index", delete_index),
        ("time to live", disable_ttl),
    ];
    let mut figures = Figures::of("largest_free");
    let mut summaries = Vec::new();
    let mut rows = Vec::new();
    for (name, setup) in scenarios {
        let (model, trigger) = setup()?;
        let row = measure(model, trigger)?;
        summaries.push(format!(
            "{name}: {} of {}, {} us",
            row.frees_max, row.frees, row.call_max_us
        ));
        rows.push(row.to_json(name));
    }
    figures.add("items", ITEMS);
    figures.add("rows", rows);
    figures.report(&format!("most frees by one call, {}", summaries.join("; ")))
}

/// The measurements of one scenario.
struct Row {
    /// Calls until nothing more was freed.
    calls: u32,
    /// Deallocations in all calls together.
    frees: usize,
    /// The most deallocations in one call.
    frees_max: usize,
    /// The CPU time of the slowest call.
    call_max_us: f64,
}

impl Row {
    fn to_json(&self, name: &str) -> Value {
        json!({
            "what": name,
            "calls": self.calls,
            "frees": self.frees,
            "frees_max": self.frees_max,
            "call_max_us": self.call_max_us,
        })
    }
}

/// Sends the request that creates the garbage, then trivial calls until nothing more is freed.
fn measure(mut model: Model, trigger: Request) -> Result<Row, Box<dyn Error>> {
    let (mut frees, mut frees_max, mut ns_max, mut calls, mut idle_calls) = (0, 0, 0, 0, 0);
    let mut request = Some(trigger);
    while idle_calls < IDLE_CALLS {
        let request = request.take().unwrap_or_else(list_tables);
        let before = ALLOCATOR.stats().deallocations;
        let (result, ns) = cpu_ns(|| model.apply(request).map(drop));
        let freed = ALLOCATOR.stats().deallocations - before;
        result?;
        calls += 1;
        frees += freed;
        frees_max = frees_max.max(freed);
        ns_max = ns_max.max(ns);
        idle_calls = if freed > IDLE_FREES_MAX {
            0
        } else {
            idle_calls + 1
        };
        if calls == 1 {
            // Let the deletion complete, or the recovery window advance.
            model.advance_one_minute();
        }
    }
    Ok(Row {
        calls: calls - IDLE_CALLS,
        frees,
        frees_max,
        call_max_us: microseconds(ns_max),
    })
}

fn filled(mut model: Model) -> Result<Model, Box<dyn Error>> {
    for number in 0..ITEMS {
        model.apply(put_small(number, 0))?;
    }
    Ok(model)
}

fn delete_filled_table() -> Setup {
    Ok((filled(Model::with_empty_table()?)?, delete_table(TABLE)))
}

fn backed_up_table_and_delete_backup_request() -> Setup {
    let mut model = filled(Model::with_empty_table()?)?;
    let arn = backup_arn(&model.apply(create_backup())?)?;
    model.advance_one_minute();
    Ok((model, delete_backup(&arn)))
}

fn delete_backup_of_deleted_table() -> Setup {
    let (mut model, trigger) = backed_up_table_and_delete_backup_request()?;
    model.apply(delete_table(TABLE))?;
    model.advance_one_minute();
    // Let the model free the table first, so that only the backup is measured.
    for _ in 0..ITEMS {
        model.apply(list_tables())?;
    }
    Ok((model, trigger))
}

fn delete_backup_of_rewritten_table() -> Setup {
    let (mut model, trigger) = backed_up_table_and_delete_backup_request()?;
    for number in 0..ITEMS {
        model.apply(put_small(number, 1))?;
    }
    Ok((model, trigger))
}

fn delete_backup_of_emptied_table() -> Setup {
    let (mut model, trigger) = backed_up_table_and_delete_backup_request()?;
    for number in 0..ITEMS {
        model.apply(delete_item(number))?;
    }
    Ok((model, trigger))
}

fn disable_recovery() -> Setup {
    let mut model = filled(Model::with_recovery(35)?)?;
    for number in 0..ITEMS {
        model.apply(put_small(number, 1))?;
    }
    Ok((model, set_recovery(None)))
}

fn model_with_versions_of_one_key() -> Result<Model, Box<dyn Error>> {
    let mut model = Model::with_recovery(35)?;
    for version in 0..ITEMS {
        model.apply(put_small(0, version))?;
    }
    Ok(model)
}

fn expire_versions_of_one_key() -> Setup {
    let mut model = model_with_versions_of_one_key()?;
    // Here the versions expire because time passes.
    model.advance(40 * DAY_US);
    Ok((model, list_tables()))
}

fn delete_table_with_versions_of_one_key() -> Setup {
    let mut model = model_with_versions_of_one_key()?;
    model.apply(create_table("Others"))?;
    model.apply(set_recovery(None))?;
    Ok((model, delete_table(TABLE)))
}

fn delete_index() -> Setup {
    let mut model = filled(Model::with_empty_table()?)?;
    model.apply(add_index())?;
    model.advance(DAY_US);
    Ok((model, remove_index()))
}

fn disable_ttl() -> Setup {
    let mut model = Model::with_empty_table()?;
    model.apply(time_to_live(true))?;
    model.advance(DAY_US);
    Ok((filled(model)?, time_to_live(false)))
}
