//! Writes the sentences that say which service is faster, such as "A is 2.1 times as fast as B at PutItem".
//!
//! Each service is compared with the first. Every measured operation is named, so that no result is hidden by the
//! others. A difference counts only if its confidence interval lies beyond the *noise*: the first service's ratio to
//! itself.

use std::collections::BTreeMap;

use crate::ratio::{Finding, Ratio};
use crate::report::{Cell, Curve, Point, Report, Row};
use crate::table::{format_duration, format_rate, size_text};

/// How a service compares with the first service at one operation.
struct Comparison {
    operation: String,
    result: Outcome,
}

enum Outcome {
    /// The service's speed relative to that of the first one, and what that shows.
    Interval(Ratio, Option<Finding>),
    /// There were too few turns for an interval. The figures are those of the first service and of the other.
    Figures { texts: [String; 2], is_first_ahead: bool },
    /// Why one of them has no figure.
    NotCompared(String),
}

/// One line for each service but the first.
pub fn lines(report: &Report) -> Vec<String> {
    let Some(first) = report.services.first() else {
        return Vec::new();
    };
    let others = report.services.iter().enumerate().skip(1);
    Vec::from_iter(others.map(|(index, other)| {
        let names = [first.name.as_str(), other.name.as_str()];
        let rows = report.rows.iter().filter_map(|row| of_row(row, index, names));
        let curves = report.curves.iter();
        let points = curves.flat_map(|curve| curve.points.iter().map(move |point| (curve, point)));
        // The smallest table has a row of its own, with more turns.
        let points = points.filter(|(curve, point)| {
            let work = format!("{} of {} {}", curve.work, point.size, curve.axis);
            report.rows.iter().all(|it| it.work != work)
        });
        let points = points.filter_map(|(curve, point)| of_point(curve, point, index, names));
        line(names, &Vec::from_iter(rows.chain(points)))
    }))
}

fn of_row(row: &Row, index: usize, names: [&str; 2]) -> Option<Comparison> {
    let cells = [row.cells.first()?, row.cells.get(index)?];
    let [first, other] = cells;
    let failure = |cell: &Cell| (cell.per_s <= 0.0).then(|| cell.failure.clone().unwrap_or_default());
    // A ratio of zero means that every request of a turn failed, which says nothing about speed.
    let result = match (not_compared(names, cells.map(failure)), other.ratio) {
        (Some(result), _) => result,
        (None, Some(ratio)) if ratio.low > 0.0 => Outcome::Interval(ratio, other.finding),
        (None, _) => Outcome::Figures {
            texts: cells.map(|it| format_rate(it.per_s)),
            is_first_ahead: first.per_s >= other.per_s,
        },
    };
    let operation = match row.connections {
        1 => row.work.clone(),
        count => format!("{} with {count} connections", row.work),
    };
    Some(Comparison { operation, result })
}

fn of_point(curve: &Curve, point: &Point, index: usize, names: [&str; 2]) -> Option<Comparison> {
    let cells = [point.cells.first()?, point.cells.get(index)?];
    let [first, other] = cells;
    let failures = cells.map(|it| it.took_ms.is_none().then(|| it.failure.clone().unwrap_or_default()));
    Some(Comparison {
        operation: format!("{} of {}", curve.work, size_text(curve, point)),
        result: not_compared(names, failures).unwrap_or_else(|| Outcome::Figures {
            texts: cells.map(|it| format_duration(it.took_ms, None)),
            is_first_ahead: first.took_ms <= other.took_ms,
        }),
    })
}

fn not_compared(names: [&str; 2], failures: [Option<String>; 2]) -> Option<Outcome> {
    let failed = names.iter().zip(failures);
    let reasons = Vec::from_iter(failed.filter_map(|(name, why)| Some(format!("{name}: {}", why?))));
    (!reasons.is_empty()).then(|| Outcome::NotCompared(reasons.join("; ")))
}

fn line([first, other]: [&str; 2], comparisons: &[Comparison]) -> String {
    let mut sentences = Vec::from_iter(lead(first, other, Finding::Less, comparisons));
    sentences.extend(lead(other, first, Finding::More, comparisons));
    // The operations, grouped by the position and the opening words of their sentence.
    let mut groups = BTreeMap::<(u8, String), Vec<String>>::new();
    for Comparison { operation, result } in comparisons {
        let (order, start, details) = match result {
            Outcome::Interval(_, Some(Finding::Less | Finding::More)) => continue,
            Outcome::Interval(ratio, _) if ratio.includes_one() => {
                let start = format!("No difference shown between {first} and {other}");
                (0, start, format!(" ({})", range(*ratio)))
            }
            Outcome::Interval(ratio, _) => {
                let (ahead, factor) = match ratio.median < 1.0 {
                    true => (first, inverse(*ratio)),
                    false => (other, *ratio),
                };
                let start = format!("Undecided, because {first} varies as much by itself, {ahead} is ahead");
                (1, start, format!(" ({} times as fast)", range(factor)))
            }
            Outcome::Figures { texts: [of_first, of_other], is_first_ahead } => {
                let (ahead, details) = match is_first_ahead {
                    true => (first, format!(" ({of_first} against {of_other})")),
                    false => (other, format!(" ({of_other} against {of_first})")),
                };
                (2, format!("In too few turns for an interval, {ahead} is ahead"), details)
            }
            Outcome::NotCompared(why) => (3, format!("{first} and {other} were not compared ({why})"), String::new()),
        };
        groups.entry((order, start)).or_default().push(format!("{operation}{details}"));
    }
    let groups = groups.into_iter();
    sentences.extend(groups.map(|((_, start), all)| format!("{start} at {}.", all.join(", "))));
    sentences.join(" ")
}

