//! Appends the steps that list backups, exports and imports. A client that lost the response to its request can find
//! the job only through a listing.
//!
//! Other clients may add entries, so a step asserts that the known ones are listed, and that each filter leaves out one
//! that it excludes.

use lookback_case_format::program::build;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::operation::{Name, Number};
use crate::random::Random;
use crate::state::backups::Backup;
use crate::state::listings::{BackupFilter, ListedBackups, is_before};
use crate::step::{call_on_table, full_name, variable, variable_name, without_nulls};
use crate::time::Time;
use crate::{Api, Machine};

/// The random stream from which `list_any_backups` chooses a backup and the options of its listing.
const BACKUP_LISTING_STREAM: u64 = 1;

/// How many pages a listing of backups is split into, if it has a limit.
const BACKUP_PAGE_COUNT: usize = 2;
/// How often a listing of backups has a limit, and how often it has each of the two bounds.
const LIMIT_PERCENT: u32 = 75;
const BOUND_PERCENT: u32 = 50;

/// How an operation returns its pages.
pub(super) struct Paging {
    operation: Api,
    /// The field that identifies an entry.
    arn_field: &'static str,
    /// The JSON pointer to the entries of a page.
    entries: &'static str,
    /// The JSON pointer to the cursor of a page.
    cursor: &'static str,
    /// The field of the next request that takes the cursor.
    cursor_field: &'static str,
}

pub(super) const BACKUPS: Paging = Paging {
    operation: Api::ListBackups,
    arn_field: "BackupArn",
    entries: "/BackupSummaries",
    cursor: "/LastEvaluatedBackupArn",
    cursor_field: "ExclusiveStartBackupArn",
};

const EXPORTS: Paging = Paging {
    operation: Api::ListExports,
    arn_field: "ExportArn",
    entries: "/ExportSummaries",
    cursor: "/NextToken",
    cursor_field: "NextToken",
};

const IMPORTS: Paging = Paging {
    operation: Api::ListImports,
    arn_field: "ImportArn",
    entries: "/ImportSummaryList",
    cursor: "/NextToken",
    cursor_field: "NextToken",
};

/// The ARNs that a listing has to have, and some that it must not have.
#[derive(Default)]
pub(super) struct Arns {
    pub included: Vec<String>,
    pub excluded: Vec<String>,
}

impl Machine {
    /// Lists the backups of a random table, the exports of this table, and the imports.
    pub fn list_jobs(&mut self, name: Name, page_size: Option<usize>) {
        self.list_any_backups(self.seed);
        self.list_exports(name, page_size);
        self.list_imports(page_size);
        self.list_imports_of_one_table();
    }

    fn list_exports(&mut self, name: Name, page_size: Option<usize>) {
        let mut arns = Arns::default();
        for (number, export) in self.state.exports.iter().enumerate() {
            if !self.state.is_export_still_described(number) {
                continue;
            }
            if export.snapshot.table == self.state.position(name) {
                arns.included.push(variable("export", number));
            } else if export.request.table != name {
                // One export of another table is enough to show whether the filter works.
                arns.excluded = vec![variable("export", number)];
            }
        }
        if arns.included.is_empty() {
            return;
        }
        let input = json!({ "TableArn": self.arn(name), "MaxResults": page_size });
        self.label_next_steps("listing of jobs", "EXPORT-API-010");
        if arns.excluded.is_empty() {
            self.origin.idle_fields.push("/TableArn".to_owned());
        }
        self.list(&EXPORTS, input, &arns);
    }

    /// A table has one import, so only the listing of the whole account has a second page.
    fn list_imports(&mut self, page_size: Option<usize>) {
        let imports = self.state.described_imports();
        let arns = Arns { included: imports.into_iter().map(|import| import.arn).collect(), excluded: Vec::new() };
        if !arns.included.is_empty() {
            self.label_next_steps("listing of jobs", "IMPORT-043");
            self.list(&IMPORTS, json!({ "PageSize": page_size }), &arns);
        }
    }

    /// Lists the import of one table, if there is an import of another table that the listing must not have.
    fn list_imports_of_one_table(&mut self) {
        let imports = self.state.described_imports();
        // A table without a name is never deleted or replaced, so its ARN still stands for it.
        let Some(wanted) = imports.iter().rfind(|import| import.name.is_none()) else {
            return;
        };
        let Some(other) = imports.iter().rfind(|it| it.full_name != wanted.full_name) else {
            return;
        };
        let number = self.next_number();
        let describe = call_on_table(Api::DescribeTable, &wanted.full_name)
            .bind(variable_name("imported", number), "/Table/TableArn");
        let arns = Arns { included: vec![wanted.arn.clone()], excluded: vec![other.arn.clone()] };
        self.label_next_steps("listing of jobs", "IMPORT-043");
        self.send(describe);
        let input = json!({ "TableArn": variable("imported", number) });
        self.list(&IMPORTS, input, &arns);
    }

