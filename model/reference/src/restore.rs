//! Derives the settings of a restored table from its source and the request's overrides (RESTORE-017..027,
//! RESTORED-SETTINGS).

mod indexes;
mod settings;

pub(crate) use settings::{Overrides, restored_definition};
