//! Generated data in steps: the call `$write`, and `{"$data": ...}` in place of a list of items.
//!
//! The `data` fields hold a dataset as untyped JSON, because it may be a variable that is bound only when the step runs.

use std::num::NonZeroU16;

use lookback_traffic::dataset::{Activity, Dataset, Index, Kind};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::walk::{Problem, deserialize_at};
use super::{CallStep, Case, Step};

/// The pseudo-operation that, as the `call` of a step, sends a dataset's next batch of writes.
pub const WRITE: &str = "$write";
pub(super) const HELP: &str = "see docs/generated-data.md";

/// The input of `$write`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WriteInput {
    pub table: String,
    pub data: Value,
    /// If set, the step puts items whose TTL is this Unix time in seconds, instead of sending the next batch of writes.
    pub expiring_at: Option<Value>,
    /// What the round does instead of the dataset's ordinary writes.
    pub activity: Option<Activity>,
}

/// Which indexes of a dataset a table has.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Indexes {
    #[default]
    All,
    Global,
    /// The indexes that DescribeTable lists. For restores that are not specified to keep particular indexes.
    Listed,
    None,
}

impl Indexes {
    pub fn includes(self, index: &Index) -> bool {
        match self {
            Self::All | Self::Listed => true,
            Self::Global => !index.is_local,
            Self::None => false,
        }
    }
}

/// The expected items of a table.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TableData {
    #[serde(rename = "$data")]
    pub data: Value,
    #[serde(default)]
    pub indexes: Indexes,
    /// Whether the table is only scanned, without lookups, queries and index reads.
    #[serde(default)]
    pub scan_only: bool,
    /// An earlier state of the dataset. Each item may have any version that it has had since that state.
    pub or_since: Option<Value>,
}

/// The expected items of a full export.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExportData {
    #[serde(rename = "$data")]
    pub data: Value,
    /// An earlier state of the dataset. Each item may have any version that it has had since that state.
    pub or_since: Option<Value>,
    /// Only the items with this attribute are expected.
    pub having: Option<String>,
}

/// The expected records of an incremental export.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChangeData {
    #[serde(rename = "$data")]
    pub data: Value,
    /// The state of the dataset at the start of the export period.
    pub since: Value,
    #[serde(default)]
    pub new_image_only: bool,
}

/// The source objects of an import.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceData {
    #[serde(rename = "$data")]
    pub data: Value,
    pub format: SourceFormat,
    /// The number of S3 objects that the items are spread over.
    pub objects: Option<NonZeroU16>,
    /// The number of gzip members or Zstandard frames in each object.
    pub members: Option<NonZeroU16>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SourceFormat {
    DynamodbJson,
    Ion,
    Csv,
}

/// The error for a CSV import of a dataset that is not "flat", that is, not limited to values that CSV can hold.
pub const CSV_NEEDS_FLAT_DATASET: &str =
    r#"CSV holds only the first round of a dataset with "flat": true"#;

/// The `{"$data": ...}` element of a list, if any. It stands for the items of a generated dataset.
pub fn data_reference(list: Option<&Vec<Value>>) -> Option<&Value> {
    list?.iter().find(|element| element.get("$data").is_some())
}

/// Parses a dataset after substitution.
pub fn dataset(value: &Value) -> Result<Dataset, String> {
    if !value.is_object() {
        return Err(format!("{value} is not a dataset"));
    }
    let dataset = Dataset::deserialize(value).map_err(|error| error.to_string())?;
    dataset.problem().map_or(Ok(dataset), Err)
}

impl Case {
    /// Whether the case's dataset is marked as too slow for runs with `--profile quick`.
    pub fn is_slow(&self) -> bool {
        self.source.get(super::datasets::QUICK) == Some(&Value::Bool(false))
    }

    /// Whether the case uses a dataset of many or large items, which needs far more memory than any other.
    pub fn has_bulk_data(&self) -> bool {
        fn contains_bulk(value: &Value) -> bool {
            match value {
                Value::Array(values) => values.iter().any(contains_bulk),
                Value::Object(members) if members.contains_key("kind") => {
                    dataset(value).is_ok_and(|it| matches!(it.kind(), Kind::Many | Kind::Large))
                }
                Value::Object(members) => members.values().any(contains_bulk),
                _ => false,
            }
        }
        contains_bulk(&self.source)
    }

    /// Whether the case writes or compares generated data.
    pub fn has_generated_data(&self) -> bool {
        fn uses_generated_data(value: &Value) -> bool {
            match value {
                Value::Array(values) => values.iter().any(uses_generated_data),
                Value::Object(members) => {
                    members.contains_key("$data") || members.values().any(uses_generated_data)
                }
                other => other == WRITE,
            }
        }
        self.source.get("steps").is_some_and(uses_generated_data)
    }
}