    /// Like [`Self::list_backups`], with the random choices of this seed.
    pub fn list_any_backups(&mut self, seed: u64) {
        self.list_backups(&mut SeededRng::new(seed, BACKUP_LISTING_STREAM));
    }

    /// Picks a random backup, and lists the backups of its table with random filters that select it.
    pub fn list_backups(&mut self, rng: &mut SeededRng) {
        let Some(drawn) = rng.choose(&self.state.existing_backups()) else {
            return;
        };
        let backup = self.state.backup(drawn);
        // A probe must not find a feature broken because of a filter.
        let filter =
            if self.is_random() { self.any_filter_that_selects(rng, backup) } else { self.plain_filter(backup) };
        let listed = self.state.listed_backups(filter);
        if listed.included.is_empty() {
            return;
        }

        let page_size = listed.included.len().div_ceil(BACKUP_PAGE_COUNT);
        let instant = |number| variable("instant", number);
        let input = json!({
            "TableName": full_name(filter.table),
            "Limit": rng.chance(LIMIT_PERCENT).then_some(page_size),
            "BackupType": filter.backup_type,
            "TimeRangeLowerBound": filter.lower_bound.map(instant),
            "TimeRangeUpperBound": filter.upper_bound.map(instant),
        });
        let arn = |&number: &Number| variable("backup", number);
        let excluded = listed.excluded_by.values().chain(&listed.deleted);
        let arns = Arns { included: listed.included.iter().map(arn).collect(), excluded: excluded.map(arn).collect() };
        self.label_next_steps("listing of backups", clause_of(filter));
        self.origin.idle_fields = self.idle_fields_of(filter, &listed);
        self.list(&BACKUPS, input, &arns);
    }

    /// The filter that names only the table of a backup.
    fn plain_filter(&self, backup: &Backup) -> BackupFilter {
        BackupFilter {
            table: self.state.table_of(backup.snapshot).name,
            backup_type: None,
            lower_bound: None,
            upper_bound: None,
        }
    }

    /// A random filter that selects a backup. Its bounds are the saved times nearest to that backup, which exclude the
    /// most others.
    fn any_filter_that_selects(&self, rng: &mut SeededRng, backup: &Backup) -> BackupFilter {
        let instants = &self.state.instants;
        let is_earlier = |&instant: &Time| is_before(instant, backup.created) == Some(true);
        let is_later = |&instant: &Time| is_before(backup.created, instant) == Some(true);
        let mut filter = self.plain_filter(backup);
        if rng.chance(BOUND_PERCENT) {
            filter.lower_bound = instants.iter().rposition(is_earlier);
        }
        if rng.chance(BOUND_PERCENT) {
            filter.upper_bound = instants.iter().position(is_later);
        }
        filter.backup_type = if backup.is_system() {
            rng.one_of(&[Some("SYSTEM"), Some("ALL")])
        } else {
            rng.one_of(&[None, None, Some("USER"), Some("ALL")])
        };
        filter
    }

    /// The paths of the fields of a ListBackups that a service could ignore, and still return what is expected.
    fn idle_fields_of(&self, filter: BackupFilter, listed: &ListedBackups) -> Vec<String> {
        let mut idle = Vec::new();
        for field in ["TableName", "TimeRangeLowerBound", "TimeRangeUpperBound"] {
            if !listed.excluded_by.contains_key(field) {
                idle.push(format!("/{field}"));
            }
        }
        let Some(backup_type) = filter.backup_type else {
            return idle;
        };
        let has_listed = |is_system: bool| {
            let mut included = listed.included.iter();
            included.any(|&number| self.state.backup(number).is_system() == is_system)
        };
        let meets_both_types = listed.excluded_by.contains_key("BackupType") || (has_listed(true) && has_listed(false));
        if !meets_both_types {
            idle.push("/BackupType".to_owned());
            idle.push(format!("/BackupType={backup_type}"));
        }
        idle
    }

    /// Follows a listing to its end, and compares the entries of all its pages.
    pub(super) fn list(&mut self, listing: &Paging, input: Value, arns: &Arns) {
        let entry = |arn: &String| json!({ listing.arn_field: arn });
        let included: Vec<Value> = arns.included.iter().map(entry).collect();
        let mut pattern = json!({ "$contains": included });
        if !arns.excluded.is_empty() {
            let mut patterns = vec![pattern];
            for arn in &arns.excluded {
                patterns.push(json!({ "$lacks": entry(arn) }));
            }
            pattern = json!({ "$all": patterns });
        }
        let paging = [listing.entries, listing.cursor, listing.cursor_field];
        self.push(build::pages(listing.operation, without_nulls(input), paging, Some(pattern)));
    }
}

/// The clause about the most specific filter of a ListBackups.
fn clause_of(filter: BackupFilter) -> &'static str {
    if filter.lower_bound.is_some() || filter.upper_bound.is_some() {
        "LIST-BACKUPS-009"
    } else if filter.backup_type.is_some() {
        "LIST-BACKUPS-002"
    } else {
        "LIST-BACKUPS-001"
    }
}
