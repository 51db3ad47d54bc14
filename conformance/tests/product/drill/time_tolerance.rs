//! A restore may deviate from the requested time within the band, and no further.

use fastrand::Rng;
use futures::StreamExt;
use lookback_client::Request;
use lookback_drill::Report;
use lookback_drill::report::Status;
use lookback_reference::Choices;

use super::service::{HookAction, TestService, shift_time, write_request};

/// Two values for how long point-in-time recovery has been enabled. A drill checks a restore against incremental
/// exports, which span at least 900 s. After 100 s those exports must extend past the restore point; after 3,600 s they
/// can cover the time before it.
const RECOVERY_WINDOW_AGES_S: [f64; 2] = [100.0, 3_600.0];

/// How many of the 200 drills on a correct service have to pass. Exports do not show every version of a busy key.
const PASSED_MIN: u32 = 180;

/// Runs a drill on a service that restores `error_s` seconds away from the requested time. An update, a deletion and an
/// insertion happen halfway between the two times. `age_s` is how long point-in-time recovery has been enabled.
async fn drill_with_restore_time_error(error_s: f64, age_s: f64) -> Report {
    let service = TestService::new(Choices::exact(), age_s).await;
    let before = service.restore_point_now().await;
    service.advance_s(error_s.abs() / 2.0).await;
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        service.send(write_request(key, value)).await;
    }
    service.advance_s(error_s.abs() / 2.0).await;
    let origin = if error_s > 0.0 { before } else { service.restore_point_now().await };
    service.advance_s(400.0).await;
    service.set_hook(move |_, body| {
        shift_time(body, "RestoreDateTime", error_s);
        HookAction::Forward
    });
    service.drill(service.options(origin)).await
}

#[tokio::test]
async fn a_stale_restore_fails() {
    assert_eq!(drill_with_restore_time_error(-8.0, 3_600.0).await.verdict(), Status::Failed);
}

#[tokio::test]
#[ignore = "makes over 200 exports"]
async fn a_restore_passes_only_within_the_time_tolerance() {
    for age_s in RECOVERY_WINDOW_AGES_S {
        // `key_counts` is (keys that are wrong, keys that differ but are within the tolerance).
        for (error_s, verdict, key_counts) in [
            (-8.0, Status::Failed, (3, 0)),
            (8.0, Status::Failed, (3, 0)),
            (-0.9, Status::Passed, (0, 3)),
            (0.9, Status::Passed, (0, 3)),
        ] {
            let report = drill_with_restore_time_error(error_s, age_s).await;
            // With under 900 s of history, the incremental export starts within the tolerance. It shows only the last
            // write of each key, so it cannot rule out that a too-late value was also written within the tolerance.
            let expected =
                if error_s > 1.0 && age_s < 900.0 { (Status::Unproved, (0, 0)) } else { (verdict, key_counts) };
            let actual = report.data.as_ref().map(|data| (report.verdict(), (data.violations, data.within_band)));
            assert_eq!(actual, Some(expected), "{error_s} {age_s}\n{}", report.text());
        }
    }
}

/// A random write. `style` selects 0: unique values, 1: recurring values, 2: short-lived items, or 3: a mix.
pub fn random_write(rng: &mut Rng, style: u64) -> Request {
    let key = rng.u32(..8);
    match if style == 3 { rng.u64(..3) } else { style } {
        0 => write_request(&rng.u32(..200).to_string(), Some(rng.u32(..))),
        1 => write_request(&key.to_string(), Some(u32::from(rng.u8(..4) == 0))),
        _ => write_request(&format!("job-{key}"), (rng.u8(..4) == 0).then(|| rng.u32(..))),
    }
}

/// Runs two drills, of a backup and of a point in time, both taken amid random writes that continue during the drills.
/// The model shows the worst behaviour that the documentation allows. Asserts that neither drill fails.
async fn drill_under_writes(seed: u64) -> [Report; 2] {
    let (mut rng, style) = (Rng::with_seed(seed), seed % 4);
    let service = TestService::new(Choices::adversarial(seed), RECOVERY_WINDOW_AGES_S[rng.usize(..2)]).await;
    let pause_s = [0.3, 1.0, 5.0][rng.usize(..3)];
    let mut run_random_writes = async || {
        for _ in 0..(70.0 / pause_s) as u32 {
            service.send(random_write(&mut rng, style)).await;
            service.advance_s(rng.f64() * 2.0 * pause_s).await;
        }
    };
    run_random_writes().await;
    let (backup, instant) = (service.backup().await, service.restore_point_now().await);
    run_random_writes().await;
    service.advance_s(300.0).await;
    // The model restores and exports a named instant exactly, so the hook shifts the times within their tolerances.
    service.set_hook(move |_, body| {
        shift_time(body, "RestoreDateTime", rng.f64() * 2.0 - 1.0);
        shift_time(body, "ExportTime", rng.f64() * -60.0);
        if rng.u8(..8) == 0 { HookAction::ForwardAfter(random_write(&mut rng, style)) } else { HookAction::Forward }
    });
    let first = service.drill(service.options(backup)).await;
    service.advance_s(300.0).await;
    let reports = [first, service.drill(service.options(instant)).await];
    for report in &reports {
        assert!(
            // Statuses are ordered by severity: this accepts a pass or an inconclusive result.
            report.verdict() <= Status::Unproved,
            "seed {seed}:\n{}",
            report.text()
        );
    }
    assert!(service.is_clean().await, "seed {seed}");
    reports
}

#[tokio::test]
async fn worst_legal_behaviour_under_writes_does_not_fail_a_drill() {
    let [backup, _] = drill_under_writes(3).await;
    assert!(backup.data.unwrap().within_band > 0);
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn worst_legal_behaviour_fails_no_drill_in_a_hundred_seeds() {
    let (mut passed, mut within_band, mut undecided) = (0, 0, 0);
    let mut runs = futures::stream::iter(0..100).map(drill_under_writes).buffered(8).enumerate();
    while let Some((seed, reports)) = runs.next().await {
        println!("seed {seed}: {:?}", reports.each_ref().map(Report::verdict));
        for report in reports {
            passed += u32::from(report.verdict() == Status::Passed);
            let data = report.data.unwrap();
            within_band += data.within_band;
            undecided += data.undecided;
        }
    }
    println!(
        "{passed} of 200 drills passed, the others are unproved; {within_band} keys within the band, {undecided} undecided"
    );
    assert!(passed >= PASSED_MIN && within_band > 0);
}
