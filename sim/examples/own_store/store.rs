//! The store, the bugs that can be planted in it, and the search that finds them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_checker::Contract;
use lookback_protocol::wire::AnswerItem;
use lookback_sim::plain::{self, KeyValueStore, StoreAdapter};
use lookback_sim::{Plan, Profile, RunContext, SearchResult, Store, System, search, time};

type Items = BTreeMap<String, AnswerItem>;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    BackupMissesBuffer,
    CrashLosesBuffer,
    DeletionTakesBackups,
}

/// The store: one node. Writes are kept in a durable buffer for a while before they are merged.
#[derive(Default)]
struct BufferedStore {
    bug: Option<Bug>,
    tables: RefCell<BTreeMap<String, Items>>,
    buffer: RefCell<BTreeMap<(String, String), Option<AnswerItem>>>,
}

impl BufferedStore {
    fn merge(&self) {
        let mut tables = self.tables.borrow_mut();
        for ((table, key), item) in self.buffer.take() {
            let items = tables.entry(table).or_default();
            match item {
                Some(item) => items.insert(key, item),
                None => items.remove(&key),
            };
        }
    }

    fn copy(&self, from: &str, to: &str) -> Option<()> {
        let mut tables = self.tables.borrow_mut();
        let items = tables.get(from)?.clone();
        tables.insert(to.to_owned(), items);
        Some(())
    }
}

impl KeyValueStore for BufferedStore {
    async fn create(&self, table: &str) -> Option<()> {
        let mut tables = self.tables.borrow_mut();
        tables.insert(table.to_owned(), Items::new());
        Some(())
    }

    async fn drop(&self, table: &str) -> Option<()> {
        self.merge();
        match self.bug {
            Some(Bug::DeletionTakesBackups) if !table.contains("restored") => self.tables.borrow_mut().clear(),
            _ => drop(self.tables.borrow_mut().remove(table)),
        }
        Some(())
    }

    async fn write(&self, table: &str, key: &str, item: Option<AnswerItem>) -> Option<Option<AnswerItem>> {
        let old = self.read(table, key).await?;
        let buffer_key = (table.to_owned(), key.to_owned());
        self.buffer.borrow_mut().insert(buffer_key, item);
        Some(old)
    }

    async fn read(&self, table: &str, key: &str) -> Option<Option<AnswerItem>> {
        let buffer_key = (table.to_owned(), key.to_owned());
        let buffered = self.buffer.borrow().get(&buffer_key).cloned();
        let merged = || self.tables.borrow().get(table)?.get(key).cloned();
        Some(buffered.unwrap_or_else(merged))
    }

    async fn scan(&self, table: &str) -> Option<Vec<AnswerItem>> {
        self.merge();
        Some(self.tables.borrow().get(table)?.values().cloned().collect())
    }

    async fn back_up(&self, table: &str, backup: &str) -> Option<()> {
        time::sleep_us(5_000).await;
        if self.bug != Some(Bug::BackupMissesBuffer) {
            self.merge();
        }
        self.copy(table, backup)
    }

    async fn restore(&self, backup: &str, table: &str) -> Option<()> {
        self.copy(backup, table)
    }

    fn crash(&self) -> bool {
        if self.bug == Some(Bug::CrashLosesBuffer) {
            self.buffer.take();
        }
        true
    }
}

/// The system under test.
struct BufferedSystem(Option<Bug>);

impl System for BufferedSystem {
    fn name(&self) -> &str {
        "a store of one's own"
    }

    fn contract(&self, _profile: &Profile) -> Contract {
        plain::contract()
    }

    fn start(&self, _context: &RunContext) -> Rc<dyn Store> {
        let store = StoreAdapter::new(BufferedStore { bug: self.0, ..BufferedStore::default() });
        let merging = Rc::clone(&store);
        time::spawn(async move {
            loop {
                time::sleep_us(50_000).await;
                merging.inner().merge();
            }
        });
        store
    }
}

fn find(bug: Option<Bug>) -> Option<SearchResult> {
    let plan = |seed| Plan::new(seed, plain::profile(seed));
    // Tries seeds 1 to 8, and spends at most 100 runs on shrinking the first failure.
    search(&BufferedSystem(bug), plan, 1..=8, 100)
}

/// Prints the finding of each bug.
pub fn main() {
    for bug in [Bug::BackupMissesBuffer, Bug::CrashLosesBuffer, Bug::DeletionTakesBackups] {
        let report = find(Some(bug)).map(|found| found.to_string());
        print!("{}", report.unwrap_or("nothing was found\n".to_owned()));
    }
}

#[test]
fn the_correct_store_passes_although_its_backup_waits() {
    assert_eq!(find(None).map(|found| found.to_string()), None);
}

#[test]
fn the_incomplete_backup_is_found_and_shrunk() {
    let report = find(Some(Bug::BackupMissesBuffer)).unwrap().to_string();
    // Two steps remain: a write, and a backup that is taken before the write is merged.
    let steps: Vec<&str> = report.lines().skip(2).collect();
    assert_eq!(steps.len(), 2, "{report}");
    assert!(steps.iter().any(|it| it.contains("PutItem")), "{report}");
    assert!(steps.iter().any(|it| it.contains("deed")), "{report}");
}

#[test]
fn the_loss_in_a_crash_is_found() {
    let found = find(Some(Bug::CrashLosesBuffer)).unwrap();
    assert_eq!(found.small.plan.faults.len(), 1, "{found}");
}

#[test]
fn the_loss_of_backups_in_a_deletion_is_found() {
    let found = find(Some(Bug::DeletionTakesBackups)).unwrap();
    assert!(found.told.contains("SURVIVAL-001"), "{found}");
}

#[test]
fn faults_that_the_store_ignores_are_reported() {
    let mut profile = plain::profile(4);
    profile.rates.slow_disk_us = Some(1_000_000);
    let plan = Plan::new(4, profile);
    let report = lookback_sim::run_on(&BufferedSystem(None), &plan, Default::default()).unwrap();
    let subject = format!("{0} of {0} planned faults", plan.faults.len());
    assert!(report.verdict.remarks.iter().any(|it| it.subject == subject));
}
