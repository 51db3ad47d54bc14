//! The mutants that the handwritten cases and the fixed scenarios have to catch, with one file for each group of
//! clauses.

pub mod backups;
pub mod content;
mod dropped_settings;
mod errors;
pub mod export_files;
mod exports;
pub mod item_reads;
pub mod item_values;
pub mod item_writes;
mod jobs;
pub mod legacy;
pub(crate) mod lifecycle;
pub mod list_backups;
pub mod recovery;
mod recovery_content;
mod recovery_window;
pub mod restore;
mod restore_overrides;
pub mod restored_settings;
pub mod scenarios;
mod settings;
mod survival;
pub(crate) mod system_backups;
mod tables;
pub mod transactions;
mod validation;
mod validation_values;
mod wire;

use crate::Mutant;

pub fn mutants() -> Vec<Mutant> {
    [
        wire::mutants(),
        validation::mutants(),
        validation_values::mutants(),
        errors::mutants(),
        tables::mutants(),
        settings::mutants(),
        backups::mutants(),
        lifecycle::mutants(),
        content::mutants(),
        list_backups::mutants(),
        survival::mutants(),
        restore::mutants(),
        restore_overrides::mutants(),
        restored_settings::mutants(),
        dropped_settings::mutants(),
        recovery::mutants(),
        recovery_window::mutants(),
        recovery_content::mutants(),
        system_backups::mutants(),
        item_values::mutants(),
        item_writes::mutants(),
        item_reads::mutants(),
        legacy::mutants(),
        transactions::mutants(),
        exports::mutants(),
        export_files::mutants(),
        jobs::mutants(),
        scenarios::mutants(),
    ]
    .concat()
}
