//! Tests listings that overlap with changes of their objects.

use object_store::throttle::{ThrottleConfig, ThrottledStore};
use tokio::time::sleep;

use super::*;

const READ_TIME: Duration = Duration::from_secs(10);

/// A store with the bucket `files`, in which a read takes [`READ_TIME`], and the objects behind it.
fn slow_store() -> (Store, Arc<InMemory>) {
    let objects = Arc::new(InMemory::new());
    let config = ThrottleConfig { wait_get_per_call: READ_TIME, ..ThrottleConfig::default() };
    let inner: Arc<dyn ObjectStore> = objects.clone();
    let store = Store::within(Arc::new(ThrottledStore::new(inner, config)));
    store.create_bucket("files", None).unwrap();
    (store, objects)
}

#[tokio::test(start_paused = true)]
async fn a_listing_leaves_out_an_object_that_is_deleted_meanwhile() {
    let (store, objects) = slow_store();
    for path in ["files/a", "files/b", "files/c"] {
        objects.put(&path.into(), path.into()).await.unwrap();
    }
    let deletion = async {
        sleep(READ_TIME / 2).await;
        store.delete("files", "b").await.unwrap();
    };
    let (listed, ()) = tokio::join!(store.list("files", ""), deletion);
    let keys = Vec::from_iter(listed.unwrap().into_iter().map(|object| object.key));
    assert_eq!(keys, ["a", "c"]);
}

#[tokio::test(start_paused = true)]
async fn a_listing_does_not_replace_the_etag_of_an_upload_that_is_ending() {
    let (store, _) = slow_store();
    let upload = store.upload("files", "a").unwrap();
    let completion = store.complete_upload("files", "a", upload, lookback_formats::part_etag);
    let listing = async {
        sleep(READ_TIME / 2).await;
        store.list("files", "").await.unwrap()
    };
    let (etag, listed) = tokio::join!(completion, listing);
    let etag = etag.unwrap();
    assert_eq!(store.head("files", "a").await.unwrap().etag, etag);
    assert_eq!(listed[0].etag, etag);
}

#[test]
fn a_transfer_of_another_account_needs_an_allow() {
    let (store, owner, other) = (Store::memory(), "111122223333", "444455556666");
    store.create_bucket("files", Some(owner)).unwrap();
    let may = |account, action| store.authorize_transfer(account, action, "files", "a").is_ok();
    assert!(may(owner, "PutObject") && !may(other, "PutObject"));
    let policy = r#"{"Statement": {"Effect": "Allow", "Principal": {"AWS": "444455556666"}, "Action": "s3:PutObject", "Resource": "*"}}"#;
    store.set_policy("files", "aws", lookback_reference::AccessPolicy::parse(policy));
    assert!(may(other, "PutObject") && !may(other, "GetObject"));
}

#[test]
fn buckets_are_looked_up_only_as_a_page_needs_them() {
    let (store, _) = slow_store();
    for name in ["a", "b", "c", "d"] {
        store.create_bucket(name, None).unwrap();
    }
    let mut names = store.buckets_starting_at("b").map(|(name, _)| name);
    assert_eq!(names.next().unwrap(), "b");
    store.create_bucket("e", None).unwrap();
    assert_eq!(Vec::from_iter(names), ["c", "d", "e", "files"]);
}
