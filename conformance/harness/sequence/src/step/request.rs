//! Reads and changes the tables and items that a step sends, for the shrinker and the test writer. JSON pointers are
//! relative to the request body, or to the lines of an uploaded S3 object.

use lookback_case_format::case::Raw;
use lookback_case_format::case::step::OtherCaller;
use lookback_client::Operation::{CreateTable, DeleteItem, ImportTable, PutItem, UpdateItem};
use lookback_client::body;
use serde_json::Value;

use super::{Action, Step};
use crate::json::{Json, only_field};

/// One write, PartiQL statement or key of a request, or one line of an uploaded S3 object.
pub struct RequestEntry<'s> {
    /// The JSON pointer to the entry, such as `/TransactItems/2`. Empty if the entry is the whole request.
    pub pointer: String,
    pub value: &'s Value,
}

impl Step {
    /// The body of its request. Null for a step that has no request, such as a wait.
    pub fn input(&self) -> &Value {
        match self.request() {
            Some((_operation, input)) => input,
            None => &Value::Null,
        }
    }

    /// The part of its request body at a JSON pointer. The empty pointer gives the whole body.
    pub fn input_mut(&mut self, pointer: &str) -> Option<&mut Value> {
        match &mut self.action {
            Action::Call(it) => it.input.pointer_mut(pointer),
            Action::Pages(it) => it.input.pointer_mut(pointer),
            _ => None,
        }
    }

    /// Removes the part of its request body at the JSON pointer `place`, and returns that part.
    pub fn unset(&mut self, place: &str) -> Option<Value> {
        self.input_mut("")?.unset(place)
    }

    /// The lines that it uploads to S3, or else the body of its request as the only element.
    pub fn sent(&self) -> &[Value] {
        if let Action::Put(upload) = &self.action {
            return upload.lines.as_deref().unwrap_or_default();
        }
        match self.request() {
            Some((_operation, input)) => std::slice::from_ref(input),
            None => &[],
        }
    }

    /// Replaces the lines that it uploads to S3. Does nothing to another kind of step.
    pub fn set_lines(&mut self, lines: Vec<Value>) {
        if let Action::Put(put) = &mut self.action {
            put.lines = Some(lines);
        }
    }

    /// The parts of the HTTP request that the step spells out itself, for example to send a malformed body. `None` for
    /// an ordinary call.
    pub fn raw(&self) -> Option<&Raw> {
        self.call()?.raw.as_ref()
    }

    /// The other account or region that sends the call. `None` for the usual one.
    pub fn caller(&self) -> Option<OtherCaller> {
        self.call()?.caller
    }

    /// The body that is really sent: the text of [`Step::raw`] if it has one, and otherwise its input.
    pub fn wire_body(&self) -> Value {
        let text = self.raw().and_then(|it| it.body.as_deref());
        text.map_or_else(|| self.input().clone(), Value::from)
    }

    /// The JSON pointer to the table's definition in a CreateTable or an ImportTable.
    pub fn definition_pointer(&self) -> Option<&'static str> {
        match self.operation()? {
            CreateTable => Some(""),
            ImportTable => Some("/TableCreationParameters"),
            _ => None,
        }
    }

    /// The fields of CreateTable with which it creates or imports a table.
    pub fn definition(&self) -> Option<&Value> {
        Some(self.input().at(self.definition_pointer()?))
    }

    pub fn definition_mut(&mut self) -> Option<&mut Value> {
        self.input_mut(self.definition_pointer()?)
    }

    /// The table that it creates, restores or imports. `None` if the step expects an error, because no table is made
    /// then.
    pub fn created_table(&self) -> Option<&str> {
        if self.wants_error() {
            return None;
        }
        self.input().text(body::created_table_pointer(self.operation()?)?)
    }

    /// The table that it restores or imports.
    pub fn created_copy(&self) -> Option<&str> {
        self.created_table().filter(|_| !self.calls(CreateTable))
    }

    /// The writes, statements, keys or lines that it sends, which the shrinker can remove one by one. A batch or a
    /// transaction has an entry for each element of its lists. A single write or statement is its own only entry.
    pub fn entries(&self) -> Vec<RequestEntry<'_>> {
        if self.is_upload() {
            return entries_of_list("", self.sent());
        }
        if self.is_single_statement() || self.calls_any(&[PutItem, UpdateItem, DeleteItem]) {
            return vec![RequestEntry { pointer: String::new(), value: self.input() }];
        }
        let lists = body::entry_lists(self.input()).into_iter();
        lists.flat_map(|list| entries_of_list(&list.pointer, list.entries)).collect()
    }

    /// The `Item` or the `Key` of its request, as in a PutItem or a GetItem.
    pub fn item(&self) -> Option<&Value> {
        item_of(self.input())
    }

    /// The item or the key of each of its entries.
    pub fn entry_items(&self) -> impl Iterator<Item = Value> {
        let entries = self.entries().into_iter();
        entries.filter_map(|entry| item_of(entry.value).cloned())
    }
}

fn entries_of_list<'s>(list_pointer: &str, list: &'s [Value]) -> Vec<RequestEntry<'s>> {
    let entries = list
        .iter()
        .enumerate()
        .map(|(index, value)| RequestEntry { pointer: format!("{list_pointer}/{index}"), value });
    entries.collect()
}

/// The names of the key attributes in the definition of a table or an index.
pub fn key_names(definition: &Value) -> Vec<&str> {
    let keys = definition.list("KeySchema").iter();
    keys.filter_map(|key| key.text("AttributeName")).collect()
}

/// The item or the key of an [entry](Step::entries), which a field such as `PutRequest` may wrap.
pub fn item_of(entry: &Value) -> Option<&Value> {
    body::item_or_key(entry).or_else(|| {
        let (_, wrapped) = only_field(entry)?;
        body::item_or_key(wrapped)
    })
}
