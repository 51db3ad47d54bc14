//! What a fixed or a random program can do. `precondition` says when each operation is possible, and `apply` performs
//! it.
//!
//! - An *instant* is a time that the program saves, in order to restore or export it later.
//! - The *period* of an incremental export is the time between two instants.
//! - A *copy* is a table that was made by a restore or an import.

use lookback_case_format::case::fault::{Fault, Load};
use lookback_case_format::case::step::OtherCaller;
use serde_json::{Value, json};

use crate::Item;
use crate::definition::{Definition, IndexDefinition};
use crate::object::{ImportEncoding, ImportFormat, Object};
use crate::options::RequestOptions;
use crate::selection::ExportFilter;
use crate::state::expiry::Spelling;
use crate::write::{ItemAction, ItemWrite};

/// The end of a table's name, after the prefix of the case.
pub type Name = &'static str;
/// Backups, instants and exports are each numbered from 0, in the order of their creation. Tokens are numbered from 1.
pub type Number = usize;

#[derive(Clone, Debug)]
pub enum Operation {
    CreateTable {
        name: Name,
        definition: Definition,
        options: RequestOptions,
        /// Further fields of the request, such as tags.
        fields: Value,
    },
    DeleteTable(Name),
    Configure(Name, Setting),
    /// Creates and deletes a table of the same name in another region or account.
    Namesake(Name, OtherCaller),

    Write(ItemWrite),
    /// A write that the service has to reject as a whole, because its last change is invalid.
    InvalidWrite(ItemWrite),
    /// Several clients each write their version of one item, all at once.
    Race {
        table: Name,
        item: Item,
        client_count: usize,
    },
    /// Other clients write while the request of an operation waits for its response. The operation is the deletion of a
    /// table, a change of a setting, a backup, a restore or an export.
    Overlap {
        operation: Box<Operation>,
        writers: Writers,
    },

    CreateBackup(Name),
    /// Takes a backup as soon as the service has accepted an UpdateTable, while the table is still changing.
    BackUpDuring(Name, Setting),
    DeleteBackup(Number),
    /// Starts a restore.
    Restore {
        source: RestoreSource,
        /// Without a name, the copy is only compared, and no later operation uses it.
        name: Option<Name>,
        overrides: Overrides,
    },
    Export(Export),
    Upload(Object),
    Import(Import),
    /// Waits for the jobs that have started, and compares their results.
    Await,

    /// Sends the transaction, the export or the import with this token again.
    Repeat(Number),
    /// Sends another request with a token that the service still knows.
    ReuseToken(Number),
    /// A first attempt at an export, which has to fail because it names a missing bucket.
    FailExport(Export),
    /// A first attempt at an import, which has to fail because it names a missing bucket.
    FailImport(Import),
    /// Exports a table to a missing bucket. Any outcome is accepted.
    StrayExport(Name),
    Restart(RestartOperation),

    /// Waits for this number of seconds.
    Wait(i64),
    /// Waits until the latest restorable time has reached the present.
    AwaitRestorable,
    /// Saves the present as the next instant.
    SaveInstant,
    /// Waits until exactly `seconds` after the instant `from`, and saves that time as the next instant, for one table
    /// only.
    SaveInstantAfter {
        table: Name,
        from: Number,
        seconds: i64,
    },
    /// Keeps later operations from using an instant of a table.
    ForgetInstant {
        table: Name,
        instant: Number,
    },
    /// Saves the time `ahead_s` from now in a variable, which later items can have as their time to live.
    DefineExpiry {
        ahead_s: i64,
        spelling: Spelling,
    },

