//! The differences of a failure, each with its step and severity tier.
//!
//! A [`Failure`] names only its most severe step. A difference in another step has that step in front of its location:
//! `steps/7 DescribeTable -> /Table/TableStatus`. Checks that could not be made are listed in the same form.

use super::Tier;
use super::path::RecoveryPath;
use crate::pattern::Difference;
use crate::verdict::reason::ReasonKind;
use crate::verdict::{Failure, Verdict};

/// The pseudo-location for items that were not returned: a valid restore, export or import was rejected or never completed.
pub const NOT_RETURNED: &str = "(not returned)";
/// The pseudo-location for items that were not compared for another reason.
pub const NOT_COMPARED: &str = "(not compared)";

/// The pseudo-location for a throttle below the documented rate.
pub const RATE: &str = "(rate)";

/// Precedes the checksums that identify a difference in listed items.
pub(crate) const CHECKSUMS_START: &str = " [id ";

/// What is expected of a transaction that is sent a second time.
pub(crate) const REPEATED_TRANSACTION: &str =
    "TransactWriteItems to have no effect when its ClientRequestToken is repeated (ITEM-019)";

/// Separates the step from the location.
const SEPARATOR: &str = " -> ";

/// One difference, or one check that could not be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Finding<'a> {
    /// The step, such as `steps/2 CreateBackup`.
    pub step: &'a str,
    /// The displayed location: a JSON pointer, or a placeholder such as `(status)`. If the step accepts several alternative
    /// responses (`any_of`), the closest one is named in front.
    pub location: &'a str,
    pub expected: &'a str,
    /// The actual value, or the reason why the check could not be made.
    pub got: &'a str,
}

/// Prefixes a difference with its step, for steps other than the one that the failure names.
pub fn in_step(step: &str, difference: Difference) -> Difference {
    difference.below(&format!("{}{SEPARATOR}", step.replace(SEPARATOR, " > ")))
}

/// The placeholder location, such as `(unsupported)`, for a case that continued after a mismatch and then ended with neither
/// pass nor fail.
pub fn early_end_location(verdict: Verdict) -> String {
    format!("({})", verdict.word())
}

/// The findings of a failure. If a request got the wrong status or error type, differences in its body are omitted.
pub fn all(failure: &Failure) -> Vec<Finding<'_>> {
    let findings = failure.differences.iter().map(|difference| {
        let step_and_location = difference.at.split_once(SEPARATOR);
        let step_and_location = step_and_location.filter(|(step, _)| step.starts_with("steps/"));
        let (step, location) = step_and_location.unwrap_or((&failure.step, &difference.at));
        Finding {
            step,
            location,
            expected: &difference.expected,
            got: &difference.got,
        }
    });
    let wrong_statuses = findings.clone().filter(Finding::is_wrong_status_or_error);
    let steps_with_wrong_status: Vec<&str> = wrong_statuses.map(|finding| finding.step).collect();
    findings
        .filter(|it| !steps_with_wrong_status.contains(&it.step) || it.pointer().starts_with('('))
        .collect()
}

