//! Runs the YugabyteDB profile against stubs that reject what YugabyteDB forbids. PostgreSQL carries the load; the stubs
//! restore no data, so only the order of the commands and the restore times are tested.

use lookback_checker::Contract;
use lookback_sql::Profile;

use crate::harness::{add_server_settings, plan, run_and_judge};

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
    plan.contract = Contract {
        skew_us: 20_000,
        ..Contract::yugabytedb()
    };
    let server = plan.profile.server.as_mut().unwrap();
    server.start.insert_str(
        0,
        &format!("tee stand-in > \"$LB_CLEANUP\" <<'END'{STUBS}END\n"),
    );
    server.stop.push_str("; [ ! -f scheduled ]");
    // `artefacts` holds the commands for each kind of backup, and `times` the number of its restores.
    plan.profile.artefacts = Profile::load("yugabyte").unwrap().artefacts;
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
