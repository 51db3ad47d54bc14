//! Collects the calls of a journal that explain a finding. `Journal::result` attaches them to the finding as a
//! [`Context`], from which reports print the [failure report](lookback_reporting::failure_report) of the failure.
//!
//! This module finds the failing call, and `relevance` and `feeds` the earlier ones that it depends on. A failure
//! report shows only the writes of one wrong item. All writes are kept here nevertheless, because the code that reports
//! the finding may later pick another of its wrong items as the example.
//!
//! A [`TimelineEntry`] is a request, an upload to S3 or a restart. A *change* is an entry that is no read, and so may
//! have changed the service.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::program::Program;
use lookback_client::Caller;
use lookback_client::Operation::{self, CreateTable, DeleteBackup, ListBackups};
use lookback_findings::failure_report::{Context, Earlier, EarlierCause, Last, ReportCalls, ReportItem, ReportWrite};
use lookback_findings::finding::{Finding, Got, StepId, StepKind, Tier, Wanted, reads_items};
use lookback_findings::json::{Json, elements};
use lookback_reporting::failure_report::Event;
use lookback_reporting::failure_report::plain::{self, TableDefinition};
use serde_json::Value;

use super::Journal;
use super::feeds::{feeding_steps, uses_variable};
use super::relevance::Relevance;
use super::split::SplitBatch;
use super::timeline::{Timeline, TimelineEntry};

/// This many findings of a case get events, and then only the first of each further step, unless the case has bulk
/// data.
const FINDINGS_MAX: usize = 12;
/// If at most this many changes precede the failing call, all count as relevant, even those of other tables.
const UNFILTERED_CHANGES_MAX: usize = 5;
/// The same for a shrunk program. Its failure needs what is left, even a call that seems to have nothing to do with it.
const UNFILTERED_SHRUNK_CHANGES_MAX: usize = 14;
/// A wrong field of a response depends on the items that were written if its JSON pointer contains one of these, as
/// `/ItemCount` does.
const FIELDS_THAT_DEPEND_ON_ITEMS: [&str; 3] = ["Count", "Size", "/ImportStatus"];
/// A failure is about billing if the name of a field of its request, or of the wrong field, contains one of these.
const BILLING_WORDS: [&str; 3] = ["BillingMode", "Throughput", "IndexUpdates"];
/// The operations whose outcome depends on the settings of a table.
const USES_OF_SETTINGS: [Operation; 7] = [
    Operation::DescribeTable,
    Operation::UpdateTable,
    Operation::DeleteTable,
    Operation::DescribeBackup,
    DeleteBackup,
    Operation::RestoreTableFromBackup,
    Operation::RestoreTableToPointInTime,
];

impl Journal {
    /// Attaches events to the first findings. Event times count only the case's own waits, so they are the same in
    /// every run.
    pub fn attach_events(&self, program: &Program, findings: &mut [Finding]) {
        let timeline = LazyCell::new(|| Timeline::of(self, program));
        let unfiltered_max = match program.is_shrunk {
            true => UNFILTERED_SHRUNK_CHANGES_MAX,
            false => UNFILTERED_CHANGES_MAX,
        };
        let mut previous_step = StepId::default();
        let mut quoted_request = None;
        // A finding without a tier is no defect. It only says that something was not checked.
        let defects = findings.iter_mut().filter(|it| it.tier().is_some());
        for (number, finding) in defects.enumerate() {
            if number >= FINDINGS_MAX && (finding.step == previous_step || program.has_bulk_data()) {
                continue;
            }
            // Only the first finding of a step quotes its request, so later findings of that step reuse the quote.
            if finding.request.is_some() || finding.step != previous_step {
                previous_step = finding.step.clone();
                quoted_request.clone_from(&finding.request);
            }
            let told = told_of(&timeline, program, finding, quoted_request.as_deref(), unfiltered_max);
            finding.told = told.map(Into::into);
        }
    }
}

