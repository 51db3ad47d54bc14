//! The imports that all mutants share.

pub use serde_json::{Value, json};

pub use crate::json::Json;
pub use crate::model::{
    ANY_ERROR, Call, DAY_S, EXPORT, ITEM_WRITES, Model, RESTORE_FROM_BACKUP, RESTORE_TO_TIME, Reply, split_list,
};
pub use crate::mutant::{Mutant, mutant};
