//! Time in a `Rehearsal`, the in-process DynamoDB model: tokio's clock, the start time and call timestamps.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use lookback_rehearsal::{Choices, Clock, Rehearsal};

use crate::notes;

fn rehearsal_on_tokio_clock() -> Rehearsal {
    Rehearsal::setup().clock(Clock::tokio()).choices(Choices::typical()).begin()
}

#[tokio::test(start_paused = true)]
async fn tokios_paused_clock_is_shared_with_the_program() {
    let rehearsal = rehearsal_on_tokio_clock();
    let started = rehearsal.now();
    tokio::time::sleep(Duration::from_secs(86_400)).await;
    assert_eq!(rehearsal.now().duration_since(started).unwrap().as_secs(), 86_400);
}

#[tokio::test(start_paused = true)]
async fn waiters_wait_on_tokios_paused_clock() {
    let rehearsal = rehearsal_on_tokio_clock();
    let started = tokio::time::Instant::now();
    notes::create(&rehearsal.client()).await;
    assert!(started.elapsed() >= Duration::from_secs(3), "{:?}", started.elapsed());
}

#[tokio::test(start_paused = true)]
async fn advancing_moves_the_service_ahead_of_the_programs_clock() {
    let rehearsal = rehearsal_on_tokio_clock();
    let (started, tokio_started) = (rehearsal.now(), tokio::time::Instant::now());
    rehearsal.advance(Duration::from_secs(60));
    assert_eq!(rehearsal.now().duration_since(started).unwrap().as_secs(), 60);
    assert_eq!(tokio_started.elapsed(), Duration::ZERO);
}

#[tokio::test]
async fn the_start_time_is_configurable() {
    assert_eq!(Rehearsal::new().now(), UNIX_EPOCH + Duration::from_secs(1_767_225_600));
    let start = UNIX_EPOCH + Duration::from_secs(86_400 * 365);
    assert_eq!(Rehearsal::setup().starting_at(start).begin().now(), start);
    let before_epoch = UNIX_EPOCH - Duration::from_secs(1);
    assert_eq!(Rehearsal::setup().starting_at(before_epoch).begin().now(), SystemTime::UNIX_EPOCH);
}

#[tokio::test]
async fn consecutive_calls_are_one_millisecond_apart() {
    let rehearsal = Rehearsal::setup().recorded().begin();
    for _ in 0..3 {
        rehearsal.client().list_tables().send().await.unwrap();
    }
    let timestamps: Vec<SystemTime> = rehearsal.transcript().iter().map(|exchange| exchange.at).collect();
    assert!(timestamps.windows(2).all(|pair| pair[1] - Duration::from_millis(1) == pair[0]), "{timestamps:?}");
}
