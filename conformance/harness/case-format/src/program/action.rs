//! What one step of a program does. It is serialised as a case file has it.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use lookback_client::{Access, Operation};
use lookback_findings::finding::StepKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::case::fault::{Fault, RESTART, RestartInput};
use crate::case::generated::{WRITE, WriteInput, data_reference};
use crate::case::{
    CallStep, Expectation, ExportStep, ItemsStep, LetStep, ObjectStep, ObjectsStep, PagesStep, PutStep, Quantity,
    TableStep, WaitStep,
};

/// One step. A verb that needs nothing more keeps the type of its file.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "Step", description = "One step.")]
#[allow(clippy::large_enum_variant, reason = "most steps are calls")]
pub enum Action {
    /// One request, sent exactly as written.
    Call(#[schemars(with = "CallStep")] Call),
    /// A file has it as the call `$write`.
    #[schemars(skip)]
    Round(Round),
    /// A file has it as the call `$restart`.
    #[schemars(skip)]
    Restart(Restart),
    /// Time passes.
    Wait(WaitStep),
    /// A table reaches a status.
    Table(TableStep),
    /// The items of a table or an index.
    Items(ItemsStep),
    /// A listing followed to its end.
    Pages(PagesStep),
    /// An object is put.
    Put(PutStep),
    /// The objects of a bucket.
    Objects(ObjectsStep),
    /// An object.
    Object(ObjectStep),
    /// Everything that an export wrote.
    Export(ExportStep),
    /// Computed values.
    Let(LetStep),
    /// The same steps for several values.
    Each(Each),
}

/// One request, with the circumstances in which it is sent.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Call {
    #[serde(flatten)]
    pub plain: CallStep,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<Fault>,
    #[serde(skip)]
    pub group: Option<Group>,
}

/// Marks calls as concurrent: neighbouring calls with an equal group overlap. Each call stays a separate step, because
/// it is judged and reported separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Group {
    pub overlap: Overlap,
    /// The index of the group's first call when the group was formed. It only distinguishes groups, so it need not be
    /// updated when steps are added or removed.
    pub first: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Overlap {
    /// While the first call waits for its response, another client sends the remaining calls, one after the other.
    Meanwhile,
    /// Each has a client of its own, and all are sent at once.
    Together,
}

/// The next round of writes of a dataset.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "call", rename = "$write")]
pub struct Round {
    #[serde(rename = "in")]
    pub input: WriteInput,
    pub bind: BTreeMap<String, String>,
}

/// Stops the service, and starts it again.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "call", rename = "$restart")]
pub struct Restart {
    pub fault: Fault,
    #[serde(rename = "in")]
    pub input: RestartInput,
}

/// `each`: the same steps once for each value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EachStep")]
pub struct Each {
    /// Name -> values; several lists advance together.
    pub each: BTreeMap<String, Vec<Value>>,
    /// The steps.
    #[serde(rename = "do")]
    pub steps: Vec<Action>,
    /// A comment; it has no effect.
    pub note: Option<String>,
}

impl Deref for Call {
    type Target = CallStep;

    fn deref(&self) -> &CallStep {
        &self.plain
    }
}

impl DerefMut for Call {
    fn deref_mut(&mut self) -> &mut CallStep {
        &mut self.plain
    }
}

impl Overlap {
    /// The name of its field in a case file, and of its helper function in a generated test.
    pub fn name(self) -> &'static str {
        match self {
            Self::Meanwhile => crate::case::MEANWHILE,
            Self::Together => "together",
        }
    }
}

impl Each {
    /// The number of iterations: the length of the shortest list of values.
    pub fn rounds(&self) -> usize {
        self.each.values().map(Vec::len).min().unwrap_or(0)
    }
}

impl Action {
    pub fn call(&self) -> Option<&Call> {
        match self {
            Self::Call(it) => Some(it),
            _ => None,
        }
    }

    /// The operation and the request body of a `call` or `pages` step.
    pub fn request(&self) -> Option<(Operation, &Value)> {
        match self {
            Self::Call(it) => Some((it.call, &it.input)),
            Self::Pages(it) => Some((it.pages, &it.input)),
            _ => None,
        }
    }

    pub fn operation(&self) -> Option<Operation> {
        Some(self.request()?.0)
    }

    pub fn access(&self) -> Option<Access> {
        Some(match self.operation()?.access() {
            // Only a SELECT has pages.
            Access::Statement if matches!(self, Self::Pages(_)) => Access::ItemRead,
            access => access,
        })
    }

    pub fn writes_items(&self) -> bool {
        matches!(self, Self::Round(_)) || self.access().is_some_and(Access::writes_items)
    }

    pub fn fault(&self) -> Option<Fault> {
        match self {
            Self::Restart(it) => Some(it.fault),
            step => step.call()?.fault,
        }
    }

    pub fn group(&self) -> Option<Group> {
        self.call()?.group
    }

