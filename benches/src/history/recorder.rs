//! Emits calls, responses and backups in time order.

use lookback_checker::history::{Artefact, Call, End, Entry, Return, Table};
use serde_json::value::RawValue;

/// The number of concurrent calls.
const CLIENTS: u64 = 16;

/// Time between two calls, in microseconds.
const STEP_US: i64 = 50;

/// How a call ends.
pub(super) enum Answer {
    /// Success, with this JSON body.
    Output(String),
    /// Failure, with this error name.
    Rejected(&'static str),
    /// No response arrives.
    Lost,
}

/// Assigns calls to clients round-robin. A call returns when its client's next one starts.
pub(super) struct Recorder<F> {
    emit: F,
    /// The number of calls so far, which is also the next id and determines the current time.
    calls: u64,
    /// Each client's pending response.
    answers: Vec<Option<Return>>,
}

impl<F: FnMut(Entry)> Recorder<F> {
    /// Starts a history by emitting its table.
    pub fn new(mut emit: F) -> Result<Self, serde_json::Error> {
        emit(Entry::Table(Table {
            name: "t".to_owned(),
            at_us: 0,
            key_schema: raw(r#"[{"AttributeName":"pk","KeyType":"HASH"}]"#)?,
            attribute_definitions: raw(r#"[{"AttributeName":"pk","AttributeType":"S"}]"#)?,
            items: Vec::new(),
        }));
        Ok(Self { emit, calls: 0, answers: vec![None; CLIENTS as usize] })
    }

    /// Records a call of the next client.
    pub fn call(&mut self, op: &str, input: String, answer: Answer) -> Result<(), serde_json::Error> {
        let id = self.calls;
        self.calls += 1;
        let at_us = self.now_us();
        let client = id % CLIENTS;
        let slot = self.answers.get_mut(client as usize);
        let mut answer = return_entry(id, answer)?;
        if let Some(slot) = slot {
            std::mem::swap(slot, &mut answer);
        }
        if let Some(previous) = answer {
            (self.emit)(Entry::Return(Return { at_us, ..previous }));
        }
        (self.emit)(Entry::Call(Call { id, at_us, client: client as u32, op: op.to_owned(), input: raw(input)? }));
        Ok(())
    }

    /// Records a backup with these items.
    pub fn backup(&mut self, items: Vec<String>) -> Result<(), serde_json::Error> {
        let anchor_us = self.now_us();
        (self.emit)(Entry::Artefact(Artefact {
            id: self.calls,
            kind: "on-demand-backup".to_owned(),
            table: "t".to_owned(),
            anchor_us: Some(anchor_us),
            items: items.into_iter().map(raw).collect::<Result<_, _>>()?,
            // No position in a log of writes, and no group of backups that were taken together.
            ..Artefact::default()
        }));
        Ok(())
    }

    /// Emits the pending responses and the end of the history.
    pub fn finish(mut self) {
        self.calls += CLIENTS;
        let at_us = self.now_us();
        for answer in self.answers.into_iter().flatten() {
            (self.emit)(Entry::Return(Return { at_us, ..answer }));
        }
        (self.emit)(Entry::End(End { at_us }));
    }

    fn now_us(&self) -> i64 {
        self.calls as i64 * STEP_US
    }
}

fn return_entry(id: u64, answer: Answer) -> Result<Option<Return>, serde_json::Error> {
    let mut returned = Return {
        id,
        at_us: 0,
        output: None,
        error: None,
        uncertain: None,
        // DynamoDB does not return the position of a write in its log.
        position: None,
    };
    match answer {
        Answer::Output(body) => returned.output = Some(raw(body)?),
        Answer::Rejected(error) => returned.error = Some(error.to_owned()),
        Answer::Lost => returned.uncertain = Some("no answer".to_owned()),
    }
    Ok(Some(returned))
}

fn raw(text: impl Into<String>) -> Result<Box<RawValue>, serde_json::Error> {
    RawValue::from_string(text.into())
}
