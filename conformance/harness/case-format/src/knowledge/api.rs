//! The members (fields) and errors that DynamoDB's API model declares, from `corpus/api/shapes.json` and `errors.json`.
//!
//! A *shape* is a type of that model. The *path* of a member is like a JSON pointer without list indices and map keys:
//! the pointer `/BackupSummaries/3/BackupArn` has the path `BackupSummaries/BackupArn`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_client::Operation;
use lookback_protocol::shape::{self, ApiOperation, Kind, Member, Shape};
use serde::Deserialize;

use super::ApiSubject;

#[allow(clippy::expect_used, reason = "the text is embedded, and a test reads it")]
static ERRORS: LazyLock<Errors> = LazyLock::new(|| {
    let text = include_str!("../../../../../corpus/api/errors.json");
    serde_json::from_str(text).expect("corpus/api/errors.json is valid")
});

#[derive(Deserialize)]
struct Errors {
    /// The errors that any operation may return.
    common: Vec<String>,
    /// The paths in the body of an error, besides its type and its message.
    members: BTreeMap<String, Vec<String>>,
    operations: BTreeMap<String, Vec<String>>,
}

pub(super) fn shapes_of(operation: Operation) -> Option<&'static ApiOperation> {
    shape::api().ok()?.operations.get(operation.name())
}

/// Whether an operation reads or writes items, which is recognised by its option `ReturnConsumedCapacity`.
pub(super) fn is_about_items(operation: Operation) -> bool {
    let mut members = shapes_of(operation).into_iter().flat_map(|it| members(&it.input, ""));
    members.any(|it| it.path == "ReturnConsumedCapacity")
}

/// The errors that an operation has besides the common ones.
fn own_errors(operation: Operation) -> &'static [String] {
    ERRORS.operations.get(operation.name()).map_or(&[], Vec::as_slice)
}

fn paths_in_errors(operation: Operation) -> impl Iterator<Item = &'static String> {
    let errors = own_errors(operation).iter();
    errors.filter_map(|it| ERRORS.members.get(it)).flatten()
}

pub(super) fn joined(outer: &str, name: &str) -> String {
    match outer {
        "" => name.to_owned(),
        _ => format!("{outer}/{name}"),
    }
}

/// A member at some depth of a body.
pub(super) struct Declared {
    pub path: String,
    /// The name of the structure that has it.
    #[cfg_attr(not(test), allow(dead_code, reason = "only completeness needs it"))]
    pub structure: &'static str,
}

/// Every member of a shape, each before those inside it.
pub(super) fn members(shape: &'static Shape, outer: &str) -> Vec<Declared> {
    let own_members: &[Member] = match &shape.kind {
        Kind::Structure(own_members) => own_members,
        Kind::List { element, .. } | Kind::Map { value: element, .. } => {
            return members(element, outer);
        }
        _ => &[],
    };
    let mut all = Vec::new();
    for member in own_members {
        let path = joined(outer, &member.name);
        let inner = members(&member.shape, &path);
        all.push(Declared { path, structure: &shape.name });
        all.extend(inner);
    }
    all
}

/// Every member and error of every served operation.
pub fn subjects() -> Vec<ApiSubject> {
    let mut all = Vec::new();
    for (operation, shapes) in shape::api().iter().flat_map(|it| &it.operations) {
        for Declared { path, .. } in members(&shapes.input, "") {
            all.push(ApiSubject::Request { operation: operation.into(), path });
        }
        let of_output = shapes.output.iter().flat_map(|it| members(it, ""));
        let of_errors = paths_in_errors(operation.into()).cloned();
        for path in of_output.map(|it| it.path).chain(of_errors) {
            all.push(ApiSubject::Response { operation: operation.into(), path });
        }
        for name in own_errors(operation.into()).iter().chain(&ERRORS.common) {
            all.push(ApiSubject::Error { operation: operation.into(), name: name.clone() });
        }
    }
    all
}

/// The path of the member that a JSON pointer into a response leads to, or into. `None` if the API has no such member.
pub(super) fn path_in_response(operation: Operation, pointer: &str) -> Option<String> {
    let segments = || pointer.split('/').skip(1);
    let output = shapes_of(operation)?.output.as_deref()?;
    let in_output = follow(output, segments()).map(|(path, _)| path);
    in_output.or_else(|| path_in_error(operation, segments()))
}

/// Whether the API declares a number at this pointer into a response. Timestamps do not count.
pub fn is_number(operation: Operation, pointer: &str) -> bool {
    let output = shapes_of(operation).and_then(|it| it.output.as_deref());
    let member = output.and_then(|it| follow(it, pointer.split('/').skip(1)));
    member.is_some_and(|(_, shape)| matches!(shape.kind, Kind::Integer(_) | Kind::Long(_) | Kind::Double))
}

/// The path and the shape of the member that the segments of a pointer lead to, or into.
fn follow<'s>(mut shape: &Shape, segments: impl Iterator<Item = &'s str>) -> Option<(String, &Shape)> {
    let mut path = String::new();
    for segment in segments {
        shape = match &shape.kind {
            Kind::Structure(members) => {
                path = joined(&path, segment);
                &members.iter().find(|it| it.name == segment)?.shape
            }
            Kind::List { element, .. } | Kind::Map { value: element, .. } => element,
            _ => break,
        };
    }
    (!path.is_empty()).then_some((path, shape))
}

fn path_in_error<'s>(operation: Operation, mut segments: impl Iterator<Item = &'s str>) -> Option<String> {
    let is_declared = |path: &String| paths_in_errors(operation).any(|it| it == path);
    let mut path = segments.next().map(str::to_owned).filter(is_declared)?;
    // The other segments are indices, or lie inside an item.
    for segment in segments {
        let inner = joined(&path, segment);
        if is_declared(&inner) {
            path = inner;
        }
    }
    Some(path)
}
