//! Records the clients' calls as a history, timed by the simulation's unskewed clock.

use std::cell::{Cell, RefCell};

use lookback_checker::History;
use lookback_checker::history::{Artefact, Call, End, Entry, Estimate, Fault, Header, Return, VERSION};
use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::{Request, Response, error_body};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::{runtime, time};

/// Builds the history of a run.
#[derive(Debug)]
pub struct Recorder {
    history: RefCell<History>,
    call_count: Cell<u64>,
    /// The number of backups, restores and exports whose content was recorded.
    artefacts: Cell<u64>,
    /// The number of planned faults that the store ignored.
    pub(crate) unapplied_faults: Cell<usize>,
}

impl Recorder {
    /// An empty history.
    pub fn new(seed: u64, target: String, contract: &str) -> Self {
        let header = Header {
            version: VERSION,
            target: Some(target),
            seed: Some(seed),
            contract: Some(contract.to_owned()),
            ..Header::default()
        };
        Self {
            history: RefCell::new(History { header, ..History::default() }),
            call_count: Cell::new(0),
            artefacts: Cell::new(0),
            unapplied_faults: Cell::new(0),
        }
    }

    /// Records a request and returns its call id.
    pub fn call(&self, client: u32, request: &Request) -> u64 {
        let id = self.call_count.get() + 1;
        self.call_count.set(id);
        self.push(Entry::Call(Call {
            id,
            at_us: runtime::now_us(),
            client,
            op: request.operation().name().to_owned(),
            input: request.to_raw_json(),
        }));
        id
    }

    /// Records the result of a call; `None` if no response arrived.
    pub fn returned(&self, id: u64, result: Option<&Result<Response, ServiceError>>) {
        let mut returned = empty_return(id);
        match result {
            Some(Ok(response)) => returned.output = Some(response.to_raw_json()),
            Some(Err(error)) => {
                returned.error = Some(error.code.name().to_owned());
                returned.output = Some(raw_json(error_body(error)));
            }
            None => returned.uncertain = Some("no answer in time".to_owned()),
        }
        self.push(Entry::Return(returned));
    }

    /// Records that a call has succeeded with this body.
    pub(crate) fn succeeded(&self, id: u64, body: &Value) {
        self.push(Entry::Return(Return { output: Some(raw_json(body.to_string().into_bytes())), ..empty_return(id) }));
    }

    /// Records the content of a backup, restore or export, and assigns its id.
    pub fn artefact(&self, artefact: Artefact) {
        let id = self.artefacts.get() + 1;
        self.artefacts.set(id);
        self.push(Entry::Artefact(Artefact { id, ..artefact }));
    }

    /// Counts a restore whose content the checker derives from the recorded scan of the restored table.
    pub fn count_scanned_restore(&self) {
        self.artefacts.set(self.artefacts.get() + 1);
    }

    /// Records an injected fault.
    pub fn fault(&self, kind: &str, note: String) {
        self.push(Entry::Fault(Fault {
            at_us: runtime::now_us(),
            kind: kind.to_owned(),
            call: None,
            note: Some(note),
        }));
    }

    /// Ends the history and returns it. Later entries are discarded.
    pub fn end(&self) -> History {
        self.push(Entry::End(End { at_us: runtime::now_us() }));
        let mut history = self.history.take();
        // The checker has to allow for the error that the store's clock has had, and for no more.
        let (offset_us_min, offset_us_max) = time::clock_error_extremes_us();
        if offset_us_min < offset_us_max {
            let estimate = Estimate { at_us: runtime::EPOCH_US, offset_us_min, offset_us_max };
            history.entries.insert(0, Entry::Estimate(estimate));
        }
        history
    }

    /// The number of calls, and the number of backups, restores and exports whose content was recorded.
    pub fn counts(&self) -> (u64, u64) {
        (self.call_count.get(), self.artefacts.get())
    }

    pub(crate) fn entry_count(&self) -> usize {
        self.history.borrow().entries.len()
    }

    /// Records any entry.
    pub fn push(&self, entry: Entry) {
        self.history.borrow_mut().push(entry);
    }
}

fn empty_return(id: u64) -> Return {
    Return {
        id,
        at_us: runtime::now_us(),
        output: None,
        error: None,
        uncertain: None,
        // The simulation does not report positions in a log of writes.
        position: None,
    }
}

/// Wraps a JSON body without changing it.
fn raw_json(body: Vec<u8>) -> Box<RawValue> {
    let text = String::from_utf8(body).unwrap_or_default();
    RawValue::from_string(text).unwrap_or_else(|_| RawValue::NULL.to_owned())
}
