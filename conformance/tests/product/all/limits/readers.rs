//! Every reader of users' files refuses what is beyond its limits, with less memory than that input would take.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use lookback_files::limits::{
    CASE_FILE, CASE_TIME, CASE_VALUE, EXPORT_LINE, FILE, FIRST_LINE, LINE, LOAD_KEYS, LOAD_PADDING, LOAD_TIME, Limit,
    NESTING,
};
use lookback_reference_server::server::{Config, Running, Server};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::program::{CommandOutput, program, run_to_end};

const MEMORY_KIB_MAX: u64 = 2 << 20;
const HUGE_BYTES: u64 = 3 << 30;
const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility");

/// The commands that read the file `input` whole, as JSON.
const JSON_READERS: [&str; 16] = [
    "check --in-process --case-file input",
    "check --in-process --filter wire/* --expectations input",
    "check --in-process --failed input",
    "check --in-process --filter wire/* --baseline input",
    "check --endpoint SERVER --filter wire/* --resume input",
    "compare input input",
    "table input",
    "explore --endpoint model --expectations input",
    "explore --report input",
    "bench --report input",
    "soak --profile input",
    "soak --expectations input",
    "history check --contract input history.jsonl",
    "serve --replay input",
    "rehearse --replay input -- true",
    "drill --table orders --at 2027-01-01T00:00:00Z --join input",
];
const OTHER_READERS: [&str; 2] = ["soak --sql input", "check --endpoint SERVER --ca-bundle input"];
const HISTORY_READERS: [&str; 3] = ["history check input", "history show input", "history stats input"];
const RECORDING_READER: &str = "check --replay input";

static SERVER: LazyLock<(Runtime, Running)> = LazyLock::new(|| {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Server::start(Config::default())).unwrap();
    (runtime, server)
});

/// Runs the program in a folder, with a cap on its memory.
fn run(folder: &Path, args: &str) -> CommandOutput {
    let (plain, mut command) = (program(), Command::new("sh"));
    for (name, value) in plain.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    let script = format!("ulimit -v {MEMORY_KIB_MAX} && exec \"$0\" \"$@\"");
    command.args(["-c", &script]).arg(plain.get_program());
    let args = args.replace("SERVER", &SERVER.1.url());
    run_to_end(command.args(args.split(' ')).current_dir(folder))
}

/// A folder with the file `input`, and a valid history.
fn folder_with(input: impl AsRef<[u8]>) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("input"), input).unwrap();
    let history = format!("{STORED}/history.jsonl");
    fs::copy(history, folder.path().join("history.jsonl")).unwrap();
    folder
}

/// Appends zeros that take no room on the disk.
fn extend(path: &Path, bytes: u64) {
    let file = File::options().write(true).open(path).unwrap();
    file.set_len(bytes).unwrap();
}

#[track_caller]
fn assert_refused(folder: &Path, args: &str, limit: Limit) {
    let CommandOutput { status, err, .. } = run(folder, args);
    let is_named = err.contains(&limit.to_string());
    assert!(status == Some(2) && is_named, "{args}: {status:?}\n{err}");
}

fn first_line_of(stored: &str) -> String {
    let text = fs::read_to_string(format!("{STORED}/{stored}")).unwrap();
    text.split_inclusive('\n').next().unwrap().to_owned()
}

#[test]
fn a_huge_file_is_refused() {
    let folder = folder_with("");
    extend(&folder.path().join("input"), HUGE_BYTES);
    for args in JSON_READERS.into_iter().chain(OTHER_READERS) {
        assert_refused(folder.path(), args, FILE);
    }
    for args in HISTORY_READERS.into_iter().chain([RECORDING_READER]) {
        assert_refused(folder.path(), args, FIRST_LINE);
    }
}

