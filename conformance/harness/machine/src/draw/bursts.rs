//! Generates *bursts*: programs with a lot of data, or with every variant of one thing, such as every kind of write.
//!
//! Random choice would rarely take such data through every recovery *path* (backups, restores, exports and imports), so bursts are
//! scheduled by program number. A *hard* key or value is an edge case that a service is likely to mishandle.

mod every_form;
mod sizes;

use super::Draw;
use crate::Feature;
use crate::attribute::Attribute;
use crate::operation::{Export, Name, Number, Operation, Scope, Source};
use crate::time::BAND_S;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Burst {
    /// So many large items, which together exceed a page of 1 MiB.
    Bytes(u64),
    /// So many small items.
    Items(u64),
    /// So many versions of one item, with backups between them.
    Versions(u64),
    /// An import of more objects than one page of a listing has.
    Objects,
    /// Every hard key of each type.
    Keys,
    /// Every hard value and attribute name.
    Values,
    /// Every kind of write.
    Writes,
    /// Every kind of time to live, in every kind of table.
    Expiry,
    /// Every way to send a request again.
    Retries,
}

/// A [`Burst::Items`] of fewer items than this goes on to delete most of them.
pub(super) const DELETED_ITEMS_MAX: u64 = 1_000;

/// The schedule of bursts repeats after this many programs.
const SCHEDULE_LENGTH: u64 = 64;

impl Burst {
    /// The burst of the program with this number, if it has one.
    pub fn scheduled(number: u64) -> Option<Self> {
        match number % SCHEDULE_LENGTH {
            1 | 27 => Some(Self::Bytes(8)),
            3 | 21 => Some(Self::Values),
            5 | 35 => Some(Self::Items(1_100)),
            6 | 38 => Some(Self::Keys),
            7 | 39 => Some(Self::Writes),
            8 | 45 => Some(Self::Versions(270)),
            10 | 26 | 42 | 58 => Some(Self::Retries),
            12 | 28 | 44 => Some(Self::Expiry),
            11 | 30 => Some(Self::Items(270)),
            13 => Some(Self::Objects),
            50 => Some(Self::Bytes(30)),
            62 => Some(Self::Items(10_100)),
            _ => None,
        }
    }

    /// Whether the burst's items must survive until the table is deleted, so that its SYSTEM backup holds them. If so, no random
    /// operations follow the burst, because they might delete the items.
    pub fn keeps_its_items(self) -> bool {
        matches!(
            self,
            Self::Bytes(_) | Self::Values | Self::Writes | Self::Expiry | Self::Retries
        )
    }

    /// Whether its program uses a feature. `None` leaves that to the plan.
    pub fn uses(self, feature: Feature) -> Option<bool> {
        match (self, feature) {
            (Self::Objects, _) => Some(feature == Feature::Imports),
            (Self::Expiry, Feature::TimeToLive)
            | (Self::Retries, Feature::Transactions | Feature::Tokens)
            | (_, Feature::IonExports | Feature::IonImports | Feature::CsvImports) => Some(true),
            // TTL and export filters would exclude some of the burst's items from a recovery.
            (_, Feature::TimeToLive | Feature::FilteredExports) => Some(false),
            _ if feature.is_path() => Some(true),
            _ => None,
        }
    }
}

impl Draw {
    /// Draws a burst. Unless it keeps its items, dealt operations then fill the program up to this length.
    pub(super) fn burst(&mut self, burst: Burst, length: usize) {
        match burst {
            Burst::Bytes(count) => self.large_items(count),
            Burst::Items(count) => self.many_items(count),
            Burst::Versions(count) => self.many_versions(count),
            Burst::Objects => self.many_objects(),
            Burst::Keys => self.every_key(),
            Burst::Values => self.every_value(),
            Burst::Writes => self.every_write(),
            Burst::Expiry => self.every_expiry(),
            Burst::Retries => self.every_retry(),
        };
        if !burst.keeps_its_items() {
            self.deal_until(length);
        }
    }

    /// Returns a table and its key schema, after enabling point-in-time recovery and saving an instant, so that every path can recover
    /// the next writes.
    pub fn recoverable_table(&mut self) -> Option<(Name, Vec<Attribute>)> {
        let table = self.table()?;
        self.enable_recovery(table);
        self.quiet_instant(BAND_S);
        Some((table, self.schema_of(table)?))
    }

    /// Starts an export and a restore of an instant, as far as the program has those features.
    fn recover_instant(&mut self, table: Name, instant: Number) {
        if self.has(Feature::Exports) {
            let export = Export::plain(table, Scope::Instant(instant));
            self.apply(Operation::Export(export));
        }
        if self.has(Feature::PointInTime) {
            self.apply(Operation::restore(Source::Instant { table, instant }));
        }
    }
}
