//! The optional fields of new tables, restores, exports and imports. None of them changes an item.
//!
//! `draw::options` chooses them at random, and `apply` puts them into requests.
//!
//! *Maxima* are the OnDemandThroughput limits of a table or an index.

use serde_json::{Value, json};

/// The distance between the offsets of consecutive indexes. It exceeds every `RequestOptions::offset`.
const OFFSET_STEP_PER_INDEX: u64 = 10;

/// The write maximum is this much below the read maximum, so that a test notices if a service swaps them.
const WRITE_UNITS_GAP: u64 = 1_000;

/// The per-table quota of request units. Maxima are set just below it, so that no request of a program is throttled.
const REQUEST_UNITS_MAX: u64 = 40_000;

/// Each request uses those options that it has a field for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestOptions {
    pub defaults: Defaults,
    pub encryption: Option<Encryption>,
    pub names_bucket_owner: bool,
    /// Whether a table that is billed on demand gets maxima, and its global indexes too.
    pub has_maxima: bool,
    /// A number below 10 that shifts the capacities of the request, so that they differ from those of other requests.
    pub offset: u64,
}

/// Which of the fields that have a default a request sends anyway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Defaults {
    /// It sends those that most clients send, such as the BillingMode `PROVISIONED`.
    #[default]
    Usual,
    /// It sends all, such as the ExportType `FULL_EXPORT` too.
    Stated,
    /// It sends none.
    Omitted,
}

/// The key that encrypts a table or the files of an export. Every account has these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encryption {
    /// The request asks for what it would get anyway.
    Default,
    /// The KMS key that AWS manages.
    ManagedKey,
    /// The managed key, named by its alias.
    NamedKey,
}

impl RequestOptions {
    /// Every optional field at once.
    pub const FULLEST: Self = Self {
        defaults: Defaults::Stated,
        encryption: Some(Encryption::NamedKey),
        names_bucket_owner: true,
        has_maxima: true,
        offset: 0,
    };

    /// No field that can be left out.
    pub const SHORTEST: Self =
        Self { defaults: Defaults::Omitted, encryption: None, names_bucket_owner: false, has_maxima: false, offset: 0 };

    /// For a field that most clients leave out: `default` if this request states all defaults, and otherwise `None`.
    pub fn if_stated<T>(self, default: T) -> Option<T> {
        (self.defaults == Defaults::Stated).then_some(default)
    }

    /// For a field that most clients send although they need not: `value`, unless this request omits all defaults.
    pub fn unless_omitted<T>(self, value: T) -> Option<T> {
        (self.defaults != Defaults::Omitted).then_some(value)
    }

    pub fn bucket_owner(self) -> Option<&'static str> {
        self.names_bucket_owner.then_some("${account}")
    }

    pub fn table_encryption(self) -> Option<Value> {
        self.encryption.map(Encryption::sse_specification)
    }

    /// The fields of an export that choose its encryption.
    pub fn file_encryption(self) -> Value {
        match self.encryption {
            None => json!({}),
            Some(Encryption::Default) => json!({ "S3SseAlgorithm": "AES256" }),
            Some(Encryption::ManagedKey) => json!({ "S3SseAlgorithm": "KMS" }),
            Some(Encryption::NamedKey) => {
                json!({ "S3SseAlgorithm": "KMS", "S3SseKmsKeyId": "alias/aws/s3" })
            }
        }
    }

    /// The argument of [`maxima`] for the global index at this position. It differs from those of the table and its
    /// other indexes: if the table's is 3, those of its indexes are 13, 23 and so on.
    pub fn maxima_offset_of_index(self, position: usize) -> u64 {
        OFFSET_STEP_PER_INDEX * (position as u64 + 1) + self.offset
    }
}

impl Encryption {
    /// The SSESpecification of a table.
    pub fn sse_specification(self) -> Value {
        match self {
            Self::Default => json!({ "Enabled": false }),
            Self::ManagedKey => json!({ "Enabled": true }),
            Self::NamedKey => {
                json!({ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": "alias/aws/dynamodb" })
            }
        }
    }
}

/// An OnDemandThroughput. The numbers for different `offset`s below 1,000 are all different.
pub fn maxima(offset: u64) -> Value {
    let units = REQUEST_UNITS_MAX - offset;
    json!({ "MaxReadRequestUnits": units, "MaxWriteRequestUnits": units - WRITE_UNITS_GAP })
}
