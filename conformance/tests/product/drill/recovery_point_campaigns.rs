//! Drills of recovery points under writes, and drills elsewhere that are killed at any call.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use fastrand::Rng;
use futures::StreamExt;
use lookback_client::Caller;
use lookback_drill::report::Status;
use lookback_drill::sweep::Sweep;
use lookback_drill::{Drill, Options, Origin, Report};
use lookback_reference::{ChoiceKind, Choices};
use serde_json::json;
use tokio::sync::Notify;

use super::elsewhere::{ORDERS, at, drill, plan};
use super::resume::Mortal;
use super::service::{HookAction, TestService, shift_time};
use super::time_tolerance::random_write;

/// Drills a point whose table is written from before the request of its job until after the end. Asserts that the drill
/// does not fail.
async fn drill_under_writes(seed: u64) -> Report {
    let (mut rng, style) = (Rng::with_seed(seed), seed % 4);
    let place = [Caller::Own, Caller::OtherAccount, Caller::OtherRegion][rng.usize(..3)];
    let service = TestService::new(Choices::adversarial(seed), [100.0, 3_600.0][rng.usize(..2)]).await;
    let pause_s = [1.0, 5.0, 30.0][rng.usize(..3)];
    let mut write_for = async |duration_s: f64, pause_s: f64| {
        for _ in 0..(duration_s / pause_s) as u32 {
            service.send(random_write(&mut rng, style)).await;
            service.advance_s(rng.f64() * 2.0 * pause_s).await;
        }
    };
    write_for(70.0, pause_s).await;
    let started = service.start_backup_job().await;
    write_for(70.0, pause_s).await;
    while service.call_backup(Caller::Own, "DescribeBackupJob", started.clone()).await["State"] != "COMPLETED" {
        write_for(600.0, 10.0 * pause_s).await;
    }
    write_for(70.0, pause_s).await;
    let options = service.drill_of_point(&started, place).await;
    // The model exports a named instant exactly, so the hook shifts the time within its tolerance.
    service.set_hook(move |_, body| {
        shift_time(body, "ExportTime", rng.f64() * -60.0);
        HookAction::Forward
    });
    let report = drill(service.target(), place, options).await;
    assert!(report.verdict() <= Status::Unproved, "seed {seed}:\n{}", report.text());
    assert!(service.is_clean_everywhere().await, "seed {seed}");
    report
}

#[tokio::test]
async fn worst_legal_behaviour_under_writes_does_not_fail_the_drill_of_a_point() {
    assert!(drill_under_writes(4).await.data.unwrap().within_band > 0);
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn worst_legal_behaviour_fails_no_drill_of_a_point_in_a_hundred_seeds() {
    let runs = futures::stream::iter(0..100).map(drill_under_writes).buffered(4);
    let reports: Vec<Report> = runs.collect().await;
    let passed = reports.iter().filter(|it| it.verdict() == Status::Passed).count();
    let within_band: u64 = reports.iter().map(|it| it.data.as_ref().unwrap().within_band).sum();
    println!("{passed} of 100 drills passed, the others are unproved; {within_band} keys within the band");
    assert!(passed >= 90 && within_band > 0);
}

/// What is drilled, and where its copy is.
#[derive(Clone, Copy, Debug)]
enum Subject {
    Point(Caller),
    InstantInOtherRegion,
}

/// Kills a drill at this call, and then resumes it or runs the sweeps that it has printed. Returns whether it came that
/// far.
async fn kill(subject: Subject, is_resumed: bool, last_call: u64, is_delivered: bool) -> bool {
    // A job is pending for minutes, so that its table does not exist yet after most kills.
    let choices = Choices { applies_to: [ChoiceKind::JobTime].into_iter().collect(), ..Choices::typical() };
    let (service, folder) = (TestService::new(choices, 3_600.0).await, tempfile::tempdir().unwrap());
    let (place, options) = match subject {
        Subject::Point(place) => (place, service.drill_of_point(&service.start_backup_job().await, place).await),
        Subject::InstantInOtherRegion => (Caller::OtherRegion, service.options(Origin::Latest)),
    };
    let options = Options {
        resume: is_resumed.then(|| folder.path().join("state")),
        heartbeat_period: Duration::from_secs(600),
        ..options
    };
    let (mortal, name) = (Mortal::new(service.target(), last_call, is_delivered), OnceLock::new());
    let first = async {
        let planned = plan(Arc::clone(&mortal) as _, place, options.clone()).await.unwrap();
        name.set(planned.name().to_owned()).unwrap();
        let drill = Drill::new(planned);
        let mut report = drill.run(std::future::pending()).await;
        drill.clean_up(&mut report).await;
    };
    let is_killed = mortal.run(first).await.is_none();
    let context = format!("{subject:?}, resumed: {is_resumed}, call {last_call}, delivered: {is_delivered}");
    if is_killed && is_resumed {
        let report = drill(service.target(), place, options).await;
        assert_eq!(report.verdict(), Status::Passed, "{context}:\n{}", report.text());
    } else if let Some(name) = name.get().filter(|_| is_killed) {
        for (place, bucket) in [(place, None), (Caller::Own, options.bucket)] {
            let mut sweep = Sweep { watch: Duration::ZERO, bucket, ..Sweep::default() };
            sweep.filter.prefix.clone_from(name);
            sweep.run(at(place, &service.target()), &mut Default::default(), &|_| {}).await.unwrap();
        }
    }
    assert!(service.is_clean_everywhere().await, "{context}");
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "{context}");
    // The drill of a point has not deleted that point.
    if let Subject::Point(place) = subject {
        let listed = service.call_backup(place, "ListRecoveryPointsByResource", json!({ "ResourceArn": ORDERS }));
        assert_eq!(listed.await["RecoveryPoints"].as_array().unwrap().len(), 1, "{context}");
    }
    is_killed
}

