//! Which rule of DynamoDB a wrong response breaks, and whether the difference counts against the service.
//!
//! The table `corpus/api/fields.txt` has a *row* for each *member* (field) of a request or response, and for each
//! error. A row names a *rule* (or *clause*) by its id. For example, a wrong `ScannedCount` breaks ITEM-042, which the
//! failure report then cites. Where it is uncertain that DynamoDB responds as Lookback's reference model does, the row
//! has a *tolerance*: it allows several outcomes, and says why.
//!
//! | module | job |
//! | --- | --- |
//! | `table` | reads the rows |
//! | `api` | lists the subjects of the API model, and finds them in a body |
//! | `request` | says what is invalid or irregular about a request, from the request alone |
//! | `differences` | chooses the row for a difference between two responses |
//! | `tolerances`, `changes` | the outcomes that some requests allow, and the states that a changing table may show |
//! | `citation` | chooses the rule that a finding of a case cites |
//! | `weight` | says whether a difference has the evidence to fail a run |
//! | `loss` | says whether a difference is a lost or wrong item, backup or table |

mod api;
pub mod changes;
mod citation;
mod differences;
mod loss;
mod request;
pub mod table;
#[cfg(test)]
mod tests;
mod tolerances;
mod weight;

pub use api::{is_number, subjects};
pub use changes::{States, expect_nearest_state};
pub use citation::{NeededCall, rule_of_files, rule_of_finding, rule_of_items, rule_of_shrunk};
pub use differences::{
    AnswerKind, DifferingRequest, MemberDeviation, is_wrongly_valid, rule_of_operation, rule_of_request,
    ruling_of_error, ruling_of_member, ruling_of_message, ruling_of_outcomes, ruling_of_spelling,
};
pub use differences::{is_unknown_member, row_of_member};
pub use loss::losses_in;
pub use loss::{cause_of_items, losses_at, rule_of_loss};
pub use request::{RequestFlaw, flaws_of};
pub use tolerances::{Proviso, is_allowed};
pub use weight::{Strictness, Weight};

use std::sync::LazyLock;

use lookback_client::Operation;

use crate::corpus::{Clause, Corpus, Source};

/// Something that the API model declares for an operation.
///
/// A `path` has the names from the top of the body, without the indices of lists and the keys of maps, such as
/// `TransactItems/Put/Item`. Attribute values have no members.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApiSubject {
    Request {
        operation: Operation,
        path: String,
    },
    /// The members of an error's body count too, such as `CancellationReasons`.
    Response {
        operation: Operation,
        path: String,
    },
    Error {
        operation: Operation,
        name: String,
    },
}

/// How a row judges a difference between a service and the reference model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowRuling {
    /// The difference breaks the clause, or contradicts the record (an observation of DynamoDB), with this id.
    Rule(&'static str),
    /// The service's outcome is among those that the row allows, for the reason in this sentence.
    Tolerance(&'static str),
    /// The response has a member that the API lacks.
    UnknownMember,
}

impl RowRuling {
    pub fn rule(self) -> Option<&'static str> {
        match self {
            Self::Rule(id) => Some(id),
            Self::Tolerance(_) | Self::UnknownMember => None,
        }
    }
}

impl ApiSubject {
    pub fn operation(&self) -> Operation {
        match self {
            Self::Request { operation, .. } | Self::Response { operation, .. } | Self::Error { operation, .. } => {
                *operation
            }
        }
    }
}

impl std::fmt::Display for ApiSubject {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Request { operation, path } => write!(out, "{operation} request {path}"),
            Self::Response { operation, path } => write!(out, "{operation} response {path}"),
            Self::Error { operation, name } => write!(out, "{operation} error {name}"),
        }
    }
}

/// The built-in clause with this id, for a report that has no corpus at hand.
pub fn clause(id: &str) -> Option<&'static Clause> {
    static WITHOUT_CASES: LazyLock<Option<Corpus>> =
        LazyLock::new(|| Corpus::load_selected(&Source::BuiltIn, &|_| false).ok());
    WITHOUT_CASES.as_ref()?.clauses.get(id)
}

/// Whether this is the id of a clause that is only about the text of a message.
pub fn is_wording(id: &str) -> bool {
    clause(id).is_some_and(|it| it.is_wording)
}
