//! Reads endpoints, region and static keys as the AWS tools do: from environment variables first, then from the profile in
//! AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE. It makes no network requests.

use std::env;

use aws_config::profile::{self, ProfileSet};
use aws_credential_types::Credentials;
use aws_types::os_shim_internal::{Env, Fs};

/// The AWS settings of environment variables and of one profile.
#[derive(Debug, Default)]
pub struct Environment {
    profile: Option<ProfileSet>,
}

impl Environment {
    /// Loads the default profile. Unreadable files are ignored.
    pub async fn read() -> Self {
        Self::of(None).await
    }

    /// Loads the named profile, or else the default one.
    pub async fn of(profile: Option<&str>) -> Self {
        let name = profile.map(|name| name.to_owned().into());
        // The default file locations honour the environment variables.
        let profile = profile::load(&Fs::real(), &Env::real(), &Default::default(), name).await;
        Self {
            profile: profile.ok(),
        }
    }

    /// The custom DynamoDB endpoint, if one is configured.
    pub fn endpoint(&self) -> Option<String> {
        self.endpoint_of("AWS_ENDPOINT_URL_DYNAMODB")
    }

    /// The custom S3 endpoint, if one is configured.
    pub fn s3_endpoint(&self) -> Option<String> {
        self.endpoint_of("AWS_ENDPOINT_URL_S3")
    }

    fn endpoint_of(&self, service_variable: &str) -> Option<String> {
        let ignored = ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"];
        let ignored = self.setting(&ignored, "ignore_configured_endpoint_urls");
        if ignored.is_some_and(|text| text.eq_ignore_ascii_case("true")) {
            return None;
        }
        self.setting(&[service_variable, "AWS_ENDPOINT_URL"], "endpoint_url")
    }

    /// The region.
    pub fn region(&self) -> Option<String> {
        self.setting(&["AWS_REGION", "AWS_DEFAULT_REGION"], "region")
    }

    /// The file with the certificate authorities to trust.
    pub fn ca_bundle(&self) -> Option<String> {
        self.setting(&["AWS_CA_BUNDLE"], "ca_bundle")
    }

    /// Static credentials from the variables, or else from the profile.
    pub fn keys(&self) -> Option<Credentials> {
        let variable = |name: &str| env::var(name).ok().filter(|text| !text.is_empty());
        let from_variables = || {
            let (key, secret) = (
                variable("AWS_ACCESS_KEY_ID")?,
                variable("AWS_SECRET_ACCESS_KEY")?,
            );
            let token = variable("AWS_SESSION_TOKEN");
            Some(Credentials::new(key, secret, token, None, "environment"))
        };
        let from_profile = || {
            let profile = self.profile.as_ref()?;
            let text = |name: &str| profile.get(name).map(str::to_owned);
            let (key, secret) = (text("aws_access_key_id")?, text("aws_secret_access_key")?);
            let token = text("aws_session_token");
            Some(Credentials::new(key, secret, token, None, "profile"))
        };
        from_variables().or_else(from_profile)
    }

    /// The first of the environment variables that is not empty, or else the profile's property.
    fn setting(&self, variables: &[&str], property: &str) -> Option<String> {
        let values = variables.iter().filter_map(|name| env::var(name).ok());
        let values = values.into_iter().find(|text| !text.is_empty());
        values.or_else(|| Some(self.profile.as_ref()?.get(property)?.to_owned()))
    }
}
