//! `--lacks`: capabilities that the user declares missing. The names mean the same as in `lookback check`.

use std::sync::Arc;

use lookback_protocol::wire::Request;
use lookback_runner::run::UnsupportedCapabilities;
use lookback_runner::target;
use lookback_traffic::{Profile, TableShape};

use crate::caller::request_body;

// The feature names that `--lacks` accepts and that this crate tests for.
pub(crate) const BACKUPS: &str = "backups";
pub(crate) const SYSTEM_BACKUPS: &str = "system-backups";
pub(crate) const PITR: &str = "pitr";
pub(crate) const EXPORTS: &str = "exports";
pub(crate) const INCREMENTAL_EXPORTS: &str = "incremental-exports";
pub(crate) const ION: &str = "ion";
pub(crate) const MOVABLE_CLOCK: &str = "movable-clock";

/// A value of `--lacks` that names no known feature, operation or request member.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0:?} is not a capability; give a feature such as backups, pitr, exports, ion or transactions, an operation \
         (CreateBackup) or a member of its request (PutItem.Expected); docs/soak.md lists the features"
)]
pub struct UnknownCapability(String);

/// Features, operations and request members that the target does not offer, each with a matcher for the requests that need it.
#[derive(Clone, Debug, Default)]
pub struct MissingCapabilities(Arc<[(String, UnsupportedCapabilities)]>);

impl MissingCapabilities {
    /// Parses the values of `--lacks`.
    ///
    /// # Errors
    /// A name is unknown.
    pub fn declare(names: &[String]) -> Result<Self, UnknownCapability> {
        let declared = names.iter().map(|name| {
            match UnsupportedCapabilities::declare(std::slice::from_ref(name), &[]) {
                Ok(matcher) => Ok((name.clone(), matcher)),
                Err(_) => Err(UnknownCapability(name.clone())),
            }
        });
        declared.collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// The first missing capability that a request needs.
    pub(crate) fn needed_by(&self, request: &Request) -> Option<&str> {
        if self.0.is_empty() {
            return None;
        }
        self.needed_by_raw(&target::Request {
            operation: request.operation().name().to_owned(),
            body: request_body(request),
            ..target::Request::default()
        })
    }

    /// Like [`Self::needed_by`], for a serialised request.
    pub(crate) fn needed_by_raw(&self, request: &target::Request) -> Option<&str> {
        let needed = self
            .0
            .iter()
            .find(|(_, matcher)| matcher.reason_not_to_send(request).is_some());
        needed.map(|(name, _)| name.as_str())
    }

    /// Whether a request needs no missing capability.
    pub(crate) fn allows(&self, request: &Request) -> bool {
        self.needed_by(request).is_none()
    }

    /// The workload profile without the indexes that the target cannot create.
    pub(crate) fn restrict(&self, profile: &Profile) -> Profile {
        let can_create = |shape: TableShape| self.allows(&shape.create("table"));
        let mut profile = profile.clone();
        for table in &mut profile.tables {
            if !can_create(TableShape {
                global_index: None,
                ..*table
            }) {
                table.local_index = None;
            }
            if !can_create(table.clone()) {
                table.global_index = None;
            }
        }
        profile
    }
}
