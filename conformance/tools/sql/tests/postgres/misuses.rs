//! Misuses of PostgreSQL whose restores start normally but hold wrong data. Each is the built-in profile with one
//! change.
//!
//! Each kind of backup (`artefacts`) has shell scripts: `prepare` runs once, `take` creates a backup, `restore`
//! restores it, and `drop` removes the restored copy.

use lookback_checker::contract::{Grade, Joint, Scope};
use lookback_checker::verdict::Rule;
use lookback_sql::Plan;

use crate::harness::{add_server_settings, keep_only_kind, plan, run_and_judge};

/// Waits until the WAL stops growing.
const UNTIL_IDLE: &str = r#"
position() { psql "$LB_URL" -qAtc 'SELECT pg_current_wal_insert_lsn()'; }
before=
until [ "$before" = "$(position)" ]; do before=$(position); sleep 0.3; done
"#;
/// Serialises the rest of the script across restores.
const ONE_AT_A_TIME: &str = r#"
until mkdir "$LB_DIR/busy" 2>/dev/null; do sleep 0.05; done
trap 'rmdir "$LB_DIR/busy"' EXIT
"#;

/// Replaces a part of a script, which must exist.
fn edit(script: &mut String, from: &str, to: &str) {
    assert!(script.contains(from), "{from:?} is not in {script}");
    *script = script.replace(from, to);
}

fn start_script(plan: &mut Plan) -> &mut String {
    &mut plan.profile.server.as_mut().unwrap().start
}

/// A plan without fsync. None of these misuses depends on a power failure.
fn plan_without_fsync(seed: u64, seconds: f64) -> Plan {
    let mut plan = plan(seed, seconds);
    add_server_settings(&mut plan, "fsync = off");
    plan
}

/// Attempts per misuse, because the writes that overlap a restore vary, especially on a loaded machine.
const RUNS_MAX: u64 = 3;