/// The verdict and its reason if only the findings that `is_counted` selects can fail the case. A check that was not made never
/// becomes a pass.
pub fn verdict_counting_only(
    failure: &Failure,
    is_counted: impl Fn(&Finding<'_>) -> bool,
) -> (Verdict, Option<String>) {
    let findings = all(failure);
    if findings.is_empty()
        || findings
            .iter()
            .any(|it| it.tier().is_some() && is_counted(it))
    {
        return (Verdict::Fail, None);
    }
    if let Some((verdict, why)) = findings
        .iter()
        .find_map(|it| Some((it.early_end_verdict()?, it.got)))
    {
        // A case that never saw the state that it tests, such as a transient table status, counts as unsupported.
        let state_not_reached = ReasonKind::parse(why).is_state_not_reached();
        let verdict = if state_not_reached {
            Verdict::Unsupported
        } else {
            verdict
        };
        return (verdict, Some(why.to_owned()));
    }
    match findings.iter().any(|it| it.location == NOT_COMPARED) {
        true => (
            Verdict::Indeterminate,
            Some(format!(
                "the items were not compared: {}",
                failure.summary()
            )),
        ),
        false => (Verdict::Pass, None),
    }
}

impl<'a> Finding<'a> {
    /// Whether the service returned wrong items. There were no items to compare if the read was rejected, or if the location is
    /// a placeholder such as `(status)` or [`NOT_RETURNED`].
    pub(crate) fn shows_wrong_items(&self) -> bool {
        let pointer = self.pointer();
        let is_error_answer = self.got.starts_with("HTTP ") && !self.got.starts_with("HTTP 200");
        self.tier() == Some(Tier::Data) && !pointer.starts_with('(') && !is_error_answer
    }

    /// The JSON pointer into the response, or a placeholder such as `(status)`: the location without `(closest of ...)` prefixes.
    pub fn pointer(&self) -> &'a str {
        let mut at = self.location;
        while let Some((_, inner)) = at
            .split_once(") ")
            .filter(|_| at.starts_with("(closest of "))
        {
            at = inner;
        }
        at
    }

    /// The JSON pointer into the response, with `*` for array indices, which depend on the order of a listing.
    pub fn wildcard_pointer(&self) -> String {
        let parts = self.pointer().split('/');
        let parts = parts.map(|part| part.parse::<usize>().map_or(part, |_| "*"));
        parts.collect::<Vec<_>>().join("/")
    }

    /// The checksums at the end of `got`.
    pub(crate) fn checksums(&self) -> Option<&'a str> {
        let (_, checksums) = self.got.strip_suffix(']')?.rsplit_once(CHECKSUMS_START)?;
        // An error message of the service may end in the same way.
        let is_from_item_comparison =
            matches!(self.operation(), "items" | "export") && !self.got.starts_with("HTTP ");
        (is_from_item_comparison && self.tier() == Some(Tier::Data)).then_some(checksums)
    }

    /// The actual value for people, who have no use for its checksums.
    pub fn got_without_checksums(&self) -> &'a str {
        let parts = self.checksums().and(self.got.rsplit_once(CHECKSUMS_START));
        parts.map_or(self.got, |(got, _)| got)
    }

    /// The clause that this difference breaks whatever its case is about. The expected text names it at its end, in parentheses.
    pub fn own_clause(&self) -> Option<&'a str> {
        let (_, id) = self.expected.strip_suffix(')')?.rsplit_once(" (")?;
        let (group, number) = id.rsplit_once('-')?;
        let is_id = group
            .bytes()
            .all(|it| it.is_ascii_uppercase() || it == b'-')
            && number.parse::<u16>().is_ok();
        is_id.then_some(id)
    }

    /// The call that went wrong. A step with generated writes makes several kinds, and names the wrong one in its expected text.
    pub(crate) fn blamed_operation(&self) -> &'a str {
        let named = self.expected.split_once(" to ");
        let named = named.filter(|_| self.operation() == crate::case::generated::WRITE);
        named.map_or(self.operation(), |(operation, _)| operation)
    }

    /// The step's label, without its position in the case file.
    pub fn label(&self) -> &'a str {
        // Skip the loop variables, which may contain spaces, as in `steps/0/do[e="B", n=2]/0 ListTables`.
        let rest = self
            .step
            .rsplit_once("]/")
            .map_or(self.step, |(_, rest)| rest);
        rest.split_once(' ').map_or(rest, |(_, label)| label)
    }

    /// The operation of the step, or else its kind, such as `items`, without the resource names that its case chose.
    pub fn operation(&self) -> &'a str {
        let label = self.label().trim_start_matches("all pages of ");
        label.split(' ').next().unwrap_or_default()
    }

    /// The severity: data, behaviour or wording. `None` for a check that could not be made, except that [`NOT_RETURNED`] counts
    /// as data.
    pub fn tier(&self) -> Option<Tier> {
        match self.location {
            NOT_RETURNED => Some(Tier::Data),
            NOT_COMPARED => None,
            _ if self.early_end_verdict().is_some() => None,
            _ => Some(Tier::of_difference(
                self.label(),
                self.pointer(),
                self.expected,
            )),
        }
    }

    /// The kind of backup, export or import that the compared items went through.
    pub fn recovery_path(&self) -> Option<RecoveryPath> {
        RecoveryPath::named_in(self.step)
    }

    /// Whether these items came from a backup, export or import, and a live table shows the same difference.
    pub fn is_same_on_live_table(&self) -> bool {
        self.step.ends_with(super::path::SAME_ON_LIVE_TABLE)
    }

    /// The verdict, if this finding marks an early end of the case.
    pub fn early_end_verdict(&self) -> Option<Verdict> {
        let word = self.location.strip_prefix('(')?.strip_suffix(')')?;
        Verdict::ALL
            .into_iter()
            .find(|verdict| verdict.word() == word)
    }

    /// Whether the HTTP status or the error type differs.
    pub fn is_wrong_status_or_error(&self) -> bool {
        matches!(self.pointer(), "(status)" | "(error)")
    }

    /// Whether a valid request was rejected.
    pub fn is_wrong_rejection(&self) -> bool {
        self.is_wrong_status_or_error()
            && (self.expected == "HTTP 200" || self.expected.ends_with(" to succeed"))
    }

    /// Whether a request was accepted that has to be rejected.
    pub fn is_wrong_acceptance(&self) -> bool {
        self.is_wrong_status_or_error() && self.got == "HTTP 200"
    }

    /// The returned status and error type, without the message.
    pub fn status_and_error(&self) -> &'a str {
        self.got.split(':').next().unwrap_or_default()
    }

    /// Describes the difference without names, times or messages, so that cases with the same cause get the same text.
    pub fn cause(&self) -> String {
        match self.operation() {
            "table" if self.pointer() == "/Table/TableStatus" => {
                format!(
                    "DescribeTable reports {} instead of {}",
                    self.status_and_error(),
                    self.expected
                )
            }
            _ => self.cause_by(self.blamed_operation()),
        }
    }

    /// The cause, as a defect of `operation`.
    pub(super) fn cause_by(&self, operation: &str) -> String {
        let member = self.wildcard_pointer();
        let path = self
            .recovery_path()
            .map_or("live table", RecoveryPath::display_name);
        let is_resource_status = member.ends_with("Status") && self.got != "nothing";
        match self.tier() {
            Some(Tier::Data) if self.location == NOT_RETURNED => format!("{path}: {}", self.got),
            Some(Tier::Data) if self.recovery_path().is_some() => format!("{path}: wrong items"),
            Some(Tier::Data) if operation == "items" || self.is_same_on_live_table() => {
                format!("{path}: wrong items")
            }
            Some(Tier::Data) => format!("{path}: wrong items from {operation}"),
            _ if self.expected == REPEATED_TRANSACTION => {
                "TransactWriteItems ignores its ClientRequestToken".to_owned()
            }
            _ if self.is_wrong_rejection() => format!(
                "{operation} rejects a valid request with {}",
                self.status_and_error()
            ),
            _ if self.is_wrong_acceptance() && operation != self.operation() => {
                format!(
                    "{operation} succeeds, but has{}",
                    self.expected.trim_start_matches(operation)
                )
            }
            _ if self.is_wrong_acceptance() => {
                format!("{operation} succeeds instead of {}", self.expected)
            }
            _ if self.is_wrong_status_or_error() => format!(
                "{operation} returns {} instead of {}",
                self.status_and_error(),
                self.expected
            ),
            _ if member == RATE => format!("{operation} is throttled below its documented rate"),
            _ if member == "(message)" => format!("{operation} returns another message"),
            _ if member.is_empty() => format!("{operation} has another result"),
            _ if is_resource_status => format!(
                "{operation} reports {} at {member}",
                self.status_and_error()
            ),
            _ if self.got == "nothing" => format!("{operation} lacks {member}"),
            _ if ["nothing", super::NO_SUCH_MEMBER].contains(&self.expected) => {
                format!("{operation} has an extra {member}")
            }
            _ => format!("{operation} differs at {member}"),
        }
    }
}
