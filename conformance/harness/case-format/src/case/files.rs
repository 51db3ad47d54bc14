//! The steps of a test case that use S3: they write the source objects of imports and read the files of exports.
//!
//! A step's `bind` field defines variables for later steps, each from a JSON pointer into the step's result.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::expectation::{Expectation, Quantity};

/// `{"$flush": true}` among the lines of an object starts another gzip member or Zstandard frame.
pub const FLUSH: &str = "$flush";

/// The key by which a `put` step sets the policy of its bucket.
pub const POLICY_KEY: &str = "?policy";

/// `put`: puts an object into a bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutStep {
    /// The object's key.
    ///
    /// The key `?policy` sets the bucket's policy. If S3 rejects that, the case is unsupported.
    pub put: String,
    /// The bucket's name.
    pub bucket: String,
    /// Its lines: text as it is, anything else as compact JSON; each ends with a line feed.
    ///
    /// `{"$flush": true}` is no line: it starts another gzip member or Zstandard frame.
    ///
    /// `{"$data": DATASET}` stands for the items of a dataset. It also takes `format` (`DYNAMODB_JSON`, `ION` or
    /// `CSV`), the number of `objects` under the key, and the gzip `members` or Zstandard frames of each (both 1 by
    /// default). CSV needs a dataset with `"flat": true`, which cannot have binary keys.
    pub lines: Option<Vec<Value>>,
    /// Its text.
    pub text: Option<String>,
    /// How it is compressed. Default: not at all.
    pub compress: Option<Compress>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// How an object is compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, strum::IntoStaticStr)]
#[serde(rename_all = "UPPERCASE")]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Compress {
    /// Gzip.
    Gzip,
    /// Zstandard.
    Zstd,
}

