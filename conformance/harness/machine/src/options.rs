//! The optional fields of new tables, restores, exports and imports that change no item, and the filter of an export, which does.

use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::definition::Definition;
use crate::selection::Selection;
use crate::step::merged;

/// The quota of a table, so that no request of a program is throttled.
const REQUEST_UNITS_MAX: u64 = 40_000;
/// Each request takes those that it has a field for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Options {
    pub defaults: Defaults,
    pub encryption: Option<Encryption>,
    pub names_bucket_owner: bool,
    /// Whether a table that is billed on demand gets maxima, and its global indexes too.
    pub has_maxima: bool,
    /// Below 10. It is added to the numbers of the request, so that they differ from those of others.
    pub offset: u64,
}

/// What a request does with the fields that have a default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Defaults {
    /// It has those that most clients send.
    #[default]
    Usual,
    Stated,
    Omitted,
}

/// Only keys that every account has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encryption {
    Default,
    ManagedKey,
    /// The same key, by its alias.
    NamedKey,
}

impl Options {
    /// Every field at once, and no field that can be left out.
    pub const EXTREMES: [Self; 2] = [
        Self {
            defaults: Defaults::Stated,
            encryption: Some(Encryption::NamedKey),
            names_bucket_owner: true,
            has_maxima: true,
            offset: 0,
        },
        Self {
            defaults: Defaults::Omitted,
            encryption: None,
            names_bucket_owner: false,
            has_maxima: false,
            offset: 0,
        },
    ];

    /// A default that is usually left out.
    pub fn stated<T>(self, default: T) -> Option<T> {
        (self.defaults == Defaults::Stated).then_some(default)
    }

    /// A default that is usually sent.
    pub fn usual<T>(self, default: T) -> Option<T> {
        (self.defaults != Defaults::Omitted).then_some(default)
    }

    pub fn bucket_owner(self) -> Option<&'static str> {
        self.names_bucket_owner.then_some("${account}")
    }

    /// An SSESpecification, or null.
    pub fn table_encryption(self) -> Value {
        json!(self.encryption.map(|it| match it {
            Encryption::Default => json!({ "Enabled": false }),
            Encryption::ManagedKey => json!({ "Enabled": true }),
            Encryption::NamedKey =>
                json!({ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": "alias/aws/dynamodb" }),
        }))
    }

    /// The fields of an export.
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

    /// Sets the maxima of a new table in the first of these fields, and those of the global indexes that the second lists.
    pub fn limit(self, input: &mut Value, definition: &Definition, [table, indexes]: [&str; 2]) {
        if !self.has_maxima || definition.capacity_units.is_some() {
            return;
        }
        let indexes = input.get_mut(indexes).and_then(Value::as_array_mut);
        for (index, position) in indexes.into_iter().flatten().zip(1..) {
            let own = maxima(10 * position + self.offset);
            *index = merged(index.take(), json!({ "OnDemandThroughput": own }));
        }
        *input = merged(input.take(), json!({ table: maxima(self.offset) }));
    }
}

/// An OnDemandThroughput. The numbers for different `offset`s below 1,000 are all different.
pub(super) fn maxima(offset: u64) -> Value {
    let units = REQUEST_UNITS_MAX - offset;
    json!({ "MaxReadRequestUnits": units, "MaxWriteRequestUnits": units - 1_000 })
}

/// The expressions of a FilterSpecification (EXPORT-FULL-023). It has at least one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Filter {
    pub has_condition: bool,
    /// An item has to be in one partition, which many keys of a program share.
    pub has_key_condition: bool,
    pub has_projection: bool,
    /// Draws its expressions. Without one, it has a plain condition and a plain projection.
    pub seed: Option<u64>,
}

impl Filter {
    pub fn selection(self, definition: &Definition) -> Selection {
        let (keys, parts) = (&definition.keys, [self.has_condition, self.has_projection]);
        let selection = match self.seed {
            Some(seed) => Selection::any(&mut SeededRng::new(seed, 0), parts, keys),
            None => {
                let plain = json!({ "FilterExpression": "attribute_exists(g)", "ProjectionExpression": "a, g" });
                Selection::of(plain).keeping(keys)
            }
        };
        match keys.first().filter(|_| self.has_key_condition) {
            Some(hash) => selection.in_partition(hash.0, &crate::draw::plain(hash.1, 1)),
            None => selection,
        }
    }
}
