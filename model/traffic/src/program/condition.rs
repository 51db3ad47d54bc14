//! Conditions, filters, key conditions and projections.

use serde_json::{Value, json};

use super::generator::Generator;
use super::placeholders::Placeholders;
use super::tables::{TablePlan, set};
use super::value::Type;
use crate::rng::SeededRng;

/// The fields of a read with a well-formed filter, such a projection, or both.
pub fn read_expressions(rng: &mut SeededRng, has_filter: bool, has_projection: bool) -> Value {
    let mut generator = Generator { rng, malformed_per_mille: 0, legacy_per_mille: 0 };
    let (mut body, mut placeholders) = (json!({}), Placeholders::default());
    if has_filter {
        set(&mut body, "FilterExpression", generator.condition(&mut placeholders, 1));
    }
    if has_projection {
        set(&mut body, "ProjectionExpression", generator.projection(&mut placeholders));
    }
    placeholders.finish(&mut generator, &mut body);
    body
}

impl Generator<'_> {
    /// A condition or filter expression with at most `depth` levels of AND, OR, NOT and parentheses.
    pub fn condition(&mut self, placeholders: &mut Placeholders, depth: u32) -> String {
        if self.should_malform() {
            return self.malformed_condition(placeholders);
        }
        match self.between(0, 11) {
            0..=1 if depth > 0 => {
                let operator = self.pick("AND", &["OR"]);
                let (left, right) = (self.condition(placeholders, depth - 1), self.condition(placeholders, depth - 1));
                format!("{left} {operator} {right}")
            }
            2 if depth > 0 => format!("NOT {}", self.condition(placeholders, depth - 1)),
            3 if depth > 0 => format!("({})", self.condition(placeholders, depth - 1)),
            4 => {
                let (path, kind) = self.path(placeholders);
                let (low, high) = self.between_bounds(kind);
                format!("{path} BETWEEN {} AND {}", placeholders.value(low), placeholders.value(high))
            }
            5 => {
                let (path, kind) = self.path(placeholders);
                let count = self.between(1, 3);
                let values: Vec<String> = (0..count).map(|_| placeholders.value(self.value(kind))).collect();
                format!("{path} IN ({})", values.join(", "))
            }
            6 => {
                let function = self.pick("attribute_exists", &["attribute_not_exists"]);
                let path = if self.chance_per_mille(300) { "pk".to_owned() } else { self.path(placeholders).0 };
                format!("{function}({path})")
            }
            7 => {
                let (path, kind) = self.path(placeholders);
                let kind = if self.chance_per_mille(500) { kind } else { self.any_type() };
                let name = if self.should_malform() { "Q" } else { kind.name() };
                format!("attribute_type({path}, {})", placeholders.value(json!({ "S": name })))
            }
            8 => {
                let (path, kind) = self.path(placeholders);
                let kind = if kind == Type::B { kind } else { Type::S };
                format!("begins_with({path}, {})", placeholders.value(self.value(kind)))
            }
            9 => {
                let (path, kind) = self.path(placeholders);
                let kind = kind.set_element_type().unwrap_or(if self.chance_per_mille(800) { Type::S } else { kind });
                format!("contains({path}, {})", placeholders.value(self.value(kind)))
            }
            10 => {
                let (path, _) = self.path(placeholders);
                let comparator = self.comparator();
                format!("size({path}) {comparator} {}", placeholders.value(json!({ "N": self.pick("0", &["1", "2"]) })))
            }
            _ => {
                let (path, kind) = self.path(placeholders);
                let comparator = self.comparator();
                let operand = if self.chance_per_mille(150) {
                    self.path(placeholders).0
                } else {
                    placeholders.value(self.value(kind))
                };
                if self.chance_per_mille(100) {
                    format!("{operand} {comparator} {path}")
                } else {
                    format!("{path} {comparator} {operand}")
                }
            }
        }
    }

    /// The bounds of a BETWEEN, in ascending order unless malformed.
    fn between_bounds(&mut self, kind: Type) -> (Value, Value) {
        match kind {
            Type::N if !self.should_malform() => (json!({ "N": "-1" }), json!({ "N": self.pick("2", &["-1", "100"]) })),
            Type::B if !self.should_malform() => (json!({ "B": "AA==" }), json!({ "B": "YQ==" })),
            _ if !self.should_malform() => (json!({ "S": "a" }), json!({ "S": self.pick("b", &["a", "é"]) })),
            _ => (self.value(kind), self.value(kind)),
        }
    }

    fn comparator(&mut self) -> &'static str {
        self.pick("=", &["=", "<>", "<", "<=", ">", ">="])
    }

    /// A condition that is invalid, or close to a limit on its size.
    fn malformed_condition(&mut self, placeholders: &mut Placeholders) -> String {
        let mut value = |generator: &mut Self| placeholders.value(generator.value(Type::N));
        match self.between(0, 18) {
            0 => String::new(),
            1 => format!("n == {}", value(self)),
            2 => format!("n = {} AND", value(self)),
            3 => format!("(n = {}", value(self)),
            4 => format!("n = {})", value(self)),
            5 => "n = :none".to_owned(),
            6 => format!("{} = {}", value(self), value(self)),
            7 => format!("exists({})", value(self)),
            8 => "attribute_exists(n, s)".to_owned(),
            9 => format!("attribute_exists({})", value(self)),
            10 => "attribute_type(n, s)".to_owned(),
            11 => format!("begins_with(n, {})", value(self)),
            12 => "size(n)".to_owned(),
            13 => {
                format!("n IN ({})", (0..self.pick(99, &[100, 101])).map(|_| value(self)).collect::<Vec<_>>().join(","))
            }
            14 => "n = n".to_owned(),
            15 => format!("((n = {}))", value(self)),
            16 => {
                let nesting_depth = self.pick(20, &[100, 300]);
                format!("{}n = {}{}", "(NOT ".repeat(nesting_depth), value(self), ")".repeat(nesting_depth))
            }
            17 => {
                let term_count = self.pick(100_usize, &[150, 301]);
                let operand = value(self);
                vec![format!("n = {operand}"); term_count].join(" OR ")
            }
            _ => format!("n BETWEEN {} OR {}", value(self), value(self)),
        }
    }

    /// A key condition: equality on the partition key, and optionally a condition on the sort key. `hash` and `range`
    /// are the name and type of those keys.
    pub fn key_condition(
        &mut self,
        placeholders: &mut Placeholders,
        hash: (&str, Type),
        range: Option<(&str, Type)>,
    ) -> String {
        let hash_name = self.name(hash.0, placeholders);
        let value = self.key_value(hash.1, 3);
        let comparator = if self.should_malform() { self.comparator() } else { "=" };
        let mut text = format!("{hash_name} {comparator} {}", placeholders.value(value));
        if let Some((name, kind)) = range.filter(|_| self.chance_per_mille(600)) {
            let name = self.name(name, placeholders);
            let value = placeholders.value(self.key_value(kind, 7));
            let term = match self.between(0, 8) {
                0 => {
                    let (low, high) = self.between_bounds(kind);
                    format!("{name} BETWEEN {} AND {}", placeholders.value(low), placeholders.value(high))
                }
                1 if kind != Type::N || self.should_malform() => {
                    format!("begins_with({name}, {value})")
                }
                _ => format!("{name} {} {value}", self.pick("=", &["<", "<=", ">", ">="])),
            };
            // BETWEEN draws its own values, and an unused placeholder is invalid.
            if !term.contains(&value) {
                placeholders.remove_value(&value);
            }
            text = if self.chance_per_mille(100) { format!("{term} AND {text}") } else { format!("{text} AND {term}") };
        }
        if self.should_malform() {
            let invalid_suffix = self.pick(
                " AND n = :none",
                &[
                    " OR sk = :v0",
                    " AND",
                    " AND pk = :v0",
                    " AND contains(sk, :v0)",
                    " AND sk <> :v0",
                    " AND (n = :v0)",
                ],
            );
            text.push_str(invalid_suffix);
        } else if self.chance_per_mille(50) {
            text = format!("({text})");
        }
        text
    }

    /// A projection expression. Its paths do not overlap, unless it is deliberately malformed.
    pub fn projection(&mut self, placeholders: &mut Placeholders) -> String {
        if self.should_malform() {
            let text = self
                .pick("", &[",", "n,", "n, n", "m, m.k", "l[0], l", "n s", ":v0", "#none", "n.k, n[0]", "size", "(n)"]);
            return text.to_owned();
        }
        let mut top_level_names: Vec<&str> = Vec::new();
        let mut paths = Vec::new();
        for _ in 0..self.between(1, 4) {
            let (name, kind) = if self.chance_per_mille(200) { ("pk", Type::S) } else { self.attribute() };
            if top_level_names.contains(&name) {
                continue;
            }
            top_level_names.push(name);
            let top = self.name(name, placeholders);
            paths.push(match kind {
                Type::L if self.chance_per_mille(600) => format!("{top}[{}]", self.between(0, 2)),
                Type::M if self.chance_per_mille(600) => {
                    format!("{top}.{}", self.pick("k", &["n", "s"]))
                }
                _ => top,
            });
        }
        paths.join(self.pick(", ", &[","]))
    }

    /// The name of one of the table's key attributes.
    pub fn key_name(&mut self, table: &TablePlan) -> &'static str {
        if table.range.is_some() && self.chance_per_mille(500) { "sk" } else { "pk" }
    }
}
