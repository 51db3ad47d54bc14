//! The steps of a case: each has exactly one *verb*, the JSON field (such as `call` or `wait_s`) that determines its
//! kind.

use std::collections::BTreeMap;

use lookback_client::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::expectation::{Expectation, Quantity};

/// `call`: one request, sent exactly as written, also when it is wrong.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallStep {
    /// The operation's name.
    ///
    /// Or `$write`, which sends the next round of the dataset `data` to `table`, and offers the resulting dataset at
    /// `/data`. `${data}` is the case's dataset before its first round, `${data.loaded}` the same after it, and
    /// `${data.other}` that of the next seed. These fields of `in` change the round:
    ///
    /// - `"expiring_at": SECONDS` puts items whose attribute `expires_s` expires then, and `/expired` is the dataset
    ///   after their deletion. If the case waits for that, the round also puts items that expired over five years ago,
    ///   which DynamoDB keeps.
    /// - `"activity": "plain"` writes a few ordinary items. `"by-arn"` names the table by its ARN in these writes, and
    ///   `"respelled"` adds a trailing zero to keys that are numbers.
    /// - `"activity": {"churn": N}` makes N changes to 25 items.
    /// - `"activity": {"replay": N}` repeats a transaction with its token, after a later write of its items.
    ///
    /// Or `$restart`, which stops the service as `fault` says, and starts it again. No table may be lost. `in` may
    /// have:
    ///
    /// - `"keeps": [{"DescribeTable": {...}}]`, reads whose responses have to stay the same;
    /// - `"load": {"PutItem": TABLE}`, or `TransactWriteItems`, which fills an empty table until the service stops.
    ///   Afterwards acknowledged writes have to be there, transactions whole, and indexes right.
    ///
    /// Or `$history`, which sends the `round` 0, 1, 2 or 3 of an ordinary application's writes to `table`. The field
    /// `"$history": "table"` stands for the definition of that table, and `"are": [{"$history": ROUND}]` for its items.
    /// With `"small table"`, the items take less than a page.
    ///
    /// Or `$rates`, which calls each backup operation at its documented rate for the `TableName` and its `BackupArn`,
    /// and fails on a throttle. `$burst` exceeds the rate of ListBackups for the `TableName`, and is unspecified
    /// without a throttle.
    pub call: Operation,
    /// The body, DynamoDB JSON 1.0.
    #[serde(rename = "in", default = "empty_object")]
    pub input: Value,
    /// What must come back. Default: success.
    pub expect: Option<Expectation>,
    /// Name -> JSON pointer into the response. A missing pointer fails the case.
    #[serde(default)]
    pub bind: BTreeMap<String, String>,
    /// The caller. Default: the run's own account and region.
    #[serde(rename = "as")]
    pub caller: Option<OtherCaller>,
    /// Replaces parts of the HTTP request.
    ///
    /// Without it, fields are sent in alphabetical order. A case that sets or judges a method, a path or a header is
    /// unsupported with `--in-process`.
    pub raw: Option<Raw>,
    /// Like `expect`, but the call is repeated until it holds.
    pub until: Option<Expectation>,
    /// The time limit, in seconds. Default: 60.
    ///
    /// A limit of 60 or more is not strict, in any kind of step. A service that still reports a status such as CREATING
    /// gets the rest of `--max-wait`, after which the case is indeterminate. On a movable clock it gets four more
    /// hours, and then the case fails. If `--max-wait` ends a poll before its limit, the case is indeterminate, unless
    /// the response has stopped changing and shows no such status.
    pub within_s: Option<Quantity>,
    /// The pause between two calls, in seconds. Default: 0.25, growing.
    pub every_s: Option<Quantity>,
    /// With `until`: what each response before the last one must fulfil.
    pub always: Option<Expectation>,
    /// `true`: the response is recorded, not checked.
    #[serde(default)]
    pub observe: bool,
    /// A reason. If `expect` or `until` does not hold, the target never reached the tested state, and the case is
    /// unsupported.
    pub else_unspecified: Option<String>,
    /// A reason. If `expect` or `until` does not hold, the case is unspecified: the behaviour was observed, but is not
    /// guaranteed.
    pub not_promised: Option<String>,
    /// The id of the clause that its expectation checks, which a failure cites. Default: the first of the case. The
    /// rejection of a valid request cites it only if the step names it.
    pub clause: Option<String>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

impl CallStep {
    /// Whether its `expect` asks for an error.
    pub fn expects_error(&self) -> bool {
        self.expect.as_ref().is_some_and(Expectation::wants_error)
    }

    /// What its last response has to be.
    pub(crate) fn final_expectation(&self) -> Option<&Expectation> {
        self.expect.as_ref().or(self.until.as_ref())
    }
}

