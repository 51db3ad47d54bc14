//! Generates *bursts*: programs with a lot of data, or with every variant of one thing, such as every kind of write.
//!
//! Random choice would rarely take such data through all of backups, restores, exports and imports. So
//! [`Plan::new`](super::ProgramPlan::new) gives a burst to the programs with certain numbers, and `Plan::script`
//! generates it.

mod every_form;
mod sizes;

use lookback_machine::Feature;
use lookback_machine::attribute::Attribute;
use lookback_machine::operation::{Export, ExportScope, Name, Number, Operation, RestoreSource};
use lookback_machine::time::BAND_S;

use super::Generator;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Burst {
    /// Large items, which together exceed a page of 1 MiB.
    LargeItems { count: u64 },
    /// Many small items.
    SmallItems { count: u64 },
    /// Many versions of one item, with backups between them.
    Versions { count: u64 },
    /// An import of more objects than one page of a listing has.
    Objects,
    /// Every [edge-case](super::hard) key of each type.
    Keys,
    /// Every edge-case value and attribute name.
    Values,
    /// Every kind of write.
    Writes,
    /// Every kind of time to live, in every kind of table.
    Expiry,
    /// Every way to send a request again.
    Retries,
}

/// A [`Burst::SmallItems`] of fewer items than this goes on to delete most of them.
pub(super) const DELETED_ITEMS_MAX: u64 = 1_000;

/// The schedule of bursts repeats after this many programs.
const SCHEDULE_LENGTH: u64 = 64;

impl Burst {
    /// The burst of the program with this number, if it has one.
    ///
    /// Most kinds come early, so that a short run has them, and the most expensive come last. The counts of small items
    /// and of versions just exceed round limits that a service may have: 256, 1,000 and 10,000.
    pub fn scheduled(number: u64) -> Option<Self> {
        match number % SCHEDULE_LENGTH {
            1 | 27 => Some(Self::LargeItems { count: 8 }),
            3 | 21 => Some(Self::Values),
            5 | 35 => Some(Self::SmallItems { count: 1_100 }),
            6 | 38 => Some(Self::Keys),
            7 | 39 => Some(Self::Writes),
            8 | 45 => Some(Self::Versions { count: 270 }),
            10 | 26 | 42 | 58 => Some(Self::Retries),
            12 | 28 | 44 => Some(Self::Expiry),
            11 | 30 => Some(Self::SmallItems { count: 270 }),
            13 => Some(Self::Objects),
            50 => Some(Self::LargeItems { count: 30 }),
            62 => Some(Self::SmallItems { count: 10_100 }),
            _ => None,
        }
    }

    /// Whether the burst's items must survive until the table is deleted, so that its SYSTEM backup holds them. If so,
    /// no random operations follow the burst, because they might delete the items.
    pub fn keeps_its_items(self) -> bool {
        matches!(self, Self::LargeItems { .. } | Self::Values | Self::Writes | Self::Expiry | Self::Retries)
    }

    /// Whether a program with this burst always uses a feature, or never. `None` if the plan decides, as for any other
    /// program.
    pub fn uses(self, feature: Feature) -> Option<bool> {
        match (self, feature) {
            // This burst is one import, and needs nothing else.
            (Self::Objects, _) => Some(feature == Feature::Imports),
            // These features are the subject of the burst.
            (Self::Expiry, Feature::TimeToLive) => Some(true),
            (Self::Retries, Feature::Transactions | Feature::Tokens) => Some(true),
            // The time to live and filters would exclude some of the burst's items from a recovery.
            (_, Feature::TimeToLive | Feature::FilteredExports) => Some(false),
            // The items should go through every file format, and every way to recover them.
            (_, Feature::IonExports | Feature::IonImports | Feature::CsvImports) => Some(true),
            _ if feature.is_path() => Some(true),
            _ => None,
        }
    }
}

impl Generator {
    /// Generates a burst. Unless it [keeps its items](Burst::keeps_its_items), random operations then fill the program
    /// up to `length`.
    pub(super) fn generate_burst(&mut self, burst: Burst, length: usize) {
        match burst {
            Burst::LargeItems { count } => self.large_items(count),
            Burst::SmallItems { count } => self.many_items(count),
            Burst::Versions { count } => self.many_versions(count),
            Burst::Objects => self.many_objects(),
            Burst::Keys => self.every_key(),
            Burst::Values => self.every_value(),
            Burst::Writes => self.every_write(),
            Burst::Expiry => self.every_expiry(),
            Burst::Retries => self.every_retry(),
        }
        if !burst.keeps_its_items() {
            self.deal_until(length);
        }
    }

    /// Returns a table and its key schema. It first enables point-in-time recovery and saves the present time, so that
    /// restores and exports can cover the next writes.
    pub fn recoverable_table(&mut self) -> Option<(Name, Vec<Attribute>)> {
        let table = self.next_table()?;
        self.enable_recovery(table);
        self.save_quiet_instant(BAND_S);
        Some((table, self.schema_of(table)?))
    }

    /// Starts an export and a restore of a saved time, as far as the program has those features.
    fn recover_instant(&mut self, table: Name, instant: Number) {
        if self.has(Feature::Exports) {
            let export = Export::plain(table, ExportScope::Instant(instant));
            self.apply(Operation::Export(export));
        }
        if self.has(Feature::PointInTime) {
            let source = RestoreSource::Instant { table, instant };
            self.apply(Operation::restore(source));
        }
    }
}
