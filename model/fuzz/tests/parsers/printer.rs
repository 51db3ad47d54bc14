//! Prints parsed expressions, with a placeholder for each name and value.

use std::collections::BTreeMap;

use lookback_protocol::expression::condition::Operand;
use lookback_protocol::expression::path::Step;
use lookback_protocol::expression::update::{Change, SetOperand, SetValue};
use lookback_protocol::expression::{Condition, Path, Placeholders, Update};
use lookback_protocol::value::AttributeValue;

/// An expression's text and its placeholders.
#[derive(Default)]
pub struct Printer {
    pub text: String,
    names: BTreeMap<String, String>,
    values: BTreeMap<String, AttributeValue>,
}

impl Printer {
    pub fn placeholders(&self) -> Placeholders<'_> {
        let names = Some(&self.names).filter(|names| !names.is_empty());
        let values = Some(&self.values).filter(|values| !values.is_empty());
        Placeholders::new(names, values).unwrap()
    }

    pub fn condition(&mut self, condition: &Condition<'_>) {
        match condition {
            // AND and OR are left-associative.
            Condition::And(operands) => {
                self.subcondition(&operands[0], matches!(operands[0], Condition::Or(_)));
                self.text.push_str(" AND ");
                let needs_parentheses = matches!(operands[1], Condition::And(_) | Condition::Or(_));
                self.subcondition(&operands[1], needs_parentheses);
            }
            Condition::Or(operands) => {
                self.condition(&operands[0]);
                self.text.push_str(" OR ");
                self.subcondition(&operands[1], matches!(operands[1], Condition::Or(_)));
            }
            Condition::Not(inner) => {
                self.text.push_str("NOT ");
                self.subcondition(inner, matches!(**inner, Condition::And(_) | Condition::Or(_)));
            }
            Condition::Compare(comparator, left, right) => {
                self.operand(left);
                self.text.push_str(comparator.text());
                self.operand(right);
            }
            Condition::Between(operands) => {
                self.operand(&operands[0]);
                self.text.push_str(" BETWEEN ");
                self.operand(&operands[1]);
                self.text.push_str(" AND ");
                self.operand(&operands[2]);
            }
            Condition::In(operand, list) => {
                self.operand(operand);
                self.call(" IN", list.iter());
            }
            Condition::Exists(path) => self.function("attribute_exists", path),
            Condition::NotExists(path) => self.function("attribute_not_exists", path),
            Condition::Type(operand, kind) => {
                let kind = AttributeValue::S((*kind).into());
                self.call("attribute_type", [operand, &Operand::Value(&kind)].into_iter());
            }
            Condition::BeginsWith(value, prefix) => {
                self.call("begins_with", [value, prefix].into_iter());
            }
            Condition::Contains(value, element) => {
                self.call("contains", [value, element].into_iter());
            }
        }
    }

    fn subcondition(&mut self, condition: &Condition<'_>, parentheses: bool) {
        self.text.push_str(if parentheses { "(" } else { "" });
        self.condition(condition);
        self.text.push_str(if parentheses { ")" } else { "" });
    }

    fn operand(&mut self, operand: &Operand<'_>) {
        match operand {
            Operand::Path(path) => self.path(path),
            Operand::Value(value) => self.value(value),
            Operand::Size(operand) => self.call("size", std::iter::once(&**operand)),
        }
    }

    fn call<'o>(&mut self, name: &str, operands: impl Iterator<Item = &'o Operand<'o>>) {
        self.text.push_str(name);
        self.text.push('(');
        for (position, operand) in operands.enumerate() {
            self.comma_unless_first(position);
            self.operand(operand);
        }
        self.text.push(')');
    }

    fn function(&mut self, name: &str, path: &Path<'_>) {
        self.text.push_str(name);
        self.text.push('(');
        self.path(path);
        self.text.push(')');
    }

    fn comma_unless_first(&mut self, position: usize) {
        self.text.push_str(if position > 0 { "," } else { "" });
    }

    fn path(&mut self, path: &Path<'_>) {
        self.name(path.root);
        for step in &path.steps {
            match step {
                Step::Name(name) => {
                    self.text.push('.');
                    self.name(name);
                }
                Step::Index(index) => self.text.push_str(&format!("[{index}]")),
            }
        }
    }

    fn name(&mut self, name: &str) {
        let placeholder = format!("#{}", self.names.len());
        self.text.push_str(&placeholder);
        self.names.insert(placeholder, name.to_owned());
    }

    fn value(&mut self, value: &AttributeValue) {
        let placeholder = format!(":{}", self.values.len());
        self.text.push_str(&placeholder);
        self.values.insert(placeholder, value.clone());
    }

    pub fn update(&mut self, update: &Update<'_>) {
        let mut section = "";
        for action in &update.actions {
            let name = match &action.change {
                Change::Set(_) => "SET ",
                Change::Remove => "REMOVE ",
                Change::Add(_) => "ADD ",
                Change::Delete(_) => "DELETE ",
            };
            if std::mem::replace(&mut section, name) == name {
                self.text.push(',');
            } else {
                self.text.push(' ');
                self.text.push_str(name);
            }
            self.path(&action.path);
            match &action.change {
                Change::Set(value) => {
                    self.text.push('=');
                    self.set_value(value);
                }
                Change::Remove => {}
                Change::Add(value) | Change::Delete(value) => {
                    self.text.push(' ');
                    self.value(value);
                }
            }
        }
    }

    fn set_value(&mut self, value: &SetValue<'_>) {
        let (first, sign, second) = match value {
            SetValue::Operand(operand) => return self.set_operand(operand),
            SetValue::Sum(first, second) => (first, '+', second),
            SetValue::Difference(first, second) => (first, '-', second),
        };
        self.set_operand(first);
        self.text.push(sign);
        self.set_operand(second);
    }

    fn set_operand(&mut self, operand: &SetOperand<'_>) {
        match operand {
            SetOperand::Path(path) => self.path(path),
            SetOperand::Value(value) => self.value(value),
            SetOperand::IfNotExists(path, fallback) => {
                self.text.push_str("if_not_exists(");
                self.path(path);
                self.text.push(',');
                self.set_operand(fallback);
                self.text.push(')');
            }
            SetOperand::ListAppend(operands) => {
                self.text.push_str("list_append(");
                self.set_operand(&operands[0]);
                self.text.push(',');
                self.set_operand(&operands[1]);
                self.text.push(')');
            }
        }
    }
}
