//! Generated data in steps: the call `$write`, and `{"$data": ...}` in place of a list of items.
//!
//! The `data` fields hold a dataset as untyped JSON, because it may be a variable that is bound only when the step runs.

pub(crate) mod history;

use std::num::NonZeroU16;

use lookback_traffic::dataset::{Activity, Dataset, Index};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CallStep;
use super::walk::{Problem, deserialize_at};
use crate::program::Action;

/// The pseudo-operation that, as the `call` of a step, sends a dataset's next batch of writes.
pub const WRITE: &str = "$write";
/// The pseudo-operation that sends every documented rate in full.
pub const RATES: &str = "$rates";
/// The pseudo-operation that exceeds a documented rate.
pub const BURST: &str = "$burst";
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
        let why = r#"CSV holds only the first round of a dataset with "flat": true"#;
        let fits = self.format != SourceFormat::Csv || dataset.is_flat();
        fits.then_some(()).ok_or_else(|| why.to_owned())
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
    // The list that is compared exactly, if there is one, and all lists of the step.
    let (exact, lists) = match step {
        Action::Items(it) => (
            it.are.as_ref().filter(|_| it.index.is_none()),
            [&it.are, &it.contain, &it.lack, &None].map(Option::as_ref),
        ),
        Action::Export(it) => {
            let fields = [&it.are, &it.changes, &it.contain, &it.lack];
            let lists @ [are, changes, ..] = fields.map(|list| list.as_ref()?.as_array());
            (are.or(changes).filter(|_| it.lists().count() == 1), lists)
        }
        _ => Default::default(),
    };
    if lists.iter().any(|it| data_reference(*it).is_some()) && data_reference(exact).is_none() {
        let message = "generated data is compared as a whole";
        let help = "use either `are` or `changes`, without `contain`, `lack` and `index`";
        return Err(Problem::new(pointer, message, help));
    }
    let [are, changes, ..] = lists;
    let check = |data: Value| literal_dataset(&data).map(drop);
    match step {
        Action::Call(step) if step.call == WRITE => check_write(pointer, step).map(drop),
        Action::Items(_) => check_list(pointer, "are", are, |it: TableData| check(it.data)),
        Action::Export(_) => {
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

pub(crate) fn check_write(pointer: &str, step: &CallStep) -> Result<WriteInput, Problem> {
    let unsupported_fields = [
        step.expect.is_some(),
        step.until.is_some() || step.always.is_some(),
        step.within_s.is_some() || step.every_s.is_some(),
        step.caller.is_some(),
        step.raw.is_some(),
        step.observe,
        step.else_unspecified.is_some(),
        step.not_promised.is_some(),
    ];
    if unsupported_fields.contains(&true) {
        return Err(Problem::new(
            pointer,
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
            format!("{pointer}/bind"),
            "`$write` offers only /data and /expired",
            HELP,
        ));
    }
    let at = format!("{pointer}/in");
    let input: WriteInput = deserialize_at(&at, &step.input)?;
    literal_dataset(&input.data).map_err(|why| Problem::new(at, why, HELP))?;
    Ok(input)
}

/// If `list` has a `{"$data": ...}` element, checks that it is the only element, parses it as `T` and passes it to `check`.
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
