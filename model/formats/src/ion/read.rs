//! Parses Ion text into attribute values, which are then validated like those of a request.
//!
//! Input may be damaged. ion-rs panics on some invalid text and overflows the stack on deep nesting, so it is not used.

use std::sync::Arc;

use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::value::{Item, NESTING_LEVELS_MAX};
use lookback_protocol::wire::{WireItem, WireValue, item_from_wire};

use super::lexer::Lexer;
use super::{BINARY_SET, NUMBER_SET, STRING_SET};
use crate::json::{unknown_record_shape, write_timestamp_us};

/// The nesting limit: that of an item plus the record's wrappers.
const LEVELS_MAX: usize = NESTING_LEVELS_MAX + 3;

/// Parses one line of an export's data file.
pub(crate) fn read_record(line: &[u8]) -> Result<ExportRecord, String> {
    let mut line = struct_members(read(line, Purpose::Export)?.ok_or("the line has no value")?)?;
    let has_one_member = line.len() == 1;
    if let Some(record) = line.remove("Record").filter(|_| has_one_member) {
        let mut record = struct_members(record)?;
        let mut member = |name: &str| record.remove(name).map(validated_item).transpose();
        let (Some(metadata), Some(keys)) = (member("Metadata")?, member("Keys")?) else {
            return Err(unknown_record_shape().to_owned());
        };
        return Ok(ExportRecord::Change(Change {
            write_timestamp_us: write_timestamp_us(&metadata)?,
            keys,
            old_image: member("OldImage")?.map(Arc::new),
            new_image: member("NewImage")?.map(Arc::new),
        }));
    }
    let wire_item = line.remove("Item").filter(|_| has_one_member);
    let wire_item = wire_item.ok_or(
        "expected one field alone, Item or Record: in Ion, a change is wrapped as {Record:{Metadata:…,Keys:…}}",
    )?;
    Ok(ExportRecord::Item(Arc::new(validated_item(wire_item)?)))
}

/// Reads the items of an import, which are not validated yet (IMPORT-031). They may be enclosed in a list, as in the
/// example in AWS's documentation.
pub(crate) fn read_items(text: &[u8]) -> Result<Vec<WireItem>, String> {
    let values = match read(text, Purpose::Import)? {
        Some(WireValue::L(values)) => values,
        value => value.into_iter().collect(),
    };
    let item = |value| struct_members(struct_members(value)?.remove("Item").ok_or("it has no field Item")?);
    values.into_iter().map(item).collect()
}

fn struct_members(value: WireValue) -> Result<WireItem, String> {
    match value {
        WireValue::M(members) => Ok(members),
        other => Err(format!("a struct is expected, not a {}", ion_type_name(&other))),
    }
}

fn validated_item(value: WireValue) -> Result<Item, String> {
    item_from_wire(struct_members(value)?).map_err(|error| error.to_string())
}

/// What is read. An import rejects integers, because DynamoDB's numbers are Ion decimals, and annotations other than
/// those of sets (IMPORT-031).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Export,
    Import,
}

/// Parses a single value. Returns `None` if there is only whitespace, comments and version markers.
fn read(line: &[u8], purpose: Purpose) -> Result<Option<WireValue>, String> {
    let mut lexer = Lexer::new(line)?;
    lexer.skip_whitespace();
    while lexer.eat("$ion_1_0") {}
    if lexer.peek().is_none() {
        return Ok(None);
    }
    let mut reader = Reader { lexer, purpose };
    let value = reader.value(1)?;
    match reader.lexer.peek() {
        None => Ok(Some(value)),
        Some(_) => Err(reader.lexer.error("unexpected text after the value")),
    }
}

struct Reader<'l> {
    lexer: Lexer<'l>,
    purpose: Purpose,
}

