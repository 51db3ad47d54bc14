//! The specification of the control plane. From the history alone it derives which tables, recovery windows, backups
//! and exports must, may or cannot exist, and checks each response against that. An unanswered call makes a state
//! uncertain.
//!
//! Another client could change any table, delete any backup or use up a rate limit. Under contracts other than
//! [`Contract::dynamodb_exclusive`] nothing is therefore known about tables, and only the rules remain that hold
//! whatever other clients do.
//!
//! Under every contract of DynamoDB:
//!
//! - Recovery. The latest restorable time is at most 10 minutes old. No time lies in the future or more than 36 days
//!   back.
//! - Backups. A deleted backup is gone. A SYSTEM backup cannot be deleted, and is gone 35 days and an hour after it was
//!   first listed. A listing repeats nothing.
//! - Exports. An export is described for 90 days and no longer.
//!
//! Only under `dynamodb-exclusive`:
//!
//! - Tables. The operations of backups, recovery and exports find a table that exists, and do not find one that does
//!   not. They may take 15 minutes to notice its creation or deletion. A restore does not take a name that is in use. A
//!   complete ListTables shows the tables that exist, and no deleted one.
//! - Recovery. Status, period and earliest time follow from the calls. A restore or export succeeds inside the window,
//!   and fails before it or without recovery. An incremental period lasts from 15 minutes to a day.
//! - Backups. A USER backup exists until it is deleted, and a SYSTEM backup until the second that it reports: after 35
//!   days, or after its table's recovery period. Each has a call that caused it, and one deletion leaves one SYSTEM
//!   backup. Each is in exactly the complete listings whose filters it matches.
//! - Exports. It is listed as long as its table exists. For eight hours, a repeated request with the same token starts
//!   no second export or import.
//! - Members of responses. Each agrees with its request and with earlier responses, by the relations that cases use
//!   too. For example, a restored table has the key, indexes and billing of its source or of the overrides, and a
//!   COMPLETED export stays so. A member that the history leaves out is not judged. A wrong value that the source's
//!   description shows too is reported under that CreateTable or DescribeTable.
//! - Rate limits. No call is throttled below its rate, and a throttled call has no effect.
//!
//! While a DeleteBackup is under way, a listing may show the backup or not. The same holds for any calls that overlap,
//! and for 15 minutes after a call that got no response: every response that fits a possible state passes. Only errors
//! about existence, disabled recovery and times are judged. Times and listings may be off by a minute, and after a move
//! of its clock the service has 10 real seconds to update its window. `dynamodb-exclusive` assumes that a table which
//! existed before the history has no recovery until a call enables it.

mod backups;
mod call;
mod calls;
mod expiry;
mod interval;
mod listings;
mod members;
mod outcomes;
mod rates;
mod tables;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::BTreeSet;

use lookback_protocol::time::{MINUTE_US, SECOND_US};
use serde_json::Value;
use serde_json::value::RawValue;

use self::call::{ControlCall, Outcome};
pub(crate) use self::calls::ControlCalls;
use self::interval::Interval;
use self::tables::Tables;
use crate::contract::{Contract, Promise, TimeMargins};
use crate::trace::{Clock, Trace};
use crate::verdict::{Fact, Violation, Witness};

/// The name of the contract which assumes that the history records every client of the account.
pub(crate) const EXCLUSIVE_CONTRACT_NAME: &str = "dynamodb-exclusive";

/// How late an unanswered or duplicated request can arrive: its signature expires then.
const ARRIVAL_DELAY_US_MAX: i64 = 15 * MINUTE_US;
/// How long the creation or deletion of a table may take. DynamoDB takes up to 16 s (TABLE-001, -012).
const SETTLING_US: i64 = 15 * MINUTE_US;
/// How long a change may take to show in listings and descriptions.
const VISIBILITY_US: i64 = MINUTE_US;
/// The uncertainty of the edges of a recovery window (CONSISTENCY-010).
const EDGE_TOLERANCE_US: i64 = MINUTE_US;
/// How long, in real time, a service's timers may take to catch up with a move of its clock.
const CATCH_UP_US: i64 = 10 * SECOND_US;

impl Contract {
    /// DynamoDB as documented, for a history of every request ever sent to one account and region, retries included.
    /// Rate limits, the lifetime of backups and the outcome of each call of the backup family are checked, too. The
    /// contract's name selects these rules.
    pub fn dynamodb_exclusive() -> Self {
        let mut contract = Self::dynamodb();
        // A table with an incremental export applied, or undone by its old images. The ends of the period are exact.
        let incremental = Promise {
            band_us: TimeMargins::both(MINUTE_US),
            sure_us: Some(TimeMargins::default()),
            clauses: vec!["EXPORT-INCR-024".to_owned()],
            ..Promise::default()
        };
        contract.artefacts.insert("incremental-export".to_owned(), incremental);
        Self {
            name: EXCLUSIVE_CONTRACT_NAME.to_owned(),
            about: "DynamoDB as documented, with no client but the recorded ones".to_owned(),
            ..contract
        }
    }
}

