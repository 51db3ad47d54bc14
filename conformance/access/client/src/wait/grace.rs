//! Decides how much real time a wrong response gets to become right, if no status says that the service is still
//! working. That time is its *grace*.
//!
//! For example, ListBackups lacks the SYSTEM backup of a table that was just deleted. A thread of the service may still
//! add it, and advancing the clock does not hurry a thread. But if the service never lists such backups, waiting 12 s
//! in every test wastes time. So a run learns, for each [`Awaited`] thing, whether waiting has ever helped.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The grace on a movable clock. The longest recorded delay that no status announces, that of a SYSTEM backup in its
/// listing, is 10 s.
pub const GRACE: Duration = Duration::from_secs(12);
/// The grace once waiting has proved useless. It is enough for a thread that a jump of the clock has woken.
pub const SHORT_GRACE: Duration = Duration::from_millis(250);

/// What a poll waits for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Awaited {
    /// That an eventually consistent read returns the latest items.
    Items,
    /// That such a read, whose items are right, also has the right counts and capacity.
    Counts,
    /// Another response to this operation.
    Response(String),
}

impl Awaited {
    /// How many graces have to run out to show that real time does not help.
    fn fruitless_graces_max(&self) -> usize {
        match self {
            // A service whose reads lag does so often, so waiting would have helped before the first grace ran out.
            Self::Items | Self::Counts => 1,
            Self::Response(_) => 3,
        }
    }
}

/// What has become of the graces of one thing.
#[derive(Debug, Default)]
struct Experience {
    has_helped: bool,
    fruitless_count: usize,
}

/// What a run has learnt from its graces.
#[derive(Debug, Default)]
pub struct Graces(Mutex<BTreeMap<Awaited, Experience>>);

impl Graces {
    /// Whether a full grace is still worth its time.
    pub fn may_help(&self, awaited: &Awaited) -> bool {
        self.lock().get(awaited).is_none_or(|it| it.has_helped || it.fruitless_count < awaited.fruitless_graces_max())
    }

    /// Notes that a response has become right in real time.
    pub fn note_help(&self, awaited: Awaited) {
        self.lock().entry(awaited).or_default().has_helped = true;
    }

    /// Notes that a response has stayed wrong for this long. A shorter time than [`GRACE`] shows nothing.
    pub fn note_fruitless(&self, awaited: Awaited, waited: Duration) {
        if waited >= GRACE {
            self.lock().entry(awaited).or_default().fruitless_count += 1;
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Awaited, Experience>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grace_is_withdrawn_only_if_it_has_run_out_and_never_helped() {
        let graces = Graces::default();
        graces.note_fruitless(Awaited::Items, SHORT_GRACE);
        assert!(graces.may_help(&Awaited::Items));
        graces.note_fruitless(Awaited::Items, GRACE);
        assert!(!graces.may_help(&Awaited::Items));
        assert!(graces.may_help(&Awaited::Counts));
        graces.note_help(Awaited::Items);
        assert!(graces.may_help(&Awaited::Items));
    }
}
