//! The connection options that commands share, and how they are used to connect to a service.

use std::path::{Path, PathBuf};

use clap::Args;
use lookback_client::clock::shared::ClockUse;
use lookback_client::endpoint::Endpoint;
use lookback_client::environment::Environment;
use lookback_client::{ConnectOptions, Identities};
use lookback_command::CommandError;

use crate::values::url;

/// The default access key. Emulators read a 12-digit key as the account id.
pub const ACCESS_KEY: &str = "111122223333";
const SECRET_KEY: &str = "lookback";
/// The default region.
pub const REGION: &str = "us-east-1";

const HEADING: &str = "Connection";

/// The address of a service and the identity to call it with.
#[derive(Clone, Debug, Default, Args)]
#[group(skip)]
pub struct At {
    /// The URL of the service [default: a reference server on a free loopback port]
    #[arg(long, value_name = "URL", value_parser = url)]
    pub endpoint: Option<String>,
    /// The URL that moves the service's clock [default: /_lookback/clock at the endpoint, if it responds]
    #[arg(long, value_name = "URL", value_parser = url, requires = "endpoint", help_heading = HEADING)]
    pub clock_url: Option<String>,
    /// The S3 that the service exports to and imports from [default: the endpoint itself]
    #[arg(long, value_name = "URL", value_parser = url, requires = "endpoint", help_heading = HEADING)]
    pub s3_endpoint: Option<String>,
    /// Access key; emulators read a 12-digit key as the account [default: 111122223333; where the endpoint is that of
    /// AWS_ENDPOINT_URL, the keys and the region of the environment]
    #[arg(
        long,
        value_name = "KEY",
        default_value = "",
        hide_default_value = true,
        requires = "endpoint",
        help_heading = HEADING
    )]
    pub access_key: String,
    /// Secret key [default: lookback]
    #[arg(
        long,
        value_name = "KEY",
        default_value = "",
        hide_default_value = true,
        requires = "endpoint",
        help_heading = HEADING
    )]
    pub secret_key: String,
    /// Region [default: us-east-1; with --aws, AWS_REGION or that of the profile]
    #[arg(
        long,
        value_name = "NAME",
        default_value = "",
        hide_default_value = true,
        help_heading = HEADING
    )]
    pub region: String,
    /// The certificate authorities to trust instead of the system's, a PEM file [default: AWS_CA_BUNDLE]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub ca_bundle: Option<PathBuf>,
    /// The session token, if the keys come from environment variables.
    #[arg(skip)]
    pub session_token: Option<String>,
    /// Whether the keys come from environment variables.
    #[arg(skip)]
    pub has_environment_keys: bool,
}

impl At {
    /// Fills in defaults and loads the CA bundle. Call this once, before connecting.
    ///
    /// The environment's credentials are only sent to the endpoint that the environment names; any other gets dummy
    /// keys. `profile` selects the AWS profile that supplies the endpoint and the CA bundle.
    ///
    /// # Errors
    /// The certificate authorities cannot be read, or nothing names a region for AWS.
    pub async fn resolve_defaults(&mut self, is_aws: bool, profile: Option<&str>) -> Result<(), CommandError> {
        if self.endpoint.is_some() || is_aws {
            let environment = Environment::of(profile).await;
            let environment_url = environment.endpoint();
            if is_aws {
                environment.adopt_route();
                if self.region.is_empty() {
                    self.region = environment.region().ok_or_else(|| {
                        CommandError(
                            "--aws needs a region; give --region, set AWS_REGION, or name one in the profile"
                                .to_owned(),
                        )
                    })?;
                }
            }
            if is_aws && self.endpoint.is_none() {
                self.endpoint.clone_from(&environment_url);
                self.s3_endpoint = environment.s3_endpoint().filter(|url| Some(url) != environment_url.as_ref());
            }
            self.load_ca_bundle(&environment)?;
            if !is_aws && self.access_key.is_empty() && is_same_url(&self.endpoint, &environment_url) {
                self.use_environment_keys(&environment);
            }
        }
        for (value, default) in
            [(&mut self.access_key, ACCESS_KEY), (&mut self.secret_key, SECRET_KEY), (&mut self.region, REGION)]
        {
            if value.is_empty() {
                default.clone_into(value);
            }
        }
        Ok(())
    }

    /// The `--access-key` to print in a command that reruns this one; `None` for the default key. A key from the
    /// environment is left out too: given as an option, it would be paired with the dummy secret.
    pub fn access_key_for_rerun(&self) -> Option<&String> {
        Some(&self.access_key).filter(|key| !key.is_empty() && *key != ACCESS_KEY && !self.has_environment_keys)
    }

    /// Goes back to the dummy keys, for another endpoint than the one that the environment's keys belong to.
    pub fn forget_environment_keys(&mut self) {
        if std::mem::take(&mut self.has_environment_keys) {
            (self.access_key, self.secret_key) = (ACCESS_KEY.to_owned(), SECRET_KEY.to_owned());
            self.session_token = None;
        }
    }

