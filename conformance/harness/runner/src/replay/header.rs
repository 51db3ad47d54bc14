//! Begins a recording with the settings of its run.

use std::path::Path;
use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_client::Target;
use lookback_command::CommandError;
use lookback_stored_files::recording::file::{Header, Recorder, VERSION};

use crate::run::Options;

/// Starts the recording of a run. `lacks` names the capabilities that the target is declared not to offer.
/// `caller_arn` is a text with the caller's ARN, whose account is redacted, or empty.
///
/// # Errors
/// The file cannot be written.
pub fn start_recording(
    path: &Path,
    target: &dyn Target,
    cases: &[&Case],
    options: &Options,
    lacks: &[String],
    caller_arn: &str,
) -> Result<Arc<Recorder>, CommandError> {
    let description = target.describe();
    let header = Header {
        version: VERSION,
        lookback: env!("CARGO_PKG_VERSION").to_owned(),
        started: format!("{:.0}", jiff::Timestamp::now()),
        target: description.name.clone(),
        is_aws: description.http && description.url.is_none(),
        region: description.identities.region.clone(),
        other_account: description.identities.other_account.clone(),
        movable_clock: description.movable_clock,
        http: description.http,
        shared_bucket: target.buckets().map(|it| it.are_prefixes()),
        unmet_needs: description.lacks.clone(),
        lacks: lacks.to_vec(),
        prefix: options.prefix.clone(),
        wait_s_max: options.wait_s_max,
        poll_s_max: options.poll_s_max,
        cases: cases.iter().map(|case| case.id.clone()).collect(),
    };
    Recorder::with_header(path, header, cases, caller_arn)
}
