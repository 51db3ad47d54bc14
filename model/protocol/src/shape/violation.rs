//! Collects the violated constraints of a request, and describes each (VALIDATION-001).

use std::cell::RefCell;
use std::fmt::Write as _;

use serde_json::Value;

use super::constraint::Constraint;
use super::model::{Kind, Member, Shape};
use super::print::{VALUE_BYTES_MAX, print};
use crate::error::ServiceError;

/// The maximum number of violations that are kept of one request. It only bounds the memory.
const LOGGED_VIOLATIONS_MAX: usize = 1000;

/// The maximum number of violations that one message names.
const REPORTED_VIOLATIONS_MAX: usize = 10;

/// A path from the root of a request. It lives on the stack, so valid requests allocate nothing for it.
#[derive(Clone, Copy)]
pub(super) enum Path<'p> {
    Root,
    /// A member of the structure at the parent path.
    Member(&'p Path<'p>, &'static Member),
    /// An element of the list at the parent path, by zero-based index.
    Element(&'p Path<'p>, usize),
    /// The value of an entry of the map at the parent path, by key.
    Entry(&'p Path<'p>, &'p str),
    /// A key of the map at the parent path.
    Key(&'p Path<'p>, &'p str),
}

/// An owned step of a path.
pub(super) enum Step {
    Member(&'static Member),
    Element(usize),
    Entry(String),
    Key(String),
}

impl Path<'_> {
    fn steps(&self) -> Vec<Step> {
        let (mut steps, step) = match self {
            Path::Root => return Vec::new(),
            Path::Member(parent, member) => (parent.steps(), Step::Member(member)),
            Path::Element(parent, position) => (parent.steps(), Step::Element(*position)),
            Path::Entry(parent, name) => (parent.steps(), Step::Entry((*name).to_owned())),
            Path::Key(parent, name) => (parent.steps(), Step::Key((*name).to_owned())),
        };
        steps.push(step);
        steps
    }
}

pub(super) struct Violation {
    pub steps: Vec<Step>,
    pub shape: &'static Shape,
    pub constraint: Constraint,
}

impl Violation {
    /// Orders violations by the `position` of members, independently of their order in the request.
    pub fn sort_key(&self, position: fn(&Member) -> usize) -> Vec<(usize, usize, String)> {
        let sort_key = |step: &Step| match step {
            Step::Member(member) => (position(member), member.position, String::new()),
            Step::Element(position) => (*position, 0, String::new()),
            Step::Key(name) => (0, 0, name.clone()),
            Step::Entry(name) => (1, 0, name.clone()),
        };
        self.steps.iter().map(sort_key).collect()
    }

    /// The name of the request's member that the violation is in.
    pub fn root(&self) -> &'static str {
        match self.steps.first() {
            Some(Step::Member(member)) => &member.name,
            _ => "",
        }
    }

    pub fn is_missing(&self) -> bool {
        matches!(self.constraint, Constraint::NotNull)
    }

    /// Whether it breaks the rules for a table's name, which are narrower than those for a name or an ARN.
    pub fn is_of_name(&self) -> bool {
        self.shape.name == "TableName"
    }

    pub fn is_of_bound(&self) -> bool {
        matches!(
            self.constraint,
            Constraint::LengthMin(_) | Constraint::LengthMax(_) | Constraint::ValueMin(_) | Constraint::ValueMax(_)
        )
    }

    /// Formats the path, using `name` to spell members.
    pub fn path(&self, name: impl Fn(&'static Member) -> &'static str) -> String {
        let mut path = String::new();
        for step in &self.steps {
            // Writing to a String does not fail.
            let _ = match step {
                Step::Member(member) => {
                    let dot = if path.is_empty() { "" } else { "." };
                    write!(path, "{dot}{}", name(member))
                }
                Step::Element(position) => write!(path, ".{}.member", position + 1),
                Step::Entry(name) => write!(path, ".{name}.member"),
                Step::Key(name) => write!(path, ".{name}"),
            };
        }
        path
    }

    /// Moves a violation by a key of a map, by a list in a map or by a text in a list to that map or list, where
    /// DynamoDB reports it (AWS records 15.2 and 23.2 in `corpus/records`).
    pub fn at_its_collection(mut self) -> Self {
        let (collection, constraint) = match (self.steps.as_slice(), &self.shape.kind) {
            ([.., Step::Member(map), Step::Key(_)], _) => (*map, Constraint::MapKeys(self.shape)),
            ([.., Step::Member(map), Step::Entry(_)], Kind::List { .. }) => (*map, Constraint::MapValue(self.shape)),
            ([.., Step::Member(list), Step::Element(_)], Kind::String { .. }) if !self.is_missing() => {
                (*list, Constraint::ListMembers(self.shape))
            }
            _ => return self,
        };
        self.steps.pop();
        Self { steps: self.steps, shape: &collection.shape, constraint }
    }

    /// The value in the request, unless it is missing.
    pub fn value<'r>(&self, request: &'r Value) -> Option<&'r Value> {
        let value = self.steps.iter().try_fold(request, |value, step| match step {
            Step::Member(member) => value.get(&member.name),
            Step::Element(position) => value.get(position),
            Step::Entry(name) | Step::Key(name) => value.get(name),
        });
        value.filter(|value| !value.is_null())
    }

    /// Describes the violation, with its value in the style of Java.
    pub fn describe(&self, request: &Value) -> String {
        let quoted = self.value(request).map(|value| {
            let mut text = String::new();
            if !matches!(self.constraint, Constraint::MissingAction) {
                // Writing to a String does not fail.
                let _ = print(&mut text, self.shape, value);
            }
            text
        });
        self.describe_with(quoted)
    }

    /// Describes the violation, with this text for its value.
    pub fn describe_with(&self, value: Option<String>) -> String {
        let value = value.map_or("null".to_owned(), |mut text| {
            text.truncate(text.floor_char_boundary(VALUE_BYTES_MAX));
            format!("'{text}'")
        });
        let path = self.path(|member| &member.path_name);
        format!("Value {value} at '{path}' failed to satisfy constraint: {}", self.constraint)
    }
}

/// The error that counts and lists these descriptions of violations, without repetitions.
pub(super) fn counted(descriptions: impl IntoIterator<Item = String>) -> ServiceError {
    let mut distinct: Vec<String> = Vec::new();
    for description in descriptions {
        if distinct.len() == REPORTED_VIOLATIONS_MAX {
            break;
        }
        if !distinct.contains(&description) {
            distinct.push(description);
        }
    }
    let (count, plural) = (distinct.len(), if distinct.len() == 1 { "" } else { "s" });
    let list = distinct.join("; ");
    ServiceError::validation(format!("{count} validation error{plural} detected: {list}"))
}

/// Keeps the first violation at each path. `violations` are sorted.
pub(super) fn keep_first_at_each_path(violations: &mut Vec<Violation>) {
    violations.dedup_by_key(|violation| violation.path(|member| &member.name));
}

/// The violations found while a request is read.
#[derive(Default)]
pub(super) struct ViolationLog(RefCell<Vec<Violation>>);

impl ViolationLog {
    /// Records a violation, up to the limit.
    pub fn record_violation(&self, path: &Path<'_>, shape: &'static Shape, constraint: Constraint) {
        let mut violations = self.0.borrow_mut();
        if violations.len() < LOGGED_VIOLATIONS_MAX {
            violations.push(Violation { steps: path.steps(), shape, constraint });
        }
    }

    pub fn into_violations(self) -> Vec<Violation> {
        self.0.into_inner()
    }
}
