//! Compares two descriptions of one table, backup or job from the same poll, member by member (a *member* is a JSON
//! field). `corpus/api/fields.txt` has a row for each member, whose class says how its value may change:
//!
//! | class | the earlier value is |
//! | --- | --- |
//! | a status | one that leads to the later one, or one that the table has had |
//! | `equal`, `count`, `lines` | the later one, or one that the table has had |
//! | `id`, `arn`, `kept`, `key`, `time`, `expiry` | the later one, unless the table has had several: the service chooses these |
//! | `near`, `past` | not after the later one |
//! | any other | anything |
//!
//! The values that a table has had come from a [replay on the reference model](super::states), and each member may show
//! a different state. While either description shows work in progress, only statuses, ids and ARNs are compared.

use std::collections::BTreeSet;

use lookback_case_format::knowledge::changes::{is_equal, says_nothing};
use lookback_case_format::knowledge::row_of_member;
use lookback_case_format::knowledge::table::{FieldClass, KnowledgeRow, Presence, Topic};
use lookback_client::Operation;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::{Json, anywhere, child, elements};
use lookback_findings::margins::LAG_WAIT_S;
use lookback_launch::unfinished::pending_status;
use serde_json::Value;

use super::states::History;

/// By how many seconds the same timestamp may differ between two responses.
const TIME_TOLERANCE_S: f64 = 1.0;

/// The members that identify an element of a list, whose order is not promised.
const IDENTIFIERS: [&str; 5] = ["IndexName", "AttributeName", "Key", "StreamArn", "TableName"];

const STATUSES_OF_RECOVERY: [&str; 3] = ["BackupStatus", "ExportStatus", "ImportStatus"];

/// Two descriptions of one table, backup or job.
#[derive(Clone, Copy)]
pub(super) struct Comparison<'c> {
    operation: Operation,
    /// Selects the rows of `fields.txt` that apply.
    topic: Topic,
    earlier: &'c Value,
    later: &'c Value,
    /// Whether both show that all work has ended.
    is_settled: bool,
    history: History<'c>,
}

/// One member or element. `None` stands for its absence.
struct Member<'m> {
    pointer: String,
    name: &'m str,
    earlier: Option<&'m Value>,
    later: Option<&'m Value>,
    /// The member's value in each state of the replay. Empty if the described resource has only one state.
    states: Vec<Option<&'m Value>>,
}

impl<'c> Comparison<'c> {
    pub fn new(operation: Operation, earlier: &'c Value, later: &'c Value, history: History<'c>) -> Self {
        // A deleted backup may be described with fewer members.
        let is_deleted = |it: &Value| it.is("BackupStatus", "DELETED");
        let is_settled = |it| pending_status(it).is_none() && !anywhere(it, &is_deleted);
        Self {
            operation,
            topic: Topic::Response,
            earlier,
            later,
            is_settled: is_settled(earlier) && is_settled(later),
            history,
        }
    }

    /// The first impossible member, if the subject no longer changes once its work has ended. `pointer` leads to the
    /// earlier description.
    pub fn of_one_state(self, pointer: &str) -> Option<Finding> {
        self.among(pointer, &[])
    }

    /// The same for a restored or imported table, which may show its restore for a while after it is ACTIVE
    /// (RESTORE-004).
    pub fn of_copy(self) -> Option<Finding> {
        let [earlier, later] = [self.earlier, self.later].map(|it| it.at("/Table/RestoreSummary"));
        let is_restoring = |it: &Value| *it.at("RestoreInProgress") == true;
        let is_at_one_stage = earlier.is_null() == later.is_null();
        let of_copy = Self {
            topic: Topic::Recovery,
            is_settled: self.is_settled && is_at_one_stage && !is_restoring(earlier),
            ..self
        };
        of_copy.of_one_state("")
    }

    /// The first member that none of the model's responses explains.
    pub fn of_states(self, states: &[Value]) -> Option<Finding> {
        self.among("", states)
    }

    fn among(self, pointer: &str, states: &[Value]) -> Option<Finding> {
        self.of_fields(&Member {
            pointer: pointer.to_owned(),
            name: "",
            earlier: Some(self.earlier),
            later: Some(self.later),
            states: states.iter().map(Some).collect(),
        })
    }

    fn of_member(self, member: &Member<'_>) -> Option<Finding> {
        if member.earlier == member.later {
            return None;
        }
        let row = row_of_member(self.topic, self.operation, &member.pointer)?;
        let has_states = member.states.iter().any(Option::is_some);
        let is_lawful = match (member.earlier, member.later) {
            _ if row.class == FieldClass::Cursor => true,
            (None, _) => self.may_be_missing(member, row),
            (Some(earlier), None) if !has_states => self.may_be_extra(member, earlier, row),
            (Some(Value::Object(_)), _) => return self.of_fields(member),
            (Some(Value::Array(_)), _) if row.class == FieldClass::Equal => {
                return self.of_elements(member);
            }
            (Some(earlier), _) => self.may_have_had(member, earlier, row),
        };
        let wanted = Wanted::words("what a later response has, or what it can have been before");
        (!is_lawful).then(|| Finding::at(&member.pointer, wanted, Got::of(member.earlier)))
    }

    fn of_fields(self, outer: &Member<'_>) -> Option<Finding> {
        let sides = outer.earlier.into_iter().chain(outer.later);
        let fields = sides.filter_map(Value::as_object).flatten();
        let names = BTreeSet::from_iter(fields.map(|(name, _)| name));
        names.into_iter().find_map(|name| {
            let states = outer.states.iter().flatten();
            self.of_member(&Member {
                pointer: child(&outer.pointer, name),
                name,
                earlier: field(outer.earlier, name),
                later: field(outer.later, name),
                states: states.map(|it| field(Some(it), name)).collect(),
            })
        })
    }

