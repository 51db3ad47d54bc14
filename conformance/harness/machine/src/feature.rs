//! What a service may lack, and a program may do without.

use crate::{Known, Path};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    Backups,
    PointInTime,
    Imports,
    Exports,
    IncrementalExports,
    SystemBackups,
    RecoveryPeriods,
    IonExports,
    FilteredExports,
    OpenPeriods,
    IonImports,
    CsvImports,
    ZstdImports,
    Transactions,
    Tokens,
    Arns,
    LegacyUpdates,
    GlobalIndexes,
    LocalIndexes,
    SystemIndexes,
    IndexChanges,
    Overrides,
    Streams,
    CapacityChanges,
    /// With the other optional settings of a table: its class, its encryption, its maxima and its tags.
    DeletionProtection,
    OtherRegions,
    OtherAccounts,
    TimeToLive,
    RestoreOptions,
    ExportOptions,
    ImportOptions,
    GzipMembers,
    ZstdFrames,
    /// The latest restorable time follows the present at once.
    NoLag,
    /// A restore to a time after the latest restorable one is accepted.
    RecentRestores,
}

impl Feature {
    /// Each feature, after those that it needs, with its name in reports and the percentage of sparse programs that use it.
    pub(super) const TABLE: [(Self, &str, u64); 33] = [
        (Self::Backups, "backups", 90),
        (Self::PointInTime, "point-in-time recovery", 90),
        (Self::Imports, "imports", 75),
        (Self::Exports, "exports", 75),
        (Self::IncrementalExports, "incremental exports", 75),
        (Self::SystemBackups, "SYSTEM backups", 70),
        (Self::RecoveryPeriods, "recovery periods", 50),
        (Self::IonExports, "exports as Ion", 80),
        (Self::FilteredExports, "filtered exports", 50),
        (
            Self::OpenPeriods,
            "incremental exports without ExportToTime",
            70,
        ),
        (Self::IonImports, "imports of Ion", 80),
        (Self::CsvImports, "imports of CSV", 80),
        (Self::ZstdImports, "imports with Zstandard", 70),
        (Self::Transactions, "transactions", 70),
        (Self::Tokens, "tokens of transactions", 70),
        (Self::Arns, "ARNs as table names", 50),
        (Self::LegacyUpdates, "AttributeUpdates", 50),
        (Self::GlobalIndexes, "global indexes", 65),
        (Self::LocalIndexes, "local indexes", 50),
        (Self::SystemIndexes, "indexes of SYSTEM backups", 70),
        (Self::IndexChanges, "changes of indexes", 60),
        (Self::Overrides, "overrides of restores", 70),
        (Self::Streams, "streams", 50),
        (Self::CapacityChanges, "changes of capacity", 40),
        (Self::DeletionProtection, "optional settings of tables", 50),
        (Self::OtherRegions, "other regions", 25),
        (Self::OtherAccounts, "other accounts", 20),
        (Self::TimeToLive, "time to live", 20),
        (Self::RestoreOptions, "optional fields of restores", 60),
        (Self::ExportOptions, "optional fields of exports", 60),
        (Self::ImportOptions, "optional fields of imports", 60),
        (Self::GzipMembers, "gzip in several members", 70),
        (Self::ZstdFrames, "Zstandard in several frames", 70),
    ];

    pub fn all() -> impl Iterator<Item = Self> {
        Self::TABLE.into_iter().map(|it| it.0)
    }

    /// The features that matter only on a real clock, because they save waits.
    pub(super) const OF_REAL_CLOCK: [(Self, &str); 2] = [
        (Self::NoLag, "exact restores to a point in time"),
        (Self::RecentRestores, "restores to a recent time"),
    ];

    /// The features of programs on a real clock.
    pub fn on_real_clock() -> impl Iterator<Item = Self> {
        let others = Self::OF_REAL_CLOCK.map(|it| it.0);
        Self::all().chain(others)
    }

    pub fn name(self) -> &'static str {
        let mut rows = Self::TABLE
            .map(|it| (it.0, it.1))
            .into_iter()
            .chain(Self::OF_REAL_CLOCK);
        rows.find(|it| it.0 == self)
            .known("the name of a feature")
            .1
    }

    /// The features without which a service cannot offer this one.
    pub fn needs(self) -> &'static [Self] {
        match self {
            Self::Exports | Self::RecoveryPeriods | Self::NoLag | Self::RecentRestores => {
                &[Self::PointInTime]
            }
            Self::SystemBackups => &[Self::Backups, Self::PointInTime],
            Self::IncrementalExports
            | Self::IonExports
            | Self::FilteredExports
            | Self::ExportOptions => &[Self::Exports],
            Self::IonImports
            | Self::CsvImports
            | Self::ZstdImports
            | Self::ImportOptions
            | Self::GzipMembers => &[Self::Imports],
            Self::ZstdFrames => &[Self::ZstdImports],
            Self::RestoreOptions => &[Self::Backups],
            Self::OpenPeriods => &[Self::IncrementalExports],
            Self::SystemIndexes => &[Self::SystemBackups, Self::GlobalIndexes, Self::LocalIndexes],
            Self::Tokens => &[Self::Transactions],
            Self::IndexChanges => &[Self::GlobalIndexes],
            Self::Overrides => &[Self::Backups, Self::GlobalIndexes],
            _ => &[],
        }
    }

    pub fn of_path(path: Path) -> Self {
        match path {
            Path::Backup => Self::Backups,
            Path::SystemBackup => Self::SystemBackups,
            Path::PointInTime => Self::PointInTime,
            Path::Export => Self::Exports,
            Path::Incremental => Self::IncrementalExports,
            Path::Import => Self::Imports,
        }
    }

    pub fn is_path(self) -> bool {
        Path::ALL.map(Self::of_path).contains(&self)
    }
}
