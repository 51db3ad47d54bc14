//! Reads the manifests and the data files of an export.

use lookback_case_format::case::ExportStep;
use lookback_client::Input;
use lookback_client::s3::{FetchedObject, ListedObject, S3Error};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use lookback_judge::judge::export_content::ExportContent;
use lookback_judge::judge::export_files::{DeadEnd, Inconsistencies};
use serde_json::{Value, json};

use super::files::s3_error;
use super::shared_prefix::{Destination, export_id, has_file_manifest, list_destination, unlisted_data_files};
use crate::run::observe::session::Session;

/// The export's folder, unless it has no file manifest and the folder of `ExportManifest` has one: users look there.
fn folder_of_manifests<'f>(description: &'f Value, folder: &'f str, listed: &[ListedObject]) -> &'f str {
    let summary_key = description.text("ExportManifest");
    let named = summary_key.and_then(|it| it.strip_suffix("manifest-summary.json")).unwrap_or(folder);
    let is_elsewhere = !has_file_manifest(listed, folder) && has_file_manifest(listed, named);
    if is_elsewhere { named } else { folder }
}

/// The keys of the summary and of the file manifest, if the step asks to find them as a consumer does. Where that way
/// ends, the export fails, and its files are still looked for in their usual places, so that wrong items are reported
/// too.
async fn follow_manifests(
    session: &mut Session<'_>,
    step: &ExportStep,
    bucket: &str,
    description: &Value,
) -> Result<Option<[String; 2]>, Stop> {
    if !step.by_manifests {
        return Ok(None);
    }
    match named_manifests(session, bucket, description).await? {
        Ok(keys) => Ok(Some(keys)),
        Err(dead_end) => {
            session.record_mismatch(session.findings(vec![dead_end.finding()]));
            Ok(None)
        }
    }
}

async fn named_manifests(
    session: &Session<'_>,
    bucket: &str,
    description: &Value,
) -> Result<Result<[String; 2], DeadEnd>, Stop> {
    let key_in = |fields: &Value, name: &str| {
        let key = fields.text(name).filter(|it| !it.is_empty());
        key.map(str::to_owned)
    };
    let Some(summary_key) = key_in(description, "ExportManifest") else {
        return Ok(Err(DeadEnd::UnnamedSummary));
    };
    let Some(summary) = fetch(session, bucket, &summary_key).await? else {
        return Ok(Err(DeadEnd::MissingSummary));
    };
    let summary: Value = serde_json::from_slice(&summary.bytes).unwrap_or_default();
    let Some(files_key) = key_in(&summary, "manifestFilesS3Key") else {
        return Ok(Err(DeadEnd::UnnamedFileManifest));
    };
    Ok(match fetch(session, bucket, &files_key).await? {
        Some(_) => Ok([summary_key, files_key]),
        None => Err(DeadEnd::MissingFileManifest),
    })
}

/// Reads the manifests and data files, and returns the JSON document that the step's `expect` and `bind` refer to.
pub(super) async fn read_export(
    session: &mut Session<'_>,
    step: &ExportStep,
    arn: &str,
    description: &Value,
    content: &mut ExportContent,
) -> Result<Value, Stop> {
    let destination = Destination::of(&Input::of(description));
    let id = export_id(arn);
    let root = destination.root.as_str();
    let folder = format!("{root}{id}/");
    let listed = list_destination(session, &destination).await?;
    let manifest_folder = folder_of_manifests(description, &folder, &listed);
    let bucket = &destination.bucket;
    let mut inconsistencies = Inconsistencies::default();
    let mut manifests =
        ["manifest-summary", "manifest-files"].map(|name| (name, format!("{manifest_folder}{name}.json"), None));
    if let Some(named) = follow_manifests(session, step, bucket, description).await? {
        for ((_, key, _), named) in manifests.iter_mut().zip(named) {
            *key = named;
        }
    }
    for (name, manifest_key, text) in &mut manifests {
        let key = |ending| format!("{}.{ending}", manifest_key.trim_end_matches(".json"));
        if let Some(manifest) = fetch(session, bucket, manifest_key).await? {
            let checksum = match fetch(session, bucket, &key("md5")).await? {
                // The Developer Guide uses this name (EXPORT-FORMAT-003).
                None => fetch(session, bucket, &key("checksum")).await?,
                found => found,
            };
            *text = Some(inconsistencies.manifest(name, &manifest.bytes, checksum));
        }
    }
    let [(_, _, summary), (_, _, files)] = manifests;
    let entries = files.as_ref().map(|it| Vec::from_iter(it.lines().map(parse_manifest_entry)));
    let listed_files = entries.as_deref().unwrap_or_default();
    let manifest_keys = listed_files.iter().filter_map(|it| it.text("dataFileS3Key"));
    let mut keys: Vec<String> = manifest_keys.map(str::to_owned).collect();
    if entries.is_none() {
        let files = unlisted_data_files(session, arn, &destination, &listed)?;
        keys = files.into_iter().map(|it| it.key).collect();
    }
    let mut data_files = Vec::new();
    for key in keys {
        let expected = listed_files.iter().find(|it| it.is("dataFileS3Key", &key));
        let object = fetch(session, bucket, &key).await?;
        if let Some((shadow, object)) = session.observers.shadow.as_mut().zip(object.as_ref()) {
            shadow.note_object(bucket, &key, &object.bytes);
        }
        let file = inconsistencies.data_file(&key, object, expected, content);
        data_files.extend(file.map_err(|why| session.give_up(format!("{key}: {why}")))?);
    }
    let normalise_key = |key: &str| key.replace(root, "").replace(id, "ID");
    let sum = |list: &[Value], field: &str| -> Value {
        list.iter().filter_map(|entry| entry.get(field)?.as_u64()).sum::<u64>().into()
    };
    let parsed = summary.as_ref().and_then(|text| serde_json::from_str::<Value>(text).ok());
    Ok(json!({
        "id": id, "folder": folder, "root": root, "description": description,
        "keys": listed.iter().map(|object| normalise_key(&object.key)).collect::<Vec<_>>(),
        "summary": parsed, "summary_text": summary,
        "files": entries, "files_text": files,
        "data": data_files, "items": content.items, "records": content.records, "lines": content.lines,
        // The item count according to DescribeExport, the summary, the file manifest, and the data files themselves.
        "sums": {
            "described": description.get("ItemCount"),
            "summary": parsed.as_ref().and_then(|parsed| parsed.get("itemCount")),
            "files": entries.as_ref().map(|entries| sum(entries, "itemCount")),
            "data": sum(&data_files, "items"),
        },
        "times": lookback_differential_fields::fields::times_of(parsed.as_ref()),
        "wrong": inconsistencies,
    }))
}

async fn fetch(session: &Session<'_>, bucket: &str, key: &str) -> Result<Option<FetchedObject>, Stop> {
    match session.env.buckets()?.get(bucket, key).await {
        Err(S3Error::Missing(_)) => Ok(None),
        object => object.map(Some).map_err(|error| s3_error(session, error)),
    }
}

/// Parses a line of manifest-files.json. Invalid JSON is kept as a string.
fn parse_manifest_entry(line: &str) -> Value {
    serde_json::from_str(line).unwrap_or_else(|_| Value::from(line))
}
