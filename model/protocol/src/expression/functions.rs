//! Static checks of the operand counts and types in conditions.

use super::condition::{Comparator, Condition, Operand};
use super::parser::{ErrorClass, Parser};
use crate::value::AttributeValue;

/// How a message names the type of a path, which may have any (AWS record 23.5 in `corpus/records`).
const TYPES_OF_A_PATH: &str =
    "{S,SS,N,NS,B,BS,BOOL,NULL,L,M,HD,DOUBLE,FLOAT,HDS,FS,DOUBLESET,DICT,DECIMAL,INT,DECIMALSET,INTSET}";

/// A parsed function call.
pub(super) enum Call<'a> {
    Condition(Condition<'a>),
    Operand(Operand<'a>),
}

/// The message for too many parentheses.
pub(super) const REDUNDANT_PARENTHESES: &str = "The expression has redundant parentheses;";

/// The errors that conditions and updates have in common.
impl Parser<'_, '_> {
    pub(super) fn record_redundant_parentheses(&mut self) {
        self.record_error(ErrorClass::Parentheses, REDUNDANT_PARENTHESES);
    }

    /// A function is in a position where it is not allowed.
    pub(super) fn record_misused_function(&mut self, name: &str) {
        self.record_error(
            ErrorClass::MisusedFunction,
            format_args!("The function is not allowed to be used this way in an expression; function: {name}"),
        );
    }

    pub(super) fn record_wrong_operand_count(&mut self, name: &str, count: usize) {
        self.record_error(
            ErrorClass::Operands,
            format_args!(
                "Incorrect number of operands for operator or function; operator or function: {name}, \
                 number of operands: {count}"
            ),
        );
    }

    pub(super) fn record_missing_path(&mut self, name: &str) {
        self.record_error(
            ErrorClass::Operands,
            format_args!("Operator or function requires a document path; operator or function: {name}"),
        );
    }

    pub(super) fn record_wrong_type(&mut self, operator: &str, kind: &str) {
        self.record_error(
            ErrorClass::Operands,
            format_args!(
                "Incorrect operand type for operator or function; operator or function: {operator}, operand type: {kind}"
            ),
        );
    }
}

/// The number of operands of a function that is allowed in conditions; `None` for any other name.
pub(super) fn operand_count(name: &str) -> Option<usize> {
    match name {
        "attribute_exists" | "attribute_not_exists" | "size" => Some(1),
        "attribute_type" | "begins_with" | "contains" => Some(2),
        _ => None,
    }
}

/// Builds a function call and records its errors in the parser.
pub(super) fn call<'a>(parser: &mut Parser<'a, '_>, name: &'a str, operands: Vec<Operand<'a>>) -> Call<'a> {
    let Some(expected_count) = operand_count(name) else {
        let problem = match name {
            "if_not_exists" | "list_append" => "The function is not allowed in a condition expression",
            _ => "Invalid function name",
        };
        parser.record_error(ErrorClass::UnknownFunction, format_args!("{problem}; function: {name}"));
        return dummy_call(operands);
    };
    if operands.len() != expected_count {
        parser.record_wrong_operand_count(name, operands.len());
        // `size` must stay an operand. A dummy condition in its place would be reported as a misused function, which
        // takes precedence over the wrong operand count.
        if name != "size" {
            return dummy_call(operands);
        }
    }
    let mut operands = operands.into_iter();
    match (name, operands.next(), operands.next()) {
        ("size", Some(operand), _) => {
            if let Some(kind @ ("N" | "BOOL" | "NULL")) = literal_type(&operand) {
                parser.record_wrong_type(name, kind);
            }
            Call::Operand(Operand::Size(Box::new(operand)))
        }
        ("attribute_exists", Some(Operand::Path(path)), _) => Call::Condition(Condition::Exists(path)),
        ("attribute_not_exists", Some(Operand::Path(path)), _) => Call::Condition(Condition::NotExists(path)),
        ("attribute_exists" | "attribute_not_exists", Some(operand), _) => {
            parser.record_missing_path(name);
            dummy_call(vec![operand])
        }
        ("begins_with", Some(value), Some(prefix)) => {
            check_distinct(parser, name, &value, &prefix);
            for operand in [&value, &prefix] {
                if let Some(kind) = literal_type(operand).filter(|kind| !matches!(*kind, "S" | "B")) {
                    parser.record_wrong_type(name, kind);
                }
            }
            Call::Condition(Condition::BeginsWith(value, prefix))
        }
        ("contains", Some(value), Some(element)) => {
            check_distinct(parser, name, &value, &element);
            Call::Condition(Condition::Contains(value, element))
        }
        ("attribute_type", Some(operand), Some(kind)) => attribute_type(parser, operand, kind),
        (_, first, second) => dummy_call(first.into_iter().chain(second).collect()),
    }
}

fn attribute_type<'a>(parser: &mut Parser<'a, '_>, operand: Operand<'a>, kind: Operand<'a>) -> Call<'a> {
    match kind {
        Operand::Value(AttributeValue::S(descriptor)) => {
            if !AttributeValue::DESCRIPTORS.contains(&&**descriptor) {
                parser.record_error(
                    ErrorClass::Operands,
                    format_args!(
                        "Invalid attribute type name found; type: {descriptor}, valid types: {{{}}}",
                        AttributeValue::DESCRIPTORS.join(",")
                    ),
                );
            }
            Call::Condition(Condition::Type(operand, descriptor))
        }
        other => {
            let kind = literal_type(&other).unwrap_or(TYPES_OF_A_PATH);
            parser.record_wrong_type("attribute_type", kind);
            dummy_call(vec![operand])
        }
    }
}

/// Checks that the operands are not the same path, and that the literals of an ordering comparison have ordered types.
pub(super) fn check_comparison<'a>(
    parser: &mut Parser<'a, '_>,
    comparator: Comparator,
    left: &Operand<'a>,
    right: &Operand<'a>,
) {
    check_distinct(parser, comparator.text(), left, right);
    if !matches!(comparator, Comparator::Equal | Comparator::NotEqual) {
        check_ordered(parser, comparator.text(), [left, right].into_iter());
    }
}

