//! The tables and items that a step sends. Pointers are relative to its input, or to its lines.

use lookback_cases::case::Raw;
use lookback_cases::case::step::OtherCaller;
use serde_json::Value;

use super::{Action, Step};
use crate::json::{Json, child, only_field};

impl Step {
    /// The body of its request, or null.
    pub fn input(&self) -> &Value {
        self.request().map_or(&Value::Null, |it| it.1)
    }

    pub fn input_mut(&mut self, pointer: &str) -> Option<&mut Value> {
        match &mut self.action {
            Action::Call(it) => it.input.pointer_mut(pointer),
            Action::Pages(it) => it.input.pointer_mut(pointer),
            _ => None,
        }
    }

    /// Removes a part of its request.
    pub fn unset(&mut self, place: &str) -> Option<Value> {
        self.input_mut("")?.unset(place)
    }

    /// The lines of its object, or else the body of its request.
    pub fn sent(&self) -> &[Value] {
        match &self.action {
            Action::Put(it) => it.lines.as_deref().unwrap_or_default(),
            _ => self.request().map_or(&[], |it| std::slice::from_ref(it.1)),
        }
    }

    /// Does nothing unless it puts an object.
    pub fn set_lines(&mut self, lines: Vec<Value>) {
        if let Action::Put(put) = &mut self.action {
            put.lines = Some(lines);
        }
    }

    pub fn raw(&self) -> Option<&Raw> {
        self.call()?.raw.as_ref()
    }

    pub fn caller(&self) -> Option<OtherCaller> {
        self.call()?.caller
    }

    /// What it sends: a text or JSON.
    pub fn wire_body(&self) -> Value {
        let text = self.raw().and_then(|it| it.body.as_deref());
        text.map_or_else(|| self.input().clone(), Value::from)
    }

    /// Where it has the fields of CreateTable.
    pub fn definition_pointer(&self) -> Option<&'static str> {
        match self.operation()? {
            "CreateTable" => Some(""),
            "ImportTable" => Some("/TableCreationParameters"),
            _ => None,
        }
    }

    pub fn definition(&self) -> Option<&Value> {
        Some(self.input().at(self.definition_pointer()?))
    }

    pub fn definition_mut(&mut self) -> Option<&mut Value> {
        self.input_mut(self.definition_pointer()?)
    }

    pub fn created_table(&self) -> Option<&str> {
        let name = self.definition().map(|it| it.at("TableName"));
        let name = name.unwrap_or(self.input().at("TargetTableName"));
        name.as_str().filter(|_| !self.wants_error())
    }

    /// The table that it restores or imports.
    pub fn created_copy(&self) -> Option<&str> {
        self.created_table().filter(|_| !self.calls("CreateTable"))
    }

    /// Its writes, keys or lines, each with its pointer. A single write has the empty one.
    pub fn actions(&self) -> Vec<(String, &Value)> {
        if self.calls_any(&["PutItem", "UpdateItem", "DeleteItem", "ExecuteStatement"]) {
            return vec![(String::new(), self.input())];
        }
        let mut lists =
            Vec::from(["/TransactItems", "/Statements", "/TransactStatements"].map(str::to_owned));
        for (table, _) in self.input().fields("RequestItems") {
            let pointer = child("/RequestItems", table);
            lists.extend([format!("{pointer}/Keys"), pointer]);
        }
        let lists = lists.iter().map(|it| (it.as_str(), self.input().list(it)));
        let lists = lists.chain(self.is_put().then(|| ("", self.sent())));
        let numbered =
            lists.flat_map(|(at, list)| (0..).map(move |it| format!("{at}/{it}")).zip(list));
        numbered.collect()
    }

    /// The item or the key of a request that has one.
    pub fn item(&self) -> Option<&Value> {
        item_of(self.input())
    }

    /// The item or the key of each of its actions.
    pub fn action_items(&self) -> impl Iterator<Item = Value> {
        let actions = self.actions().into_iter();
        actions.filter_map(|it| item_of(it.1).cloned())
    }
}

pub fn key_names(definition: &Value) -> Vec<&str> {
    let keys = definition.list("KeySchema").iter();
    keys.filter_map(|it| it.text("AttributeName")).collect()
}

/// The item or the key of one of a step's [actions](Step::actions).
pub fn item_of(action: &Value) -> Option<&Value> {
    let mut holders = [action]
        .into_iter()
        .chain(only_field(action).map(|it| it.1));
    holders.find_map(|it| it.get("Item").or(it.get("Key")))
}
