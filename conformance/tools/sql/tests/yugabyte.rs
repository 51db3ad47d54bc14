//! Runs the YugabyteDB profile against stub programs that print the documented output. It checks the arguments and the
//! parsing, and says nothing about YugabyteDB itself.
#![cfg(test)]
#![cfg(unix)]

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use lookback_sql::Profile;
use lookback_sql::command::{CommandOutput, Shell};
use lookback_sql::dry::commands;

const YB_ADMIN_STUB: &str = r#"
case "$3" in
  create_snapshot_schedule) printf '{\n  "schedule_id": "6eaaa4fb"\n}\n' ;;
  restore_snapshot_schedule) printf '{\n  "snapshot_id": "1",\n  "restoration_id": "a3fdc1c0"\n}\n' ;;
  create_database_snapshot) echo 'Started snapshot creation: 0d4b4935' ;;
  list_snapshots) printf 'Snapshot UUID \tState \t \tCreation Time\n0d4b4935 \tCOMPLETE \t2024-08-08 19:51:43.674480\n' ;;
  restore_snapshot) printf 'Started restoring snapshot: 0d4b4935\nRestoration id: a3fdc1c0\n' ;;
  list_snapshot_restorations) printf 'Restoration UUID State\na3fdc1c0 %s\n' "${RESTORATION:-RESTORED}" ;;
  list_snapshot_schedules) echo '"snapshot_time_utc": "2024-08-08T19:51:00.000000+0000"' ;;
esac"#;
const YSQLSH_STUB: &str = r#"case "$*" in *current_database*) echo shop ;; *epoch*) echo 1723146703674480 ;; esac"#;

fn write_stub(folder: &Path, name: &str, script: &str) {
    let path = folder.join(name);
    let text = format!("#!/bin/sh\necho \"{name} $*\" >> \"$LB_DIR/called\"\n{script}\n");
    std::fs::write(&path, text).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

#[tokio::test]
async fn commands_use_the_documented_arguments() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    write_stub(dir, "yb-admin", YB_ADMIN_STUB);
    write_stub(dir, "ysqlsh", YSQLSH_STUB);
    write_stub(dir, "ysql_dump", "");
    std::fs::create_dir(dir.join("OUT")).unwrap();
    let path = std::env::var("PATH").unwrap();
    let shell = Shell {
        folder: dir.to_owned(),
        path: format!("{}:{path}", dir.display()).into(),
        owner: None,
        variables: [
            ("LB_DIR", dir.to_str().unwrap()),
            ("LB_CLEANUP", "cleanup"),
            ("LB_OUT", "OUT"),
            ("LB_NAME", "lookback_1"),
            ("LB_URL", "postgresql://db:5433/shop"),
            ("LB_TIME_US", "1723146703674480"),
            ("YB_MASTERS", "m:7100"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .to_vec(),
    };
    let mut urls = Vec::new();
    for (step, script) in commands(&Profile::load("yugabyte").unwrap()) {
        let output = shell.run(&step, script, dir).await.unwrap();
        urls.extend(output.into_iter().flat_map(|CommandOutput { url, .. }| url.into_vec()));
    }
    assert_eq!(
        urls,
        [
            "postgresql://db:5433/shop?options=-c%20yb_read_time%3D1723146703674480",
            "postgresql://db:5433/shop?dbname=lookback_1",
            "postgresql://db:5433/shop?dbname=lookback_1",
            "postgresql://db:5433/shop",
            "postgresql://db:5433/shop",
        ]
    );
    let called = std::fs::read_to_string(dir.join("called")).unwrap();
    let called: Vec<&str> =
        called.lines().filter(|it| !it.contains("current_database") && !it.contains("clock_timestamp")).collect();
    assert_eq!(
        called,
        [
            "yb-admin --master_addresses m:7100 create_snapshot_schedule 1 60 ysql.shop",
            "yb-admin --master_addresses m:7100 list_snapshot_schedules 6eaaa4fb",
            "ysqlsh postgresql://db:5433/shop -qc CREATE DATABASE lookback_1 TEMPLATE \"shop\" AS OF 1723146703674480",
            "ysqlsh postgresql://db:5433/shop -qc DROP DATABASE IF EXISTS lookback_1",
            "ysql_dump -f OUT/dump postgresql://db:5433/shop",
            "ysqlsh postgresql://db:5433/shop -qc CREATE DATABASE lookback_1",
            "ysqlsh postgresql://db:5433/shop?dbname=lookback_1 -q -v ON_ERROR_STOP=1 -f OUT/dump",
            "ysqlsh postgresql://db:5433/shop -qc DROP DATABASE IF EXISTS lookback_1",
            "yb-admin --master_addresses m:7100 create_database_snapshot ysql.shop",
            "yb-admin --master_addresses m:7100 list_snapshots",
            "ysqlsh postgresql://db:5433/shop -qAtc SELECT (extract(epoch FROM timestamptz '2024-08-08 19:51:43.674480+00') * 1000000)::bigint",
            "yb-admin --master_addresses m:7100 restore_snapshot 0d4b4935",
            "yb-admin --master_addresses m:7100 list_snapshot_restorations a3fdc1c0",
            "yb-admin --master_addresses m:7100 delete_snapshot 0d4b4935",
            "yb-admin --master_addresses m:7100 restore_snapshot_schedule 6eaaa4fb 1723146703674480",
            "yb-admin --master_addresses m:7100 list_snapshot_restorations a3fdc1c0",
        ]
    );

    let failing = shell.with([("RESTORATION".to_owned(), "FAILED".to_owned())]);
    // The profile's last kind of backup is the in-place restore.
    let rewind = Profile::load("yugabyte").unwrap().artefacts.pop().unwrap();
    let error = failing.run("rewind", &rewind.restore, dir).await.unwrap_err();
    assert!(error.why.contains("a3fdc1c0 FAILED"), "{error}");
}
