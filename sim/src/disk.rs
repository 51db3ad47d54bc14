//! A node's disk. A crash may lose unsynced writes.
//!
//! A file is appended to or replaced as a whole. A crash keeps the synced data and a random prefix of later appends,
//! which may end in a torn record. Values are stored unencoded and only turned into bytes when a crash tears them, so
//! writes are cheap and a file can still be truncated at any byte.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::rc::Rc;

use crate::rng::SeededRng;
use crate::runtime;
use crate::storage::Records;

/// Poll interval while the disk is full.
const FULL_POLL_INTERVAL_US: i64 = 20_000;
/// The chance that a prefix of the unsynced appends survives a crash.
const PREFIX_SURVIVES_PER_MILLE: u32 = 500;

/// A value with a deterministic byte encoding.
pub trait Encode: Debug {
    /// Appends the encoding to `out`.
    fn write_to(&self, out: &mut Vec<u8>);
}

/// A piece of a file. `W` is the type of the written values.
#[derive(Debug)]
pub enum Piece<W> {
    /// An intact write.
    Intact(Rc<W>),
    /// The bytes that survived a crash.
    Bytes(Vec<u8>),
}

impl<W> Clone for Piece<W> {
    fn clone(&self) -> Self {
        match self {
            Self::Intact(value) => Self::Intact(Rc::clone(value)),
            Self::Bytes(bytes) => Self::Bytes(bytes.clone()),
        }
    }
}

/// The disk of a node. It outlives crashes.
#[derive(Debug)]
pub struct Disk<W = Records> {
    files: RefCell<BTreeMap<Rc<str>, File<W>>>,
    /// Minimum and maximum duration of a sync.
    sync_us: Cell<(i64, i64)>,
    /// While set, syncs block.
    full: Cell<bool>,
    /// While set, syncs succeed without making data durable.
    lying: Cell<bool>,
    /// Whether a crash has ever lost synced data.
    lost_synced_data: Cell<bool>,
    /// The files that have been repaired since that loss.
    repaired: RefCell<BTreeSet<String>>,
}

#[derive(Debug)]
struct File<W> {
    synced: Vec<Piece<W>>,
    /// The content that replaces the file at the next sync.
    replacement: Option<Piece<W>>,
    /// The appends that are not synced yet.
    appended: Vec<Rc<W>>,
    /// The content before the disk began to acknowledge syncs without persisting them. A crash reverts to it.
    durable: Option<Vec<Piece<W>>>,
}

impl<W: Encode> Disk<W> {
    /// A disk with this minimum and maximum sync duration.
    pub fn new(sync_us: (i64, i64)) -> Self {
        Self {
            files: RefCell::default(),
            sync_us: Cell::new(sync_us),
            full: Cell::new(false),
            lying: Cell::new(false),
            lost_synced_data: Cell::new(false),
            repaired: RefCell::default(),
        }
    }

    /// Makes the disk faster or slower.
    pub fn set_sync_us(&self, sync_us: (i64, i64)) {
        self.sync_us.set(sync_us);
    }

    /// Blocks or unblocks syncs.
    pub fn set_full(&self, full: bool) {
        self.full.set(full);
    }

    /// Starts or stops acknowledging syncs without persisting the data. On stopping, everything synced so far becomes
    /// durable.
    pub fn set_lying(&self, lying: bool) {
        self.lying.set(lying);
        if !lying {
            for file in self.files.borrow_mut().values_mut() {
                file.durable = None;
            }
        }
    }

    /// Whether a crash has ever lost synced data.
    pub fn has_lost_data(&self) -> bool {
        self.lost_synced_data.get()
    }

    /// Whether a file may be missing synced data.
    pub fn may_be_incomplete(&self, name: &str) -> bool {
        self.lost_synced_data.get() && !self.repaired.borrow().contains(name)
    }

    /// Marks a file as complete again.
    pub fn mark_repaired(&self, name: &str) {
        self.repaired.borrow_mut().insert(name.to_owned());
    }

    /// Deletes a file.
    pub fn remove(&self, name: &str) {
        self.files.borrow_mut().remove(name);
    }

    /// Appends to a file, creating it if necessary.
    pub fn append(&self, name: &str, value: W) {
        self.change(name, |file| file.appended.push(Rc::new(value)));
    }

    /// Replaces a file as a whole, as renaming another one over it does.
    pub fn replace(&self, name: &str, value: W) {
        self.change(name, |file| {
            file.replacement = Some(Piece::Intact(Rc::new(value)));
            file.appended.clear();
        });
    }

    fn change(&self, name: &str, change: impl FnOnce(&mut File<W>)) {
        let mut files = self.files.borrow_mut();
        if let Some(file) = files.get_mut(name) {
            change(file);
        } else {
            change(files.entry(name.into()).or_insert(File {
                synced: Vec::new(),
                replacement: None,
                appended: Vec::new(),
                durable: None,
            }));
        }
    }

    /// Waits until all earlier writes are synced. That makes them durable, except while [`Self::set_lying`] is in
    /// effect.
    pub async fn sync(&self, rng: &SeededRng) {
        // The sync does not cover writes made while it is in progress.
        // For each dirty file: its name, the number of unsynced appends, and whether it was replaced.
        let pending: Vec<(Rc<str>, usize, bool)> = {
            let files = self.files.borrow();
            let dirty = files.iter().filter(|(_, file)| file.replacement.is_some() || !file.appended.is_empty());
            dirty
                .map(|(name, file)| {
                    let replaced = file.replacement.is_some();
                    (Rc::clone(name), file.appended.len(), replaced)
                })
                .collect()
        };
        let (min, max) = self.sync_us.get();
        runtime::sleep_us(rng.between(min, max)).await;
        while self.full.get() {
            runtime::sleep_us(FULL_POLL_INTERVAL_US).await;
        }
        let mut files = self.files.borrow_mut();
        for (name, appended, replaced) in pending {
            let Some(file) = files.get_mut(&name) else {
                continue;
            };
            if self.lying.get() && file.durable.is_none() {
                file.durable = Some(file.synced.clone());
            }
            if replaced && let Some(replacement) = file.replacement.take() {
                file.synced = vec![replacement];
            }
            let appended = appended.min(file.appended.len());
            let appended = file.appended.drain(..appended);
            file.synced.extend(appended.map(Piece::Intact));
        }
    }

