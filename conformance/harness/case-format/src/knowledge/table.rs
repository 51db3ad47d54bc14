//! Parses `corpus/api/fields.txt`, the table of the rules for each *member* (field) and error of DynamoDB's API, and
//! looks up its rows. `corpus/api/README.md` describes the format, and every [`FieldClass`] and [`Presence`].
//!
//! ```text
//! @ response Query Scan
//! ScannedCount  equal  literal  ITEM-042
//! ```
//!
//! This *section* has the [`Topic`] `response` and two [`Root`]s. Its one *row* says that `ScannedCount` must equal the
//! reference model's, must be present exactly if the model has it, and otherwise breaks the *clause* (rule) ITEM-042.
//! Text after a `#` is a *tolerance*: the reason why the row allows more than one outcome.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_client::Operation;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::api::joined;

const TEXT: &str = include_str!("../../../../../corpus/api/fields.txt");

/// Stands for every operation in the heading of a section of errors or tolerances.
pub(super) const COMMON: &str = "common";

#[allow(clippy::expect_used, reason = "the text is embedded, and a test reads it")]
pub static TABLE: LazyLock<KnowledgeTable> =
    LazyLock::new(|| KnowledgeTable::parse(TEXT).expect("corpus/api/fields.txt is valid"));

#[derive(Debug, Default)]
pub struct KnowledgeTable {
    pub sections: Vec<Section>,
    pub tolerances: Vec<Tolerance>,
    pub changes: Vec<Change>,
    /// Each structure with those of its members that share the row of the member that holds it.
    #[cfg_attr(not(test), allow(dead_code, reason = "only completeness needs it"))]
    pub parts: Vec<(&'static str, &'static str)>,
}

/// What the rows of a section are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// The responses and export files about backups, restored tables, exports and imports.
    Recovery,
    Response,
    Request,
    Errors,
    Operations,
    Rates,
    Restored,
    Faults,
    Parts,
    Tolerances,
    Changes,
}

/// How the value of a field is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldClass {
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
    Past,
    Text,
    Cursor,
    Undocumented,
}

/// When a field has to be there, and when it must not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Presence {
    Optional,
    Repeated,
    Required,
    Exact,
    Literal,
    Active,
    Settled,
    Staged,
}

#[derive(Clone, Debug)]
pub struct KnowledgeRow {
    /// Below the root of its section, without the indices of lists.
    pub path: &'static str,
    pub class: FieldClass,
    pub presence: Presence,
    /// The id of the rule. For an undocumented member, the id of the record (observation of DynamoDB) that shows it.
    pub clause: &'static str,
    /// What else is allowed: for an error the outcomes in its place, and for a member the values that it may have where
    /// the model has none.
    pub alternatives: Vec<&'static str>,
    /// Why the row allows more than one outcome.
    pub tolerance: Option<&'static str>,
    /// The record that has the message of an error, if that never varies.
    pub message_record: Option<&'static str>,
}

#[derive(Debug)]
pub struct Section {
    pub topic: Topic,
    /// The first word of its heading. For a recovery, that is what its fields describe, such as `backup`.
    pub subject: &'static str,
    pub roots: Vec<Root>,
    pub rows: Vec<KnowledgeRow>,
}

/// A place that has the fields of a section.
#[derive(Clone, Copy, Debug)]
pub struct Root {
    /// An operation or a file.
    pub name: &'static str,
    /// Empty for the top of the body.
    pub path: &'static str,
}

/// The outcomes that are allowed in place of the model's, for some requests. An outcome is `accepted`, `rejected`, the
/// name of an error, or `any`.
#[derive(Debug)]
pub struct Tolerance {
    pub operations: Vec<&'static str>,
    pub model_outcomes: Vec<&'static str>,
    pub service_outcomes: Vec<&'static str>,
    /// What the request must have for this tolerance to apply: all of these members, or properties such as `null`.
    pub conditions: Vec<&'static str>,
    pub reason: &'static str,
}