    /// Reads the key of an item that has expired, which shows whether the service deletes any.
    SeeExpiry {
        table: Name,
        key: Item,
    },
    /// Compares a table with its expected items.
    CheckTable(Name),
    /// Compares a table and its time to live, after a wait in which items may have expired.
    CheckExpiry(Name),
    /// Writes an item with this key, restores the latest restorable time, and compares the copy with the time that is
    /// reported.
    CheckReportedTime {
        table: Name,
        key: Item,
    },
    /// Writes an item with this key that holds the time of its write. [`Self::RecoverWindowEnd`] compares that with the
    /// recovered time.
    Stamp {
        table: Name,
        key: Item,
    },
    /// Asks the service for one end of a table's recovery window, recovers that time, and compares the items.
    RecoverWindowEnd {
        table: Name,
        end: WindowEnd,
        /// The format of an export. `None` for a restore.
        format: Option<ImportFormat>,
    },
    /// Looks for a backup that has to exist, or for a SYSTEM backup that has to have expired.
    LookForBackup(Number, Lookup),
    /// Lists the backups of some table, with the random filters of this seed.
    ListBackups {
        seed: u64,
    },
    /// Creates and deletes backups of a new table between two pages of their listing.
    ChangeBackupsBetweenPages,
    /// Creates and deletes items of a new table between two pages of a Query.
    ChangeItemsBetweenPages,
    /// Lists the backups of some table, the exports of this one, and the imports.
    ListJobs {
        table: Name,
        page_size: Option<usize>,
    },
    /// Checks the restores and exports of one table, with `instant_count` earlier instants.
    CheckPast {
        table: Name,
        seed: u64,
        instant_count: usize,
    },
    /// Recovers and compares whatever should be recoverable (see `invariant`), with up to `instant_count` earlier
    /// instants of each table.
    Check {
        seed: u64,
        instant_count: usize,
    },
}

impl Operation {
    /// A CreateTable without options.
    pub fn create_table(name: Name, definition: Definition) -> Self {
        Self::CreateTable { name, definition, options: RequestOptions::default(), fields: json!({}) }
    }

    /// Turns point-in-time recovery on, without naming a period.
    pub fn enable_recovery(table: Name) -> Self {
        Self::Configure(table, Setting::Recovery { period_days: None })
    }

    /// A PutItem, an UpdateItem or a DeleteItem.
    pub fn single_write(table: Name, action: ItemAction) -> Self {
        Self::Write(ItemWrite::single(table, action))
    }

    /// A restore without overrides, whose copy is only compared.
    pub fn restore(source: RestoreSource) -> Self {
        Self::Restore { source, name: None, overrides: Overrides::default() }
    }

    /// A time to live in whole seconds.
    pub fn define_expiry(ahead_s: i64) -> Self {
        let spelling = Spelling::WHOLE;
        Self::DefineExpiry { ahead_s, spelling }
    }

    /// A [`Self::Check`] with a fixed seed. With an `instant_count` of 0, it recovers only the latest state of each
    /// table.
    pub fn check(instant_count: usize) -> Self {
        Self::Check { seed: 0, instant_count }
    }

    /// Saves an instant with no write for `margin_s` on either side.
    pub fn quiet_instant(margin_s: i64) -> [Self; 3] {
        [Self::Wait(margin_s), Self::SaveInstant, Self::Wait(margin_s)]
    }
}

#[derive(Clone, Debug)]
pub enum Setting {
    /// Turns point-in-time recovery on, or changes its period.
    Recovery {
        period_days: Option<i64>,
    },
    NoRecovery,
    /// Turns the time to live on for this attribute. If it is on already, turns it off.
    ToggleTimeToLive(&'static str),
    /// Creates a global index. If the table has one of its name, deletes that.
    ToggleIndex {
        index: IndexDefinition,
        /// Whether AttributeDefinitions has only the keys of the new index, instead of all that the table then uses.
        defines_only_own_keys: bool,
    },
    /// Turns the stream on with this StreamViewType. If it is on already, turns it off.
    ToggleStream(&'static str),
    ToggleProtection,
    /// Adds a tag that no new table has. If the table has it already, removes it.
    ToggleTag,
    /// Gives the table and its indexes the billing mode and the capacity of this definition.
    Capacity(Definition),
    /// One field of UpdateTable, as a JSON object: TableClass, SSESpecification or OnDemandThroughput.
    Field(Value),
}

/// What other clients send beside a request.
#[derive(Clone, Debug)]
pub struct Writers {
    pub writes: Vec<ItemWrite>,
    /// Whether each write has its own client. Otherwise one client spreads them over the first half second of the
    /// request.
    pub at_once: bool,
}

/// What a restore brings back.
#[derive(Clone, Copy, Debug)]
pub enum RestoreSource {
    Backup(Number),
    Instant {
        table: Name,
        instant: Number,
    },
    /// A table at its latest restorable time.
    Latest(Name),
}

/// The EarliestRestorableDateTime or the LatestRestorableDateTime of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowEnd {
    Earliest,
    Latest,
}

/// A way to learn whether a backup exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lookup {
    Describe,
    /// A listing of the backups of its type, which also has to be right about the others.
    List {
        names_table: bool,
        has_limit: bool,
    },
    Restore,
}