/// Expects a violation of this rule that names the profile's kind of backup. `evidence` says whether the violated
/// guarantee is documented or only inferred.
async fn assert_caught(mut plan: Plan, rule: Rule, evidence: Grade) {
    let kind = plan.profile.artefacts[0].kind.replace('-', " ");
    for run in 1..=RUNS_MAX {
        let (verdict, notes) = run_and_judge(&plan).await;
        let caught = verdict
            .violations
            .iter()
            .find(|it| it.rule == rule && it.grade == evidence && it.witness.summary.contains(&kind));
        if let Some(caught) = caught {
            println!("{}: {}", rule.name(), caught.witness.summary);
            for fact in &caught.witness.facts {
                println!("    {}", fact.words);
            }
            return;
        }
        println!("not caught in run {run}: {notes:#?} {verdict:#?}");
        plan.seed += 100;
        // On a busy machine the load may have ended before the backup began.
        plan.seconds *= 2.0;
    }
    panic!("not caught in {RUNS_MAX} runs");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m01_sequential_table_copies_are_not_a_snapshot() {
    let mut plan = plan_without_fsync(1, 2.0);
    let export = keep_only_kind(&mut plan, "export", 3);
    export.take = Some(
        r#"
for table in a b; do psql "$LB_URL" -qc "\copy lookback_$table to '$LB_OUT/$table'"; sleep 0.2; done
pg_dump -Fc -f "$LB_OUT/2" "$LB_URL_2"
pg_dump -s -Fc -f "$LB_OUT/1" "$LB_URL"
"#
        .to_owned(),
    );
    export.restore = export.restore.replace(
        "at=",
        r#"for table in a b; do
  psql -h "$LB_DIR" -U lookback "${LB_NAME}_1" -qc "\copy lookback_$table from '$LB_OUT/$table'"
done
at="#,
    );
    assert_caught(plan, Rule::CommonCut, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m02_pg_dumpall_is_not_consistent_across_databases() {
    let mut plan = plan_without_fsync(2, 4.0);
    let guarantees = plan.contract.artefacts.get_mut("export").unwrap();
    // Wrongly claims that one snapshot covers all databases.
    guarantees.tied = Scope::Cluster;
    let export = keep_only_kind(&mut plan, "export", 2);
    export.prepare = Some(r#"psql "$LB_URL" -qc "CREATE TABLE large ()""#.to_owned());
    // A table lock delays the first database's dump after its snapshot, as a large table would.
    export.take = Some(
        r#"
psql "$LB_URL" -qc "BEGIN; LOCK TABLE large; SELECT pg_sleep(1.2); COMMIT" >/dev/null &
sleep 0.2
pg_dumpall -h "$LB_DIR" -U lookback -f "$LB_OUT/all"
wait
"#
        .to_owned(),
    );
    export.restore = r#"
initdb -D "$LB_OUT/data" -U lookback -A trust -N
pg_ctl start -w -D "$LB_OUT/data" -l "$LB_OUT/log" -o "-c listen_addresses= -c fsync=off -k '$LB_OUT'"
psql -h "$LB_OUT" -U lookback postgres -qf "$LB_OUT/all"
at="host=$LB_OUT&user=lookback"
echo "{\"url\": [\"postgresql:///postgres?$at\", \"postgresql:///second?$at\"]}"
"#
    .to_owned();
    export.drop = Some(r#"pg_ctl stop -m immediate -D "$LB_OUT/data""#.to_owned());
    assert_caught(plan, Rule::CommonCut, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m03_target_time_truncated_to_seconds_loses_acknowledged_writes() {
    let mut plan = plan_without_fsync(3, 3.0);
    let restore = keep_only_kind(&mut plan, "point-in-time-restore", 3);
    edit(&mut restore.restore, "$LB_TIME", r#"$(echo "$LB_TIME" | cut -c1-19)+00"#);
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m04_a_base_backup_without_its_log_and_label_is_torn() {
    let mut plan = plan_without_fsync(4, 3.0);
    // Pages go to disk all the time, as in a database that is larger than its memory.
    add_server_settings(&mut plan, "shared_buffers = 128kB");
    plan.profile.needs.push("pg_resetwal".to_owned());
    let backup = keep_only_kind(&mut plan, "restore-point", 2);
    backup.prepare = None;
    // The backup spans several checkpoints.
    backup.take = Some(
        r#"
while [ ! -f "$LB_OUT/done" ]; do psql "$LB_URL" -qc CHECKPOINT; done &
pg_basebackup -d "$LB_URL" -D "$LB_OUT/data" -c fast -X none -r 20M
touch "$LB_OUT/done"
wait
"#
        .to_owned(),
    );
    backup.restore = r#"
rm "$LB_OUT/data/backup_label"
pg_resetwal -f "$LB_OUT/data"
pg_ctl start -w -D "$LB_OUT/data" -l "$LB_OUT/log" -o "$LB_ISOLATE"
at="host=$LB_OUT&user=lookback"
echo "{\"url\": [\"postgresql:///postgres?$at\", \"postgresql:///second?$at\"]}"
"#
    .to_owned();
    assert_caught(plan, Rule::CommonCut, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m05_base_backup_newer_than_the_target_holds_later_writes() {
    let mut plan = plan_without_fsync(5, 2.0);
    let restore = keep_only_kind(&mut plan, "point-in-time-restore", 2);
    restore.prepare = None;
    let late_base_backup = r#"rm -rf "$LB_DIR/base"; pg_basebackup -d "$LB_URL" -D "$LB_DIR/base" -c fast"#;
    restore.restore = [ONE_AT_A_TIME, UNTIL_IDLE, late_base_backup, "\n", &restore.restore].concat();
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m06_a_hole_in_the_archive_ends_recovery_without_an_error() {
    let mut plan = plan_without_fsync(6, 3.0);
    add_server_settings(&mut plan, "archive_timeout = 1");
    let restore = keep_only_kind(&mut plan, "restore-point", 1);
    // Deletes the second WAL segment after the one in which the base backup began.
    edit(
        &mut restore.restore,
        "sh -eu",
        r#"cd "$LB_DIR/archive"
first=$(ls *.backup | head -n 1 | cut -d. -f1)
rm "$(ls | grep -v '[.]' | sed "1,/$first/d" | sed -n 2p)"
sh -eu"#,
    );
    edit(&mut restore.restore, "recovery_target_name = '$LB_NAME'", "");
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m07_test_restore_that_archives_puts_the_next_on_the_wrong_timeline() {
    let mut plan = plan_without_fsync(7, 2.0);
    // The restored copy is written to, and archives into its source's archive.
    edit(start_script(&mut plan), "$LB_ISOLATE", "$LB_ISOLATE -c archive_mode=on");
    // Falsely declares the copy isolated with a marker file. Otherwise the run would stop at the first copy.
    edit(start_script(&mut plan), "touch ", r#"touch "$LB_OUT/isolated" "#);
    edit(
        start_script(&mut plan),
        "at=\"host=$LB_OUT&user=lookback\"\n",
        r#"at="host=$LB_OUT&user=lookback"
until [ "$(psql "postgresql:///postgres?$at" -qAtc 'SELECT pg_is_in_recovery()')" = f ]; do
  # A copy that follows the wrong timeline can also die, and then this restore fails.
  [ -f "$LB_OUT/data/postmaster.pid" ] || exit 1
  sleep 0.05
done
segment=$(psql "postgresql:///postgres?$at" -qAt -c 'CREATE TABLE tried ()' -c 'SELECT pg_walfile_name(pg_switch_wal() - 1)')
until [ -f "$LB_DIR/archive/$segment" ]; do sleep 0.02; done
"#,
    );
    let restore = keep_only_kind(&mut plan, "point-in-time-restore", 3);
    restore.restore = [UNTIL_IDLE, ONE_AT_A_TIME, &restore.restore].concat();
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m08_the_largest_transaction_number_is_not_the_last_commit() {
    let mut plan = plan_without_fsync(8, 1.0);
    let restore = keep_only_kind(&mut plan, "restore-point", 1);
    restore.take = Some(
        r#"psql "$LB_URL" -qAtc 'SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint - 1' > "$LB_OUT/xid""#
            .to_owned(),
    );
    edit(&mut restore.restore, "recovery_target_name = '$LB_NAME'", r#"recovery_target_xid = '$(cat "$LB_OUT/xid")'"#);
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m09_asynchronous_commits_are_lost_in_a_crash() {
    let mut plan = plan_without_fsync(9, 2.0);
    add_server_settings(&mut plan, "synchronous_commit = off\nwal_writer_delay = 10s");
    let crash = keep_only_kind(&mut plan, "restore-point", 2);
    crash.kind = "crash-recovery".to_owned();
    crash.prepare = None;
    crash.take = Some(
        r#"pg_ctl stop -m immediate -D "$LB_DIR/data"; pg_ctl start -w -D "$LB_DIR/data" -l "$LB_DIR/log""#.to_owned(),
    );
    crash.restore = r#"echo "{\"url\": [\"$LB_URL\", \"$LB_URL_2\"]}""#.to_owned();
    crash.drop = None;
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m10_recovery_to_a_time_is_ahead_of_what_readers_saw() {
    let mut plan = plan(10, 3.0);
    // A commit becomes visible 100 ms after its timestamp, as if it waited for a slow disk or a synchronous replica.
    add_server_settings(&mut plan, "commit_delay = 100000\ncommit_siblings = 1");
    keep_only_kind(&mut plan, "point-in-time-restore", 8);
    let guarantees = plan.contract.artefacts.get_mut("point-in-time-restore").unwrap();
    // Also requires the restore to agree with what readers saw, a guarantee that is inferred and not documented.
    guarantees.joint = Joint::Inference;
    assert_caught(plan, Rule::ItemOrder, Grade::Inference).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn m11_a_restore_without_a_target_holds_later_writes() {
    let mut plan = plan_without_fsync(11, 2.0);
    let restore = keep_only_kind(&mut plan, "point-in-time-restore", 3);
    edit(&mut restore.restore, "recovery_target_time = '$LB_TIME'", "");
    assert_caught(plan, Rule::ItemOrder, Grade::Documented).await;
}