/// The calls of one finding; `None` if the timeline has no call to which it could belong.
fn told_of(
    timeline: &Timeline<'_>,
    program: &Program,
    finding: &Finding,
    quoted_request: Option<&str>,
    unfiltered_max: usize,
) -> Option<Context> {
    let position = position_of_failing_call(&timeline.entries, finding, quoted_request)?;
    // If a table is missing because its creation was rejected, the failure report ends with that rejection instead.
    let failed_creation = position_of_failed_creation(finding, timeline.entries.get(..=position)?);
    let position = failed_creation.unwrap_or(position);
    let (earlier, from_failing) = timeline.entries.split_at(position);
    let (failing, later) = from_failing.split_first()?;
    let changes: Vec<&TimelineEntry<'_>> = earlier.iter().filter(|entry| is_change(entry)).collect();
    let relevance = match changes.len() > unfiltered_max {
        true => Relevance::of(failing, &changes),
        false => None,
    };
    // Of a rejected BatchWriteItem, show only the write that has caused the rejection.
    let split = SplitBatch::of(failing, later);
    let mut input = split.as_ref().map_or_else(|| failing.input(), |split| split.input.clone());
    // Wrong items are the result of all pages of a read, so do not show the cursor of the last page.
    if matches!(finding.step.kind, StepKind::Items { .. }) && !finding.got.is_error() {
        input.unset("ExclusiveStartKey");
    }

    let mut remarks = remarks_on_sending(failing) + remark_on_owner(program, failing);
    if let Some(split) = &split {
        remarks += &format!("({}) ", split.remark);
    }

    let mut calls = ReportCalls {
        earlier: Vec::new(),
        last: last_call(timeline, finding, failing, &input, &remarks),
        requested_keys: requested_keys(&input),
        recovery_points_s: recovery_points_s(timeline, &input),
        is_about_items: is_about_items(finding, failing),
    };
    let choice = Choice::new(program, finding, failing, &changes, relevance);
    add_earlier_calls(&mut calls, timeline, earlier, &choice);
    let cause = match failed_creation {
        Some(_) => Some(EarlierCause::FailedCreation {
            operation: failing.request?.operation,
            error: failing.error?.to_owned(),
            message: failing.message.unwrap_or_default().to_owned(),
        }),
        None => deleted_backup(finding, failing, &changes),
    };
    Some(Context::new(calls, cause, timeline.clock.clone(), finding))
}

/// Which of the earlier calls explain a failing one.
struct Choice {
    /// `None` if all changes are relevant.
    relevance: Option<Relevance>,
    /// The positions of the steps whose responses have fed the failing call, or a relevant one.
    feeding_steps: BTreeSet<usize>,
    /// Whether the failure is about billing or capacity, so that it matters how a table was defined.
    is_about_billing: bool,
    /// Whether the failure is about a table and not about its items, so that the settings with which that was created
    /// matter.
    is_about_settings: bool,
    /// If the failing call is one of a series of invalid requests: their operation. Those that were rejected explain
    /// nothing.
    invalid_operation: Option<Operation>,
}

