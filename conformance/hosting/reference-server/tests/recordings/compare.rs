//! Compares a response with the recorded one, by the rules that the recording gives.

use std::collections::BTreeMap;
use std::fmt;

use regex::Regex;
use serde_json::{Value, json};

use crate::recording::{Match, Mode, Output, at};

/// What differs, from the gravest kind to the lightest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The status, or the type of the error.
    Outcome,
    /// A member or a header.
    Members,
    /// The text of an error's message.
    Words,
}

#[derive(Debug)]
pub struct Difference {
    pub kind: Kind,
    pub path: String,
    recorded: String,
    found: String,
}

impl Difference {
    fn new(path: &str, recorded: Option<&Value>, found: Option<&Value>) -> Self {
        let text = |value: Option<&Value>| value.map_or("nothing".to_owned(), Value::to_string);
        Self {
            kind: match path {
                "status" | "$.__type" => Kind::Outcome,
                "$.message" | "$.Message" if recorded.and(found).is_some() => Kind::Words,
                _ => Kind::Members,
            },
            path: path.to_owned(),
            recorded: text(recorded),
            found: text(found),
        }
    }

    pub fn endless_poll(last: &Output) -> Self {
        Self::new("status", Some(&json!("the poll ends")), Some(&last.body))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (path, recorded, found) = (&self.path, &self.recorded, &self.found);
        write!(f, "  {path}\n    recorded {recorded:.2000}\n    found    {found:.2000}")
    }
}

/// `bodies` has the bodies of the responses so far, including `found`, by the index of their step.
pub fn responses(recorded: &Output, found: &Output, rules: &Match, bodies: &BTreeMap<usize, Value>) -> Vec<Difference> {
    if recorded.status != found.status {
        let [recorded, found] = [recorded, found].map(|it| json!([it.status, it.body]));
        return vec![Difference::new("status", Some(&recorded), Some(&found))];
    }
    if rules.mode == Mode::StatusOnly {
        return Vec::new();
    }
    let comparison = Comparison { rules, bodies };
    let headers = |output: &Output| json!(output.headers.clone().unwrap_or_default());
    let mut differences = comparison.values("$", &recorded.body, &found.body, false);
    differences.extend(comparison.values("$headers", &headers(recorded), &headers(found), false));
    for rule in rules.overrides.iter().filter(|it| it.policy == "expect_absent") {
        let value = at(&found.body, &rule.path).filter(|it| !it.is_null());
        differences.extend(value.map(|it| Difference::new(&rule.path, None, Some(it))));
    }
    differences
}

struct Comparison<'c> {
    rules: &'c Match,
    bodies: &'c BTreeMap<usize, Value>,
}