/// The sentence about the comparisons with this `finding`, in which `faster` is ahead. `None` if there are none.
fn lead(faster: &str, slower: &str, finding: Finding, comparisons: &[Comparison]) -> Option<String> {
    let mut leads = Vec::from_iter(comparisons.iter().filter_map(|it| match it.result {
        Outcome::Interval(ratio, found) if found == Some(finding) => {
            let factor = if finding == Finding::Less { inverse(ratio) } else { ratio };
            Some((&it.operation, factor))
        }
        _ => None,
    }));
    leads.sort_by(|a, b| b.1.median.total_cmp(&a.1.median));
    match leads.as_slice() {
        [] => None,
        [(operation, factor)] => Some(format!(
            "{faster} is {} times as fast as {slower} at {operation} (95 % interval: {}).",
            number(factor.median),
            range(*factor)
        )),
        _ => {
            let named = leads
                .iter()
                .map(|(operation, factor)| format!("{} times as fast at {operation}", number(factor.median)));
            Some(format!(
                "{faster} is faster than {slower} in {} of {} comparisons: {}.",
                leads.len(),
                comparisons.len(),
                Vec::from_iter(named).join(", ")
            ))
        }
    }
}

fn inverse(ratio: Ratio) -> Ratio {
    Ratio { median: ratio.median.recip(), low: ratio.high.recip(), high: ratio.low.recip() }
}

fn range(ratio: Ratio) -> String {
    format!("{} to {}", number(ratio.low), number(ratio.high))
}

fn number(factor: f64) -> String {
    match factor {
        ..2.0 => format!("{factor:.2}"),
        2.0..10.0 => format!("{factor:.1}"),
        _ => format!("{factor:.0}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// A row in which `b` has this interval relative to `a`.
    fn row(work: &str, [low, median, high]: [f64; 3]) -> Row {
        let (ratio, noise) = (Ratio { median, low, high }, Ratio { low: 0.9, median: 1.0, high: 1.1 });
        let first = Cell { per_s: 100.0, ..Cell::default() };
        let other =
            Cell { per_s: 100.0 * median, ratio: Some(ratio), finding: Some(ratio.finding(&noise)), ..Cell::default() };
        Row { work: work.to_owned(), connections: 1, noise: Some(noise), cells: vec![first, other] }
    }

    fn report(rows: &[Row], curves: &Value) -> Report {
        let report = json!({
            "version": 1, "tool": "", "day": "", "command": "", "hardware": "", "took_s": 0,
            "services": [{ "name": "a" }, { "name": "b" }], "rows": rows, "curves": curves,
        });
        serde_json::from_value(report).unwrap()
    }

    fn told(rows: &[Row]) -> String {
        lines(&report(rows, &json!([]))).concat()
    }

    #[test]
    fn the_faster_service_comes_first_with_its_interval() {
        assert_eq!(
            told(&[row("Scan", [0.2, 0.25, 0.4])]),
            "a is 4.0 times as fast as b at Scan (95 % interval: 2.5 to 5.0)."
        );
        assert_eq!(
            told(&[row("Scan", [1.2, 1.3, 1.5])]),
            "b is 1.30 times as fast as a at Scan (95 % interval: 1.20 to 1.50)."
        );
    }

    #[test]
    fn an_interval_beside_one_is_never_called_no_difference() {
        let rows = [row("Scan", [0.71, 0.8, 0.92]), row("Query", [0.9, 1.0, 1.2])];
        assert_eq!(
            told(&rows),
            "No difference shown between a and b at Query (0.90 to 1.20). \
             Undecided, because a varies as much by itself, a is ahead at Scan (1.09 to 1.41 times as fast)."
        );
        let table = crate::table::markdown(&report(&rows, &json!([])));
        for cell in ["| 0.80 (0.71–0.92), undecided |", "| no difference shown (0.90–1.20) |"] {
            assert!(table.contains(cell), "{table}");
        }
    }

    #[test]
    fn every_row_and_every_duration_is_named() {
        let mut rows = [
            row("GetItem", [0.04, 0.05, 0.1]),
            row("PutItem", [0.4, 0.5, 0.8]),
            row("Restore of 1000 items", [28.0; 3]),
            row("Query", [1.0; 3]),
        ];
        (rows[2].cells[1].ratio, rows[2].cells[1].finding) = (None, None);
        rows[3].cells[1] = Cell { failure: Some("not offered".to_owned()), ..Cell::default() };
        let point =
            |size, took_ms: [f64; 2]| json!({ "size": size, "cells": took_ms.map(|it| json!({ "took_ms": it })) });
        let points = [point(1_000, [10.0, 0.4]), point(10_000, [72.0, 2_027.0])];
        let curves = json!([{ "work": "Restore", "axis": "items", "points": points }]);
        assert_eq!(
            lines(&report(&rows, &curves)).concat(),
            "a is faster than b in 2 of 5 comparisons: 20 times as fast at GetItem, 2.0 times as fast at PutItem. \
             In too few turns for an interval, a is ahead at Restore of 10,000 items (72 ms against 2.0 s). \
             In too few turns for an interval, b is ahead at Restore of 1000 items (2,800/s against 100/s). \
             a and b were not compared (b: not offered) at Query."
        );
    }
}
