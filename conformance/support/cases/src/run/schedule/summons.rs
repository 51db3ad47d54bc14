//! Lets one run follow another, so that the two overlap although the first decides which cases the second needs.

use std::collections::BTreeSet;

use tokio::sync::watch;

use crate::case::Case;
use crate::run::Options;

/// The cases that a run has been asked for so far, and whether that list is complete.
#[derive(Debug, Default)]
pub struct Summons(watch::Sender<(BTreeSet<String>, bool)>);

impl Summons {
    pub fn ask_for(&self, id: &str) {
        self.0
            .send_if_modified(|(ids, _)| ids.insert(id.to_owned()));
    }

    /// Leaves out all other cases.
    pub fn close(&self) {
        self.0.send_modify(|(_, is_closed)| *is_closed = true);
    }
}

impl Options {
    /// Waits until it is known whether a case has to run.
    pub(in crate::run) async fn is_asked_for(&self, case: &Case) -> bool {
        let Some(Summons(list)) = self.shared.summons.as_deref() else {
            return true;
        };
        let mut list = list.subscribe();
        let decided = list.wait_for(|(ids, is_closed)| *is_closed || ids.contains(&case.id));
        decided.await.is_ok_and(|it| it.0.contains(&case.id))
    }
}
