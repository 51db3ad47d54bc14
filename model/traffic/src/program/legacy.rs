//! The legacy parameters that expressions replaced.

use serde_json::{Map, Value, json};

use super::generator::Generator;
use super::value::Type;

impl Generator<'_> {
    /// A random ScanFilter or QueryFilter parameter: conditions by attribute name.
    pub fn legacy_filter(&mut self) -> Value {
        let mut conditions = Map::new();
        for _ in 0..self.between(1, 2) {
            let (name, kind) = self.attribute();
            conditions.insert(name.to_owned(), self.comparison(kind));
        }
        conditions.into()
    }

    fn comparison(&mut self, kind: Type) -> Value {
        let operator = self.pick(
            "EQ",
            &[
                "NE",
                "IN",
                "LE",
                "LT",
                "GE",
                "GT",
                "BETWEEN",
                "NOT_NULL",
                "NULL",
                "CONTAINS",
                "NOT_CONTAINS",
                "BEGINS_WITH",
            ],
        );
        let operator = if self.should_malform() { "LIKE" } else { operator };
        let count = match operator {
            _ if self.should_malform() => self.between(0, 3),
            "NOT_NULL" | "NULL" => 0,
            "BETWEEN" => 2,
            "IN" => self.between(1, 3),
            _ => 1,
        };
        let kind = match operator {
            "CONTAINS" | "NOT_CONTAINS" => kind.set_element_type().unwrap_or(Type::S),
            "BEGINS_WITH" => {
                if kind == Type::B {
                    kind
                } else {
                    Type::S
                }
            }
            _ => kind,
        };
        let values: Vec<Value> = (0..count).map(|_| self.value(kind)).collect();
        if count == 0 && self.chance_per_mille(700) {
            json!({ "ComparisonOperator": operator })
        } else {
            json!({ "ComparisonOperator": operator, "AttributeValueList": values })
        }
    }

    /// The preconditions of a write, as the parameter Expected.
    pub fn expected(&mut self) -> Value {
        let mut expected = Map::new();
        for _ in 0..self.between(1, 2) {
            let (name, kind) = self.attribute();
            let expectation = match self.between(0, 5) {
                0 => json!({ "Exists": false }),
                1 => json!({ "Value": self.value(kind) }),
                2 => json!({ "Exists": true, "Value": self.value(kind) }),
                3 if self.should_malform() => {
                    self.pick(empty_expectation as fn() -> Value, &[exists_without_value, absent_with_value])()
                }
                _ => self.comparison(kind),
            };
            expected.insert(name.to_owned(), expectation);
        }
        expected.into()
    }

    /// What an update does to each attribute: AttributeUpdates.
    pub fn attribute_updates(&mut self) -> Value {
        let mut updates = Map::new();
        for _ in 0..self.between(1, 3) {
            let (name, kind) = self.attribute();
            let name = if self.should_malform() { "pk" } else { name };
            let update = match self.between(0, 5) {
                0 => json!({ "Action": "DELETE" }),
                1 if kind.set_element_type().is_some() => {
                    json!({ "Action": "DELETE", "Value": self.value(kind) })
                }
                2 if kind == Type::N
                    || kind == Type::L
                    || kind.set_element_type().is_some()
                    || self.should_malform() =>
                {
                    json!({ "Action": "ADD", "Value": self.value(kind) })
                }
                3 => json!({ "Value": self.value(kind) }),
                4 if self.should_malform() => json!({ "Action": "PUT" }),
                _ => json!({ "Action": "PUT", "Value": self.value(kind) }),
            };
            updates.insert(name.to_owned(), update);
        }
        updates.into()
    }

    /// A random KeyConditions parameter. `hash` and `range` are the name and type of the partition and sort key.
    pub fn key_conditions(&mut self, hash: (&str, Type), range: Option<(&str, Type)>) -> Value {
        let mut conditions = Map::new();
        let operator = if self.should_malform() { "LT" } else { "EQ" };
        let value = self.key_value(hash.1, 3);
        conditions.insert(hash.0.to_owned(), json!({ "ComparisonOperator": operator, "AttributeValueList": [value] }));
        if let Some((name, kind)) = range.filter(|_| self.chance_per_mille(600)) {
            let operator = self.pick("EQ", &["LE", "LT", "GE", "GT", "BETWEEN", "BEGINS_WITH"]);
            let operator = if self.should_malform() { "NE" } else { operator };
            let count = if operator == "BETWEEN" { 2 } else { 1 };
            let values: Vec<Value> = (0..count).map(|_| self.key_value(kind, 7)).collect();
            conditions.insert(name.to_owned(), json!({ "ComparisonOperator": operator, "AttributeValueList": values }));
        }
        if self.should_malform() {
            conditions.insert("n".to_owned(), self.comparison(Type::N));
        }
        conditions.into()
    }

    /// A random AttributesToGet parameter.
    pub fn attributes_to_get(&mut self) -> Value {
        let mut names: Vec<&str> = Vec::new();
        for _ in 0..self.between(1, 3) {
            let name = self.attribute().0;
            if !names.contains(&name) || self.should_malform() {
                names.push(name);
            }
        }
        names.into()
    }
}

fn empty_expectation() -> Value {
    json!({})
}

fn exists_without_value() -> Value {
    json!({ "Exists": true })
}

fn absent_with_value() -> Value {
    json!({ "Exists": false, "Value": { "N": "1" } })
}
