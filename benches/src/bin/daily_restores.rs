//! Thirty-five days in which a table is written once a minute and restored once a day: 50,400 writes, 35 restores.
//! Prints the total CPU time for three workloads: a single key, one key per minute of the day, and a new key for each write.
//!
//! Yesterday's restored table is deleted before today's restore: that is measured too.

use std::error::Error;

use lookback_benches::request::{delete_table, put_small};
use lookback_benches::{Figures, Model, cpu_ns, milliseconds};
use lookback_protocol::time::SECOND_US;

const DAYS: u32 = 35;
const MINUTES_PER_DAY: u32 = 1_440;

/// How many keys are written in turn.
const KEYS: [u32; 3] = [1, MINUTES_PER_DAY, DAYS * MINUTES_PER_DAY];

const RESTORED_TABLE: &str = "AlbumsRestored";

fn main() -> Result<(), Box<dyn Error>> {
    let mut figures = Figures::of("daily_restores");
    let mut summaries = Vec::new();
    for keys in KEYS {
        let (result, ns) = cpu_ns(|| run_35_days(keys));
        result?;
        figures.add(&format!("keys_{keys}_ms"), milliseconds(ns));
        summaries.push(format!("{} ms with {keys} keys", milliseconds(ns)));
    }
    figures.report(&format!(
        "{DAYS} days of a write a minute and a restore a day: {}",
        summaries.join(", ")
    ))
}

fn run_35_days(keys: u32) -> Result<(), Box<dyn Error>> {
    let mut model = Model::with_recovery(35)?;
    for day in 0..DAYS {
        for minute in 0..MINUTES_PER_DAY {
            model.advance(60 * SECOND_US);
            let number = day * MINUTES_PER_DAY + minute;
            model.apply(put_small(number % keys, number))?;
        }
        if day > 0 {
            model.apply(delete_table(RESTORED_TABLE))?;
            model.advance(10 * SECOND_US);
        }
        let noon_us = model.now_us() - i64::from(MINUTES_PER_DAY / 2) * 60 * SECOND_US;
        model.restore_to(noon_us, RESTORED_TABLE)?;
    }
    Ok(())
}
