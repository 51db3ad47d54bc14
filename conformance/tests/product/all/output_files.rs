//! The files of a run: no earlier report stands for it, the user's files lose nothing, and reports have its warnings but no secrets.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;

use crate::program::{CommandOutput, lookback, program, run_to_end};

/// The arguments of a quick run of one test case.
const CHECK_ARGS: &str = "check --in-process --case restore/answer-says-creating";
const REPORTS: &str = "--json r.json --junit r.xml --html r.html";

/// What an earlier run has left.
const EARLIER: [(&str, &str); 6] = [
    ("r.json", r#"{"earlier": "pass"}"#),
    (
        "r.xml",
        "<?xml version=\"1.0\"?><testsuites name=\"earlier\"/>",
    ),
    ("r.html", "<!DOCTYPE html><p>earlier"),
    ("badge.json", r#"{"earlier": "green"}"#),
    ("lines.jsonl", "{\"earlier\": 1}\n"),
    ("empty.jsonl", ""),
];

fn run(folder: &Path, line: &str) -> CommandOutput {
    run_to_end(
        program()
            .current_dir(folder)
            .args(shlex::split(line).unwrap()),
    )
}

fn folder_of_earlier_run() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in EARLIER {
        fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

/// Asserts that the files which the command line names are no longer those of the earlier run, and that all others are.
fn assert_only_named_files_are_gone(folder: &Path, line: &str) {
    for (name, text) in EARLIER {
        let is_left = fs::read_to_string(folder.join(name)).is_ok_and(|it| it == text);
        assert_eq!(is_left, !line.contains(name), "{name} after {line}");
    }
}

fn serve(options: &str) -> String {
    format!(
        "'{}' serve --port {{port}} {options}",
        env!("CARGO_BIN_EXE_lookback")
    )
}

#[test]
fn a_run_that_fails_early_leaves_no_earlier_output() {
    for line in [
        &format!("check --corpus absent {REPORTS} --badge badge.json --record lines.jsonl"),
        &format!("check --endpoint '' --no-such-option {REPORTS}"),
        &format!("check --badge . {REPORTS}"),
        &format!("explore --endpoint model --corpus absent {REPORTS}"),
        &format!("soak --expectations absent {REPORTS} --history=lines.jsonl"),
        &format!("bench --report absent {REPORTS}"),
        &format!("drill --table absent {REPORTS}"),
        "verify-export absent --against absent --repair lines.jsonl --json r.json",
        "verify-export absent --against absent --repair empty.jsonl",
        "history check absent --html r.html",
        "compare absent absent --html r.html",
        "rehearse --seeds none --save r.json -- true",
        "simulate --plan absent --json r.json --html r.html",
        "simulate merge absent --json r.json",
    ] {
        let folder = folder_of_earlier_run();
        let output = run(folder.path(), line);
        assert_eq!(output.status, Some(2), "{line}: {}", output.err);
        assert_only_named_files_are_gone(folder.path(), line);
    }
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
        assert!(
            fs::read_to_string(&file)
                .unwrap()
                .contains("lookback-report")
        );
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

#[test]
fn no_secret_is_printed_or_written_and_the_printed_command_works() {
    const SECRET: &str = "dummy-word";
    let folder = tempfile::tempdir().unwrap();
    // The service needs its secret, and prints it.
    let script = format!(
        "echo \"token $AUTH_TOKEN\" >&2; [ ${{#AUTH_TOKEN}} = {} ] && exec \"$@\"",
        SECRET.len()
    );
    let scripts = tempfile::tempdir().unwrap();
    let path = scripts.path().join("service");
    fs::write(&path, script).unwrap();
    let start = |command: &str| {
        format!(
            "--start-cmd \"AUTH_TOKEN={SECRET} sh {} {command}\"",
            path.display()
        )
    };
    let url = crate::closed_port::url().replace("//", &format!("//me:{SECRET}@"));
    let case = "check --case restore/answer-says-creating";
    for line in [
        format!("{case} {REPORTS} {}", start("false {port}")),
        format!("{case} {REPORTS} --endpoint ftp://me:{SECRET}@host"),
        format!("{case} {REPORTS} --endpoint {url}"),
        format!("check --explain restore/all-items --endpoint {url}"),
        format!(
            "soak --seconds 0.1 --clients 1 --history h.jsonl {REPORTS} {}",
            start(&serve(""))
        ),
        format!("{case} --record r.jsonl {REPORTS} {}", start(&serve(""))),
    ] {
        let output = run(folder.path(), &line);
        let files = fs::read_dir(folder.path()).unwrap();
        let files = files.map(|it| fs::read_to_string(it.unwrap().path()).unwrap());
        for text in files.chain([output.out, output.err]) {
            assert!(!text.contains(SECRET), "{line}: {text}");
        }
    }
    let report = fs::read_to_string(folder.path().join("r.json")).unwrap();
    let report: serde_json::Value = report.parse().unwrap();
    let repeat = report["cases"][0]["repeat"].as_str().unwrap();
    let mut shell = Command::new("sh");
    shell.current_dir(folder.path()).env_remove("CARGO");
    shell.env("AWS_EC2_METADATA_DISABLED", "true");
    let repeat = repeat.split_once(" check ").unwrap().1;
    let script = format!("AUTH_TOKEN={SECRET}; \"$0\" check {repeat}");
    let output = run_to_end(shell.args(["-c", &script, env!("CARGO_BIN_EXE_lookback")]));
    assert_eq!(output.status, Some(0), "{repeat}: {}", output.err);
}

/// Runs `line` with `--update-expectations` on a service whose start puts `changed` in the place of that file, as another run would
/// after this one has read it. Returns the file.
fn update_beside_another_run(line: &str, changed: &serde_json::Value) -> serde_json::Value {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("changed"), changed.to_string()).unwrap();
    let start = format!("cp changed known.json; exec {}", serve(""));
    let options = "--expectations known.json --update-expectations";
    let output = run(
        folder.path(),
        &format!("{line} {options} --start-cmd \"{start}\""),
    );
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
    assert!(
        file["ran"].to_string().contains("answer-says-creating"),
        "{file}"
    );
}

#[test]
fn an_update_of_causes_keeps_what_another_run_has_added() {
    let changed = json!({ "seed": 1, "causes": ["of the other run"] });
    let line = "soak --seconds 0.1 --clients 1 --profile steady --lacks pitr --seed 7";
    let file = update_beside_another_run(line, &changed);
    assert_eq!(
        file["causes"],
        json!(["of the other run", "pitr: not offered"])
    );

    let changed = json!({ "seed": 1, "recovery": { "of the other run": "data" }, "items": {} });
    let file = update_beside_another_run("explore --focus items --steps 1 --seed 7", &changed);
    assert_eq!(
        (&file["seed"], &file["recovery"]),
        (&json!(7), &changed["recovery"])
    );
}

#[test]
fn a_full_disk_leaves_the_old_content() {
    let page =
        "<!-- table:begin -->\n<!-- table:end -->\n<!-- bench:begin -->\n<!-- bench:end -->\n";
    for command in [
        "table --into",
        "bench --report ../docs/data/benchmarks.json --into",
    ] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("kept");
        fs::write(&path, page).unwrap();
        // A file size limit of zero simulates the full disk.
        let script = format!("trap '' XFSZ; ulimit -f 0; exec \"$0\" {command} \"$1\"");
        let mut shell = Command::new("/bin/sh");
        shell.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
        let output = run_to_end(
            shell
                .args(["-c", &script, env!("CARGO_BIN_EXE_lookback")])
                .arg(&path),
        );
        assert!(
            output.err.contains("too large"),
            "{command}: {}",
            output.err
        );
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
    let line = format!("{CHECK_ARGS} --junit /dev/stdout --json - --html /dev/stderr");
    let output = lookback(&Vec::from_iter(line.split(' ')));
    assert!(output.out.contains("<testsuites") && output.out.contains("lookback-report"));
    assert!(output.err.contains("<!DOCTYPE"));
}

#[test]
#[cfg(target_os = "linux")]
fn history_show_fails_on_a_full_disk_but_not_on_a_closed_pipe() {
    let show = |out: std::process::Stdio| {
        let history = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/compatibility/history.jsonl"
        );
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
