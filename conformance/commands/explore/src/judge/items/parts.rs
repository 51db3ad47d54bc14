//! Splits a wrong response to an item program into its smallest wrong parts, so that two builds can be compared part by part.
//! `execute.rs` calls this for each judged response.
//!
//! An *address* is the path of a part within the response. Addresses are nested: a wrong `error` also makes `error/message` wrong.

use std::collections::BTreeMap;

use lookback_cases::baseline::is_selective;
use lookback_cases::finding::Tier;
use lookback_cases::json::Json;
use lookback_gate::baseline::table::{Damage, Row};
use lookback_protocol::wire::Operation;
use lookback_traffic::program::{Program, ProgramStep};
use serde_json::Value;

use super::difference::{
    Cause, Kind, NUMBER_SPELLING, Rejection, body, describe_shape, generic_path, rejection,
    without_error_members,
};
use super::normalise;
use crate::run::side::{Outcome, Side, operation_of};

/// The members that identify an element in the lists of a response, such as the indexes or tags of a table.
const NAMES: [&str; 4] = ["IndexName", "AttributeName", "TableName", "Key"];
/// The last segment of the address of a list whose elements are in a wrong order.
const ORDER: &str = "(order)";

/// One request, with what each service has answered.
#[derive(Clone, Copy)]
pub(super) struct Exchange<'a> {
    pub request: &'a ProgramStep,
    pub reference: &'a Side,
    pub expected: &'a Outcome,
    pub target: &'a Side,
    pub found: &'a Outcome,
}

/// One wrong part.
pub(crate) struct Part {
    /// Its address within the response.
    pub address: Vec<String>,
    pub cause: Cause,
    pub expected: String,
    pub found: String,
    pub rejection: Option<Rejection>,
    damage: Damage,
}

impl Part {
    /// Selects the row of the table of rules that decides whether this part is worse on one build. `is_read_back` is set if the
    /// response is to a read of what `step` has written.
    pub fn row(&self, step: &ProgramStep, is_read_back: bool) -> Row {
        // `depth` is the number of address segments that identify a whole item: 1 for `Item`, 2 for `Items/ID`, and 3 for
        // `Responses/TABLE/ID` in a BatchGetItem.
        let depth = match self.address.first().map(String::as_str) {
            Some(
                "Count" | "ScannedCount" | "LastEvaluatedKey" | "ConsumedCapacity"
                | NUMBER_SPELLING,
            ) => {
                return Row::Derived;
            }
            _ if self.cause.tier() != Tier::Data => return Row::Field,
            _ if !is_read_back && is_selective(&step.text()) => return Row::ResultSet,
            Some("Item" | "Attributes") => 1,
            Some("Responses") if operation_of(step) == Some(Operation::BatchGetItem) => 3,
            _ => 2,
        };
        Row::Item {
            depth,
            damage: self.damage,
        }
    }
}

/// The wrong parts of a response that differs from the reference's by these `causes`.
pub(super) fn wrong_parts(
    program: &Program,
    causes: &[Cause],
    exchange: Exchange<'_>,
) -> Vec<Part> {
    let Some(first) = causes.first() else {
        return Vec::new();
    };
    let root: &[&str] = match first.kind {
        Kind::Accepted | Kind::Refused | Kind::Unanswered => &[],
        Kind::Error => &["error"],
        Kind::Body if exchange.found.is_ok() => &[],
        Kind::Message | Kind::Body => &["error", "message"],
    };
    let root: Vec<String> = root.iter().map(|it| (*it).to_owned()).collect();
    if first.kind != Kind::Body {
        return vec![exchange.whole_response(root, first.clone())];
    }

    let normalised = |side: &Side, outcome: &Outcome, has_canonical_numbers| -> Value {
        let json = normalise::answer(
            program,
            exchange.request,
            body(outcome),
            has_canonical_numbers,
        );
        let json = without_error_members(outcome, json);
        // Each build has table names of its own.
        serde_json::from_str(&side.unnamed(&json.to_string())).unwrap_or(json)
    };
    let expected = normalised(exchange.reference, exchange.expected, true);
    let found = normalised(exchange.target, exchange.found, true);
    let found_as_written = normalised(exchange.target, exchange.found, false);

    let keys = program.tables.iter().flat_map(|it| it.list("KeySchema"));
    let key_names = keys.filter_map(|it| it.text("AttributeName"));
    let mut walk = Walk {
        identifying_members: key_names.chain(NAMES).collect(),
        operation: &exchange.request.operation,
        address: root.clone(),
        path: Vec::new(),
        parts: Vec::new(),
    };
    walk.compare(Some(&expected), Some(&found));
    // `causes` mentions the formatting of numbers only if nothing else differs. Here it is always recorded, so that it does not look
    // like a regression once another defect in the same response is fixed.
    if walk.parts.is_empty() || found != found_as_written {
        let cause = Cause {
            at: NUMBER_SPELLING.to_owned(),
            ..first.clone()
        };
        let address = [root, vec![NUMBER_SPELLING.to_owned()]].concat();
        walk.parts.push(exchange.whole_response(address, cause));
    }
    walk.parts
}

