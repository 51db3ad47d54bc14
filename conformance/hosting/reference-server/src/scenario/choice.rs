//! The names and descriptions of the choices that a scenario can enable.

use std::fmt;

use lookback_reference::ChoiceKind as Kind;
use oorandom::Rand64;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// One way in which the service may legally deviate from its simplest (*exact*) behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choice {
    /// `None` if the choice is no [`Kind`] of the model.
    pub(super) kind: Option<Kind>,
    pub(super) name: &'static str,
    description: &'static str,
}

/// The name of the choice that tests a client's patience.
pub(super) const LONG_WAITS: &str = "long_waits";
pub(super) const BACKUPS_ENABLING: &str = "backups_enabling";
pub(super) const TIME_ZONE: Choice =
    Choice { kind: None, name: "time_zone", description: "the command's time zone was not UTC" };

pub(super) const SYSTEM_BACKUP_35_DAYS: Choice = Choice {
    kind: None,
    name: "system_backup_35_days",
    description: "a SYSTEM backup stayed for 35 days, although its table's recovery period was shorter",
};

/// Stored scenarios may name this choice. What it enabled is how the server behaves without any choice.
const STORED_DEFAULT: &str = "system_backup_expiry";

/// Each choice's kind, name and description. Partial batch results are not listed: they are injected as faults, which
/// identify the affected call.
#[rustfmt::skip]
const CHOICES: [(Kind, &str, &str); 20] = [
    (Kind::BackupCut, "backup_cut", "backups and exports read each item up to a minute before or after the request"),
    (Kind::BackupTime, "backup_time", "backups took 1 to 5 minutes"),
    (Kind::BackupSettings, "backup_settings", "backups recorded an OnDemandThroughput that was up to 5 minutes old"),
    (Kind::BackupsEnabling, BACKUPS_ENABLING, "a new table could not be backed up for some seconds after it was ACTIVE"),
    (Kind::SystemBackup, "system_backup", "a SYSTEM backup was listed only 5 to 10 seconds after DeleteTable"),
    (Kind::RestorableLag, "restorable_lag", "LatestRestorableDateTime lagged by 1 to 10 minutes instead of 5"),
    (Kind::WindowDays, "window_days", "the undocumented PointInTimeRecoveryWindowDays was missing"),
    (Kind::RestoreTime, "restore_time", "restores took up to 13 minutes"),
    (Kind::ExportTime, "export_time", "exports took 1 to 30 minutes"),
    (Kind::ExportStages, "export_stages", "the data files of an export appeared over up to 10 minutes, before its manifests"),
    (Kind::ExportRules, "export_rules", "exports rejected a recent ExportTime, or omitted items rewritten without a change"),
    (Kind::ImportTime, "import_time", "imports took up to 17 minutes"),
    (Kind::CreationTime, "creation_time", "a new table was CREATING for up to 8 seconds"),
    (Kind::Visibility, "visibility", "DescribeTable did not find a new table for up to 3 seconds"),
    (Kind::DeletionTime, "deletion_time", "a table was DELETING for up to 16 seconds"),
    (Kind::UpdateTime, "update_time", "changes of indexes, tags and other settings took seconds to minutes"),
    (Kind::Statistics, "statistics", "item counts and sizes were anywhere from current to 6 hours old"),
    (Kind::Expiry, "expiry", "expired items were deleted at any time within 2 days"),
    (Kind::IndexLag, "index_lag", "global indexes were up to 10 seconds behind"),
    (Kind::RestoreTime, LONG_WAITS, "restores took up to an hour, and polling did not shorten a wait"),
];

/// The same for AWS Backup.
#[rustfmt::skip]
const AWS_BACKUP_CHOICES: [(Kind, &str, &str); 4] = [
    (Kind::JobStart, "job_start", "backup jobs started up to 8 hours late, and read the table then or at the request"),
    (Kind::JobTime, "job_time", "jobs of AWS Backup took up to 80 minutes, or hours from cold storage"),
    (Kind::JobRules, "job_rules", "AWS Backup accepted requests that it could have rejected, or restored with AWS's own key"),
    (Kind::PointListing, "point_listing", "listings of AWS Backup were shuffled, had short pages, and lagged by up to 2 minutes"),
];

impl Choice {
    /// In the order of their drawing.
    fn all() -> impl Iterator<Item = Self> {
        let choice = |(kind, name, description)| Self { kind: Some(kind), name, description };
        let of_kinds = CHOICES.into_iter().chain(AWS_BACKUP_CHOICES).map(choice);
        of_kinds.chain([TIME_ZONE, SYSTEM_BACKUP_35_DAYS])
    }

    /// The kinds of all choices about DynamoDB itself, each once.
    pub fn kinds_of_dynamodb() -> Vec<Kind> {
        let choices = CHOICES.into_iter().filter(|it| it.1 != LONG_WAITS);
        choices.map(|(kind, ..)| kind).collect()
    }

    pub(super) fn is_of_aws_backup(&self) -> bool {
        AWS_BACKUP_CHOICES.iter().any(|it| it.1 == self.name)
    }

    pub(super) fn names() -> String {
        Vec::from_iter(Self::all().map(|it| it.name)).join(", ")
    }

    /// Picks at random the choices that a seed enables. Some are left out, because one long delay can hide the effect
    /// of another choice.
    pub(super) fn random_subset(seed: u64) -> Vec<Self> {
        let mut rng = Rand64::new(seed.into());
        // `Visibility` is picked rarely, because an SDK waiter that does not find its table sleeps for 20 real seconds.
        // The longer lifetime hides what the recorded one does to a runbook, so it is the exception.
        let probability = |choice: &Self| match choice.kind {
            Some(Kind::Visibility) => 0.05,
            _ if *choice == SYSTEM_BACKUP_35_DAYS => 0.25,
            _ => 0.75,
        };
        Self::all().filter(|choice| rng.rand_float() < probability(choice)).collect()
    }
}

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.description, self.name)
    }
}

impl std::str::FromStr for Choice {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::all().find(|choice| choice.name == name);
        found.ok_or_else(|| format!("unknown choice {name:?}, expected one of {}", Self::names()))
    }
}

impl Serialize for Choice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name)
    }
}

/// Reads the list of choices in a scenario's file.
pub(super) fn read_list<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Choice>, D::Error> {
    let names = Vec::<String>::deserialize(deserializer)?;
    let names = names.iter().filter(|name| *name != STORED_DEFAULT);
    names.map(|name| name.parse().map_err(serde::de::Error::custom)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_choice_is_selected_by_some_seeds_and_documented() {
        let page = include_str!("../../../../../corpus/choices.md");
        for choice in Choice::all() {
            let seeds = (1..=200).filter(|seed| Choice::random_subset(*seed).contains(&choice));
            assert!((3..=189).contains(&seeds.count()), "{choice}");
            assert!(page.contains(&format!("| `{}` | {} |", choice.name, choice.description)), "{choice}");
        }
    }
}
