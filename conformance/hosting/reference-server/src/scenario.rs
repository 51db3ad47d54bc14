//! The faults and choices of one run of `lookback rehearse`, which tests a user's program against a troublesome server,
//! and the file that `lookback serve --replay` reads.
//!
//! A *choice* is a behaviour that DynamoDB's documentation leaves open. It is either *exact* (the simplest behaviour)
//! or *adversarial* (the worst legal one).
//!
//! In that file, `nth` counts the calls of an operation since the server started, retries included. A fault with a
//! member `test` applies to the server of that test, and `description` is ignored. A file of version 1 replays as it
//! was recorded: all tests share one server, and polling skips the delay of `backups_enabling`.

mod choice;
mod session;
mod set_ups;
mod sleeps;
mod time_zone;

use std::path::Path;

use lookback_command::CommandError;
use lookback_faults::{PlacedFault, Rule, When};
use lookback_reference::Choices;
use serde::{Deserialize, Serialize};

use crate::server::faults::{self, Entry};
pub use choice::Choice;
use choice::{LONG_WAITS, SYSTEM_BACKUP_35_DAYS, TIME_ZONE};
pub(crate) use session::skip_to_awaited_event;
pub use session::{Activity, Session};
pub(crate) use set_ups::Mark;

/// The account of assumed roles and of all access keys that are not account numbers.
pub const ACCOUNT: &str = crate::server::accounts::DEFAULT_ACCOUNT;

/// The version of the file format.
const VERSION: u32 = 2;

/// The injected faults and the worst-case legal behaviours of one server run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scenario {
    /// The seed of generated identifiers, and of the delays and read times that the model picks.
    pub seed: u64,
    /// The behaviours for which the server picks the worst legal variant instead of the simplest.
    pub choices: Vec<Choice>,
    /// The faults to inject, each at the nth call of an operation.
    pub faults: Vec<PlacedFault>,
    /// Whether it is from a file of version 1. Its calls were counted on one server for all tests, and on a clock that
    /// skipped more.
    is_of_version_1: bool,
}

/// An operation, a kind of fault or a choice that is excluded from randomly generated scenarios.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exclusion(String);

impl std::str::FromStr for Exclusion {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let kinds = faults::KINDS.map(|(name, _)| name);
        if faults::is_operation(name) || kinds.contains(&name) || name.parse::<Choice>().is_ok() {
            return Ok(Self(name.to_owned()));
        }
        Err(format!(
            "give an operation such as CreateTable, a fault ({}) or a choice ({})",
            kinds.join(", "),
            Choice::names()
        ))
    }
}

impl Exclusion {
    /// Leaves out the choice under which the client has to sleep through what takes minutes.
    pub fn long_waits() -> Self {
        Self(LONG_WAITS.to_owned())
    }

    /// The name of the excluded operation, kind of fault or choice.
    pub fn name(&self) -> &str {
        &self.0
    }

    /// Whether this exclusion names the fault's operation or its kind.
    fn covers(&self, planned_fault: &PlacedFault) -> bool {
        self.0 == planned_fault.operation || faults::KINDS.contains(&(self.name(), planned_fault.fault.clone()))
    }
}

/// The JSON form of a [`Scenario`]. `F` is the type of a fault: [`Entry`] when writing, [`ValidFault`] when reading.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File<F> {
    version: Option<u32>,
    /// For human readers; ignored when loading.
    #[serde(default)]
    description: Vec<String>,
    seed: u64,
    #[serde(deserialize_with = "choice::read_list")]
    choices: Vec<Choice>,
    faults: Vec<F>,
}

/// A fault that is validated while it is parsed, so that an error has its line and column.
#[derive(Deserialize)]
#[serde(try_from = "Entry")]
struct ValidFault(PlacedFault);

impl TryFrom<Entry> for ValidFault {
    type Error = String;

    fn try_from(mut entry: Entry) -> Result<Self, String> {
        let test = entry.test.take();
        let Rule { operation: Some(operation), when: When::Nth(nth), fault } = faults::rule(entry)? else {
            return Err("a fault needs \"operation\" and \"nth\"".to_owned());
        };
        if !fault.affects(&operation) {
            return Err(format!(
                "this fault has no effect on {operation}: \"unprocessed\" needs a batch operation, \"short_page\" one with \
                 pages, \"stale_read\" a read of items, \"access_denied\" an export or import, and \"fail_job\" the start of a job"
            ));
        }
        let mut placed = PlacedFault::new(&operation, nth, fault);
        placed.test = test;
        Ok(Self(placed))
    }
}

