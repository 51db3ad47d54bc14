//! Names and values of expressions, with and without placeholders.

use serde_json::{Map, Value};

use super::generator::Generator;
use super::tables::set;
use super::value::Type;

/// Attribute names that are reserved words.
const RESERVED: [&str; 2] = ["name", "size"];

/// The ExpressionAttributeNames and ExpressionAttributeValues of one request.
#[derive(Default)]
pub(super) struct Placeholders {
    names: Map<String, Value>,
    values: Map<String, Value>,
    /// The number of value placeholders so far, including removed ones.
    value_count: u32,
}

impl Placeholders {
    /// The placeholder for a name. A repeated name reuses its placeholder.
    pub fn name(&mut self, name: &str) -> String {
        let known = self.names.iter().find(|(_, known)| *known == name);
        if let Some((placeholder, _)) = known {
            return placeholder.clone();
        }
        let placeholder = format!("#n{}", self.names.len());
        self.names.insert(placeholder.clone(), name.into());
        placeholder
    }

    /// A placeholder for a value.
    pub fn value(&mut self, value: Value) -> String {
        let placeholder = format!(":v{}", self.value_count);
        self.value_count += 1;
        self.values.insert(placeholder.clone(), value);
        placeholder
    }

    /// Removes a value placeholder.
    pub fn remove_value(&mut self, placeholder: &str) {
        self.values.remove(placeholder);
    }

    /// Adds the placeholders to a request body. A deliberately malformed request gets unused, invalid or missing ones.
    pub fn finish(mut self, generator: &mut Generator<'_>, body: &mut Value) {
        if generator.should_malform() {
            match generator.between(0, 5) {
                0 => drop(self.names.insert("#unused".to_owned(), "x".into())),
                1 => drop(self.values.insert(":unused".to_owned(), generator.value(Type::N))),
                2 => drop(self.values.insert("bad".to_owned(), generator.value(Type::N))),
                3 => drop(self.names.insert("bad".to_owned(), "x".into())),
                4 => self.names.clear(),
                _ => self.values.clear(),
            }
        }
        let malformed = generator.should_malform();
        if !self.names.is_empty() || malformed {
            set(body, "ExpressionAttributeNames", self.names);
        }
        let malformed = generator.should_malform();
        if !self.values.is_empty() || malformed {
            set(body, "ExpressionAttributeValues", self.values);
        }
    }
}

impl Generator<'_> {
    /// A random document path and the usual type of its value.
    pub fn path(&mut self, placeholders: &mut Placeholders) -> (String, Type) {
        if self.should_malform() {
            return (self.malformed_path(), Type::S);
        }
        let (name, kind) = self.attribute();
        let first = self.name(name, placeholders);
        match kind {
            Type::L if self.chance_per_mille(700) => (format!("{first}[{}]", self.between(0, 3)), Type::N),
            Type::M if self.chance_per_mille(700) => {
                let (member, kind) =
                    self.pick(("k", Type::S), &[("n", Type::N), ("s", Type::S), ("l", Type::L), ("name", Type::S)]);
                let member = self.name(member, placeholders);
                if kind == Type::L && self.chance_per_mille(500) {
                    (format!("{first}.{member}[0]"), Type::N)
                } else {
                    (format!("{first}.{member}"), kind)
                }
            }
            _ => (first, kind),
        }
    }

    /// An attribute name for an expression: literal, or as a placeholder.
    pub fn name(&mut self, name: &str, placeholders: &mut Placeholders) -> String {
        let is_literal_allowed = name.bytes().all(|byte| byte.is_ascii_alphanumeric()) && !RESERVED.contains(&name);
        let is_literal_allowed = if self.should_malform() { !is_literal_allowed } else { is_literal_allowed };
        if is_literal_allowed && self.chance_per_mille(600) { name.to_owned() } else { placeholders.name(name) }
    }

    fn malformed_path(&mut self) -> String {
        let path = self.pick(
            "pk",
            &[
                "sk",
                "#none",
                "l[]",
                "l[-1]",
                "l[x]",
                "l[99999999999]",
                "m..k",
                ".m",
                "m.",
                "[0]",
                "1a",
                "_x",
                "a b",
                "status",
                "l[0][1][2]",
                "m.k.s.n",
                "n.x",
                "l.x",
                "",
                "@",
            ],
        );
        path.to_owned()
    }
}
