//! The S3 of a simulated store. In a [recovery run](crate::recovery), the store's own calls fail, hang and store half
//! an object.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use crate::recovery::FaultKind;
use crate::rng::{SeededRng, Stream};
use crate::{RunContext, runtime, time};

/// A call of S3 has failed. An upload may have left a part of its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("S3 has failed")]
pub struct S3Error;

/// One bucket. The `async` methods are the store's calls, which take time and meet faults; any of them may never
/// return. The others serve [`Store::object`](crate::Store::object) and
/// [`Store::put_object`](crate::Store::put_object).
#[derive(Debug)]
pub struct Bucket {
    objects: RefCell<BTreeMap<String, Rc<[u8]>>>,
    context: RunContext,
    rng: SeededRng,
}

impl Bucket {
    pub fn new(context: &RunContext) -> Self {
        Self {
            objects: RefCell::default(),
            context: context.clone(),
            rng: SeededRng::new(context.plan.seed, Stream::Objects),
        }
    }

    /// Uploads an object.
    ///
    /// # Errors
    /// A fault has struck.
    pub async fn put(&self, key: &str, bytes: &[u8]) -> Result<(), S3Error> {
        let store = |is_whole| {
            let length = if is_whole { bytes.len() } else { bytes.len() / 2 };
            self.insert(key.to_owned(), bytes.get(..length).unwrap_or_default());
        };
        self.call("PutObject", key, store).await
    }

    /// Downloads an object; `None` if there is none.
    ///
    /// # Errors
    /// A fault has struck.
    pub async fn get(&self, key: &str) -> Result<Option<Rc<[u8]>>, S3Error> {
        self.call("GetObject", key, |_| self.object(key)).await
    }

    /// Lists the keys that begin with `prefix`, in their order.
    ///
    /// # Errors
    /// A fault has struck.
    pub async fn list(&self, prefix: &str) -> Result<Vec<String>, S3Error> {
        self.call("ListObjects", prefix, |_| self.keys(prefix)).await
    }

    pub fn insert(&self, key: String, bytes: &[u8]) {
        self.objects.borrow_mut().insert(key, bytes.into());
    }

    pub fn object(&self, key: &str) -> Option<Rc<[u8]>> {
        self.objects.borrow().get(key).cloned()
    }

    pub fn keys(&self, prefix: &str) -> Vec<String> {
        let objects = self.objects.borrow();
        let keys = objects.keys().filter(|key| key.starts_with(prefix));
        keys.cloned().collect()
    }

    /// `effect` is told whether the whole request has arrived.
    async fn call<T>(&self, operation: &'static str, key: &str, effect: impl FnOnce(bool) -> T) -> Result<T, S3Error> {
        let (injector, log) = (&self.context.injector, &self.context.log);
        let latency = || time::sleep_us(self.rng.between(1_000, 20_000));
        injector.s3_calls.borrow_mut().push((runtime::now_us(), operation));
        let faults = injector.faults_at(operation);
        injector.before_effect(&faults);
        latency().await;
        let fault = faults.iter().map(|it| it.kind).find(|it| it.is_of_s3());
        if let Some(kind) = fault {
            let what = match kind {
                FaultKind::S3Hang => "never returns",
                FaultKind::S3HalfObject => "fails, and leaves half of the object",
                _ => "fails",
            };
            injector.record(kind, format!("{operation} of {key} {what}"));
        }
        let result = match fault {
            None => {
                log.trace("service", operation, format_args!("{key} → ok"));
                Ok(effect(true))
            }
            Some(FaultKind::S3HalfObject) => {
                effect(false);
                Err(S3Error)
            }
            Some(_) => Err(S3Error),
        };
        injector.after_effect(&faults);
        if fault == Some(FaultKind::S3Hang) {
            std::future::pending::<()>().await;
        }
        latency().await;
        result
    }
}
