//! `--lacks`: capabilities that the user declares missing. The names mean the same as in `lookback check`.

use std::sync::Arc;

use lookback_client::capability;
use lookback_protocol::wire::Request;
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
    "{0:?} is not a feature; give one such as backups, pitr, exports, ion or transactions, an operation \
         (CreateBackup) or a field of its request (PutItem.Expected); docs/tools/soak.md lists the features"
)]
pub struct UnknownCapability(String);

/// Features, operations and request members that the target does not offer.
#[derive(Clone, Debug, Default)]
pub struct MissingCapabilities(Arc<[String]>);

impl MissingCapabilities {
    /// Parses the values of `--lacks`.
    ///
    /// # Errors
    /// A name is unknown.
    pub fn declare(names: &[String]) -> Result<Self, UnknownCapability> {
        let is_unknown = |name: &&String| capability::validate(std::slice::from_ref(name), |_| false).is_err();
        match names.iter().find(is_unknown) {
            Some(name) => Err(UnknownCapability(name.clone())),
            None => Ok(Self(names.into())),
        }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// The first missing capability that a request needs.
    pub(crate) fn needed_by(&self, request: &Request) -> Option<&str> {
        if self.0.is_empty() {
            return None;
        }
        self.needed_by_raw(&lookback_client::Request {
            operation: request.operation().name().into(),
            body: request_body(request).into(),
            ..lookback_client::Request::default()
        })
    }

    /// Like [`Self::needed_by`], for a serialised request.
    pub(crate) fn needed_by_raw(&self, request: &lookback_client::Request) -> Option<&str> {
        self.names().find(|name| {
            capability::capabilities_used(request).any(|used| used == *name) || capability::is_member_of(name, request)
        })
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
            if !can_create(TableShape { global_index: None, ..*table }) {
                table.local_index = None;
            }
            if !can_create(table.clone()) {
                table.global_index = None;
            }
        }
        profile
    }
}