/// Kills at calls that are up to `gap_max` apart, until a drill ends before its kill.
async fn kill_at_calls(subjects: &[Subject], gap_max: u64) {
    let mut rng = Rng::with_seed(7);
    for (subject, is_resumed) in subjects.iter().flat_map(|it| [(*it, true), (*it, false)]) {
        let mut call = 0;
        while kill(subject, is_resumed, call, rng.bool()).await {
            call += rng.u64(1..=gap_max);
        }
        println!("{subject:?}, resumed: {is_resumed}; killed up to call {call}");
        assert!(call > 0);
    }
}

#[tokio::test]
async fn a_killed_drill_leaves_nothing_in_either_account() {
    kill_at_calls(&[Subject::Point(Caller::OtherAccount)], 80).await;
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn a_drill_elsewhere_that_is_killed_at_each_call_leaves_nothing() {
    let subjects = [Subject::Point(Caller::OtherAccount), Subject::Point(Caller::Own), Subject::InstantInOtherRegion];
    kill_at_calls(&subjects, 1).await;
}

#[tokio::test]
async fn a_drill_that_is_interrupted_while_its_job_is_pending_waits_for_the_table_and_deletes_it() {
    // The first interrupt comes before the drill knows the id of its job.
    for last_operation in ["StartRestoreJob", "DescribeRestoreJob"] {
        let (service, place) = (TestService::new(Choices::typical(), 3_600.0).await, Caller::OtherAccount);
        let options = service.drill_of_point(&service.start_backup_job().await, place).await;
        let called = Arc::new(Notify::new());
        let signal = called.clone();
        service.set_hook(move |operation, _| {
            if operation == last_operation {
                signal.notify_one();
            }
            HookAction::Forward
        });
        let drill = Drill::new(plan(service.target(), place, Options { bucket: None, ..options }).await.unwrap());
        let mut report = drill.run(called.notified()).await;
        drill.clean_up(&mut report).await;
        assert_eq!((report.verdict(), report.left.len()), (Status::Error, 0));
        assert!(service.is_clean_everywhere().await, "{last_operation}");
        let jobs = service.call_backup(place, "ListRestoreJobs", json!({})).await;
        assert_eq!(jobs["RestoreJobs"][0]["Status"], "COMPLETED");
    }
}

#[tokio::test]
async fn a_lost_response_starts_no_second_job() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = service.drill_of_point(&service.start_backup_job().await, Caller::Own).await;
    let mut is_first = true;
    service.set_hook(move |operation, _| match operation == "StartRestoreJob" && std::mem::take(&mut is_first) {
        true => HookAction::LoseResponse,
        false => HookAction::Forward,
    });
    assert_eq!(service.drill(options).await.verdict(), Status::Passed);
    let jobs = service.call_backup(Caller::Own, "ListRestoreJobs", json!({})).await;
    assert_eq!(jobs["RestoreJobs"].as_array().unwrap().len(), 1);
}
