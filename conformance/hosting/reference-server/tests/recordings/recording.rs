//! The format of a recording, `sim2real-fixture/v3`.

use std::collections::BTreeMap;

use lookback_protocol::wire::{Operation, is_known_operation_name};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// The members of requests that ask for replicas or vector indexes.
const UNSERVED_MEMBERS: [&str; 7] = [
    "GlobalTableSettingsReplicationMode",
    "GlobalTableWitnessUpdates",
    "MultiRegionConsistency",
    "ReplicaUpdates",
    "VectorIndexOverride",
    "VectorIndexUpdates",
    "VectorIndexes",
];

#[derive(Deserialize)]
pub struct Recording {
    pub bindings: Vec<Binding>,
    pub steps: Vec<Step>,
}

/// What `{{name}}` stands for.
#[derive(Deserialize)]
pub struct Binding {
    pub name: String,
    #[serde(flatten)]
    pub source: Source,
}

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Source {
    /// The account or the region.
    Env,
    /// A new name, or a UUID if there is no prefix.
    Generated {
        prefix: Option<String>,
        suffix_length: Option<usize>,
    },
    Input {
        pinned: String,
    },
    /// A value of an earlier response.
    Minted {
        origin: Origin,
        transform: Option<Transform>,
    },
}

#[derive(Deserialize)]
pub struct Origin {
    pub step: usize,
    pub path: String,
}

#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "snake_case")]
pub enum Transform {
    AfterLast { sep: String },
}

#[derive(Deserialize)]
pub struct Step {
    pub index: usize,
    pub service: String,
    pub operation: String,
    pub region: String,
    pub input: Input,
    /// An [`Output`], once its bindings are filled in.
    pub output: Box<RawValue>,
    /// A [`Match`], once its bindings are filled in.
    pub r#match: Box<RawValue>,
    /// Whether the body counts although the mode is `status-only`.
    #[serde(default)]
    pub grade_body: bool,
    /// Whether the step may fail.
    #[serde(default)]
    pub optional: bool,
    pub poll: Option<Poll>,
    pub retry_on_status: Option<Vec<u16>>,
    #[serde(default)]
    pub retry_max: usize,
    #[serde(default, rename = "retry_delay")]
    pub retry_delay_s: f64,
    #[serde(default, rename = "delay_before")]
    pub delay_before_s: f64,
}

#[derive(Deserialize)]
pub struct Input {
    pub method: String,
    pub path: String,
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// JSON, whose order of members may decide the answer, or a string with the bytes to send.
    pub body: Option<Box<RawValue>>,
    /// `unsigned` for a request without an Authorization header.
    pub auth: Option<String>,
}

/// A response: the recorded one, or the model's.
#[derive(Clone, Debug, Deserialize)]
pub struct Output {
    pub status: u16,
    pub headers: Option<BTreeMap<String, String>>,
    #[serde(default)]
    pub body: Value,
}

#[derive(Deserialize)]
pub struct Match {
    pub mode: Mode,
    #[serde(default)]
    pub ignore: Vec<String>,
    #[serde(default)]
    pub overrides: Vec<Override>,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    StatusOnly,
    Golden,
}

/// A policy that takes the place of equality at one path.
#[derive(Deserialize)]
pub struct Override {
    pub path: String,
    pub policy: String,
}

/// Repeats a step until one of its conditions holds.
#[derive(Deserialize)]
pub struct Poll {
    pub max_attempts: usize,
    #[serde(rename = "delay")]
    pub delay_s: f64,
    path: Option<String>,
    #[serde(default)]
    until: Vec<Value>,
    until_count: Option<usize>,
    #[serde(default)]
    until_present: bool,
    #[serde(default)]
    until_error: Vec<String>,
    #[serde(default)]
    until_status: Vec<u16>,
}

impl Poll {
    pub fn is_ended_by(&self, response: &Output) -> bool {
        let error = response.body["__type"].as_str().unwrap_or_default();
        let error = error.rsplit('#').next().unwrap_or_default();
        let value = self.path.as_ref().and_then(|it| at(&response.body, it));
        let is_awaited = |value: &Value| {
            let count = value.as_array().map(Vec::len);
            self.until_present || self.until.contains(value) || count.is_some() && count == self.until_count
        };
        self.until_status.contains(&response.status)
            || self.until_error.iter().any(|it| it == error)
            || value.is_some_and(is_awaited)
    }
}

/// The value at a path such as `$.Items[0].pk`.
pub fn at<'v>(root: &'v Value, path: &str) -> Option<&'v Value> {
    let pointer = path.strip_prefix('$')?.replace(['.', '['], "/");
    root.pointer(&pointer.replace(']', ""))
}

impl Recording {
    /// Whether the model claims to serve all that the recording needs. A rejected request needs no feature.
    pub fn is_served(&self) -> bool {
        self.steps.iter().all(|step| match step.service.as_str() {
            "s3" => true,
            "dynamodb" if Operation::from_name(&step.operation).is_some() => {
                let body = step.input.body.as_ref().map_or("", |body| body.get());
                let has = |member| body.contains(&format!("\"{member}\""));
                let output: Output = serde_json::from_str(step.output.get()).unwrap();
                output.status != 200 || !UNSERVED_MEMBERS.into_iter().any(has)
            }
            "dynamodb" => !is_known_operation_name(&step.operation),
            _ => false,
        })
    }

    pub fn is_about_recovery(&self) -> bool {
        let subjects = ["Backup", "Restore", "Export", "Import"];
        let is_about = |step: &Step| subjects.iter().any(|it| step.operation.contains(it));
        self.steps.iter().any(is_about)
    }
}
