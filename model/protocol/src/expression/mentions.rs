//! Finds the attributes that a condition refers to.

use super::condition::{Condition, Operand};
use super::path::Path;

impl Condition<'_> {
    /// Whether the condition refers to this top-level attribute.
    pub fn mentions(&self, attribute: &str) -> bool {
        let mut found = false;
        self.each_attribute(&mut |name| found |= name == attribute);
        found
    }

    /// Whether the condition refers to a value nested in this top-level attribute, such as `a.b` or `a[0]`.
    pub fn looks_inside(&self, attribute: &str) -> bool {
        let mut found = false;
        self.each_path(&mut |path| found |= path.root == attribute && !path.steps.is_empty());
        found
    }

    /// Calls `visit` with the top-level attribute of every path, in text order and including repeats.
    pub fn each_attribute(&self, visit: &mut dyn FnMut(&str)) {
        self.each_path(&mut |path| visit(path.root));
    }

    fn each_path(&self, visit: &mut dyn FnMut(&Path<'_>)) {
        match self {
            Self::And(both) | Self::Or(both) => {
                both.iter().for_each(|condition| condition.each_path(visit));
            }
            Self::Not(inner) => inner.each_path(visit),
            Self::Compare(_, left, right) | Self::BeginsWith(left, right) | Self::Contains(left, right) => {
                left.each_path(visit);
                right.each_path(visit);
            }
            Self::Between(operands) => operands.iter().for_each(|operand| operand.each_path(visit)),
            Self::In(operand, list) => {
                operand.each_path(visit);
                list.iter().for_each(|operand| operand.each_path(visit));
            }
            Self::Exists(path) | Self::NotExists(path) => visit(path),
            Self::Type(operand, _) => operand.each_path(visit),
        }
    }
}

impl Operand<'_> {
    fn each_path(&self, visit: &mut dyn FnMut(&Path<'_>)) {
        match self {
            Self::Path(path) => visit(path),
            Self::Value(_) => {}
            Self::Size(operand) => operand.each_path(visit),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::expression::{Condition, ExpressionKind, Placeholders};

    #[test]
    fn attributes_are_found_under_operators_and_functions() {
        let text = "attribute_exists(a) AND NOT (size(b.x) IN (c, d) OR contains(e[0], f))";
        let mut placeholders = Placeholders::none();
        let condition = Condition::parse(ExpressionKind::Filter, text, &mut placeholders).unwrap();
        assert!(["a", "b", "c", "d", "e", "f"].iter().all(|name| condition.mentions(name)));
        assert!(!condition.mentions("x"));
        assert!(condition.looks_inside("b") && condition.looks_inside("e"));
        assert!(!condition.looks_inside("a"));
    }
}
