//! Finds the smallest parts of a response to an item program that are wrong, so that two builds can be compared in each.
//!
//! A part's address lies below that of every larger whole: a build that returns the wrong error is not right about its message.

use lookback_cases::baseline::is_selective;
use lookback_cases::finding::Tier;
use lookback_cases::json::Json;
use lookback_gate::baseline::table::{Damage, Row};
use lookback_traffic::program::{Program, ProgramStep};
use serde_json::Value;

use super::difference::{
    Cause, Kind, body, describe_shape, generic_path, rejection, without_error_members,
};
use super::normalise;
use crate::run::side::{Outcome, Side};

/// The members that tell the elements of a description's lists apart.
const NAMES: [&str; 4] = ["IndexName", "AttributeName", "TableName", "Key"];
const SPELLING: &str = "(how a number is written)";
const ORDER: &str = "(order)";

/// One wrong part.
pub(crate) struct Part {
    /// Its address within the response.
    pub address: Vec<String>,
    pub cause: Cause,
    pub expected: String,
    pub found: String,
    pub rejection: Option<(String, String)>,
    damage: Damage,
}

impl Part {
    /// The row of the gate's table. `is_read_back` says that the response is to a read of what `step` has written.
    pub fn row(&self, step: &ProgramStep, is_read_back: bool) -> Row {
        let depth = match self.address.first().map(String::as_str) {
            Some("Count" | "ScannedCount" | "LastEvaluatedKey" | "ConsumedCapacity" | SPELLING) => {
                return Row::Derived;
            }
            _ if self.cause.tier() != Tier::Data => return Row::Field,
            _ if !is_read_back && is_selective(&step.text()) => return Row::ResultSet,
            Some("Item" | "Attributes") => 1,
            Some("Responses") if step.operation == "BatchGetItem" => 3,
            _ => 2,
        };
        Row::Item {
            depth,
            damage: self.damage,
        }
    }
}

/// The wrong parts of a response that differs from the reference's by these `causes`.
pub(crate) fn wrong_parts(
    program: &Program,
    step: &ProgramStep,
    causes: &[Cause],
    [(reference, expected), (target, found)]: [(&Side, &Outcome); 2],
) -> Vec<Part> {
    let Some(first) = causes.first() else {
        return Vec::new();
    };
    let whole: &[&str] = match first.kind {
        Kind::Accepted | Kind::Refused | Kind::Unanswered => &[],
        Kind::Error => &["error"],
        Kind::Body if found.is_ok() => &[],
        Kind::Message | Kind::Body => &["error", "message"],
    };
    let whole = Vec::from_iter(whole.iter().map(|it| (*it).to_owned()));
    let as_whole = |address, cause: &Cause| Part {
        address,
        cause: cause.clone(),
        expected: reference.unnamed(&expected.shown()),
        found: target.unnamed(&found.shown()),
        rejection: rejection(found),
        damage: Damage::Other,
    };
    if first.kind != Kind::Body {
        return vec![as_whole(whole, first)];
    }
    let normalised = |side: &Side, outcome: &Outcome, has_canonical_numbers| {
        let json = normalise::answer(program, step, body(outcome), has_canonical_numbers);
        let json = without_error_members(outcome, json);
        // Each build has table names of its own.
        serde_json::from_str(&side.unnamed(&json.to_string())).unwrap_or(json)
    };
    let keys = program.tables.iter().flat_map(|it| it.list("KeySchema"));
    let keys = keys.filter_map(|it| it.text("AttributeName"));
    let mut walk = Walk {
        names: keys.chain(NAMES).collect(),
        operation: &step.operation,
        address: whole.clone(),
        path: Vec::new(),
        parts: Vec::new(),
    };
    let canonical = normalised(target, found, true);
    walk.compare(
        Some(&normalised(reference, expected, true)),
        Some(&canonical),
    );
    // The causes name the spelling only if nothing else differs, and a repair must not make it look new.
    if walk.parts.is_empty() || canonical != normalised(target, found, false) {
        let cause = Cause {
            at: SPELLING.to_owned(),
            ..first.clone()
        };
        let address = [whole, vec![SPELLING.to_owned()]].concat();
        walk.parts.push(as_whole(address, &cause));
    }
    walk.parts
}