impl Choice {
    fn new(
        program: &Program,
        finding: &Finding,
        failing: &TimelineEntry<'_>,
        changes: &[&TimelineEntry<'_>],
        relevance: Option<Relevance>,
    ) -> Self {
        let is_shown =
            |it: &&TimelineEntry<'_>| !it.is_write() && relevance.as_ref().is_none_or(|all| all.includes(it));
        let shown = changes.iter().copied().filter(is_shown).chain([failing]);
        let shown = BTreeSet::from_iter(shown.filter_map(|it| it.step.index));
        let input = failing.input();
        let fields = input.fields("").map(|(name, _)| name.as_str());
        let mut subjects = fields.chain(finding.pointer());
        let is_invalid = matches!(finding.wanted, Wanted::Error(_) | Wanted::Invalid(_));
        Self {
            feeding_steps: feeding_steps(program, &shown),
            is_about_billing: !input.has("KeySchema")
                && subjects.any(|it| BILLING_WORDS.iter().any(|word| it.contains(word))),
            is_about_settings: !is_about_items(finding, failing)
                && failing.operation().is_some_and(|it| USES_OF_SETTINGS.contains(&it)),
            relevance,
            invalid_operation: failing.operation().filter(|_| is_invalid && !program.is_shrunk),
        }
    }

    fn is_relevant(&self, change: &TimelineEntry<'_>) -> bool {
        let is_rejected_sibling = change.error.is_some()
            && change.fault.is_none()
            && self.invalid_operation.is_some_and(|it| change.operation() == Some(it));
        !is_rejected_sibling && self.relevance.as_ref().is_none_or(|it| it.includes(change))
    }

    /// Whether a failure report shows an entry that is no write. Of a read that was repeated, it shows the last try.
    fn shows(&self, entry: &TimelineEntry<'_>, next: Option<&TimelineEntry<'_>>) -> bool {
        if entry.is_read() {
            let is_last = next.is_none_or(|it| it.step != entry.step);
            let position = entry.step.index;
            // A failure report prints a table's ARN as the table's name, so the read that returned it adds nothing.
            let is_arn_of_table = matches!(entry.bound[..], [(it, _)] if it.ends_with("/TableArn"));
            return is_last && !is_arn_of_table && position.is_some_and(|it| self.feeding_steps.contains(&it));
        }
        let defines_cause = entry.operation() == Some(CreateTable)
            && (self.is_about_billing || self.is_about_settings && has_settings(&entry.input()));
        (is_change(entry) || defines_cause) && self.is_relevant(entry)
    }
}

/// Adds to `calls` every earlier write, marked as relevant or not, and the other entries that the `choice` shows.
fn add_earlier_calls(calls: &mut ReportCalls, timeline: &Timeline<'_>, earlier: &[TimelineEntry<'_>], choice: &Choice) {
    let definition = match choice.is_about_billing {
        true => TableDefinition::Billing,
        false => TableDefinition::Hidden,
    };
    for (position, entry) in earlier.iter().enumerate() {
        if let Some(written) = written_by(entry) {
            calls.earlier.push(Earlier::Write(ReportWrite {
                at_s: entry.at_s,
                is_relevant: choice.is_relevant(entry),
                written,
            }));
        } else if choice.shows(entry, earlier.get(position + 1)) {
            let input = entry.input();
            calls.recovery_points_s.extend(recovery_points_s(timeline, &input));
            let remarks = remarks_on_earlier_call(entry);
            let mut event = event(timeline, entry, &input, &remarks, definition);
            if entry.is_read() {
                event.details += &used_values(timeline, entry);
            }
            calls.earlier.push(Earlier::Call(event));
        }
    }
}

/// What later steps use of a response, as in ` returns EarliestRestorableDateTime=00:00:00`. Empty if that is no single
/// value.
fn used_values(timeline: &Timeline<'_>, entry: &TimelineEntry<'_>) -> String {
    let named = entry.bound.iter().map(|&(pointer, value)| {
        let name = pointer.rsplit('/').next().unwrap_or_default();
        (name, value.clone())
    });
    let since_start = |timestamp| timeline.clock.seconds_since_start(timestamp);
    match plain::request(&named.collect(), TableDefinition::Shown, &since_start) {
        values if values.is_empty() => values,
        values => format!(" returns {values}"),
    }
}

