//! Property tests: printed condition trees parse back unchanged, and agree with a naive evaluator.

use lookback_protocol::expression::condition::{Comparator, Operand as ParsedOperand};
use lookback_protocol::expression::{Condition, ExpressionKind, Path};
use lookback_protocol::value::Item;
use proptest::prelude::*;

use super::{Request, n, s};

const NAMES: [&str; 4] = ["a", "b", "c", "d"];
const NUMBER_PLACEHOLDERS: [&str; 4] = [":n0", ":n1", ":n2", ":n3"];
const STRING_PLACEHOLDERS: [&str; 4] = [":t0", ":t1", ":t2", ":t3"];
const STRING_VALUES: [&str; 4] = ["", "x", "xy", "y"];

/// An attribute value for the naive evaluator.
#[derive(Clone, Debug, PartialEq)]
enum NaiveValue {
    Number(i64),
    Text(&'static str),
}

/// A generated operand. Each number is an index into the attribute names or placeholders above.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Operand {
    Attribute(usize),
    Size(usize),
    Number(usize),
    Text(usize),
}

/// A generated condition. Each number is an index into the attribute names or placeholders above.
#[derive(Clone, Debug)]
enum Tree {
    And(Box<[Tree; 2]>),
    Or(Box<[Tree; 2]>),
    Not(Box<Tree>),
    Compare(Comparator, Operand, Operand),
    Between(Operand, usize, usize),
    In(Operand, Vec<Operand>),
    Exists(usize),
    NotExists(usize),
    BeginsWith(usize, usize),
    Contains(usize, usize),
}

impl Operand {
    fn text(self) -> String {
        match self {
            Self::Attribute(name) => NAMES[name].to_owned(),
            Self::Size(name) => format!("size({})", NAMES[name]),
            Self::Number(number) => NUMBER_PLACEHOLDERS[number].to_owned(),
            Self::Text(text) => STRING_PLACEHOLDERS[text].to_owned(),
        }
    }

    fn to_parser_tree(self, request: &Request) -> ParsedOperand<'_> {
        match self {
            Self::Attribute(name) => ParsedOperand::Path(Path::attribute(NAMES[name])),
            Self::Size(name) => ParsedOperand::Size(Box::new(Self::Attribute(name).to_parser_tree(request))),
            Self::Number(_) | Self::Text(_) => ParsedOperand::Value(&request.values[&self.text()]),
        }
    }

    fn value(self, attributes: &[Option<NaiveValue>]) -> Option<NaiveValue> {
        match self {
            Self::Attribute(name) => attributes[name].clone(),
            Self::Size(name) => match attributes[name] {
                Some(NaiveValue::Text(text)) => Some(NaiveValue::Number(text.len() as i64)),
                _ => None,
            },
            Self::Number(number) => Some(NaiveValue::Number(number as i64)),
            Self::Text(text) => Some(NaiveValue::Text(STRING_VALUES[text])),
        }
    }
}

fn order(left: &Option<NaiveValue>, right: &Option<NaiveValue>) -> Option<std::cmp::Ordering> {
    match (left, right) {
        (Some(NaiveValue::Number(left)), Some(NaiveValue::Number(right))) => Some(left.cmp(right)),
        (Some(NaiveValue::Text(left)), Some(NaiveValue::Text(right))) => Some(left.cmp(right)),
        _ => None,
    }
}

impl Tree {
    fn text(&self) -> String {
        let operand_text = |tree: &Self, needs_parentheses: bool| {
            let text = tree.text();
            if needs_parentheses { format!("({text})") } else { text }
        };
        let is_or = |tree: &Self| matches!(tree, Self::Or(_));
        let is_and = |tree: &Self| matches!(tree, Self::And(_));
        match self {
            Self::And(both) => format!(
                "{} AND {}",
                operand_text(&both[0], is_or(&both[0])),
                operand_text(&both[1], is_or(&both[1]) || is_and(&both[1]))
            ),
            Self::Or(both) => format!("{} OR {}", both[0].text(), operand_text(&both[1], is_or(&both[1]))),
            Self::Not(tree) => format!("NOT {}", operand_text(tree, is_or(tree) || is_and(tree))),
            Self::Compare(comparator, left, right) => {
                format!("{} {} {}", left.text(), comparator.text(), right.text())
            }
            Self::Between(operand, lower, upper) => {
                format!(
                    "{} BETWEEN {} AND {}",
                    operand.text(),
                    NUMBER_PLACEHOLDERS[*lower],
                    NUMBER_PLACEHOLDERS[*upper]
                )
            }
            Self::In(operand, list) => {
                let list: Vec<String> = list.iter().map(|operand| operand.text()).collect();
                format!("{} IN ({})", operand.text(), list.join(", "))
            }
            Self::Exists(name) => format!("attribute_exists({})", NAMES[*name]),
            Self::NotExists(name) => format!("attribute_not_exists({})", NAMES[*name]),
            Self::BeginsWith(name, text) => {
                format!("begins_with({}, {})", NAMES[*name], STRING_PLACEHOLDERS[*text])
            }
            Self::Contains(name, text) => {
                format!("contains({}, {})", NAMES[*name], STRING_PLACEHOLDERS[*text])
            }
        }
    }

