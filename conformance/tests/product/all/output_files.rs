//! Commands replace their output files atomically: a failed write leaves the user's file unchanged.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;

use crate::program::{lookback, run_to_end};

/// The arguments of a quick run of one test case.
const CHECK_ARGS: &str = "check --in-process --case restore/answer-says-creating";

#[test]
fn a_full_disk_leaves_the_old_content() {
    let page =
        "<!-- table:begin -->\n<!-- table:end -->\n<!-- bench:begin -->\n<!-- bench:end -->\n";
    for command in [
        &format!("{CHECK_ARGS} --json"),
        "table --into",
        "bench --report ../docs/data/benchmarks.json --into",
        "soak --seconds 0.1 --history",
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
    let args: Vec<&str> = CHECK_ARGS
        .split(' ')
        .chain(["--junit", "/dev/stdout"])
        .collect();
    assert!(lookback(&args).out.contains("<testsuites"));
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
