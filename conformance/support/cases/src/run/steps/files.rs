//! `put`, `objects`, `object`: steps that write and read S3 objects.

use std::io::{Read, Write};

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use lookback_formats::Md5;
use lookback_traffic::machine::FLUSH;
use serde_json::{Map, Value, json};

use crate::case::files::{Compress, ObjectStep, ObjectsStep, POLICY_KEY, PutStep};
use crate::case::{Case, Expectation, generated};
use crate::judge::response;
use crate::run::Answer;
use crate::run::observe::assembled::Assembled;
use crate::run::observe::session::{Session, Stop};
use crate::target::RawAnswer;
use crate::target::buckets::{Buckets, FetchedObject, S3Error};
use crate::verdict::reason::{NOT_SHOWN, Prerequisite};
use lookback_client::ledger::Resource;

/// The largest object after decompression, in MiB.
const DECOMPRESSED_MIB_MAX: u64 = 256;

impl<'a> Session<'a> {
    /// The target's S3.
    pub(in crate::run) fn buckets(&self) -> Result<&'a dyn Buckets, Stop> {
        let target = self.target;
        target
            .buckets()
            .ok_or_else(|| Stop::Unsupported(Prerequisite::S3.reason()))
    }

    /// Converts an S3 error to the reason for ending the case. Only a missing bucket or object is a failure.
    pub(in crate::run) fn s3_error(&self, error: S3Error) -> Stop {
        match error {
            S3Error::NoS3(endpoint) => {
                Stop::Unsupported(format!("no S3 at {endpoint}: --s3-endpoint"))
            }
            S3Error::Unreachable(error) => Stop::Indeterminate(format!("{}: {error}", self.step())),
            S3Error::Missing(resource) => {
                self.fail_with(&format!("the {resource}"), "nothing of that name")
            }
            S3Error::Refused(message) => Stop::Indeterminate(format!("{}: {message}", self.step())),
        }
    }

    /// Creates the buckets of the case and stores their names in `${name}` variables.
    pub(in crate::run) async fn prepare_buckets(&mut self) -> Result<(), Stop> {
        let case: &Case = self.case;
        for name in &case.buckets {
            self.step_label = format!("preparation of bucket {name}");
            let bucket_name = format!("{}-{name}", self.prefix).to_ascii_lowercase();
            let created = self.buckets()?.create(&bucket_name).await;
            // After any other error the bucket may exist.
            if !matches!(created, Err(S3Error::NoS3(_))) {
                self.created.adopt(Resource::Bucket(bucket_name.clone()));
            }
            created.map_err(|error| match error {
                S3Error::Refused(message) | S3Error::Missing(message) => {
                    Stop::Unsupported(format!("cannot create a bucket: {message}"))
                }
                other => self.s3_error(other),
            })?;
            self.bindings.set(name, bucket_name);
        }
        Ok(())
    }

    pub(in crate::run) async fn run_put(&mut self, step: &PutStep) -> Result<(), Stop> {
        let key = self.text(&step.put).await?;
        let bucket = self.text(&step.bucket).await?;
        if let Some(reference) = generated::data_reference(step.lines.as_ref()) {
            for (name, bytes) in self.source_objects(reference, step.compress).await? {
                self.check_interrupted()?;
                self.put_object(&bucket, &format!("{key}{name}"), bytes)
                    .await?;
            }
            return Ok(());
        }
        let (mut flushed, mut bytes) = (Vec::new(), Vec::new());
        for line in step.lines.iter().flatten() {
            if line.get(FLUSH).is_some() {
                flushed.extend(compressed(std::mem::take(&mut bytes), step.compress));
                continue;
            }
            match self.value(line).await? {
                Value::String(text) => bytes.extend_from_slice(text.as_bytes()),
                other => bytes.extend_from_slice(other.to_string().as_bytes()),
            }
            bytes.push(b'\n');
        }
        if let Some(text) = &step.text {
            bytes.extend_from_slice(self.text(text).await?.as_bytes());
        }
        if key == POLICY_KEY {
            return match self.buckets()?.put_policy(&bucket, bytes).await {
                Err(error @ S3Error::Unreachable(_)) => Err(self.s3_error(error)),
                put => put.map_err(|error| {
                    Stop::StateNotReached(format!("{NOT_SHOWN}S3 takes no bucket policy: {error}"))
                }),
            };
        }
        flushed.extend(compressed(bytes, step.compress));
        self.put_object(&bucket, &key, flushed).await
    }

    async fn put_object(&self, bucket: &str, key: &str, bytes: Vec<u8>) -> Result<(), Stop> {
        let put = self.buckets()?.put(bucket, key, bytes).await;
        put.map_err(|error| self.s3_error(error))
    }

    pub(in crate::run) async fn run_objects(&mut self, step: &ObjectsStep) -> Result<(), Stop> {
        let bucket = self.text(&step.objects).await?;
        let prefix = self
            .text(step.prefix.as_deref().unwrap_or_default())
            .await?;
        let listed = self.buckets()?.list(&bucket, &prefix).await;
        let listed = listed.map_err(|error| self.s3_error(error))?;
        let keys: Vec<&str> = listed.iter().map(|object| object.key.as_str()).collect();
        let sizes = listed
            .iter()
            .map(|object| (object.key.clone(), json!(object.size)));
        let sizes: Map<String, Value> = sizes.collect();
        let body = json!({ "keys": keys, "sizes": sizes });
        self.check_s3_data(body, step.expect.as_ref(), &step.bind)
            .await
    }

    pub(in crate::run) async fn run_object(&mut self, step: &ObjectStep) -> Result<(), Stop> {
        let key = self.text(&step.object).await?;
        let bucket = self.text(&step.bucket).await?;
        let fetched = self.fetch(&bucket, &key).await?;
        self.check_s3_data(properties(&fetched), step.expect.as_ref(), &step.bind)
            .await
    }

    pub(in crate::run) async fn fetch(
        &self,
        bucket: &str,
        key: &str,
    ) -> Result<FetchedObject, Stop> {
        let fetched = self.buckets()?.get(bucket, key).await;
        fetched.map_err(|error| self.s3_error(error))
    }

    /// Checks data from S3 as if it were the body of a response.
    pub(in crate::run) async fn check_s3_data(
        &mut self,
        body: Value,
        expect: Option<&Expectation>,
        bind: &std::collections::BTreeMap<String, String>,
    ) -> Result<(), Stop> {
        let answer = Assembled::Files.marked(into_answer(body));
        if let Some(expectation) = expect {
            let expectation = self.expectation(expectation).await?;
            let differences = response::findings(&expectation, &answer);
            if !differences.is_empty() {
                self.replace_last_answer(&answer);
                return Err(self.fail(differences));
            }
        }
        if self.case.unspecified.is_some() {
            self.observe(&answer);
        }
        self.bind(bind, &answer, false)
    }

    /// Makes a failure show this data instead of the last DynamoDB response.
    pub(in crate::run) fn replace_last_answer(&mut self, answer: &Answer) {
        if let Some((request, _)) = self.last_exchange.take() {
            self.last_exchange = Some((request, Some(answer.clone())));
        }
    }
}

