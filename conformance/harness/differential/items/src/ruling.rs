//! Looks up what is known about a difference between the service's and the model's responses to a request of an item
//! program.
//!
//! The answer is a [`RowRuling`], usually from a row of `corpus/api/fields.txt`. It is either a *rule* that the service
//! breaks, or a *tolerance* that allows its outcome. A rule is the id of a *clause* (a stated rule of DynamoDB) or of a
//! *record* (a recorded response of AWS). The [`Weight`] of the ruling says whether the difference fails the run. One
//! without a ruling does.
//!
//! This file translates an [`ItemCause`], the class of a difference, into the terms of
//! [`lookback_case_format::knowledge`]. Reports store a cause as text, so the code has to inspect that text. For two
//! bodies that differ, `at` is the place, such as `/Item/../S`, where `..` stands for the names of attributes.
//! `expected` and `found` are the *shapes* of the model's and the service's values there, such as `a list`, `{}` or
//! `nothing`.

use lookback_case_format::knowledge::{self, AnswerKind, DifferingRequest, MemberDeviation, RowRuling, Weight};
use lookback_findings::finding::Tier;
use lookback_findings::json::{Json as _, anywhere};
use lookback_judge::baseline::harm::protects_items;
use lookback_traffic::program::{FIRST_TABLE, SECOND_TABLE};
use serde_json::Value;

use super::difference::{DifferenceKind, ItemCause, NUMBER_SPELLING, outcome_of_summary};
use super::normalise::INDEX_ORDER;
use super::places::OMITTED_SEGMENTS;
use crate::pages::NO_LAST_PAGE;

/// The rule by which a response without members has no body, and not `{}`.
const EMPTY_BODY: &str = "WIRE-014";

/// The members of a cancellation reason besides its item.
const MEMBERS_OF_REASON: [&str; 2] = ["Code", "Message"];
const REASONS: &str = "/CancellationReasons";

/// The placeholders of the tables that a program has created, and of their ARNs, each with a text that could stand in
/// its place.
const PLACEHOLDERS: [(&str, &str); 4] =
    [(FIRST_TABLE, "first"), (SECOND_TABLE, "second"), ("${t.arn}", "arn:first"), ("${u.arn}", "arn:second")];

impl ItemCause {
    /// How much a difference of this class counts against the service, given its `request`.
    pub fn weight(&self, request: &str) -> Weight {
        self.ruling(request).map_or(Weight::Firm, RowRuling::weight)
    }

    /// Whether the service has accepted a write whose condition fails.
    pub fn accepts_forbidden_write(&self) -> bool {
        let expected = outcome_of_summary(&self.expected);
        self.kind == DifferenceKind::Accepted
            && matches!(expected, AnswerKind::Rejected(error) if protects_items(error))
    }

    /// Whether the response has a member that the API lacks.
    pub fn is_of_unknown_member(&self) -> bool {
        self.kind == DifferenceKind::Body && matches!(self.ruling_of_body(), Some(RowRuling::UnknownMember))
    }

