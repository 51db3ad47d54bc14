//! Runs the SDK and the in-process DynamoDB model inside a madsim simulation, on madsim's virtual clock.

use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::config::{AsyncSleep, Sleep};
use aws_smithy_async::time::TimeSource;
use lookback_rehearsal::{Choices, Clock, Fault, Rehearsal};
use madsim::runtime::{Handle, Runtime};
use madsim::time::{TimeHandle, sleep};

use crate::{notes, scenario};

#[derive(Debug)]
struct SimulatedTime;

impl TimeSource for SimulatedTime {
    fn now(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + TimeHandle::current().elapsed()
    }
}

impl AsyncSleep for SimulatedTime {
    fn sleep(&self, duration: Duration) -> Sleep {
        Sleep::new(sleep(duration))
    }
}

/// The model on madsim's clock, with the worst permitted (adversarial) behaviour for this seed.
fn rehearsal(seed: u64) -> Rehearsal {
    Rehearsal::setup()
        .clock(Clock::of(SimulatedTime, SimulatedTime))
        .choices(Choices::adversarial(seed))
        .recorded()
        .begin()
}

/// Runs a simulation on a new thread, which madsim requires for determinism.
fn simulate<T, F>(seed: u64, simulation: impl FnOnce() -> F + Send + 'static) -> T
where
    T: Send + 'static,
    F: Future<Output = T>,
{
    let run = move || Runtime::with_seed_and_config(seed, madsim::Config::default()).block_on(simulation());
    std::thread::spawn(run).join().unwrap()
}

#[test]
fn the_sdk_runs_inside_a_simulation() {
    let note = simulate(1, || async {
        let rehearsal = rehearsal(1);
        let client = rehearsal.client();
        notes::create(&client).await;
        assert!(notes::write(&client, "1", "simulated").await);
        notes::read(&client, "1").await
    });
    assert_eq!(note.as_deref(), Some("simulated"));
}

#[test]
fn the_service_clock_follows_simulated_time() {
    let elapsed_time = simulate(1, || async {
        let rehearsal = rehearsal(1);
        let started = rehearsal.now();
        sleep(Duration::from_secs(86_400)).await;
        rehearsal.now().duration_since(started).unwrap()
    });
    assert_eq!(elapsed_time.as_secs(), 86_400);
}

#[test]
fn waiters_wait_in_simulated_time() {
    simulate(2, || async {
        let rehearsal = rehearsal(2);
        let started = TimeHandle::current().elapsed();
        let client = rehearsal.client();
        let waiter = aws_sdk_dynamodb::client::Waiters::wait_until_table_exists(&client).table_name("never");
        assert!(waiter.wait(10 * notes::MINUTE).await.is_err());
        assert!(TimeHandle::current().elapsed() - started >= 9 * notes::MINUTE);
    });
}

/// Runs writers on three simulated nodes, kills one node and loses every fifth response. Returns the transcript.
fn run_clients(seed: u64) -> Vec<String> {
    simulate(seed, move || async move {
        let rehearsal = rehearsal(seed);
        notes::create(&rehearsal.client()).await;
        rehearsal.fail_when(|call| (call.number % 5 == 0).then_some(Fault::LoseAnswer));
        let attempted_writes = Arc::new(Mutex::new(0));
        let nodes: Vec<_> = (0..3).map(|_| Handle::current().create_node().build()).collect();
        for (number, node) in nodes.iter().enumerate() {
            let (rehearsal, attempted_writes) = (rehearsal.clone(), Arc::clone(&attempted_writes));
            node.spawn(async move {
                for round in 0..10 {
                    sleep(Duration::from_millis(madsim::rand::random::<u64>() % 1_000)).await;
                    notes::write(&rehearsal.client(), &format!("{number}-{round}"), "a").await;
                    *attempted_writes.lock().unwrap() += 1;
                }
            });
        }
        sleep(Duration::from_secs(2)).await;
        Handle::current().kill(nodes[0].id());
        sleep(notes::MINUTE).await;
        // The two surviving nodes make ten writes each.
        assert!(*attempted_writes.lock().unwrap() >= 20);
        rehearsal.transcript().iter().map(ToString::to_string).collect()
    })
}

#[test]
fn the_same_seed_gives_the_same_transcript() {
    assert_eq!(run_clients(7), run_clients(7));
    assert_ne!(run_clients(7), run_clients(8));
}

#[test]
fn the_runbook_works_inside_a_simulation() {
    let report = simulate(3, || async {
        let report = scenario::play(&rehearsal(3), 34).await;
        report.map_err(|error| error.to_string())
    });
    // Ten orders were placed on each of the 34 days between the corrupting deploy and the recovery.
    assert_eq!(report.unwrap().carried_over, 340);
}
