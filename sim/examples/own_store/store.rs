//! The store, its bug, and the search that finds it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_checker::Contract;
use lookback_protocol::wire::AnswerItem;
use lookback_sim::plain::{self, KeyValueStore, StoreAdapter};
use lookback_sim::{Plan, Profile, RunContext, SearchResult, Store, System, search, time};

type Items = BTreeMap<String, AnswerItem>;

/// The store: one node, in memory. Writes are buffered for a while before they are merged.
#[derive(Default)]
struct BufferedStore {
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

    async fn write(
        &self,
        table: &str,
        key: &str,
        item: Option<AnswerItem>,
    ) -> Option<Option<AnswerItem>> {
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

    /// The bug: the backup misses buffered writes.
    async fn back_up(&self, table: &str, backup: &str) -> Option<()> {
        self.copy(table, backup)
    }

    async fn restore(&self, backup: &str, table: &str) -> Option<()> {
        self.copy(backup, table)
    }
}

/// The system under test. Its contract: a backup is the table at one instant.
struct BufferedSystem;

impl System for BufferedSystem {
    fn name(&self) -> &str {
        "a store of one's own"
    }

    fn contract(&self, _profile: &Profile) -> Contract {
        Contract::snapshot()
    }

    fn start(&self, _context: &RunContext) -> Rc<dyn Store> {
        let store = StoreAdapter::new(BufferedStore::default());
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

fn find_bug() -> Option<SearchResult> {
    let plan = |seed| Plan::new(seed, plain::profile(seed));
    // Tries seeds 1 to 19, and spends at most 500 runs on shrinking the first failure.
    search(&BufferedSystem, plan, 1..20, 500)
}

/// Prints the finding.
pub fn main() {
    let report = find_bug().map(|found| found.to_string());
    print!("{}", report.unwrap_or("nothing was found\n".to_owned()));
}

#[test]
fn the_incomplete_backup_is_found_and_shrunk() {
    let report = find_bug()
        .map(|found| found.to_string())
        .unwrap_or_default();
    // Two steps remain: a write, and a backup that is taken before the write is merged.
    let steps: Vec<&str> = report.lines().skip(2).collect();
    assert_eq!(steps.len(), 2, "{report}");
    assert!(steps.iter().any(|it| it.contains("PutItem")), "{report}");
    assert!(steps.iter().any(|it| it.contains("backup")), "{report}");
}
