//! What a story or a random program can do.

use lookback_cases::case::fault::Fault;
use lookback_cases::case::step::OtherCaller;

use serde_json::Value;

use super::Item;
use super::definition::{Definition, Index};
use super::object::{Encoding, Object};
use super::options::{Filter, Options};
use super::state::expiry::Spelling;
use super::write::Write;

/// The end of a table's name, after the prefix of the case.
pub(super) type Name = &'static str;
/// Backups, instants and exports are each numbered from 0, in the order of their creation.
pub(super) type Number = usize;

#[derive(Clone, Debug)]
pub(super) enum Operation {
    CreateTable(Name, Definition),
    /// The same with options, and with further fields of the request.
    CreateTableWith(Name, Definition, Options, Value),
    DeleteTable(Name),
    Configure(Name, Setting),
    /// A table of the same name comes and goes in another region or account.
    Namesake(Name, OtherCaller),
    Write(Write),
    /// A write that the service has to reject as a whole, because its last change is invalid.
    InvalidWrite(Write),
    /// So many clients each write their version of one item, all at once.
    Race(Name, Item, usize),
    /// Other clients write while the request of an operation waits for its response.
    Overlap(Box<Operation>, Writers),
    /// Sends a transaction, an export or an import again, with its token. Tokens are numbered from 1.
    Repeat(Number),
    /// Sends another request with a token that the service still knows.
    ReuseToken(Number),
    /// Lists the backups of a table, and the exports and imports that have a token, with so many on a page.
    ListJobs(Name, Option<usize>),
    /// A first attempt at an export or an import, which fails for lack of its bucket.
    Fail(Box<Operation>),
    Restart(Restart),
    Wait(i64),
    /// Waits until the latest restorable time has reached the present.
    AwaitRestorable,
    /// Saves the present as the next instant.
    SaveInstant,
    /// Waits until exactly so many seconds after an instant, and makes that time the next instant of one table.
    SaveInstantAfter(Name, Number, i64),
    /// Keeps later operations from using an instant of a table.
    ForgetInstant(Name, Number),
    /// Defines the next time to live, this many seconds from now.
    DefineExpiry(i64, Spelling),
    /// Reads the key of an item that has expired, which shows whether the service deletes any.
    SeeExpiry(Name, Item),
    /// Compares a table with its expected items.
    CheckTable(Name),
    /// The same after a wait in which items may have expired.
    CheckExpiry(Name),
    /// Writes an item with this key, restores the latest restorable time, and holds the two times against each other.
    CheckReportedTime(Name, Item),
    CreateBackup(Name),
    DeleteBackup(Number),
    /// Starts a restore. Without a name, the copy is only compared.
    Restore(Source, Option<Name>, Overrides),
    Export(Export),
    /// An export to a bucket that does not exist, whatever the service makes of it.
    FailingExport(Name),
    Upload(Object),
    Import(Files, Definition, Option<Name>, Options),
    /// Waits for the jobs that have started, and compares their results.
    Await,
    /// The part of the invariant that is about the past of one table.
    CheckPast {
        table: Name,
        seed: u64,
        instant_count: usize,
    },
    /// Checks the invariant, with so many earlier instants of each table.
    Check {
        seed: u64,
        instant_count: usize,
    },
}

/// Makes the load on a table of this name.
pub(crate) type Writer = fn(String) -> lookback_cases::case::fault::Load;

#[derive(Clone, Debug)]
pub(super) struct Restart {
    pub fault: Fault,
    /// Whether all descriptions have to stay the same, for which they first get time to settle.
    pub compares: bool,
    /// The operation by which clients write until the service stops, and the table that they fill.
    pub load: Option<(Writer, Definition)>,
}

#[derive(Clone, Debug)]
pub(super) struct Writers {
    pub writes: Vec<Write>,
    /// Otherwise one client spreads them over the first half second of the request.
    pub at_once: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Setting {
    /// Turns point-in-time recovery on, with this period in days.
    Recovery(Option<i64>),
    NoRecovery,
    /// Turns it on for this attribute, or off for the one that has it.
    ToggleTimeToLive(&'static str),
    /// Creates a global index, or deletes the one of its name. With `true`, the request defines only the keys of the index.
    ToggleIndex(Index, bool),
    /// With this StreamViewType.
    ToggleStream(&'static str),
    ToggleProtection,
    /// Gives the table and its indexes the billing mode and the capacity of this definition.
    Capacity(Definition),
    /// The field of UpdateTable for its class, its encryption or its maxima.
    Field(Value),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Source {
    Backup(Number),
    Instant(Name, Number),
    Latest(Name),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Overrides {
    /// The names of the indexes that the copy keeps, of those that its source has.
    pub global: Option<Vec<&'static str>>,
    pub local: Option<Vec<&'static str>>,
    pub provisions: bool,
    /// Otherwise, whether it asks for billing on demand.
    pub is_on_demand: bool,
    pub options: Options,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Export {
    pub table: Name,
    pub scope: Scope,
    pub prefix: Option<&'static str>,
    pub is_ion: bool,
    /// Whether the request leaves the end of its period to the service.
    pub is_open_ended: bool,
    pub filter: Option<Filter>,
    pub options: Options,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    Present,
    Instant(Number),
    Period {
        from: Number,
        to: Number,
        has_old_images: bool,
    },
}

/// What an import reads.
#[derive(Clone, Debug)]
pub(super) enum Files {
    /// An empty prefix stands for the whole bucket.
    Under(String, Encoding),
    OfExport(Number),
}

impl Export {
    pub fn plain(table: Name, scope: Scope) -> Self {
        Self {
            table,
            scope,
            prefix: Some("out"),
            is_ion: false,
            is_open_ended: false,
            filter: None,
            options: Options::default(),
        }
    }
}

impl Operation {
    /// An instant with no write for so long on either side.
    pub fn quiet_instant(margin_s: i64) -> [Self; 3] {
        [
            Self::Wait(margin_s),
            Self::SaveInstant,
            Self::Wait(margin_s),
        ]
    }
}
