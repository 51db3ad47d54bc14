//! The format of `corpus/api/fields.txt`, which the README beside it describes.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value;

const TEXT: &str = include_str!("../../../../../corpus/api/fields.txt");

#[allow(
    clippy::expect_used,
    reason = "the text is embedded, and a test reads it"
)]
static SECTIONS: LazyLock<Vec<Section>> =
    LazyLock::new(|| parse(TEXT).expect("corpus/api/fields.txt is valid"));

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Class {
    Equal,
    Count,
    Status,
    Key,
    Entries,
    Arn,
    Id,
    Kept,
    Lines,
    File,
    Items,
    Statistic,
    Time,
    Near,
    Expiry,
    Write,
    Unspecified,
}

/// When a field has to be there, and when it must not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Presence {
    Optional,
    Required,
    Exact,
    Active,
    Settled,
    Staged,
}

#[derive(Debug)]
pub(super) struct Row {
    /// Below the root of its section, without the indices of lists.
    pub path: &'static str,
    pub class: Class,
    pub presence: Presence,
    /// Empty for an unspecified field.
    pub clause: &'static str,
}

#[derive(Debug)]
pub(super) struct Section {
    /// What its fields describe, such as `backup`.
    pub subject: &'static str,
    /// Each operation or file, with the path at which it has these fields.
    roots: Vec<(&'static str, &'static str)>,
    pub rows: Vec<Row>,
}

impl Section {
    /// The row of a field, or else that of the nearest structure around it.
    pub fn row(&self, path: &str) -> Option<&Row> {
        let covers = |row: &&Row| match path.strip_prefix(row.path) {
            Some(rest) => rest.is_empty() || (rest.starts_with('/') && row.class != Class::Entries),
            None => false,
        };
        self.rows
            .iter()
            .filter(covers)
            .max_by_key(|it| it.path.len())
    }
}

/// The sections about an operation or a file, each with its root there.
pub(super) fn sections_of(name: &str) -> impl Iterator<Item = (&'static Section, &'static str)> {
    SECTIONS.iter().filter_map(move |section| {
        let (_, root) = section.roots.iter().find(|it| it.0 == name)?;
        Some((section, *root))
    })
}