struct Walk<'a> {
    /// The members that identify an element of a list.
    names: Vec<&'a str>,
    operation: &'a str,
    address: Vec<String>,
    /// The same place, as a cause names it.
    path: Vec<String>,
    parts: Vec<Part>,
}

impl Walk<'_> {
    fn compare_at(&mut self, name: (&str, &str), expected: Option<&Value>, found: Option<&Value>) {
        self.address.push(name.0.to_owned());
        self.path.push(name.1.to_owned());
        self.compare(expected, found);
        self.address.pop();
        self.path.pop();
    }

    fn compare(&mut self, expected: Option<&Value>, found: Option<&Value>) {
        match (expected, found) {
            _ if expected == found => {}
            (Some(Value::Number(left)), Some(Value::Number(right)))
                if left.as_f64() == right.as_f64() => {}
            (Some(Value::Object(left)), Some(Value::Object(right))) => {
                for name in left
                    .keys()
                    .chain(right.keys().filter(|it| !left.contains_key(*it)))
                {
                    self.compare_at((name, name), left.get(name), right.get(name));
                }
            }
            (Some(Value::Array(left)), Some(Value::Array(right))) => {
                self.compare_lists(left, right)
            }
            _ => self.add(None, expected, found),
        }
    }

    /// Elements are matched by their keys or names, so that one that is missing does not make all later ones wrong.
    fn compare_lists(&mut self, expected: &[Value], found: &[Value]) {
        let [left, right] = [expected, found].map(|it| self.identified(it));
        let element = |list: &'_ [(String, Value)], id: &str| {
            list.iter()
                .find(|(it, _)| it == id)
                .map(|(_, it)| it.clone())
        };
        let extra = right.iter().filter(|(id, _)| element(&left, id).is_none());
        for (id, _) in left.iter().chain(extra) {
            let (expected, found) = (element(&left, id), element(&right, id));
            self.compare_at((id, "*"), expected.as_ref(), found.as_ref());
        }
        let [left, right] = [(&left, &right), (&right, &left)].map(|(own, other)| {
            let common = own.iter().filter(|(id, _)| element(other, id).is_some());
            Value::from_iter(common.map(|(id, _)| id.as_str()))
        });
        if left != right {
            self.add(Some(ORDER), Some(&left), Some(&right));
        }
    }

    /// Each element with its key or name, and with how many of that identity precede it. Without one, that is its position.
    fn identified(&self, list: &[Value]) -> Vec<(String, Value)> {
        let identities = Vec::from_iter(list.iter().map(|element| {
            let members = self.names.iter().filter_map(|name| element.get(name));
            // An element of a set is its own name.
            let own = element.is_string().then_some(element);
            String::from_iter(members.chain(own).map(Value::to_string))
        }));
        let elements = identities.iter().zip(list).enumerate();
        let elements = elements.map(|(position, (identity, element))| {
            let earlier = identities.iter().take(position);
            let id = match earlier.filter(|it| *it == identity).count() {
                0 if !identity.is_empty() => identity.clone(),
                earlier => format!("{identity}{earlier}"),
            };
            (id, element.clone())
        });
        elements.collect()
    }

    fn add(&mut self, aspect: Option<&str>, expected: Option<&Value>, found: Option<&Value>) {
        let address = self.address.iter().map(String::as_str).chain(aspect);
        let address = Vec::from_iter(address.map(str::to_owned));
        let shown = |value: Option<&Value>| value.map_or("nothing".to_owned(), Value::to_string);
        self.parts.push(Part {
            cause: Cause {
                operation: self.operation.to_owned(),
                kind: Kind::Body,
                at: generic_path(&self.path),
                expected: describe_shape(expected),
                found: describe_shape(found),
            },
            expected: format!("/{}: {}", address.join("/"), shown(expected)),
            found: shown(found),
            rejection: None,
            damage: match (aspect, expected, found) {
                (None, _, None) => Damage::Missing,
                (None, Some(_), Some(_)) => Damage::Changed,
                _ => Damage::Other,
            },
            address,
        });
    }
}
