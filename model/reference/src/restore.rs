//! Derives the settings of a restored table from its source and the request's overrides (clauses RESTORE-017..027
//! and `RESTORED-SETTINGS-*` in `corpus/clauses`).

mod capacity;
mod indexes;
mod settings;

pub(crate) use settings::{Overrides, restored_definition};
