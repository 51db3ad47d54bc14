//! Calls the export verifier, which reads exports and compares them with tables.

use std::num::NonZero;

use lookback_command::CommandError;
use lookback_export_files::{self as verify, Extras};
use tokio::runtime::Handle;

use crate::options::Options;

/// The arguments of the export verifier, which performs the comparison.
pub type VerifierInputs = (verify::Options, Extras);

pub fn verifier_inputs(options: &Options, location: &str) -> VerifierInputs {
    // `against` is the location to compare the export with. Findings are defects of the inputs, not differences.
    let verification = verify::Options {
        export: location.to_owned(),
        incrementals: Vec::new(),
        against: None,
        key: None,
        differences_max: options.differences_max,
        findings_max: 1,
        threads: std::thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN),
        temp_dir: options.temp_dir.clone(),
        s3: options.s3.clone(),
    };
    (
        verification,
        Extras {
            credentials: options.s3_credentials.clone(),
            shard: options.shard,
            is_patient: true,
            ..Extras::default()
        },
    )
}

/// Checks that there is an export at a location.
pub async fn check_location(options: &Options, location: &str) -> Result<(), CommandError> {
    let (options, mut extras) = verifier_inputs(options, location);
    // Fail fast: no restore has been paid for yet, and the endpoint may be wrong.
    extras.is_patient = false;
    run_blocking(move |runtime| verify::check_manifests(&options, &extras, runtime)).await
}

/// Runs blocking work outside the runtime's worker threads.
pub async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce(&Handle) -> Result<T, CommandError> + Send + 'static,
) -> Result<T, CommandError> {
    let result = tokio::task::spawn_blocking(|| work(&Handle::current())).await;
    result.map_err(|error| CommandError(format!("the comparison ended early: {error}")))?
}
