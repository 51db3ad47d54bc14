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
    /// The keys again, after the ARN of their table.
    by_table: BTreeSet<(String, ImportKey)>,
    /// Each import's expiry time in microseconds, and its ARN.
    expiries: BTreeSet<(i64, String)>,
    pub tokens: ImportTokens,
    pub ids: ResourceIds,
}

fn key(arn: &str) -> ImportKey {
    let id = arn.rsplit('/').next().unwrap_or(arn);
    (id.to_owned(), arn.to_owned())
}

fn table_key(import: &Import) -> (String, ImportKey) {
    (import.table_arn.clone(), key(&import.arn))
}

impl Imports {
    pub fn add(&mut self, import: Import) {
        self.expiries.insert((import.expires_us(), import.arn.clone()));
        self.by_table.insert(table_key(&import));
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

    /// The same for one table, including earlier tables with its name.
    pub fn of_table_descending(&self, table_arn: String, arn: Option<&str>) -> impl Iterator<Item = &Import> {
        // Ids begin with a digit, and a colon sorts after every digit.
        let end = (table_arn.clone(), key(arn.unwrap_or(":")));
        let keys = self.by_table.range((table_arn, key(""))..end).rev();
        keys.filter_map(|(_, key)| self.imports.get(key))
    }

    /// Whether the index by table matches the imports.
    pub fn is_consistent(&self) -> bool {
        self.by_table == self.imports.values().map(table_key).collect()
    }

    /// Drops expired tokens, and removes and returns expired imports.
    pub fn take_expired(&mut self, now_us: i64) -> Vec<Import> {
        self.tokens.remove_expired(now_us);
        let mut expired = Vec::new();
        while let Some(arn) = pop_due(&mut self.expiries, now_us) {
            expired.extend(self.imports.remove(&key(&arn)));
        }
        for import in &expired {
            self.by_table.remove(&table_key(import));
        }
        expired
    }
}
