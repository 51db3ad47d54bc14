//! The resources that a case has created, in the form that the state file of `--resume` stores, so that a later process
//! can delete them. At run time they are tracked in a [`Ledger`], the client's list of what the run owns.

use std::collections::BTreeSet;

use lookback_client::ledger::{Ledger, Resource};
use lookback_client::retry::Backoff;
use lookback_client::{Answer, Caller, RawAnswer, Request, Target};
use serde::{Deserialize, Serialize};

/// The tables, backups and buckets that a case has created and not yet deleted, as the file of `--resume` holds them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedResources {
    tables: BTreeSet<(Caller, String)>,
    backups: BTreeSet<(Caller, String)>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    buckets: BTreeSet<String>,
    /// The callers that created a table without a name, which some emulators allow.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    nameless: BTreeSet<Caller>,
}

impl CreatedResources {
    /// The saved form of a ledger.
    pub fn of(ledger: &Ledger) -> Self {
        let mut saved = Self::default();
        for resource in ledger.remaining().cloned() {
            match resource {
                Resource::Table(caller, name) => saved.tables.insert((caller, name)),
                Resource::Backup(caller, arn) => saved.backups.insert((caller, arn)),
                Resource::Bucket(name) => saved.buckets.insert(name),
                Resource::NamelessTable(caller) => saved.nameless.insert(caller),
                // Backups with unknown ARNs are found through their tables. A case owns no export or folder.
                Resource::BackupsOf(..) | Resource::RunningExport(_) | Resource::Folder { .. } => false,
            };
        }
        saved
    }

    /// Enters the resources into a ledger.
    pub fn added_to(&self, mut ledger: Ledger) -> Ledger {
        let saved = self.clone();
        for (caller, name) in saved.tables {
            ledger.adopt(Resource::Table(caller, name));
        }
        for (caller, arn) in saved.backups {
            ledger.adopt(Resource::Backup(caller, arn));
        }
        for name in saved.buckets {
            ledger.adopt(Resource::Bucket(name));
        }
        for caller in saved.nameless {
            ledger.adopt(Resource::NamelessTable(caller));
        }
        ledger
    }

    /// Whether there is nothing to delete.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Each table with its owner.
    pub fn tables(&self) -> impl Iterator<Item = (Caller, &str)> {
        self.tables.iter().map(|(caller, name)| (*caller, name.as_str()))
    }

    /// Adds the backups that ListBackups shows for the tracked tables, in case the response to a CreateBackup was lost.
    /// Only tables with a name of Lookback's are considered: another name may have had an earlier table, whose backups
    /// survive it.
    pub async fn find_backups(&mut self, target: &dyn Target) {
        let mut ledger = self.added_to(Ledger::default());
        let is_own = |name: &str| name.starts_with(lookback_account::names::PREFIX);
        let backoff = Backoff::default();
        for (caller, table) in self.tables().filter(|(_, name)| is_own(name)) {
            let owner = Ledger::new(table);
            let found = owner.find_backups(target, caller, table, &backoff).await;
            for backup in found.into_iter().flatten() {
                ledger.adopt(backup);
            }
        }
        *self = Self::of(&ledger);
    }

    /// Adds the table that a request creates if it takes effect. The caller must know that no other table has that
    /// name.
    pub(crate) fn note_sent(&mut self, request: &Request) {
        if request.operation.creates_table() {
            let success = RawAnswer { status: 200, ..RawAnswer::default() };
            let mut ledger = self.added_to(Ledger::default());
            ledger.note(request, Some(&Answer::new(success)));
            *self = Self::of(&ledger);
        }
    }
}