    /// The comment that its file has on it.
    pub fn note(&self) -> Option<&str> {
        match self {
            Self::Call(it) => it.note.as_deref(),
            Self::Round(_) | Self::Restart(_) => None,
            Self::Wait(WaitStep { note, .. })
            | Self::Table(TableStep { note, .. })
            | Self::Items(ItemsStep { note, .. })
            | Self::Pages(PagesStep { note, .. })
            | Self::Put(PutStep { note, .. })
            | Self::Objects(ObjectsStep { note, .. })
            | Self::Object(ObjectStep { note, .. })
            | Self::Export(ExportStep { note, .. })
            | Self::Let(LetStep { note, .. })
            | Self::Each(Each { note, .. }) => note.as_deref(),
        }
    }

    pub fn polls(&self) -> bool {
        self.call().is_some_and(|it| it.until.is_some())
    }

    /// What its last response has to be.
    pub fn expectation(&self) -> Option<&Expectation> {
        match self {
            Self::Call(it) => it.final_expectation(),
            Self::Pages(PagesStep { expect, .. })
            | Self::Objects(ObjectsStep { expect, .. })
            | Self::Object(ObjectStep { expect, .. })
            | Self::Export(ExportStep { expect, .. }) => expect.as_ref(),
            _ => None,
        }
    }

    pub fn wants_error(&self) -> bool {
        self.expectation().is_some_and(Expectation::wants_error)
    }

    /// The variables that it sets, each with its JSON pointer into the response.
    pub fn bound(&self) -> impl DoubleEndedIterator<Item = (&String, &String)> {
        let bind = match self {
            Self::Call(it) => Some(&it.bind),
            Self::Round(Round { bind, .. })
            | Self::Pages(PagesStep { bind, .. })
            | Self::Objects(ObjectsStep { bind, .. })
            | Self::Object(ObjectStep { bind, .. })
            | Self::Export(ExportStep { bind, .. }) => Some(bind),
            _ => None,
        };
        bind.into_iter().flatten()
    }

    /// The variables that it computes, each with its expression.
    pub fn computed(&self) -> impl Iterator<Item = (&String, &Value)> {
        let values = match self {
            Self::Let(it) => Some(&it.values),
            _ => None,
        };
        values.into_iter().flatten()
    }

    pub fn defined_variables(&self) -> impl Iterator<Item = &String> {
        let bound = self.bound().map(|it| it.0);
        bound.chain(self.computed().map(|it| it.0))
    }

    /// The `{"$data": ...}` that stands for its items, records or lines.
    pub fn data_reference(&self) -> Option<&Value> {
        data_reference(match self {
            Self::Items(it) => it.are.as_ref(),
            Self::Export(it) => it.are.as_ref().or(it.changes.as_ref())?.as_array(),
            Self::Put(it) => it.lines.as_ref(),
            _ => None,
        })
    }

    pub fn kind(&self) -> StepKind {
        let other = |name: &str| StepKind::Other(name.to_owned());
        match self {
            Self::Call(it) => StepKind::Call(it.call),
            Self::Round(_) => StepKind::GeneratedWrites,
            Self::Restart(_) => StepKind::Call(RESTART.to_owned()),
            Self::Pages(it) => StepKind::Pages(it.pages),
            Self::Items(it) => StepKind::Items { reads_index: it.index.is_some() },
            Self::Export(_) => StepKind::Export,
            Self::Table(_) => StepKind::Table,
            Self::Wait(_) => other("wait"),
            Self::Put(_) => other("put"),
            Self::Objects(_) => other("objects"),
            Self::Object(_) => other("object"),
            Self::Let(_) => other("let"),
            Self::Each(_) => other("each"),
        }
    }

    /// The label of a step that compares all items of a table.
    pub fn label_of_scan(table: &str) -> String {
        format!("items of {table}")
    }

    /// A short description for reports, such as `CreateBackup` or `wait 5 s`.
    pub fn label(&self) -> String {
        match self {
            Self::Call(step) => step.call.to_string(),
            Self::Round(_) => WRITE.to_owned().to_string(),
            Self::Restart(_) => RESTART.to_owned().to_string(),
            Self::Wait(step) => match &step.wait_s {
                Quantity::Number(seconds) => format!("wait {seconds} s"),
                Quantity::Binding(name) => format!("wait {name} s"),
            },
            Self::Table(step) => format!("table {} becomes {}", step.table, step.becomes),
            Self::Items(step) => match &step.index {
                Some(index) => format!("items of {} by index {index}", step.items),
                None => Self::label_of_scan(&step.items),
            },
            Self::Pages(step) => format!("all pages of {}", step.pages),
            Self::Put(step) => format!("put {}", step.put),
            Self::Objects(step) => format!("objects of {}", step.objects),
            Self::Object(step) => format!("object {}", step.object),
            Self::Export(step) => format!("export {}", step.export),
            Self::Let(step) => format!("let {}", names(&step.values)),
            Self::Each(step) => format!("each {}", names(&step.each)),
        }
    }
}

fn names<T>(variables: &BTreeMap<String, T>) -> String {
    Vec::from_iter(variables.keys().cloned()).join(", ")
}
