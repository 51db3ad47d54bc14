//! Tests folder storage through the `Store` API.

use std::fs;

use object_store::ObjectStoreExt as _;
use object_store::local::LocalFileSystem;
use tempfile::{TempDir, tempdir};

use crate::storage::annotations::{Annotations, Kind};
use crate::storage::{Location, Store, StoreError, keys};

const KEYS_VALID_AS_PATHS: [&str; 7] =
    ["données.json", "t~1.json", "x[1].json", "p%20q.json", "100%", "dump#1", "März/a b"];

fn temp_dir_with_bucket() -> TempDir {
    let folder = tempdir().unwrap();
    fs::create_dir(folder.path().join("files")).unwrap();
    folder
}

fn open(folder: &TempDir) -> Store {
    Store::open(&Location::Folder(folder.path().to_owned())).unwrap()
}

/// Asserts that the bucket has exactly these objects, each with its key as content. Then overwrites and deletes each
/// one, and checks that the bucket can be deleted only once it is empty.
async fn assert_objects_then_delete(folder: &TempDir, keys: &[&str]) {
    let store = open(folder);
    assert_eq!(store.list("files", "").await.unwrap().len(), keys.len());
    for key in keys {
        let not_empty = StoreError::BucketNotEmpty("files".to_owned());
        assert_eq!(store.delete_bucket("files").await, Err(not_empty));
        assert_eq!(store.list("files", key).await.unwrap()[0].key, *key);
        assert_eq!(store.read("files", key).await.unwrap(), key.as_bytes());
        store.put("files", key, b"new").await.unwrap();
        assert_eq!(store.read("files", key).await.unwrap(), b"new");
        store.delete("files", key).await.unwrap();
    }
    store.delete_bucket("files").await.unwrap();
}

#[tokio::test]
async fn files_that_are_copied_in_have_their_names_as_keys() {
    let folder = temp_dir_with_bucket();
    fs::create_dir(folder.path().join("files/März")).unwrap();
    for name in KEYS_VALID_AS_PATHS {
        fs::write(folder.path().join("files").join(name), name).unwrap();
    }
    assert_objects_then_delete(&folder, &KEYS_VALID_AS_PATHS).await;
}

#[tokio::test]
async fn every_key_and_its_etag_survive_a_restart() {
    let long = ["語".repeat(30), "x".repeat(300), "語".repeat(300) + "/a"];
    let mut keys = vec![
        "p",
        "p/q",
        "p/",
        "r/s",
        "r",
        "/",
        "a//b",
        "../up",
        "%2F",
        "#",
        "%23",
        "a\0\n",
        "..%2F%FF",
        ".lookback-key-1",
    ];
    keys.extend(long.iter().map(String::as_str).chain(KEYS_VALID_AS_PATHS));
    let folder = temp_dir_with_bucket();
    let store = open(&folder);
    for key in &keys {
        let mut upload = store.upload("files", key).unwrap();
        upload.write(key.as_bytes()).await.unwrap();
        store.complete_upload("files", key, upload, |_| "parts-2".to_owned()).await.unwrap();
    }
    for name in KEYS_VALID_AS_PATHS {
        assert!(folder.path().join("files").join(name).is_file(), "{name}");
    }
    for object in open(&folder).list("files", "").await.unwrap() {
        assert_eq!(object.etag, "parts-2", "{}", object.key);
    }
    assert_objects_then_delete(&folder, &keys).await;
}

#[tokio::test]
async fn a_folder_written_by_an_earlier_release_is_readable() {
    let folder = temp_dir_with_bucket();
    let old_format_store = LocalFileSystem::new_with_prefix(folder.path()).unwrap();
    for key in KEYS_VALID_AS_PATHS {
        let path = keys::path(Some("files"), key);
        old_format_store.put(&path, key.into()).await.unwrap();
        Annotations::saved_in(Some(folder.path().to_owned())).set(
            Kind::Etag,
            &old_format_store.head(&path).await.unwrap(),
            "parts-2".to_owned(),
            true,
        );
        assert_eq!(open(&folder).head("files", key).await.unwrap().etag, "parts-2");
    }
    fs::write(folder.path().join("files/M%C3%A4rz/é"), "März/é").unwrap();
    assert_objects_then_delete(&folder, &[&KEYS_VALID_AS_PATHS[..], &["März/é"]].concat()).await;
}

#[tokio::test]
async fn a_large_object_is_invisible_until_its_upload_finishes() {
    let folder = temp_dir_with_bucket();
    let store = open(&folder);
    let bytes = b"seven b".repeat(1_300_000);
    let mut upload = store.upload("files", "large").unwrap();
    upload.write(&bytes).await.unwrap();
    assert_eq!(store.list("files", "").await.unwrap(), []);
    upload.finish().await.unwrap();
    assert!(store.read("files", "large").await.unwrap() == bytes);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_name_that_is_not_utf8_is_percent_encoded() {
    use std::os::unix::ffi::OsStrExt as _;
    let folder = temp_dir_with_bucket();
    let name = std::ffi::OsStr::from_bytes(b"files/caf\xe9");
    fs::write(folder.path().join(name), "caf%E9").unwrap();
    assert_objects_then_delete(&folder, &["caf%E9"]).await;
}
