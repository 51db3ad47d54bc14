//! Records the history of a run.
//!
//! One lock orders all entries. A call is timestamped before it is sent and again after its response, so its effect
//! lies in that interval. Entries are written unbuffered, so a killed run leaves a readable file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

use lookback_checker::History;
use lookback_checker::history::{Artefact, Call, ClockMove, End, Entry, Estimate, Fault, Header, Return, append_line};
use serde_json::value::RawValue;

use super::time::Time;
use crate::tasks::lock;

/// A history that is being written.
#[derive(Debug)]
pub struct Recorder {
    time: Arc<Time>,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    history: History,
    file: Option<File>,
    /// The first error of writing the file.
    write_error: Option<io::Error>,
    /// The number of calls recorded so far, which is also the id of the last one.
    calls: u64,
    /// The number of backups, restores and exports recorded so far.
    recovered_dataset_count: u64,
    /// The kinds of those backups, restores and exports, and whether one of each has held an item.
    artefact_kinds: BTreeMap<String, bool>,
    ended: bool,
}

/// How a call ended.
#[derive(Clone, Debug)]
pub enum CallOutcome {
    /// Success, with the response body.
    Answered(Vec<u8>),
    /// A rejection, with the error name and the response body.
    Refused(String, Vec<u8>),
    /// The call may or may not have taken effect, for this reason.
    Uncertain(String),
}

impl Recorder {
    /// Starts a history, which is also written to `file` if given.
    ///
    /// # Errors
    /// The file cannot be created.
    pub fn begin(time: Arc<Time>, header: Header, file: Option<&Path>) -> io::Result<Self> {
        let file = file
            .map(|path| lookback_command::create(path, line_of(&Entry::History(header.clone())).as_bytes()))
            .transpose()?;
        let inner = Inner { history: History { header, ..History::default() }, file, ..Inner::default() };
        Ok(Self { time, inner: Mutex::new(inner) })
    }

    /// Records a request that is about to be sent, and returns its id.
    pub fn call(&self, client: u32, op: &str, body: &[u8]) -> u64 {
        let input = raw(body).unwrap_or_else(|| RawValue::NULL.to_owned());
        let mut inner = lock(&self.inner);
        inner.calls += 1;
        let id = inner.calls;
        let at_us = self.time.now_us();
        inner.push(Entry::Call(Call { id, at_us, client, op: op.to_owned(), input }));
        id
    }

    /// Records the outcome of a call.
    pub fn returned(&self, id: u64, outcome: CallOutcome) {
        let (output, error, uncertain) = match outcome {
            CallOutcome::Answered(body) => match raw(&body) {
                Some(output) => (Some(output), None, None),
                // Operations such as TagResource return an empty body (WIRE-014).
                None if body.is_empty() => (raw(b"{}"), None, None),
                None => (None, None, Some("the answer is not JSON".to_owned())),
            },
            CallOutcome::Refused(error, body) => (raw(&body), Some(error), None),
            CallOutcome::Uncertain(reason) => (None, None, Some(reason)),
        };
        let mut inner = lock(&self.inner);
        let at_us = self.time.now_us();
        inner.push(Entry::Return(Return {
            id,
            at_us,
            output,
            error,
            uncertain,
            // DynamoDB does not report the position of a write in its log.
            position: None,
        }));
    }

    /// Records the items of a backup, restore or export, and assigns its id.
    pub fn artefact(&self, artefact: Artefact) {
        let mut inner = lock(&self.inner);
        inner.recovered_dataset_count += 1;
        *inner.artefact_kinds.entry(artefact.kind.clone()).or_default() |= !artefact.items.is_empty();
        let id = inner.recovered_dataset_count;
        inner.push(Entry::Artefact(Artefact { id, ..artefact }));
    }

    /// Whether an artefact of this kind has held an item; `None` if there was none.
    pub(crate) fn has_items(&self, kind: &str) -> Option<bool> {
        lock(&self.inner).artefact_kinds.get(kind).copied()
    }

    /// The kinds of artefacts that have held an item.
    pub(crate) fn kinds_with_items(&self) -> Vec<String> {
        let inner = lock(&self.inner);
        let kinds = inner.artefact_kinds.iter().filter(|it| *it.1);
        kinds.map(|it| it.0.clone()).collect()
    }

    /// Records an injected fault.
    pub fn fault(&self, kind: &str, call: Option<u64>, note: Option<String>) {
        let mut inner = lock(&self.inner);
        let at_us = self.time.now_us();
        inner.push(Entry::Fault(Fault { at_us, kind: kind.to_owned(), call, note }));
    }

