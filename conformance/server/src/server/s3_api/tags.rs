//! Tags of buckets. Like their owners, they are kept in memory only.

use std::collections::{BTreeMap, BTreeSet};

use s3s::dto::TagSet;
use s3s::{S3Result, s3_error};
use tokio::sync::Mutex;

const TAGS_MAX: usize = 50;

/// The tags of each bucket that has any.
#[derive(Debug, Default)]
pub struct BucketTags(Mutex<BTreeMap<String, TagSet>>);

impl BucketTags {
    pub async fn get(&self, bucket: &str) -> S3Result<TagSet> {
        let tags = self.0.lock().await.get(bucket).cloned();
        tags.filter(|tags| !tags.is_empty())
            .ok_or_else(|| s3_error!(NoSuchTagSet))
    }

    pub async fn replace(&self, bucket: String, tags: TagSet) -> S3Result<()> {
        let keys: BTreeSet<_> = tags.iter().filter_map(|tag| tag.key.as_ref()).collect();
        if keys.len() != tags.len() || tags.len() > TAGS_MAX {
            return Err(s3_error!(
                InvalidTag,
                "A bucket has at most {} tags, each with a key of its own",
                TAGS_MAX
            ));
        }
        self.0.lock().await.insert(bucket, tags);
        Ok(())
    }

    pub async fn remove(&self, bucket: &str) {
        self.0.lock().await.remove(bucket);
    }
}
