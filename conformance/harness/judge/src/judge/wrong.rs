//! The result of comparing one read or export with the expected items. It keeps each wrong item until `blame` has
//! decided whose fault that is, and then groups the items into findings.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Request;
use lookback_findings::equality::{differing_names, items_equal};
use lookback_findings::finding::{
    Aspect, Blamed, Counts, EXACT_COUNT_MAX, Finding, Got, Kind, Mismatch, Place, Wanted, WrongItem,
};
use serde_json::{Value, json};

/// One item or export record that is not as the case expects.
#[derive(Clone, Debug)]
pub struct Wrong {
    pub mismatch: Mismatch,
    /// Its key attributes, or all that is known of it. Null if the whole read went wrong.
    pub key: Value,
    pub expected: FoundItem,
    pub found: FoundItem,
    pub wanted: Wanted,
    pub got: Got,
    /// For an item that the step lists, what identifies it in a file of known failures.
    pub checksums: Vec<String>,
}

/// What a case expects of an item, or what came back in its place.
#[derive(Clone, Debug, PartialEq)]
pub enum FoundItem {
    Nothing,
    /// One item, or all that a list `lack` rules out.
    Items(Vec<Value>),
    /// The images of an incremental export's record.
    Record {
        old: Option<Value>,
        new: Option<Value>,
    },
    /// The read was rejected or never ended, or a file could not be parsed.
    Failure,
}

impl FoundItem {
    pub fn items(&self) -> &[Value] {
        match self {
            Self::Items(items) => items,
            _ => &[],
        }
    }

    /// The old and the new image.
    pub fn images(&self) -> [Option<&Value>; 2] {
        match self {
            Self::Record { old, new } => [old.as_ref(), new.as_ref()],
            _ => [None; 2],
        }
    }
}

impl Wrong {
    /// A read that went wrong as a whole.
    pub fn of_read(mismatch: Mismatch, wanted: Wanted, got: Got) -> Self {
        Self {
            mismatch,
            key: Value::Null,
            expected: FoundItem::Nothing,
            found: FoundItem::Failure,
            wanted,
            got,
            checksums: Vec::new(),
        }
    }

    fn item(&self) -> WrongItem {
        let mut key = self.key.clone();
        key.sort_all_objects();
        WrongItem {
            checksum: crc32fast::hash(json!([self.mismatch, key]).to_string().as_bytes()),
            key,
            wanted: self.wanted.clone(),
            got: self.got.clone(),
        }
    }

    /// Whether the same read of another table went wrong in the same way.
    pub fn is_like(&self, other: &Self) -> bool {
        let is_same_found = match (&self.found, &other.found) {
            // A wrong value may be another at each read.
            (FoundItem::Items(own), FoundItem::Items(others))
                if let ([expected], [own], [found]) = (self.expected.items(), &own[..], &others[..]) =>
            {
                let of_other = other.expected.items().first().unwrap_or(expected);
                differing_names(Some(expected), own).eq(differing_names(Some(of_other), found))
            }
            (FoundItem::Items(own), FoundItem::Items(others)) => {
                own.len() == others.len() && own.iter().all(|it| others.iter().any(|other| items_equal(it, other)))
            }
            (FoundItem::Failure, FoundItem::Failure) => fails_alike(&self.got, &other.got),
            (own, others) => own == others,
        };
        self.mismatch == other.mismatch && items_equal(&self.key, &other.key) && is_same_found
    }
}

/// Whether two reads got the same error, or both failed without one.
pub fn fails_alike(one: &Got, other: &Got) -> bool {
    match (one.reply(), other.reply()) {
        (Some(one), Some(other)) => one.is_like(other),
        (one, other) => one.is_none() && other.is_none(),
    }
}

/// The result of comparing one read, or one export, with the expected items.
#[derive(Clone, Debug)]
pub struct ComparedItems {
    /// [`Place::Read`] for generated items, and a pointer for listed ones.
    pub place: Place,
    pub aspect: Aspect,
    pub expected_count: usize,
    pub read_count: usize,
    /// Generated items are in the order of their keys, so that a report does not depend on the order of a Scan.
    pub wrongs: Vec<Wrong>,
    /// The requests of the read, each with the keys that it looks up.
    pub requests: Vec<(Request, Vec<Value>)>,
    /// Whether the read ended with an error, so that nothing is known of the items that it did not reach.
    pub is_aborted: bool,
}

impl ComparedItems {
    /// A difference in a response, as a read with one wrong item.
    pub fn of_response(finding: &Finding) -> Self {
        let mut wrong = Wrong::of_read(Mismatch::Changed, finding.wanted.clone(), finding.got.clone());
        if !finding.got.is_error() {
            wrong.found = FoundItem::Items(vec![json!(finding.got)]);
        }
        Self::new(finding.place.clone(), vec![wrong], 0, 0)
    }