    /// Simulates a power loss.
    pub fn crash(&self, rng: &SeededRng) {
        let mut files = self.files.borrow_mut();
        for file in files.values_mut() {
            if let Some(durable) = file.durable.take() {
                self.lost_synced_data.set(true);
                self.repaired.borrow_mut().clear();
                file.synced = durable;
                file.appended.clear();
            }
            let lost_rename = file.replacement.take().is_some();
            let appended = std::mem::take(&mut file.appended);
            if !lost_rename && rng.chance(PREFIX_SURVIVES_PER_MILLE) {
                let mut bytes = Vec::new();
                for value in appended {
                    value.write_to(&mut bytes);
                }
                let kept = rng.between(0, i64::try_from(bytes.len()).unwrap_or(0));
                bytes.truncate(usize::try_from(kept).unwrap_or(0));
                if !bytes.is_empty() {
                    file.synced.push(Piece::Bytes(bytes));
                }
            }
        }
    }

    /// The names of the files.
    pub fn names(&self) -> Vec<String> {
        self.files.borrow().keys().map(Rc::to_string).collect()
    }

    /// The content of a file, including unsynced writes.
    pub fn read(&self, name: &str) -> Vec<Piece<W>> {
        let files = self.files.borrow();
        let Some(file) = files.get(name) else {
            return Vec::new();
        };
        let mut pieces = match &file.replacement {
            Some(replacement) => vec![replacement.clone()],
            None => file.synced.clone(),
        };
        let appended = file.appended.iter().map(Rc::clone);
        pieces.extend(appended.map(Piece::Intact));
        pieces
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Stream;
    use crate::runtime::Pace;

    impl Encode for Vec<u8> {
        fn write_to(&self, out: &mut Vec<u8>) {
            out.extend_from_slice(self);
        }
    }

    fn bytes(disk: &Disk<Vec<u8>>, name: &str) -> Vec<u8> {
        let pieces = disk.read(name).into_iter();
        let bytes = pieces.map(|piece| match piece {
            Piece::Intact(value) => value.to_vec(),
            Piece::Bytes(bytes) => bytes,
        });
        bytes.flatten().collect()
    }

    #[test]
    fn a_lying_disk_loses_synced_data_and_reports_the_loss() {
        let observed = runtime::run(1, Pace::Exact, || async {
            let rng = SeededRng::new(1, Stream::Disk);
            let disk = Disk::new((100, 200));
            disk.append("log", b"safe".to_vec());
            disk.sync(&rng).await;
            disk.set_lying(true);
            disk.append("log", b"lost".to_vec());
            disk.sync(&rng).await;
            let before = bytes(&disk, "log");
            disk.crash(&rng);
            let incomplete_after_crash = disk.may_be_incomplete("log");
            disk.mark_repaired("log");
            (before, bytes(&disk, "log"), incomplete_after_crash, disk.may_be_incomplete("log"))
        });
        let expected = (b"safelost".to_vec(), b"safe".to_vec(), true, false);
        assert_eq!(observed.unwrap(), expected);
    }

    #[test]
    fn a_full_disk_blocks_syncs() {
        let waited_us = runtime::run(1, Pace::Exact, || async {
            let rng = SeededRng::new(1, Stream::Disk);
            let disk = std::rc::Rc::new(Disk::new((100, 200)));
            disk.set_full(true);
            disk.append("log", b"safe".to_vec());
            let shared_disk = std::rc::Rc::clone(&disk);
            runtime::spawn(async move {
                runtime::sleep_us(1_000_000).await;
                shared_disk.set_full(false);
            });
            disk.sync(&rng).await;
            runtime::elapsed_us()
        });
        assert!(waited_us.unwrap() >= 1_000_000);
    }

    /// The contents of an appended and of a replaced file after a crash.
    fn after_crash(seed: u64) -> (Vec<u8>, Vec<u8>) {
        let read = runtime::run(seed, Pace::Exact, move || async move {
            let rng = SeededRng::new(seed, Stream::Disk);
            let disk = Disk::new((100, 200));
            disk.append("log", b"safe".to_vec());
            disk.sync(&rng).await;
            disk.append("log", b"lost".to_vec());
            disk.replace("state", b"new".to_vec());
            disk.crash(&rng);
            (bytes(&disk, "log"), bytes(&disk, "state"))
        });
        read.unwrap()
    }

    #[test]
    fn a_crash_keeps_synced_data_and_a_prefix_of_the_rest() {
        let logs: Vec<Vec<u8>> = (0..40).map(|seed| after_crash(seed).0).collect();
        assert!(logs.iter().all(|log| b"safelost".starts_with(log) && log.len() >= 4));
        assert!(logs.iter().any(|log| log == b"safe") && logs.iter().any(|log| log.len() > 4));
    }

    #[test]
    fn crash_undoes_an_unsynced_replacement() {
        assert!((0..10).all(|seed| after_crash(seed).1.is_empty()));
    }
}
