//! Runs mutants in front of a model. The caller owns the model, its clock and its buckets.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_reference::{Answer, Caller, Service};
use serde_json::Value;

use crate::model::{Behaviour, CRASH, Call, Model, Reply, operation_of, split_list};
use crate::mutant::{Layer, Mutant};
use crate::objects::ExportEdit;

/// The state of the mutants in front of one model.
#[derive(Default)]
pub struct Mutated {
    /// From the outermost to the one next to the model.
    stages: Vec<Stage>,
    /// If set, the mutants leave all other operations alone.
    operations: Option<&'static str>,
    pub(crate) common: Common,
}

/// One mutant, with what it keeps between calls.
pub(crate) struct Stage {
    pub behaviour: Behaviour,
    pub memory: BTreeMap<String, Value>,
    pub state: TypedState,
}

/// The state of a mutant that is built by `handles_with_state`.
pub(crate) type TypedState = Option<Box<dyn Any + Send>>;

/// What all the mutants of one model share.
#[derive(Default)]
pub(crate) struct Common {
    /// How far they have advanced the model's clock beyond the caller's.
    pub ahead_us: i64,
    /// The request of each successful restore, by target table name.
    pub restores: BTreeMap<String, Value>,
    pub export_edits: Vec<ExportEdit>,
    pub sender: Sender,
}

/// What a service knows of the client that calls it.
#[derive(Clone, Copy, Default)]
pub struct Sender {
    /// The number of its connection.
    pub client: u32,
    /// What its clock shows, as in X-Amz-Date.
    pub date_us: i64,
}

impl Mutated {
    /// Several behaviours, of which each forwards to the next.
    pub fn stacked(behaviours: &[Behaviour]) -> Self {
        let stages = behaviours.iter().map(|behaviour| Stage {
            behaviour: Arc::clone(behaviour),
            memory: BTreeMap::new(),
            state: None,
        });
        Self { stages: stages.collect(), ..Self::default() }
    }

    /// The behaviour of one mutant. A defect in another [`Layer`] is left to the caller.
    pub fn of(mutant: &Mutant) -> Self {
        match &mutant.layer {
            Layer::Model(behaviour) => {
                Self { operations: mutant.operations, ..Self::stacked(&[Arc::clone(behaviour)]) }
            }
            Layer::Http(_) | Layer::ExportFiles(_) | Layer::ImportSources(_) => Self::default(),
        }
    }

    /// Like [`Service::answer`].
    pub fn answer(
        &mut self,
        service: &mut Service,
        now_us: i64,
        caller: &Caller,
        target: Option<&str>,
        body: &[u8],
    ) -> Answer {
        if !self.sees(operation_of(target)) {
            return service.answer(now_us + self.common.ahead_us, caller, target, body);
        }
        let call = Call::new(target.map(str::to_owned), body.to_vec());
        let Reply { status, body } = self.reply(service, now_us, caller, &call);
        let body = match body {
            Value::Null => Vec::new(),
            body => body.to_string().into_bytes(),
        };
        Answer::new(status, body)
    }

    /// Says who sends the next calls.
    pub fn set_sender(&mut self, client: u32, date_us: i64) {
        self.common.sender = Sender { client, date_us };
    }

    /// Tells a mutant that asks for [`CRASH`] that the service crashes now.
    pub fn crash(&mut self, service: &mut Service, now_us: i64, caller: &Caller) {
        if self.operations.is_some() && self.sees(CRASH) {
            self.reply(service, now_us, caller, &Call::of(CRASH, &Value::Object(Default::default())));
        }
    }

    /// The edits that the caller has to apply to its buckets before it passes the last response on.
    pub fn take_export_edits(&mut self) -> Vec<ExportEdit> {
        std::mem::take(&mut self.common.export_edits)
    }

    /// Whether the calls of an operation have to pass through the mutants, which costs more than the model itself.
    /// Restores always do, because a mutant may ask where a table came from.
    pub(crate) fn sees(&self, operation: &str) -> bool {
        if self.stages.is_empty() {
            return false;
        }
        let Some(operations) = self.operations else {
            return true;
        };
        operation.starts_with("RestoreTable") || split_list(operations).any(|it| it == operation)
    }

    pub(crate) fn reply(&mut self, service: &mut Service, now_us: i64, caller: &Caller, call: &Call) -> Reply {
        let mut outermost = Model {
            service,
            now_us,
            caller: caller.clone(),
            common: &mut self.common,
            memory: &mut BTreeMap::new(),
            state: &mut None,
            inner: &mut self.stages,
        };
        outermost.forward(call)
    }
}
