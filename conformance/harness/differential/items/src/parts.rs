//! Splits a wrong response to an item program into its smallest wrong parts, so that two builds can be compared part by
//! part. `execute.rs` calls this for each judged response.
//!
//! The *address* of a part is its path within the response, in which an element of a list is named by its key. For
//! example, a Scan may lack the item with the key `a`, and have a wrong `colour` in the item `b`. That makes two parts,
//! `Items/a` and `Items/b/colour/S`. If an earlier build only lacked `a`, the second part is a regression, although
//! both builds "return wrong items".
//!
//! Addresses are nested: a wrong `error` also makes `error/message` wrong, and the empty address stands for the whole
//! response.

use std::collections::BTreeMap;

use lookback_client::Operation;
use lookback_findings::finding::Tier;
use lookback_findings::json::Json;
use lookback_gate::baseline::table::{BaselineRow, Damage};
use lookback_judge::baseline::is_selective;
use lookback_traffic::program::{Program, ProgramStep};
use serde_json::Value;

use super::difference::{
    DifferenceKind, ItemCause, NUMBER_SPELLING, Rejection, body, rejection, without_error_members,
};
use super::normalise::{Numbers, normalised};
use super::places::{ANY, DifferingPlace};
use crate::side::{CallOutcome, Side, operation_of};

/// The members that identify an element in the lists of a response, such as the indexes or tags of a table.
const IDENTIFYING_MEMBERS: [&str; 4] = ["IndexName", "AttributeName", "TableName", "Key"];
/// The outermost segments of the addresses whose values merely follow from the returned items.
const DERIVED_MEMBERS: [&str; 5] = ["Count", "ScannedCount", "LastEvaluatedKey", "ConsumedCapacity", NUMBER_SPELLING];
/// The last segment of the address of a list whose elements are in a wrong order.
const ORDER: &str = "(order)";

/// One request, with what each service has answered: `reference` has answered `expected`, and `target`, the service
/// under test, `found`.
#[derive(Clone, Copy)]
pub(super) struct AnsweredRequest<'a> {
    pub request: &'a ProgramStep,
    pub reference: &'a Side,
    pub expected: &'a CallOutcome,
    pub target: &'a Side,
    pub found: &'a CallOutcome,
}

/// One wrong part.
pub struct ResponsePiece {
    /// Its address within the response.
    pub address: Vec<String>,
    /// The class of differences under which reports group it. Unlike the address, it does not name a particular item.
    pub cause: ItemCause,
    pub expected: String,
    pub found: String,
    /// The error with which the target has rejected the request. Only set for a part that shows the whole response.
    pub rejection: Option<Rejection>,
    /// Whether a value is missing, is changed, or is wrong in a way that loses nothing.
    damage: Damage,
}

impl ResponsePiece {
    /// Classifies the part for the comparison of two builds. A table of rules decides which build is worse, and has one
    /// [`BaselineRow`] for each class. `is_read_back` is set if the response is not that of `step` itself, but of a
    /// read of what `step` has written.
    pub fn row(&self, step: &ProgramStep, is_read_back: bool) -> BaselineRow {
        let member = self.address.first().map_or("", String::as_str);
        if DERIVED_MEMBERS.contains(&member) {
            return BaselineRow::Derived;
        }
        if self.cause.tier() != Tier::Data {
            return BaselineRow::Field;
        }
        // The request has a parameter such as `FilterExpression` or `Limit`. An item that is absent from its response
        // may then be wrongly selected instead of lost, so the result is judged as a set.
        if !is_read_back && is_selective(&step.text()) {
            return BaselineRow::ResultSet;
        }
        BaselineRow::Item { depth: item_depth(member, step), damage: self.damage }
    }
}

/// How many segments of an address that starts with `member` name a whole item.
fn item_depth(member: &str, step: &ProgramStep) -> usize {
    match member {
        "Item" | "Attributes" => 1,
        // `Responses/TABLE/KEY`
        "Responses" if operation_of(step) == Operation::BatchGetItem => 3,
        // Such as `Items/KEY`.
        _ => 2,
    }
}

/// The wrong parts of a response that differs from the reference's by these `causes`.
pub(super) fn wrong_parts(
    program: &Program,
    causes: &[ItemCause],
    exchange: AnsweredRequest<'_>,
) -> Vec<ResponsePiece> {
    let Some(first) = causes.first() else {
        return Vec::new();
    };
    // Only `Kind::Body` can have several causes, so the first has the kind of all.
    let root = root_address(first.kind, exchange.found);
    if first.kind != DifferenceKind::Body {
        return vec![exchange.whole_response(root, first.clone())];
    }

    let request = exchange.request;
    let comparable = |side, outcome, numbers| comparable_body(program, request, side, outcome, numbers);
    let expected = comparable(exchange.reference, exchange.expected, Numbers::Canonical);
    let found = comparable(exchange.target, exchange.found, Numbers::Canonical);
    let found_as_written = comparable(exchange.target, exchange.found, Numbers::AsWritten);

    let mut walk = PartsWalk {
        identifying_members: identifying_members(program),
        operation: operation_of(request),
        address: root.clone(),
        path: Vec::new(),
        parts: Vec::new(),
    };
    walk.compare(Some(&expected), Some(&found));
    let mut parts = walk.parts;

    // A number may have the right value and a wrong spelling, such as `1.0` for `1`. If the walk has found nothing,
    // that must be the difference. `causes` mentions a spelling only if nothing else is wrong, but here it is recorded
    // beside other wrong parts too. Otherwise it would look like a regression in the build that fixes those.
    let has_misspelt_number = parts.is_empty() || found != found_as_written;
    if has_misspelt_number {
        let cause = ItemCause { at: NUMBER_SPELLING.to_owned(), ..first.clone() };
        let mut address = root;
        address.push(NUMBER_SPELLING.to_owned());
        parts.push(exchange.whole_response(address, cause));
    }
    parts
}