    fn of_elements(self, list: &Member<'_>) -> Option<Finding> {
        let sides = list.earlier.into_iter().chain(list.later);
        let mut all = sides.flat_map(|it| elements(it).iter().enumerate());
        all.find_map(|(index, element)| {
            self.of_member(&Member {
                pointer: child(&list.pointer, &index.to_string()),
                name: "",
                earlier: counterpart(list.earlier, element),
                later: counterpart(list.later, element),
                states: list.states.iter().map(|it| counterpart(*it, element)).collect(),
            })
        })
    }

    fn may_be_missing(self, member: &Member<'_>, row: &KnowledgeRow) -> bool {
        let is_empty =
            |it: Option<&Value>| it.is_none_or(|it| *it == false || it.as_array().is_some_and(Vec::is_empty));
        !self.is_settled
            || matches!(row.presence, Presence::Optional | Presence::Repeated)
            || is_empty(member.later)
            || member.states.iter().copied().any(is_empty)
    }

    fn may_be_extra(self, member: &Member<'_>, earlier: &Value, row: &KnowledgeRow) -> bool {
        !self.is_settled
            || matches!(row.presence, Presence::Optional | Presence::Required)
            || says_nothing(member.name, earlier)
            || row.alternatives.iter().any(|it| earlier == it)
    }

    fn may_have_had(self, member: &Member<'_>, earlier: &Value, row: &KnowledgeRow) -> bool {
        if member.name.ends_with("Status") {
            return self.may_have_had_status(member, earlier);
        }
        if !self.is_settled && !matches!(row.class, FieldClass::Id | FieldClass::Arn) {
            return true;
        }
        let times_s = earlier.as_f64().zip(member.later.and_then(Value::as_f64));
        let lead_s = times_s.map_or(0.0, |(earlier_s, later_s)| earlier_s - later_s);
        // The later response may be the staler one.
        let is_not_after = lead_s <= LAG_WAIT_S;
        match row.class {
            FieldClass::Equal | FieldClass::Count | FieldClass::Lines => member.has_had(earlier),
            FieldClass::Id | FieldClass::Arn | FieldClass::Kept | FieldClass::Key => member.has_had_another_value(),
            FieldClass::Time | FieldClass::Expiry => {
                lead_s.abs() <= TIME_TOLERANCE_S || (is_not_after && member.has_had_another_value())
            }
            FieldClass::Near | FieldClass::Past => is_not_after,
            _ => true,
        }
    }

    fn may_have_had_status(self, member: &Member<'_>, earlier: &Value) -> bool {
        let [status, later] = [Some(earlier), member.later].map(|it| it.and_then(Value::as_str));
        if STATUSES_OF_RECOVERY.contains(&member.name) {
            // Here too, the later response may be the staler one.
            let may_go_back = status != Some("DELETED") || self.history.may_have_deleted_backup();
            return leads_to(status, later) || (may_go_back && leads_to(later, status));
        }
        let is_pending = |it: Option<&str>| it.is_some_and(|it| it.ends_with("ING"));
        let mut statuses = member.states.iter().flatten().map(|it| it.as_str());
        let may_be_at_work = match member.name {
            "TableStatus" | "IndexStatus" => is_pending(status),
            // The status of the encryption or the warm throughput (records 10.22, 20.14).
            "Status" => status == Some("UPDATING"),
            // The model changes some settings at once, such as TTL.
            _ => is_pending(status) && member.has_changed() && !statuses.any(is_pending),
        };
        member.has_had(earlier) || may_be_at_work || (is_pending(later) && member.states.is_empty())
    }
}

impl Member<'_> {
    /// Whether the model has had more than one value here, counting absence as a value.
    fn has_changed(&self) -> bool {
        self.states.iter().any(|it| Some(it) != self.states.first())
    }

    /// Whether the model has had a value that the later response need not show.
    fn has_had_another_value(&self) -> bool {
        let mut values = self.states.iter().flatten();
        let first = values.next();
        (first.is_some() && self.later.is_none()) || values.any(|it| Some(it) != first)
    }

    fn has_had(&self, value: &Value) -> bool {
        let is_state = |value| self.states.iter().flatten().any(|it| is_equal(it, value));
        // A service may format a value in its own way, such as a resource policy. The model's values then prove
        // nothing.
        let is_unlike_model = self.later.is_some_and(|it| !is_state(it));
        self.later.is_some_and(|it| is_equal(it, value))
            || is_state(value)
            || (is_unlike_model && self.has_had_another_value())
    }
}

/// Whether a backup or a job may go from one status to another.
fn leads_to(status: Option<&str>, next: Option<&str>) -> bool {
    matches!(
        (status, next),
        (Some("CREATING" | "IN_PROGRESS"), _)
            | (Some("AVAILABLE"), Some("DELETED"))
            | (Some("CANCELLING"), Some("CANCELLED" | "FAILED"))
    )
}

fn field<'v>(outer: Option<&'v Value>, name: &str) -> Option<&'v Value> {
    outer?.get(name).filter(|it| !it.is_null())
}

/// The element of a list that stands for the same thing as `element`.
fn counterpart<'v>(list: Option<&'v Value>, element: &Value) -> Option<&'v Value> {
    let mut all = elements(list?).iter();
    all.find(|it| identity(it) == identity(element))
}

fn identity(element: &Value) -> &Value {
    let identifier = IDENTIFIERS.iter().find_map(|it| element.get(it));
    identifier.unwrap_or(element)
}