impl Comparison<'_> {
    fn policy(&self, path: &str) -> Option<&str> {
        if self.rules.ignore.iter().any(|it| it == path) {
            return Some("ignore");
        }
        let rule = self.rules.overrides.iter().find(|it| it.path == path)?;
        Some(&rule.policy)
    }

    /// `is_exact` forbids members that were not recorded, at any depth.
    fn values(&self, path: &str, recorded: &Value, found: &Value, is_exact: bool) -> Vec<Difference> {
        let is_same = match (self.policy(path), recorded, found) {
            (Some("ignore" | "expect_absent"), ..) => true,
            (Some("shape:json-document"), Value::String(recorded), Value::String(found)) => {
                let parse = |text| serde_json::from_str::<Value>(text).ok();
                parse(recorded) == parse(found)
            }
            (Some("shape:json-document"), ..) => return self.parts(path, recorded, found, true),
            (Some("shape:map-exact"), ..) => {
                let mut differences = self.parts(path, recorded, found, is_exact);
                differences.extend(self.further_members(path, recorded, found));
                return differences;
            }
            (Some("shape:array-unordered"), Value::Array(recorded), Value::Array(found)) => {
                self.has_each(path, recorded, found, is_exact)
            }
            (Some("shape:array-unordered-exact"), Value::Array(recorded), Value::Array(found)) => {
                recorded.len() == found.len() && self.has_each(path, recorded, found, is_exact)
            }
            (Some(policy), Value::Array(recorded), _)
                if let Some(first_step) = policy.strip_prefix("shape:pages-exact:") =>
            {
                let pages = self.bodies.range(first_step.parse::<usize>().unwrap()..);
                let pages = pages.filter_map(|(_, body)| at(body, path)?.as_array());
                let found: Vec<Value> = pages.flatten().cloned().collect();
                recorded.len() == found.len() && self.has_each(path, recorded, &found, is_exact)
            }
            (Some("type"), ..) => std::mem::discriminant(recorded) == std::mem::discriminant(found),
            (Some(policy), ..) => has_shape(policy, found),
            (None, ..) => return self.parts(path, recorded, found, is_exact),
        };
        Vec::from_iter((!is_same).then(|| Difference::new(path, Some(recorded), Some(found))))
    }

    /// Compares two values member by member, or element by element.
    fn parts(&self, path: &str, recorded: &Value, found: &Value, is_exact: bool) -> Vec<Difference> {
        let mut differences = Vec::new();
        match (recorded, found) {
            (Value::Object(members), Value::Object(_)) => {
                for (name, member) in members {
                    let path = format!("{path}.{name}");
                    match found.get(name) {
                        Some(it) => differences.extend(self.values(&path, member, it, is_exact)),
                        None if matches!(self.policy(&path), Some("ignore" | "expect_absent")) => {}
                        None => differences.push(Difference::new(&path, Some(member), None)),
                    }
                }
                if is_exact {
                    differences.extend(self.further_members(path, recorded, found));
                }
            }
            (Value::Array(recorded), Value::Array(found)) if recorded.len() == found.len() => {
                for (index, (recorded, found)) in recorded.iter().zip(found).enumerate() {
                    let path = format!("{path}[{index}]");
                    differences.extend(self.values(&path, recorded, found, is_exact));
                }
            }
            (Value::Number(a), Value::Number(b)) if a.as_f64() == b.as_f64() => {}
            _ if recorded == found => {}
            _ => differences.push(Difference::new(path, Some(recorded), Some(found))),
        }
        differences
    }

    fn further_members(&self, path: &str, recorded: &Value, found: &Value) -> Vec<Difference> {
        let members = found.as_object().into_iter().flatten();
        members
            .filter(|(name, _)| recorded.get(name).is_none())
            .map(|(name, value)| (format!("{path}.{name}"), value))
            .filter(|(path, _)| self.policy(path) != Some("ignore"))
            .map(|(path, value)| Difference::new(&path, None, Some(value)))
            .collect()
    }

    /// Whether each recorded element has an element of its own among those that were found.
    fn has_each(&self, path: &str, recorded: &[Value], found: &[Value], is_exact: bool) -> bool {
        let mut unmatched: Vec<&Value> = found.iter().collect();
        recorded.iter().enumerate().all(|(index, element)| {
            let path = format!("{path}[{index}]");
            let is_match = |it: &&Value| self.values(&path, element, it, is_exact).is_empty();
            let position = unmatched.iter().position(is_match);
            position.map(|it| unmatched.swap_remove(it)).is_some()
        })
    }
}

/// Whether a value is of the kind that a policy names. Headers have their numbers as text.
fn has_shape(policy: &str, value: &Value) -> bool {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let matches = |pattern: &str| Regex::new(pattern).unwrap().is_match(&text);
    match policy.strip_prefix("shape:").unwrap_or(policy) {
        // Nearly every step has this pattern for its length, and compiling it would take most of the time.
        "regex:^.+$" => !text.is_empty(),
        "arn" => text.starts_with("arn:") && text.splitn(6, ':').count() == 6,
        "integer" => text.parse::<i64>().is_ok(),
        "list" => value.is_array(),
        "non-empty-list" => value.as_array().is_some_and(|list| !list.is_empty()),
        "number" => value.is_number(),
        "timestamp-epoch" | "timestamp-epoch-ms" => value.as_f64().is_some_and(|it| it > 0.0),
        "timestamp-iso8601" => text.parse::<jiff::civil::DateTime>().is_ok(),
        "uuid" => {
            let is_hex = text.bytes().all(|it| it == b'-' || it.is_ascii_hexdigit());
            is_hex && text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        }
        "array-unordered" | "array-unordered-exact" => false,
        shape if shape.starts_with("pages-exact:") => false,
        shape if let Some(pattern) = shape.strip_prefix("regex:") => matches(pattern),
        _ => panic!("the policy {policy} is unknown"),
    }
}
