//! Generates the defects from the API model, and looks up what `corpus/api/fields.txt` says about each.

use std::fmt;

use lookback_case_format::knowledge::{self, AnswerKind, ApiSubject, MemberDeviation, RowRuling};
use lookback_client::Operation;
use lookback_protocol::shape::Kind;

use crate::members::{self, api};
use crate::service::other_error;

/// What a wrong service does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// It leaves a member out of a response.
    Drops,
    /// It gives a member of a response another value.
    Alters,
    /// It serves a request as if that lacked a member. It takes a constant for a required one.
    Ignores,
    /// It rejects each request that has a member.
    Rejects,
    /// It returns another error in place of one.
    Swaps,
    /// At a restart, it loses what the calls of an operation have changed.
    Forgets,
}

impl Change {
    pub const ALL: [Self; 6] = [Self::Drops, Self::Alters, Self::Ignores, Self::Rejects, Self::Swaps, Self::Forgets];

    pub fn is_of_request(self) -> bool {
        matches!(self, Self::Ignores | Self::Rejects)
    }

    /// Whether the response to the call itself is wrong. Otherwise only a later call may show the defect, or none.
    pub fn shows_at_once(self) -> bool {
        !matches!(self, Self::Ignores | Self::Forgets)
    }
}

/// One wrong behaviour, in every call of one operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Defect {
    pub change: Change,
    pub operation: String,
    /// The path of the member as in [`ApiSubject`], or the name of the error. Empty for [`Change::Forgets`].
    pub path: String,
}

impl Defect {
    pub fn new(change: Change, operation: &str, path: &str) -> Self {
        Self { change, operation: operation.to_owned(), path: path.to_owned() }
    }

    /// The name of the member or the error, without the members around it.
    pub fn member(&self) -> &str {
        self.path.rsplit('/').next().unwrap()
    }

    /// Whether it is in the sample of one defect in so many. Its name decides, so a new member leaves the rest of a
    /// sample as it is.
    pub fn is_one_in(&self, step: u32) -> bool {
        let sum: u32 = self.to_string().bytes().map(u32::from).sum();
        sum.is_multiple_of(step)
    }

    /// Whether the table allows what the defect does.
    pub fn is_excused(&self) -> bool {
        self.ruling().rule().is_none()
    }

    /// The rule that the defect breaks, or the doubt that excuses it.
    pub fn ruling(&self) -> RowRuling {
        let (operation, path) = (&self.operation, &self.path);
        let of_member = |deviation| {
            let pointer = members::pointer_in_response(&self.operation, &self.path);
            Some(knowledge::ruling_of_member((&self.operation).into(), &pointer, deviation))
        };
        let ruling = match self.change {
            Change::Drops => of_member(MemberDeviation::Missing { is_empty: false }),
            Change::Alters => of_member(MemberDeviation::Value),
            Change::Ignores | Change::Rejects => {
                knowledge::rule_of_request(operation.into(), path).map(RowRuling::Rule)
            }
            Change::Swaps => {
                let found = AnswerKind::Rejected(other_error(path).name());
                knowledge::ruling_of_error(operation.into(), path, found)
            }
            Change::Forgets => knowledge::rule_of_operation(operation.into()).map(RowRuling::Rule),
        };
        ruling.unwrap_or_else(|| panic!("the table has no row for `{self}`"))
    }
}

/// Its name, such as `drops Query LastEvaluatedKey`.
impl fmt::Display for Defect {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let change = format!("{:?}", self.change).to_lowercase();
        let name = format!("{change} {} {}", self.operation, self.path);
        out.write_str(name.trim_end())
    }
}

/// Every defect, with or without a doubt.
pub fn all() -> Vec<Defect> {
    let mut defects = Vec::new();
    for subject in knowledge::subjects() {
        match &subject {
            ApiSubject::Request { operation, path } => {
                defects.push(Defect::new(Change::Ignores, operation.name(), path));
                defects.push(Defect::new(Change::Rejects, operation.name(), path));
            }
            ApiSubject::Response { operation, path } => {
                defects.push(Defect::new(Change::Drops, operation.name(), path));
                // A structure has no value besides those of its members.
                let shape = members::shape_in_response(operation.name(), path);
                if !shape.is_some_and(|it| matches!(it.kind, Kind::Structure(_))) {
                    defects.push(Defect::new(Change::Alters, operation.name(), path));
                }
            }
            ApiSubject::Error { operation, name } => {
                defects.push(Defect::new(Change::Swaps, operation.name(), name));
            }
        }
    }
    for operation in api().operations.keys() {
        if !Operation::from(operation).is_read() {
            defects.push(Defect::new(Change::Forgets, operation, ""));
        }
    }
    defects.sort();
    defects
}

/// The defects whose names match the variable `ONLY`, or without it those that `is_chosen` accepts.
pub fn chosen(is_chosen: impl Fn(&Defect) -> bool) -> Vec<Defect> {
    let only = std::env::var("ONLY").ok();
    let only = only.map(|it| regex::Regex::new(&format!("^(?:{it})$")).unwrap());
    let mut defects = all();
    defects.retain(|it| match &only {
        Some(pattern) => pattern.is_match(&it.to_string()),
        None => is_chosen(it),
    });
    defects
}