/// The position in `calls` of the call that a finding is about. `quoted_request` is the text of a request, as the
/// finding cites it.
///
/// Prefers the quoted call of the finding's step, then the last call of that step, and then the quoted call of any
/// step. A step that has sent no call of its own, such as one that looks into S3, gets the last one before it.
fn position_of_failing_call(
    calls: &[TimelineEntry<'_>],
    finding: &Finding,
    quoted_request: Option<&str>,
) -> Option<usize> {
    let is_of_step = |entry: &TimelineEntry<'_>| *entry.step == finding.step;
    let is_quoted = |entry: &TimelineEntry<'_>| quoted_request.is_some_and(|quote| entry.is_quoted_by(quote));
    let is_earlier = |entry: &TimelineEntry<'_>| entry.step.index.is_some() && entry.step.index < finding.step.index;
    calls
        .iter()
        .rposition(|entry| is_of_step(entry) && is_quoted(entry))
        .or_else(|| calls.iter().rposition(is_of_step))
        .or_else(|| calls.iter().position(is_quoted))
        .or_else(|| calls.iter().rposition(is_earlier))
}

/// Whether an entry may have changed something. Of the runner's preparation of tables, only the initial items are of
/// interest.
fn is_change(entry: &TimelineEntry<'_>) -> bool {
    let sets_up_table = entry.step.kind == StepKind::Preparation && !entry.is_write();
    !sets_up_table && !entry.is_read()
}

/// Whether a CreateTable asks for more than every table has.
fn has_settings(request: &Value) -> bool {
    let mut names = request.fields("").map(|(name, _)| name.as_str());
    names.any(|it| it != "TableName" && !plain::is_of_every_definition(it))
}

/// Whether writes of items can explain a finding.
fn is_about_items(finding: &Finding, failing: &TimelineEntry<'_>) -> bool {
    let pointer = finding.pointer().unwrap_or_default();
    finding.tier() == Some(Tier::Data)
        || finding.step.kind == StepKind::Export
        || failing.is_write()
        || failing.request.is_some_and(|it| reads_items(it.operation))
        || FIELDS_THAT_DEPEND_ON_ITEMS.iter().any(|word| pointer.contains(word))
}

/// The values of the fields of a request, at any depth, whose names pass a test. Items are not searched, because an
/// attribute may have any name.
fn values_of_fields(input: &Value, is_wanted: &dyn Fn(&str) -> bool) -> Vec<Value> {
    let mut values = Vec::new();
    for element in elements(input) {
        values.extend(values_of_fields(element, is_wanted));
    }
    for (name, value) in input.fields("") {
        if is_wanted(name) {
            values.push(value.clone());
        } else if name != "Item" {
            values.extend(values_of_fields(value, is_wanted));
        }
    }
    values
}

/// The keys that a request reads or changes. A case may send a `Key` that is empty or no object on purpose; it is left
/// out.
fn requested_keys(input: &Value) -> Vec<Value> {
    let mut keys = values_of_fields(input, &|name| name == "Key");
    keys.retain(|key| key.as_object().is_some_and(|attributes| !attributes.is_empty()));
    keys
}

/// The times that a restore or an export asks for, in seconds since the start.
fn recovery_points_s(timeline: &Timeline<'_>, input: &Value) -> Vec<u64> {
    let times = values_of_fields(input, &|name| name.ends_with("Time"));
    let timestamps_s = times.iter().filter_map(Value::as_f64);
    timestamps_s.filter_map(|it| u64::try_from(timeline.clock.seconds_since_start(it)?).ok()).collect()
}

/// The request or the uploaded file by which a change has written items; `None` if it has written none.
fn written_by(change: &TimelineEntry<'_>) -> Option<ReportItem> {
    if let Some(file) = change.upload {
        return Some(ReportItem::File(Arc::clone(file)));
    }
    let request = change.request.filter(|_| change.is_write())?;
    Some(ReportItem::Request { request: Arc::clone(request), remarks: remarks_on_earlier_call(change) })
}

/// What is unusual about how a call was sent: its caller and its fault, each in parentheses.
fn remarks_on_sending(entry: &TimelineEntry<'_>) -> String {
    let caller = match entry.request.map(|request| request.caller) {
        Some(Caller::OtherAccount) => "(as another account) ",
        Some(Caller::OtherRegion) => "(in another region) ",
        Some(Caller::Own) | None => "",
    };
    match entry.fault {
        Some(fault) => format!("{caller}({}, then a retry) ", fault.noun()),
        None => caller.to_owned(),
    }
}

/// Says so if a request names what another account or region has, which the short name of an ARN would hide.
fn remark_on_owner(program: &Program, entry: &TimelineEntry<'_>) -> &'static str {
    let uses = |name| (entry.step.index).is_some_and(|it| uses_variable(program, it, name));
    match (uses("other_account"), uses("other_region")) {
        (true, true) => "(naming another account and region) ",
        (true, false) => "(naming another account) ",
        (false, true) => "(naming another region) ",
        (false, false) => "",
    }
}

/// The caller, the fault and the error of a call before the failing one. The failing call needs no remark on its error,
/// which the failure report prints anyway.
fn remarks_on_earlier_call(entry: &TimelineEntry<'_>) -> String {
    match entry.error {
        Some(error) => format!("{}(fails with {error}) ", remarks_on_sending(entry)),
        None => remarks_on_sending(entry),
    }
}

/// The last event of a failure report: the failing call with `input` as its body, or the reading of an export's files
/// if those are wrong.
fn last_call(
    timeline: &Timeline<'_>,
    finding: &Finding,
    failing: &TimelineEntry<'_>,
    input: &Value,
    remarks: &str,
) -> Last {
    let is_of_description = finding.pointer().is_some_and(|it| it.starts_with("/ExportDescription"));
    if finding.step.kind == StepKind::Export && !finding.got.is_error() && !is_of_description {
        let download = timeline.downloads.iter().find(|(step, _)| **step == finding.step);
        return Last::ReadOfExport { at_s: failing.at_s, lines: download.map(|(_, file)| Arc::clone(file)) };
    }
    if ["object", "objects"].contains(&finding.operation().name()) && failing.is_read() {
        return Last::Call(Event::new(failing.at_s, "(the bucket is read)", ""));
    }
    let shown = event(timeline, failing, input, remarks, TableDefinition::Shown);
    Last::Call(shown)
}

/// Formats a request, an upload or a restart as a line of a failure report. Earlier writes are formatted later, when
/// the wrong item is chosen.
fn event(
    timeline: &Timeline<'_>,
    entry: &TimelineEntry<'_>,
    input: &Value,
    remarks: &str,
    definition: TableDefinition,
) -> Event {
    if let Some(file) = entry.upload {
        return Event::new(entry.at_s, "PutObject", &plain::names(&file.path));
    }
    let Some(request) = entry.request else {
        let restart = format!("({} and restart)", entry.fault.map_or("stop", Fault::noun));
        return Event::new(entry.at_s, &restart, "");
    };
    let details = match input {
        // A case may send a body that is no JSON.
        Value::Null => Value::from(String::from_utf8_lossy(&request.body)).to_string(),
        _ => plain::request(input, definition, &|timestamp| timeline.clock.seconds_since_start(timestamp)),
    };
    Event::new(entry.at_s, request.operation.name(), &format!("{remarks}{details}"))
}

/// If the last of the `calls` has failed because its table was never created, returns the position of the rejected call
/// that should have created it, such as a restore. That call may have no finding of its own, because a case may allow
/// its error.
fn position_of_failed_creation(finding: &Finding, calls: &[TimelineEntry<'_>]) -> Option<usize> {
    let reads_table = matches!(finding.step.kind, StepKind::Table | StepKind::Items { .. });
    if !reads_table || finding.got.reply()?.error.as_deref() != Some("ResourceNotFoundException") {
        return None;
    }
    let table = calls.last()?.request?.input().table_name.clone()?;
    // The retry after a fault may be rejected because the first try has succeeded.
    let is_rejected = |call: &TimelineEntry<'_>| call.error.is_some() && call.fault.is_none();
    let has_made_table = |call: &TimelineEntry<'_>| !is_rejected(call) && call.created_names().contains(&table);
    if calls.iter().any(has_made_table) {
        return None;
    }
    let position = calls.iter().rposition(|call| !call.is_read())?;
    let last_change = calls.get(position)?;
    (is_rejected(last_change) && !last_change.created_names().is_empty()).then_some(position)
}

/// Returns `DeletedBackup` if the finding is that ListBackups still lists a backup which the case has deleted.
fn deleted_backup(
    finding: &Finding,
    failing: &TimelineEntry<'_>,
    changes: &[&TimelineEntry<'_>],
) -> Option<EarlierCause> {
    if failing.operation() != Some(ListBackups) || !finding.pointer()?.starts_with("/BackupSummaries") {
        return None;
    }
    // A finding truncates a long response, which may cut off the backup. So prefer the unwanted entry that `$lacks`
    // names, if any.
    let listed = match (&finding.wanted, &finding.got) {
        (Wanted::Operator(name, unwanted), _) if name == "$lacks" => unwanted,
        (_, Got::Value(got)) => got,
        _ => return None,
    };
    let is_listed = |deletion: &&TimelineEntry<'_>| {
        let is_deletion = deletion.operation() == Some(DeleteBackup) && deletion.error.is_none();
        is_deletion
            && deletion
                .request
                .and_then(|it| it.input().backup_arn.as_ref())
                .is_some_and(|arn| listed.json.contains(arn))
    };
    changes.iter().any(is_listed).then_some(EarlierCause::DeletedBackup)
}