    /// Records that the target's movable clock was advanced, and advances the recorder's clock equally.
    pub fn moved(&self, moved_us: i64) {
        let mut inner = lock(&self.inner);
        let at_us = self.time.now_us();
        inner.push(Entry::Clock(ClockMove { at_us, moved_us }));
        self.time.jump(moved_us);
    }

    /// Records bounds of the target's clock minus the recorder's.
    pub fn estimate(&self, (offset_us_min, offset_us_max): (i64, i64)) {
        let mut inner = lock(&self.inner);
        let at_us = self.time.now_us();
        inner.push(Entry::Estimate(Estimate { at_us, offset_us_min, offset_us_max }));
    }

    /// Marks the history as complete. Later entries are ignored.
    pub fn end(&self) {
        let mut inner = lock(&self.inner);
        let at_us = self.time.now_us();
        inner.push(Entry::End(End { at_us }));
        inner.ended = true;
    }

    /// The number of calls, and the number of backups, restores and exports, recorded so far.
    pub fn counts(&self) -> (u64, u64) {
        let inner = lock(&self.inner);
        (inner.calls, inner.recovered_dataset_count)
    }

    /// Moves the history out of the recorder.
    ///
    /// # Errors
    /// The history could not be written to its file.
    pub fn take(&self) -> io::Result<History> {
        let mut inner = lock(&self.inner);
        match inner.write_error.take() {
            Some(error) => Err(error),
            None => Ok(std::mem::take(&mut inner.history)),
        }
    }
}

impl Inner {
    fn push(&mut self, entry: Entry) {
        if self.ended {
            return;
        }
        if let Some(file) = self.file.as_mut().filter(|_| self.write_error.is_none()) {
            self.write_error = file.write_all(line_of(&entry).as_bytes()).err();
        }
        self.history.entries.push(entry);
    }
}

/// An entry as a line of the file. Secrets are hidden, because a failure's reason may quote the service's address.
fn line_of(entry: &Entry) -> String {
    let mut line = Vec::new();
    append_line(entry, &mut line);
    lookback_command::hide_secrets(&String::from_utf8_lossy(&line)).into_owned()
}

/// Wraps a request or response body as raw JSON, without reformatting it. `None` if it is not JSON.
pub fn raw(body: &[u8]) -> Option<Box<RawValue>> {
    serde_json::from_slice(body).ok()
}

#[cfg(test)]
mod tests {
    use lookback_checker::history::read;

    use super::*;

    fn recorder(file: Option<&Path>) -> Recorder {
        Recorder::begin(Arc::new(Time::new(true)), Header::default(), file).unwrap()
    }

    #[test]
    fn the_file_is_readable_after_every_entry() {
        let folder = std::env::temp_dir().join(format!("lookback-recorder-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let file = folder.join("history.jsonl");
        let recorder = recorder(Some(&file));
        let id = recorder.call(3, "PutItem", b"{\"TableName\":\"t\",\n\"Item\":{}}");
        let lines = std::fs::read(&file).unwrap();
        assert_eq!(read(&lines).unwrap().entries.len(), 1);
        recorder.returned(id, CallOutcome::Uncertain("a time-out".to_owned()));
        let lines = std::fs::read(&file).unwrap();
        assert_eq!(read(&lines).unwrap().entries.len(), 2);
        std::fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn a_clock_move_shifts_all_later_timestamps() {
        let recorder = recorder(None);
        recorder.moved(60_000_000);
        recorder.end();
        let history = recorder.take().unwrap();
        let [Entry::Clock(moved), Entry::End(end)] = history.entries.as_slice() else { panic!("{history:?}") };
        assert!(end.at_us - moved.at_us >= 60_000_000);
    }

    #[test]
    fn entries_after_the_end_are_ignored() {
        let recorder = recorder(None);
        recorder.end();
        recorder.fault("duplicated", None, None);
        assert_eq!(recorder.take().unwrap().entries.len(), 1);
    }

    #[test]
    fn a_response_that_is_not_json_is_uncertain() {
        let recorder = recorder(None);
        let id = recorder.call(0, "PutItem", b"{}");
        recorder.returned(id, CallOutcome::Answered(b"<html>".to_vec()));
        let history = recorder.take().unwrap();
        let Some(Entry::Return(returned)) = history.entries.last() else { panic!("{history:?}") };
        assert!(returned.uncertain.is_some() && returned.output.is_none());
    }
}
