use serde_json::Value;

use super::*;

/// A file of the first release, with a case at each stage.
const FIRST_RELEASE_FILE: &str = include_str!("../../../../../tests/compatibility/resume.json");

fn state() -> RunProgress {
    parse(Path::new("run.json"), FIRST_RELEASE_FILE.as_bytes()).unwrap()
}

/// Creates an empty temporary folder.
fn folder(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("lookback-{}-{name}", std::process::id()));
    drop(fs::remove_dir_all(&folder));
    fs::create_dir_all(&folder).unwrap();
    folder
}

#[test]
fn the_file_format_keeps_the_fields_of_the_first_release() {
    let mut expected: Value = serde_json::from_str(FIRST_RELEASE_FILE).unwrap();
    expected["version"] = VERSION.into();
    expected["tool"] = concat!("lookback ", env!("CARGO_PKG_VERSION")).into();
    expected.as_object_mut().unwrap().remove("crc32");
    let written: Value = serde_json::from_str(&text(&state()).unwrap()).unwrap();
    assert_eq!(written, expected);
}

#[test]
fn state_round_trips_and_leaves_no_temporary_file() {
    let folder = folder("again");
    let file = StateFile::lock(&folder.join("run.json")).unwrap();
    assert_eq!(file.read().unwrap(), None);
    file.write(&state()).unwrap();
    assert_eq!(file.read().unwrap(), Some(state()));
    file.write(&RunProgress::default()).unwrap();
    assert_eq!(file.read().unwrap(), Some(RunProgress::default()));
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 2, "only run.json and its lock file remain");
    drop(file);
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn a_held_lock_blocks_and_a_stale_lock_file_does_not() {
    let folder = folder("lock");
    let path = folder.join("run.json");
    fs::write(folder.join("run.json.lock"), "4711\n").unwrap();
    let first = StateFile::lock(&path).unwrap();
    let refused = StateFile::lock(&path).unwrap_err().to_string();
    let expected = format!(
        "{} is in use by another lookback process (process {}); wait for its end, or give another FILE",
        path.display(),
        std::process::id()
    );
    // Windows keeps a locked file from being read, so there the process is not known.
    match cfg!(windows) {
        true => assert!(refused.contains("is in use by another"), "{refused}"),
        false => assert_eq!(refused, expected),
    }
    drop(first);
    drop(StateFile::lock(&path).unwrap());
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn a_missing_folder_is_reported() {
    let message = StateFile::lock(Path::new("/nonexistent/run.json")).unwrap_err().to_string();
    assert!(message.starts_with("/nonexistent/run.json.lock: "), "{message}");
}

#[test]
fn invalid_files_are_rejected() {
    let whole = text(&state()).unwrap();
    let truncated = whole.get(..whole.len() / 2).unwrap();
    let newer_version = whole.replace("\"version\": 3", "\"version\": 4");
    let message = ["", "{}\n", "no JSON", truncated, &newer_version].map(|text| {
        let error = parse(Path::new("run.json"), text.as_bytes()).unwrap_err();
        error.to_string().replace(env!("CARGO_PKG_VERSION"), "VERSION")
    });
    insta::assert_snapshot!(message.join("\n"));
}