#[test]
fn an_endless_input_is_refused() {
    let folder = folder_with("");
    for (args, limit) in [
        ("check --in-process --case-file /dev/zero", FILE),
        ("check --replay /dev/zero", FIRST_LINE),
        ("history check /dev/zero", FIRST_LINE),
    ] {
        assert_refused(folder.path(), args, limit);
    }
}

#[test]
fn a_huge_line_after_a_valid_one_is_refused() {
    for (args, stored) in [(HISTORY_READERS[0], "history.jsonl"), (RECORDING_READER, "08a0cc1c/recording.jsonl")] {
        let folder = folder_with(first_line_of(stored));
        extend(&folder.path().join("input"), HUGE_BYTES);
        assert_refused(folder.path(), args, LINE);
    }
}

/// Gzip members that give one line of so many MiB.
fn compressed_line(mib: usize) -> Vec<u8> {
    let mut member = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut member, &vec![b'x'; 1 << 20]).unwrap();
    member.finish().unwrap().repeat(mib)
}

#[test]
fn a_line_that_is_huge_after_decompression_is_refused() {
    let line = compressed_line((HUGE_BYTES >> 20) as usize);
    let folder = folder_with(&line);
    assert_refused(folder.path(), RECORDING_READER, FIRST_LINE);

    let export = folder.path().join("export");
    let stored = format!("{STORED}/5d9ecff/export");
    let mut copy = Command::new("cp");
    assert!(copy.args(["-R", &stored]).arg(&export).status().unwrap().success());
    let mut find = Command::new("find");
    let data_files = run_to_end(find.arg(&export).args(["-name", "*.gz"])).out;
    fs::write(data_files.lines().next().unwrap(), line).unwrap();
    assert_refused(folder.path(), "verify-export export", EXPORT_LINE);
}