fn empty_object() -> Value {
    Value::Object(Map::new())
}

/// A caller in another account or region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum OtherCaller {
    /// `${other_account}` in the run's region.
    OtherAccount,
    /// The run's account in `${other_region}`.
    OtherRegion,
}

impl OtherCaller {
    /// Its name in a case.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Replacements of parts of the HTTP request.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Raw {
    /// The body's text, instead of `in`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// Headers to set; `null` removes one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Option<String>>,
    /// The HTTP method.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Path and query, starting with `/`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The X-Amz-Target header; `null` removes it.
    #[serde(default, deserialize_with = "present")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<Option<String>>,
}

/// Distinguishes `null` from an absent field.
pub(super) fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(field: D) -> Result<Option<T>, D::Error> {
    T::deserialize(field).map(Some)
}

/// `wait_s`: time passes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WaitStep {
    /// Seconds.
    ///
    /// Or `"lag"`, which waits until the present is restorable: 660 s, or 5 s on a real clock if the service reports no
    /// lag. A wait of 6 to 30 minutes goes on, for up to 30 more, until the latest restorable time is a minute past its
    /// start.
    pub wait_s: Quantity,
    /// Why the case must wait.
    pub why: Option<String>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// `table`: polls DescribeTable until the table has a status.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TableStep {
    /// The table's name.
    pub table: String,
    /// A TableStatus, or `GONE` for ResourceNotFoundException.
    pub becomes: String,
    /// The time limit, in seconds. Default: 60.
    pub within_s: Option<Quantity>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// `items`: reads a table by strong, paged Scans and compares it as a set of items.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ItemsStep {
    /// The table's name.
    pub items: String,
    /// An index to scan instead, with eventual consistency.
    pub index: Option<String>,
    /// Exactly these items.
    ///
    /// Numbers are compared by value, and sets without order. `{"$data": DATASET}`, as the only element, stands for the
    /// items of a dataset. It also takes:
    ///
    /// - `scan_only`, which leaves out the reads by key, by Query and through indexes;
    /// - `or_since`, an earlier dataset: each item may be as it was at any time since then;
    /// - `indexes`, those that the table must have: `all` (default), `global`, `none`, or those `listed` by
    ///   DescribeTable.
    ///
    /// `{"$itself": true}`, as the only element, compares the reads by key of a restored or imported table, or its
    /// `index`, with that table's Scan.
    pub are: Option<Vec<Value>>,
    /// Partial items: for each, some item must have at least its attributes.
    pub contain: Option<Vec<Value>>,
    /// Partial items: no item may have all the attributes of any of them.
    pub lack: Option<Vec<Value>>,
    /// With `index`: the time limit, in seconds. Default: 30.
    pub within_s: Option<Quantity>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

impl ItemsStep {
    /// Whether `are` is `[{"$itself": true}]`: reads by key or through an index are compared with a Scan of the table.
    pub fn is_of_itself(&self) -> bool {
        matches!(self.are.as_deref(), Some([only]) if only.get(super::ITSELF).is_some())
    }
}

/// `pages`: follows a listing to its end and checks the concatenated array as `body`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PagesStep {
    /// The operation's name.
    pub pages: Operation,
    /// The body of the first request.
    #[serde(rename = "in", default = "empty_object")]
    pub input: Value,
    /// JSON pointer to the array of a page.
    pub collect: String,
    /// JSON pointer to the cursor of a page.
    pub cursor: String,
    /// The field of the next request that takes the cursor.
    pub as_input: String,
    /// What the concatenated array must look like, as `body`.
    pub expect: Option<Expectation>,
    /// Name -> JSON pointer into the concatenated array.
    #[serde(default)]
    pub bind: BTreeMap<String, String>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// `let`: computed values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LetStep {
    /// Name -> value, with `$add`, `$replace`, `$last`, `$first`.
    ///
    /// Values may be nested, and may refer to each other.
    ///
    /// - `{"$add": [a, b]}` is the sum, and `{"$replace": [text, old, new]}` the text with `old` replaced.
    /// - `{"$number": [text]}` is the number that a text spells, such as the `N` of an attribute.
    /// - `{"$last": [text, "/"]}` is what follows the last `/`, and `$first` what precedes the first. The case fails if
    ///   there is none.
    /// - `{"$apply": [items, records]}` is the items after the records of an incremental export.
    /// - `{"$compose": [first, second]}` is the records of two adjoining periods, as those of one.
    #[serde(rename = "let")]
    pub values: BTreeMap<String, Value>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

/// The JSON fields that determine the kind of a step, in the order in which an error message lists them.
pub(crate) const VERBS: [&str; 11] =
    ["call", "wait_s", "table", "items", "pages", "put", "objects", "object", "export", "let", "each"];
