//! The exports of one account and region, indexed by ARN, token and expiry time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use lookback_protocol::wire::export::ExportTableToPointInTimeInput;

use super::Export;
use crate::catch_up::pop_due;
use crate::client_tokens::ClientTokens;
use crate::ids::ResourceIds;

/// Maps idempotency tokens to export requests and their ARNs, for eight hours (EXPORT-API-003).
type ExportTokens = ClientTokens<ExportTableToPointInTimeInput, String, { 8 * 3_600 }>;

/// The exports of one account in one region.
#[derive(Debug, Default)]
pub(crate) struct Exports {
    by_arn: BTreeMap<String, Box<Export>>,
    /// Each export's expiry time in microseconds, and its ARN.
    expiries: BTreeSet<(i64, String)>,
    pub tokens: ExportTokens,
    full_ids: ResourceIds,
    incremental_ids: ResourceIds,
}

impl Exports {
    /// Generates an export id that is unique for this table. It begins with the start time (VALIDATION-007), and ends
    /// with a suffix derived from `seed` and the request's unique `serial` number.
    pub fn next_id(&mut self, seed: u64, serial: u64, table_arn: &str, started_us: i64, incremental: bool) -> String {
        // Incremental exports start on whole seconds, so they have their own id sequence. The loop avoids collisions
        // between the two sequences.
        let ids = if incremental { &mut self.incremental_ids } else { &mut self.full_ids };
        loop {
            let id = ids.next(seed, serial, started_us);
            if !self.by_arn.contains_key(&export_arn(table_arn, &id)) {
                return id;
            }
        }
    }

    pub fn add(&mut self, export: Export) {
        self.expiries.insert((export.expires_us(), export.arn.clone()));
        self.by_arn.insert(export.arn.clone(), Box::new(export));
    }

    pub fn get(&self, arn: &str) -> Option<&Export> {
        Some(self.by_arn.get(arn)?)
    }

    pub fn get_mut(&mut self, arn: &str) -> Option<&mut Export> {
        Some(self.by_arn.get_mut(arn)?)
    }

    /// The number of running exports (RATE-008).
    pub fn running_count(&self) -> usize {
        let running = self.by_arn.values().filter(|export| export.is_running());
        running.count()
    }

    /// Iterates in descending ARN order, starting below `arn` (EXPORT-API-012). `table` restricts the result to one
    /// table ARN, including earlier tables with that name.
    pub fn iter_descending<'a>(
        &'a self,
        arn: Option<&str>,
        table: Option<&str>,
    ) -> impl Iterator<Item = &'a Export> + use<'a> {
        let prefix = table.map(|table| format!("{table}/export/"));
        // Ids begin with a digit, and a colon sorts after every digit.
        let end = match (arn, &prefix) {
            (Some(arn), _) => Bound::Excluded(arn.to_owned()),
            (None, Some(prefix)) => Bound::Excluded(format!("{prefix}:")),
            (None, None) => Bound::Unbounded,
        };
        let descending = self.by_arn.range((Bound::Unbounded, end)).rev();
        let belongs_to_table = move |arn: &str| {
            let prefix = prefix.as_deref();
            prefix.is_none_or(|prefix| arn.starts_with(prefix))
        };
        descending.take_while(move |(arn, _)| belongs_to_table(arn)).map(|(_, export)| &**export)
    }

    /// Drops expired tokens, and removes and returns expired exports.
    pub fn take_expired(&mut self, now_us: i64) -> Vec<Export> {
        self.tokens.remove_expired(now_us);
        let mut expired = Vec::new();
        while let Some(arn) = pop_due(&mut self.expiries, now_us) {
            expired.extend(self.by_arn.remove(&arn).map(|it| *it));
        }
        expired
    }
}

/// The ARN of an export (VALIDATION-007).
pub(crate) fn export_arn(table_arn: &str, id: &str) -> String {
    format!("{table_arn}/export/{id}")
}
