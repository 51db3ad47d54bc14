//! Collects what servers would print on standard error. All tests share it, so each looks for names of its own.

use std::fmt::Debug;
use std::sync::{Mutex, Once};

use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

static NOTES: Mutex<Vec<String>> = Mutex::new(Vec::new());

struct Collector;

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target().starts_with("lookback")
    }
    fn event(&self, event: &Event<'_>) {
        event.record(&mut |_: &Field, value: &dyn Debug| NOTES.lock().unwrap().push(format!("{value:?}")));
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

pub fn collect() {
    static START: Once = Once::new();
    START.call_once(|| {
        tracing::subscriber::set_global_default(Collector).unwrap();
        // Another test may have logged just now, and found nobody listening.
        tracing::callsite::rebuild_interest_cache();
    });
}

pub fn count(words: &str) -> usize {
    NOTES.lock().unwrap().iter().filter(|it| it.contains(words)).count()
}
