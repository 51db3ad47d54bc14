//! Says whether a changed response shows an earlier state, which a poll may pass over.
//!
//! The product has to work that out. This test knows it: the service is sent the same read before and after each call,
//! from the start of the run. Each changed member has to be one that it has then shown.

use std::sync::Mutex;

use lookback_client::{Answer, Request, Target};
use serde_json::Value;

/// The members that identify an element of a list.
const IDENTIFIERS: [&str; 8] =
    ["BackupArn", "ExportArn", "ImportArn", "IndexName", "AttributeName", "Key", "StreamArn", "TableName"];

/// The right responses to one read, until a defect has changed one.
pub struct Watch {
    read: Request,
    responses: Mutex<Vec<Answer>>,
}

impl Watch {
    pub fn of(read: Request) -> Self {
        let responses = Mutex::default();
        Self { read, responses }
    }

    pub async fn look(&self, model: &dyn Target) {
        let answer = Answer::new(model.call(&self.read).await.unwrap());
        self.responses.lock().unwrap().push(answer);
    }

    pub fn has_seen(&self, changed: &Answer) -> bool {
        let responses = self.responses.lock().unwrap();
        if !changed.is_ok() {
            return responses.iter().any(|it| it.error() == changed.error());
        }
        let accepted = responses.iter().filter(|it| it.is_ok());
        let states = Vec::from_iter(accepted.map(|it| it.json.as_ref()));
        was_shown(changed.json.as_ref(), &states)
    }
}

/// Whether a value, or else each of its parts, is in one of the `states`. `None` stands for an absent member, or an
/// empty list.
fn was_shown(value: Option<&Value>, states: &[Option<&Value>]) -> bool {
    let is_absent = |it: &Option<&Value>| it.is_none_or(|it| it.as_array().is_some_and(Vec::is_empty));
    let present = || states.iter().flatten().copied();
    match value {
        _ if is_absent(&value) => states.iter().any(is_absent),
        _ if states.contains(&value) => true,
        Some(whole @ Value::Object(_)) => {
            let all = present().chain([whole]).filter_map(Value::as_object);
            all.flatten().all(|(name, _)| {
                let inner = Vec::from_iter(present().map(|it| it.get(name)));
                was_shown(whole.get(name), &inner)
            })
        }
        Some(whole @ Value::Array(_)) => {
            let all = present().chain([whole]).filter_map(Value::as_array);
            all.flatten().all(|element| {
                let inner = Vec::from_iter(states.iter().map(|it| namesake(*it, element)));
                was_shown(namesake(value, element), &inner)
            })
        }
        _ => false,
    }
}

fn namesake<'v>(list: Option<&'v Value>, element: &Value) -> Option<&'v Value> {
    let identity = |it: &Value| {
        let identifier = IDENTIFIERS.iter().find_map(|name| it.get(name));
        identifier.unwrap_or(it).clone()
    };
    let mut elements = list?.as_array()?.iter();
    elements.find(|it| identity(it) == identity(element))
}
