//! Runs the YugabyteDB profile against stubs that reject what YugabyteDB forbids. PostgreSQL carries the load; the
//! stubs restore no data, so only the order of the commands and the restore times are tested. Those of snapshots do
//! copy the rows.

use lookback_checker::Contract;
use lookback_sql::Profile;

use crate::harness::{add_server_settings, keep_only_kind, plan, run_and_judge};

/// Stubs of YugabyteDB's command-line tools, as shell functions that keep their state in `$LB_DIR`.
const STUBS: &str = r#"
YB_MASTERS=stand-in
now() { psql "$LB_URL" -Atc 'SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint'; }
reject() { echo "$*" >&2; exit 1; }
restorable() {
  [ -s snapshot ] && [ "$1" -gt "$(cat snapshot)" ] || reject "before the first snapshot"
  [ "$1" -lt "$(now)" ] || reject "in the future"
  while read -r from to; do
    [ "$1" -lt "$from" ] || [ "$1" -gt "$to" ] || reject "within a rewound interval"
  done < rewound
}
yb_admin() {
  case "$3" in
    create_snapshot_schedule) touch scheduled rewound; now > ddl; echo '"schedule_id": "s"' ;;
    list_snapshot_schedules) if [ -f listed ]; then now > snapshot; echo '"snapshot_time": "t"'; else touch listed; fi ;;
    restore_snapshot_schedule) restorable "$5"; sleep 0.2; echo "$5 $(now)" >> rewound; echo '"restoration_id": "r"' ;;
    list_snapshot_restorations) echo '"state": "RESTORED"' ;;
    delete_snapshot_schedule) [ "$4" = s ] && rm scheduled ;;
  esac
}
ysqlsh() {
  all="$*"
  case "$all" in
    *yb_read_time*) restorable "$LB_TIME_US"; [ "$LB_TIME_US" -gt "$(cat ddl)" ] || reject "before the last DDL" ;;
    *'AS OF'*) restorable "${all##* }"; sleep 0.2; now > ddl ;;
    *DATABASE*) now > ddl ;;
  esac
}
ysql_dump() { :; }
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn restore_times_avoid_those_that_yugabytedb_forbids() {
    let mut plan = plan(1, 0.5);
    add_server_settings(&mut plan, "fsync = off");
    plan.clients = 1;
    plan.contract = Contract { skew_us: 20_000, ..Contract::yugabytedb() };
    let server = plan.profile.server.as_mut().unwrap();
    server.start.insert_str(0, &format!("tee stand-in > \"$LB_CLEANUP\" <<'END'{STUBS}END\n"));
    server.stop.push_str("; [ ! -f scheduled ]");
    plan.profile.artefacts = Profile::load("yugabyte").unwrap().artefacts;
    plan.profile.artefacts.retain(|it| it.kind != "snapshot-restore");
    for backup in &mut plan.profile.artefacts {
        backup.times = (backup.times / 4).max(2);
        backup.restore = format!(
            r#"({}) > address; ysqlsh "$(cat address)"; echo "{{\"url\": [\"$LB_URL\", \"$LB_URL_2\"]}}""#,
            backup.restore
        );
        let optional = [&mut backup.prepare, &mut backup.take, &mut backup.drop];
        for script in optional.into_iter().flatten().chain([&mut backup.restore]) {
            *script = format!(". ./stand-in\n{}", script.replace("yb-admin", "yb_admin"));
        }
    }
    let (_, failures) = run_and_judge(&plan).await;
    assert_eq!(failures, Default::default());
}

/// Stubs whose snapshot is a copy of the tables in a schema. With `RESTORES=no`, a restore only says that it is done.
const SNAPSHOT_STUBS: &str = r#"
YB_MASTERS=stand-in
ysqlsh() { psql "$@"; }
yb_admin() {
  case "$3" in
    create_database_snapshot)
      until TZ=UTC PGTZ=UTC psql "$LB_URL" -qAt -c "SET lock_timeout = 200; LOCK lookback_a, lookback_b IN SHARE MODE;
        CREATE SCHEMA s; CREATE TABLE s.a AS TABLE lookback_a; CREATE TABLE s.b AS TABLE lookback_b;
        SELECT 's COMPLETE ' || clock_timestamp()::timestamp" > "$LB_OUT/listed"; do :; done
      echo 'Started snapshot creation: s' ;;
    list_snapshots) cat "$LB_OUT/listed" ;;
    restore_snapshot)
      [ "$RESTORES" = no ] || psql "$LB_URL" -qc 'DELETE FROM lookback_a; DELETE FROM lookback_b;
        INSERT INTO lookback_a TABLE s.a; INSERT INTO lookback_b TABLE s.b'
      echo 'Restoration id: r' ;;
    list_snapshot_restorations) echo '"state": "RESTORED"' ;;
    delete_snapshot) psql "$LB_URL" -qc 'DROP SCHEMA s CASCADE' ;;
  esac
}
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn a_snapshot_is_taken_under_load_so_a_restore_that_does_nothing_is_caught() {
    for restores in ["yes", "no"] {
        let mut plan = plan(1, 0.5);
        add_server_settings(&mut plan, "fsync = off");
        (plan.clients, plan.contract) = (2, Contract::yugabytedb());
        let start = &mut plan.profile.server.as_mut().unwrap().start;
        start.push_str(r#"echo "{\"url\": \"postgresql:///postgres?$at\"}""#);
        plan.profile.artefacts = Profile::load("yugabyte").unwrap().artefacts;
        let snapshot = keep_only_kind(&mut plan, "snapshot-restore", 2);
        snapshot.prepare = None;
        let optional = [&mut snapshot.take, &mut snapshot.drop];
        for script in optional.into_iter().flatten().chain([&mut snapshot.restore]) {
            *script = format!("RESTORES={restores}{SNAPSHOT_STUBS}{}", script.replace("yb-admin", "yb_admin"));
        }
        let (verdict, notes) = run_and_judge(&plan).await;
        assert_eq!(notes, Default::default());
        assert_eq!(
            (verdict.is_pass(), verdict.violations.is_empty()),
            (restores == "yes", restores == "yes"),
            "{verdict:#?}"
        );
    }
}
