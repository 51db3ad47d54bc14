//! The structures of the API model as types, written by `build.rs`.

// The generated code matches on the member index, which triggers lints for structures with one member or none.
#![allow(unused_variables)]
#![allow(clippy::single_match, clippy::match_single_binding)]

use std::collections::BTreeMap;

use serde::de::MapAccess;
use serde::{Deserialize, Deserializer, Serialize};

use super::structure::{self, Structure};
use super::{AnswerItem, Timestamp, WireItem, WireValue};

include!(concat!(env!("OUT_DIR"), "/types.rs"));

impl TransactWriteItem {
    /// The table of its action; `None` if it has no action.
    pub fn table_name(&self) -> Option<&str> {
        let put = self.put.as_ref().map(|it| &*it.table_name);
        let update = self.update.as_ref().map(|it| &*it.table_name);
        let delete = self.delete.as_ref().map(|it| &*it.table_name);
        let check = self.condition_check.as_ref().map(|it| &*it.table_name);
        put.or(update).or(delete).or(check)
    }
}