impl Exchange<'_> {
    /// A part that shows both responses in full.
    fn whole_response(&self, address: Vec<String>, cause: Cause) -> Part {
        Part {
            address,
            cause,
            expected: self.reference.unnamed(&self.expected.shown()),
            found: self.target.unnamed(&self.found.shown()),
            rejection: rejection(self.found),
            damage: Damage::Other,
        }
    }
}

/// Descends into two bodies at once, and collects the parts in which they differ.
struct Walk<'a> {
    /// The members that tell the elements of a list apart.
    identifying_members: Vec<&'a str>,
    operation: &'a str,
    /// The current place, with the id of each element of a list.
    address: Vec<String>,
    /// The same place as a cause names it, with `*` for an element.
    path: Vec<String>,
    parts: Vec<Part>,
}

/// An element of a list, with an id that is the same on both sides.
struct Element<'v> {
    id: String,
    value: &'v Value,
}

fn find<'v>(elements: &[Element<'v>], id: &str) -> Option<&'v Value> {
    elements.iter().find(|it| it.id == id).map(|it| it.value)
}

/// The ids of `elements` that `others` have too, in their order.
fn common_ids(elements: &[Element<'_>], others: &[Element<'_>]) -> Value {
    let common = elements.iter().filter(|it| find(others, &it.id).is_some());
    common.map(|it| it.id.as_str()).collect()
}

impl Walk<'_> {
    fn compare(&mut self, expected: Option<&Value>, found: Option<&Value>) {
        match (expected, found) {
            _ if expected == found => {}
            // 1 and 1.0 are one JSON number.
            (Some(Value::Number(expected)), Some(Value::Number(found)))
                if expected.as_f64() == found.as_f64() => {}
            (Some(Value::Object(expected)), Some(Value::Object(found))) => {
                let extra_names = found.keys().filter(|it| !expected.contains_key(*it));
                for name in expected.keys().chain(extra_names) {
                    self.descend(name, name, expected.get(name), found.get(name));
                }
            }
            (Some(Value::Array(expected)), Some(Value::Array(found))) => {
                self.compare_lists(expected, found);
            }
            (_, None) => self.add(Damage::Missing, expected, found),
            (Some(_), Some(_)) => self.add(Damage::Changed, expected, found),
            (None, Some(_)) => self.add(Damage::Other, expected, found),
        }
    }

    fn descend(
        &mut self,
        in_address: &str,
        in_path: &str,
        expected: Option<&Value>,
        found: Option<&Value>,
    ) {
        self.address.push(in_address.to_owned());
        self.path.push(in_path.to_owned());
        self.compare(expected, found);
        self.address.pop();
        self.path.pop();
    }

    /// Elements are matched by their keys or names, so that one that is missing does not make all later ones wrong.
    fn compare_lists(&mut self, expected: &[Value], found: &[Value]) {
        let expected = self.identify(expected);
        let found = self.identify(found);
        let extra = found.iter().filter(|it| find(&expected, &it.id).is_none());
        for Element { id, .. } in expected.iter().chain(extra) {
            self.descend(id, "*", find(&expected, id), find(&found, id));
        }
        let expected_order = common_ids(&expected, &found);
        let found_order = common_ids(&found, &expected);
        if expected_order != found_order {
            self.address.push(ORDER.to_owned());
            self.add(Damage::Other, Some(&expected_order), Some(&found_order));
            self.address.pop();
        }
    }

    /// Gives each element an id: its key or name. If that is absent or not unique, the count of earlier elements with the same name is
    /// appended.
    fn identify<'v>(&self, list: &'v [Value]) -> Vec<Element<'v>> {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        let mut elements = Vec::new();
        for value in list {
            let members = self
                .identifying_members
                .iter()
                .filter_map(|name| value.get(name));
            // An element of a set is its own name.
            let itself = value.is_string().then_some(value);
            let name: String = members.chain(itself).map(Value::to_string).collect();
            let earlier_count = counts.entry(name.clone()).or_default();
            let id = if *earlier_count == 0 && !name.is_empty() {
                name
            } else {
                format!("{name}{earlier_count}")
            };
            *earlier_count += 1;
            elements.push(Element { id, value });
        }
        elements
    }

    /// Adds the current place as a wrong part.
    fn add(&mut self, damage: Damage, expected: Option<&Value>, found: Option<&Value>) {
        let shown = |value: Option<&Value>| value.map_or("nothing".to_owned(), Value::to_string);
        self.parts.push(Part {
            address: self.address.clone(),
            cause: Cause {
                operation: self.operation.to_owned(),
                kind: Kind::Body,
                at: generic_path(&self.path),
                expected: describe_shape(expected),
                found: describe_shape(found),
            },
            expected: format!("/{}: {}", self.address.join("/"), shown(expected)),
            found: shown(found),
            rejection: None,
            damage,
        });
    }
}
