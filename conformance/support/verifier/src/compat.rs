//! Released names that have been replaced.

use std::collections::BTreeSet;

use lookback_command::CommandError;
use lookback_formats::laws::KeyNames;

use crate::compare::KeyDifference;
use crate::lookup::{Difference, describe_differences};
use crate::manifests::Export;
use crate::objects::Objects;
use crate::spill::RecordPosition;

pub use crate::compare::{ImagePosition as Stands, Relation as Law};
pub use crate::pool::FileProcessor as Work;
pub use crate::spill::{PartitionContent as Taken, SpillError as NoRoom};

/// The former name of `KeyDifference`.
#[deprecated(note = "use `KeyDifference`")]
pub type Found = KeyDifference;

/// The former name of `LineBatch`.
#[deprecated(note = "use `LineBatch`")]
pub type Piece = crate::inflate::LineBatch;

/// The former name of `FileTotals`.
#[deprecated(note = "use `FileTotals`")]
pub type Ending = crate::inflate::FileTotals;

/// The former name of `RecordDigests`.
#[deprecated(note = "use `RecordDigests`")]
pub type Kept = crate::spill::RecordDigests;

/// The former name of `RecordPosition`.
#[deprecated(note = "use `RecordPosition`")]
pub type Spot = RecordPosition;

/// The former name of `ExportLocation`.
#[deprecated(note = "use `ExportLocation`")]
pub type Place = crate::place::ExportLocation;

/// The former name of `ListedFile`.
#[deprecated(note = "use `ListedFile`")]
pub type Listed = crate::objects::ListedFile;

/// The former name of `describe_differences`.
#[deprecated(note = "use `describe_differences`")]
pub fn tell(
    exports: &[Export],
    key: Option<&KeyNames>,
    differences: &BTreeSet<KeyDifference>,
) -> Result<Vec<Difference>, CommandError> {
    describe_differences(exports, key, differences)
}

impl Objects {
    /// The former name of `read_manifest`.
    #[deprecated(note = "use `read_manifest`")]
    pub fn small(&self, path: &str) -> Result<Option<bytes::Bytes>, CommandError> {
        self.read_manifest(path)
    }
}