impl Compress {
    /// Its name in a case, and as an InputCompressionType.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// `objects`: lists a bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ObjectsStep {
    /// The bucket's name.
    pub objects: String,
    /// The key prefix.
    pub prefix: Option<String>,
    /// What the listing must look like: `body` is `{"keys": [...], "sizes": {key: bytes}}`.
    pub expect: Option<Expectation>,
    /// Name -> JSON pointer into the listing.
    #[serde(default)]
    pub bind: BTreeMap<String, String>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// `object`: reads an object.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ObjectStep {
    /// The object's key.
    pub object: String,
    /// The bucket's name.
    pub bucket: String,
    /// What it must look like: `body` is `{"size", "md5", "etag", "gzip", "text", "json", "lines"}`.
    ///
    /// `md5` is in base64. `text`, `json` and `lines` are decompressed from gzip, and are null if they cannot be
    /// decoded.
    pub expect: Option<Expectation>,
    /// Name -> JSON pointer into the `body` of `expect`.
    #[serde(default)]
    pub bind: BTreeMap<String, String>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// `export`: waits until an export is COMPLETED and reads everything that it wrote.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExportStep {
    /// The export's ARN.
    pub export: String,
    /// `true`: its data files have to be found as a consumer finds them, from `ExportManifest` through both manifests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_manifests: bool,
    /// The export must hold exactly these items: a list, or a variable that holds one.
    ///
    /// `{"$data": DATASET}` stands for the items of a dataset. The `items`, `records` and `lines` of the body then stay
    /// empty. Beside it, `having` names an attribute that selects the items, and `or_since` an earlier dataset: each
    /// item may be as it was at any time since then.
    pub are: Option<Value>,
    /// Partial items: for each, some item must have at least its attributes.
    pub contain: Option<Value>,
    /// Partial items: no item may have all the attributes of any of them.
    pub lack: Option<Value>,
    /// The export must hold exactly these records, `{"keys", "old", "new"}`: a list, or a variable that holds one.
    /// Records whose old and new images are equal are ignored.
    ///
    /// Beside `{"$data": DATASET}`, `since` names the dataset at the start of the period, and `new_image_only` leaves
    /// out the old images.
    pub changes: Option<Value>,
    /// What the export must look like: `body` has these fields, in which anything missing is null.
    ///
    /// - `description`: the response of DescribeExport.
    /// - `id`, `root`, `folder`: the last part of the ARN, the prefix followed by `AWSDynamoDB/`, and the export's
    ///   folder below it.
    /// - `keys`: every key relative to `root`, with `ID` for the export's id.
    /// - `summary`, `summary_text`: manifest-summary.json. `files`, `files_text`: manifest-files.json, line by line.
    /// - `data`: the data files, each as `{"key", "items", "md5", "etag", "size", "gzip"}`.
    /// - `items`, `records`, `lines`: their content as DynamoDB JSON, as `{"keys", "old", "new", "at_us", "at_s"}`, and
    ///   as text.
    /// - `times`: the times of `summary`, in seconds;
    /// - `sums`: the item counts `{"described", "summary", "files", "data"}`.
    /// - `encryption`: the files' distinct values of `x-amz-server-side-encryption`, with null for none. The case is
    ///   unsupported if S3 never reports that header.
    /// - `wrong`: lists, which are empty for a sound export. `checksums` has the manifests whose checksum file is
    ///   missing or wrong; `md5s`, `etags` and `counts` the data files that differ from their manifest; `lines` what
    ///   cannot be read.
    pub expect: Option<Expectation>,
    /// Name -> JSON pointer into the `body` of `expect`.
    #[serde(default)]
    pub bind: BTreeMap<String, String>,
    /// How long the export may stay IN_PROGRESS, in seconds. Default: 1800.
    pub within_s: Option<Quantity>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

impl ExportStep {
    /// The lists of expected items or records that the step has, each with the name of its JSON field.
    pub fn lists(&self) -> impl Iterator<Item = (&'static str, &Value)> {
        let lists = [("are", &self.are), ("contain", &self.contain), ("lack", &self.lack), ("changes", &self.changes)];
        let given = lists.into_iter();
        given.filter_map(|(name, list)| Some((name, list.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    use crate::case::load;

    /// The error message for a case with this single step.
    fn error_of(step: &str) -> String {
        let text =
            format!(r#"{{ "title": "t", "clauses": ["IMPORT-001"], "buckets": ["files"], "steps": [ {step} ] }}"#);
        let error = load::parse("group/name", "name.json", &text).unwrap_err();
        error.to_string()
    }

    #[test]
    fn s3_steps_are_parsed() {
        let text = r#"{ "title": "t", "clauses": ["IMPORT-001"], "buckets": ["files"], "steps": [
            { "put": "in/a", "bucket": "${files}", "lines": [{ "Item": {} }, "text"], "compress": "ZSTD" },
            { "put": "in/b", "bucket": "${files}", "text": "" },
            { "objects": "${files}", "prefix": "in/", "bind": { "key": "/keys/0" } },
            { "object": "${key}", "bucket": "${files}", "expect": { "body": { "size": 0 } }, "bind": { "arn": "/text" } },
            { "export": "${arn}", "are": [], "changes": "${key}", "expect": { "body": { "wrong": { "md5s": [] } } } } ] }"#;
        let case = load::parse("group/name", "name.json", text).unwrap();
        let labels = Vec::from_iter(case.steps.iter().map(|step| step.label()));
        let verbs = Vec::from_iter(labels.iter().filter_map(|it| it.split(' ').next()));
        assert_eq!(verbs, ["put", "put", "objects", "object", "export"]);
    }

    #[test]
    fn errors_in_s3_steps_name_the_file_and_line() {
        for (step, message) in [
            (r#"{ "put": "a", "bucket": "${files}" }"#, "puts `lines` or `text`"),
            (r#"{ "put": "a", "bucket": "${files}", "text": "x", "lines": [] }"#, "puts `lines` or `text`"),
            (r#"{ "put": "a", "bucket": "${files}", "text": "x", "compress": "LZ4" }"#, "unknown variant `LZ4`"),
            (r#"{ "objects": "${other}" }"#, "nothing binds ${other}"),
            (r#"{ "object": "a", "bucket": "${files}", "bind": { "x": "text" } }"#, "is not a JSON pointer"),
            (
                r#"{ "object": "a", "bucket": "${files}", "expect": { "status": 404 } }"#,
                "has no status, error or headers",
            ),
            (r#"{ "export": "arn", "are": "items" }"#, "this is not a list"),
            (r#"{ "export": "arn", "within_s": -1 }"#, "this is not a time"),
            (r#"{ "export": "arn", "ar": [] }"#, "unknown field `ar`"),
        ] {
            let error = error_of(step);
            assert!(error.contains(message), "{step}: {error}");
            assert!(error.starts_with("name.json:1:"), "{step}: {error}");
        }
    }
}
