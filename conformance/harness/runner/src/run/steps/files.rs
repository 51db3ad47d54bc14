//! `put`, `objects`, `object`: steps that write and read S3 objects.

use std::io::Write as _;
use std::sync::Arc;

use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_case_format::case::files::{Compress, FLUSH, ObjectStep, ObjectsStep, POLICY_KEY, PutStep};
use lookback_case_format::case::{Expectation, generated};
use lookback_client::RawAnswer;
use lookback_client::ledger::Resource;
use lookback_client::s3::{FetchedObject, S3Error};
use lookback_files::limits::{CASE_VALUE, Exceeded};
use lookback_findings::failure_report::S3File;
use lookback_findings::finding::Finding;
use lookback_findings::gzip::decompress;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_formats::Md5;
use lookback_judge::journal::{Fact, Stop};
use lookback_judge::judge::response;
use serde_json::{Value, json};

use super::generated::source::generated_objects;
use crate::run::Answer;
use crate::run::observe::assembled::Assembled;
use crate::run::observe::session::Session;
use crate::run::steps::generated::invalid_case;

/// Converts an S3 error to the reason for ending the case. Only a missing bucket or object is a failure.
pub fn s3_error(session: &Session<'_>, error: S3Error) -> Stop {
    match error {
        S3Error::NoS3(endpoint) => Stop::Unsupported(ReasonKind::NoS3.because(format!("{endpoint}: --s3-endpoint"))),
        S3Error::Unreachable(error) => {
            let kind = ReasonKind::of_unreachable(&error);
            Stop::Indeterminate(kind.because(format!("{}: {error}", session.at)))
        }
        S3Error::Missing(resource) => session.fail_with(&format!("the {resource}"), "nothing of that name"),
        S3Error::Refused(message) => session.give_up(message),
    }
}

/// Creates the buckets of the case and stores their names in `${name}` variables.
pub async fn prepare_buckets(session: &mut Session<'_>) -> Result<(), Stop> {
    for name in &session.env.program.buckets {
        session.at.label = format!("preparation of bucket {name}");
        let bucket_name = format!("{}-{name}", session.resources.prefix).to_ascii_lowercase();
        let created = session.env.buckets()?.create(&bucket_name).await;
        // After any other error the bucket may exist.
        if !matches!(created, Err(S3Error::NoS3(_))) {
            let bucket = Resource::Bucket(bucket_name.clone());
            session.resources.created.adopt(bucket);
        }
        created.map_err(|error| match error {
            S3Error::Refused(message) | S3Error::Missing(message) => {
                Stop::Unsupported(ReasonKind::NoBucket.because(message))
            }
            other => s3_error(session, other),
        })?;
        session.bindings.set(name, bucket_name);
    }
    Ok(())
}

pub async fn run_put(session: &mut Session<'_>, step: &PutStep) -> Result<(), Stop> {
    let key = session.text(&step.put).await?;
    let bucket = session.text(&step.bucket).await?;
    if let Some(reference) = generated::data_reference(step.lines.as_ref()) {
        let objects = generated_objects(&session.value(reference).await?, step.compress);
        for (name, bytes) in objects.map_err(|why| invalid_case(session, &why))? {
            session.env.check_interrupted()?;
            put_object(session, &bucket, &format!("{key}{name}"), bytes).await?;
        }
        return Ok(());
    }
    let mut flushed = Vec::new();
    let mut bytes = Vec::new();
    for line in step.lines.iter().flatten() {
        if line.get(FLUSH).is_some() {
            flushed.extend(compressed(std::mem::take(&mut bytes), step.compress));
            continue;
        }
        match session.value(line).await? {
            Value::String(text) => bytes.extend_from_slice(text.as_bytes()),
            other => bytes.extend_from_slice(other.to_string().as_bytes()),
        }
        bytes.push(b'\n');
        let checked = CASE_VALUE.check(flushed.len() + bytes.len());
        checked.map_err(|exceeded| session.give_up(exceeded))?;
    }
    if let Some(text) = &step.text {
        bytes.extend_from_slice(session.text(text).await?.as_bytes());
    }
    if key == POLICY_KEY {
        return match session.env.buckets()?.put_policy(&bucket, bytes).await {
            Err(error @ S3Error::Unreachable(_)) => Err(s3_error(session, error)),
            put => put.map_err(|error| Stop::state_not_reached(format!("S3 takes no bucket policy: {error}"))),
        };
    }
    flushed.extend(compressed(bytes, step.compress));
    put_object(session, &bucket, &key, flushed).await
}

