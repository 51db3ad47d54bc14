//! Document paths such as `docs[0].num`, on items in DynamoDB JSON.

use serde_json::{Map, Value};

use super::object;

/// The names and list indexes of a path.
fn parts(path: &str) -> Vec<&str> {
    Vec::from_iter(path.split(['.', '[', ']']).filter(|it| !it.is_empty()))
}

/// Sets what a path names, or removes it. Its parent has to exist.
pub(super) fn assign(item: &mut Value, path: &str, value: Option<&Value>) -> Option<()> {
    let parts = parts(path);
    let (last, parents) = parts.split_last()?;
    let mut container = item;
    for parent in parents {
        let typed = container.pointer_mut(&format!("/{parent}"))?;
        container = typed.as_object_mut()?.values_mut().next()?;
    }
    match (container, value) {
        (Value::Object(members), Some(value)) => {
            members.insert((*last).to_owned(), value.clone());
        }
        (Value::Object(members), None) => members.retain(|name, _| name != last),
        (Value::Array(elements), value) => {
            let index = last.parse::<usize>().ok().filter(|it| *it < elements.len())?;
            elements.splice(index..=index, value.cloned());
        }
        _ => return None,
    }
    Some(())
}

/// The parts of an item that these paths name, in their places. `None` if it has none of them.
pub(super) fn project(item: &Value, paths: &[&str]) -> Option<Value> {
    let paths = Vec::from_iter(paths.iter().map(|it| parts(it)));
    let paths = Vec::from_iter(paths.iter().map(Vec::as_slice));
    select_members(item, &paths)
}

fn select(value: &Value, paths: &[&[&str]]) -> Option<Value> {
    if paths.iter().any(|it| it.is_empty()) {
        return Some(value.clone());
    }
    let Some(Value::Array(elements)) = value.get("L") else {
        return Some(object([("M", select_members(value.get("M")?, paths)?)]));
    };
    let elements = elements.iter().enumerate();
    let kept = elements.filter_map(|(index, it)| select_child(&index.to_string(), it, paths));
    let kept = Vec::from_iter(kept);
    (!kept.is_empty()).then(|| object([("L", kept.into())]))
}

fn select_members(map: &Value, paths: &[&[&str]]) -> Option<Value> {
    let members = map.as_object()?.iter();
    let kept = members.filter_map(|(name, it)| Some((name.clone(), select_child(name, it, paths)?)));
    let kept = Map::from_iter(kept);
    (!kept.is_empty()).then(|| kept.into())
}

fn select_child(name: &str, child: &Value, paths: &[&[&str]]) -> Option<Value> {
    let rests = Vec::from_iter(paths.iter().filter_map(|it| it.strip_prefix(&[name])));
    (!rests.is_empty()).then(|| select(child, &rests))?
}
