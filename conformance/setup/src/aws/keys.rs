//! Refuses a run on AWS that would outlast its temporary credentials. It could neither finish nor delete its tables.
//!
//! Credentials of a profile, a role or a sign-in are renewed during the run. Those in the environment are not.

use std::time::Duration;

use jiff::Timestamp;
use lookback_command::CommandError;

use super::args::AwsArgs;

/// What `aws configure export-credentials` and aws-vault set beside temporary keys.
const EXPIRY_VARIABLE: &str = "AWS_CREDENTIAL_EXPIRATION";

/// When the keys of the run expire, if both they and their expiry come from environment variables.
pub(super) fn expiry(args: &AwsArgs) -> Option<Timestamp> {
    std::env::var_os("AWS_ACCESS_KEY_ID").filter(|_| args.profile_name.is_none())?;
    std::env::var(EXPIRY_VARIABLE).ok()?.parse().ok()
}

pub(super) fn check_lifetime(expiry: Timestamp, now: Timestamp, run: Duration) -> Result<(), CommandError> {
    let left = Duration::try_from(expiry.duration_since(now)).unwrap_or_default();
    if left >= run {
        return Ok(());
    }
    Err(CommandError(format!(
        "the keys in the environment expire in {} minutes ({EXPIRY_VARIABLE}), and the run may take {}, so it could not clean up; \
         nothing was created. Name a profile by --profile-name, whose credentials are renewed, or get keys that last longer",
        left.as_secs() / 60,
        run.as_secs().div_ceil(60)
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_to_last_for_the_whole_run() {
        let now: Timestamp = "2027-01-01T12:00:00Z".parse().unwrap();
        let run = Duration::from_secs(50 * 60);
        for (expiry, is_accepted) in [("12:50:00+00:00", true), ("12:49:00Z", false), ("11:00:00Z", false)] {
            let expiry = format!("2027-01-01T{expiry}").parse().unwrap();
            assert_eq!(check_lifetime(expiry, now, run).is_ok(), is_accepted, "{expiry}");
        }
    }
}
