//! The plan of a run on AWS: its estimate, the budget and the user's consent. Nothing here contacts a service.

use std::sync::Arc;
use std::time::Duration;

use lookback_traffic::{Pause, Profile, Step, Traffic};

use super::args::{AwsArgs, BudgetArgs};
use crate::aws::cost::Estimate;
use crate::case::Case;
use crate::cli::args::CheckArgs;
use crate::cli::{CommandError, print};
use crate::run::{Options, Shared, UnsupportedCapabilities, run_case};
use crate::target::model::Model;
use crate::target::{Request, Target};

/// How many steps of one client are sampled to extrapolate the whole workload.
const SAMPLE_STEPS: usize = 2_000;
/// The assumed duration of a call. A slower service gets fewer calls.
const CALL_US: u64 = 2_000;
/// The mean wait for the next whole second.
const SECOND_BOUNDARY_WAIT_US: u64 = 500_000;
/// The number of checks at the end of a soak run, in addition to one Scan of each table.
const FINAL_CHECKS: usize = 2;

/// With `--aws`, lets a run start only with consent and within the budget. `plan` yields the run's name and cost estimate;
/// that takes seconds, so it is skipped if the user has agreed without a budget.
///
/// # Errors
/// The estimate is above `--budget`, or `--i-accept-costs` is missing.
pub async fn confirm_cost(
    args: &AwsArgs,
    BudgetArgs { budget }: BudgetArgs,
    region: &str,
    plan: impl Future<Output = Result<(String, Estimate), CommandError>>,
) -> Result<(), CommandError> {
    if !args.aws || (args.i_accept_costs && budget.is_none()) {
        return Ok(());
    }
    eprintln!("estimating the cost on the reference model");
    let (name, estimate) = plan.await?;
    print(&format!("plan for {name} in {region}\n{estimate}"));
    let total = estimate.total();
    match budget {
        Some(budget) if total > budget => Err(CommandError(format!(
            "the estimate of {total} is above --budget {}; nothing was created. Raise the budget, or choose a smaller run",
            budget.0
        ))),
        _ if args.i_accept_costs => Ok(()),
        _ => Err(CommandError(format!(
            "--aws creates real tables in {region}, and AWS bills about {total} for this run; add --i-accept-costs to go on (docs/aws.md)"
        ))),
    }
}

/// A fresh in-process reference model that adds the cost of each call to `estimate`.
pub fn metered_model(estimate: &Estimate) -> Arc<dyn Target> {
    estimate.meter(Model::new(Default::default()))
}

/// Describes a `check` run and estimates its cost by running the cases on the model.
pub async fn estimate_cases(
    args: &CheckArgs,
    all_cases: &[Case],
    selected: &[&Case],
) -> Result<(String, Estimate), CommandError> {
    let options = Options {
        wait_s_max: f64::INFINITY,
        shared: Arc::new(Shared::with_unsupported(
            UnsupportedCapabilities::declare(&args.lacks, all_cases).map_err(CommandError)?,
        )),
        ..Options::new()
    };
    let estimate = Estimate::default();
    for case in selected
        .iter()
        .filter(|case| args.resume.is_some() || case.waits_s() <= args.wait_s_max())
    {
        run_case(metered_model(&estimate).as_ref(), case, 0, &options)
            .await
            .map_err(|error| CommandError(error.to_string()))?;
    }
    let plural = if selected.len() == 1 { "" } else { "s" };
    Ok((format!("{} case{plural}", selected.len()), estimate))
}

/// Adds the cost of a soak run to `estimate`: a sample of its calls, scaled to all clients and the
/// whole time, and a restore for each admin operation.
pub async fn add_soak_cost(
    estimate: &Estimate,
    seed: u64,
    profile: &Profile,
    clients: u32,
    seconds: f64,
) {
    let (traffic, sample) = (
        Traffic::new(seed, profile, "lb-plan")
            .with_hard_values()
            .with_hard_keys(),
        Estimate::default(),
    );
    let model = metered_model(&sample);
    let send = async |wire_request: &lookback_protocol::wire::Request| {
        let mut request = Request {
            body: Vec::new(),
            ..Request::of(wire_request.operation().name(), &serde_json::Value::Null)
        };
        wire_request.to_json(&mut request.body);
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
    estimate.add_sample(
        &sample,
        f64::from(clients) * seconds * 1e6 / sample_us as f64,
    );
    // The mean pause between two admin operations (backups, restores and so on), which the profile lists in `deeds`.
    let pause_us = u64::midpoint(profile.deed_pause_us.0, profile.deed_pause_us.1).max(CALL_US);
    let admin_operations = if profile.deeds.is_empty() {
        0.0
    } else {
        seconds * 1e6 / pause_us as f64
    };
    let keys_per_table_max = profile
        .tables
        .iter()
        .map(|table| u64::from(table.keys))
        .max()
        .unwrap_or(0);
    estimate.add_restores(
        admin_operations + (profile.tables.len() + FINAL_CHECKS) as f64,
        keys_per_table_max * u64::from(profile.sizes.bytes_max),
    );
}