impl Reader<'_> {
    /// Reads a value and any trailing whitespace. `level` is its nesting depth, starting at 1.
    fn value(&mut self, level: usize) -> Result<WireValue, String> {
        if level > LEVELS_MAX {
            return Err("Nesting Levels have exceeded supported limits".to_owned());
        }
        let mut annotation = None;
        let value = loop {
            let is_string = self.lexer.is_at("\"") || self.lexer.is_at("'''");
            let word = self.lexer.identifier();
            if word.is_empty() {
                let Some(text) = self.lexer.quoted()? else {
                    break self.container_or_number(level)?;
                };
                self.lexer.skip_whitespace();
                if is_string {
                    break WireValue::S(text);
                }
                self.expect_annotation()?;
                annotation.get_or_insert(text);
                continue;
            }
            break match word {
                "null" if !self.lexer.is_at(".") || self.lexer.eat(".null") => WireValue::Null(true),
                "true" => WireValue::Bool(true),
                "false" => WireValue::Bool(false),
                _ => {
                    self.lexer.skip_whitespace();
                    self.expect_annotation()?;
                    annotation.get_or_insert(word.to_owned());
                    continue;
                }
            };
        };
        self.lexer.skip_whitespace();
        match (annotation, value) {
            (Some(annotation), WireValue::L(values)) => list_to_set(&annotation, values),
            (Some(annotation), value) if self.purpose == Purpose::Import => {
                Err(format!("a {} cannot have the annotation {annotation}", ion_type_name(&value)))
            }
            (_, value) => Ok(value),
        }
    }

    /// Consumes the `::` after a symbol. Symbols are valid only as annotations.
    fn expect_annotation(&mut self) -> Result<(), String> {
        let found = self.lexer.eat("::");
        let error = || self.lexer.error("a symbol is not an attribute value");
        found.then_some(()).ok_or_else(error)
    }

    /// Reads a blob, a struct, a list or a number.
    fn container_or_number(&mut self, level: usize) -> Result<WireValue, String> {
        if self.lexer.is_at("{{") {
            return Ok(WireValue::B(self.lexer.blob()?));
        }
        if self.lexer.eat("{") {
            return self.structure(level + 1);
        }
        if self.lexer.eat("[") {
            let mut values = Vec::new();
            while !self.lexer.is_at("]") {
                values.push(self.value(level + 1)?);
                self.expect_separator("]")?;
            }
            self.lexer.eat("]");
            return Ok(WireValue::L(values));
        }
        if !matches!(self.lexer.peek(), Some('-' | '0'..='9')) {
            return Err(self.lexer.error("expected an attribute value"));
        }
        let number = self.lexer.numeral()?;
        if number.is_integer && self.purpose == Purpose::Import {
            return Err("a number needs a decimal point, as in 1.".to_owned());
        }
        Ok(WireValue::N(number.text))
    }

    /// Reads the rest of a struct after its opening brace.
    fn structure(&mut self, level: usize) -> Result<WireValue, String> {
        let mut members = WireItem::new();
        while !self.lexer.is_at("}") {
            let name = self.lexer.name()?;
            self.lexer.skip_whitespace();
            if !self.lexer.eat(":") {
                return Err(self.lexer.error("a colon is missing"));
            }
            let value = self.value(level);
            let value = value.map_err(|reason| format!("{name}: {reason}"))?;
            if members.contains_key(&name) {
                return Err(format!("{name}: duplicate field"));
            }
            members.insert(name, value);
            self.expect_separator("}")?;
        }
        self.lexer.eat("}");
        Ok(WireValue::M(members))
    }

    /// Consumes a comma, unless the closing bracket `end` follows.
    fn expect_separator(&mut self, end: &str) -> Result<(), String> {
        if self.lexer.eat(",") || self.lexer.is_at(end) {
            return Ok(());
        }
        Err(self.lexer.error(format_args!("a comma or {end} is missing")))
    }
}

/// Converts an annotated list to a set.
fn list_to_set(annotation: &str, values: Vec<WireValue>) -> Result<WireValue, String> {
    let error = |value: &WireValue| format!("a set cannot hold this {}", ion_type_name(value));
    let text = |value| match value {
        WireValue::S(text) => Ok(text),
        other => Err(error(&other)),
    };
    let number = |value| match value {
        WireValue::N(text) => Ok(text),
        other => Err(error(&other)),
    };
    let bytes = |value| match value {
        WireValue::B(bytes) => Ok(bytes),
        other => Err(error(&other)),
    };
    let values = values.into_iter();
    Ok(match annotation {
        STRING_SET => WireValue::Ss(values.map(text).collect::<Result<_, _>>()?),
        NUMBER_SET => WireValue::Ns(values.map(number).collect::<Result<_, _>>()?),
        BINARY_SET => WireValue::Bs(values.map(bytes).collect::<Result<_, _>>()?),
        other => return Err(format!("unknown set annotation {other}")),
    })
}

fn ion_type_name(value: &WireValue) -> &'static str {
    match value {
        WireValue::S(_) => "string",
        WireValue::N(_) => "decimal",
        WireValue::B(_) => "blob",
        WireValue::M(_) => "struct",
        WireValue::Bool(_) => "bool",
        // The Ion parser never produces a value with no type (`Empty`) or more than one (`Several`).
        WireValue::Null(_) | WireValue::Empty | WireValue::Several => "null",
        WireValue::L(_) | WireValue::Ss(_) | WireValue::Ns(_) | WireValue::Bs(_) => "list",
    }
}
