//! Checks a page of a listing that a poll has [passed over](super), against the page that the same request returned
//! last.
//!
//! The earlier page may lack any entry, because each entry was absent once, and may have entries that were removed
//! since. It must not exceed its limit, have an entry that its request excludes, or describe a backup or a job in a way
//! that is [impossible](super::members) given the later page. A defect that the later page has too is left for the step
//! to report.

use lookback_client::Input;
use lookback_client::Operation::{self, ListBackups, ListContributorInsights, ListExports, ListImports, ListTables};
use lookback_client::body::table_name;
use lookback_differential_fields::fields::description::source_table;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::Json;
use serde_json::Value;

use super::members::Comparison;
use super::states::History;

/// A service may drop the fractional seconds of a time bound in a request.
const FRACTION_S_MAX: f64 = 0.999;

/// The cursors that name the last entry of their page. Other cursors are opaque, and may differ in each response.
const NAMING_CURSORS: [&str; 2] = ["/LastEvaluatedBackupArn", "/LastEvaluatedTableName"];

pub(super) struct Listing {
    operation: Operation,
    /// The member of the response that has the entries.
    entries: &'static str,
    /// The member of the request that limits them.
    limit: &'static str,
    /// The member that identifies an entry, if that is a backup or a job.
    arn: Option<&'static str>,
}

static LISTINGS: [Listing; 5] = [
    Listing { operation: ListBackups, entries: "BackupSummaries", limit: "Limit", arn: Some("BackupArn") },
    Listing { operation: ListExports, entries: "ExportSummaries", limit: "MaxResults", arn: Some("ExportArn") },
    Listing { operation: ListImports, entries: "ImportSummaryList", limit: "PageSize", arn: Some("ImportArn") },
    Listing { operation: ListTables, entries: "TableNames", limit: "Limit", arn: None },
    Listing {
        operation: ListContributorInsights,
        entries: "ContributorInsightsSummaries",
        limit: "MaxResults",
        arn: None,
    },
];

impl Listing {
    pub fn of(operation: Operation) -> Option<&'static Self> {
        LISTINGS.iter().find(|it| it.operation == operation)
    }

    /// Whether its entries are backups or jobs, which outlast their tables.
    pub fn is_of_recoveries(&self) -> bool {
        self.arn.is_some()
    }

    /// What makes the `earlier` response to a request impossible, given the `later` one.
    pub fn finding(&self, input: &Value, earlier: &Value, later: &Value, history: History<'_>) -> Option<Finding> {
        let pages = [earlier, later].map(|it| it.list(self.entries));
        let [entries, later_entries] = pages;
        let limit = input.at(self.limit).as_u64().unwrap_or(u64::MAX);
        if pages.map(|it| it.len() as u64 > limit) == [true, false] {
            let (pointer, list) = (format!("/{}", self.entries), earlier.field(self.entries));
            let wanted = Wanted::Words(format!("at most {limit} entries"));
            return Some(Finding::at(&pointer, wanted, Got::of(list)));
        }
        for pointer in NAMING_CURSORS.into_iter().filter(|_| entries == later_entries) {
            let cursors = earlier.text(pointer).zip(later.text(pointer));
            if cursors.is_some_and(|(cursor, later_cursor)| cursor != later_cursor) {
                let wanted = Wanted::words("the cursor that the same page has later");
                return Some(Finding::at(pointer, wanted, Got::of(earlier.field(pointer))));
            }
        }
        let applies_filters = !later_entries.iter().any(|it| self.excludes(input, it, history));
        entries.iter().enumerate().find_map(|(index, entry)| {
            let pointer = format!("/{}/{index}", self.entries);
            if applies_filters && self.excludes(input, entry, history) {
                let wanted = Wanted::words("an entry that the request selects");
                return Some(Finding::at(&pointer, wanted, Got::of(Some(entry))));
            }
            self.finding_of_entry(&pointer, entry, pages, history)
        })
    }

    fn finding_of_entry(
        &self,
        pointer: &str,
        entry: &Value,
        [entries, later_entries]: [&[Value]; 2],
        history: History<'_>,
    ) -> Option<Finding> {
        let member = self.arn?;
        let arn = entry.text(member);
        // The entry belongs to another case or client, which may change it at any time.
        if arn.is_some_and(|it| !it.contains(history.prefix)) {
            return None;
        }
        let compare = |later| Comparison::new(self.operation, entry, later, history);
        let has_arn_of = |one: &Value, other: &Value| one.at(member) == other.at(member);
        if let Some(later) = later_entries.iter().find(|it| has_arn_of(it, entry)) {
            return compare(later).of_one_state(pointer);
        }
        // The later page lacks this ARN. If no response has announced the ARN either, and a new entry of the later page
        // is otherwise identical, both are the same entry, and its earlier ARN was wrong.
        let without_arn = |entry: &Value| {
            let mut rest = entry.clone();
            rest.unset(member);
            rest
        };
        let is_new = |later: &&Value| !entries.iter().any(|it| has_arn_of(it, later));
        let mut new_entries = later_entries.iter().filter(is_new);
        let later = new_entries.find(|it| without_arn(it) == without_arn(entry))?;
        let is_unexplained = arn.is_none_or(|it| history.is_unannounced(it));
        is_unexplained.then(|| compare(later).of_one_state(pointer))?
    }

    /// Whether a filter or the cursor of a request rules out an entry.
    fn excludes(&self, input: &Value, entry: &Value, history: History<'_>) -> bool {
        if let Some(name) = entry.as_str() {
            return input.text("ExclusiveStartTableName") >= Some(name);
        }
        let arn = self.arn.and_then(|it| entry.text(it));
        let of_arn = arn.filter(|it| it.contains(":table/")).map(table_name);
        let listed = [entry.text("TableName"), entry.text("TableArn").map(table_name), of_arn];
        let is_other_table = |wanted| listed.into_iter().flatten().any(|it| it != wanted);
        let wanted_type = input.text("BackupType").unwrap_or("USER");
        let other_type = entry.text("BackupType").filter(|it| *it != wanted_type);
        let created_s = entry.at("BackupCreationDateTime").as_f64();
        let after_s = |bound| Some(created_s? - input.at(bound).as_f64()?);
        // A start ARN that names no backup stands for a position in the order of ARNs (LIST-BACKUPS-015). For the ARN
        // of a real backup the service decides the order, so only that backup itself is ruled out.
        let is_before_start = |(arn, start): (&str, &str)| {
            let is_invented = history.is_unannounced(start) && table_name(arn) == table_name(start);
            arn == start || (is_invented && arn < start)
        };

        source_table(&Input::of(input)).is_some_and(is_other_table)
            || (other_type.is_some() && wanted_type != "ALL")
            || after_s("TimeRangeLowerBound").is_some_and(|it| it < -FRACTION_S_MAX)
            || after_s("TimeRangeUpperBound").is_some_and(|it| it > FRACTION_S_MAX)
            || arn.zip(input.text("ExclusiveStartBackupArn")).is_some_and(is_before_start)
    }
}
