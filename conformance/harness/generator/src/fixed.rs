//! The source of the fixed scenarios in the catalogue, the built-in set of test cases. Each scenario is generated for
//! several recovery [paths](Path), such as a backup or an export.
//!
//! `examples/write.rs` writes their steps to `corpus/stories/`, and the catalogue reads only those files. So an edit
//! here changes no test case until they are written again.

use lookback_machine::machine::Purpose;
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::{Operation, Setting};
use lookback_machine::options::RequestOptions;
use lookback_machine::sample::{TABLE, import, item, key, object, put, with_expiry, write_and_capture};
use lookback_machine::state::MachineState;
use lookback_machine::state::expiry::EXPIRES;
use lookback_machine::{Feature, Machine, Path, Script};

use crate::random_program::{expiry, large_text};

/// An expiry time about 11 days ahead, so that no item expires during the scenario.
const DISTANT_EXPIRY_S: i64 = 1_000_000;

const RACE_COUNT: usize = 12;
const CLIENTS_PER_RACE: usize = 4;

/// Five texts of this size make over a mebibyte, and each stays within DynamoDB's limit for an item.
const LARGE_TEXT_BYTES: usize = 240_000;
const LARGE_TEXT_COUNT: usize = 5;

struct Scenario {
    name: &'static str,
    operations: fn(Path) -> Vec<Operation>,
    paths: &'static [Path],
}

const SCENARIOS: [Scenario; 3] = [
    Scenario {
        name: "races",
        operations: races,
        paths: &[Path::Backup, Path::SystemBackup, Path::PointInTime, Path::Export, Path::Incremental],
    },
    Scenario { name: "large-text", operations: large_texts, paths: &[Path::Export, Path::Incremental, Path::Import] },
    Scenario { name: "time-to-live-off", operations: time_to_live_off, paths: &[Path::Backup, Path::PointInTime] },
];

/// Each fixed scenario on each of its paths, with the name of its file in `corpus/stories/`.
pub fn fixed_scripts() -> Vec<(String, Script)> {
    let mut scripts = Vec::new();
    for scenario in SCENARIOS {
        for &path in scenario.paths {
            let name = format!("{}-{}", name_of(path), scenario.name);
            let machine = Machine::new(Purpose::Fixed, MachineState::new([Feature::of_path(path)]));
            scripts.push((name, machine.run((scenario.operations)(path))));
        }
    }
    // These are about the live table, and take no path.
    for (name, operations) in expiry::fixed_scenarios() {
        let machine = Machine::new(Purpose::Fixed, MachineState::default());
        scripts.push((name.to_owned(), machine.run(operations)));
    }
    scripts
}

fn name_of(path: Path) -> &'static str {
    match path {
        Path::Backup => "backup",
        Path::SystemBackup => "system-backup",
        Path::PointInTime => "point-in-time",
        Path::Export => "export",
        Path::Incremental => "incremental",
        Path::Import => "import",
    }
}

/// Several clients write one item at once. A service that writes its log outside the lock of the item may log another
/// winner than the table has.
fn races(path: Path) -> Vec<Operation> {
    let races = (0..RACE_COUNT).map(|number| Operation::Race {
        table: TABLE,
        item: key(&format!("race/{number}")),
        client_count: CLIENTS_PER_RACE,
    });
    let mut operations = write_and_capture(path, races);
    operations.push(Operation::check(0));
    operations
}

/// Items with long texts of many lines. A service that cuts a file at a line break, or after some bytes, cuts it within
/// a value.
fn large_texts(path: Path) -> Vec<Operation> {
    let mut items = Vec::new();
    for number in 0..LARGE_TEXT_COUNT {
        let text = large_text(number, LARGE_TEXT_BYTES);
        items.push(item(&format!("large/{number}"), &text));
    }
    let mut operations = Vec::new();
    if path == Path::Import {
        for format in [ImportFormat::Json, ImportFormat::Csv] {
            let object = object(&ImportEncoding::uncompressed(format), items.clone());
            operations.extend(import(object, RequestOptions::default()));
        }
    } else {
        operations.extend(write_and_capture(path, items.into_iter().map(put)));
        operations.push(Operation::check(0));
    }
    operations
}

/// Turns time to live off after a backup or a point in time has captured the table. The restore must still have every
/// item.
fn time_to_live_off(path: Path) -> Vec<Operation> {
    let toggle = Operation::Configure(TABLE, Setting::ToggleTimeToLive(EXPIRES));
    let while_on = [
        Operation::define_expiry(DISTANT_EXPIRY_S),
        toggle.clone(),
        put(with_expiry(&item("a", "first"))),
        put(item("b", "first")),
    ];
    let mut operations = write_and_capture(path, while_on);
    // The check also restores the one earlier point in time, at which the time to live was on.
    let earlier_instant_count = 1;
    operations.extend([put(item("b", "second")), toggle, Operation::check(earlier_instant_count)]);
    operations
}