/// Checks the use of generated data in one step.
pub(super) fn check_data_use(step_pointer: &str, step: &Step) -> Result<(), Problem> {
    match step {
        Step::Call(step) if step.call == WRITE => check_write(step_pointer, step),
        Step::Items(step) => {
            let lists = [step.are.as_ref(), step.contain.as_ref(), step.lack.as_ref()];
            check_exact_comparison(
                step_pointer,
                &lists,
                step.are.as_ref().filter(|_| step.index.is_none()),
            )?;
            check_list(
                step_pointer,
                "are",
                step.are.as_ref(),
                |table: TableData| literal_dataset(&table.data).map(drop),
            )
        }
        Step::Export(step) => {
            let members = [&step.are, &step.changes, &step.contain, &step.lack];
            let lists @ [are, changes, ..] = members.map(|list| list.as_ref()?.as_array());
            check_exact_comparison(
                step_pointer,
                &lists,
                are.or(changes).filter(|_| step.lists().count() == 1),
            )?;
            check_list(step_pointer, "are", are, |export: ExportData| {
                literal_dataset(&export.data).map(drop)
            })?;
            check_list(step_pointer, "changes", changes, |period: ChangeData| {
                literal_dataset(&period.data)
                    .and(literal_dataset(&period.since))
                    .map(drop)
            })
        }
        Step::Put(step) => check_list(
            step_pointer,
            "lines",
            step.lines.as_ref(),
            |source: SourceData| match literal_dataset(&source.data)? {
                Some(dataset) if source.format == SourceFormat::Csv && !dataset.is_flat() => {
                    Err(CSV_NEEDS_FLAT_DATASET.to_owned())
                }
                _ => Ok(()),
            },
        ),
        _ => Ok(()),
    }
}

fn check_write(step_pointer: &str, step: &CallStep) -> Result<(), Problem> {
    let unsupported_members = [
        step.expect.is_some(),
        step.until.is_some(),
        step.caller.is_some(),
        step.raw.is_some(),
        step.observe,
        step.else_unspecified.is_some(),
        step.not_promised.is_some(),
    ];
    if unsupported_members.contains(&true) {
        return Err(Problem::new(
            step_pointer,
            "`$write` takes only `in`, `bind` and `note`",
            HELP,
        ));
    }
    if step
        .bind
        .values()
        .any(|pointer| pointer != "/data" && pointer != "/expired")
    {
        return Err(Problem::new(
            format!("{step_pointer}/bind"),
            "`$write` offers only /data and /expired",
            HELP,
        ));
    }
    let at = format!("{step_pointer}/in");
    let input: WriteInput = deserialize_at(&at, &step.input)?;
    literal_dataset(&input.data)
        .map(drop)
        .map_err(|why| Problem::new(at, why, HELP))
}

/// Rejects generated data in `lists` unless it is used in `exact_list`, the list that is compared exactly.
fn check_exact_comparison(
    step_pointer: &str,
    lists: &[Option<&Vec<Value>>],
    exact_list: Option<&Vec<Value>>,
) -> Result<(), Problem> {
    if lists.iter().any(|list| data_reference(*list).is_some())
        && data_reference(exact_list).is_none()
    {
        let help = "use either `are` or `changes`, without `contain`, `lack` and `index`";
        return Err(Problem::new(
            step_pointer,
            "generated data is compared as a whole",
            help,
        ));
    }
    Ok(())
}

/// If `list` has a `{"$data": ...}` element, checks that it is the only element, parses it as `T` and passes it to `check`.
fn check_list<T: DeserializeOwned>(
    step_pointer: &str,
    member: &str,
    list: Option<&Vec<Value>>,
    check: impl FnOnce(T) -> Result<(), String>,
) -> Result<(), Problem> {
    let Some(element) = data_reference(list) else {
        return Ok(());
    };
    let at = format!("{step_pointer}/{member}/0");
    if list.is_some_and(|list| list.len() > 1) {
        return Err(Problem::new(at, "`$data` must be alone in its list", HELP));
    }
    check(deserialize_at(&at, element)?).map_err(|why| Problem::new(at, why, HELP))
}

/// Parses an inline dataset; `None` for a `${name}`, which is bound only at run time.
fn literal_dataset(value: &Value) -> Result<Option<Dataset>, String> {
    match value.as_str() {
        Some(name) if name.starts_with("${") => Ok(None),
        _ => dataset(value).map(Some),
    }
}
