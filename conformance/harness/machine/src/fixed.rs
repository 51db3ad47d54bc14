//! Fixed lists of operations, which the catalogue takes through each path.
//!
//! The catalogue has their steps as data, in `corpus/stories/`. An edit here, or anywhere in this crate, does not change those.

use serde_json::json;

use super::definition::{Attribute, Definition};
use super::draw::{expiry, large_text};
use super::object::{Encoding, Format, Object};
use super::operation::Operation::{
    self, Check, Configure, CreateBackup, CreateTable, DefineExpiry, DeleteTable, Race, Wait,
};
use super::operation::{Files, Name, Setting};
use super::options::Options;
use super::state::expiry::Spelling;
use super::state::{BAND_S, State};
use super::step::variable;
use super::write::{Action, Write};
use super::{EXPIRES, Feature, Item, Machine, Path, Script};

pub(super) const TABLE: Name = "t";
pub(super) const KEYS: [Attribute; 2] = [Attribute("pk", "S"), Attribute("sk", "N")];
pub(super) const CHECK: Operation = Check {
    seed: 0,
    instant_count: 0,
};

type Story = fn(Path) -> Vec<Operation>;

/// Each story with its name and its paths.
const STORIES: [(&str, Story, &[Path]); 3] = [
    (
        "races",
        races,
        &[
            Path::Backup,
            Path::SystemBackup,
            Path::PointInTime,
            Path::Export,
            Path::Incremental,
        ],
    ),
    (
        "large-text",
        large_texts,
        &[Path::Export, Path::Incremental, Path::Import],
    ),
    (
        "time-to-live-off",
        time_to_live_off,
        &[Path::Backup, Path::PointInTime],
    ),
];

/// The name of each story on each of its paths, if it takes any, and its program.
pub fn story_scripts() -> impl Iterator<Item = (String, Script)> {
    let of_paths = STORIES.into_iter().flat_map(|(name, story, paths)| {
        paths.iter().map(move |&path| {
            let machine = Machine::new(State::new([Feature::of_path(path)]));
            (format!("{}-{name}", word(path)), machine.run(story(path)))
        })
    });
    let of_expiry = expiry::stories()
        .into_iter()
        .map(|(name, it)| (name.to_owned(), Machine::new(State::default()).run(it)));
    of_paths.chain(of_expiry)
}

fn word(path: Path) -> &'static str {
    match path {
        Path::Backup => "backup",
        Path::SystemBackup => "system-backup",
        Path::PointInTime => "point-in-time",
        Path::Export => "export",
        Path::Incremental => "incremental",
        Path::Import => "import",
    }
}

pub(super) fn key(name: &str) -> Item {
    Item::from_iter([
        ("pk".to_owned(), json!({ "S": name })),
        ("sk".to_owned(), json!({ "N": "1" })),
    ])
}

pub(super) fn item(name: &str, text: &str) -> Item {
    key(name)
        .into_iter()
        .chain([("g".to_owned(), json!({ "S": text }))])
        .collect()
}

pub(super) fn put(item: Item) -> Operation {
    Operation::Write(Write::single(TABLE, Action::Put(item)))
}

/// Creates the table, performs some writes, and lets a path keep the result.
pub(super) fn kept_by(path: Path, writes: impl IntoIterator<Item = Operation>) -> Vec<Operation> {
    let mut operations = vec![CreateTable(TABLE, Definition::of(&KEYS))];
    operations.extend((path != Path::Backup).then_some(Configure(TABLE, Setting::Recovery(None))));
    if path == Path::Incremental {
        operations.extend(Operation::quiet_instant(BAND_S));
    }
    operations.extend(writes);
    match path {
        Path::Backup => operations.extend([Wait(BAND_S), CreateBackup(TABLE), Wait(BAND_S)]),
        Path::SystemBackup => operations.push(DeleteTable(TABLE)),
        _ => operations.extend(Operation::quiet_instant(BAND_S)),
    }
    operations
}

pub(super) fn import(encoding: Encoding, items: Vec<Item>) -> Vec<Operation> {
    let prefix = format!("{}/", encoding.format.name());
    vec![
        Operation::Upload(Object::new(format!("{prefix}a"), &encoding, items)),
        Operation::Import(
            Files::Under(prefix, encoding),
            Definition::of(&KEYS),
            None,
            Options::default(),
        ),
        Operation::Await,
    ]
}

/// A log that is written outside the lock of an item may have its writes in another order than the table.
fn races(path: Path) -> Vec<Operation> {
    let races = (0..12).map(|it| Race(TABLE, key(&format!("race/{it}")), 4));
    [kept_by(path, races), vec![CHECK]].concat()
}

/// A file that is cut at a line break or after some bytes is cut within a value.
fn large_texts(path: Path) -> Vec<Operation> {
    let items =
        Vec::from_iter((0..5).map(|it| item(&format!("large/{it}"), &large_text(it, 240_000))));
    match path {
        Path::Import => [Format::Json, Format::Csv]
            .map(|it| import(Encoding::of(it, None), items.clone()))
            .concat(),
        _ => [kept_by(path, items.into_iter().map(put)), vec![CHECK]].concat(),
    }
}

fn time_to_live_off(path: Path) -> Vec<Operation> {
    let (mut lasting, toggle) = (
        item("a", "first"),
        Configure(TABLE, Setting::ToggleTimeToLive(EXPIRES)),
    );
    lasting.insert(EXPIRES.to_owned(), json!({ "N": variable("expiry", 0) }));
    let before = [
        DefineExpiry(1_000_000, Spelling::WHOLE),
        toggle.clone(),
        put(lasting),
        put(item("b", "first")),
    ];
    let after = vec![
        put(item("b", "second")),
        toggle,
        Check {
            seed: 0,
            instant_count: 1,
        },
    ];
    [kept_by(path, before), after].concat()
}
