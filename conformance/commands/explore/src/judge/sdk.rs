//! Implements `explore --sdk`: sends requests through the typed client of `aws-sdk-dynamodb`, to find responses that
//! the SDK cannot parse. Needs the Cargo feature `sdk`.
//!
//! `cli/search.rs` calls [`SdkCheck::wrap`] before the recovery programs run, and [`SdkCheck::report`] after them.

#[cfg(feature = "sdk")]
mod target;
#[cfg(feature = "sdk")]
mod typed;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use lookback_findings::finding::Tier;
use lookback_stored_files::expectations::FailingCauses;

use super::recovery::{FailureGroup, RecoverySummary};
use crate::run::{TargetFactory, lock};

/// Collects the responses that the SDK cannot parse: for each operation, the first error. Clones share one collection.
#[derive(Clone, Debug, Default)]
pub struct SdkCheck(Arc<Mutex<BTreeMap<String, String>>>);

impl SdkCheck {
    /// The first parse error of each operation, by the operation's name.
    fn errors(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        lock(&self.0)
    }

    /// Wraps the targets so that the SDK sends their requests; `None` in a build without the feature.
    #[cfg(feature = "sdk")]
    pub fn wrap(&self, inner: TargetFactory) -> Option<TargetFactory> {
        Some(target::wrap(inner, self.clone()))
    }

    /// Wraps the targets so that the SDK sends their requests; `None` in a build without the feature.
    #[cfg(not(feature = "sdk"))]
    pub fn wrap(&self, _: TargetFactory) -> Option<TargetFactory> {
        None
    }

    /// Adds a finding for each operation with a response that the SDK could not parse.
    pub fn report(&self, summary: &mut RecoverySummary, gate: &FailingCauses) {
        for (operation, error) in self.errors().iter() {
            let cause = format!("aws-sdk-dynamodb cannot parse an answer to {operation}");
            summary.add(FailureGroup::new(Tier::Behaviour, cause, error.clone()), gate);
        }
    }
}
