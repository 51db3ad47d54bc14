//! The proxies that HTTPS_PROXY, HTTP_PROXY and NO_PROXY name. They apply only to commands that are directed at AWS.

use std::env;
use std::net::IpAddr;

use aws_smithy_http_client::proxy::ProxyConfig;
use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};

/// The proxy settings of the environment.
#[derive(Clone, Default)]
pub(crate) struct Proxies {
    http: String,
    https: String,
    exceptions: String,
}

impl Proxies {
    /// Reads the variables. As for the AWS CLI, a lower-case name wins and ALL_PROXY is ignored.
    pub fn of_environment() -> Self {
        let variable = |name: &str| {
            let value = env::var(name).or_else(|_| env::var(name.to_uppercase()));
            value.unwrap_or_default()
        };
        Self { http: variable("http_proxy"), https: variable("https_proxy"), exceptions: variable("no_proxy") }
    }

    /// The proxy for a URL. A proxy on another machine cannot reach this one's loopback addresses, and is not asked to.
    pub fn for_url(&self, url: &Uri) -> Option<Intercept> {
        let matcher = Matcher::builder().http(&self.http).https(&self.https);
        let proxy = matcher.no(&self.exceptions).build_lossy().intercept(url)?;
        let is_http = matches!(proxy.uri().scheme_str(), Some("http" | "https"));
        (is_http && (is_loopback(proxy.uri()) || !is_loopback(url))).then_some(proxy)
    }

    /// The proxy of the credential providers. Their requests without TLS go to the machine's own metadata service,
    /// directly.
    pub fn for_credentials(&self) -> Option<ProxyConfig> {
        let url = match self.https.as_str() {
            "" => return None,
            url if url.contains("://") => url.to_owned(),
            address => format!("http://{address}"),
        };
        Some(ProxyConfig::https(url).ok()?.no_proxy(&self.exceptions))
    }
}

fn is_loopback(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_serves_its_scheme_except_for_loopback_and_listed_hosts() {
        let proxies = Proxies {
            http: "socks5://socks.example:1080".to_owned(),
            https: "proxy.example:3128".to_owned(),
            exceptions: ".internal.example".to_owned(),
        };
        for (url, is_proxied) in [
            ("https://service.example", true),
            ("http://service.example", false),
            ("https://service.internal.example", false),
            ("https://localhost:8000", false),
            ("https://[::1]:8000", false),
        ] {
            let proxy = proxies.for_url(&url.parse().unwrap());
            assert_eq!(proxy.is_some(), is_proxied, "{url}");
        }
        assert!(proxies.for_credentials().is_some());
        assert!(Proxies::default().for_credentials().is_none());
    }
}
