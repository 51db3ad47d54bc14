//! Tests `lookback bench` on servers that it starts.

use lookback_bench::report::Report;

use crate::closed_port;
use crate::program::{CommandOutput, lookback};

const LOOKBACK: &str = env!("CARGO_BIN_EXE_lookback");

fn bench(args: &[&str]) -> CommandOutput {
    lookback(&[&["bench"], args].concat())
}

#[test]
fn two_servers_are_compared() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name).display().to_string();
    let (json, html, page) = (file("bench.json"), file("bench.html"), file("page.md"));
    let start_command = format!("'{LOOKBACK}' serve --port {{port}}");
    let service_args = ["--start-cmd", &start_command, "--start-cmd", &start_command];
    let short_run_args = [
        "--only",
        "PutItem",
        "--only",
        "CreateBackup",
        "--connections",
        "2",
        "--minutes",
        "0.1",
    ];
    let out = bench(
        &[
            &service_args[..],
            &short_run_args,
            &["--json", &json, "--html", &html],
        ]
        .concat(),
    );
    assert_eq!(out.status, Some(0), "{}", out.err);

    let report = Report::read(&std::fs::read_to_string(&json).unwrap()).unwrap();
    assert_eq!(report.services.len(), 2);
    let workloads: Vec<&str> = report.rows.iter().map(|row| row.work.as_str()).collect();
    assert_eq!(workloads, ["PutItem", "PutItem, recovery on"]);
    for row in &report.rows {
        assert!(row.noise.is_some());
        assert!(
            row.cells
                .iter()
                .all(|cell| cell.per_s > 0.0 && cell.failed_pct == 0.0),
            "{row:?}"
        );
        assert!(row.cells[1].ratio.is_some() && row.cells[1].finding.is_some());
    }
    // A curve holds the duration of one operation at several table sizes.
    assert_eq!(report.curves[0].work, "CreateBackup");
    assert!(
        report.curves[0].points[0]
            .cells
            .iter()
            .all(|cell| cell.took_ms.is_some())
    );
    assert!(
        std::fs::read_to_string(&html)
            .unwrap()
            .contains("<polyline")
    );

    // Render the saved report into a Markdown page.
    std::fs::write(&page, "a\n<!-- bench:begin -->\n<!-- bench:end -->\nb\n").unwrap();
    let out = bench(&["--report", &json, "--into", &page]);
    assert_eq!(out.status, Some(0), "{}", out.err);
    let page = std::fs::read_to_string(&page).unwrap();
    assert!(
        page.starts_with("a\n") && page.contains("| PutItem | 2 |") && page.ends_with("b\n"),
        "{page}"
    );
}

#[test]
fn errors_say_what_to_do() {
    let unreachable_url = closed_port::url();
    let over_tls = unreachable_url.replace("http:", "https:");
    for (args, text) in [
        (&[][..], "--peers"),
        (&["--endpoint", &over_tls], "plain HTTP"),
        (&["--endpoint", &unreachable_url], "start the service first"),
        (&["--start-cmd", "serve"], "{port}"),
        (
            &["--start-cmd", "echo no such thing {port}; false"],
            "no such thing",
        ),
        (&["--report", "Cargo.toml"], "give what --json wrote"),
    ] {
        let out = bench(args);
        assert_eq!(out.status, Some(2), "{args:?}: {}", out.err);
        assert!(out.err.contains(text), "{args:?}: {}", out.err);
    }
}
