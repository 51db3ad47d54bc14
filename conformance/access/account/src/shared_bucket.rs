//! Implements `--bucket`: each bucket that a test run would create becomes a folder in an existing bucket.
//!
//! Locations are translated in requests, and translated back in responses and manifests, so the tests need no changes.
//! Data files pass through untouched. A request that cannot be confined to a folder is sent untranslated, so it never
//! reaches the real bucket.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, Mutex, PoisonError};

use futures::future::BoxFuture;
use lookback_client::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_client::wrapper::{S3Action, S3Reply, S3Request};
use lookback_client::{RawAnswer, Request, Target, Unreachable, adapt_headers};
use lookback_formats::Md5;
use serde_json::Value;

use super::names::PREFIX;

/// The key of the empty object that marks a folder as created. It is stored in S3, so a later invocation finds it too.
const FOLDER_MARKER: &str = ".lookback";
/// The longest PREFIX in `--bucket NAME/PREFIX`. It leaves room for the longest valid S3 key prefix that a case sends.
const ROOT_BYTES_MAX: usize = 200;
/// The shortest S3Prefix that DynamoDB accepts.
const EXPORT_PREFIX_CHARS_MIN: usize = 3;

/// An existing bucket and a prefix in it, parsed from `NAME`, `NAME/PREFIX` or `s3://NAME/PREFIX`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketLocation {
    name: String,
    /// The key prefix under which the folders are created. Empty, or ends with a slash.
    root: String,
}

impl FromStr for BucketLocation {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match split_bucket_location(text) {
            Some((name, root)) if (3..=63).contains(&name.len()) && root.len() <= ROOT_BYTES_MAX => {
                let name = name.to_owned();
                Ok(Self { name, root })
            }
            _ => Err(format!(
                "give NAME or NAME/PREFIX in letters, digits and . _ = -, with a prefix of at most {ROOT_BYTES_MAX} characters"
            )),
        }
    }
}

/// The name and the prefix in `NAME`, `NAME/PREFIX` or `s3://NAME/PREFIX`, if all their segments are plain. The prefix
/// is empty, or ends with a slash.
pub fn split_bucket_location(text: &str) -> Option<(&str, String)> {
    let text = text.strip_prefix("s3://").unwrap_or(text);
    let text = text.trim_end_matches('/');
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._=-".contains(it);
    let is_plain = |part: &str| !matches!(part, "" | "." | "..") && part.chars().all(is_allowed);
    let is_valid = text.split('/').all(is_plain);
    is_valid.then(|| match text.split_once('/') {
        Some((name, prefix)) => (name, format!("{prefix}/")),
        None => (text, String::new()),
    })
}

impl fmt::Display for BucketLocation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "s3://{}/{}", self.name, self.root)
    }
}

/// The JSON pointers to the bucket name and the key prefix in a request of this operation.
fn location_pointers(operation: &str) -> Option<(&'static str, &'static str)> {
    match operation {
        "ExportTableToPointInTime" => Some(("/S3Bucket", "/S3Prefix")),
        "ImportTable" => Some(("/S3BucketSource/S3Bucket", "/S3BucketSource/S3KeyPrefix")),
        _ => None,
    }
}

/// Whether an export or import cannot be redirected to a folder: its key prefix is missing, is too short, or would mean
/// something else inside a folder.
pub fn needs_own_bucket(request: &Request) -> bool {
    let Some((bucket, prefix)) = location_pointers(request.operation.name()) else {
        return false;
    };
    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let text = |pointer| body.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    let chars_min = if request.operation == "ImportTable".into() { 1 } else { EXPORT_PREFIX_CHARS_MIN };
    text(bucket).starts_with(PREFIX)
        && (text(prefix).chars().count() < chars_min
            || text(prefix).starts_with(['/', '.'])
            || escapes_folder(text(prefix)))
}

/// Whether a key has a `..` segment, which URL normalisation could resolve to an object outside the run's folder.
fn escapes_folder(key: &str) -> bool {
    key.split(['/', '\\']).any(|part| part == "..")
}

/// A target whose buckets are folders at a [`BucketLocation`].
pub struct SharedBucket {
    inner: Arc<dyn Target>,
    location: BucketLocation,
    /// The folder of each import, by its ARN. ListImports does not report the prefix that names it (record 20.1).
    import_folders: Mutex<BTreeMap<String, String>>,
}

impl SharedBucket {
    /// Wraps a target that has S3.
    pub fn new(inner: Arc<dyn Target>, location: BucketLocation) -> Self {
        Self { inner, location, import_folders: Mutex::default() }
    }

    /// The folder that a description of an export or an import is about, if it is one of a run.
    fn folder_of(&self, description: &Value) -> Option<String> {
        let text = |pointer| description.pointer(pointer)?.as_str();
        let prefix = text("/S3Prefix").or_else(|| text("/S3BucketSource/S3KeyPrefix"));
        let folder = prefix
            .and_then(|it| it.strip_prefix(&self.location.root)?.split_once('/'))
            .filter(|it| it.0.starts_with(PREFIX))
            .map(|it| it.0.to_owned());
        let Some(arn) = text("/ImportArn") else {
            return folder;
        };
        let mut folders = (self.import_folders.lock()).unwrap_or_else(PoisonError::into_inner);
        folders.extend(folder.map(|it| (arn.to_owned(), it)));
        folders.get(arn).cloned()
    }