    /// Why the difference is not [firm](Weight::Firm).
    pub fn tolerance(&self, request: &str) -> Option<&'static str> {
        self.ruling(request)?.excuse()
    }

    /// The id of the clause or record that the service breaks, if the difference alone says which. `of_model` is the
    /// clause by which the model has rejected the request.
    pub fn rule(&self, request: &str, of_model: Option<&'static str>) -> Option<&'static str> {
        let [expected, found] = [&self.expected, &self.found].map(|it| outcome_of_summary(it));
        if of_model.is_some() && knowledge::is_wrongly_valid(expected, found) {
            return of_model;
        }
        let rule = self.ruling(request)?.rule()?;
        if self.tier() != Tier::Data {
            return Some(rule);
        }
        // The items are wrong. If options of a read have selected them, the rule about those options applies instead.
        knowledge::rule_of_items(self.operation, &request.parse().unwrap_or_default(), rule)
    }

    fn ruling(&self, request: &str) -> Option<RowRuling> {
        match self.kind {
            DifferenceKind::Unanswered => None,
            DifferenceKind::Message => self.ruling_of_message(),
            DifferenceKind::Body => self.ruling_of_body(),
            DifferenceKind::Accepted | DifferenceKind::Refused | DifferenceKind::Error => {
                self.ruling_of_outcomes(request)
            }
        }
    }

    fn ruling_of_message(&self) -> Option<RowRuling> {
        match outcome_of_summary(&self.expected) {
            AnswerKind::Rejected(error) => Some(knowledge::ruling_of_message(self.operation, error)),
            _ => None,
        }
    }

    fn ruling_of_outcomes(&self, request: &str) -> Option<RowRuling> {
        // The outcomes are those of a later read of the item, and not those of `request`, which is the write.
        if self.is_of_stored_item() {
            return None;
        }
        let mut named = request.to_owned();
        for (placeholder, name) in PLACEHOLDERS {
            named = named.replace(placeholder, name);
        }
        let call = DifferingRequest {
            operation: self.operation,
            request: &named.parse().unwrap_or_default(),
            has_missing_table: request.parse().is_ok_and(|it| names_missing_table(&it)),
            is_minimal: false,
        };
        let expected = outcome_of_summary(&self.expected);
        knowledge::ruling_of_outcomes(call, expected, outcome_of_summary(&self.found))
    }

    fn ruling_of_body(&self) -> Option<RowRuling> {
        // This precedes the test for a stored item, because the spelling of a number has the same ruling there.
        if self.at.ends_with(NUMBER_SPELLING) {
            return knowledge::ruling_of_spelling();
        }
        // A later read has shown that a write stored a wrong item. Only shrinking can tell which part of the write is
        // at fault.
        if self.is_of_stored_item() {
            return None;
        }
        let is_whole_body = self.at.is_empty();
        if is_whole_body {
            return self.are_both_bodies_empty().then_some(RowRuling::Rule(EMPTY_BODY));
        }
        let (pointer, mut deviation) = self.differing_member();
        let is_number_or_absent = ["a number", "nothing", "null"].contains(&self.found.as_str());
        if !is_number_or_absent && knowledge::is_number(self.operation, &pointer) {
            deviation = MemberDeviation::Type;
        }
        Some(knowledge::ruling_of_member(self.operation, &pointer, deviation))
    }

    /// The pointer to the member of DynamoDB's response that `at` lies in, and how that member differs.
    fn differing_member(&self) -> (String, MemberDeviation) {
        // Lookback itself adds two members to a response: one for the order of the items of an index, and one for a
        // read whose pages never end. Each gets the ruling of the real member that it is about.
        match self.outermost_member() {
            INDEX_ORDER => ("/Items".to_owned(), MemberDeviation::Value),
            NO_LAST_PAGE => ("/LastEvaluatedKey".to_owned(), MemberDeviation::Value),
            _ => self.differing_real_member(),
        }
    }

    /// Like [`Self::differing_member`], for a place in what the service has sent. A difference inside an attribute
    /// makes the value of the enclosing member wrong, whatever is missing or extra there.
    ///
    /// | `at` | member |
    /// | --- | --- |
    /// | `/CancellationReasons/../Code` | `/CancellationReasons/Code` |
    /// | `/CancellationReasons/../S` | `/CancellationReasons/Item` |
    /// | `/Attributes/../S` | `/Attributes` |
    /// | `/ScannedCount` | `/ScannedCount` |
    fn differing_real_member(&self) -> (String, MemberDeviation) {
        let item_of_reason = format!("{REASONS}/Item");
        match self.at.split_once(OMITTED_SEGMENTS) {
            Some((REASONS, name)) if MEMBERS_OF_REASON.contains(&name) => {
                (format!("{REASONS}/{name}"), self.deviation())
            }
            Some((REASONS, _attribute_type)) => (item_of_reason, MemberDeviation::Value),
            Some((member, _attribute_type)) => (member.to_owned(), MemberDeviation::Value),
            // The place is cut off at the list of reasons, but the value that differs is an object. Within a reason,
            // that is its item.
            None if self.at == REASONS && self.has_shape("an object") => (item_of_reason, self.deviation()),
            None => (self.at.clone(), self.deviation()),
        }
    }

    /// Whether either response has this shape at `at`. The words for shapes in this file have to match
    /// `places::describe_shape`.
    fn has_shape(&self, shape: &str) -> bool {
        self.expected == shape || self.found == shape
    }

    /// Whether one response has no body, and the other has the body `{}`.
    fn are_both_bodies_empty(&self) -> bool {
        self.has_shape("null") && self.has_shape("{}")
    }

    fn deviation(&self) -> MemberDeviation {
        let is_absent = |shape: &str| ["nothing", "null"].contains(&shape);
        let is_empty = |shape: &str| is_absent(shape) || ["{}", "[]", "false"].contains(&shape);
        if is_absent(&self.expected) {
            let is_empty = is_empty(&self.found);
            MemberDeviation::Extra { is_empty }
        } else if is_absent(&self.found) {
            let is_empty = is_empty(&self.expected);
            MemberDeviation::Missing { is_empty }
        } else {
            MemberDeviation::Value
        }
    }
}

