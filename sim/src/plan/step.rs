//! The steps of a plan: generated from the seed, or listed explicitly.

use std::fmt;

use lookback_protocol::wire::{Operation, Request};
use lookback_traffic::AdminOperationKind;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The client calls and admin operations of a plan.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Steps {
    /// Generated from the seed and the profile.
    #[default]
    Drawn,
    /// These steps and no others.
    Listed(StepList),
}

/// An explicit list of steps, from which the shrinker can remove some.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepList {
    /// The names of the tables to create: those of the profile, and the TTL table.
    pub tables: Vec<String>,
    /// The steps, in the order of time.
    pub steps: Vec<Step>,
    /// Whether the tables are scanned at the end of the run, after all faults have ended.
    pub read_at_end: bool,
}

/// One scheduled action.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The start time since the run began. A slow previous step of the same actor delays it.
    #[serde(deserialize_with = "lookback_files::bounded::time_us")]
    pub at_us: i64,
    /// The actor that executes the step.
    pub by: Lane,
    #[serde(rename = "do")]
    pub doing: Action,
}

/// An actor: a client or the source of admin operations, with its own sequence of steps. In files: `client-3`,
/// `expiring`, or `deeds` for admin operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Lane {
    /// The workload client with this number.
    Client(u32),
    /// The client of the table whose items expire.
    Expiring,
    /// Admin operations. These steps do not wait for each other.
    Deeds,
}

impl fmt::Display for Lane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(number) => write!(f, "client-{number}"),
            Self::Expiring => f.write_str("expiring"),
            Self::Deeds => f.write_str("deeds"),
        }
    }
}

impl From<Lane> for String {
    fn from(lane: Lane) -> Self {
        lane.to_string()
    }
}

impl TryFrom<String> for Lane {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        match text.as_str() {
            "expiring" => return Ok(Self::Expiring),
            "deeds" => return Ok(Self::Deeds),
            _ => {}
        }
        let number = text.strip_prefix("client-").and_then(|it| it.parse().ok());
        number.map(Self::Client).ok_or_else(|| {
            format!("no actor is called {text:?}; there are client-0, client-1, ..., expiring and deeds")
        })
    }
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Sends a request, and fetches any further pages.
    Call(Call),
    /// Runs an admin operation, such as a backup, a restore or a table deletion.
    Deed(AdminStep),
}

/// A request of a step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Call {
    #[serde(flatten, serialize_with = "write_request", deserialize_with = "read_request")]
    pub request: Request,
    /// For a put: the item expires this many seconds after the step runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_in_s: Option<i64>,
}

/// An admin operation on a table, such as a backup, a restore or a deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdminStep {
    pub kind: AdminOperationKind,
    /// The name of the table that it works on.
    pub table: String,
    /// A random number from which the operation's parameters are derived. For a restore, it is the position in the
    /// recovery window as a fraction of 2^64.
    pub draw: u64,
}

/// A request in a plan file: the operation and its wire body.
#[derive(Serialize, Deserialize)]
struct StoredRequest {
    op: String,
    #[serde(rename = "in")]
    input: serde_json::Value,
}

fn write_request<S: Serializer>(request: &Request, serializer: S) -> Result<S::Ok, S::Error> {
    let mut body = Vec::new();
    request.to_json(&mut body);
    let stored = StoredRequest {
        op: request.operation().name().to_owned(),
        // `to_json` always writes valid JSON.
        input: serde_json::from_slice(&body).unwrap_or_default(),
    };
    stored.serialize(serializer)
}

fn read_request<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Request, D::Error> {
    let stored = StoredRequest::deserialize(deserializer)?;
    let Some(operation) = Operation::from_name(&stored.op) else {
        return Err(D::Error::custom(format!("no operation is called {:?}", stored.op)));
    };
    let body = stored.input.to_string();
    Request::parse(operation, body.as_bytes()).map_err(|error| D::Error::custom(format!("{}: {error:?}", stored.op)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_round_trip_through_json() {
        let text = r#"{"at_us":2100000,"by":"client-3","do":{"call":{"op":"PutItem","in":{"Item":{"n":{"N":"7"},"pk":{"S":"a"}},"TableName":"music"},"expires_in_s":4}}}"#;
        let step: Step = serde_json::from_str(text).unwrap();
        assert_eq!(step.by, Lane::Client(3));
        assert_eq!(serde_json::to_string(&step).unwrap(), text);
        let text = r#"{"at_us":5,"by":"deeds","do":{"deed":{"kind":"backup","table":"music","draw":7}}}"#;
        let step: Step = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&step).unwrap(), text);
    }

    #[test]
    fn invalid_steps_are_rejected() {
        let error = |text: &str| serde_json::from_str::<Step>(text).unwrap_err().to_string();
        let actor_error = error(r#"{"at_us":5,"by":"nobody","do":{"deed":{"kind":"backup","table":"t","draw":7}}}"#);
        assert!(actor_error.contains("nobody") && actor_error.contains("client-0"), "{actor_error}");
        let operation = error(r#"{"at_us":5,"by":"deeds","do":{"call":{"op":"Nothing","in":{}}}}"#);
        assert!(operation.contains("Nothing"), "{operation}");
    }
}