async fn put_object(session: &mut Session<'_>, bucket: &str, key: &str, bytes: Vec<u8>) -> Result<(), Stop> {
    if let Some(shadow) = &mut session.observers.shadow {
        shadow.note_object(bucket, key, &bytes);
    }
    session.note(Fact::Uploaded(Arc::new(S3File { path: format!("{bucket}/{key}"), bytes: bytes.clone() })));
    let put = session.env.buckets()?.put(bucket, key, bytes).await;
    put.map_err(|error| s3_error(session, error))
}

pub async fn run_objects(session: &mut Session<'_>, step: &ObjectsStep) -> Result<(), Stop> {
    let bucket = session.text(&step.objects).await?;
    let prefix = step.prefix.as_deref().unwrap_or_default();
    let prefix = session.text(prefix).await?;
    let listed = session.env.buckets()?.list(&bucket, &prefix).await;
    let listed = listed.map_err(|error| s3_error(session, error))?;
    let keys: Vec<&str> = listed.iter().map(|object| object.key.as_str()).collect();
    let sizes = Value::from_iter(listed.iter().map(|it| (&it.key, it.size)));
    let body = json!({ "keys": keys, "sizes": sizes });
    check_s3_data(session, body, &step.expect, &step.bind).await
}

pub async fn run_object(session: &mut Session<'_>, step: &ObjectStep) -> Result<(), Stop> {
    let key = session.text(&step.object).await?;
    let bucket = session.text(&step.bucket).await?;
    let fetched = session.env.buckets()?.get(&bucket, &key).await;
    let fetched = fetched.map_err(|error| s3_error(session, error))?;
    let body = properties(&fetched).map_err(|why| session.give_up(format!("{key}: {why}")))?;
    check_s3_data(session, body, &step.expect, &step.bind).await
}

/// Checks data from S3 as if it were the body of a response.
pub async fn check_s3_data(
    session: &mut Session<'_>,
    body: Value,
    expect: &Option<Expectation>,
    bind: &std::collections::BTreeMap<String, String>,
) -> Result<(), Stop> {
    let answer = Assembled::Files.marked(into_answer(body));
    if let Some(expectation) = session.expectation(expect).await? {
        let differences = response::findings(&expectation, &answer);
        if !differences.is_empty() {
            return Err(fail_on_files(session, answer, differences));
        }
    }
    if session.env.program.unspecified.is_some() {
        session.observe(&answer);
    }
    session.bind(bind, &answer, false)
}

/// A failure that shows this data instead of the last DynamoDB response.
pub fn fail_on_files(session: &mut Session<'_>, files: Answer, findings: Vec<Finding>) -> Stop {
    if let Some((_, last)) = &mut session.calls.last_exchange {
        *last = Some(files);
    }
    session.fail(findings)
}

/// Wraps a value as a successful response.
pub fn into_answer(body: Value) -> Answer {
    let raw = RawAnswer { status: 200, body: body.to_string().into_bytes(), ..RawAnswer::default() };
    Answer { raw, json: Some(body) }
}

/// The properties of an object that a step can check.
fn properties(object: &FetchedObject) -> Result<Value, Exceeded> {
    let decompressed = decompress(&object.bytes)?;
    let gzip = object.bytes.starts_with(&[0x1f, 0x8b]);
    let text = decompressed.iter().find_map(|it| str::from_utf8(it).ok());
    let json: Option<Value> = text.and_then(|text| serde_json::from_str(text).ok());
    let lines: Option<Vec<&str>> = text.map(|text| text.lines().collect());
    Ok(json!({
        "size": object.bytes.len(), "md5": Md5::of(&object.bytes).to_base64(), "etag": object.etag,
        "gzip": gzip, "text": text, "json": json, "lines": lines,
    }))
}

pub fn compressed(bytes: Vec<u8>, compress: Option<Compress>) -> Vec<u8> {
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
        assert_eq!(decompress(&one_mib.repeat(2)).unwrap().unwrap().len(), 2 << 20);
        assert!(decompress(&one_mib[..100]).unwrap().is_err(), "damage is no limit");
        let error = decompress(&one_mib.repeat(257)).err().unwrap();
        assert!(error.to_string().contains("limit of 256 MiB"), "{error}");
    }
}
