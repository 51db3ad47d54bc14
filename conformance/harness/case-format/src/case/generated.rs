//! Generated data in steps: the call `$write`, and `{"$data": ...}` in place of a list of items.
//!
//! A *dataset* describes items and writes that are generated from a seed. `$write` sends its next *round* (batch of
//! writes), and can bind the resulting dataset to a variable. A later step then expects the items of that dataset with
//! `"are": [{"$data": "${variable}"}]`.
//!
//! The `data` fields hold a dataset as untyped JSON, because it may be a variable that is bound only when the step
//! runs.

pub mod history;

use std::num::NonZeroU16;

use lookback_client::Operation;
use lookback_traffic::dataset::{Activity, Dataset, Index};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CallStep;
use super::walk::{Problem, deserialize_at};
use crate::program::Action;

/// The pseudo-operation that, as the `call` of a step, sends a dataset's next batch of writes.
pub const WRITE: Operation = Operation::Other("$write");
/// The pseudo-operation that calls the backup operations at their documented rate limits (see [`super::rates`]).
pub const RATES: Operation = Operation::Other("$rates");
/// The pseudo-operation that exceeds a documented rate.
pub const BURST: Operation = Operation::Other("$burst");
pub(super) const HELP: &str = "see `Generated data` in docs/cases.md";

/// The input of `$write`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WriteInput {
    pub table: String,
    pub data: Value,
    /// If set, the step puts items whose TTL is this Unix time in seconds, instead of sending the next batch of writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expiring_at: Option<Value>,
    /// What the round does instead of the dataset's ordinary writes.
    #[serde(skip_serializing_if = "Option::is_none")]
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

impl SourceData {
    /// Rejects a CSV import of a dataset that is not "flat", that is, not limited to values that CSV can hold.
    pub fn check_format(&self, dataset: &Dataset) -> Result<(), String> {
        if self.format == SourceFormat::Csv && !dataset.is_flat() {
            return Err(r#"CSV holds only the first round of a dataset with "flat": true"#.into());
        }
        Ok(())
    }
}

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

/// Checks the use of generated data in one step.
pub(super) fn check_data_use(pointer: &str, step: &Action) -> Result<(), Problem> {
    let check = |data: Value| literal_dataset(&data).map(drop);
    match step {
        Action::Call(step) if step.call == WRITE => check_write(pointer, step).map(drop),
        Action::Items(step) => {
            let are = step.are.as_ref();
            let lists = [&step.are, &step.contain, &step.lack].into_iter().flatten();
            check_whole(pointer, lists, are.filter(|_| step.index.is_none()))?;
            check_list(pointer, "are", are, |it: TableData| check(it.data))
        }
        Action::Export(step) => {
            let are = step.are.as_ref().and_then(Value::as_array);
            let changes = step.changes.as_ref().and_then(Value::as_array);
            let lists = step.lists().filter_map(|(_, list)| list.as_array());
            let only_list = are.or(changes).filter(|_| step.lists().count() == 1);
            check_whole(pointer, lists, only_list)?;
            check_list(pointer, "are", are, |it: ExportData| check(it.data))?;
            let check_period = |it: ChangeData| check(it.data).and(check(it.since));
            check_list(pointer, "changes", changes, check_period)
        }
        Action::Put(step) => check_list(pointer, "lines", step.lines.as_ref(), |it: SourceData| {
            literal_dataset(&it.data)?.map_or(Ok(()), |dataset| it.check_format(&dataset))
        }),
        _ => Ok(()),
    }
}

/// Rejects `$data` in any of the `lists` of a step, unless it is in `exact_list`, the list that must match completely.
fn check_whole<'a>(
    pointer: &str,
    mut lists: impl Iterator<Item = &'a Vec<Value>>,
    exact_list: Option<&Vec<Value>>,
) -> Result<(), Problem> {
    if lists.any(|it| data_reference(Some(it)).is_some()) && data_reference(exact_list).is_none() {
        let message = "generated data is compared as a whole";
        let help = "use either `are` or `changes`, without `contain`, `lack` and `index`";
        return Err(Problem::new(pointer, message, help));
    }
    Ok(())
}

pub(crate) fn check_write(pointer: &str, step: &CallStep) -> Result<WriteInput, Problem> {
    let permitted_part = CallStep {
        call: step.call,
        input: step.input.clone(),
        bind: step.bind.clone(),
        note: step.note.clone(),
        ..CallStep::default()
    };
    if *step != permitted_part {
        let message = "`$write` takes only `in`, `bind` and `note`";
        return Err(Problem::new(pointer, message, HELP));
    }
    let is_offered = |it: &String| it == "/data" || it == "/expired";
    if !step.bind.values().all(is_offered) {
        let message = "`$write` offers only /data and /expired";
        return Err(Problem::new(format!("{pointer}/bind"), message, HELP));
    }
    let at = format!("{pointer}/in");
    let input: WriteInput = deserialize_at(&at, &step.input)?;
    literal_dataset(&input.data).map_err(|why| Problem::new(at, why, HELP))?;
    Ok(input)
}

/// If `list` has a `{"$data": ...}` element, checks that it is the only element, parses it as `T` and passes it to
/// `check`.
fn check_list<T: DeserializeOwned>(
    pointer: &str,
    field: &str,
    list: Option<&Vec<Value>>,
    check: impl FnOnce(T) -> Result<(), String>,
) -> Result<(), Problem> {
    let Some(element) = data_reference(list) else {
        return Ok(());
    };
    let at = format!("{pointer}/{field}/0");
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
