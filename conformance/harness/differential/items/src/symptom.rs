//! Says in plain words what an [`ItemCause`] means, and how it ranks among the failures of a report. The reports of
//! `explore` call these methods for their headings and failure reports.
//!
//! A cause is a class of differences between the responses of the target (`found`) and of the reference service
//! (`expected`) to the calls of an item program. For a difference in the body, `at` is its path, such as
//! `/Table/ItemCount`.

use lookback_case_format::knowledge::AnswerKind;
use lookback_findings::finding::Tier;
use lookback_reporting::failure_report::{Event, Severity, plain};

use super::difference::{DifferenceKind, ItemCause, NUMBER_SPELLING, outcome_of_summary};
use super::normalise::INDEX_ORDER;
use super::places::{ANY, OMITTED_SEGMENTS};

/// The value of `Cause::expected` or `Cause::found` if that response has no member at the path; see
/// `places::describe_shape`.
const ABSENT: &str = "nothing";
/// The time of every event in a failure report, because item programs record no times.
const NO_TIME_S: f64 = 0.0;

impl ItemCause {
    /// What reports call the cause, such as "Query returns wrong items".
    pub fn heading(&self) -> String {
        format!("{} {}", self.operation, self.symptom())
    }

    /// What is wrong, in words that follow the name of the operation.
    pub fn symptom(&self) -> String {
        let symptom = match self.kind {
            DifferenceKind::Accepted if self.is_of_condition() => "ignores a condition that is false",
            DifferenceKind::Accepted => "accepts an invalid request",
            DifferenceKind::Refused if self.is_of_condition() => "fails a condition that is true",
            DifferenceKind::Refused => "rejects a valid request",
            DifferenceKind::Error => "returns a wrong error",
            DifferenceKind::Message => "returns another error message",
            DifferenceKind::Unanswered => "gets no response",
            DifferenceKind::Body if self.is_of_stored_item() => "stores a wrong item",
            DifferenceKind::Body => return self.symptom_in_body(),
        };
        symptom.to_owned()
    }

    /// If both services reject a request with errors of different types: a symptom that names both.
    pub fn swapped_errors(&self) -> Option<String> {
        match [&self.expected, &self.found].map(|it| outcome_of_summary(it)) {
            [AnswerKind::Rejected(expected), AnswerKind::Rejected(found)] if self.kind == DifferenceKind::Error => {
                Some(format!("returns {found} instead of {expected}"))
            }
            [AnswerKind::Rejected(expected), AnswerKind::ServerError] => {
                Some(format!("returns a server error instead of {expected}"))
            }
            _ => None,
        }
    }

    /// The symptom of a difference in the body. For example, `/Table/ItemCount` with nothing found "returns no
    /// ItemCount", and `/LastEvaluatedKey/../S` "returns wrong LastEvaluatedKey".
    fn symptom_in_body(&self) -> String {
        let mut names = self.at.split('/').skip(1).filter(|name| *name != ANY);
        let Some(outermost) = names.next() else {
            // Neither the spelling of a number nor a body that differs as a whole has a path.
            if self.at.ends_with(NUMBER_SPELLING) {
                return "writes a number in another form".to_owned();
            }
            return "returns another body".to_owned();
        };
        // No item is wrong if a whole field is missing or extra, such as an empty `Items` beside a count.
        if self.is_of_missing_or_extra_top_level_field() {
            // `INDEX_ORDER` is a member that Lookback derives from `Items`, so it goes by that name.
            let field = if outermost == INDEX_ORDER { "Items" } else { outermost };
            return self.symptom_of_field(field);
        }
        match outermost {
            "Item" | "Items" | "Responses" | "Count" => "returns wrong items".to_owned(),
            // Lists of different lengths cannot be the same items in another order.
            INDEX_ORDER if [&self.expected, &self.found].iter().any(|it| [ABSENT, "[]"].contains(&it.as_str())) => {
                "returns wrong items".to_owned()
            }
            INDEX_ORDER => "returns items in a wrong order".to_owned(),
            _ => {
                // Name the innermost member before `..`, which stands for the names of attributes.
                let innermost = names.take_while(|name| *name != "..").last();
                self.symptom_of_field(innermost.unwrap_or(outermost))
            }
        }
    }

    fn is_of_missing_or_extra_top_level_field(&self) -> bool {
        let is_in_one_response_only = self.expected == ABSENT || self.found == ABSENT;
        let is_top_level = self.at.matches('/').count() == 1;
        is_in_one_response_only && is_top_level
    }

    /// Says that `field` is missing, extra or wrong. If the difference lies inside its attributes, the field itself is
    /// in both responses, and so it is wrong even if one of them has nothing at that place.
    fn symptom_of_field(&self, field: &str) -> String {
        if self.at.contains(OMITTED_SEGMENTS) {
            format!("returns wrong {field}")
        } else if self.found == ABSENT {
            format!("returns no {field}")
        } else if self.expected == ABSENT {
            format!("returns an extra {field}")
        } else {
            format!("returns a wrong {field}")
        }
    }

    /// The calls that a report shows for this cause: `request`, and the read that has revealed a wrongly stored item,
    /// if any. Earlier calls of the item program are not kept.
    pub fn events(&self, request: &str) -> Vec<Event> {
        let mut events = vec![Event::new(NO_TIME_S, self.operation.name(), &plain::request_text(request))];
        if self.is_of_stored_item() {
            events.push(Event::new(NO_TIME_S, "(the item is read with GetItem)", ""));
        }
        events
    }

    /// Whether either service says that the condition of the request is false.
    fn is_of_condition(&self) -> bool {
        [&self.expected, &self.found].iter().any(|response| response.starts_with("ConditionalCheckFailed"))
    }

    /// Where the cause ranks among the failures of a report.
    pub fn severity(&self) -> Severity {
        match self.kind {
            // A wrongly evaluated condition makes or skips a write, so it is as severe as wrong items.
            DifferenceKind::Accepted | DifferenceKind::Refused if self.is_of_condition() => Severity::WrongItems,
            DifferenceKind::Body if self.tier() == Tier::Data => Severity::WrongItems,
            DifferenceKind::Unanswered => Severity::Crash,
            DifferenceKind::Refused => Severity::Rejection,
            DifferenceKind::Accepted => Severity::Acceptance,
            DifferenceKind::Body | DifferenceKind::Error | DifferenceKind::Message => Severity::Field,
        }
    }
}
