//! Released names that have been replaced. They stay so that existing programs compile.

pub(crate) mod laws {
    use crate::laws::{
        Changes, Difference, ImageChange, KeyedRecords, Mismatch, Table, check_replay,
        check_replay_for_key,
    };
    pub use crate::laws::{ImportMismatch as ImportDeparture, Mismatch as Departure};
    use crate::manifest::View;

    /// The former name of [`KeyedRecords`].
    #[deprecated(note = "use `KeyedRecords`")]
    pub type Gathered<T> = KeyedRecords<T>;

    /// The former name of [`check_replay`].
    #[deprecated(note = "use `check_replay`")]
    pub fn later_full<K: Ord + Clone, V: Clone + PartialEq>(
        earlier: &Table<K, V>,
        changes: &[Changes<K, V>],
        later: &Table<K, V>,
    ) -> Vec<Difference<K, V>> {
        check_replay(earlier, changes, later)
    }

    /// The former name of [`check_replay_for_key`].
    #[deprecated(note = "use `check_replay_for_key`")]
    pub fn later_full_key<'c, V: Clone + PartialEq + 'c>(
        earlier: Option<&'c V>,
        changes: impl IntoIterator<Item = (View, Option<&'c ImageChange<V>>)>,
        later: Option<&V>,
    ) -> Vec<Mismatch<V>> {
        check_replay_for_key(earlier, changes, later)
    }
}

pub(crate) mod verify {
    /// The former name of [`crate::verify::RecordDigests`].
    #[deprecated(note = "use `RecordDigests`")]
    pub type Scanned = crate::verify::RecordDigests;
}
