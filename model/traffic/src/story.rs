//! Stories: small tables in which every key stands for one combination of how it was written, when, and what it holds
//! (corpus/situations.md). One restore then proves hundreds of facts, and the wrong keys say what the defect is.
//!
//! The catalogue runs them as cases. A scenario that random programs should have too belongs into `lookback-machine`
//! instead.
//!
//! - `keys` and `hard_keys` generate the combinations, and `writes` their requests;
//! - `teller` and `recoveries` turn a plot into the steps of a case, and keep track of what each table holds;
//! - `plots` and `imports` are the first stories of each path;
//! - `dimensions`, `hurried`, `removals`, `expiry` and `overlap` are the plots that `crossing` tells on every path, and
//!   `refusals` those of the paths that make a table;
//! - `survivors` compares all that is left after an event, and `agreement` a copy with itself;
//! - `explain` finds what wrong items have in common, and `chance` whether that is more than an accident.

mod agreement;
mod chance;
mod crossing;
mod dimensions;
mod expiry;
mod explain;
mod hard_keys;
mod hurried;
mod imports;
mod keys;
mod overlap;
mod plots;
mod recoveries;
mod refusals;
mod removals;
mod survivors;
mod teller;
#[cfg(test)]
mod tests;
mod writes;

use std::sync::LazyLock;

use serde_json::{Map, Value};

pub use crate::statements::without_statements;
use crossing::Path;
pub use explain::{Explanation, WrongKeys, explain};
use teller::Teller;

/// Writes an item in DynamoDB JSON as a line of Ion, without its line feed. This crate does not know that format.
pub type IonLine = fn(&Value) -> String;

/// The member of a story's case that says, for the position of a call, how many of the writes after it overlap with it.
pub const MEANWHILE: &str = "meanwhile";
/// `"are": [{"$itself": true}]` compares a table or an index with the Scan of that table.
pub const ITSELF: &str = "$itself";

type Plot = Box<dyn Fn(IonLine) -> Teller + Send + Sync>;

static STORIES: LazyLock<Vec<(String, Plot)>> = LazyLock::new(|| {
    let own = OF_ONE_PATH.map(|(name, plot)| (name.to_owned(), Box::new(plot) as Plot));
    let crossed = OF_EVERY_PATH.into_iter().flat_map(|(dimension, plot)| {
        Path::ALL.map(|(path, name)| {
            let plot: Plot = Box::new(move |_| plot(path));
            (format!("{name}-{dimension}"), plot)
        })
    });
    own.into_iter().chain(crossed).collect()
});

type Named<Argument> = (&'static str, fn(Argument) -> Teller);

const OF_EVERY_PATH: [Named<Path>; 8] = [
    ("keys", dimensions::keys),
    ("restored", dimensions::restored),
    ("imported", dimensions::imported),
    ("changes", dimensions::changes),
    ("hurried", hurried::plot),
    ("removals", removals::plot),
    ("time-to-live", expiry::plot),
    ("overlap", overlap::plot),
];

const OF_ONE_PATH: [Named<IonLine>; 23] = [
    ("backup-short", |_| plots::backup_short()),
    ("backup-long", |_| plots::backup_long()),
    ("system-backup-short", |_| plots::system_backup_short()),
    ("system-backup-long", |_| plots::system_backup_long()),
    ("point-in-time-short", |_| plots::point_in_time_short()),
    ("point-in-time-long", |_| plots::point_in_time_long()),
    ("point-in-time-expiry", |_| plots::point_in_time_expiry()),
    ("export-short", |_| plots::export_short()),
    ("export-long", |_| plots::export_long()),
    ("export-filter", |_| plots::export_filter()),
    ("incremental", |_| plots::incremental()),
    ("incremental-filter", |_| plots::incremental_filter()),
    ("imported-table", |_| plots::imported_table()),
    ("import-json", imports::json),
    ("import-ion", imports::ion),
    ("import-csv", imports::csv),
    ("import-zstd", imports::zstd),
    ("import-keys", |_| dimensions::import_keys()),
    ("import-duplicates", |_| imports::duplicates()),
    ("backup-refusals", |_| refusals::of_restores(Path::Backup)),
    ("point-in-time-refusals", |_| refusals::of_restores(Path::PointInTime)),
    ("system-backup-refusals", |_| refusals::of_system_backup()),
    ("import-refusals", |_| refusals::of_import()),
];

/// The name of every story.
pub fn names() -> impl Iterator<Item = String> {
    STORIES.iter().map(|(name, _)| name.clone())
}

/// The fields of a story's case, without those that describe it. `None` if there is no such story.
pub fn case_members(name: &str, ion_line: IonLine) -> Option<Map<String, Value>> {
    let (_, plot) = STORIES.iter().find(|(known, _)| known == name)?;
    Some(plot(ion_line).into_case_members())
}
