//! Released names that have been replaced.

/// The former name of [`ProgramValueTree`](crate::program::ProgramValueTree).
#[deprecated(note = "use `ProgramValueTree`")]
pub type Sapling = crate::program::ProgramValueTree;
