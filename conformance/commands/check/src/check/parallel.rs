//! Divides a run between two embedded servers. Cases that share a movable (simulated) clock run one at a time, which
//! would leave a core idle.

use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_client::{Identities, Target};
use lookback_engine::pool::Pool;
use lookback_engine::{Engine, RerunPolicy};
use lookback_in_process::reference;
use lookback_reference::Settings;
use lookback_runner::run::{CaseResult, Options, TargetLost};

/// The typical running time of a case with many or large generated items ("bulk data"), relative to a case without
/// generated data.
const BULK_COST: usize = 100;
/// The relative running time of a case with other generated data.
const GENERATED_COST: usize = 35;

/// Runs about half of the cases on `first_server`, and the others in parallel on a second thread, on further embedded
/// servers with these `settings`. The results are sorted by id.
///
/// # Errors
/// A server does not start, or stops responding.
pub async fn judge_on_two_servers(
    first_server: Arc<dyn Target>,
    settings: Settings,
    cases: &[&Case],
    options: &Options,
    reruns: &RerunPolicy,
    mut on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let (sender, mut finished) = tokio::sync::mpsc::unbounded_channel();
    // Sending cannot fail: the receiver outlives both senders.
    let send_result = move |run: &CaseResult| drop(sender.send(run.clone()));
    let [first_cases, second_cases] = divide(cases);
    let second_cases: Vec<Case> = second_cases.into_iter().cloned().collect();
    let second_thread = tokio::task::spawn_blocking({
        let identities = first_server.describe().identities.clone();
        let (options, reruns, send_result) = (options.clone(), reruns.clone(), send_result.clone());
        move || run_on_fresh_servers(&settings, &identities, &second_cases, &options, &reruns, send_result)
    });
    let progress = async {
        while let Some(run) = finished.recv().await {
            on_result(&run);
        }
    };
    let engine = engine_on(first_server, options, reruns);
    let (runs, second_runs, ()) =
        tokio::join!(engine.results(first_cases.as_slice(), send_result), second_thread, progress);
    let mut runs = runs?;
    runs.extend(second_runs.map_err(|error| TargetLost(error.to_string()))??);
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(runs)
}

fn engine_on(server: Arc<dyn Target>, options: &Options, reruns: &RerunPolicy) -> Engine {
    let pool = Pool::of_target(Arc::new(move || server.clone()), 1);
    Engine::new(Arc::new(pool), options.clone(), reruns.clone())
}

/// Divides the cases into two lists of about equal running time.
///
/// All cases with bulk data go to the second list, so that no two of them run at once and each reuses the memory of the
/// last.
fn divide<'a>(cases: &[&'a Case]) -> [Vec<&'a Case>; 2] {
    let (mut second, rest): (Vec<&Case>, Vec<&Case>) = cases.iter().partition(|case| case.has_bulk_data());
    let (mut first, mut first_cost, mut second_cost) = (Vec::new(), 0, second.len() * BULK_COST);
    for case in rest {
        let (list, cost) = match first_cost <= second_cost {
            true => (&mut first, &mut first_cost),
            false => (&mut second, &mut second_cost),
        };
        list.push(case);
        *cost += if case.has_generated_data() { GENERATED_COST } else { 1 };
    }
    [first, second]
}

/// Runs cases one at a time on the current thread. The server is replaced after each case with bulk data, to free
/// memory: it keeps the items of a deleted table in a SYSTEM backup.
fn run_on_fresh_servers(
    settings: &Settings,
    identities: &Identities,
    cases: &[Case],
    options: &Options,
    reruns: &RerunPolicy,
    mut on_result: impl FnMut(&CaseResult),
) -> Result<Vec<CaseResult>, TargetLost> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| TargetLost(error.to_string()))?;
    let cases: Vec<&Case> = cases.iter().collect();
    runtime.block_on(async {
        let mut runs = Vec::new();
        for batch in cases.split_inclusive(|case| case.has_bulk_data()) {
            let server = reference::start(settings.clone(), identities.clone()).await;
            let server = server.map_err(|error| TargetLost(error.to_string()))?;
            let engine = engine_on(Arc::new(server.endpoint), options, reruns);
            runs.extend(engine.results(batch, &mut on_result).await?);
            server.running.shutdown().await;
        }
        Ok(runs)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bulk_cases_share_one_thread_and_the_others_balance_the_load() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let mut cases: Vec<&Case> = corpus.cases.iter().collect();
        let [first, second] = divide(&cases);
        assert_eq!(first.len() + second.len(), cases.len());
        for id in ["data-chain/volume-many", "data-chain/volume-large"] {
            assert!(second.iter().any(|case| case.id == id), "{id}");
        }
        cases.retain(|case| !case.has_generated_data());
        let [first, second] = divide(&cases);
        assert!(first.len().abs_diff(second.len()) <= 1);
    }
}