/// Checks that the literals of BETWEEN have ordered types and, if both bounds are literals, that they have the same
/// type and are in ascending order.
pub(super) fn check_between<'a>(parser: &mut Parser<'a, '_>, operands: &[Operand<'a>; 3]) {
    check_ordered(parser, "BETWEEN", operands.iter());
    let [_, Operand::Value(lower), Operand::Value(upper)] = operands else {
        return;
    };
    let problem = match (lower, upper) {
        _ if lower.descriptor() != upper.descriptor() => "same data type for lower and upper bounds",
        (AttributeValue::S(lower), AttributeValue::S(upper)) if lower <= upper => return,
        (AttributeValue::N(lower), AttributeValue::N(upper)) if lower <= upper => return,
        (AttributeValue::B(lower), AttributeValue::B(upper)) if lower <= upper => return,
        _ => "upper bound to be greater than or equal to lower bound",
    };
    parser.record_error(
        ErrorClass::Operands,
        format_args!(
            "The BETWEEN operator requires {problem}; lower bound operand: AttributeValue: {}, \
             upper bound operand: AttributeValue: {}",
            format_bound(lower),
            format_bound(upper)
        ),
    );
}

/// Records an error for each literal whose type has no order.
fn check_ordered<'o, 'a: 'o>(
    parser: &mut Parser<'a, '_>,
    operator: &str,
    operands: impl Iterator<Item = &'o Operand<'a>>,
) {
    for operand in operands {
        if let Some(kind) = literal_type(operand).filter(|kind| !matches!(*kind, "S" | "N" | "B")) {
            parser.record_wrong_type(operator, kind);
        }
    }
}

/// Records an error if both operands are the same path.
fn check_distinct<'a>(parser: &mut Parser<'a, '_>, operator: &str, left: &Operand<'a>, right: &Operand<'a>) {
    if let (Operand::Path(left), Operand::Path(right)) = (left, right)
        && left == right
    {
        parser.record_error(
            ErrorClass::Operands,
            format_args!(
                "The first operand must be distinct from the remaining operands for this operator or function; \
                 operator: {operator}, first operand: {left}"
            ),
        );
    }
}

/// The type of an operand that does not depend on an item.
fn literal_type(operand: &Operand<'_>) -> Option<&'static str> {
    match operand {
        Operand::Value(value) => Some(value.descriptor()),
        Operand::Size(_) => Some("N"),
        Operand::Path(_) => None,
    }
}

/// Formats a bound of BETWEEN for error messages.
fn format_bound(value: &AttributeValue) -> String {
    use base64::Engine as _;
    let text = match value {
        AttributeValue::S(text) => text.to_string(),
        AttributeValue::N(number) => number.to_string(),
        AttributeValue::B(bytes) => base64::engine::general_purpose::STANDARD.encode(bytes),
        AttributeValue::Bool(truth) => truth.to_string(),
        AttributeValue::Null => "true".to_owned(),
        _ => "...".to_owned(),
    };
    format!("{{{}:{text}}}", value.descriptor())
}

/// Replaces an invalid call so that parsing can continue.
fn dummy_call(operands: Vec<Operand<'_>>) -> Call<'_> {
    match operands.into_iter().next() {
        Some(operand) => Call::Condition(Condition::Type(operand, "")),
        None => Call::Condition(Condition::Exists(super::path::Path::attribute(""))),
    }
}
