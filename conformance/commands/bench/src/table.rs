//! Builds the tables that the terminal, HTML and Markdown outputs share.
//!
//! In a report, a *row* holds the throughput of one operation, and a *curve* the durations of one operation at growing
//! sizes. Both name their operation in `work`, and have one *cell* of results per service.

use crate::artefacts::Kind;
use crate::ratio::Finding;
use crate::report::{Cell, Curve, Point, Report, ServiceSummary};

/// The number of connections in the headline table.
const HEADLINE_CONNECTIONS: usize = 8;

/// A table with a heading.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// The heading.
    pub title: String,
    /// A sentence that explains the figures.
    pub about: String,
    /// The column headings.
    pub head: Vec<String>,
    /// The rows; the first cell of each is its label.
    pub rows: Vec<Vec<String>>,
}

impl Section {
    /// As a Markdown table, without heading.
    pub fn markdown(&self) -> String {
        let line = |cells: &[String]| format!("| {} |\n", cells.join(" | "));
        let separator: Vec<String> = self.head.iter().map(|_| "---".to_owned()).collect();
        let rows = self.rows.iter().map(|row| line(row));
        [line(&self.head), line(&separator)].into_iter().chain(rows).collect()
    }
}

/// All non-empty tables of a report.
pub fn sections(report: &Report) -> Vec<Section> {
    let all = [
        throughput(report),
        per_workload_section(report, "Latency", "Median / 99th percentile, in milliseconds.", &|cell| {
            Some(format!("{} / {}", format_decimal(cell.latency_ms_p50), format_decimal(cell.latency_ms_p99)))
        }),
        per_workload_section(
            report,
            "Processor time",
            "CPU microseconds per request, of all processes of a service. These figures are the least sensitive to other load.",
            &|cell| cell.cpu_us.map(|us| format!("{us:.0}")),
        ),
        duration_section(report),
        startup_and_memory(report),
    ];
    all.into_iter().filter(|section| !section.rows.is_empty()).collect()
}

/// All tables as Markdown, after the conditions of the measurement.
pub fn markdown(report: &Report) -> String {
    let mut text = format!("{}\n", measured(report));
    for section in sections(report) {
        let (title, about) = (&section.title, &section.about);
        text.push_str(&format!("\n### {title}\n\n{about}\n\n{}", section.markdown()));
    }
    text
}

/// Describes the conditions of the measurement: its date, command, hardware and background load.
pub fn measured(report: &Report) -> String {
    let percent = |share: Option<f64>| share.map_or("an unknown share".to_owned(), |share| format!("{share:.0} %"));
    format!(
        "Measured on {} by `{}`. Hardware: {}. The load generator used {} of one processor, unrelated programs {} of all processors.",
        report.day,
        report.command,
        report.hardware,
        percent(report.load_cpu_pct),
        percent(report.others_cpu_pct),
    )
}

/// A short table for a README: each service's write and read throughput, and its time to restore the largest backup.
pub fn headline(report: &Report) -> String {
    let rows: Vec<_> = report.rows.iter().filter(|row| row.connections == HEADLINE_CONNECTIONS).collect();
    let points: Vec<_> = report
        .curves
        .iter()
        .filter(|curve| curve.work == Kind::Restore.name())
        .filter_map(|curve| curve.points.last())
        .collect();
    let operations = ["PutItem", "GetItem"];
    let rows: Vec<_> = operations.iter().filter_map(|name| rows.iter().find(|row| row.work == *name)).collect();
    let rates = rows.iter().map(|row| format!("{}/s", row.work));
    let sizes = points.iter().map(|it| format_thousands(it.size as f64));
    let restores = sizes.map(|size| format!("restore of {size} items"));
    let service_row = |(index, service): (usize, &ServiceSummary)| {
        let throughput_cells = rows.iter().map(|row| {
            let cell = row.cells.get(index);
            cell.map_or_else(String::new, |cell| failure_text(cell).unwrap_or_else(|| format_thousands(cell.per_s)))
        });
        let restore_cells = points.iter().map(|point| {
            let cell = point.cells.get(index);
            cell.map_or_else(String::new, |cell| format_duration(cell.took_ms, cell.failure.as_deref()))
        });

        labelled(&[&service.name], throughput_cells.chain(restore_cells))
    };
    let section = Section {
        title: String::new(),
        about: String::new(),
        head: labelled(&["service"], rates.chain(restores)),
        rows: report.services.iter().enumerate().map(service_row).collect(),
    };
    section.markdown()
}

fn service_names(report: &Report) -> impl Iterator<Item = String> {
    report.services.iter().map(|service| service.name.clone())
}

fn throughput(report: &Report) -> Section {
    let baseline = service_names(report).next().unwrap_or_default();
    let mut section = per_workload_section(report, "Throughput", "", &|cell| {
        let Some(ratio) = cell.ratio else {
            return Some(format_rate(cell.per_s));
        };
        let (median, low, high) = (format_ratio(ratio.median), format_ratio(ratio.low), format_ratio(ratio.high));
        Some(match cell.finding {
            Some(Finding::Less | Finding::More) => format!("{median} ({low}–{high})"),
            _ if ratio.includes_one() => format!("no difference shown ({low}–{high})"),
            _ => format!("{median} ({low}–{high}), undecided"),
        })
    });
    section.about = format!(
        "Requests per second of {baseline}, and each other service's ratio to that, with its 95 % confidence interval. \
         A ratio within the variation of {baseline} itself is undecided. After too few turns for an interval, a cell has its own rate."
    );
    section
}

