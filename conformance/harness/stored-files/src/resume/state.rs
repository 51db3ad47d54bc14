//! The content of the state file of `--resume`.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::bind::Bindings;
use lookback_case_format::case::Case;
use lookback_client::Caller;
use lookback_findings::finding::Finding;
use lookback_findings::verdict::{Observed, Throttles};
use lookback_judge::stored::StoredResult;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CreatedResources;

/// The progress of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunProgress {
    /// The service under test.
    pub about: TargetIdentity,
    /// The resource name prefix of each invocation: `lb-r<run id>`.
    pub runs: Vec<String>,
    /// Whether every case has a verdict, and the results were reported.
    pub finished: bool,
    /// The progress of each case, by id.
    pub cases: BTreeMap<String, CaseProgress>,
    /// The throttles of all invocations.
    #[serde(default, skip_serializing_if = "Throttles::is_empty")]
    pub throttles: Throttles,
    /// Descriptions of problems that fail the run but belong to no case.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub found: BTreeSet<String>,
}

/// Identifies the target of a run. Only the same target can resume it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetIdentity {
    /// The value of `--target`, or else the kind of connection.
    pub target: String,
    /// `--endpoint`; empty if the AWS SDK resolves the endpoint.
    #[serde(deserialize_with = "read_endpoint")]
    pub endpoint: String,
    /// `--region`.
    pub region: String,
    /// The access key, which emulators read as the account. Empty with `--aws`, where table ARNs identify the account.
    pub access_key: String,
}

/// The files of releases before 0.10.0 have the whole URL.
fn read_endpoint<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    String::deserialize(deserializer).map(|url| TargetIdentity::endpoint_of(&url))
}

impl TargetIdentity {
    /// The URL without its user and password, which do not identify the service and must not be stored.
    pub fn endpoint_of(url: &str) -> String {
        let url = url.trim_end_matches('/');
        let Some((scheme, rest)) = url.split_once("://") else {
            return url.to_owned();
        };
        let authority = rest.split('/').next().unwrap_or(rest);
        let host_at = authority.rfind('@').map_or(0, |at| at + 1);
        format!("{scheme}://{}", rest.get(host_at..).unwrap_or(rest))
    }

    /// Whether the credentials come from the environment, so that they may be those of another account at each
    /// invocation.
    pub fn is_on_aws(&self) -> bool {
        self.access_key.is_empty()
    }

    /// The name and value of each field.
    pub fn members(&self) -> [(&'static str, &str); 4] {
        [
            ("target", &self.target),
            ("endpoint", &self.endpoint),
            ("region", &self.region),
            ("access_key", &self.access_key),
        ]
    }
}

/// The saved progress of one case.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CaseProgress {
    /// The [`hash`] of the case when it started.
    pub hash: String,
    /// A gzipped copy of that case, in Base64. The files of earlier releases lack it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub case: String,
    /// The prefix of the case's resource names (`${case}`); empty before the case starts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub prefix: String,
    /// The resources that the case may have created and has not deleted.
    #[serde(default, skip_serializing_if = "CreatedResources::is_empty")]
    pub made: CreatedResources,
    /// How far the case has got.
    pub stage: Stage,
    /// What the case has found wrong so far. It stays when the case starts again, or runs a second time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
}

/// The progress of a case.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// No mutating request was sent.
    #[default]
    Open,
    /// The case is running, or was when the program ended.
    Begun,
    /// The case is suspended.
    Waiting(Waiting),
    /// The case has finished with this result.
    Judged(StoredResult),
}

/// The saved state of a suspended case.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Waiting {
    /// The suspended step, as indices into the case's nested steps. A loop (`each`) adds its iteration and the index in
    /// its body.
    pub path: Vec<usize>,
    /// The label of the suspended step, for messages.
    pub step: String,
    /// The time of suspension. All times here are seconds since the Unix epoch on the service's clock.
    pub since_s: f64,
    /// The end of the wait, or the earliest time to poll again.
    pub due_s: f64,
    /// The deadline for resuming. If the case is resumed after it, a failure may be caused by the delay and does not
    /// count.
    pub until_s: f64,
    /// The most by which an earlier resumption of this case missed its deadline, in seconds.
    pub late_s: f64,
    /// How long a poll has lasted already, in seconds.
    pub polled_s: f64,
    /// The variables of the case.
    pub bindings: Bindings,
    /// The responses recorded so far.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observed: Vec<Observed>,
    /// The tables that existed at suspension, and must still exist at resumption.
    pub stands: Vec<ExistingTable>,
}

/// A table that existed when its case was suspended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExistingTable {
    /// The account and region that own the table.
    pub caller: Caller,
    /// The table name.
    pub table: String,
    /// Its ARN, which identifies region and account.
    pub arn: String,
}

/// The descriptive fields of a case, which may be edited during a run.
const DESCRIPTIVE_FIELDS: [&str; 5] = ["$schema", "title", "clauses", "records", "why"];

/// A checksum of the executable parts of a case, in eight hexadecimal digits.
pub fn hash(case: &Case) -> String {
    let mut executed = case.source().into_owned();
    if let Value::Object(fields) = &mut executed {
        fields.retain(|name, _| !DESCRIPTIVE_FIELDS.contains(&name.as_str()));
    }
    checksum(&executed)
}

pub fn checksum(value: &Value) -> String {
    // Earlier releases wrote `NAME` where a case has `${unique:NAME}`. Both must give the same checksum.
    let text = lookback_case_format::bind::without_unique_names(&value.to_string());
    format!("{:08x}", crc32fast::hash(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resume::migration::is_unchanged;
    use lookback_case_format::case::load::parse;

    fn case(title: &str, call: &str) -> Case {
        let text = format!(r#"{{"title": "{title}", "clauses": ["WIRE-001"], "steps": [{{"call": "{call}"}}]}}"#);
        parse("g/n", "n.json", &text).unwrap()
    }

    #[test]
    fn a_stored_endpoint_loses_its_password_and_still_matches() {
        let stored = r#"{"target": "", "endpoint": "http://me:p@ss@host:1/a@b", "region": "", "access_key": ""}"#;
        let identity: TargetIdentity = serde_json::from_str(stored).unwrap();
        assert_eq!(identity.endpoint, "http://host:1/a@b");
        assert_eq!(identity.endpoint, TargetIdentity::endpoint_of("http://me:new@host:1/a@b/"));
    }

    #[test]
    fn the_case_hash_ignores_descriptions_but_not_steps() {
        let saved = hash(&case("one", "ListTables"));
        assert!(is_unchanged(&case("another", "ListTables"), &saved));
        assert!(!is_unchanged(&case("one", "ListBackups"), &saved));
        let version_1_hash = checksum(&case("one", "ListTables").source());
        assert!(is_unchanged(&case("one", "ListTables"), &version_1_hash));
    }
}
