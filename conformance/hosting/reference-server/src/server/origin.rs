//! Rejects cross-site requests from web pages. The server verifies no signatures, and a browser lets any page send
//! requests to loopback.

use axum::http::{HeaderMap, header};
use url::{Host, Url};

/// Top-level domains that cannot be registered, so another site cannot make them resolve to this machine.
const PRIVATE_DOMAINS: [&str; 4] = ["localhost", "local", "internal", "test"];

/// Rejects a request that a browser sends for a page which is not served from this machine.
pub(super) fn check(headers: &HeaderMap) -> Result<(), &'static str> {
    let header_text = |name| Some(headers.get(name)?.to_str().unwrap_or_default());
    // An Origin that equals the Host proves nothing: DNS rebinding makes the two equal as well.
    if header_text(header::ORIGIN).is_some_and(|origin| !is_loopback(origin)) {
        return Err("the Origin is a foreign web page; send the request from a program, or from a page on localhost");
    }
    // After DNS rebinding a GET has no Origin. Programs may use any Host: containers and proxies have arbitrary names.
    let is_browser = headers.contains_key(header::REFERER)
        || header_text(header::USER_AGENT).is_some_and(|agent| agent.starts_with("Mozilla/"));
    if is_browser && header_text(header::HOST).is_some_and(|host| !is_private(host)) {
        return Err("a browser cannot use this Host; use localhost or the IP address of the server");
    }
    Ok(())
}

fn is_loopback(origin: &str) -> bool {
    Url::parse(origin).is_ok_and(|url| match url.host() {
        Some(Host::Domain(name)) => name.rsplit('.').next() == Some("localhost"),
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    })
}

/// Whether a host is an IP address, or a name outside the public DNS.
fn is_private(host: &str) -> bool {
    Url::parse(&format!("http://{host}")).is_ok_and(|url| {
        let labels = url.domain().and_then(|name| name.rsplit_once('.'));
        labels.is_none_or(|(_, top_level_domain)| PRIVATE_DOMAINS.contains(&top_level_domain))
    })
}