/// A table with one row per operation and number of connections, and one column per service.
fn per_workload_section(
    report: &Report,
    title: &str,
    about: &str,
    format_cell: &dyn Fn(&Cell) -> Option<String>,
) -> Section {
    let row = |row: &crate::report::Row| {
        let cells = row.cells.iter().map(|cell| {
            let text = failure_text(cell).or_else(|| format_cell(cell)).unwrap_or_default();
            match cell.failed_pct {
                failed_pct if failed_pct >= 0.1 && cell.per_s > 0.0 => {
                    format!("{text}, {failed_pct:.1} % failed")
                }
                _ => text,
            }
        });
        labelled(&[&row.work, &row.connections.to_string()], cells)
    };
    let rows = report.rows.iter().map(row);
    Section {
        title: title.to_owned(),
        about: about.to_owned(),
        head: labelled(&["operation", "connections"], service_names(report)),
        // Omit rows that are empty apart from their two label cells.
        rows: rows.filter(|row| row.iter().skip(2).any(|cell| !cell.is_empty())).collect(),
    }
}

/// The table of backup, restore and export durations by size.
fn duration_section(report: &Report) -> Section {
    let rows = report.curves.iter().flat_map(|curve| {
        curve.points.iter().map(move |point| {
            let size = size_text(curve, point);
            let cells = point.cells.iter().map(|cell| format_duration(cell.took_ms, cell.failure.as_deref()));
            labelled(&[&curve.work, &size], cells)
        })
    });
    Section {
        title: "Backups, restores, exports".to_owned(),
        about: "From the request until the backup is AVAILABLE, the table ACTIVE, the export COMPLETED and its files are there: \
                the median of three."
            .to_owned(),
        head: labelled(&["operation", "of"], service_names(report)),
        rows: rows.collect(),
    }
}

/// The size of a point with its unit, such as `10,000 items`.
pub(crate) fn size_text(curve: &Curve, point: &Point) -> String {
    match point.size {
        1 => format!("1 {}", curve.axis.replacen("versions", "version", 1)),
        size => format!("{} {}", format_thousands(size as f64), curve.axis),
    }
}

fn startup_and_memory(report: &Report) -> Section {
    let mut rows = Vec::new();
    let mut add_row = |label: &str, cell: fn(&ServiceSummary) -> Option<String>| {
        let cells = report.services.iter().map(cell);
        if cells.clone().any(|it| it.is_some()) {
            rows.push(labelled(&[label], cells.map(Option::unwrap_or_default)));
        }
    };
    add_row("from start to first answer", |it| Some(format_duration(Some(it.start_ms?), None)));
    add_row("memory without items", |it| Some(format!("{:.0} MB", it.memory?.empty_mb)));
    add_row("memory with items of 1 KB", |it| {
        let items = format_thousands(it.memory?.items as f64);
        Some(format!("{:.0} MB with {items}", it.memory?.filled_mb))
    });
    Section {
        title: "Start and memory".to_owned(),
        about: "The median of three starts; resident memory of all processes of a service.".to_owned(),
        head: labelled(&[""], service_names(report)),
        rows,
    }
}

/// Why a cell has no figures.
fn failure_text(cell: &Cell) -> Option<String> {
    let failure = cell.failure.as_ref().filter(|_| cell.per_s == 0.0)?;
    Some(escape_for_markdown(failure))
}

/// Makes a service's error message safe for a Markdown cell.
fn escape_for_markdown(text: &str) -> String {
    text.replace('|', "/").replace('<', "‹").replace('>', "›")
}

pub(crate) fn format_rate(per_s: f64) -> String {
    match per_s {
        ..10.0 => format!("{}/s", format_decimal(per_s)),
        _ => format!("{}/s", format_thousands(per_s)),
    }
}

pub(crate) fn format_duration(ms: Option<f64>, failure: Option<&str>) -> String {
    match ms {
        Some(ms) if ms >= 1_000.0 => format!("{:.1} s", ms / 1e3),
        Some(ms) => format!("{} ms", format_decimal(ms)),
        None => escape_for_markdown(failure.unwrap_or_default()),
    }
}

/// Formats a number with fewer decimals the larger it is.
fn format_decimal(number: f64) -> String {
    match number {
        ..1.0 => format!("{number:.2}"),
        1.0..10.0 => format!("{number:.1}"),
        _ => format!("{number:.0}"),
    }
}

fn format_ratio(ratio: f64) -> String {
    match ratio {
        ..0.1 => format!("{ratio:.3}"),
        _ => format!("{ratio:.2}"),
    }
}

/// Formats a whole number with thousands separators.
fn format_thousands(number: f64) -> String {
    lookback_files::grouped(number.round_ties_even() as usize)
}

/// A row that begins with its labels.
fn labelled(labels: &[&str], cells: impl Iterator<Item = String>) -> Vec<String> {
    let labels = labels.iter().map(|it| (*it).to_owned());
    labels.chain(cells).collect()
}
