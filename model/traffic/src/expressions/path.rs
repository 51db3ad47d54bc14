//! Document paths such as `docs[0].num`, on items in DynamoDB JSON.

use serde_json::{Map, Value, json};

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
            let index = last
                .parse::<usize>()
                .ok()
                .filter(|it| *it < elements.len())?;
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
    Some(select(&json!({ "M": item }), &paths)?.get_mut("M")?.take())
}

fn select(value: &Value, paths: &[&[&str]]) -> Option<Value> {
    if paths.iter().any(|it| it.is_empty()) {
        return Some(value.clone());
    }
    let below = |name: &str, child: &Value| {
        let rests = paths.iter().filter_map(|it| it.strip_prefix(&[name]));
        select(child, &Vec::from_iter(rests))
    };
    if let Some(Value::Array(elements)) = value.get("L") {
        let elements = elements.iter().enumerate();
        let kept = Vec::from_iter(elements.filter_map(|(index, it)| below(&index.to_string(), it)));
        return (!kept.is_empty()).then(|| json!({ "L": kept }));
    }
    let members = value.get("M")?.as_object()?.iter();
    let kept =
        Map::from_iter(members.filter_map(|(name, it)| Some((name.clone(), below(name, it)?))));
    (!kept.is_empty()).then(|| json!({ "M": kept }))
}