impl Scenario {
    /// A scenario with the simplest behaviour throughout and no faults.
    pub fn empty(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Reads a saved scenario.
    ///
    /// # Errors
    /// The file cannot be read or is invalid.
    pub fn load(path: &Path) -> Result<Self, CommandError> {
        let text = lookback_command::read(path).map_err(|error| error.to_string());
        text.and_then(|text| Self::parse(&text)).map_err(|error| {
            CommandError(format!(
                "cannot replay {}: {error}; give a file that `lookback rehearse` has saved",
                path.display()
            ))
        })
    }

    fn parse(text: &str) -> Result<Self, String> {
        let file: File<ValidFault> = lookback_files::read(text, VERSION).map_err(|error| error.to_string())?;
        let faults: Vec<PlacedFault> = file.faults.into_iter().map(|valid| valid.0).collect();
        let mut calls = std::collections::BTreeSet::new();
        if let Some(duplicate) = faults.iter().find(|it| !calls.insert((&it.test, &it.operation, it.nth))) {
            return Err(format!("call {} of {} has two faults", duplicate.nth, duplicate.operation));
        }
        Ok(Self {
            seed: file.seed,
            choices: file.choices,
            faults,
            is_of_version_1: file.version.is_none_or(|it| it == 1),
        })
    }

    /// Writes the file that [`Scenario::load`] reads.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save(&self, path: &Path) -> Result<(), CommandError> {
        let entry = |planned_fault: &PlacedFault| {
            let mut entry = faults::entry(Rule {
                operation: Some(planned_fault.operation.clone()),
                when: When::Nth(planned_fault.nth),
                fault: planned_fault.fault.clone(),
            })?;
            entry.test.clone_from(&planned_fault.test);
            Some(entry)
        };
        let file = File {
            version: Some(if self.is_of_version_1 { 1 } else { VERSION }),
            description: self.describe(),
            seed: self.seed,
            choices: self.choices.clone(),
            faults: self.faults.iter().filter_map(entry).collect(),
        };
        let text = serde_json::to_string_pretty(&file).map_err(|error| CommandError(error.to_string()))?;
        lookback_command::write(path, &(text + "\n"))
    }

    /// One sentence for each choice and each fault.
    pub fn describe(&self) -> Vec<String> {
        let choices = self.choices.iter().map(|choice| match self.time_zone() {
            Some(zone) if *choice == TIME_ZONE => format!("{choice}: TZ={zone}"),
            _ => choice.to_string(),
        });
        choices.chain(self.faults.iter().map(ToString::to_string)).collect()
    }

    /// The number of faults and choices.
    pub fn size(&self) -> usize {
        self.choices.len() + self.faults.len()
    }

    /// Whether the client has to sleep through what takes minutes.
    pub fn has_long_waits(&self) -> bool {
        self.choices.iter().any(|it| it.name == LONG_WAITS)
    }

    /// The value of `TZ` for the client, unless it keeps the user's.
    pub fn time_zone(&self) -> Option<&'static str> {
        self.choices.contains(&TIME_ZONE).then(|| time_zone::of_seed(self.seed))
    }

    /// The reference model's configuration for this scenario.
    pub(crate) fn model_choices(&self) -> Choices {
        Choices {
            // Only these kinds of behaviour are adversarial; the others stay exact.
            applies_to: self.choices.iter().filter_map(|choice| choice.kind).collect(),
            has_long_restores: self.has_long_waits(),
            keeps_system_backups_35_days: self.choices.contains(&SYSTEM_BACKUP_35_DAYS),
            ..Choices::adversarial(self.seed)
        }
    }
}

#[cfg(test)]
mod tests {
    use lookback_faults::Fault;

    use super::*;

    #[test]
    fn a_saved_scenario_reads_back() {
        let fault = PlacedFault::new("GetObject", 2, Fault::Throttle);
        let mut of_a_test = fault.clone();
        of_a_test.test = Some("test_restore".to_owned());
        let scenario =
            Scenario { choices: Choice::random_subset(3), faults: vec![fault, of_a_test], ..Scenario::empty(u64::MAX) };
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("found.json");
        scenario.save(&path).unwrap();
        assert_eq!(Scenario::load(&path).unwrap(), scenario);
    }

    #[test]
    fn only_its_own_choice_keeps_a_system_backup_for_35_days() {
        for (choices, is_kept) in [
            ("", false),
            // Release 0.9.0 saved this name.
            (r#""system_backup_expiry","backup_cut""#, false),
            (r#""system_backup_35_days""#, true),
        ] {
            let file = format!(r#"{{"version":2,"seed":1,"choices":[{choices}],"faults":[]}}"#);
            let choices = Scenario::parse(&file).unwrap().model_choices();
            assert_eq!(choices.keeps_system_backups_35_days, is_kept, "{file}");
        }
    }

    #[test]
    fn invalid_scenario_files_are_rejected() {
        let scan = r#"{"operation":"Scan","nth":1,"kind":"throttle"}"#;
        for (choices, faults, expected) in [
            (r#""backup_cat""#, "", "backup_cut"),
            ("", scan.replace("Scan", "Scam").as_str(), "\"Scam\" at line 1"),
            ("", scan.replace("nth", "rate").as_str(), "needs \"operation\" and \"nth\""),
            ("", scan.replace("throttle", "unprocessed").as_str(), "batch operation"),
            ("", format!("{scan},{scan}").as_str(), "two faults"),
        ] {
            let error =
                Scenario::parse(&format!(r#"{{"seed":1,"choices":[{choices}],"faults":[{faults}]}}"#)).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
        assert!(Scenario::parse("{}").is_err());
        assert!(Scenario::parse(r#"{"version":3}"#).unwrap_err().contains("newer"));
    }
}
