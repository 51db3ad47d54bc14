//! The output and the exit status of `lookback verify-export`.

use std::fs;
use std::path::Path;

use lookback_formats::Format;
use serde_json::Value;
use tempfile::tempdir;

use super::fixtures::{full_export, incremental_export, objects, table_of_size};
use crate::program::lookback;

/// Runs `lookback verify-export`, and returns its exit status, standard output and standard error.
fn verify(args: &[&str]) -> (i32, String, String) {
    let output = lookback(&[&["verify-export"], args].concat());
    (output.status.unwrap(), output.out, output.err)
}

fn path_str(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn a_valid_export_exits_with_0() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(20));
    let (status, out, err) = verify(&[path_str(&export), "--key", "pk"]);
    assert_eq!((status, err.as_str()), (0, ""));
    assert!(out.contains("full export at 2027-02-04T05:00:00.000Z, DYNAMODB_JSON"), "{out}");
    assert!(out.contains("4 data files, 20 records"), "{out}");
    assert!(out.ends_with("\nsound\n"), "{out}");
}

#[test]
fn a_damaged_export_exits_with_1_and_the_output_names_the_file() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(20));
    let data = &objects(&export.join("data"))[0];
    let mut bytes = fs::read(data).unwrap();
    bytes.truncate(bytes.len() - 5);
    fs::write(data, bytes).unwrap();
    let (status, out, _) = verify(&[path_str(&export)]);
    assert_eq!(status, 1);
    assert!(out.contains("compression"), "{out}");
    assert!(out.contains(path_str(data)), "{out}");
    assert!(out.contains("NOT SOUND: 2 findings (checksum 1, compression 1)"), "{out}");
}

#[test]
fn differences_are_reported_and_exit_with_1() {
    let bucket = tempdir().unwrap();
    let bucket_path = bucket.path();
    let (a, b, mut c) = (table_of_size(5), table_of_size(6), table_of_size(6));
    c.insert(2, 99);
    let first = full_export(bucket_path, 1, Format::DynamoDbJson, 0, &a);
    let day = incremental_export(bucket_path, 2, "NEW_IMAGE", (0, 24), (&a, &b));
    let last = full_export(bucket_path, 3, Format::DynamoDbJson, 24, &c);
    let args = [path_str(&first), "--incremental", path_str(&day), "--against", path_str(&last)];
    let (status, out, _) = verify(&args);
    assert_eq!(status, 1);
    assert!(out.contains(r#"differs     {"pk":{"S":"key 2"}}"#), "{out}");
    assert!(out.contains(r#"value: {"N":"20"} expected, {"N":"99"} found"#), "{out}");
    assert!(out.contains("with the incremental one applied differs from the last one"), "{out}");
    assert!(out.ends_with("NOT SOUND: 1 difference\n"), "{out}");
}

#[test]
fn exports_of_different_times_may_differ_and_be_sound() {
    let bucket = tempdir().unwrap();
    let export = |id, hour, size| full_export(bucket.path(), id, Format::Ion, hour, &table_of_size(size));
    let (first, same_time, later) = (export(1, 0, 20), export(2, 0, 21), export(3, 24, 21));
    let assert_last_line = |other: &Path, expected: &str| {
        let (status, out, _) = verify(&[path_str(&first), "--against", path_str(other)]);
        assert!(status == 1 && out.lines().last().unwrap().starts_with(expected), "{out}");
    };
    assert_last_line(&later, "DIFFERENT: the files are sound, and the exports");
    assert_last_line(&same_time, "NOT SOUND: 1 difference");
    let data = &objects(&later.join("data"))[0];
    let plain = std::io::read_to_string(flate2::read::GzDecoder::new(fs::File::open(data).unwrap()));
    fs::write(data, plain.unwrap()).unwrap();
    assert_last_line(&later, "DIFFERENT: no damage was found in the files");
    fs::remove_file(data).unwrap();
    assert_last_line(&later, "NOT SOUND: 1 finding");
}

#[test]
fn json_option_prints_the_report_as_json() {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(20));
    let (status, out, _) = verify(&[path_str(&export), "--json"]);
    let report: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(status, 0);
    assert_eq!(report["sound"], true);
    assert_eq!(report["exports"][0]["read"]["records"], 20);

    let file = bucket.path().join("report.json");
    let (status, out, _) = verify(&[path_str(&export), "--json", path_str(&file)]);
    let written: Value = serde_json::from_str(&std::fs::read_to_string(&file).unwrap()).unwrap();
    assert_eq!((status, &written["sound"]), (0, &report["sound"]));
    assert!(out.contains("wrote ") && !out.starts_with('{'), "{out}");
    let (status, _, error) = verify(&["--json", path_str(&file), path_str(&export)]);
    assert!(status == 2 && error.contains("give one export first"), "{error}");
}

#[test]
fn an_unverifiable_export_exits_with_2_and_advice() {
    for (args, expected) in [
        (vec!["nowhere"], "give the folder of an export"),
        (vec!["arn:aws:dynamodb:eu-west-1:1:table/t/export/1"], "describe-export"),
        (vec!["ftp://x"], "s3://BUCKET/PREFIX"),
        (vec!["s3://"], "there is no bucket in it"),
        (vec![".", "--key", "a,b,c"], "such as id or id,sort"),
        (vec![".", "--repair", "x"], "--against"),
    ] {
        let (status, out, err) = verify(&args);
        assert_eq!((status, out.as_str()), (2, ""), "{args:?}: {err}");
        assert!(err.contains(expected), "{args:?}: {err}");
    }
}

#[test]
fn the_help_has_examples_and_exit_statuses() {
    let (status, out, _) = verify(&["--help"]);
    assert_eq!(status, 0);
    for expected in ["Examples:", "Exit status: 0 intact (`sound`), 1 something is wrong, 2", "--against"] {
        assert!(out.contains(expected), "{out}");
    }
}