fn parse(text: &'static str) -> Result<Vec<Section>, &'static str> {
    let mut sections = Vec::new();
    let split_root = |it: &'static str| it.split_once('/').unwrap_or((it, ""));
    for line in text
        .lines()
        .filter(|it| !it.is_empty() && !it.starts_with('#'))
    {
        match *Vec::from_iter(line.split_whitespace()) {
            ["@", subject, ref roots @ ..] => sections.push(Section {
                subject,
                roots: roots.iter().copied().map(split_root).collect(),
                rows: Vec::new(),
            }),
            ref words => (sections.last_mut().ok_or(line)?.rows).push(row(words).ok_or(line)?),
        }
    }
    Ok(sections)
}

fn row(words: &[&'static str]) -> Option<Row> {
    let (path, class, presence, clause) = match *words {
        [path, "unspecified", _, _, ..] => (path, "unspecified", "optional", ""),
        [path, class, presence, clause] => (path, class, presence, clause),
        _ => return None,
    };
    Some(Row {
        path,
        class: Class::deserialize(Value::from(class)).ok()?,
        presence: Presence::deserialize(Value::from(presence)).ok()?,
        clause,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lookback_formats::Format;
    use lookback_formats::manifest::{FileEntry, Summary};
    use lookback_protocol::export::ExportRecord;
    use serde_json::{Value, json};

    use super::*;
    use crate::json::Json;

    fn leaves_of_shape(shapes: &Value, shape: &Value, path: &str, leaves: &mut Vec<String>) {
        let shape = &shapes[shape.as_str().unwrap().trim_end_matches('!')];
        match shape["members"].as_object() {
            Some(members) => (members.iter()).for_each(|(name, it)| {
                leaves_of_shape(shapes, it, &format!("{path}/{name}"), leaves)
            }),
            None if shape.is("type", "list") => {
                leaves_of_shape(shapes, &shape["member"], path, leaves)
            }
            None => leaves.push(path.to_owned()),
        }
    }

    /// The fields that serde derives for a structure.
    fn names_of<T: serde::de::DeserializeOwned>() -> Vec<&'static str> {
        struct Probe<'n>(&'n mut Vec<&'static str>);
        impl<'de> serde::Deserializer<'de> for Probe<'_> {
            type Error = serde::de::value::Error;

            fn deserialize_any<V: serde::de::Visitor<'de>>(
                self,
                _: V,
            ) -> Result<V::Value, Self::Error> {
                Err(serde::de::Error::custom("only the names are needed"))
            }

            fn deserialize_struct<V: serde::de::Visitor<'de>>(
                self,
                _: &'static str,
                names: &'static [&'static str],
                visitor: V,
            ) -> Result<V::Value, Self::Error> {
                self.0.extend(names);
                self.deserialize_any(visitor)
            }

            serde::forward_to_deserialize_any! {
                bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq
                tuple tuple_struct map enum identifier ignored_any
            }
        }
        let mut names = Vec::new();
        assert!(T::deserialize(Probe(&mut names)).is_err() && !names.is_empty());
        names
    }

    /// The fields that the model writes in a record of each kind.
    fn fields_of_records() -> Vec<String> {
        let item = json!({ "pk": { "S": "a" } });
        let change = json!({ "Metadata": { "WriteTimestampMicros": { "N": "1" } }, "Keys": item, "OldImage": item, "NewImage": item });
        let mut leaves = Vec::new();
        for line in [json!({ "Item": item }), change] {
            let record: ExportRecord = Format::DynamoDbJson
                .read_record(line.to_string().as_bytes())
                .unwrap();
            let mut written = Vec::new();
            Format::DynamoDbJson.write_record(&record, &mut written);
            let written: Value = serde_json::from_slice(&written).unwrap();
            for (name, inner) in written.as_object().unwrap() {
                let inner = inner.as_object().unwrap().keys();
                leaves.extend(inner.map(|it| format!("record/{name}/{it}")));
            }
        }
        leaves
    }

    /// Every field of a recovery, with its operation or file first.
    fn leaves() -> Vec<String> {
        let api: Value = include_str!("../../../../../corpus/api/shapes.json")
            .parse()
            .unwrap();
        let mut leaves = fields_of_records();
        for (name, operation) in api["operations"].as_object().unwrap() {
            let words = ["Backup", "Restore", "Export", "Import"];
            if name == "DescribeTable" || words.iter().any(|it| name.contains(it)) {
                leaves_of_shape(&api["shapes"], &operation["output"], name, &mut leaves);
            }
        }
        let summary = names_of::<Summary>().into_iter();
        leaves.extend(summary.map(|it| format!("manifest-summary.json/summary/{it}")));
        let files = names_of::<FileEntry>().into_iter();
        leaves.extend(files.map(|it| format!("manifest-files.json/files/{it}")));
        leaves
    }

    fn row_of(leaf: &str) -> Option<&'static Row> {
        let (name, path) = leaf.split_once('/')?;
        sections_of(name).find_map(|(section, root)| {
            section.row(path.strip_prefix(root)?.trim_start_matches('/'))
        })
    }

    #[test]
    fn every_field_of_a_recovery_has_a_class() {
        let mut leaves = leaves();
        assert!(leaves.len() > 600, "{}", leaves.len());
        leaves.retain(|it| row_of(it).is_none());
        assert_eq!(leaves, [""; 0], "add these to corpus/api/fields.txt");
        assert!(row_of("ListBackups/BackupSummaries/New").is_none());
    }

    #[test]
    fn every_row_is_about_a_field_and_has_evidence() {
        let rows = leaves().into_iter().filter_map(|it| row_of(&it));
        let used = BTreeSet::from_iter(rows.map(std::ptr::from_ref));
        let mut strengths = std::collections::BTreeMap::new();
        for (_, text) in crate::corpus::Source::BuiltIn.files("clauses").unwrap() {
            for clause in text.parse::<Value>().unwrap().list("clauses") {
                let [id, strength] =
                    ["id", "strength"].map(|it| clause[it].as_str().unwrap().to_owned());
                strengths.insert(id, strength);
            }
        }
        for row in SECTIONS.iter().flat_map(|it| &it.rows) {
            assert!(
                used.contains(&std::ptr::from_ref(row)) || row.class == Class::Entries,
                "{row:?}"
            );
            let has_evidence =
                |it: &String| it.starts_with("documented") || it.starts_with("observed");
            assert!(
                row.class == Class::Unspecified
                    || strengths.get(row.clause).is_some_and(has_evidence),
                "{row:?}"
            );
        }
    }
}