/// A member of a table's description that may show more than one state in the response to a change.
#[derive(Debug)]
pub struct Change {
    pub root: Root,
    pub member: &'static str,
    /// The states that the member may show besides the value in the model's response.
    pub states: Vec<State>,
    pub reason: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    Before,
    After,
    Absent,
}

/// The words of a row, and the tolerance that follows them after a `#`.
struct Line {
    words: Vec<&'static str>,
    tolerance: Option<&'static str>,
}

impl Line {
    fn of(text: &'static str) -> Self {
        let mut parts = text.splitn(2, " # ");
        Self { words: parts.next().unwrap_or(text).split_whitespace().collect(), tolerance: parts.next() }
    }
}

impl KnowledgeRow {
    /// Its clause. An undocumented member has none.
    pub fn rule(&self) -> Option<&'static str> {
        (self.class != FieldClass::Undocumented).then_some(self.clause)
    }

    fn parse(topic: Topic, line: &Line) -> Option<Self> {
        let (words, alternatives) = match &*line.words {
            [words @ .., "or", others] if line.tolerance.is_some() => (words, others.split('|').collect()),
            words => (words, Vec::new()),
        };
        let mut row = Self {
            path: words.first()?,
            class: FieldClass::Equal,
            presence: Presence::Optional,
            clause: "",
            alternatives,
            tolerance: line.tolerance,
            message_record: None,
        };
        let is_of_response = matches!(topic, Topic::Recovery | Topic::Response);
        match *words {
            [_, "undocumented", record] if is_of_response => {
                row.class = FieldClass::Undocumented;
                row.clause = record;
            }
            [_, class, presence, clause] if is_of_response => {
                row.class = named(class)?;
                row.presence = named(presence)?;
                row.clause = clause;
            }
            [_, clause] if !is_of_response => row.clause = clause,
            [_, clause, record] if topic == Topic::Errors => {
                row.clause = clause;
                row.message_record = Some(record);
            }
            _ => return None,
        }
        Some(row)
    }
}

impl Section {
    /// The row of a field, or else that of the nearest structure around it.
    pub fn row(&self, path: &str) -> Option<&KnowledgeRow> {
        let covers = |row: &&KnowledgeRow| match below(path, row.path) {
            Some(rest) => rest.is_empty() || row.class != FieldClass::Entries,
            None => false,
        };
        self.rows.iter().filter(covers).max_by_key(|it| it.path.len())
    }

    fn parse(heading: &'static str) -> Option<Self> {
        let mut words = heading.split_whitespace();
        let subject = words.next()?;
        let topic = match subject {
            "backup" | "window" | "table" | "export" | "import" => Topic::Recovery,
            "response" => Topic::Response,
            "request" => Topic::Request,
            "errors" => Topic::Errors,
            "operations" => Topic::Operations,
            "rates" => Topic::Rates,
            "restored" => Topic::Restored,
            "faults" => Topic::Faults,
            "parts" => Topic::Parts,
            "tolerances" => Topic::Tolerances,
            "changes" => Topic::Changes,
            _ => return None,
        };
        let root = |word: &'static str| {
            let (name, path) = word.split_once('/').unwrap_or((word, ""));
            Root { name, path }
        };
        Some(Self { topic, subject, roots: words.map(root).collect(), rows: Vec::new() })
    }
}

impl Tolerance {
    fn parse(section: &Section, line: &Line) -> Option<Self> {
        let [of_model, of_service, conditions] = *line.words else {
            return None;
        };
        Some(Self {
            operations: section.roots.iter().map(|it| it.name).collect(),
            model_outcomes: of_model.split('|').collect(),
            service_outcomes: of_service.split('|').collect(),
            conditions: conditions.split('+').collect(),
            reason: line.tolerance?,
        })
    }
}

impl Change {
    fn parse(section: &Section, line: &Line) -> Option<Self> {
        let (&[root], &[member, states]) = (&*section.roots, &*line.words) else {
            return None;
        };
        Some(Self {
            root,
            member,
            states: states.split('|').map(named).collect::<Option<_>>()?,
            reason: line.tolerance?,
        })
    }
}