/// How a restored copy differs from its source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overrides {
    /// The names of the global indexes that the copy keeps. `None` leaves the field out, which keeps all.
    pub global: Option<Vec<&'static str>>,
    /// The same for local indexes.
    pub local: Option<Vec<&'static str>>,
    /// Whether the request asks for provisioned billing, with a throughput.
    pub provisions: bool,
    /// Whether the request asks for billing on demand. `provisions` takes priority.
    pub is_on_demand: bool,
    pub options: RequestOptions,
}

impl Overrides {
    pub fn keeps(&self, index: &IndexDefinition) -> bool {
        let kept = if index.is_local { &self.local } else { &self.global };
        kept.as_ref().is_none_or(|it| it.contains(&index.name))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Export {
    pub table: Name,
    pub scope: ExportScope,
    pub prefix: Option<&'static str>,
    /// DynamoDB JSON or Ion.
    pub format: ImportFormat,
    /// Whether the request leaves the end of its period to the service.
    pub is_open_ended: bool,
    pub filter: Option<ExportFilter>,
    pub options: RequestOptions,
}

impl Export {
    /// An export as DynamoDB JSON, without a filter or options.
    pub fn plain(table: Name, scope: ExportScope) -> Self {
        Self {
            table,
            scope,
            prefix: Some("out"),
            format: ImportFormat::Json,
            is_open_ended: false,
            filter: None,
            options: RequestOptions::default(),
        }
    }

    pub fn in_format(self, format: ImportFormat) -> Self {
        Self { format, ..self }
    }
}

/// What an export holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportScope {
    /// All items, at the time of the request.
    Present,
    /// All items, at an earlier instant.
    Instant(Number),
    /// The changes between two instants.
    Period(IncrementalPeriod),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncrementalPeriod {
    pub from: Number,
    pub to: Number,
    pub has_old_images: bool,
}

impl ExportScope {
    /// The changes between two instants, with old and new images.
    pub fn between(from: Number, to: Number) -> Self {
        Self::Period(IncrementalPeriod { from, to, has_old_images: true })
    }

    pub fn is_incremental(self) -> bool {
        matches!(self, Self::Period(_))
    }

    /// The latest instant that it names.
    pub fn last_instant(self) -> Option<Number> {
        match self {
            Self::Present => None,
            Self::Instant(instant) => Some(instant),
            Self::Period(period) => Some(period.to),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Import {
    pub files: ImportFiles,
    pub definition: Definition,
    /// Without a name, the new table is only compared, and no later operation uses it.
    pub name: Option<Name>,
    pub options: RequestOptions,
}

impl Import {
    /// An import without options, whose table is only compared.
    pub fn plain(files: ImportFiles, definition: Definition) -> Self {
        Self { files, definition, name: None, options: RequestOptions::default() }
    }
}

/// What an import reads.
#[derive(Clone, Debug)]
pub enum ImportFiles {
    Uploaded(Location),
    OfExport(Number),
}

/// Objects in the bucket, and how to read them.
#[derive(Clone, Debug)]
pub struct Location {
    /// Empty for the whole bucket.
    pub prefix: String,
    pub encoding: ImportEncoding,
}

impl ImportFiles {
    pub fn under(prefix: String, encoding: ImportEncoding) -> Self {
        Self::Uploaded(Location { prefix, encoding })
    }
}

#[derive(Clone, Debug)]
pub struct RestartOperation {
    pub fault: Fault,
    /// Whether all descriptions have to stay the same, for which they first get time to settle.
    pub compares_descriptions: bool,
    pub load: Option<RestartLoad>,
}

/// Writes that go on until the service stops.
#[derive(Clone, Debug)]
pub struct RestartLoad {
    /// The constructor of a variant of [`Load`]. It is given the name of the table to write to.
    pub writes_to: fn(String) -> Load,
    /// The table that is created for them.
    pub definition: Definition,
}