#[test]
fn deep_nesting_is_refused() {
    let deep = format!("{}1{}", r#"{"a":"#.repeat(100_000), "}".repeat(100_000));
    let folder = folder_with(&deep);
    // Most formats have no field `a`, or ignore it, and so say first what they lack.
    for args in JSON_READERS.into_iter().chain([RECORDING_READER]) {
        let CommandOutput { status, err, .. } = run(folder.path(), args);
        let is_clear = !err.contains("panicked") && !err.contains("recursion");
        assert!(status == Some(2) && is_clear, "{args}: {status:?}\n{err}");
    }
    for args in [JSON_READERS[0], HISTORY_READERS[0]] {
        assert_refused(folder.path(), args, NESTING);
    }
}

#[test]
fn a_huge_number_in_a_profile_is_refused() {
    let (args, stored) = ("soak --profile input", "profile.json");
    for (pointer, number, limit) in [
        ("/tables/0/keys", u32::MAX.into(), LOAD_KEYS),
        ("/sizes/bytes_max", u32::MAX.into(), LOAD_PADDING),
        ("/pace/pause_us/1", i64::MAX, LOAD_TIME),
    ] {
        let text = fs::read_to_string(format!("{STORED}/{stored}")).unwrap();
        let mut file: Value = text.parse().unwrap();
        *file.pointer_mut(pointer).unwrap() = number.into();
        assert_refused(folder_with(file.to_string()).path(), args, limit);
    }
}

fn folder_with_case(steps: Value) -> tempfile::TempDir {
    folder_with(json!({ "title": "t", "steps": steps }).to_string())
}

#[test]
fn a_case_beyond_a_limit_is_refused_before_it_runs() {
    let repeats = vec!["${repeat:x:40000000}"; 100];
    for (step, limit) in
        [(json!({ "call": "PutItem", "in": repeats }), CASE_VALUE), (json!({ "wait_s": 1e13 }), CASE_TIME)]
    {
        let folder = folder_with_case(json!([step]));
        assert_refused(folder.path(), JSON_READERS[0], limit);
    }
    let folder = folder_with("");
    extend(&folder.path().join("input"), CASE_FILE.max as u64 + 1);
    assert_refused(folder.path(), JSON_READERS[0], CASE_FILE);
}

#[test]
fn a_case_that_reaches_a_limit_while_it_runs_does_not_fail() {
    let doubling = json!({ "each": { "i": vec![0; 40] }, "do": [{ "let": { "a": "${a}${a}" } }] });
    for (start, step, limit) in
        [(json!("x"), doubling, CASE_VALUE), (json!(1e13), json!({ "wait_s": "${a}" }), CASE_TIME)]
    {
        let folder = folder_with_case(json!([{ "let": { "a": start } }, step]));
        let ran = run(folder.path(), JSON_READERS[0]);
        let words = Vec::from_iter(ran.out.split_whitespace()).join(" ");
        let is_named = words.contains(&limit.to_string());
        assert!(ran.status == Some(3) && is_named, "{}{}", ran.out, ran.err);
    }
}

#[test]
fn a_typo_far_into_a_line_is_located() {
    let long = json!({ "call": "DescribeTable", "in": { "TableName": "é".repeat(70_000) } });
    let text = format!(r#"{{"title":"t","steps":[{long},{{"call":"ListTables","typo":1}}]}}"#);
    let column = text.chars().count() - "1}]}".len() + 1;
    let ran = run(folder_with(text).path(), JSON_READERS[0]);
    let place = format!("input:1:{column}: unknown field `typo`");
    assert!(ran.status == Some(2) && ran.err.contains(&place), "{}", ran.err);
    assert!(!ran.err.contains("éé"), "the line is not printed");
}

#[test]
fn an_unreadable_item_of_an_artefact_is_no_lost_write() {
    let history = |items: Value| {
        let key = json!([{ "AttributeName": "pk", "KeyType": "HASH" }]);
        let types = json!([{ "AttributeName": "pk", "AttributeType": "S" }]);
        let put = json!({ "TableName": "t", "Item": { "pk": { "S": "a" } } });
        let lines = [
            json!({ "history": { "version": 1 } }),
            json!({ "table": { "name": "t", "at_us": 0, "key_schema": key, "attribute_definitions": types } }),
            json!({ "call": { "id": 1, "at_us": 1, "client": 0, "op": "PutItem", "in": put } }),
            json!({ "return": { "id": 1, "at_us": 2, "out": {} } }),
            json!({ "call": { "id": 2, "at_us": 100_000_000, "client": 0, "op": "CreateBackup", "in": { "TableName": "t", "BackupName": "abc" } } }),
            json!({ "return": { "id": 2, "at_us": 100_000_002, "out": {} } }),
            json!({ "artefact": { "id": 1, "kind": "on-demand-backup", "table": "t", "call": 2, "anchor_us": 100_000_001, "items": items } }),
            json!({ "end": { "at_us": 300_000_000 } }),
        ];
        folder_with(String::from_iter(lines.map(|it| format!("{it}\n"))))
    };
    for (items, status) in [(json!([]), 1), (json!([{ "pk": "a" }]), 3)] {
        let ran = run(history(items).path(), HISTORY_READERS[0]);
        assert_eq!(ran.status, Some(status), "{}{}", ran.out, ran.err);
    }
}

#[test]
fn a_file_with_a_byte_order_mark_gives_the_same_result() {
    for (args, stored) in [
        ("history stats input", "history.jsonl"),
        ("history check --contract input history.jsonl", "contract.json"),
        ("compare input input", "report.json"),
        (RECORDING_READER, "08a0cc1c/recording.jsonl"),
    ] {
        let text = fs::read_to_string(format!("{STORED}/{stored}")).unwrap();
        let marked = format!("\u{feff}{text}");
        let wide = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        let [plain, marked, wide] = [text.into(), marked.into(), wide].map(|bytes: Vec<u8>| {
            let ran = run(folder_with(bytes).path(), args);
            assert_ne!(ran.status, Some(2), "{args}: {}", ran.err);
            (ran.status, ran.out.lines().count())
        });
        assert_eq!([plain, plain], [marked, wide], "{args}");
    }
}