/// Whether something holds, as far as the history shows.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Truth {
    No,
    Maybe,
    Yes,
}

impl Truth {
    fn of(surely: bool, surely_not: bool) -> Self {
        match (surely, surely_not) {
            (true, false) => Self::Yes,
            (false, true) => Self::No,
            _ => Self::Maybe,
        }
    }

    /// What is known if either may be the case.
    fn or(self, other: Self) -> Self {
        if self == other { self } else { Self::Maybe }
    }
}

impl std::ops::Not for Truth {
    type Output = Self;

    fn not(self) -> Self {
        Self::of(self == Self::No, self == Self::Yes)
    }
}

/// The input of the rules.
struct Specification<'a> {
    calls: &'a ControlCalls,
    /// Whether the history has every request to the account. If not, `tables` is empty.
    is_exclusive: bool,
    tables: Tables<'a>,
    clock: &'a Clock,
    skew_us: i64,
}

impl Specification<'_> {
    /// A timestamp of the service as an interval on the recorder's clock, if it can be converted.
    fn on_recorder(&self, time: &Value) -> Option<Interval> {
        let at_us = time_us(time).filter(|it| self.clock.knows(*it))?;
        let (from_us, to_us) = self.clock.on_recorder_us(at_us);
        Some(Interval::new(from_us, to_us).widened(self.skew_us, self.skew_us))
    }

    /// What the service may take for the present during a call: its timers may not have noticed the last moves of its
    /// clock.
    fn present(&self, call: &ControlCall) -> Interval {
        let moves_us = &self.calls.moves_us;
        let moved_us = |count: usize| moves_us.get(count.wrapping_sub(1)).map_or(0, |it| it.1);
        let total_us = moved_us(moves_us.partition_point(|it| it.0 <= call.sent_us));
        let noticed_until_us = call.sent_us.saturating_sub(total_us).saturating_sub(CATCH_UP_US);
        let noticed_us = moved_us(moves_us.partition_point(|it| it.0.saturating_sub(it.1) < noticed_until_us));
        Interval::new(call.sent_us, call.returned_us).widened(total_us.saturating_sub(noticed_us), 0)
    }
}

fn parse(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

/// A timestamp, converted from seconds. `None` if it is too large for microseconds.
fn time_us(time: &Value) -> Option<i64> {
    let seconds = time.as_f64()?;
    (seconds.abs() < 1e12).then(|| (seconds * 1e6).round() as i64)
}

fn string_member<'a>(object: &'a Value, member: &str) -> Option<&'a str> {
    object.get(member)?.as_str()
}

fn violation(clause: &str, summary: String, expected: &str, facts: Vec<Fact>) -> Violation {
    let witness = Witness { expected: expected.to_owned(), ..Witness::new(summary, facts) };
    Violation::of_clause(clause, witness)
}

/// The first violation of each clause. Only DynamoDB's contracts give these guarantees; they
/// are recognised by citing a `SYSTEM-BACKUP-*` clause for SYSTEM backups.
pub(crate) fn judge(trace: &Trace, contract: &Contract) -> Vec<Violation> {
    let system_backup_guarantee = contract.promise("system-backup");
    let mut clauses = system_backup_guarantee.iter().flat_map(|guarantee| &guarantee.clauses);
    if !clauses.any(|clause| clause.starts_with("SYSTEM-BACKUP-")) {
        return Vec::new();
    }
    let (calls, is_exclusive) = (&trace.control_calls, contract.name == EXCLUSIVE_CONTRACT_NAME);
    let spec = Specification {
        calls,
        is_exclusive,
        tables: if is_exclusive { Tables::new(calls) } else { Tables::default() },
        clock: &trace.clock,
        skew_us: contract.skew_us,
    };
    let mut violations = backups::judge(&spec);
    violations.extend(outcomes::judge(&spec));
    violations.extend(listings::judge_exports(&spec));
    if is_exclusive {
        violations.extend(members::judge(calls));
        violations.extend(rates::judge(&spec));
        violations.extend(tokens::judge(&spec));
        violations.extend(listings::judge_tables(&spec));
    }
    let mut reported = BTreeSet::new();
    violations.retain(|violation| reported.insert(violation.clauses.clone()));
    violations
}
