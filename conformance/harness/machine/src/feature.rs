//! The optional features of DynamoDB that a service may lack. `explore` tests which ones the service supports (see
//! `probes`), and generated programs use only those.

use crate::{Known, Path};

/// To add a feature, also give it a probe, and a row in `FEATURES` below.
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
    /// Incremental exports without an ExportToTime.
    OpenPeriods,
    IonImports,
    CsvImports,
    ZstdImports,
    Transactions,
    /// The ClientRequestToken of a transaction.
    Tokens,
    /// A request may name a table by its ARN.
    Arns,
    /// UpdateItem with AttributeUpdates.
    LegacyUpdates,
    GlobalIndexes,
    LocalIndexes,
    /// A table that is restored from a SYSTEM backup has the indexes of its source.
    SystemIndexes,
    IndexChanges,
    /// A restore may change the indexes and the billing of the table.
    Overrides,
    Streams,
    CapacityChanges,
    /// It also stands for the other optional settings of a table: its class, its encryption, its maxima and its tags.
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
    /// CreateTable accepts a stream, encryption, a class, maxima and tags, whether or not they have an effect.
    InitialSettings,
    /// Tags can be added and removed.
    Tags,
    /// A protected table cannot be deleted.
    ProtectedTables,
    /// CreateBackup and DeleteTable may name a table by its ARN too.
    ArnsOfWholeTables,
    /// ExecuteStatement, which writes by PartiQL.
    Statements,
}

/// One line of [`FEATURES`].
pub struct FeatureRow {
    pub feature: Feature,
    /// Its name in reports.
    name: &'static str,
    /// The percentage of sparse programs that use the feature. A sparse program uses a random subset of the features.
    pub sparse_percent: u64,
}

const fn row(feature: Feature, name: &'static str, sparse_percent: u64) -> FeatureRow {
    FeatureRow { feature, name, sparse_percent }
}

/// The features that apply on any clock. Each is listed after the features that it depends on.
/// The columns are the feature, its name in reports, and [`FeatureRow::sparse_percent`].
#[rustfmt::skip]
pub const FEATURES: [FeatureRow; 33] = [
    row(Feature::Backups,            "backups",                                  90),
    row(Feature::PointInTime,        "point-in-time recovery",                   90),
    row(Feature::Imports,            "imports",                                  75),
    row(Feature::Exports,            "exports",                                  75),
    row(Feature::IncrementalExports, "incremental exports",                      75),
    row(Feature::SystemBackups,      "SYSTEM backups",                           70),
    row(Feature::RecoveryPeriods,    "recovery periods",                         50),
    row(Feature::IonExports,         "exports as Ion",                           80),
    row(Feature::FilteredExports,    "filtered exports",                         50),
    row(Feature::OpenPeriods,        "incremental exports without ExportToTime", 70),
    row(Feature::IonImports,         "imports of Ion",                           80),
    row(Feature::CsvImports,         "imports of CSV",                           80),
    row(Feature::ZstdImports,        "imports with Zstandard",                   70),
    row(Feature::Transactions,       "transactions",                             70),
    row(Feature::Tokens,             "tokens of transactions",                   70),
    row(Feature::Arns,               "ARNs as table names",                      50),
    row(Feature::LegacyUpdates,      "AttributeUpdates",                         50),
    row(Feature::GlobalIndexes,      "global indexes",                           65),
    row(Feature::LocalIndexes,       "local indexes",                            50),
    row(Feature::SystemIndexes,      "indexes of SYSTEM backups",                70),
    row(Feature::IndexChanges,       "changes of indexes",                       60),
    row(Feature::Overrides,          "overrides of restores",                    70),
    row(Feature::Streams,            "streams",                                  50),
    row(Feature::CapacityChanges,    "changes of capacity",                      40),
    row(Feature::DeletionProtection, "optional settings of tables",              50),
    row(Feature::OtherRegions,       "other regions",                            25),
    row(Feature::OtherAccounts,      "other accounts",                           20),
    row(Feature::TimeToLive,         "time to live",                             20),
    row(Feature::RestoreOptions,     "optional fields of restores",              60),
    row(Feature::ExportOptions,      "optional fields of exports",               60),
    row(Feature::ImportOptions,      "optional fields of imports",               60),
    row(Feature::GzipMembers,        "gzip in several members",                  70),
    row(Feature::ZstdFrames,         "Zstandard in several frames",              70),
];

impl Feature {
    /// The features that matter only on a real clock, because they save waits.
    pub const OF_REAL_CLOCK: [Self; 2] = [Self::NoLag, Self::RecentRestores];

    /// The parts of [`Self::DeletionProtection`], which ordinary programs use one by one. A service that lacks one may
    /// lose items because of another.
    pub const OF_SETTINGS: [Self; 3] = [Self::InitialSettings, Self::Tags, Self::ProtectedTables];

    /// The features of programs on a movable clock, each after those that it needs.
    pub fn all() -> impl Iterator<Item = Self> {
        FEATURES.into_iter().map(|row| row.feature)
    }

    /// The features of programs on a real clock.
    pub fn on_real_clock() -> impl Iterator<Item = Self> {
        Self::all().chain(Self::OF_REAL_CLOCK)
    }

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoLag => "exact restores to a point in time",
            Self::RecentRestores => "restores to a recent time",
            Self::InitialSettings => "optional settings of new tables",
            Self::Tags => "tags",
            Self::Statements => "PartiQL",
            Self::ArnsOfWholeTables => "ARNs in CreateBackup and DeleteTable",
            Self::ProtectedTables => "deletion protection",
            _ => {
                let row = FEATURES.iter().find(|row| row.feature == self);
                row.known("the name of a feature").name
            }
        }
    }

    /// The features without which a service cannot offer this one.
    pub fn needs(self) -> &'static [Self] {
        match self {
            Self::Exports | Self::RecoveryPeriods | Self::NoLag | Self::RecentRestores => &[Self::PointInTime],
            Self::SystemBackups => &[Self::Backups, Self::PointInTime],
            Self::IncrementalExports | Self::IonExports | Self::FilteredExports | Self::ExportOptions => {
                &[Self::Exports]
            }
            Self::IonImports | Self::CsvImports | Self::ZstdImports | Self::ImportOptions | Self::GzipMembers => {
                &[Self::Imports]
            }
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

    /// The feature that a recovery path needs.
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

    /// Whether it is one of the recovery paths.
    pub fn is_path(self) -> bool {
        Path::ALL.map(Self::of_path).contains(&self)
    }
}
