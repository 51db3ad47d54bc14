//! The lifetimes of tables. A name that is reused has several.

use std::collections::BTreeMap;

use lookback_protocol::item_op::ItemRules;
use lookback_protocol::key::{KeyAttribute, KeySchema, KeyType};
use lookback_protocol::wire::table::{AttributeDefinition, KeySchemaElement};

use crate::arn::Home;
use crate::register::UNBOUNDED_US;

/// The lifetime of one table: from its creation until another table of that name replaces it.
#[derive(Clone, Debug)]
pub struct TableSpan {
    pub name: String,
    /// When its creation began, in microseconds.
    pub from_us: i64,
    /// The end of the creation of the next table of this name; [`crate::register::UNBOUNDED_US`] for the last one.
    pub to_us: i64,
    /// Its key schema; `None` if its content is unknown because it was imported, or restored and not read.
    pub rules: Option<ItemRules>,
    /// The attributes that time to live was enabled with.
    pub ttl_attributes: Vec<String>,
}

impl TableSpan {
    /// Whether the table's lifetime overlaps the interval.
    pub fn overlaps(&self, from_us: i64, to_us: i64) -> bool {
        self.from_us <= to_us && from_us <= self.to_us
    }
}

/// The lifetimes of all tables, by name.
#[derive(Debug, Default)]
pub(super) struct Tables {
    pub home: Home,
    names: BTreeMap<String, u32>,
    lifetimes: Vec<Vec<TableSpan>>,
}

impl Tables {
    /// Interns a table name, whether or not the table exists.
    pub fn intern_name(&mut self, name: &str) -> u32 {
        let name = self.home.table(name);
        if let Some(id) = self.names.get(name) {
            return *id;
        }
        let id = u32::try_from(self.lifetimes.len()).unwrap_or(u32::MAX);
        self.names.insert(name.to_owned(), id);
        self.lifetimes.push(Vec::new());
        id
    }

    /// Records the creation of a table by a call that lasted from `from_us` to `to_us`.
    pub fn create(&mut self, name_id: u32, from_us: i64, to_us: i64, rules: Option<ItemRules>) {
        let name = self.names.iter().find(|(_, id)| **id == name_id);
        let Some((name, _)) = name else { return };
        let Some(lifetimes) = self.lifetimes.get_mut(name_id as usize) else {
            return;
        };
        if let Some(last) = lifetimes.last_mut() {
            last.to_us = to_us;
        }
        lifetimes.push(TableSpan {
            name: name.clone(),
            from_us,
            to_us: UNBOUNDED_US,
            rules,
            ttl_attributes: Vec::new(),
        });
    }

    /// How many tables of this name there have been.
    pub fn creation_count(&self, name_id: u32) -> usize {
        self.lifetimes.get(name_id as usize).map_or(0, Vec::len)
    }

    /// The key schemas of the tables of this name, newest first.
    pub fn key_rules_newest_first(&self, name_id: u32) -> impl Iterator<Item = &ItemRules> {
        let lifetimes = self.lifetimes.get(name_id as usize).into_iter().flatten();
        lifetimes.rev().filter_map(|lifetime| lifetime.rules.as_ref())
    }

    /// The key schema that all tables of this name share; `None` if they differ, or if one is not known.
    pub fn common_key_schema(&self, name_id: u32) -> Option<&KeySchema> {
        let lifetimes = self.lifetimes.get(name_id as usize)?.iter();
        let mut schemas = lifetimes.map(|lifetime| Some(&lifetime.rules.as_ref()?.key));
        let first = schemas.next()??;
        schemas.all(|other| other == Some(first)).then_some(first)
    }

    /// Records a time-to-live attribute of the newest table of this name.
    pub fn enable_ttl(&mut self, name_id: u32, attribute: &str) {
        let last = self.lifetimes.get_mut(name_id as usize).and_then(|it| it.last_mut());
        if let Some(last) = last
            && !last.ttl_attributes.iter().any(|it| it == attribute)
        {
            last.ttl_attributes.push(attribute.to_owned());
        }
    }

    /// The lifetimes of all tables, by name id.
    pub fn into_lifetimes(self) -> Vec<Vec<TableSpan>> {
        self.lifetimes
    }
}

/// The key schema from CreateTable's parameters. Indexes are ignored: the history already shows which writes were
/// rejected because of an index.
pub(super) fn parse_key_rules(
    key_schema: &[KeySchemaElement],
    definitions: &[AttributeDefinition],
) -> Option<ItemRules> {
    let attribute = |key_type: &str| {
        let element = key_schema.iter().find(|it| it.key_type == key_type)?;
        let definition = definitions.iter().find(|it| it.attribute_name == element.attribute_name)?;
        let kind = match definition.attribute_type.as_str() {
            "S" => KeyType::S,
            "N" => KeyType::N,
            "B" => KeyType::B,
            _ => return None,
        };
        Some(KeyAttribute { name: element.attribute_name.clone(), kind })
    };
    Some(ItemRules { key: KeySchema { hash: attribute("HASH")?, range: attribute("RANGE") }, indexes: Vec::new() })
}
