//! A point-in-time restore of 100,000 small items out of 10,000,000 versions, compared with the same restore of a table
//! whose items have one version each. Prints both medians in CPU time, and their ratio.
//!
//! The versions are spread over 29 days of a 35-day window, in random key order to defeat CPU caches. Deleting and freeing the
//! restored tables is not measured. It needs 4 GB of memory.

use std::error::Error;

use lookback_benches::request::{RandomItemNumbers, get_item, put_small};
use lookback_benches::{Figures, Model, cpu_ns, median, milliseconds};
use lookback_protocol::time::DAY_US;

const ITEMS: u32 = 100_000;
const VERSIONS: u32 = 10_000_000;
const PERIOD_DAYS: i32 = 35;

/// Interval between writes.
const INTERVAL_US: i64 = 250_000;

/// The restore times, in percent of the time since the first write.
const PERCENTILES: [i64; 5] = [10, 30, 50, 70, 99];

const RESTORED_TABLE: &str = "AlbumsRestored";

fn main() -> Result<(), Box<dyn Error>> {
    let one_version_ns = median_restore_ns(ITEMS)?;
    let many_versions_ns = median_restore_ns(VERSIONS)?;
    let ratio = many_versions_ns as f64 / one_version_ns as f64;
    let mut figures = Figures::of("recovery_restore");
    figures.add("items", ITEMS);
    figures.add("versions", VERSIONS);
    figures.add("one_version_ms", milliseconds(one_version_ns));
    figures.add("many_versions_ms", milliseconds(many_versions_ns));
    figures.add("ratio", ratio);
    figures.report(&format!(
        "restoring {ITEMS} items to a point in time: {} ms out of {VERSIONS} versions, {} ms out of one version each, \
         ratio {ratio:.2}",
        milliseconds(many_versions_ns),
        milliseconds(one_version_ns)
    ))
}

/// The median restore time of a table with this many versions.
fn median_restore_ns(versions: u32) -> Result<u64, Box<dyn Error>> {
    let mut model = Model::with_recovery(PERIOD_DAYS)?;
    for number in 0..ITEMS {
        model.apply(put_small(number, 0))?;
    }
    model.advance_one_minute();
    let begin_us = model.now_us();
    let mut item_numbers = RandomItemNumbers::below(ITEMS);
    for version in ITEMS..versions {
        model.advance(INTERVAL_US);
        model.apply(put_small(item_numbers.next_number(), version))?;
    }
    model.advance_one_minute();
    let length_us = model.now_us() - begin_us;
    assert!(length_us < 34 * DAY_US, "the window holds every version");
    let mut samples_ns = Vec::new();
    for percent in PERCENTILES.repeat(2) {
        let instant_us = begin_us + length_us / 100 * percent;
        let (restored, ns) = cpu_ns(|| model.restore_to(instant_us, RESTORED_TABLE));
        restored?;
        samples_ns.push(ns);
        model.remove_table(RESTORED_TABLE, ITEMS)?;
        model.apply(get_item(0))?;
    }
    // The process ends soon: freeing everything first would only take time.
    std::mem::forget(model);
    Ok(median(samples_ns))
}
