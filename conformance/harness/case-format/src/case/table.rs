//! A table that is created before the first step of a case.

use lookback_findings::json::Json;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// A table that is created under a name of its own for each run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TableSpec {
    /// Hash key and type. Default: `pk:S`.
    #[serde(default = "default_hash")]
    #[schemars(regex(pattern = "^.+:[SNB]$"))]
    pub hash: String,
    /// Range key and type. Default: none.
    #[schemars(regex(pattern = "^.+:[SNB]$"))]
    pub range: Option<String>,
    /// Further fields of CreateTable, merged over the rest.
    ///
    /// Billing is on demand by default, and `AttributeDefinitions` replace the default ones. `$definition` adds the
    /// keys, the billing mode and the indexes (`all`, `global` or `none`) of the case's dataset.
    #[serde(default)]
    pub with: Map<String, Value>,
    /// Items in DynamoDB JSON, put one by one.
    #[serde(default)]
    pub items: Vec<Map<String, Value>>,
    /// `false`: do not wait until backups can be taken.
    #[serde(default = "yes")]
    pub settle: bool,
}

fn default_hash() -> String {
    "pk:S".to_owned()
}

fn yes() -> bool {
    true
}

impl TableSpec {
    /// The body of the CreateTable call, with `name` as the table's name.
    pub fn create_body(&self, name: &str) -> Value {
        let keys = [Some((&self.hash, "HASH")), self.range.as_ref().map(|range| (range, "RANGE"))];
        let mut definitions = Vec::new();
        let mut schema = Vec::new();
        for (key, role) in keys.into_iter().flatten() {
            let (attribute, kind) = key.rsplit_once(':').unwrap_or((key, "S"));
            definitions.push(json!({ "AttributeName": attribute, "AttributeType": kind }));
            schema.push(json!({ "AttributeName": attribute, "KeyType": role }));
        }
        let mut body = json!({
            "TableName": name,
            "AttributeDefinitions": definitions,
            "KeySchema": schema,
            "BillingMode": "PAY_PER_REQUEST",
        });
        for (field, value) in &self.with {
            body.set(field, value.clone());
        }
        body
    }
}
