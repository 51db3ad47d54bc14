//! The imports of one account and region, indexed by start time, token and expiry time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::Import;
use crate::catch_up::pop_due;
use crate::client_tokens::ClientTokens;
use crate::ids::ResourceIds;

/// Maps idempotency tokens to table names and import ARNs, for eight hours. Requests are compared only by table name
/// (IMPORT-036, -037).
type ImportTokens = ClientTokens<String, String, { 8 * 3_600 }>;

/// The id and the ARN. Ids begin with the start time, so keys sort chronologically.
type ImportKey = (String, String);

/// The imports of one account in one region.
#[derive(Debug, Default)]
pub(crate) struct Imports {
    imports: BTreeMap<ImportKey, Import>,
    /// Each import's expiry time in microseconds, and its ARN.
    expiries: BTreeSet<(i64, String)>,
    pub tokens: ImportTokens,
    pub ids: ResourceIds,
}

fn key(arn: &str) -> ImportKey {
    let id = arn.rsplit('/').next().unwrap_or(arn);
    (id.to_owned(), arn.to_owned())
}

impl Imports {
    pub fn add(&mut self, import: Import) {
        self.expiries
            .insert((import.expires_us(), import.arn.clone()));
        self.imports.insert(key(&import.arn), import);
    }

    pub fn get(&self, arn: &str) -> Option<&Import> {
        self.imports.get(&key(arn))
    }

    pub fn get_mut(&mut self, arn: &str) -> Option<&mut Import> {
        self.imports.get_mut(&key(arn))
    }

    /// The number of running imports (RATE-009).
    pub fn running_count(&self, now_us: i64) -> usize {
        let running = self.imports.values();
        running.filter(|import| import.is_running(now_us)).count()
    }

    /// Iterates from newest to oldest, starting after `arn` (IMPORT-043).
    pub fn iter_descending(&self, arn: Option<&str>) -> impl Iterator<Item = &Import> {
        let end = arn.map_or(Bound::Unbounded, |arn| Bound::Excluded(key(arn)));
        let descending = self.imports.range((Bound::Unbounded, end)).rev();
        descending.map(|(_, import)| import)
    }

    /// Drops expired tokens, and removes and returns expired imports.
    pub fn take_expired(&mut self, now_us: i64) -> Vec<Import> {
        self.tokens.remove_expired(now_us);
        let mut expired = Vec::new();
        while let Some(arn) = pop_due(&mut self.expiries, now_us) {
            expired.extend(self.imports.remove(&key(&arn)));
        }
        expired
    }
}
