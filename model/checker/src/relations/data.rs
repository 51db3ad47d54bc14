//! The format of `corpus/api/relations.json`, which the README beside it describes.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value;

const TEXT: &str = include_str!("../../../../corpus/api/relations.json");

#[allow(clippy::expect_used, reason = "the text is embedded, and a test reads it")]
pub(super) static DATA: LazyLock<Data> =
    LazyLock::new(|| serde_json::from_str(TEXT).expect("corpus/api/relations.json is valid"));

/// The permitted values of members (`/Name`) and of facts (`Name`).
pub(super) type Conditions = BTreeMap<String, Vec<Value>>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Data {
    pub views: Vec<View>,
    pub parts: BTreeMap<String, Vec<String>>,
    pub origins: Vec<Origin>,
    pub optional_unless_requested: Vec<String>,
    pub updates: Vec<Update>,
    pub relations: Vec<Relation>,
    pub pages: Vec<Page>,
}

impl Data {
    pub fn view(&self, operation: &str) -> Option<&View> {
        let mut views = self.views.iter();
        views.find(|view| view.operations.iter().any(|it| it == operation))
    }

    /// Whether UpdateTable can change this fact of a table.
    pub fn is_updatable(&self, fact: &str) -> bool {
        let mut changes = self.updates.iter().flat_map(|it| &it.changes);
        changes.any(|it| it == fact)
    }

    /// Whether a response may leave out this fact if no request has given it.
    pub fn is_optional_unless_requested(&self, fact: &str) -> bool {
        self.optional_unless_requested.iter().any(|it| it == fact)
    }

    /// Whether this fact is a list of indexes without their definitions.
    pub fn is_detail_of_indexes(&self, fact: &str) -> bool {
        let has = |part: &str| self.parts.get(fact).is_some_and(|it| it.iter().any(|it| it == part));
        has("IndexName") && !has("KeySchema")
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct View {
    pub subject: String,
    #[serde(rename = "in")]
    pub operations: Vec<String>,
    pub at: String,
    /// `None` for a table, which its request names.
    pub id: Option<String>,
    #[serde(default)]
    pub when: Conditions,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Origin {
    #[serde(rename = "in")]
    pub operations: Vec<String>,
    pub with: Vec<String>,
    pub without: Vec<String>,
    pub when: Conditions,
    pub inherits: Vec<String>,
    pub facts: BTreeMap<String, Vec<Value>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Update {
    pub with: Option<String>,
    pub changes: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Relation {
    /// By operation.
    #[serde(rename = "in")]
    pub clauses: BTreeMap<String, String>,
    pub when: Conditions,
    always: Vec<String>,
    if_known: Vec<String>,
    if_shown: Vec<String>,
    pub absent_is_empty: bool,
    pub present: BTreeMap<String, Vec<Value>>,
}

/// When a view must have a member.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    Always,
    IfKnown,
    IfShown,
}

impl Relation {
    /// The path of each member, the name of its fact, and when it must be present.
    pub fn members(&self) -> impl Iterator<Item = (&str, &str, Presence)> {
        let lists = [
            (&self.always, Presence::Always),
            (&self.if_known, Presence::IfKnown),
            (&self.if_shown, Presence::IfShown),
        ];
        lists.into_iter().flat_map(|(members, presence)| {
            members.iter().map(move |member| {
                let own_name = member.rsplit('/').next().unwrap_or(member);
                let (path, fact) = member.split_once(" = ").unwrap_or((member, own_name));
                (path, fact, presence)
            })
        })
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Page {
    #[serde(rename = "in")]
    pub operation: String,
    pub clause: String,
    pub entries: String,
    pub limit: String,
}