    fn to_parser_tree<'r>(&self, request: &'r Request) -> Condition<'r> {
        let both = |both: &[Self; 2]| Box::new([both[0].to_parser_tree(request), both[1].to_parser_tree(request)]);
        let attribute = |name: &usize| Operand::Attribute(*name).to_parser_tree(request);
        match self {
            Self::And(trees) => Condition::And(both(trees)),
            Self::Or(trees) => Condition::Or(both(trees)),
            Self::Not(tree) => Condition::Not(Box::new(tree.to_parser_tree(request))),
            Self::Compare(comparator, left, right) => {
                Condition::Compare(*comparator, left.to_parser_tree(request), right.to_parser_tree(request))
            }
            Self::Between(operand, lower, upper) => Condition::Between(Box::new([
                operand.to_parser_tree(request),
                Operand::Number(*lower).to_parser_tree(request),
                Operand::Number(*upper).to_parser_tree(request),
            ])),
            Self::In(operand, list) => Condition::In(
                operand.to_parser_tree(request),
                list.iter().map(|operand| operand.to_parser_tree(request)).collect(),
            ),
            Self::Exists(name) => Condition::Exists(Path::attribute(NAMES[*name])),
            Self::NotExists(name) => Condition::NotExists(Path::attribute(NAMES[*name])),
            Self::BeginsWith(name, text) => {
                Condition::BeginsWith(attribute(name), Operand::Text(*text).to_parser_tree(request))
            }
            Self::Contains(name, text) => {
                Condition::Contains(attribute(name), Operand::Text(*text).to_parser_tree(request))
            }
        }
    }

    fn holds(&self, attributes: &[Option<NaiveValue>]) -> bool {
        let text = |name: usize| match attributes[name] {
            Some(NaiveValue::Text(text)) => Some(text),
            _ => None,
        };
        match self {
            Self::And(both) => both[0].holds(attributes) && both[1].holds(attributes),
            Self::Or(both) => both[0].holds(attributes) || both[1].holds(attributes),
            Self::Not(tree) => !tree.holds(attributes),
            Self::Compare(comparator, left, right) => {
                let (left, right) = (left.value(attributes), right.value(attributes));
                let order = order(&left, &right);
                match comparator {
                    Comparator::Equal => left.is_some() && left == right,
                    Comparator::NotEqual => left.is_none() || left != right,
                    Comparator::Less => order.is_some_and(|order| order.is_lt()),
                    Comparator::LessOrEqual => order.is_some_and(|order| order.is_le()),
                    Comparator::Greater => order.is_some_and(|order| order.is_gt()),
                    Comparator::GreaterOrEqual => order.is_some_and(|order| order.is_ge()),
                }
            }
            Self::Between(operand, lower, upper) => match operand.value(attributes) {
                Some(NaiveValue::Number(value)) => (*lower as i64..=*upper as i64).contains(&value),
                _ => false,
            },
            Self::In(operand, list) => {
                let value = operand.value(attributes);
                value.is_some() && list.iter().any(|other| other.value(attributes) == value)
            }
            Self::Exists(name) => attributes[*name].is_some(),
            Self::NotExists(name) => attributes[*name].is_none(),
            Self::BeginsWith(name, prefix) => {
                text(*name).is_some_and(|value| value.starts_with(STRING_VALUES[*prefix]))
            }
            Self::Contains(name, substring) => {
                text(*name).is_some_and(|value| value.contains(STRING_VALUES[*substring]))
            }
        }
    }
}

