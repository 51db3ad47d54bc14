//! Draws a program with every kind of time to live. A service may take a minute of real time to delete expired items, so all
//! its tables share one long wait.
//!
//! Each item has a key of its own.

mod subject;
mod times;

use lookback_traffic::rng::SeededRng;
use serde_json::json;
use subject::{Kind, Subject};
pub(super) use times::lookalikes;
use times::{DUE_S, TIMES, WAIT_S};

use super::Draw;
use crate::operation::Name;
use crate::operation::Operation::{self, DefineExpiry, Wait};
use crate::state::expiry::{EXPIRY_NAMES, Spelling};
use crate::state::{BAND_S, HOUR_S};
use crate::{EXPIRES, Feature};

const ITEMS: (Name, Kind, &[&str]) = ("items", Kind::Items, &["S"]);
const PLAIN: (Name, Kind, &[&str]) = ("plain", Kind::Plain, &["S"]);
/// Each with the types of its keys. The first ones, in which items expire, take one of the hard names each. The largest comes last
/// by its name, so that the runner polls it least.
const TABLES: [(Name, Kind, &[&str]); 12] = [
    ("sort-key", Kind::Plain, &["S", "N"]),
    ("number-key", Kind::Plain, &["N"]),
    ("binary-keys", Kind::Plain, &["B", "B"]),
    ("indexes", Kind::Indexes, &["S", "S"]),
    ("turned-on-again", Kind::TurnedOnAgain, &["S"]),
    ("other-attribute", Kind::OtherAttribute, &["S"]),
    ("very-large", Kind::Large, &["S"]),
    ("string-keys", Kind::Plain, &["S", "S"]),
    ("index-on-expiry", Kind::IndexOnExpiry, &["S", "S"]),
    ("expiry-as-key", Kind::ExpiryAsKey, &["S"]),
    ("turned-off", Kind::TurnedOff, &["S"]),
    ("recreated", Kind::Recreated, &["S"]),
];
/// No story has these.
const FURTHER: [(Name, Kind, &[&str]); 5] = [
    ("off", Kind::Off, &["S"]),
    ("updated", Kind::Updated, &["S"]),
    ("restored", Kind::Restored(false), &["S"]),
    ("restored-on", Kind::Restored(true), &["S"]),
    ("imported", Kind::Imported, &["S"]),
];

/// The first subject is a plain table, which shows whether the service deletes expired items at all.
fn operations(
    rng: &mut SeededRng,
    mut subjects: Vec<Subject>,
    has_transactions: bool,
    crowd: usize,
) -> Vec<Operation> {
    let whole = TIMES.map(|it| DefineExpiry(it.1, Spelling::WHOLE));
    let spelled = Spelling::OTHERS.map(|it| DefineExpiry(DUE_S, it.1));
    let mut stages = [
        [&whole[..], &spelled].concat(),
        vec![Wait(HOUR_S)],
        vec![Operation::Await],
    ];
    if let Some(source) = subjects
        .first()
        .filter(|_| subjects.iter().any(|it| it.kind == Kind::Restored(true)))
    {
        let [_, second, _] = &mut stages;
        second.extend([Operation::CreateBackup(source.name), Wait(BAND_S)]);
    }
    for subject in &mut subjects {
        let own = subject.operations(rng, has_transactions, crowd);
        stages
            .iter_mut()
            .zip(own)
            .for_each(|(all, own)| all.extend(own));
    }
    let mut operations = stages.concat();
    if let Some(plain) = subjects.first_mut() {
        // A service that rounds the time to a day, or mistakes its zone, would delete it.
        let time = json!({ "N": Spelling::WHOLE.text(whole.len() + spelled.len()) });
        let item = plain.item("due in two hours", Some(time));
        operations.push(DefineExpiry(WAIT_S + 2 * HOUR_S, Spelling::WHOLE));
        operations.extend(plain.puts(Vec::from_iter(item)));
        operations.extend([
            Wait(WAIT_S),
            Operation::SeeExpiry(plain.name, plain.key(1, "due")),
        ]);
    }
    operations.extend(subjects.iter().map(|it| Operation::CheckExpiry(it.name)));
    operations
}

/// The two parts of such a program that need no recovery, for the catalogue.
pub(crate) fn stories() -> [(&'static str, Vec<Operation>); 2] {
    let story = |tables: &[(Name, Kind, &[&'static str])], names: &[&'static str]| {
        let others = tables
            .iter()
            .zip(names.iter().cycle())
            .map(|(table, name)| Subject::new(*table, name));
        let subjects = [Subject::new(PLAIN, EXPIRES)]
            .into_iter()
            .chain(others)
            .collect();
        operations(&mut SeededRng::new(0, 0), subjects, true, 110)
    };
    let [_, hard_names @ ..] = EXPIRY_NAMES;
    [
        ("time-to-live-items", story(&[ITEMS], &[EXPIRES])),
        ("time-to-live-tables", story(&TABLES, &hard_names)),
    ]
}

impl Draw {
    /// Unlike the stories, it pairs the tables with attribute names and key types at random.
    pub(super) fn every_expiry(&mut self) -> Option<()> {
        self.require(Feature::TimeToLive)?;
        let [_, hard_names @ ..] = EXPIRY_NAMES;
        let names = self.rng.sample(hard_names.to_vec(), usize::MAX);
        let types = self
            .rng
            .pick(ITEMS.2, &[&["S", "N"], &["N", "B"], &["B", "S"]]);
        let tables = TABLES.into_iter().chain([(ITEMS.0, ITEMS.1, types)]);
        let mut subjects = vec![Subject::new(PLAIN, EXPIRES)];
        subjects.extend(
            tables
                .zip(names.iter().cycle())
                .map(|(table, name)| Subject::new(table, name)),
        );
        subjects.extend(FURTHER.map(|it| Subject::new(it, EXPIRES)));
        let has = |feature| self.machine.has(feature);
        subjects.retain_mut(|it| {
            it.definition.indexes.retain(|it| {
                has(if it.is_local {
                    Feature::LocalIndexes
                } else {
                    Feature::GlobalIndexes
                })
            });
            match it.kind {
                Kind::Restored(_) => has(Feature::Backups),
                Kind::Updated => has(Feature::Streams),
                Kind::Imported => has(Feature::Imports),
                _ => true,
            }
        });
        let (has_transactions, crowd) =
            (has(Feature::Transactions), self.rng.pick(1_010, &[110; 3]));
        // They count as one operation, so that they do not use up the steps of a run.
        for operation in operations(&mut self.rng, subjects, has_transactions, crowd) {
            self.machine.attempt(&operation);
        }
        self.known_tables = self.machine.state.tables.len();
        Some(())
    }
}
