//! The ledger of a suspended case.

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
    pub(crate) fn of(ledger: &Ledger) -> Self {
        let mut saved = Self::default();
        for resource in ledger.remaining().cloned() {
            match resource {
                Resource::Table(caller, name) => saved.tables.insert((caller, name)),
                Resource::Backup(caller, arn) => saved.backups.insert((caller, arn)),
                Resource::Bucket(name) => saved.buckets.insert(name),
                Resource::NamelessTable(caller) => saved.nameless.insert(caller),
                // Backups with unknown ARNs are found through their tables. A case owns no export or folder.
                Resource::BackupsOf(..) | Resource::RunningExport(_) | Resource::Folder { .. } => {
                    false
                }
            };
        }
        saved
    }

    /// Enters the resources into a ledger.
    pub(crate) fn added_to(&self, mut ledger: Ledger) -> Ledger {
        let saved = self.clone();
        let tables = saved.tables.into_iter();
        let backups = saved.backups.into_iter();
        tables
            .map(|(caller, name)| Resource::Table(caller, name))
            .chain(backups.map(|(caller, arn)| Resource::Backup(caller, arn)))
            .chain(saved.buckets.into_iter().map(Resource::Bucket))
            .chain(saved.nameless.into_iter().map(Resource::NamelessTable))
            .for_each(|resource| ledger.adopt(resource));
        ledger
    }

    /// Whether there is nothing to delete.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Each table with its owner.
    pub fn tables(&self) -> impl Iterator<Item = (Caller, &str)> {
        self.tables
            .iter()
            .map(|(caller, name)| (*caller, name.as_str()))
    }

    /// Adds the backups that ListBackups shows for the tracked tables, in case the response to a CreateBackup was lost. Only
    /// tables with a name of Lookback's are considered: another name may have had an earlier table, whose backups survive it.
    pub async fn find_backups(&mut self, target: &dyn Target) {
        let mut ledger = self.added_to(Ledger::default());
        for (caller, table) in self
            .tables()
            .filter(|(_, table)| table.starts_with(lookback_account::names::PREFIX))
        {
            let owner = Ledger::new(table);
            let backoff = Backoff::default();
            let found = owner.find_backups(target, caller, table, &backoff).await;
            found
                .into_iter()
                .flatten()
                .for_each(|backup| ledger.adopt(backup));
        }
        *self = Self::of(&ledger);
    }

    /// Adds the table that a request creates if it takes effect. The caller must know that no other table has that name.
    pub(crate) fn note_sent(&mut self, request: &Request) {
        if lookback_client::ledger::created_table_pointer(&request.operation).is_some() {
            let success = RawAnswer {
                status: 200,
                ..RawAnswer::default()
            };
            self.note_answer(request, &Answer::new(success));
        }
    }

    /// Tracks the resources that a request has created or deleted, according to its response.
    pub(crate) fn note_answer(&mut self, request: &Request, answer: &Answer) {
        let mut ledger = self.added_to(Ledger::default());
        ledger.note(request, Some(answer));
        *self = Self::of(&ledger);
    }
}