    fn use_environment_keys(&mut self, environment: &Environment) {
        let Some(keys) = environment.keys() else {
            return;
        };
        self.has_environment_keys = true;
        keys.access_key_id().clone_into(&mut self.access_key);
        keys.secret_access_key().clone_into(&mut self.secret_key);
        self.session_token = keys.session_token().map(str::to_owned);
        if self.region.is_empty() {
            self.region = environment.region().unwrap_or_default();
        }
    }

    /// Loads the CA bundle for the URLs of these options.
    fn load_ca_bundle(&self, environment: &Environment) -> Result<(), CommandError> {
        let urls = [&self.endpoint, &self.s3_endpoint, &self.clock_url];
        let mut urls = urls.into_iter().flatten();
        let uses_tls = self.endpoint.is_none() || urls.any(|url| url.starts_with("https:"));
        trust_ca_bundle(self.ca_bundle.as_deref(), uses_tls, environment)
    }

    /// The accounts and regions to send requests as.
    pub fn identities(&self) -> Identities {
        Identities {
            session_token: self.session_token.clone(),
            ..Identities::new(&self.access_key, &self.secret_key, &self.region)
        }
    }

    pub fn connect_options(&self) -> ConnectOptions {
        ConnectOptions {
            identities: self.identities(),
            clock_url: self.clock_url.clone(),
            s3_endpoint: self.s3_endpoint.clone(),
            // With the environment's keys, the service may verify them and offer no second account or region.
            probe_identities: self.has_environment_keys,
            clock_rules: Some(lookback_account::names::clock_rules(ClockUse::Test)),
            ignores_clock: false,
        }
    }

    /// Connects to the service at `url`, which appears as `name` in reports.
    ///
    /// # Errors
    /// No DynamoDB responds there, an option is invalid, or its clock may not be used in this way.
    pub async fn connect(&self, url: &str, name: &str, usage: ClockUse) -> Result<Endpoint, CommandError> {
        let options =
            ConnectOptions { clock_rules: Some(lookback_account::names::clock_rules(usage)), ..self.connect_options() };
        Ok(options.connect(url, name).await?)
    }
}

/// The region of the user's own tables: that of the `option`, or else the environment's. A table of the same name in a
/// guessed region would be another table.
///
/// # Errors
/// Nothing names a region.
pub fn users_region(option: &str, environment: &Environment) -> Result<String, CommandError> {
    let named = Some(option.to_owned()).filter(|it| !it.is_empty());
    named.or_else(|| environment.region()).ok_or_else(|| {
        CommandError(match environment.missing_profile() {
            Some(name) => format!("there is no profile {name}, so the region of the tables is not known; correct its name, or give --region"),
            None => "the region of the tables is not known; give --region, set AWS_REGION, or name one in the profile".to_owned(),
        })
    })
}

/// A warning if `text` is a misspelt region of AWS, which AWS would blame on the keys. An emulator may take any word.
pub fn region_warning(option: &str, text: &str) -> Option<String> {
    let meant = text.trim().trim_matches(['"', '\'']).to_ascii_lowercase();
    let is_of_aws = meant.matches('-').count() >= 2 && meant.ends_with(|it: char| it.is_ascii_digit());
    (is_of_aws && meant != text).then(|| format!("{option}: AWS has no region {text:?}; did you mean {meant}?"))
}

/// Trusts the given CA bundle. The environment's bundle is the fallback, and is only read if TLS is used.
///
/// # Errors
/// The bundle cannot be read.
pub fn trust_ca_bundle(
    ca_bundle_path: Option<&Path>,
    uses_tls: bool,
    environment: &Environment,
) -> Result<(), CommandError> {
    let environment_bundle = || environment.ca_bundle().filter(|_| uses_tls);
    let ca_bundle_path = ca_bundle_path.map(Path::to_owned);
    let Some(path) = ca_bundle_path.or_else(|| environment_bundle().map(PathBuf::from)) else {
        return Ok(());
    };
    lookback_client::trust::trust(&path).map_err(|error| {
        CommandError(format!(
            "cannot trust the certificate authorities in {}: {error}; give a PEM file by --ca-bundle or AWS_CA_BUNDLE",
            path.display()
        ))
    })
}

/// Whether both URLs are present and equal, ignoring trailing slashes.
fn is_same_url(left: &Option<String>, right: &Option<String>) -> bool {
    let trimmed = |url: &Option<String>| url.as_ref().map(|url| url.trim_end_matches('/').to_owned());
    left.is_some() && trimmed(left) == trimmed(right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_key_from_the_command_line_appears_in_the_rerun_command() {
        for (key, is_from_environment, is_in_rerun_command) in
            [("alice", false, true), ("AKIAFROMTHESHELL", true, false), (ACCESS_KEY, false, false)]
        {
            let at = At { access_key: key.to_owned(), has_environment_keys: is_from_environment, ..At::default() };
            assert_eq!(at.access_key_for_rerun().is_some(), is_in_rerun_command, "{key}");
        }
    }
}