impl KnowledgeTable {
    /// # Errors
    /// The first line that cannot be read.
    fn parse(text: &'static str) -> Result<Self, &'static str> {
        let mut table = Self::default();
        for line in text.lines() {
            if !line.is_empty() && !line.starts_with('#') {
                table.add(line).ok_or(line)?;
            }
        }
        Ok(table)
    }

    fn add(&mut self, line: &'static str) -> Option<()> {
        if let Some(heading) = line.strip_prefix('@') {
            self.sections.push(Section::parse(heading)?);
            return Some(());
        }
        let section = self.sections.last_mut()?;
        let line = Line::of(line);
        match section.topic {
            Topic::Tolerances => self.tolerances.push(Tolerance::parse(section, &line)?),
            Topic::Changes => self.changes.push(Change::parse(section, &line)?),
            Topic::Parts => {
                let (structure, members) = line.words.split_first()?;
                self.parts.extend(members.iter().map(|member| (*structure, *member)));
            }
            topic => section.rows.push(KnowledgeRow::parse(topic, &line)?),
        }
        Some(())
    }
}

/// The variant with this name.
fn named<T: DeserializeOwned>(name: &str) -> Option<T> {
    T::deserialize(Value::from(name)).ok()
}

/// The rest of `path`, if it is `outer` or lies inside it.
pub(super) fn below<'p>(path: &'p str, outer: &str) -> Option<&'p str> {
    match path.strip_prefix(outer)? {
        rest if rest.is_empty() || outer.is_empty() => Some(rest),
        rest => rest.strip_prefix('/'),
    }
}

/// A row, with the full path of its member in one operation: the root's path followed by the row's.
pub(super) struct Placed {
    pub path: String,
    pub row: &'static KnowledgeRow,
}

/// The rows about each topic and operation, in the order of the file.
static PLACED: LazyLock<BTreeMap<Topic, BTreeMap<&str, Vec<Placed>>>> = LazyLock::new(|| {
    let mut all: BTreeMap<Topic, BTreeMap<&str, Vec<Placed>>> = BTreeMap::new();
    for section in &TABLE.sections {
        let of_topic = all.entry(section.topic).or_default();
        for root in &section.roots {
            let rows = section.rows.iter().map(|row| Placed { path: joined(root.path, row.path), row });
            of_topic.entry(root.name).or_default().extend(rows);
        }
    }
    all
});

/// The rows about an operation, in the order of the file.
pub(super) fn rows_of(topic: Topic, operation: Operation) -> &'static [Placed] {
    match PLACED.get(&topic).and_then(|it| it.get(operation.name())) {
        Some(rows) => rows,
        // DescribeTable has rows of both topics. Those of a recovery are about restored tables only, so they come
        // second.
        None if topic == Topic::Response => rows_of(Topic::Recovery, operation),
        None => &[],
    }
}

/// The row of a member, or else that of the nearest member around it. A structure that has neither takes the first row
/// inside it.
pub(super) fn row(topic: Topic, operation: Operation, path: &str) -> Option<&'static KnowledgeRow> {
    let rows = rows_of(topic, operation);
    let around = rows.iter().filter(|it| below(path, &it.path).is_some());
    let nearest = around.max_by_key(|it| it.path.len());
    let first_inside = || rows.iter().find(|it| below(&it.path, path).is_some());
    Some(nearest.or_else(first_inside)?.row)
}

pub(super) fn row_of_error(operation: Operation, name: &str) -> Option<&'static KnowledgeRow> {
    row(Topic::Errors, operation, name).or_else(|| row(Topic::Errors, COMMON.into(), name))
}

/// The rule of a row in a section without roots.
pub(super) fn rule_named(topic: Topic, name: &str) -> Option<&'static str> {
    let section = TABLE.sections.iter().find(|it| it.topic == topic)?;
    Some(section.row(name)?.clause)
}
