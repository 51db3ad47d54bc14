//! `lookback history stats`: prints counts and latencies.

use std::fmt::Write;

use comfy_table::{CellAlignment, Table, presets};
use lookback_checker::history::{OperationStats, Stats, Tally};
use lookback_command::{CommandError, print};

use crate::args::StatsHistoryArgs;
use lookback_verdict::file;
use lookback_verdict::shown::format_counts;

/// Prints a table, or JSON.
///
/// # Errors
/// The history cannot be read.
pub fn run(args: &StatsHistoryArgs) -> Result<(), CommandError> {
    let mut tally = Tally::default();
    let truncated = file::for_each_entry(&args.file, |entry| tally.add(&entry))?;
    let stats = tally.finish(truncated);
    print(&if args.json {
        let json = serde_json::to_string_pretty(&stats);
        json.map_err(|error| CommandError(error.to_string()))? + "\n"
    } else {
        text(&stats)
    });
    Ok(())
}

/// The statistics as text.
pub fn text(stats: &Stats) -> String {
    let mut text = format!("{}\n", table(stats));
    let mut line = |name: &str, value: String| {
        let _ = writeln!(text, "{name:<11} {value}");
    };
    if let Some(target) = &stats.header.target {
        line("target", target.clone());
    }
    let truncation_note = match stats.truncated {
        Some(truncated) => format!(", {}", file::describe_truncation(truncated)),
        None if stats.ended => String::new(),
        None => ", without an end".to_owned(),
    };
    line("entries", format!("{}{truncation_note}", stats.entries));
    line("clients", stats.clients.to_string());
    let clock_advance_note = match stats.moved_us {
        0 => String::new(),
        us => format!(", and the clock was moved by {:.3} s", us as f64 / 1e6),
    };
    let duration_s = stats.duration_us as f64 / 1e6;
    line("duration", format!("{duration_s:.3} s{clock_advance_note}"));
    line("throughput", format!("{:.0} calls/s", stats.returns_per_s));
    line("calls on", format_counts(&stats.tables));
    // Backups, restores and exports.
    let counts_by_kind = format_counts(&stats.artefacts);
    line("artefacts", format!("{counts_by_kind}; items in them: {}", stats.artefact_items));
    line("faults", format_counts(&stats.faults));
    for (op, operation) in &stats.operations {
        if !operation.refused.is_empty() {
            line("rejected", format!("{op}: {}", format_counts(&operation.refused)));
        }
    }
    text
}

/// A row for each operation, latencies in milliseconds.
fn table(stats: &Stats) -> Table {
    let mut table = Table::new();
    table.load_style(presets::UTF8_HORIZONTAL_ONLY);
    table.set_header([
        "operation",
        "calls",
        "answered",
        "rejected",
        "uncertain",
        "unanswered",
        "p50 ms",
        "p90 ms",
        "p99 ms",
        "max ms",
    ]);
    for (op, operation) in &stats.operations {
        table.add_row(row(op, operation));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

fn row(op: &str, operation: &OperationStats) -> Vec<String> {
    let latency = operation.latency_us;
    let latencies = [latency.p50, latency.p90, latency.p99, latency.max];
    let counts = [
        operation.calls,
        operation.answered,
        operation.refused.values().sum(),
        operation.uncertain,
        operation.unanswered,
    ];
    std::iter::once(op.to_owned())
        .chain(counts.map(|count| if count == 0 { String::new() } else { count.to_string() }))
        .chain(latencies.map(|us| if latency.max == 0 { String::new() } else { format!("{:.3}", us as f64 / 1e3) }))
        .collect()
}

#[cfg(test)]
mod tests {
    use lookback_checker::history::read;

    use super::*;

    #[test]
    fn of_the_golden_history() {
        let golden = include_bytes!("../../../../model/checker/tests/history/golden.jsonl");
        let stats = Stats::of(&read(golden).unwrap());
        insta::assert_snapshot!(text(&stats));
    }
}
