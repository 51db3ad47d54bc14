//! Chooses the KMS key that encrypts the restored table (the copy). A restore into another region has to name a key,
//! and the default key of an AWS Backup restore job is not known.

use serde_json::{Value, json};

use super::Plan;
use crate::json::JsonPointerExt;

/// A key that the drill asks for.
#[derive(Clone, Copy)]
pub(crate) enum Key<'a> {
    OwnedByAws,
    ManagedByAws,
    Named(&'a str),
}

impl Plan {
    /// The key to request. `None` if the drill restores nothing (`--copy`), or the copy inherits the source table's
    /// key.
    pub(crate) fn copy_key(&self) -> Option<Key<'_>> {
        let source_key = self.source_description.text("/SSEDescription/KMSMasterKeyArn");
        let is_beside = self.copy_service.is_beside(&self.service);
        match &self.options.copy_kms_key {
            _ if self.options.copy.is_some() => None,
            Some(key) => Some(Key::Named(key)),
            None if is_beside && self.point.is_none() => None,
            None if source_key.is_empty() => Some(Key::OwnedByAws),
            None if is_beside => Some(Key::Named(source_key)),
            None => Some(Key::ManagedByAws),
        }
    }
}

impl Key<'_> {
    /// The SSESpecificationOverride of DynamoDB's restores.
    pub fn specification(self) -> Value {
        match self {
            Self::OwnedByAws => json!({ "Enabled": false }),
            Self::ManagedByAws => json!({ "Enabled": true, "SSEType": "KMS" }),
            Self::Named(key) => json!({ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": key }),
        }
    }

    /// The members of a restore job's Metadata.
    pub fn metadata(self) -> Value {
        match self {
            Self::OwnedByAws => json!({ "encryptionType": "Default" }),
            Self::ManagedByAws => Self::Named("Not Applicable").metadata(),
            Self::Named(key) => json!({ "encryptionType": "KMS", "kmsMasterKeyArn": key }),
        }
    }

    pub fn text(self) -> String {
        match self {
            Self::OwnedByAws => "the key that AWS owns; --copy-kms-key names another".to_owned(),
            Self::ManagedByAws => {
                "the key that AWS manages, NOT with the table's; --copy-kms-key names another".to_owned()
            }
            Self::Named(key) => format!("the KMS key {key}"),
        }
    }
}