/// Whether a request names a table other than those that its program has created.
fn names_missing_table(request: &Value) -> bool {
    let is_missing = |name: &str| PLACEHOLDERS.iter().all(|(placeholder, _)| *placeholder != name);
    let mut tables_of_batch = request.fields("RequestItems");
    let names_one = |part: &Value| {
        let name = part.text("TableName").or(part.text("ResourceArn"));
        name.is_some_and(is_missing)
    };
    tables_of_batch.any(|(name, _)| is_missing(name)) || anywhere(request, &names_one)
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_client::Operation;

    const TOLERANCE: &str = "a doubt";
    const NO_RULE: &str = "wrong, without a rule";
    const ACCEPTED: &str = "accepted";
    const INVALID: &str = "ValidationException: no";

    fn ruled(operation: &str, kind: DifferenceKind, at: &str, sides: [&str; 2], request: &str) -> &'static str {
        let cause = ItemCause {
            operation: operation.into(),
            kind,
            at: at.to_owned(),
            expected: sides[0].to_owned(),
            found: sides[1].to_owned(),
        };
        cause.ruling(request).map_or(NO_RULE, |it| it.rule().unwrap_or(TOLERANCE))
    }

    #[test]
    fn a_place_in_a_body_has_the_ruling_of_its_member() {
        let transaction = "TransactWriteItems";
        for (operation, at, sides, expected) in [
            ("Query", "/LastEvaluatedKey", ["an object", "nothing"], "ITEM-022"),
            ("Query", "/(no last page)", ["nothing", "a text"], "ITEM-022"),
            ("Query", "/ScannedCount", ["a number", "a number"], "ITEM-042"),
            ("UpdateItem", "/Attributes/../M", ["{}", "nothing"], "API-001"),
            ("UpdateItem", "/Attributes", ["nothing", "{}"], TOLERANCE),
            ("UpdateItem", "(stored)/Item/../S", ["a text", "a text"], NO_RULE),
            ("TransactGetItems", "/Responses/../S", ["a text", "a text"], "API-012"),
            (transaction, "/CancellationReasons", ["a list", "nothing"], "ITEM-018"),
            (transaction, "/CancellationReasons", ["nothing", "an object"], "API-002"),
            (transaction, "/CancellationReasons/../Message", ["a text", "a text"], TOLERANCE),
            ("GetItem", "", ["an object", "null"], NO_RULE),
            ("TagResource", "", ["null", "{}"], "WIRE-014"),
            ("GetItem", "/ConsumedCapacity/ReadCapacityUnits", ["nothing", "a number"], TOLERANCE),
            ("GetItem", "/ConsumedCapacity/ReadCapacityUnits", ["nothing", "a text"], "API-003"),
        ] {
            assert_eq!(ruled(operation, DifferenceKind::Body, at, sides, "{}"), expected, "{operation} {at}");
        }
    }

    #[test]
    fn the_clause_of_the_model_is_cited_only_if_the_request_was_taken_for_valid() {
        for (found, expected) in [
            (ACCEPTED, "ITEM-055"),
            ("ConditionalCheckFailedException: no", "ITEM-055"),
            ("ResourceNotFoundException: no", "API-023"),
        ] {
            let cause = ItemCause {
                operation: Operation::Scan,
                kind: DifferenceKind::Error,
                at: String::new(),
                expected: INVALID.to_owned(),
                found: found.to_owned(),
            };
            let rule = cause.rule(r#"{"TableName":"${t}"}"#, Some("ITEM-055"));
            assert_eq!(rule, Some(expected), "{found}");
        }
    }

    #[test]
    fn an_outcome_has_the_ruling_of_its_request() {
        let scan = r#"{"TableName":"${t}"}"#;
        let of_missing_table = r#"{"TableName":"${t}-none","Limit":0}"#;
        let with_size = r#"{"TableName":"${t}","FilterExpression":"size(a) > size(b)"}"#;
        let not_found = "ResourceNotFoundException: no";
        for (kind, sides, request, expected) in [
            (DifferenceKind::Refused, [ACCEPTED, INVALID], scan, "ITEM-021"),
            (DifferenceKind::Refused, [ACCEPTED, INVALID], with_size, NO_RULE),
            (DifferenceKind::Accepted, [INVALID, ACCEPTED], scan, "API-023"),
            (DifferenceKind::Error, [INVALID, not_found], scan, "API-023"),
            (DifferenceKind::Error, [INVALID, not_found], of_missing_table, TOLERANCE),
            (DifferenceKind::Error, [INVALID, "HTTP 500 InternalFailure: "], "{", "WIRE-008"),
            (DifferenceKind::Error, [INVALID, "HTTP 422 ValidationException: no"], scan, "API-023"),
            (DifferenceKind::Message, [INVALID, "ValidationException: other"], scan, TOLERANCE),
        ] {
            assert_eq!(ruled("Scan", kind, "", sides, request), expected, "{sides:?} {request}");
        }
    }
}