/// Wraps a value as a successful response.
pub(in crate::run) fn into_answer(body: Value) -> Answer {
    let raw = RawAnswer {
        status: 200,
        body: body.to_string().into_bytes(),
        ..RawAnswer::default()
    };
    Answer {
        raw,
        json: Some(body),
    }
}

/// The properties of an object that a step can check.
fn properties(object: &FetchedObject) -> Value {
    let decompressed = decompress(&object.bytes);
    let gzip = object.bytes.starts_with(&[0x1f, 0x8b]);
    let text = decompressed
        .as_ref()
        .ok()
        .and_then(|decompressed| std::str::from_utf8(decompressed).ok());
    let json: Option<Value> = text.and_then(|text| serde_json::from_str(text).ok());
    let lines: Option<Vec<&str>> = text.map(|text| text.lines().collect());
    json!({
        "size": object.bytes.len(), "md5": Md5::of(&object.bytes).to_base64(), "etag": object.etag,
        "gzip": gzip, "text": text, "json": json, "lines": lines,
    })
}

/// Decompresses gzip; returns other bytes unchanged.
pub(in crate::run) fn decompress(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    if !bytes.starts_with(&[0x1f, 0x8b]) {
        return Ok(bytes.to_vec());
    }
    let mut decompressed = Vec::new();
    let mut decoder = MultiGzDecoder::new(bytes).take((DECOMPRESSED_MIB_MAX << 20) + 1);
    decoder.read_to_end(&mut decompressed)?;
    if decoder.limit() == 0 {
        return Err(std::io::Error::other(format!(
            "it decompresses to more than the limit of {DECOMPRESSED_MIB_MAX} MiB"
        )));
    }
    Ok(decompressed)
}

pub(in crate::run) fn compressed(bytes: Vec<u8>, compress: Option<Compress>) -> Vec<u8> {
    match compress {
        None => bytes,
        Some(Compress::Gzip) => gzip(&bytes),
        Some(Compress::Zstd) => zstd(&bytes),
    }
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing to a `Vec` cannot fail.
    let _ = encoder.write_all(bytes);
    encoder.finish().unwrap_or_default()
}

fn zstd(bytes: &[u8]) -> Vec<u8> {
    ruzstd::encoding::compress_to_vec(bytes, ruzstd::encoding::CompressionLevel::Fastest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decompression_stops_at_the_size_limit() {
        let one_mib = gzip(&vec![b' '; 1 << 20]);
        assert_eq!(decompress(&one_mib.repeat(2)).unwrap().len(), 2 << 20);
        let error = decompress(&one_mib.repeat(257)).err().unwrap();
        assert!(error.to_string().contains("limit of 256 MiB"), "{error}");
    }
}
