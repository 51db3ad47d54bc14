//! The process around the model: it serves calls, crashes, and starts again.
//!
//! The model's state counts as durable, as in a service that commits before it responds. A crash ends the calls that
//! are under way, the timers, and the uploads and downloads of [`Transfers`].

use std::cell::RefCell;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_mutants::Mutated;
use lookback_mutants::mutant::Layer;
use lookback_mutants::objects::{Object, Objects};
use lookback_protocol::wire::{Operation, Request};
use lookback_reference::{Caller, Service};
use lookback_sim::recovery::Place;
use lookback_sim::system::CallResult;
use lookback_sim::{RunContext, ScheduledFault, Store, time};

use super::ReferenceBug;
use super::transfers::Transfers;

pub struct Host {
    context: RunContext,
    service: Rc<RefCell<Service>>,
    transfers: Rc<Transfers>,
    restore_targets: RefCell<Vec<String>>,
    /// Without a planted bug, it passes every request on.
    mutated: RefCell<Mutated>,
    /// The defect of the planted bug, which may be one of files.
    defect: Option<&'static Layer>,
}

/// The account and region of all recorded requests.
fn caller() -> Caller {
    Caller::new("111122223333", "us-east-1")
}

impl Host {
    pub fn new(context: &RunContext, service: Service, items_per_step: usize, bug: Option<ReferenceBug>) -> Self {
        let (service, mutant) = (Rc::new(RefCell::new(service)), bug.and_then(ReferenceBug::mutant));
        let transfer_bug = bug.and_then(ReferenceBug::of_transfers);
        Self {
            context: context.clone(),
            transfers: Transfers::new(context, &service, items_per_step, transfer_bug),
            service,
            restore_targets: RefCell::default(),
            mutated: RefCell::new(mutant.map(Mutated::of).unwrap_or_default()),
            defect: mutant.map(|it| &it.layer),
        }
    }

    fn apply(&self, caller: &Caller, request: Request) -> CallResult {
        let starts_transfer =
            matches!(request.operation(), Operation::ExportTableToPointInTime | Operation::ImportTable);
        let mut mutated = self.mutated.borrow_mut();
        let result = mutated.apply(&mut self.service.borrow_mut(), time::now_us(), caller, request);
        for edit in mutated.take_export_edits() {
            let objects = self.copies_under(edit.prefix());
            for (key, bytes) in edit.apply(&objects) {
                self.transfers.bucket.insert(key, &bytes);
            }
        }
        self.transfers.after_call(starts_transfer);
        Some(result)
    }

    /// Completes the restores whose tables are ACTIVE.
    fn complete_due_restores(&self) {
        let (now_us, targets) = (time::now_us(), self.restore_targets.borrow());
        let mut service = self.service.borrow_mut();
        if service.has_due_restores(now_us) {
            let names: Vec<&str> = targets.iter().map(String::as_str).collect();
            while service.prepare_tables(now_us, &caller().account, &names) {}
        }
    }

    fn copies_under(&self, prefix: &str) -> Objects {
        let bucket = &self.transfers.bucket;
        let copies = bucket.keys(prefix).into_iter().filter_map(|key| {
            let (bytes, etag) = (bucket.object(&key)?.to_vec(), String::new());
            Some((key, Object { bytes, etag }))
        });
        copies.collect()
    }
}

impl Store for Host {
    fn call(self: Rc<Self>, client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        Box::pin(async move {
            self.complete_due_restores();
            self.restore_targets.borrow_mut().extend(match &request {
                Request::RestoreTableFromBackup(input) => Some(input.target_table_name.clone()),
                Request::RestoreTableToPointInTime(input) => Some(input.target_table_name.clone()),
                _ => None,
            });
            // The server does such steps whenever it is idle, so between some requests and not between others.
            if client.is_multiple_of(2) {
                self.service.borrow_mut().work_ahead();
            }
            let date_us = self.context.client_now_us(client);
            self.mutated.borrow_mut().set_sender(client, date_us);
            self.apply(&caller(), request)
        })
    }

    fn call_elsewhere(&self, place: Place, request: Request) -> CallResult {
        let caller = match place {
            Place::OtherRegion => Caller::new("111122223333", "eu-west-1"),
            _ => Caller::new("444455556666", "us-east-1"),
        };
        self.mutated.borrow_mut().set_sender(0, time::now_us());
        self.apply(&caller, request)
    }

    fn fault(self: Rc<Self>, crash: ScheduledFault) -> LocalBoxFuture<'static, ()> {
        self.complete_due_restores();
        let mut service = self.service.borrow_mut();
        self.mutated.borrow_mut().crash(&mut service, time::now_us(), &caller());
        let transfers = Rc::clone(&self.transfers);
        transfers.crash();
        Box::pin(async move {
            time::sleep_us(crash.lasts_us).await;
            transfers.restart();
        })
    }

    fn violated_invariant(&self) -> Option<String> {
        Some(self.service.borrow().check_invariants().err()?.to_string())
    }

    fn put_object(&self, name: String, mut bytes: Vec<u8>) {
        if let Some(Layer::ImportSources(edit)) = self.defect
            && let Ok(text) = str::from_utf8(&bytes)
        {
            bytes = edit(text.to_owned()).into_bytes();
        }
        self.transfers.bucket.insert(name, &bytes);
    }

    fn object(self: Rc<Self>, name: String) -> LocalBoxFuture<'static, Option<Rc<[u8]>>> {
        Box::pin(async move {
            let Some(Layer::ExportFiles(edit)) = self.defect else {
                return self.transfers.bucket.object(&name);
            };
            let mut objects = self.copies_under("");
            edit(&mut objects);
            Some(objects.remove(&name)?.bytes.into())
        })
    }
}