    fn real_s3(&self) -> Result<&dyn Buckets, S3Error> {
        self.inner.buckets().ok_or_else(|| S3Error::NoS3(self.location.to_string()))
    }

    /// The key in the real bucket for an object of one of the run's buckets.
    fn real_key(&self, bucket: &str, key: &str) -> Result<String, S3Error> {
        if !bucket.starts_with(PREFIX) || bucket.contains('/') || escapes_folder(key) {
            return Err(S3Error::Refused(format!("{bucket}/{key} is outside the run's folders in {}", self.location)));
        }
        Ok(format!("{}{bucket}/{key}", self.location.root))
    }

    /// The names of the folders that runs have created.
    async fn folders(&self) -> Result<Vec<String>, S3Error> {
        let BucketLocation { name, root } = &self.location;
        let prefix = format!("{root}{PREFIX}");
        let listed = self.real_s3()?.list(name, &prefix).await?;
        let folders = listed.iter().filter_map(|object| Some(object.key.strip_prefix(root)?.split_once('/')?.0));
        let folders = BTreeSet::from_iter(folders).into_iter();
        Ok(folders.map(str::to_owned).collect())
    }

    /// Lists a folder, including its marker, with keys relative to it.
    async fn list_folder(&self, bucket: &str, prefix: &str) -> Result<Vec<ListedObject>, S3Error> {
        let folder = self.real_key(bucket, "")?;
        let listed = self.real_s3()?.list(&self.location.name, &self.real_key(bucket, prefix)?).await?;
        let relative =
            |object: ListedObject| Some(ListedObject { key: object.key.strip_prefix(&folder)?.to_owned(), ..object });
        Ok(listed.into_iter().filter_map(relative).collect())
    }

    /// Rewrites an export or import to use the real bucket and prefix. `None` unless the request can be confined to a
    /// folder that exists.
    async fn translate(&self, request: &Request) -> Result<Option<Request>, S3Error> {
        let Some((bucket_pointer, prefix_pointer)) = location_pointers(request.operation.name()) else {
            return Ok(None);
        };
        let mut body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let text = |pointer| body.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        let Ok(prefix) = self.real_key(text(bucket_pointer), text(prefix_pointer)) else {
            return Ok(None);
        };
        if needs_own_bucket(request) || self.list_folder(text(bucket_pointer), FOLDER_MARKER).await?.is_empty() {
            return Ok(None);
        }
        for (pointer, real) in [(bucket_pointer, self.location.name.clone()), (prefix_pointer, prefix)] {
            if let Some(value) = body.pointer_mut(pointer) {
                *value = real.into();
            }
        }
        Ok(Some(Request { body: body.to_string().into(), ..request.clone() }))
    }

    /// Replaces the real bucket and prefix by the requested ones in each export or import description in `value`.
    fn translate_locations_back(&self, value: &mut Value) {
        if let Some(bucket) = self.folder_of(value) {
            *value = serde_json::from_str(&self.translate_text_back(&bucket, &value.to_string())).unwrap_or_default();
            return;
        }
        match value {
            Value::Array(values) => values.iter_mut().for_each(|it| self.translate_locations_back(it)),
            Value::Object(members) => members.values_mut().for_each(|it| self.translate_locations_back(it)),
            _ => {}
        }
    }

    /// Replaces the real bucket name by `bucket`, and removes the folder from keys. Edits the JSON as text, because
    /// test cases also check the formatting of manifests.
    fn translate_text_back(&self, bucket: &str, text: &str) -> String {
        let BucketLocation { name, root } = &self.location;
        // "3Bucket" matches both `S3Bucket` in responses and `s3Bucket` in manifests.
        ["3Bucket\":", "3Bucket\": "].iter().fold(text.replace(&format!("\"{root}{bucket}/"), "\""), |text, member| {
            text.replace(&format!("{member}\"{name}\""), &format!("{member}\"{bucket}\""))
        })
    }

    fn translate_manifest_back(&self, bucket: &str, bytes: Vec<u8>) -> Vec<u8> {
        String::from_utf8(bytes)
            .map_or_else(|error| error.into_bytes(), |text| self.translate_text_back(bucket, &text).into_bytes())
    }

