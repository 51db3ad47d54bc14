//! Sets up the environment of the user's command, so that its AWS clients find the local test server and no real
//! credentials.
//!
//! `AWS_ENDPOINT_URL` and its variants for DynamoDB, S3, STS, tagging and AWS Backup name the server, which is also
//! added to `NO_PROXY`. The fixtures find the rehearsal in `LOOKBACK_REHEARSAL_ENDPOINT`, and then ignore their own
//! options for `serve`. The command has no instance metadata and no standard input, and naming an AWS profile is an
//! error. The region, `AWS_MAX_ATTEMPTS` and `AWS_RETRY_MODE` are kept, and all other `AWS_*`, `AMAZON_*` and `BOTO_*`
//! variables are removed. An SDK that ignores `AWS_ENDPOINT_URL` sends the dummy keys to AWS, which rejects them.

use std::env;

use lookback_reference_server::scenario::ACCOUNT;
use tokio::process::Command;

const DEFAULT_REGION: &str = "us-east-1";
const EMPTY_FILE: &str = if cfg!(windows) { "NUL" } else { "/dev/null" };

/// Variables with these prefixes are removed. A list of the dangerous ones would miss those of future SDKs.
const REMOVED_PREFIXES: [&str; 3] = ["AWS_", "AMAZON_", "BOTO_"];
/// The user's retry settings are kept, because they are part of the behaviour under test.
const KEPT_VARIABLES: [&str; 2] = ["AWS_MAX_ATTEMPTS", "AWS_RETRY_MODE"];

/// Removes the user's AWS settings from the command's environment, and points its AWS clients at `endpoint`.
pub(crate) fn isolate(command: &mut Command, endpoint: &str) {
    for (name, _) in env::vars_os() {
        let upper = name.to_string_lossy().to_ascii_uppercase();
        if REMOVED_PREFIXES.iter().any(|prefix| upper.starts_with(prefix)) && !KEPT_VARIABLES.contains(&upper.as_str())
        {
            command.env_remove(name);
        }
    }
    let first_nonempty_var =
        |names: [&str; 2]| names.into_iter().filter_map(|name| env::var(name).ok()).find(|it| !it.is_empty());
    let region = first_nonempty_var(["AWS_REGION", "AWS_DEFAULT_REGION"]).unwrap_or_else(|| DEFAULT_REGION.to_owned());
    let no_proxy = match first_nonempty_var(["no_proxy", "NO_PROXY"]) {
        Some(wildcard) if wildcard == "*" => wildcard,
        Some(hosts) => format!("{hosts},127.0.0.1"),
        None => "127.0.0.1".to_owned(),
    };
    command.envs([
        ("LOOKBACK_REHEARSAL_ENDPOINT", endpoint),
        ("AWS_ENDPOINT_URL", endpoint),
        ("AWS_ENDPOINT_URL_DYNAMODB", endpoint),
        ("AWS_ENDPOINT_URL_S3", endpoint),
        ("AWS_ENDPOINT_URL_STS", endpoint),
        // The packages of the fixtures remove this one, because their tests may give AWS Backup to another emulator.
        ("AWS_ENDPOINT_URL_BACKUP", endpoint),
        ("AWS_ENDPOINT_URL_RESOURCE_GROUPS_TAGGING_API", endpoint),
        ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false"),
        ("AWS_ACCESS_KEY_ID", ACCOUNT),
        ("AWS_SECRET_ACCESS_KEY", "lookback"),
        ("AWS_REGION", region.as_str()),
        ("AWS_DEFAULT_REGION", region.as_str()),
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("AWS_CONFIG_FILE", EMPTY_FILE),
        ("AWS_SHARED_CREDENTIALS_FILE", EMPTY_FILE),
        // The credential files of the SDK for Java 1.x and of boto 2, which boto3 still reads.
        ("AWS_CREDENTIAL_PROFILES_FILE", EMPTY_FILE),
        ("BOTO_CONFIG", EMPTY_FILE),
        // Without this, the SDK for JavaScript 2.x ignores the variables that name the files.
        ("AWS_SDK_LOAD_CONFIG", "1"),
        ("AWS_PAGER", ""),
        ("NO_PROXY", no_proxy.as_str()),
        ("no_proxy", no_proxy.as_str()),
        // Otherwise the output of a script that hangs is lost when it is killed.
        ("PYTHONUNBUFFERED", "1"),
    ]);
}
