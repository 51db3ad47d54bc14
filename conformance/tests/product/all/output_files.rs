//! The files of a run: no earlier report stands for it, the user's files lose nothing, and reports have its warnings.

mod secrets;

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;

use crate::program::{CommandOutput, lookback, program, run_to_end};

/// The arguments of a quick run of one test case.
const CHECK_ARGS: &str = "check --in-process --case restore/answer-says-creating";
const REPORTS: &str = "--json r.json --junit r.xml --html r.html";

/// The reports that an earlier run has left, and a repair which says that nothing differs.
const EARLIER: [(&str, &str); 5] = [
    ("r.json", r#"{"generator": "Lookback", "earlier": "pass"}"#),
    ("r.xml", r#"<?xml version="1.0"?><testsuites name="lookback earlier"/>"#),
    ("r.html", r#"<!DOCTYPE html><html lang="en"><head><meta name="generator" content="Lookback">"#),
    ("badge.json", r#"{"schemaVersion": 1, "label": "lookback", "message": "earlier"}"#),
    ("empty.jsonl", ""),
];
/// What no run may change.
const OF_USER: [(&str, &str); 4] = [
    ("package.json", r#"{"name": "my-emulator"}"#),
    ("pom.xml", r#"<?xml version="1.0"?><project/>"#),
    ("index.html", "<!DOCTYPE html><p>mine"),
    ("lines.jsonl", "{\"version\":2,\"lookback\":\"0.10.0\"}\n"),
];

/// A file that an earlier release has written.
fn stored(name: &str) -> String {
    format!("{}/tests/compatibility/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn run(folder: &Path, line: &str) -> CommandOutput {
    run_to_end(program().current_dir(folder).args(shlex::split(line).unwrap()))
}

fn folder_of_earlier_run() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in EARLIER.into_iter().chain(OF_USER) {
        fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

/// Asserts that the files which the command line names are no longer those of the earlier run, and that all others are.
fn assert_only_named_files_are_gone(folder: &Path, line: &str) {
    for (name, text) in EARLIER.into_iter().chain(OF_USER) {
        let is_left = fs::read_to_string(folder.join(name)).is_ok_and(|it| it == text);
        assert_eq!(is_left, !line.contains(name), "{name} after {line}");
    }
}

fn serve(options: &str) -> String {
    format!("'{}' serve --port {{port}} {options}", env!("CARGO_BIN_EXE_lookback"))
}

#[test]
fn a_run_that_fails_early_leaves_no_earlier_report() {
    let no_service = "--start-cmd 'false {port}'";
    for line in [
        &format!("check --case restore/all-items {no_service} {REPORTS} --badge badge.json"),
        &format!("explore {no_service} {REPORTS}"),
        &format!("soak {no_service} {REPORTS}"),
        &format!("bench {no_service} --json r.json --html r.html"),
        &format!("drill --table absent --endpoint {} {REPORTS}", crate::closed_port::url()),
        "verify-export absent --against absent --repair empty.jsonl --json r.json",
        "history check absent --html r.html",
        "compare absent absent --html r.html",
    ] {
        let folder = folder_of_earlier_run();
        let output = run(folder.path(), line);
        assert_eq!(output.status, Some(2), "{line}: {}", output.err);
        assert_only_named_files_are_gone(folder.path(), line);
    }
}

#[test]
fn a_rejected_command_changes_no_file() {
    let aws = format!("--aws --region us-east-1 --endpoint {}", crate::closed_port::url());
    for line in [
        format!("check --in-process {REPORTS} --badge badge.json --budgt 3"),
        format!("check --case no/such-case {REPORTS}"),
        format!("check --badge . {REPORTS}"),
        format!("check --case restore/all-items {aws} {REPORTS}"),
        format!("check --case restore/all-items --baseline-endpoint http://127.0.0.1:1 {REPORTS}"),
        format!("explore --endpoint model --regressions r.json/none {REPORTS}"),
        format!("explore --steps 1 {aws} {REPORTS}"),
        format!("soak --profile absent {REPORTS}"),
        "bench --only nothing --endpoint http://127.0.0.1:1 --json r.json --html r.html".to_owned(),
        format!("bench --report absent {REPORTS}"),
        format!("drill --table absent {aws} {REPORTS}"),
        "verify-export absent --against absent --parts p --shard 0/1 --json r.json".to_owned(),
    ] {
        let folder = folder_of_earlier_run();
        let output = run(folder.path(), &line);
        assert_eq!(output.status, Some(2), "{line}: {}", output.err);
        assert_only_named_files_are_gone(folder.path(), "");
    }
}

#[test]
fn a_run_overwrites_no_file_of_the_user_and_no_recording() {
    for line in [
        format!("{CHECK_ARGS} --json package.json --html r.html"),
        format!("{CHECK_ARGS} --badge package.json"),
        format!("{CHECK_ARGS} --junit pom.xml"),
        format!("{CHECK_ARGS} --html index.html"),
        format!("{CHECK_ARGS} --json lines.jsonl"),
        format!("{CHECK_ARGS} --record lines.jsonl --json r.json"),
        "soak --history lines.jsonl".to_owned(),
        "verify-export absent --against absent --repair lines.jsonl".to_owned(),
        "rehearse --save package.json -- true".to_owned(),
        "simulate --json package.json".to_owned(),
    ] {
        let folder = folder_of_earlier_run();
        let output = run(folder.path(), &line);
        assert_eq!(output.status, Some(2), "{line}: {}", output.err);
        assert!(output.err.contains("would overwrite"), "{line}: {}", output.err);
        assert_only_named_files_are_gone(folder.path(), "");
    }
}

/// A cheap line of each command that writes reports, and their forms.
fn commands() -> Vec<(String, &'static [&'static str])> {
    let (all, report) = (&["json", "junit", "html"][..], stored("report.json"));
    vec![
        (CHECK_ARGS.to_owned(), &["json", "junit", "html", "badge"]),
        (format!("check --replay {}", stored("dfaa9eaf/recording-of-a-loss.jsonl.gz")), all),
        ("explore --endpoint model --focus items --steps 1".to_owned(), all),
        ("soak --seconds 0.1 --clients 1 --profile steady --lacks pitr".to_owned(), all),
        (format!("bench --report {}", stored("dfaa9eaf/bench.json")), &["json", "html"]),
        (format!("compare {report} {report}"), &["html"]),
        (format!("history check {}", stored("history.jsonl")), &["html"]),
        (format!("verify-export {}", stored("dfaa9eaf/s3/drills")), &["json"]),
    ]
}

#[test]
fn every_report_has_the_mark_and_one_on_standard_output_is_alone_there() {
    for (line, forms) in commands() {
        let folder = folder_of_earlier_run();
        let options = |forms: &[&str]| String::from_iter(forms.iter().map(|it| format!(" --{it} new.{it}")));
        run(folder.path(), &format!("{line}{}", options(forms)));
        // Each of the others has to be replaced, which takes its mark.
        let (first, others) = forms.split_first().unwrap();
        let destination = if line.starts_with("verify-export") { "" } else { " -" };
        let output = run(folder.path(), &format!("{line}{} --{first}{destination}", options(others)));
        assert_ne!(output.status, Some(2), "{line}: {}", output.err);
        match *first {
            "json" => assert!(output.out.parse::<serde_json::Value>().is_ok(), "{line}: {}", output.out),
            _ => assert!(output.out.starts_with("<!DOCTYPE") && output.out.ends_with("</html>"), "{line}"),
        }
        let output = run(folder.path(), &format!("{CHECK_ARGS} --json new.{first}"));
        assert_eq!(output.status, Some(0), "{line}: {}", output.err);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_report_that_cannot_be_written_stops_no_other_and_leaves_no_part() {
    let folder = folder_of_earlier_run();
    let line = format!("{CHECK_ARGS} {REPORTS} --badge badge.json");
    // The limit lets only the two short reports through.
    let script = format!("trap '' XFSZ; ulimit -f 2; exec \"$0\" {line}");
    let mut shell = Command::new("/bin/sh");
    shell.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
    shell.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "/dev/full");
    shell.current_dir(folder.path());
    let output = run_to_end(shell.args(["-c", &script, env!("CARGO_BIN_EXE_lookback")]));
    assert_eq!(output.status, Some(2), "{}", output.err);
    for (name, is_written) in [("r.json", false), ("r.html", false), ("r.xml", true), ("badge.json", true)] {
        let text = fs::read_to_string(folder.path().join(name));
        assert_eq!(text.is_ok(), is_written, "{name}");
        assert!(!text.unwrap_or_default().contains("earlier"), "{name}");
        assert_eq!(output.out.contains(name), is_written, "{name}");
        assert_ne!(output.err.contains(name), is_written, "{name}");
    }
    let count = fs::read_dir(folder.path()).unwrap().count();
    assert_eq!(count, EARLIER.len() + OF_USER.len() - 2);
}

#[test]
fn a_killed_run_leaves_no_earlier_report() {
    let folder = folder_of_earlier_run();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let line = format!("check --case restore/all-items --endpoint http://{address} {REPORTS}");
    let mut command = program();
    command.current_dir(folder.path()).args(line.split(' '));
    let mut child = command.stderr(Stdio::null()).spawn().unwrap();
    let _first_request = listener.accept().unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    assert_only_named_files_are_gone(folder.path(), &line);
}

#[test]
fn inputs_and_files_that_are_no_report_stay() {
    for (line, message) in [
        ("check --help --json r.json", ""),
        ("check --expectations r.json --json ./r.json", "reads"),
        ("check --replay link --json r.json", "reads"),
        ("verify-export absent r.json", "--json"),
        ("check --case-file . --json r.json", "reads"),
        ("history check lines.jsonl --html lines.jsonl", "reads"),
        ("history check --json lines.jsonl", "lines.jsonl"),
        ("compare --html r.json badge.json", "NEW"),
        ("check --baseline r.json --json r.json", "r.json"),
        ("simulate merge r.json --json r.json", "r.json"),
    ] {
        let folder = folder_of_earlier_run();
        symlink("r.json", folder.path().join("link")).unwrap();
        let err = run(folder.path(), line).err;
        assert!(err.contains(message), "{line}: {err}");
        assert_only_named_files_are_gone(folder.path(), "");
    }
}

#[test]
fn a_report_keeps_its_link_and_permissions_and_can_be_its_own_baseline() {
    let folder = folder_of_earlier_run();
    let file = folder.path().join("r.json");
    symlink("r.json", folder.path().join("link")).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    for options in ["--json link", "--json link --baseline r.json"] {
        let output = run(folder.path(), &format!("{CHECK_ARGS} {options}"));
        assert_eq!(output.status, Some(0), "{}", output.err);
        assert!(fs::read_to_string(&file).unwrap().contains("lookback-report"));
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn a_warning_is_in_every_form_of_a_report() {
    let folder = tempfile::tempdir().unwrap();
    let read = |name| fs::read_to_string(folder.path().join(name)).unwrap();
    let line = format!("{CHECK_ARGS} --region eu-west-1 {REPORTS} --badge badge.json");
    let err = run(folder.path(), &line).err;
    let warning = "--region has no effect with --in-process, which makes no connection";
    assert!(err.contains(warning), "{err}");
    let json: serde_json::Value = read("r.json").parse().unwrap();
    assert_eq!(json["warnings"], json!([warning]));
    // shields.io rejects a member that it does not know.
    assert!(!read("badge.json").contains("warnings"));
    // A page that is made from the report has them too.
    run(folder.path(), "compare r.json r.json --html again.html");
    for name in ["r.xml", "r.html", "again.html"] {
        assert!(read(name).contains(warning), "{name}");
    }
}

/// Runs `line` with `--update-expectations` on a service whose start puts `changed` in the place of that file, as
/// another run would after this one has read it. Returns the file.
fn update_beside_another_run(line: &str, changed: &serde_json::Value) -> serde_json::Value {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("changed"), changed.to_string()).unwrap();
    let start = format!("cp changed known.json; exec {}", serve(""));
    let options = "--expectations known.json --update-expectations";
    let output = run(folder.path(), &format!("{line} {options} --start-cmd \"{start}\""));
    assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
    let text = fs::read_to_string(folder.path().join("known.json")).unwrap();
    text.parse().unwrap()
}

#[test]
fn an_update_keeps_what_another_run_has_added() {
    let entry = json!({ "verdict": "fail", "reason": "of the other run" });
    let changed = json!({ "target": "mine", "expectations": { "restore/all-items": entry } });
    let file = update_beside_another_run("check --case restore/answer-says-creating", &changed);
    assert_eq!(file["expectations"]["restore/all-items"], entry);
    assert!(file["ran"].to_string().contains("answer-says-creating"), "{file}");
}

#[test]
fn an_update_of_causes_keeps_what_another_run_has_added() {
    let changed = json!({ "seed": 1, "causes": ["of the other run"] });
    let line = "soak --seconds 0.1 --clients 1 --profile steady --lacks pitr --seed 7";
    let file = update_beside_another_run(line, &changed);
    assert_eq!(file["causes"], json!(["of the other run", "pitr: not offered"]));

    let changed = json!({ "seed": 1, "recovery": { "of the other run": "data" }, "items": {} });
    let file = update_beside_another_run("explore --focus items --steps 1 --seed 7", &changed);
    assert_eq!((&file["seed"], &file["recovery"]), (&json!(7), &changed["recovery"]));
}

#[test]
fn a_full_disk_leaves_the_old_content() {
    let page = "<!-- table:begin -->\n<!-- table:end -->\n<!-- bench:begin -->\n<!-- bench:end -->\n";
    for command in ["table --into", "bench --report ../docs/data/benchmarks.json --into"] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("kept");
        fs::write(&path, page).unwrap();
        // A file size limit of zero simulates the full disk.
        let script = format!("trap '' XFSZ; ulimit -f 0; exec \"$0\" {command} \"$1\"");
        let mut shell = Command::new("/bin/sh");
        shell.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
        let output = run_to_end(shell.args(["-c", &script, env!("CARGO_BIN_EXE_lookback")]).arg(&path));
        assert!(output.err.contains("too large"), "{command}: {}", output.err);
        assert_eq!(fs::read_to_string(&path).unwrap(), page, "{command}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}

#[test]
fn replacing_a_file_preserves_its_symlink_and_permissions() {
    let folder = tempfile::tempdir().unwrap();
    let (link, file) = (folder.path().join("link"), folder.path().join("file"));
    symlink("file", &link).unwrap();
    lookback_command::write(&link, "old").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    lookback_command::write(&link, "new").unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), "new");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn a_report_can_go_to_a_pipe() {
    let run = |options| lookback(&Vec::from_iter(format!("{CHECK_ARGS} {options}").split(' ')));
    let output = run("--junit /dev/stdout --html /dev/stderr");
    assert!(output.out.starts_with("<?xml") && output.out.ends_with("</testsuites>\n"));
    assert!(output.err.contains("<!DOCTYPE") && output.err.contains("result"));
    let output = run("--record -");
    assert_eq!(output.out.lines().flat_map(serde_json::from_str::<serde_json::Value>).count(), 2);
    let output = run("--junit /dev/stdout --json -");
    assert_eq!((output.status, output.out.as_str()), (Some(2), ""));
}

#[test]
#[cfg(target_os = "linux")]
fn history_show_fails_on_a_full_disk_but_not_on_a_closed_pipe() {
    let show = |out: std::process::Stdio| {
        let history = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility/history.jsonl");
        let args = ["history", "show", history];
        run_to_end(crate::program::program().args(args).stdout(out))
    };
    let output = show(fs::File::create("/dev/full").unwrap().into());
    assert_eq!(output.status, Some(2));
    assert!(output.err.contains("cannot write"), "{}", output.err);
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    assert_eq!(show(writer.into()).status, Some(0));
}