    pub fn new(place: Place, wrongs: Vec<Wrong>, expected_count: usize, read_count: usize) -> Self {
        Self {
            place,
            aspect: Aspect::default(),
            expected_count,
            read_count,
            wrongs,
            requests: Vec::new(),
            is_aborted: false,
        }
    }

    pub fn count(&self, kind: Mismatch) -> usize {
        self.wrongs.iter().filter(|it| it.mismatch == kind).count()
    }

    pub fn is_all_missing(&self) -> bool {
        self.expected_count > 0 && self.count(Mismatch::Missing) >= self.expected_count
    }

    /// Whether the read failed, or returned none of the expected items.
    pub fn shows_nothing(&self) -> bool {
        self.is_all_missing() || self.wrongs.iter().any(|it| it.got.is_error())
    }

    /// The request that has returned the first wrong item, or should have.
    pub fn request_of_example(&self, blames: &[Blamed]) -> Option<&Request> {
        let groups = self.by_blame(blames);
        let example = groups.values().next()?.iter().min_by_key(|it| it.mismatch)?;
        let mut requests = self.requests.iter();
        let lookup = requests.find(|(_, keys)| keys.contains(&example.key));
        lookup.or(self.requests.first()).map(|(request, _)| request)
    }

    /// The wrong items, grouped by what is blamed, in the order of [`Blamed`]: the step itself comes first.
    fn by_blame(&self, blames: &[Blamed]) -> BTreeMap<Blamed, Vec<&Wrong>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        let (count, has_blames) = (self.wrongs.len(), !blames.is_empty());
        assert!(!has_blames || blames.len() == count, "{} blames for {count} wrong items", blames.len());
        for (index, wrong) in self.wrongs.iter().enumerate() {
            let blamed = blames.get(index).copied().unwrap_or_default();
            groups.entry(blamed).or_default().push(wrong);
        }
        groups
    }

    /// `blames` has an entry for each wrong item, or none.
    pub fn findings(&self, blames: &[Blamed]) -> Vec<Finding> {
        let groups = self.by_blame(blames).into_iter();
        let findings = groups.flat_map(|(blamed, wrongs)| {
            let kinds = match self.place {
                Place::Read(_) => self.one_for_each_mismatch(&wrongs),
                _ => self.one_for_each_item(&wrongs),
            };
            kinds.into_iter().filter_map(move |(alike, kind)| {
                // Known failures record at most `EXACT_COUNT_MAX` items exactly, so one more includes a new one.
                let (first, kept) = (alike.first()?, EXACT_COUNT_MAX as usize + 1);
                Some(Finding {
                    items: alike.iter().take(kept).map(|it| it.item()).collect(),
                    parts: self.parts(alike.iter().copied()),
                    kind,
                    blamed,
                    aspect: self.aspect,
                    ..Finding::new(self.place.clone(), first.wanted.clone(), first.got.clone())
                })
            })
        });
        findings.collect()
    }

    fn one_for_each_mismatch<'w>(&self, wrongs: &[&'w Wrong]) -> Vec<(Vec<&'w Wrong>, Kind)> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for wrong in wrongs {
            groups.entry(wrong.mismatch).or_default().push(*wrong);
        }
        let kinds = groups.into_iter().map(|(mismatch, alike)| {
            let kind = Kind::Generated {
                mismatch,
                count: alike.len() as u64,
                count_blamed_elsewhere: (self.count(mismatch) - alike.len()) as u64,
                expected_count: self.expected_count as u64,
            };
            (alike, kind)
        });
        kinds.collect()
    }

    fn one_for_each_item<'w>(&self, wrongs: &[&'w Wrong]) -> Vec<(Vec<&'w Wrong>, Kind)> {
        // Several patterns of `contain` or `lack` can concern one item, which counts once.
        let count = |mismatch| {
            let alike = wrongs.iter().filter(|it| it.mismatch == mismatch);
            let items = alike.flat_map(|it| match &it.found {
                FoundItem::Items(items) => items.as_slice(),
                _ => std::slice::from_ref(&it.key),
            });
            BTreeSet::from_iter(items.map(Value::to_string)).len()
        };
        let counts = Some(Counts {
            missing: count(Mismatch::Missing),
            extra: count(Mismatch::Extra) + count(Mismatch::Repeated),
            changed: count(Mismatch::Changed),
            read: self.read_count,
        });
        let kinds = wrongs.iter().map(|wrong| match wrong.checksums.clone() {
            checksums if checksums.is_empty() => (vec![*wrong], Kind::Differs),
            checksums => (vec![*wrong], Kind::Listed { counts, checksums }),
        });
        kinds.collect()
    }
}