fn constant() -> impl Strategy<Value = Operand> {
    prop_oneof![(0..4_usize).prop_map(Operand::Number), (0..4_usize).prop_map(Operand::Text)]
}

fn left_operand() -> impl Strategy<Value = Operand> {
    prop_oneof![
        3 => (0..4_usize).prop_map(Operand::Attribute),
        1 => (0..4_usize).prop_map(Operand::Size)
    ]
}

fn comparator() -> impl Strategy<Value = Comparator> {
    prop_oneof![
        Just(Comparator::Equal),
        Just(Comparator::NotEqual),
        Just(Comparator::Less),
        Just(Comparator::LessOrEqual),
        Just(Comparator::Greater),
        Just(Comparator::GreaterOrEqual),
    ]
}

fn tree() -> impl Strategy<Value = Tree> {
    let leaf = prop_oneof![
        (comparator(), left_operand(), constant())
            .prop_map(|(comparator, left, right)| Tree::Compare(comparator, left, right)),
        (comparator(), 0..4_usize, 1..4_usize).prop_map(|(comparator, left, offset)| {
            let right = Operand::Attribute((left + offset) % 4);
            Tree::Compare(comparator, Operand::Attribute(left), right)
        }),
        (left_operand(), 0..4_usize, 0..4_usize).prop_map(|(operand, first, second)| Tree::Between(
            operand,
            first.min(second),
            first.max(second)
        )),
        (left_operand(), proptest::collection::vec(constant(), 1..4))
            .prop_map(|(operand, list)| Tree::In(operand, list)),
        (0..4_usize).prop_map(Tree::Exists),
        (0..4_usize).prop_map(Tree::NotExists),
        (0..4_usize, 0..4_usize).prop_map(|(name, text)| Tree::BeginsWith(name, text)),
        (0..4_usize, 0..4_usize).prop_map(|(name, text)| Tree::Contains(name, text)),
    ];
    leaf.prop_recursive(5, 32, 2, |inner| {
        let both = || (inner.clone(), inner.clone()).prop_map(|(left, right)| Box::new([left, right]));
        prop_oneof![
            both().prop_map(Tree::And),
            both().prop_map(Tree::Or),
            inner.prop_map(|tree| Tree::Not(Box::new(tree))),
        ]
    })
}

fn naive_item() -> impl Strategy<Value = Vec<Option<NaiveValue>>> {
    let value = prop_oneof![
        Just(None),
        (0..4_i64).prop_map(|number| Some(NaiveValue::Number(number))),
        (0..4_usize).prop_map(|text_index| Some(NaiveValue::Text(STRING_VALUES[text_index]))),
    ];
    proptest::collection::vec(value, 4)
}

fn item_of(attributes: &[Option<NaiveValue>]) -> Item {
    let named = NAMES.iter().zip(attributes);
    named
        .filter_map(|(name, value)| {
            let value = match value.as_ref()? {
                NaiveValue::Number(number) => n(&number.to_string()),
                NaiveValue::Text(text) => s(text),
            };
            Some(((*name).to_owned(), value))
        })
        .collect()
}

/// The constants that trees refer to.
fn constants() -> Request {
    let mut request = Request::default();
    for index in 0..4 {
        request = request
            .value(NUMBER_PLACEHOLDERS[index], n(&index.to_string()))
            .value(STRING_PLACEHOLDERS[index], s(STRING_VALUES[index]));
    }
    request
}

proptest! {
    #[test]
    fn printing_and_parsing_round_trip(tree in tree()) {
        let request = constants();
        let text = tree.text();
        let parsed = Condition::parse(ExpressionKind::Condition, &text, &mut request.placeholders());
        prop_assert_eq!(parsed, Ok(tree.to_parser_tree(&request)), "{}", text);
    }

    #[test]
    fn evaluation_agrees_with_a_naive_evaluator(tree in tree(), attributes in naive_item()) {
        let request = constants();
        let text = tree.text();
        let parsed = Condition::parse(ExpressionKind::Condition, &text, &mut request.placeholders());
        prop_assert_eq!(parsed.unwrap().holds(Some(&item_of(&attributes))), tree.holds(&attributes), "{} of {:?}", text, attributes);
    }
}
