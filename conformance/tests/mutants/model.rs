//! Makes a server's backend or a target in this process out of a mutant.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model as ModelTarget;
use lookback_mutants::Mutated;
pub use lookback_mutants::model::{Behaviour, unmodified};
use lookback_mutants::mutant::{EditResponse, HttpReply, Layer};
use lookback_reference::{Buckets, Service, Settings};

use crate::hooks::modified_backend::ModifiedBackend;
use crate::hooks::modified_target::{Hooks, ModifiedTarget, objects_under};

/// A new model with this behaviour, which must not edit exports.
pub fn mutated_backend(behaviour: &Behaviour) -> ModifiedBackend {
    stacked_backend(behaviour, &[])
}

/// The same with several behaviours, of which each forwards to the next.
pub fn stacked_backend(behaviour: &Behaviour, inner: &[Behaviour]) -> ModifiedBackend {
    let behaviours = [std::slice::from_ref(behaviour), inner].concat();
    Mutation::new(Mutated::stacked(&behaviours)).backend()
}

/// A new model in this process, with a defect in any layer. It has no headers to edit.
pub fn target(layer: &Layer) -> ModifiedTarget {
    Mutation::of(layer).in_process(layer)
}

/// The state of a mutant. The backend changes it, and the target reads which exports it has to edit.
#[derive(Clone)]
pub struct Mutation(Arc<Mutex<Mutated>>);

impl Mutation {
    pub fn new(mutated: Mutated) -> Self {
        Self(Arc::new(Mutex::new(mutated)))
    }

    pub fn of(layer: &Layer) -> Self {
        match layer {
            Layer::Model(behaviour) => Self::new(Mutated::stacked(std::slice::from_ref(behaviour))),
            _ => Self::new(Mutated::default()),
        }
    }

    pub fn backend(&self) -> ModifiedBackend {
        let mut settings = Settings::default();
        // A mutant can end a backup early, but cannot bring back one that the model has dropped.
        settings.choices.keeps_system_backups_35_days = true;
        let service = Service::new(settings).with_buckets(Buckets::Served);
        let Self(mutated) = self.clone();
        ModifiedBackend::new(service, move |call| {
            let mut mutated = mutated.lock().unwrap();
            mutated.answer(call.model, call.now_us, call.caller, call.target, call.body)
        })
    }

    pub fn in_process(self, layer: &Layer) -> ModifiedTarget {
        let model = ModelTarget::with(Box::new(self.backend()));
        self.around(Arc::new(model), layer)
    }

    /// Adds what a mutant does outside the model to a target that reaches [`Self::backend`].
    pub fn around(self, inner: Arc<dyn Target>, layer: &Layer) -> ModifiedTarget {
        let mut target = ModifiedTarget::new(inner);
        match layer {
            Layer::Model(_) => target.hooks = Arc::new(self),
            Layer::Http(edit) => target.hooks = Arc::new(HttpEdit(*edit)),
            Layer::ExportFiles(edit) => target.edit_objects = Some(Arc::clone(edit)),
            Layer::ImportSources(edit) => target.edit_upload = *edit,
        }
        target
    }
}

#[async_trait]
impl Hooks for Mutation {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let answer = inner.call(request).await;
        let edits = self.0.lock().unwrap().take_export_edits();
        for edit in edits {
            let (s3, bucket) = (inner.buckets().unwrap(), edit.bucket().to_owned());
            let prefix = edit.prefix().to_owned();
            let objects = objects_under(s3, &bucket, &prefix).await.unwrap();
            for (key, bytes) in edit.apply(&objects) {
                s3.put(&bucket, &key, bytes).await.unwrap();
            }
        }
        answer
    }
}

struct HttpEdit(EditResponse);

#[async_trait]
impl Hooks for HttpEdit {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let answer = inner.call(request).await?;
        let mut reply = HttpReply { status: answer.status, headers: answer.headers, body: answer.body };
        (self.0)(&request.headers, &mut reply);
        Ok(RawAnswer { status: reply.status, headers: reply.headers, body: reply.body, ..answer })
    }
}
