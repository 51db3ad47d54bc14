//! The table of faults in docs/simulation-reference.md matches the code.

use std::collections::BTreeSet;

use lookback_sim::{Fault, Profile, Rates, schedule};

/// The rows, split into cells, of the Markdown table whose first column has this heading.
fn documented_rows(heading: &str) -> Vec<Vec<String>> {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/simulation-reference.md"
    );
    let text = std::fs::read_to_string(path).unwrap();
    let lines = text.lines();
    let lines = lines.skip_while(|line| !line.starts_with(&format!("| {heading} |")));
    let lines = lines.skip(2).take_while(|line| line.starts_with('|'));
    lines
        .map(|line| {
            let columns = line.trim_matches('|').split(" | ");
            columns
                .map(|it| it.trim().trim_matches('`').to_owned())
                .collect()
        })
        .collect()
}

#[test]
fn every_fault_is_listed() {
    // Every kind of fault is so frequent that the schedule contains all of them.
    let short_interval_us = Some(20_000);
    let profile = Profile::quick(1).with_rates(|rates| {
        *rates = Rates {
            crash_us: short_interval_us,
            leader_loss_us: short_interval_us,
            cut_us: short_interval_us,
            slow_disk_us: short_interval_us,
            objects_us: short_interval_us,
            clock_jump_us: short_interval_us,
            drift_us: short_interval_us,
            delay_us: short_interval_us,
            full_disk_us: short_interval_us,
            lying_disk_us: short_interval_us,
            torn_uploads_us: short_interval_us,
            outage_us: short_interval_us,
            moment_us: short_interval_us,
        };
    });
    let scheduled = schedule(1, &profile).into_iter();
    let scheduled: BTreeSet<String> = scheduled
        .map(|planned| fault_name(&planned.fault))
        .collect();
    let listed = documented_rows("in a plan").into_iter();
    let listed: BTreeSet<String> = listed.filter_map(|row| row.into_iter().next()).collect();
    assert_eq!(listed, scheduled);
}

/// The name of a fault in plan files.
fn fault_name(fault: &Fault) -> String {
    let text = serde_json::to_string(fault).unwrap();
    text.split('"').nth(1).unwrap().to_owned()
}
