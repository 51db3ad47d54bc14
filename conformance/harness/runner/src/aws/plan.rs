//! Estimates the cost of a planned run by running it on the reference model. Nothing here contacts a service.

use std::sync::Arc;
use std::time::Duration;

use lookback_account::cost::Estimate;
use lookback_case_format::case::Case;
use lookback_client::{Request, Target};
use lookback_findings::margins::LAG_WAIT_S;
use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings};
use lookback_traffic::{Pause, Profile, Step, Traffic};

use crate::run::{Options, Shared, TargetLost, UnsupportedCapabilities, judge_case};

/// How many steps of one client are sampled to extrapolate the whole workload.
const SAMPLE_STEPS: usize = 2_000;
/// The assumed duration of a call. A slower service gets fewer calls in the same time, and so costs less.
const CALL_US: u64 = 2_000;
/// The mean length of a client's pause until the next whole second.
const SECOND_BOUNDARY_WAIT_US: u64 = 500_000;
/// The number of checks at the end of a soak run, in addition to one Scan of each table.
const FINAL_CHECKS: usize = 4;

/// The slowest restore on record (record 2.27). No recorded export was slower either.
const RESTORE_US: i64 = 767_000_000;

/// A fresh in-process reference model, as slow as DynamoDB, that adds the cost of each call to `estimate`.
pub fn metered_model(estimate: &Estimate) -> Arc<dyn Target> {
    let choices = Choices { typical_restore_us: RESTORE_US, ..Choices::typical() };
    estimate.meter(Model::new(Settings { choices, ..Settings::default() }))
}

/// Estimates the cost of running batches of cases to their end on a service that lacks the `unsupported` capabilities.
/// The batches follow each other, and `jobs` cases of a batch run at a time.
///
/// # Errors
/// The model did not respond to a request.
pub async fn estimate_batches(
    batches: &[Vec<&Case>],
    jobs: usize,
    unsupported: UnsupportedCapabilities,
) -> Result<Estimate, TargetLost> {
    let options = Options {
        wait_s_max: f64::INFINITY,
        shared: Arc::new(Shared::with_unsupported(unsupported)),
        ..Options::new()
    };
    let estimate = Estimate::default();
    for batch in batches {
        for case in batch {
            judge_case(metered_model(&estimate).as_ref(), case, 0, &options).await?;
        }
        estimate.end_batch(jobs);
    }
    Ok(estimate)
}

/// Adds the cost of a soak run to `estimate`: a sample of its calls, scaled to all clients and the whole time, and a
/// restore for each admin operation (such as a backup) and for each check at the end of the run.
pub async fn add_soak_cost(estimate: &Estimate, seed: u64, profile: &Profile, clients: u32, seconds: f64) {
    let traffic = Traffic::new(seed, profile, "lb-plan");
    let (sample, sample_us) = sample_of(&traffic.with_hard_values().with_hard_keys()).await;
    let clients_us = f64::from(clients) * seconds * 1e6;
    estimate.add_sample(&sample, clients_us / sample_us as f64);
    // The mean pause between two admin operations (backups, restores and so on), which the profile lists in `deeds`.
    let (pause_us_min, pause_us_max) = profile.deed_pause_us;
    let pause_us = u64::midpoint(pause_us_min, pause_us_max).max(CALL_US);
    let admin_operations = match profile.deeds.is_empty() {
        true => 0.0,
        false => seconds * 1e6 / pause_us as f64,
    };
    // After the load, its last instant becomes restorable. Then come the restores in progress, and those of the final
    // checks.
    let final_restores = (profile.tables.len() + FINAL_CHECKS) as f64;
    let after_s = LAG_WAIT_S + (final_restores + 1.0) * RESTORE_US as f64 / 1e6;
    let restores = admin_operations + final_restores;
    let polls = restores * RESTORE_US as f64 / 1e6;
    let duration = Duration::try_from_secs_f64(seconds + after_s).unwrap_or(Duration::MAX);
    estimate.add_time(duration, clients_us / CALL_US as f64 + polls);
    let keys_max = profile.tables.iter().map(|it| u64::from(it.keys)).max();
    let table_bytes_max = keys_max.unwrap_or(0) * u64::from(profile.sizes.bytes_max);
    estimate.add_restores(restores, table_bytes_max);
}

/// The cost of the first steps of one client, and the microseconds that they take.
async fn sample_of(traffic: &Traffic) -> (Estimate, u64) {
    let sample = Estimate::default();
    let model = metered_model(&sample);
    let send = async |wire_request: &lookback_protocol::wire::Request| {
        let mut body = Vec::new();
        wire_request.to_json(&mut body);
        let request =
            Request { body: body.into(), ..Request::of(wire_request.operation().name(), &serde_json::Value::Null) };
        drop(model.call(&request).await);
    };
    for table in traffic.tables() {
        send(&table).await;
        // Lets the new table become active.
        drop(model.wait(Duration::from_secs(60)).await);
    }
    let mut sample_us = CALL_US;
    for step in traffic.client(0).take(SAMPLE_STEPS) {
        sample_us = sample_us.saturating_add(match step {
            Step::Call(call) => {
                send(&call.request).await;
                CALL_US
            }
            Step::Pause(Pause::For { us }) => us,
            _ => SECOND_BOUNDARY_WAIT_US,
        });
    }
    drop(model);
    (sample, sample_us)
}
