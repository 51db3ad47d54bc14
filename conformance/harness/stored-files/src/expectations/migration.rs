//! Adapts an expectation file of an earlier release, in memory, for one run of `check`. The file on disk keeps an old
//! entry until an update runs its case.
//!
//! Each entry records the *revision* of the runner that wrote it. Each constant below is the first revision whose
//! entries can be trusted in one respect.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::program::GENERATED;
use lookback_client::Operation::ListBackups;

use crate::expectations::ran::Age;
use crate::expectations::{Expectations, OWN};

/// Release 0.2.0, which had the first revision of the runner, ended cases earlier and so listed fewer differences.
const COMPARABLE_REVISION_MIN: u32 = 2;
/// Up to release 0.3.0, what was blamed for wrong items (a recovery path or the source table) depended on which cases
/// had run before, and not on evidence about each item.
const BLAMING_REVISION_MIN: u32 = 3;
/// Up to release 0.9.0, a case that did not find its own backup in a ListBackups response went on with another backup.
const OWN_BACKUP_REVISION_MIN: u32 = 5;

/// Removes from `file` what can no longer be trusted, and returns the age of each case's entry, by case id.
pub(crate) fn migrate(file: &mut Expectations, cases: &[Case]) -> BTreeMap<String, Age> {
    let ages = BTreeMap::from_iter(cases.iter().map(|it| (it.id.clone(), age_of(file, it))));
    for (id, known) in &mut file.differences {
        let revision = file.ran.get(id).map(|it| it.revision);
        if revision < Some(BLAMING_REVISION_MIN) {
            known.forget_blame();
        }
    }
    // A user may have changed a case of their own in any way.
    for case in cases.iter().filter(|it| it.id.starts_with(OWN)) {
        if !file.has_recorded(case) {
            file.ran.remove(&case.id);
        }
    }
    ages
}

/// The user's own cases and the generated programs are always current, and so is what the user has written into a file.
fn age_of(file: &Expectations, case: &Case) -> Age {
    let is_listed = file.expectations.contains_key(&case.id);
    let revision_min = match is_listed && uses_listed_backup(case) {
        true => OWN_BACKUP_REVISION_MIN,
        false => COMPARABLE_REVISION_MIN,
    };
    match file.ran.get(&case.id) {
        _ if case.id.starts_with(OWN) || case.id.starts_with(GENERATED) => Age::Current,
        Some(it) if it.revision >= revision_min && file.has_recorded(case) => Age::Current,
        Some(_) => Age::Outdated,
        None if file.hides_what_ran() && is_listed => Age::Outdated,
        None if file.hides_what_ran() => Age::Unknown,
        None if is_listed || file.ran.is_empty() || file.not_run.contains(&case.id) => Age::Current,
        None => Age::NoEntry,
    }
}

fn uses_listed_backup(case: &Case) -> bool {
    let mut calls = case.program().calls();
    calls.any(|it| it.call == ListBackups && !it.bind.is_empty())
}

impl Expectations {
    /// Whether the file does not say which cases ran. Release 0.1d and earlier listed only the cases that did not pass.
    pub(crate) fn hides_what_ran(&self) -> bool {
        self.ran.is_empty() && self.not_run.is_empty() && !self.measured_on.is_empty()
    }

    /// Whether the entry of a case is recent enough for its blame of wrong items to rest on evidence about each item.
    pub fn has_evidence_of_blame(&self, id: &str) -> bool {
        self.ran.get(id).map(|it| it.revision) >= Some(BLAMING_REVISION_MIN)
    }
}
