//! Reads endpoints, region and static keys as the AWS tools do: from environment variables first, then from the profile
//! in AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE. It makes no network requests.

use std::collections::HashMap;
use std::env;
use std::sync::OnceLock;

use aws_config::profile::{self, ProfileSet};
use aws_credential_types::Credentials;
use aws_runtime::env_config::EnvConfigValue;
use aws_types::os_shim_internal::{Env, Fs};

use crate::partition::EndpointVariant;
use crate::transport::proxy::Proxies;

/// The AWS settings of environment variables and of one profile.
#[derive(Debug, Default)]
pub struct Environment {
    variables: Env,
    profile: Option<ProfileSet>,
}

/// How this process reaches AWS: the kind of endpoint, and the proxies.
#[derive(Default)]
pub(crate) struct Route {
    pub variant: EndpointVariant,
    pub proxies: Proxies,
}

static ROUTE: OnceLock<Route> = OnceLock::new();

/// The route that [`Environment::adopt_route`] has set, if any.
pub(crate) fn route() -> Option<&'static Route> {
    ROUTE.get()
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
        // An empty variable counts as unset. Secrets are left out, so that `Debug` does not print them.
        let variables = env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
            .filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty())
            .filter(|(name, _)| !name.contains("SECRET") && !name.contains("TOKEN"));
        Self { variables: Env::from(HashMap::from_iter(variables)), profile: profile.ok() }
    }

    /// From now on this process uses the environment's proxies and its choice of FIPS or dual-stack endpoints; later
    /// calls change nothing.
    pub fn adopt_route(&self) {
        ROUTE.get_or_init(|| Route { variant: self.endpoint_variant(), proxies: Proxies::of_environment() });
    }

    fn endpoint_variant(&self) -> EndpointVariant {
        EndpointVariant {
            is_fips: self.is_true("use_fips_endpoint"),
            is_dual_stack: self.is_true("use_dualstack_endpoint"),
        }
    }

    /// The name of the selected profile, if it is not the default one and no file defines it.
    pub fn missing_profile(&self) -> Option<&str> {
        let profiles = self.profile.as_ref()?;
        Some(profiles.selected_profile()).filter(|name| *name != "default" && profiles.get_profile(name).is_none())
    }

    /// The custom DynamoDB endpoint, if one is configured.
    pub fn endpoint(&self) -> Option<String> {
        self.endpoint_of("DynamoDB")
    }

    /// The custom S3 endpoint, if one is configured.
    pub fn s3_endpoint(&self) -> Option<String> {
        self.endpoint_of("S3")
    }

    fn endpoint_of(&self, service: &'static str) -> Option<String> {
        let url = self.setting("endpoint_url", Some(service));
        url.filter(|_| !self.is_true("ignore_configured_endpoint_urls"))
    }

    pub fn region(&self) -> Option<String> {
        let variable = |name| self.variables.get(name).ok();
        (variable("AWS_REGION").or_else(|| variable("AWS_DEFAULT_REGION"))).or_else(|| self.setting("region", None))
    }

    /// The file with the certificate authorities to trust.
    pub fn ca_bundle(&self) -> Option<String> {
        self.setting("ca_bundle", None)
    }

    /// Static credentials from the variables, or else from the profile.
    pub fn keys(&self) -> Option<Credentials> {
        let variable = |name: &str| env::var(name).ok().filter(|text| !text.is_empty());
        let from_variables = || {
            let (key, secret) = (variable("AWS_ACCESS_KEY_ID")?, variable("AWS_SECRET_ACCESS_KEY")?);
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

    fn is_true(&self, property: &str) -> bool {
        let value = self.setting(property, None);
        value.is_some_and(|text| text.eq_ignore_ascii_case("true"))
    }

    /// The variable `AWS_<PROPERTY>`, or else the profile's property. In both places, a value for the `service` wins.
    fn setting(&self, property: &str, service: Option<&str>) -> Option<String> {
        let variable = format!("AWS_{}", property.to_uppercase());
        let mut setting = EnvConfigValue::new().env(&variable).profile(property);
        if let Some(service) = service {
            setting = setting.service_id(service);
        }
        let (value, _) = setting.load(&self.variables, self.profile.as_ref())?;
        Some(value.into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn environment(variables: &[(&str, &str)]) -> Environment {
        let config = "[default]\nregion = us-east-2\nuse_fips_endpoint = true\nservices = local\n\
                      endpoint_url = http://127.0.0.1:1\n\
                      [services local]\ndynamodb =\n  endpoint_url = http://127.0.0.1:2\n";
        let (files, location) =
            (Fs::from_slice(&[("config", config)]), Env::from_slice(&[("AWS_CONFIG_FILE", "config")]));
        let profile = profile::load(&files, &location, &Default::default(), None).await;
        Environment { variables: Env::from_slice(variables), profile: Some(profile.unwrap()) }
    }

    #[tokio::test]
    async fn variables_win_over_a_services_section_and_that_over_the_profile() {
        let ports =
            |it: Environment| [it.endpoint(), it.s3_endpoint()].map(|url| url.and_then(|url| url.chars().last()));
        assert_eq!(ports(environment(&[]).await), [Some('2'), Some('1')]);
        let s3 = ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:3");
        let all = ("AWS_ENDPOINT_URL", "http://127.0.0.1:4");
        assert_eq!(ports(environment(&[s3, all]).await), [Some('4'), Some('3')]);
        let ignored = ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "TRUE");
        assert_eq!(ports(environment(&[all, ignored]).await), [None; 2]);
    }

    #[tokio::test]
    async fn the_region_and_the_endpoint_variant_come_from_variables_or_the_profile() {
        let url = |it: Environment| it.endpoint_variant().url("dynamodb", &it.region().unwrap());
        assert_eq!(url(environment(&[]).await), "https://dynamodb-fips.us-east-2.amazonaws.com");
        let variables = [
            ("AWS_DEFAULT_REGION", "eu-west-1"),
            ("AWS_USE_FIPS_ENDPOINT", "false"),
            ("AWS_USE_DUALSTACK_ENDPOINT", "true"),
        ];
        assert_eq!(url(environment(&variables).await), "https://dynamodb.eu-west-1.api.aws");
    }
}
