//! Point-in-time restore and Scan of a table that is used as a queue, with 100 live keys at a time. Prints median CPU times.
//!
//! The scenarios differ in how many keys existed within the recovery window, from 100 to 10,000,000. Two are hard for an index of
//! key lifetimes: `filled then drained` puts all keys before it deletes any, so most instants have many live keys but the first
//! has few; `one day of many` has a one-day window after 29 days of use. The largest scenario needs 6 GB of memory.

use std::error::Error;

use lookback_benches::request::{delete_item, get_item, put_small, scan};
use lookback_benches::{Figures, Model, cpu_ns, median, microseconds};
use lookback_protocol::wire::Response;
use serde_json::{Value, json};

const LIVE_KEYS: u32 = 100;
const RESTORED_TABLE: &str = "AlbumsRestored";

/// How a table was used before it is restored.
struct Scenario {
    name: &'static str,
    /// The number of keys that are put; all but the last [`LIVE_KEYS`] are deleted again.
    keys: u32,
    /// The number of keys in the table at which each put starts to be followed by a deletion.
    live_keys: u32,
    /// Interval between puts.
    interval_us: i64,
    /// The length of the recovery window.
    period_days: i32,
}

const SCENARIOS: [Scenario; 6] = [
    Scenario {
        name: "no key gone",
        keys: LIVE_KEYS,
        ..QUEUE
    },
    Scenario {
        name: "100,000 keys",
        keys: 100_000,
        ..QUEUE
    },
    Scenario {
        name: "1,000,000 keys",
        keys: 1_000_000,
        ..QUEUE
    },
    Scenario {
        name: "1,000,000 keys, filled then drained",
        keys: 1_000_000,
        live_keys: 1_000_000,
        ..QUEUE
    },
    Scenario {
        name: "10,000,000 keys, one day of many",
        period_days: 1,
        ..QUEUE
    },
    QUEUE,
];

/// The largest scenario, which also supplies the defaults of the others.
const QUEUE: Scenario = Scenario {
    name: "10,000,000 keys",
    keys: 10_000_000,
    live_keys: LIVE_KEYS,
    interval_us: 250_000,
    period_days: 35,
};

fn main() -> Result<(), Box<dyn Error>> {
    let mut figures = Figures::of("queue_restore");
    let mut summaries = Vec::new();
    let mut rows = Vec::new();
    for scenario in &SCENARIOS {
        let row = measure(scenario)?;
        summaries.push(format!(
            "{}: {} us (worst {}, first instant {}), scan {} us",
            scenario.name, row.restore_us, row.restore_worst_us, row.restore_first_us, row.scan_us
        ));
        rows.push(row.to_json(scenario));
    }
    figures.add("alive", LIVE_KEYS);
    figures.add("rows", rows);
    figures.report(&format!("restoring a queue, {}", summaries.join("; ")))
}

/// The CPU times of one scenario.
struct Row {
    /// The median over all restore times.
    restore_us: f64,
    restore_worst_us: f64,
    /// The restore to the earliest of the restore times.
    restore_first_us: f64,
    scan_us: f64,
}

impl Row {
    fn to_json(&self, scenario: &Scenario) -> Value {
        json!({
            "use": scenario.name,
            "keys": scenario.keys,
            "period_days": scenario.period_days,
            "restore_us": self.restore_us,
            "restore_worst_us": self.restore_worst_us,
            "restore_first_us": self.restore_first_us,
            "scan_us": self.scan_us,
        })
    }
}

fn measure(scenario: &Scenario) -> Result<Row, Box<dyn Error>> {
    let mut model = Model::with_recovery(scenario.period_days)?;
    let mut begin_us = model.now_us() + 1_000_000;
    for number in 0..scenario.keys {
        model.advance(scenario.interval_us);
        model.apply(put_small(number, number))?;
        if let Some(dequeued) = number.checked_sub(scenario.live_keys) {
            model.apply(delete_item(dequeued))?;
        }
    }
    let to_drain =
        scenario.keys.saturating_sub(scenario.live_keys)..scenario.keys.saturating_sub(LIVE_KEYS);
    for dequeued in to_drain {
        model.advance(scenario.interval_us);
        model.apply(delete_item(dequeued))?;
    }
    // Restore to times between the first write, or shortly after the start of the recovery window, and now.
    let day_us = lookback_protocol::time::DAY_US;
    let margin_us = day_us / 20;
    begin_us = begin_us.max(model.now_us() - i64::from(scenario.period_days) * day_us + margin_us);
    let length_us = model.now_us() - begin_us;
    let mut restores_ns = Vec::new();
    for percent in [0, 1, 10, 30, 49, 70, 90, 99, 100] {
        let instant_us = begin_us + length_us / 100 * percent;
        let (restored, ns) = cpu_ns(|| model.restore_to(instant_us, RESTORED_TABLE));
        restored?;
        restores_ns.push(ns);
        model.remove_table(RESTORED_TABLE, scenario.live_keys)?;
        model.apply(get_item(0))?;
    }
    let (response, scan_ns) = cpu_ns(|| model.apply(scan()));
    let Response::Scan(response) = response? else {
        return Err("the response to Scan has the wrong type".into());
    };
    assert_eq!(
        response.count,
        i32::try_from(LIVE_KEYS).ok(),
        "what is alive"
    );
    let worst_ns = restores_ns.iter().copied().max().unwrap_or(0);
    let first_ns = restores_ns.first().copied().unwrap_or(0);
    // Freeing millions of versions would only take time.
    std::mem::forget(model);
    Ok(Row {
        restore_us: microseconds(median(restores_ns)),
        restore_worst_us: microseconds(worst_ns),
        restore_first_us: microseconds(first_ns),
        scan_us: microseconds(scan_ns),
    })
}
