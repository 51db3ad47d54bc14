//! The reference model as a durable service. It keeps a log of what has happened, and a restart replays that on a new
//! model.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_client::fault::Shutdown;
use lookback_client::s3::S3Error;
use lookback_client::wrapper::{Pending, S3Action, S3Reply, S3Request, Wrapper};
use lookback_client::{RawAnswer, Request, Target};
use lookback_in_process::model::Model;
use lookback_reference::Settings;

/// What has happened to the service.
#[derive(Clone)]
enum Event {
    Call(Request),
    /// Its clock has reached this time, in seconds.
    Time(f64),
    Bucket(String),
    Object {
        bucket: String,
        key: String,
        bytes: Vec<u8>,
    },
}

pub struct Durable {
    /// It only describes the service, which needs a reference that no restart ends.
    unused_model: Model,
    model: Mutex<Arc<Model>>,
    log: Mutex<Vec<Event>>,
    /// The operation whose calls are missing from the log.
    forgotten: Option<String>,
}

fn new_model() -> Model {
    Model::new(Settings::default())
}

impl Durable {
    pub fn new(forgotten: Option<String>) -> Self {
        Self { unused_model: new_model(), model: Mutex::new(Arc::new(new_model())), log: Mutex::default(), forgotten }
    }

    fn model(&self) -> Arc<Model> {
        self.model.lock().unwrap().clone()
    }

    fn note(&self, event: Event) {
        self.log.lock().unwrap().push(event);
    }

    async fn note_time(&self) {
        let now_s = self.model().now().await.unwrap();
        self.note(Event::Time(now_s));
    }

    async fn restart(&self) {
        let model = new_model();
        let buckets = model.buckets().unwrap();
        let log = self.log.lock().unwrap().clone();
        for event in log {
            match event {
                Event::Call(request) => drop(model.call(&request).await.unwrap()),
                Event::Time(time_s) => {
                    let gap_us = (time_s - model.now().await.unwrap()) * 1e6;
                    model.wait(Duration::from_micros(gap_us.round() as u64)).await.unwrap();
                }
                Event::Bucket(name) => buckets.create(&name).await.unwrap(),
                Event::Object { bucket, key, bytes } => buckets.put(&bucket, &key, bytes).await.unwrap(),
            }
        }
        *self.model.lock().unwrap() = Arc::new(model);
    }
}

impl Wrapper for Durable {
    fn inner(&self) -> &dyn Target {
        &self.unused_model
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let answer = self.model().call(request).await;
            let is_forgotten = self.forgotten.as_deref() == Some(request.operation.name());
            if is_forgotten || request.operation.is_read() {
                self.note_time().await;
            } else {
                self.note(Event::Call(request.clone()));
            }
            answer
        })
    }

    fn wait(&self, time: Duration) -> Pending<'_, ()> {
        Box::pin(async move {
            self.model().wait(time).await?;
            self.note_time().await;
            Ok(())
        })
    }

    fn wait_on_all_clocks(&self, time: Duration) -> Option<Pending<'_, ()>> {
        Some(Wrapper::wait(self, time))
    }

    fn now(&self) -> Pending<'_, f64> {
        Box::pin(async move { self.model().now().await })
    }

    fn stop_and_start(&self, _: Shutdown) -> Option<Pending<'_, (), String>> {
        Some(Box::pin(async move {
            self.restart().await;
            Ok(())
        }))
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> Pending<'a, S3Reply, S3Error> {
        let (bucket, key) = (request.bucket.to_owned(), request.key.to_owned());
        match &request.action {
            S3Action::Create => self.note(Event::Bucket(bucket)),
            S3Action::Put(bytes) => self.note(Event::Object { bucket, key, bytes: bytes.clone() }),
            // Programs delete objects and buckets only when they clean up.
            _ => {}
        }
        Box::pin(async move { request.send(&*self.model()).await })
    }
}

lookback_client::target_from_wrapper!(Durable);
