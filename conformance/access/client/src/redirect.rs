//! The one redirect that is followed: from HTTP to HTTPS on the same host and port. Any other would send signed
//! requests to a server that the user has not named.

use hyper::Uri;

/// Where a response redirects to.
pub(crate) fn location(status: u16, headers: &[(String, String)]) -> Option<&str> {
    let (_, location) = headers.iter().find(|(name, _)| name == "location")?;
    (300..400).contains(&status).then_some(location)
}

/// `url` with the scheme `https`, if `location` asks for no other host or port. Nothing else is taken from `location`.
pub(crate) fn upgraded(url: &str, location: &str) -> Option<String> {
    let address = |url: &str, scheme: &str, default_port| {
        let uri: Uri = url.parse().ok()?;
        let host = match uri.host()?.to_ascii_lowercase() {
            host if host == "localhost" => "127.0.0.1".to_owned(),
            host => host,
        };
        (uri.scheme_str()? == scheme).then(|| (host, uri.port_u16().unwrap_or(default_port)))
    };
    let (host, port) = address(url, "http", 80)?;
    // Without a port of its own, the new URL would name another.
    let keeps_port = url.parse::<Uri>().ok()?.port().is_some();
    let rest = url.strip_prefix("http:")?;
    (keeps_port && address(location, "https", 443)? == (host, port)).then(|| format!("https:{rest}"))
}

#[cfg(test)]
mod tests {
    use super::upgraded;

    #[test]
    fn only_the_scheme_may_change() {
        let url = "http://127.0.0.1:8000/db";
        for location in ["https://127.0.0.1:8000/", "https://LOCALHOST:8000/other"] {
            assert_eq!(upgraded(url, location).as_deref(), Some("https://127.0.0.1:8000/db"));
        }
        for location in [
            "https://127.0.0.1:8001/",
            "https://127.0.0.1/",
            "https://127.0.0.2:8000/",
            "https://127.0.0.1:8000@a.invalid/",
            url,
            "/db",
        ] {
            assert_eq!(upgraded(url, location), None, "{location}");
        }
        assert_eq!(upgraded("http://a.invalid", "https://a.invalid:80"), None);
    }
}
