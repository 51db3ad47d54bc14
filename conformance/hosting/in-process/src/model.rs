//! The reference model as an in-process target. It uses no sockets and a simulated clock, and responds alike in every
//! run.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use lookback_client::fault::Shutdown;
use lookback_client::s3::Buckets;
use lookback_client::tokens::Tokens;
use lookback_client::{Description, Identities, RawAnswer, Request, Target, Unreachable};
use lookback_reference::{Buckets as BucketMode, Caller as ModelCaller, Choices, Service, Settings};
use lookback_reference_server::server::backend::Backend;
use lookback_reference_server::storage::{ModelHandle, Store, has_due_transfers, run_due_transfers};
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::local_buckets::LocalBuckets;

/// Where the clock starts: 1 January 2026, in microseconds since the Unix epoch.
const START_US: i64 = 1_767_225_600_000_000;
/// How far each call advances the clock, so that no two calls share a millisecond.
const CLOCK_STEP_PER_CALL_US: i64 = 1_000;

/// The reference model, or another backend, as an in-process [`Target`].
pub struct Model {
    description: Description,
    state: Arc<Mutex<State>>,
    /// Held while exports and imports are being run.
    transfers: Arc<Mutex<()>>,
    local_buckets: LocalBuckets,
    tokens: Tokens,
}

struct State {
    backend: Box<dyn Backend>,
    now_us: i64,
}

impl Model {
    /// The reference model, with buckets in memory.
    pub fn new(settings: Settings) -> Self {
        let service = Service::new(settings).with_buckets(BucketMode::Served);
        Self::with(Box::new(service))
    }

    /// Wraps any backend, such as a model with a deliberate defect.
    pub fn with(backend: Box<dyn Backend>) -> Self {
        let description = Description {
            name: "model".to_owned(),
            url: None,
            movable_clock: true,
            http: false,
            lacks: [].into(),
            identities: Identities::default(),
        };
        let local_buckets = LocalBuckets {
            store: Arc::new(Store::memory()),
            owner: description.identities.access_key.clone(),
            region: description.identities.region.clone(),
        };
        Self {
            description,
            state: Arc::new(Mutex::new(State { backend, now_us: START_US })),
            transfers: Arc::default(),
            tokens: Tokens::numbered(0),
            local_buckets,
        }
    }

    /// A model without delays or lags, whose clock starts at this time.
    pub fn instant(identities: Identities, now_s: f64) -> Self {
        let choices = Choices {
            is_instant: true,
            restorable_lag_us: 0,
            // It runs beside a service that may have either lifetime, so it must still have whatever that one does.
            keeps_system_backups_35_days: true,
            ..Choices::exact()
        };
        let model = Self::new(Settings { choices, ..Settings::default() });
        lock(&model.state).now_us = (now_s * 1e6) as i64;
        model.with_identities(identities)
    }

    /// Lets it be called in another account and region.
    #[must_use]
    pub fn with_identities(mut self, identities: Identities) -> Self {
        self.local_buckets.owner.clone_from(&identities.access_key);
        self.local_buckets.region.clone_from(&identities.region);
        self.description.identities = identities;
        self
    }

    /// Replaces the in-memory buckets.
    #[must_use]
    pub fn with_store(mut self, store: Store) -> Self {
        self.local_buckets.store = Arc::new(store);
        self
    }

    /// Runs the exports and imports that are due, on a blocking thread. Also waits for those that another caller is
    /// running, or this one could use up all its virtual time before their files are written.
    async fn run_due_exports_and_imports(&self) -> Result<(), Unreachable> {
        let shared = SharedState(Arc::clone(&self.state));
        if !has_due_transfers(&shared) && self.transfers.try_lock().is_ok() {
            return Ok(());
        }
        let (store, runtime) = (Arc::clone(&self.local_buckets.store), Handle::current());
        let transfers = Arc::clone(&self.transfers);
        let work = tokio::task::spawn_blocking(move || {
            let _running = lock(&transfers);
            run_due_transfers(&shared, &store, &runtime);
        });
        work.await.map_err(|error| Unreachable::Broken(error.to_string()))
    }

    fn answer(&self, request: &Request) -> RawAnswer {
        let started = Instant::now();
        let (account, _, region) = self.description.identities.of(request.caller);
        let caller = ModelCaller::new(account, region);
        let mut state = lock(&self.state);
        state.now_us += CLOCK_STEP_PER_CALL_US;
        let now_us = state.now_us;
        let answer = state.backend.answer(now_us, &caller, request.target.as_deref(), &request.body);
        RawAnswer {
            status: answer.status,
            headers: Vec::new(),
            body: answer.body,
            latency: started.elapsed(),
            is_within_rate: false,
            clause: answer.clause,
        }
    }
}

impl Target for Model {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            self.run_due_exports_and_imports().await?;
            let answer = self.answer(&self.tokens.fill_in(request));
            // If the request started an export, write its `_started` marker before returning.
            self.run_due_exports_and_imports().await?;
            Ok(answer)
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        let mut state = lock(&self.state);
        let passed_us = i64::try_from(time.as_micros()).unwrap_or(i64::MAX);
        let then_us = state.now_us.saturating_add(passed_us);
        // Waits whose length is computed while a case runs can add up to any time.
        if jiff::Timestamp::from_microsecond(then_us).is_err() {
            let why = "the model's clock cannot go beyond the year 9999".to_owned();
            return Box::pin(ready(Err(Unreachable::Broken(why))));
        }
        state.now_us = then_us;
        drop(state);
        Box::pin(self.run_due_exports_and_imports())
    }

    /// The model is a service that loses nothing.
    fn stop_and_start(&self, _: Shutdown) -> Option<BoxFuture<'_, Result<(), String>>> {
        Some(Box::pin(ready(Ok(()))))
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        let state = lock(&self.state);
        Box::pin(ready(Ok(state.now_us as f64 / 1e6)))
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        Some(&self.local_buckets)
    }
}

/// Gives the export and import workers access to the model.
struct SharedState(Arc<Mutex<State>>);

impl ModelHandle for SharedState {
    fn enter<R>(&self, work: impl FnOnce(&mut Service, i64) -> R) -> Option<R> {
        let mut state = lock(&self.0);
        let now_us = state.now_us;
        state.backend.files().map(|service| work(service, now_us))
    }
}

/// A panic of a mutant must not end the other cases.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
