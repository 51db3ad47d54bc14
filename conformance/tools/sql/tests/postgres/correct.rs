//! Correct backup procedures pass, with no `notes`: failures and skipped steps outside the recorded history.

use lookback_sql::Profile;

use crate::harness::{keep_only_kind, plan, run_and_judge};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn correct_restores_and_dumps_pass() {
    let mut runs = tokio::task::JoinSet::new();
    for seed in [1, 2, 3] {
        runs.spawn(async move {
            let mut plan = plan(seed, 2.0);
            // The number of restores of the first kind of backup.
            plan.profile.artefacts[0].times = 8;
            let (verdict, notes) = run_and_judge(&plan).await;
            assert!(notes == Default::default(), "seed {seed}: {notes:#?}");
            assert!(verdict.is_pass(), "seed {seed}: {verdict:#?}");
        });
    }
    while let Some(done) = runs.join_next().await {
        done.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn a_restore_does_not_hang_if_another_has_just_switched_the_segment() {
    let mut plan = plan(5, 0.5);
    let start = &mut plan.profile.server.as_mut().unwrap().start;
    *start = start.replace("segment=$(", "psql \"$LB_URL\" -qAtc 'SELECT pg_switch_wal()'\nsegment=$(");
    // The only restore follows the last write.
    keep_only_kind(&mut plan, "point-in-time-restore", 1);
    let (verdict, notes) = run_and_judge(&plan).await;
    assert!(notes == Default::default() && verdict.is_pass(), "{notes:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs pgBackRest and Barman: apt-get install postgresql pgbackrest barman"]
async fn pgbackrest_and_barman_restores_pass() {
    for name in ["pgbackrest", "barman"] {
        let mut plan = plan(4, 2.0);
        plan.profile = Profile::load(name).unwrap();
        // The number of restores of the first kind of backup.
        plan.profile.artefacts[0].times = 3;
        let (verdict, notes) = run_and_judge(&plan).await;
        assert!(notes == Default::default(), "{name}: {notes:#?}");
        assert!(verdict.is_pass(), "{name}: {verdict:#?}");
    }
}