/// The address at or below which all wrong parts of a difference of this kind lie.
fn root_address(kind: DifferenceKind, found: &CallOutcome) -> Vec<String> {
    match kind {
        // The target has wrongly accepted or rejected the request, or one side has not responded. The whole response is
        // wrong.
        DifferenceKind::Accepted | DifferenceKind::Refused | DifferenceKind::Unanswered => Vec::new(),
        DifferenceKind::Body if found.is_ok() => Vec::new(),
        DifferenceKind::Error => vec!["error".to_owned()],
        // The rest of a rejection's body is compared only if the message is right, so it counts as a part of the
        // message.
        DifferenceKind::Message | DifferenceKind::Body => {
            vec!["error".to_owned(), "message".to_owned()]
        }
    }
}

/// The normalised body of a response. Its table names are replaced by placeholders, because each build has names of its
/// own.
fn comparable_body(
    program: &Program,
    request: &ProgramStep,
    side: &Side,
    outcome: &CallOutcome,
    numbers: Numbers,
) -> Value {
    let json = normalised(program, request, body(outcome), numbers);
    let json = without_error_members(outcome, json);
    serde_json::from_str(&side.unnamed(&json.to_string())).unwrap_or(json)
}

/// The members that tell the elements of a list apart: the key attributes of the program's tables, and
/// [`IDENTIFYING_MEMBERS`].
fn identifying_members(program: &Program) -> Vec<&str> {
    let mut members = Vec::new();
    for table in &program.tables {
        for key in table.list("KeySchema") {
            members.extend(key.text("AttributeName"));
        }
    }
    members.extend(IDENTIFYING_MEMBERS);
    members
}

impl AnsweredRequest<'_> {
    /// A part that shows both responses in full.
    fn whole_response(&self, address: Vec<String>, cause: ItemCause) -> ResponsePiece {
        ResponsePiece {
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
struct PartsWalk<'a> {
    /// The members that tell the elements of a list apart.
    identifying_members: Vec<&'a str>,
    operation: Operation,
    /// The current place, with the id of each element of a list, such as `Items/b/colour/S`.
    address: Vec<String>,
    /// The same place with [`ANY`] (`*`) for each element of a list, such as `Items/*/colour/S`. The cause of a part is
    /// made from this.
    path: Vec<String>,
    parts: Vec<ResponsePiece>,
}

/// An element of a list, with an id that is the same on both sides.
struct PairedElement<'v> {
    id: String,
    value: &'v Value,
}

fn find<'v>(elements: &[PairedElement<'v>], id: &str) -> Option<&'v Value> {
    elements.iter().find(|it| it.id == id).map(|it| it.value)
}

/// The ids of `elements` that `others` have too, in their order.
fn common_ids(elements: &[PairedElement<'_>], others: &[PairedElement<'_>]) -> Value {
    let common = elements.iter().filter(|it| find(others, &it.id).is_some());
    common.map(|it| it.id.as_str()).collect()
}

impl PartsWalk<'_> {
    fn compare(&mut self, expected: Option<&Value>, found: Option<&Value>) {
        match (expected, found) {
            _ if expected == found => {}
            // 1 and 1.0 are one JSON number.
            (Some(Value::Number(expected)), Some(Value::Number(found))) if expected.as_f64() == found.as_f64() => {}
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

    /// Compares the values one level down. The new segment is `in_address` for the address, and `in_path` for the path.
    fn descend(&mut self, in_address: &str, in_path: &str, expected: Option<&Value>, found: Option<&Value>) {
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
        for PairedElement { id, .. } in expected.iter().chain(extra) {
            self.descend(id, ANY, find(&expected, id), find(&found, id));
        }
        let expected_order = common_ids(&expected, &found);
        let found_order = common_ids(&found, &expected);
        if expected_order != found_order {
            self.address.push(ORDER.to_owned());
            self.add(Damage::Other, Some(&expected_order), Some(&found_order));
            self.address.pop();
        }
    }

    /// Gives each element an id: its key or name. If that is absent or not unique, the count of earlier elements with
    /// the same name is appended.
    fn identify<'v>(&self, list: &'v [Value]) -> Vec<PairedElement<'v>> {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        let mut elements = Vec::new();
        for value in list {
            let name = self.name_of(value);
            let earlier_count = counts.entry(name.clone()).or_default();
            let id = if *earlier_count == 0 && !name.is_empty() { name } else { format!("{name}{earlier_count}") };
            *earlier_count += 1;
            elements.push(PairedElement { id, value });
        }
        elements
    }

    /// The values of an element's identifying members, joined; empty if it has none. A string, as in a set, is its own
    /// name.
    fn name_of(&self, element: &Value) -> String {
        if element.is_string() {
            return element.to_string();
        }
        let members = self.identifying_members.iter().filter_map(|name| element.get(name));
        members.map(Value::to_string).collect()
    }

    /// Adds the current place as a wrong part.
    fn add(&mut self, damage: Damage, expected: Option<&Value>, found: Option<&Value>) {
        let shown = |value: Option<&Value>| value.map_or("nothing".to_owned(), Value::to_string);
        let path = self.path.clone();
        let place = DifferingPlace { path, expected, found };
        self.parts.push(ResponsePiece {
            address: self.address.clone(),
            cause: place.cause(self.operation),
            expected: format!("/{}: {}", self.address.join("/"), shown(expected)),
            found: shown(found),
            rejection: None,
            damage,
        });
    }
}
