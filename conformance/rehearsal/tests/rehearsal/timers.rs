//! The virtual clock of a `Rehearsal`, the in-process DynamoDB model, with several sleeping tasks.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::join_all;
use lookback_rehearsal::Rehearsal;

fn seconds_since(rehearsal: &Rehearsal, started: std::time::SystemTime) -> u64 {
    rehearsal.now().duration_since(started).unwrap().as_secs()
}

#[tokio::test]
async fn tasks_wake_in_deadline_order() {
    let rehearsal = Rehearsal::new();
    let started = rehearsal.now();
    let order = Arc::new(Mutex::new(Vec::new()));
    let sleepers = [30, 10, 20].map(|seconds| {
        let (rehearsal, order) = (rehearsal.clone(), Arc::clone(&order));
        async move {
            rehearsal.sleep(Duration::from_secs(seconds)).await;
            order.lock().unwrap().push((seconds, seconds_since(&rehearsal, started)));
        }
    });
    join_all(sleepers).await;
    assert_eq!(*order.lock().unwrap(), [(10, 10), (20, 20), (30, 30)]);
}

#[tokio::test]
async fn spawned_tasks_share_the_clock() {
    let rehearsal = Rehearsal::new();
    let started = rehearsal.now();
    let tasks = [3_600, 60].map(|seconds| {
        let rehearsal = rehearsal.clone();
        tokio::spawn(async move {
            rehearsal.sleep(Duration::from_secs(seconds)).await;
            seconds_since(&rehearsal, started)
        })
    });
    let woke_after_s: Vec<u64> = join_all(tasks).await.into_iter().map(Result::unwrap).collect();
    assert_eq!(woke_after_s, [3_600, 60]);
}

#[tokio::test]
async fn the_clock_does_not_jump_while_a_task_is_busy() {
    let rehearsal = Rehearsal::new();
    let client = rehearsal.client();
    let started = rehearsal.now();
    let working = async {
        for _ in 0..200 {
            client.list_tables().send().await.unwrap();
            tokio::task::yield_now().await;
        }
        seconds_since(&rehearsal, started)
    };
    let (_, worked_s) = tokio::join!(rehearsal.sleep(Duration::from_secs(3_600)), working);
    assert_eq!(worked_s, 0, "200 calls of 1 ms each take less than a second");
    assert_eq!(seconds_since(&rehearsal, started), 3_600);
}

#[tokio::test]
async fn a_cancelled_sleep_does_not_block_others() {
    let rehearsal = Rehearsal::new();
    let started = rehearsal.now();
    tokio::select! {
        () = rehearsal.sleep(Duration::from_secs(60)) => {}
        () = rehearsal.sleep(Duration::from_secs(3_600)) => panic!("the longer sleep ended first"),
    }
    rehearsal.sleep(Duration::from_secs(60)).await;
    assert_eq!(seconds_since(&rehearsal, started), 120);
}

#[tokio::test]
async fn advancing_wakes_sleepers() {
    let rehearsal = Rehearsal::new();
    let started = rehearsal.now();
    let sleeper = rehearsal.clone();
    let sleeping = tokio::spawn(async move {
        sleeper.sleep(Duration::from_secs(10)).await;
        seconds_since(&sleeper, started)
    });
    tokio::task::yield_now().await;
    rehearsal.advance(Duration::from_secs(86_400));
    assert_eq!(sleeping.await.unwrap(), 86_400);
}

#[tokio::test]
async fn the_clock_saturates_at_the_end_of_the_year_9998() {
    let rehearsal = Rehearsal::new();
    rehearsal.advance(Duration::MAX);
    let end = rehearsal.now();
    rehearsal.advance(Duration::from_secs(1));
    assert_eq!(rehearsal.now(), end);
    assert!(rehearsal.client().list_tables().send().await.is_ok());
}