    /// Manifests and their checksum files are translated back.
    async fn fetch(&self, bucket: &str, key: &str) -> Result<FetchedObject, S3Error> {
        let (s3, name, key) = (self.real_s3()?, &self.location.name, self.real_key(bucket, key)?);
        let mut object = s3.get(name, &key).await?;
        match key
            .rsplit_once('.')
            .filter(|(stem, _)| stem.ends_with("/manifest-summary") || stem.ends_with("/manifest-files"))
        {
            Some((_, "json")) => object.bytes = self.translate_manifest_back(bucket, object.bytes),
            Some((stem, _)) => {
                let manifest = match s3.get(name, &format!("{stem}.json")).await {
                    Err(S3Error::Missing(_)) => return Ok(object),
                    other => other?.bytes,
                };
                // The checksum is replaced only if it matches the real manifest, so a wrong checksum stays wrong.
                let (real, translated) = (Md5::of(&manifest), Md5::of(self.translate_manifest_back(bucket, manifest)));
                object.bytes = String::from_utf8_lossy(&object.bytes)
                    .replace(&real.to_base64(), &translated.to_base64())
                    .into_bytes();
            }
            None => {}
        }
        Ok(object)
    }
}

impl lookback_client::wrapper::Wrapper for SharedBucket {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            let translated = self.translate(request).await.map_err(|error| Unreachable::Broken(error.to_string()))?;
            let mut answer = self.inner.call(translated.as_ref().unwrap_or(request)).await?;
            let has_locations = request.operation.is_about_exports() || request.operation.is_about_imports();
            if has_locations
                && answer.status == 200
                && let Ok(mut body) = serde_json::from_slice(&answer.body)
            {
                self.translate_locations_back(&mut body);
                let old = std::mem::replace(&mut answer.body, body.to_string().into_bytes());
                adapt_headers(&mut answer.headers, &old, &answer.body);
            }
            Ok(answer)
        })
    }

    fn buckets_are_prefixes(&self) -> Option<bool> {
        Some(true)
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> BoxFuture<'a, Result<S3Reply, S3Error>> {
        let (bucket, key) = (request.bucket, request.key);
        Box::pin(async move {
            match request.action {
                S3Action::Names => self.folders().await.map(S3Reply::Names),
                S3Action::Get => self.fetch(bucket, key).await.map(S3Reply::Object),
                S3Action::List => {
                    let mut listed = self.list_folder(bucket, key).await?;
                    listed.retain(|object| object.key != FOLDER_MARKER);
                    Ok(S3Reply::Listed(listed))
                }
                S3Action::Create => {
                    let marked = self.put(bucket, FOLDER_MARKER, Vec::new());
                    marked.await.map(S3Reply::Done)
                }
                S3Action::Remove => {
                    for object in self.list_folder(bucket, "").await? {
                        self.delete(bucket, &object.key).await?;
                    }
                    Ok(S3Reply::Done(()))
                }
                // It would be the policy of the user's bucket.
                S3Action::PutPolicy(_) => Err(S3Error::Refused("this S3 has no policies".to_owned())),
                action @ (S3Action::Put(_) | S3Action::PutEncrypted(..) | S3Action::Encryption | S3Action::Delete) => {
                    let real = S3Request { action, bucket: &self.location.name, key: &self.real_key(bucket, key)? };
                    real.send(self.inner.as_ref()).await
                }
            }
        })
    }
}

lookback_client::target_from_wrapper!(SharedBucket);

#[cfg(test)]
mod tests {
    use lookback_in_process::model::Model;

    use super::*;

    async fn shared() -> SharedBucket {
        let model = Model::new(Default::default());
        model.buckets().unwrap().create("ours").await.unwrap();
        SharedBucket::new(Arc::new(model), "s3://ours/tests/".parse().unwrap())
    }

    #[tokio::test]
    async fn a_wrong_checksum_of_a_manifest_stays_wrong() {
        let (shared, manifest) = (shared().await, r#"{"s3Bucket":"ours","s3Prefix":"tests/lb-1/x"}"#);
        shared.put("lb-1", "x/manifest-summary.json", manifest.into()).await.unwrap();
        let read = shared.get("lb-1", "x/manifest-summary.json").await.unwrap().bytes;
        assert_eq!(read, br#"{"s3Bucket":"lb-1","s3Prefix":"x"}"#);
        for (content, is_right) in [(manifest, true), ("other", false)] {
            shared.put("lb-1", "x/manifest-summary.md5", Md5::of(content).to_base64().into()).await.unwrap();
            let checksum = shared.get("lb-1", "x/manifest-summary.md5").await.unwrap().bytes;
            assert_eq!(checksum == Md5::of(&read).to_base64().as_bytes(), is_right);
        }
    }

    #[tokio::test]
    async fn locations_outside_the_runs_folders_are_rejected() {
        let shared = shared().await;
        shared.create("lb-1").await.unwrap();
        for (bucket, key) in [("lb-1", "../payroll"), ("payroll", "x"), ("lb-1/..", "x")] {
            assert!(shared.delete(bucket, key).await.is_err(), "{bucket} {key}");
        }
        let whole_bucket = Request::of("ImportTable", &serde_json::json!({ "S3BucketSource": { "S3Bucket": "lb-1" } }));
        assert!(shared.translate(&whole_bucket).await.unwrap().is_none());
        for text in ["", "s3://", "ours/../x", "ours//x", "https://ours"] {
            assert!(text.parse::<BucketLocation>().is_err(), "{text}");
        }
    }
}
