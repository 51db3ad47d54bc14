//! Counts the differing keys of one class of [`crate::band`], such as the violations. It also separates missing items
//! that the table's time to live may have deleted from items that were lost.

use std::collections::BTreeSet;

use lookback_command::CommandError;
use lookback_formats::verify::Digest;
use lookback_protocol::value::Item;
use serde_json::Value;

use crate::compare::{DifferenceKind, KeyDifference, Side};
use crate::compared_inputs::ComparedInputs;
use crate::line_set::LineSet;
use crate::lookup;
use crate::spill::RecordDigests;

/// The time to live of a table.
#[derive(Clone, Debug)]
pub struct Expiry {
    /// The attribute that says when an item expires.
    pub attribute: String,
    /// The service's time after the table was read, in seconds since the Unix epoch.
    pub now_s: f64,
}

impl Expiry {
    fn has_expired(&self, item: &Item) -> bool {
        let value = item.get(self.attribute.as_str()).map(lookup::value_json);
        let number = value.as_ref().and_then(|it| it.get("N"));
        let expiry_s = number.and_then(Value::as_str).map(str::parse::<f64>);
        expiry_s.is_some_and(|it| it.is_ok_and(|expiry_s| expiry_s <= self.now_s))
    }
}

/// The number of differences in one class, and a bounded number of examples.
#[derive(Default)]
pub(crate) struct Tally {
    pub count: u64,
    pub examples: BTreeSet<KeyDifference>,
    /// The expected items of missing keys, which belong to this class unless they have expired.
    pub unless_expired: LineSet,
}

impl Tally {
    /// Counts a key, given the records of the item that is expected and of the one that is found.
    pub fn add(&mut self, expected: Option<&RecordDigests>, found: Option<&RecordDigests>, examples_max: usize) {
        let (kind, key) = match (expected, found) {
            (None, None) => return,
            (Some(record), None) => (DifferenceKind::Missing, record.key),
            (None, Some(record)) => (DifferenceKind::Unexpected, record.key),
            (Some(record), Some(_)) => (DifferenceKind::Differs, record.key),
        };
        self.count += 1;
        if self.examples.len() < examples_max {
            let position = |record: &RecordDigests| (record.spot, Side::New);
            self.examples.insert(KeyDifference {
                key,
                kind,
                expected: expected.map(position),
                found: found.map(position),
            });
        }
    }

    /// Reads the items of `unless_expired`, and counts each either here or in `expired`.
    pub fn separate_expired(
        &mut self,
        expired: &mut Self,
        expiry: &Expiry,
        inputs: &ComparedInputs,
        examples_max: usize,
    ) -> Result<(), CommandError> {
        std::mem::take(&mut self.unless_expired).read(inputs, |spot, record| {
            let Some(item) = lookup::new_image(&record) else {
                return Ok(());
            };
            let tally = match expiry.has_expired(item) {
                true => &mut *expired,
                false => &mut *self,
            };
            // The digest of the key only orders the examples, so that of the item serves as well.
            let digest = Digest::of(item);
            let record = RecordDigests::of_item(digest, spot, digest);
            tally.add(Some(&record), None, examples_max);
            Ok(())
        })
    }

    pub fn absorb(&mut self, other: Self) {
        self.count += other.count;
        self.examples.extend(other.examples);
    }
}
