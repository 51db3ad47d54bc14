//! The object store: where segments of the log, snapshots, backups and exports are kept.
//!
//! Reads and listings see every acknowledged put. A failed put may still have taken effect. The store returns the
//! checksum of the stored bytes, so a truncated (torn) upload is detected and retried.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use crate::rng::SeededRng;
use crate::runtime;

const UPLOAD_ATTEMPTS_MAX: u32 = 5;
/// The chance that a failed call takes effect nevertheless.
const FAILURE_APPLIES_PER_MILLE: u32 = 500;

/// The object store of the cluster.
#[derive(Debug)]
pub struct ObjectStore {
    objects: RefCell<BTreeMap<String, Rc<[u8]>>>,
    rng: SeededRng,
    /// Minimum and maximum latency of a call.
    latency_us: Cell<(i64, i64)>,
    /// How many calls in a thousand fail.
    errors_per_mille: Cell<u32>,
    /// How many uploads in a thousand are torn.
    torn_per_mille: Cell<u32>,
    /// Whether checksums are verified. Only a planted bug turns this off.
    verifies_checksums: bool,
    /// How often an upload was sent again.
    retried_uploads: Cell<u64>,
}

/// A call of the object store failed. A put may still have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObjectError;

/// The checksum of an object.
pub fn checksum(bytes: &[u8]) -> u32 {
    crc32fast::hash(bytes)
}

impl ObjectStore {
    /// An empty store with this minimum and maximum latency.
    pub fn new(rng: SeededRng, latency_us: (i64, i64), verifies_checksums: bool) -> Self {
        Self {
            objects: RefCell::default(),
            rng,
            latency_us: Cell::new(latency_us),
            errors_per_mille: Cell::new(0),
            torn_per_mille: Cell::new(0),
            verifies_checksums,
            retried_uploads: Cell::new(0),
        }
    }

    /// Sets the rate of failing calls.
    pub fn set_errors_per_mille(&self, errors_per_mille: u32) {
        self.errors_per_mille.set(errors_per_mille);
    }

    /// Sets the rate of truncated uploads.
    pub fn set_torn_per_mille(&self, torn_per_mille: u32) {
        self.torn_per_mille.set(torn_per_mille);
    }

    /// How many truncated uploads were detected and retried.
    pub fn retried_uploads(&self) -> u64 {
        self.retried_uploads.get()
    }

    /// Writes an object and verifies its checksum.
    ///
    /// # Errors
    /// The call failed; the object may or may not exist.
    pub async fn put(&self, name: &str, bytes: Vec<u8>) -> Result<(), ObjectError> {
        let bytes: Rc<[u8]> = bytes.into();
        for _ in 0..UPLOAD_ATTEMPTS_MAX {
            let stored = self.upload(name, &bytes).await?;
            if stored == checksum(&bytes) || !self.verifies_checksums {
                return Ok(());
            }
            self.retried_uploads.set(self.retried_uploads.get() + 1);
        }
        Err(ObjectError)
    }

    /// Makes one attempt, and returns the checksum of the bytes that arrived.
    async fn upload(&self, name: &str, bytes: &Rc<[u8]>) -> Result<u32, ObjectError> {
        let fails = self.simulate_call().await;
        let torn = self.rng.chance(self.torn_per_mille.get());
        let stored = if torn {
            let length = i64::try_from(bytes.len()).unwrap_or(0);
            let kept = self.rng.between(0, (length - 1).max(0));
            let kept = usize::try_from(kept).unwrap_or(0);
            bytes.get(..kept).unwrap_or_default().into()
        } else {
            Rc::clone(bytes)
        };
        let checksum = checksum(&stored);
        if !fails || self.rng.chance(FAILURE_APPLIES_PER_MILLE) {
            let mut objects = self.objects.borrow_mut();
            // A truncated upload never overwrites an object.
            if !torn || !objects.contains_key(name) {
                objects.insert(name.to_owned(), stored);
            }
        }
        if fails { Err(ObjectError) } else { Ok(checksum) }
    }

    /// The content of an object; `None` if it does not exist.
    ///
    /// # Errors
    /// The call failed.
    pub async fn get(&self, name: &str) -> Result<Option<Rc<[u8]>>, ObjectError> {
        if self.simulate_call().await {
            return Err(ObjectError);
        }
        Ok(self.objects.borrow().get(name).cloned())
    }

    /// The sorted names with this prefix.
    ///
    /// # Errors
    /// The call failed.
    pub async fn list(&self, prefix: &str) -> Result<Vec<String>, ObjectError> {
        if self.simulate_call().await {
            return Err(ObjectError);
        }
        let objects = self.objects.borrow();
        let names = objects.range(prefix.to_owned()..).map(|(name, _)| name);
        Ok(names.take_while(|name| name.starts_with(prefix)).cloned().collect())
    }

    /// Deletes these objects if they exist.
    ///
    /// # Errors
    /// The call failed: some may be gone.
    pub async fn delete(&self, names: &[String]) -> Result<(), ObjectError> {
        let fails = self.simulate_call().await;
        let mut objects = self.objects.borrow_mut();
        for name in names {
            if !fails || self.rng.chance(FAILURE_APPLIES_PER_MILLE) {
                objects.remove(name);
            }
        }
        if fails { Err(ObjectError) } else { Ok(()) }
    }

    /// Waits for a call's latency, and returns whether the call fails.
    async fn simulate_call(&self) -> bool {
        // In a complete outage calls hang. Failing at once would cause a retry storm that dominates the run time.
        while self.errors_per_mille.get() >= 1_000 {
            runtime::sleep_us(self.rng.between(1_000_000, 8_000_000)).await;
        }
        let (min, max) = self.latency_us.get();
        runtime::sleep_us(self.rng.between(min, max)).await;
        self.rng.chance(self.errors_per_mille.get())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Stream;
    use crate::runtime::Pace;

    /// Uploads an object at this truncation rate. Returns the stored bytes and the number of retries.
    fn upload_with_tearing(seed: u64, torn_per_mille: u32, verifies_checksums: bool) -> (Option<Vec<u8>>, u64) {
        let uploaded = runtime::run(seed, Pace::Exact, move || async move {
            let rng = SeededRng::new(seed, Stream::Objects);
            let store = ObjectStore::new(rng, (1, 2), verifies_checksums);
            store.set_torn_per_mille(torn_per_mille);
            let put = store.put("object", b"all of it".to_vec()).await;
            let stored = store.get("object").await.unwrap();
            let stored = stored.filter(|_| put.is_ok()).map(|it| it.to_vec());
            (stored, store.retried_uploads())
        });
        uploaded.unwrap()
    }

    #[test]
    fn a_torn_upload_is_sent_again_until_it_is_whole() {
        let uploads: Vec<_> = (0..10).map(|seed| upload_with_tearing(seed, 300, true)).collect();
        let whole = |stored: &Option<Vec<u8>>| stored.as_deref() == Some(b"all of it".as_slice());
        assert!(uploads.iter().all(|(stored, _)| whole(stored)));
        assert!(uploads.iter().any(|(_, retried_uploads)| *retried_uploads > 0));
    }

    #[test]
    fn an_upload_that_is_always_torn_fails() {
        assert_eq!(upload_with_tearing(3, 1_000, true), (None, u64::from(UPLOAD_ATTEMPTS_MAX)));
    }

    #[test]
    fn a_torn_upload_is_accepted_without_checksums() {
        let (stored, retried_uploads) = upload_with_tearing(3, 1_000, false);
        assert!(stored.is_some_and(|stored| stored.len() < 9));
        assert_eq!(retried_uploads, 0);
    }
}
