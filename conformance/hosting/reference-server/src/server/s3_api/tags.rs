//! Tags of buckets and objects.

use std::collections::BTreeMap;

use s3s::dto::{Tag, TagSet};
use s3s::{S3Result, s3_error};

pub const BUCKET_TAGS_MAX: usize = 50;
pub const OBJECT_TAGS_MAX: usize = 10;

pub type Tags = BTreeMap<String, String>;

/// Validates the tags of a request and converts them to a map.
pub fn validate(set: TagSet, count_max: usize) -> S3Result<Tags> {
    if set.len() > count_max {
        return Err(s3_error!(InvalidTag, "At most {} tags are allowed", count_max));
    }
    let mut tags = Tags::new();
    for tag in set {
        let (key, value) = (tag.key.unwrap_or_default(), tag.value.unwrap_or_default());
        let has_valid_lengths = (1..=128).contains(&key.chars().count()) && value.chars().count() <= 256;
        if !has_valid_lengths || tags.insert(key, value).is_some() {
            return Err(s3_error!(
                InvalidTag,
                "A tag needs a unique key of 1 to 128 characters, and a value of at most 256"
            ));
        }
    }
    Ok(tags)
}

pub fn tag_set(tags: impl IntoIterator<Item = (String, String)>) -> TagSet {
    let tag = |(key, value)| Tag { key: Some(key), value: Some(value) };
    tags.into_iter().map(tag).collect()
}
