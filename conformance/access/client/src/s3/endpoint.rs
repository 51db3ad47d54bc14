//! Streaming reads and writes of arbitrary keys at an S3 endpoint.
//!
//! An S3 key may have leading, trailing or doubled slashes; an `object_store` path may not. So everything before the
//! last such slash is appended to the bucket's address, and only the rest is passed as a path. In listings,
//! `object_store` strips leading slashes, which this module restores, and rejects keys with doubled slashes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, Result};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use url::Url;

use super::store::{configure, error, list};

/// The characters of a key that are escaped in a URL.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b'/');

/// The buckets at an S3 endpoint. Credentials and region come from environment variables.
#[derive(Debug)]
pub struct S3Endpoint {
    url: Url,
    /// One client for each bucket address, so that connections are reused.
    clients: Mutex<BTreeMap<String, Arc<AmazonS3>>>,
}

impl S3Endpoint {
    /// The buckets at this URL.
    pub fn new(url: Url) -> Self {
        Self { url, clients: Mutex::default() }
    }

    /// The client for a bucket name, optionally followed by a key prefix.
    fn client(&self, address: &str) -> Result<Arc<AmazonS3>> {
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get(address) {
            return Ok(Arc::clone(client));
        }
        let mut builder = AmazonS3Builder::from_env();
        if std::env::var_os("AWS_ACCESS_KEY_ID").is_none() {
            // Without keys, `object_store` would contact the instance metadata service.
            builder = builder.with_access_key_id("lookback").with_secret_access_key("lookback");
        }
        let client = Arc::new(configure(builder, &self.url, address, &Default::default()).build()?);
        clients.insert(address.to_owned(), Arc::clone(&client));
        Ok(client)
    }

    /// The store and the path that address an object.
    ///
    /// # Errors
    /// The key has a segment `.` or `..`, which URL normalisation would remove.
    pub fn locate(&self, bucket: &str, key: &str) -> Result<(Arc<dyn ObjectStore>, Path)> {
        let (prefix, path) = split_key(key).ok_or_else(|| {
            error(format!("the key {key:?} has a part \".\" or \"..\", and cannot be named at an endpoint"))
        })?;
        let address = match prefix {
            None => bucket.to_owned(),
            Some(prefix) => format!("{bucket}/{}", utf8_percent_encode(prefix, ESCAPED)),
        };
        Ok((self.client(&address)?, path))
    }

    /// The objects whose keys start with `prefix`, in any order.
    ///
    /// # Errors
    /// A request fails, or the listing does not end.
    pub async fn list(&self, bucket: &str, prefix: &str) -> Result<Vec<(String, ObjectMeta)>> {
        let client = self.client(bucket)?;
        let listed = list(&client, prefix, None).await?.objects;
        if prefix.starts_with('/') {
            return Ok(listed.into_iter().map(with_slash).collect());
        }
        let mut all: Vec<_> = listed.into_iter().map(without_slash).collect();
        if prefix.is_empty() {
            // Keys with a leading slash are in `all` already, but have lost the slash.
            for meta in list(&client, "/", None).await?.objects {
                let (key, meta) = with_slash(meta);
                let key_without_slash = meta.location.as_ref();
                if let Some(index) = all.iter().position(|(key, _)| key == key_without_slash) {
                    all.swap_remove(index);
                }
                all.push((key, meta));
            }
        }
        Ok(all)
    }
}

fn with_slash(meta: ObjectMeta) -> (String, ObjectMeta) {
    (format!("/{}", meta.location), meta)
}

fn without_slash(meta: ObjectMeta) -> (String, ObjectMeta) {
    (meta.location.to_string(), meta)
}

/// Splits a key at the last slash that a path cannot represent, if there is one.
fn split_key(key: &str) -> Option<(Option<&str>, Path)> {
    let exact_path = |key: &str| Path::parse(key).ok().filter(|path| path.as_ref() == key);
    if let Some(path) = exact_path(key).filter(|_| !key.is_empty()) {
        return Some((None, path));
    }
    let slash = match key.rfind("//") {
        _ if key.ends_with('/') => key.len() - 1,
        Some(first) => first + 1,
        None => 0,
    };
    let (prefix, rest) = key.split_at_checked(slash)?;
    let is_dot_segment = |part: &str| matches!(part, "." | "..");
    if prefix.split('/').any(is_dot_segment) {
        return None;
    }
    Some((Some(prefix), exact_path(rest.strip_prefix('/')?)?))
}

#[cfg(test)]
mod tests {
    use object_store::aws::AmazonS3ConfigKey;

    use super::*;

    #[test]
    fn an_explicit_endpoint_overrides_endpoints_from_the_environment() {
        let elsewhere = "http://127.0.0.1:1";
        let keys = [AmazonS3ConfigKey::Endpoint, AmazonS3ConfigKey::S3Endpoint];
        let environment = keys.iter().fold(AmazonS3Builder::new(), |builder, key| builder.with_config(*key, elsewhere));
        for (endpoint, expected) in [
            ("http://127.0.0.1:9000/", "http://127.0.0.1:9000"),
            ("https://s3-fips.example", "https://files.s3-fips.example/"),
        ] {
            let builder = configure(environment.clone(), &endpoint.parse().unwrap(), "files/", &Default::default());
            for key in &keys {
                let url = builder.get_config_value(key);
                assert_eq!(url.as_deref(), Some(expected), "{key:?}");
            }
        }
    }

    #[test]
    fn a_key_is_split_at_the_last_slash_that_a_path_cannot_represent() {
        for (key, expected) in [
            ("a", Some((None, "a"))),
            ("a/b.gz", Some((None, "a/b.gz"))),
            ("/a", Some((Some(""), "a"))),
            ("/a/b", Some((Some(""), "a/b"))),
            ("//a", Some((Some("/"), "a"))),
            ("a//b/c", Some((Some("a/"), "b/c"))),
            ("/a//b", Some((Some("/a/"), "b"))),
            ("a/", Some((Some("a"), ""))),
            ("a//", Some((Some("a/"), ""))),
            ("", None),
            ("a/../b", None),
            ("../a//b", None),
            ("/.", None),
        ] {
            let parts = split_key(key);
            let parts = parts.as_ref().map(|(prefix, path)| (*prefix, path.as_ref()));
            assert_eq!(parts, expected, "{key}");
        }
    }
}
