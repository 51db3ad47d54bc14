//! A snapshot of the model's error messages. Cases match messages loosely, because they vary by region and release, so this test
//! catches accidental changes.
//!
//! After an intended change: `INSTA_UPDATE=always cargo test -p lookback-cases --test rejections`.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};

use lookback_cases::corpus::{Corpus, Source};
use lookback_cases::run::{Options, run_case};
use lookback_cases::target::model::Model;
use lookback_reference::{Answer, Buckets, Caller, Service, Settings};
use lookback_reference_server::server::backend::Backend;
use regex::Regex;
use serde_json::Value;

type Messages = Arc<Mutex<BTreeSet<String>>>;

/// Wraps the model and records each error message.
struct RecordingModel(Service, Messages);

impl Backend for RecordingModel {
    fn answer(
        &mut self,
        now_us: i64,
        caller: &Caller,
        target: Option<&str>,
        body: &[u8],
    ) -> Answer {
        let answer = self.0.answer(now_us, caller, target, body);
        if answer.status != 200 && !answer.body.is_empty() {
            self.1.lock().unwrap().insert(message(&answer.body));
        }
        answer
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        self.0.next_due(now_us)
    }

    // Gives exports and imports access to the model.
    fn files(&mut self) -> Option<&mut Service> {
        Some(&mut self.0)
    }
}

/// The error's name and message.
fn message(body: &[u8]) -> String {
    let body: Value = serde_json::from_slice(body).unwrap();
    let kind = body["__type"].as_str().unwrap().rsplit('#').next();
    let text = body.get("message").or(body.get("Message"));
    let text = text.and_then(Value::as_str).unwrap_or_default();
    format!("{}: {text}", kind.unwrap())
}

#[tokio::test]
async fn messages_stay_as_they_are() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../corpus");
    let corpus = Corpus::load(&Source::Folder(folder)).unwrap();
    let messages = Messages::default();
    for case in corpus
        .cases
        .iter()
        .filter(|case| !case.has_generated_data())
    {
        let service = Service::new(Settings::default()).with_buckets(Buckets::Served);
        let model = Model::with(Box::new(RecordingModel(service, Arc::clone(&messages))));
        let options = Options {
            prefix: "of".to_owned(),
            ..Options::new()
        };
        run_case(&model, case, 0, &options).await.unwrap();
    }
    // Messages about malformed requests and expressions are tested in lookback-protocol.
    let tested_elsewhere =
        Regex::new(r"^Serialization|detected: Value ('|null)|Invalid \w+Expression: ").unwrap();
    let volatile = [
        (r"\bof-0-[\w.-]+", "TABLE"),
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
                .fold(message.clone(), |message, (pattern, name)| {
                    pattern.replace_all(&message, *name).into_owned()
                })
        })
        .collect();
    let messages: Vec<String> = messages.into_iter().collect();
    insta::assert_snapshot!(messages.join("\n"));
}
