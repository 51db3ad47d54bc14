//! What can keep an object from being read: an archive, or a key that only its writer has.

use serde::{Deserialize, Serialize};

use super::{Store, StoreError};

/// It is saved among the object's attributes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Protection {
    /// `None` is STANDARD.
    pub storage_class: Option<String>,
    /// The digest of the key under SSE-C.
    pub customer_key_md5: Option<String>,
}

impl Protection {
    pub async fn load(store: &Store, bucket: &str, key: &str) -> Result<Self, StoreError> {
        let text = store.attributes(bucket, key).await?;
        Ok(text.and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default())
    }

    pub fn is_archived(&self) -> bool {
        self.storage_class.as_deref().is_some_and(is_archive)
    }
}

/// Whether an object of this storage class has to be restored before it can be read.
pub fn is_archive(storage_class: &str) -> bool {
    matches!(storage_class, "GLACIER" | "DEEP_ARCHIVE")
}
