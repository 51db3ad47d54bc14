//! Turns a [`Request`] into signed HTTP, applying its overrides of method, path and headers.

use std::time::SystemTime;

use crate::http::origin;
use crate::sign::{Headers, Signer};
use crate::{Request, Unreachable};

/// The method, URL and headers of a signed request.
#[derive(Clone, Debug)]
pub(super) struct SignedRequest {
    pub method: String,
    pub url: String,
    pub headers: Headers,
}

impl SignedRequest {
    /// Builds and signs the HTTP request for the endpoint at `url`. Fails if the URL or a header is invalid.
    pub fn new(request: &Request, url: &str, signer: Signer<'_>, time: SystemTime) -> Result<Self, Unreachable> {
        let mut signed = Self {
            method: request.method.clone().unwrap_or_else(|| "POST".to_owned()),
            url: match &request.path {
                Some(path) => format!("{}{path}", origin(url)),
                None => format!("{}/", url.trim_end_matches('/')),
            },
            headers: vec![
                ("content-type".to_owned(), "application/x-amz-json-1.0".to_owned()),
                ("content-length".to_owned(), request.body.len().to_string()),
            ],
        };
        if let Some(target) = &request.target {
            signed.set_header("x-amz-target", Some(target));
        }
        signed.apply_header_overrides(request);
        let signature = signer.headers_at(time, &signed.method, &signed.url, &signed.headers, &request.body)?;
        signed.headers.extend(signature);
        // Apply the overrides again: they may replace or remove Authorization and X-Amz-Date.
        signed.apply_header_overrides(request);
        Ok(signed)
    }

    fn apply_header_overrides(&mut self, request: &Request) {
        for (name, value) in &request.headers {
            self.set_header(&name.to_ascii_lowercase(), value.as_deref());
        }
    }

    /// Replaces a header, or removes it if `value` is `None`.
    fn set_header(&mut self, name: &str, value: Option<&str>) {
        self.headers.retain(|(header_name, _)| header_name != name);
        let header = value.map(|value| (name.to_owned(), value.to_owned()));
        self.headers.extend(header);
    }
}

#[cfg(test)]
mod tests {
    use aws_credential_types::Credentials;
    use serde_json::json;

    use super::*;

    fn signed_request(change: impl FnOnce(&mut Request)) -> SignedRequest {
        let mut request = Request::of("ListTables", &json!({}));
        change(&mut request);
        let signer = Signer {
            service: "dynamodb",
            region: "us-east-1",
            credentials: &Credentials::new("key", "secret", Some("token".to_owned()), None, "test"),
        };
        SignedRequest::new(&request, "http://127.0.0.1:8000/", signer, SystemTime::now()).unwrap()
    }

    fn header<'a>(signed: &'a SignedRequest, name: &str) -> Option<&'a str> {
        let mut headers = signed.headers.iter();
        let found = headers.find(|(header_name, _)| header_name.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.as_str())
    }

    #[test]
    fn the_signature_covers_the_target_header_and_the_session_token() {
        let signed = signed_request(|_| {});
        assert_eq!((signed.method.as_str(), signed.url.as_str()), ("POST", "http://127.0.0.1:8000/"));
        let signature = header(&signed, "authorization").unwrap();
        assert!(signature.contains("Credential=key/"), "{signature}");
        assert!(signature.contains("/us-east-1/dynamodb/aws4_request"), "{signature}");
        assert!(signature.contains("x-amz-security-token;x-amz-target"), "{signature}");
        assert_eq!(header(&signed, "x-amz-security-token"), Some("token"));
    }

    #[test]
    fn overrides_also_replace_signature_headers() {
        let signed = signed_request(|request| {
            request.path = Some("/elsewhere".to_owned());
            request.method = Some("PUT".to_owned());
            request.headers =
                vec![("Authorization".to_owned(), None), ("X-Amz-Target".to_owned(), Some("Other.Thing".to_owned()))];
        });
        assert_eq!((signed.method.as_str(), signed.url.as_str()), ("PUT", "http://127.0.0.1:8000/elsewhere"));
        assert_eq!(header(&signed, "authorization"), None);
        assert_eq!(header(&signed, "x-amz-target"), Some("Other.Thing"));
    }
}
