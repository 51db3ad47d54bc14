//! Says at which of its chances a defect strikes.
//!
//! A *chance* is a call whose request or response the defect would change. The repetitions of a request, such as those
//! of a poll, are one chance.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use lookback_client::{Answer, RawAnswer, Request, Target};
use lookback_launch::unfinished::pending_status;
use serde_json::{Value, json};

use crate::earlier::Watch;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum When {
    #[default]
    Always,
    /// At the chance with this number, in each repetition of its request, and in each run of the program.
    Throughout(usize),
    /// At the chance with this number, in one response.
    Once(usize),
    /// While the service has a table that the request does not name. The first service of a run has one from the start.
    BesideAnotherTable,
}

/// What all services of one run have in common.
#[derive(Default)]
pub struct Strikes {
    pub when: When,
    has_struck: AtomicBool,
    has_begun: AtomicBool,
    /// Whether a request at which the defect has struck once was repeated, and has then got the right response.
    was_asked_again: AtomicBool,
    /// The first request at which the defect has struck, with its response.
    first: OnceLock<(Request, Answer)>,
    watch: Option<Watch>,
}

impl Strikes {
    pub fn new(when: When) -> Arc<Self> {
        Arc::new(Self { when, ..Self::default() })
    }

    /// For another run, which finds out what the service has shown before this one's strike. `None` unless that was at
    /// a read which was then repeated.
    pub fn watching(&self) -> Option<Arc<Self>> {
        let (read, _) = self.first.get()?;
        let is_polled = read.operation.is_read() && self.was_asked_again.load(Ordering::Relaxed);
        is_polled.then(|| Arc::new(Self { when: self.when, watch: Some(Watch::of(read.clone())), ..Self::default() }))
    }

    pub fn has_struck(&self) -> bool {
        self.has_struck.load(Ordering::Relaxed)
    }

    /// Whether the changed response has shown nothing but earlier states.
    pub fn has_shown_earlier_state(&self) -> bool {
        let watched = self.watch.as_ref().zip(self.first.get());
        watched.is_some_and(|(watch, (_, changed))| watch.has_seen(changed))
    }
}

/// The chances of a defect in one service.
pub struct Occasion {
    strikes: Arc<Strikes>,
    chances: Mutex<Chances>,
}

#[derive(Default)]
struct Chances {
    count: usize,
    /// The operation and the body of the last request, if that was a chance.
    repeated: Option<(String, Vec<u8>)>,
}

impl Occasion {
    pub fn new(strikes: Arc<Strikes>) -> Self {
        Self { strikes, chances: Mutex::default() }
    }

    /// Call this before each request.
    pub async fn note_request(&self, model: &dyn Target, request: &Request) {
        let is_first = !self.strikes.has_begun.swap(true, Ordering::Relaxed);
        if is_first && self.strikes.when == When::BesideAnotherTable {
            create_neighbour(model).await;
        }
        self.look(model).await;
        let is_other = |(operation, body): &mut (String, Vec<u8>)| {
            *operation != request.operation.name() || *body != *request.body
        };
        self.chances.lock().unwrap().repeated.take_if(is_other);
    }

    /// Call this after each request.
    pub async fn note_response(&self, model: &dyn Target, request: &Request, answer: &RawAnswer) {
        if self.strikes.has_struck() {
            let exchange = || (request.clone(), Answer::new(answer.clone()));
            self.strikes.first.get_or_init(exchange);
        }
        self.look(model).await;
    }

    async fn look(&self, model: &dyn Target) {
        if let Some(watch) = &self.strikes.watch
            && !self.strikes.has_struck()
        {
            watch.look(model).await;
        }
    }

    /// A poll judges little of a response that says that the service is at work, so its yardstick would fail for
    /// another response.
    pub fn is_chance(&self, response: &Value) -> bool {
        let is_single = matches!(self.strikes.when, When::Throughout(_) | When::Once(_));
        !is_single || pending_status(response).is_none()
    }

    /// Whether the defect strikes at a chance.
    pub async fn strikes(&self, model: &dyn Target, request: &Request) -> bool {
        let number = self.number_of_chance(request);
        let strikes = match self.strikes.when {
            When::Always => true,
            When::Throughout(chosen) => number == chosen,
            When::Once(chosen) => number == chosen && !self.strikes.has_struck(),
            When::BesideAnotherTable => has_other_table(model, request).await,
        };
        if self.strikes.when == When::Once(number) && !strikes {
            self.strikes.was_asked_again.store(true, Ordering::Relaxed);
        }
        self.strikes.has_struck.fetch_or(strikes, Ordering::Relaxed);
        strikes
    }

    fn number_of_chance(&self, request: &Request) -> usize {
        let mut chances = self.chances.lock().unwrap();
        if chances.repeated.is_none() {
            chances.repeated = Some((request.operation.clone().to_string(), request.body.to_vec()));
            chances.count += 1;
        }
        chances.count - 1
    }
}

async fn create_neighbour(model: &dyn Target) {
    let table = json!({
        "TableName": "neighbour",
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
    });
    let answer = model.call(&Request::of("CreateTable", &table)).await;
    assert_eq!(answer.unwrap().status, 200);
}

async fn has_other_table(model: &dyn Target, request: &Request) -> bool {
    let listing = model.call(&Request::of("ListTables", &json!({}))).await;
    let listing = Answer::new(listing.unwrap());
    let names = listing.at("/TableNames").unwrap().as_array().unwrap();
    let body = String::from_utf8_lossy(&request.body);
    names.iter().any(|it| !body.contains(it.as_str().unwrap()))
}
