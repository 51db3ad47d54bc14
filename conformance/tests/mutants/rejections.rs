//! A snapshot of the model's error messages. Cases match messages loosely, because they vary by region and release, so
//! this test catches accidental changes.
//!
//! After an intended change: `INSTA_UPDATE=always cargo test --features slow --test mutants unmodified-model-fails`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use regex::Regex;
use serde_json::Value;

use crate::mutant::Layer;

/// The error's name and message.
fn message(body: &Value) -> String {
    let kind = body["__type"].as_str().unwrap().rsplit('#').next();
    let text = body.get("message").or(body.get("Message"));
    let text = text.and_then(Value::as_str).unwrap_or_default();
    format!("{}: {text}", kind.unwrap())
}

/// Gives `run` the unmodified model, and compares the errors that it returns meanwhile with the snapshot.
pub fn assert_messages_stay(run: impl FnOnce(&Layer)) {
    let messages = Arc::new(Mutex::new(BTreeSet::new()));
    let recorded = Arc::clone(&messages);
    run(&Layer::Model(Arc::new(move |model, call| {
        let reply = model.forward(&call);
        if reply.status != 200 && !reply.body.is_null() {
            recorded.lock().unwrap().insert(message(&reply.body));
        }
        reply
    })));
    // Messages about malformed requests and expressions are tested in lookback-protocol.
    let tested_elsewhere = Regex::new(r"^Serialization|detected: Value ('|null)|Invalid \w+Expression: ").unwrap();
    let volatile = [
        (r"\bmutant-\d+-[\w.-]*", "TABLE"),
        (r"\d{14}-[0-9a-f]{8}", "ID"),
        (r"revision id \d{13}", "revision id ID"),
        (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    ]
    .map(|(pattern, name)| (Regex::new(pattern).unwrap(), name));
    let messages = messages.lock().unwrap();
    let messages: BTreeSet<String> = messages
        .iter()
        .filter(|message| !tested_elsewhere.is_match(message))
        .map(|message| {
            volatile
                .iter()
                .fold(message.clone(), |message, (pattern, name)| pattern.replace_all(&message, *name).into_owned())
        })
        .collect();
    let messages: Vec<String> = messages.into_iter().collect();
    insta::assert_snapshot!("messages", messages.join("\n"));
}
