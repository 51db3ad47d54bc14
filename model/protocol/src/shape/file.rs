//! The format of `corpus/api/shapes.json`, which `corpus/api/README.md` documents.

#![expect(dead_code, reason = "shared by the library and `build.rs`, which read different fields")]

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};

#[derive(Deserialize)]
pub(super) struct ApiFile {
    pub operation_names: Vec<String>,
    pub operations: OrderedMap<OperationRow>,
    pub shapes: BTreeMap<String, ShapeRow>,
}

#[derive(Deserialize)]
pub(super) struct OperationRow {
    pub input: String,
    pub output: Option<String>,
}

/// One type of the API with its constraints, which AWS calls a shape.
#[derive(Deserialize)]
pub(super) struct ShapeRow {
    pub r#type: String,
    /// The doc comment of the generated type.
    #[serde(default)]
    pub about: String,
    /// Maps member names to shape names. A trailing `!` marks a required member. `!!` marks one whose absence is
    /// reported alone, with a special message.
    #[serde(default)]
    pub members: OrderedMap<String>,
    /// The element shape of a list.
    pub member: Option<String>,
    pub key: Option<String>,
    pub value: Option<String>,
    pub min: Option<i64>,
    pub max: Option<i64>,
    pub pattern: Option<String>,
    #[serde(default, rename = "enum")]
    pub values: Vec<String>,
    /// For a string that may be a name or an ARN, the shape that a plain name must also satisfy.
    pub bare: Option<String>,
    /// The member of this request that an SDK fills in with a new idempotency token if its caller gives none.
    pub token: Option<String>,
}

/// The entries of a JSON object in file order.
#[derive(Default)]
pub(super) struct OrderedMap<T>(pub Vec<(String, T)>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for OrderedMap<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(EntryVisitor(PhantomData))
    }
}

struct EntryVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for EntryVisitor<T> {
    type Value = OrderedMap<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(OrderedMap(entries))
    }
}
