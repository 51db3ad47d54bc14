//! HTTP preconditions: If-Match, If-None-Match, If-Modified-Since and If-Unmodified-Since.

use s3s::dto::*;
use s3s::{S3Error, S3Result, s3_error};

use crate::storage::ObjectInfo;

pub fn precondition_failed() -> S3Error {
    s3_error!(PreconditionFailed, "At least one of the pre-conditions you specified did not hold")
}

fn etag_matches(info: &ObjectInfo, condition: &ETagCondition) -> bool {
    let expected = condition.as_etag();
    expected.is_none_or(|etag| etag.value() == info.etag)
}

/// Checks the preconditions of a write or a deletion against the current object, if any.
///
/// # Errors
/// 412, 404 for If-Match on a missing object, or 501 for If-None-Match with an ETag, which S3 does not offer for
/// writes.
pub fn check_write(
    current: Option<&ObjectInfo>,
    if_match: Option<&IfMatch>,
    if_none_match: Option<&IfNoneMatch>,
) -> S3Result<()> {
    if if_none_match.is_some_and(|it| it.as_etag().is_some()) {
        return Err(s3_error!(NotImplemented, "If-None-Match of a write takes only *"));
    }
    if let Some(condition) = if_match {
        match current {
            None => return Err(s3_error!(NoSuchKey)),
            Some(info) if !etag_matches(info, condition) => return Err(precondition_failed()),
            Some(_) => {}
        }
    }
    match (current, if_none_match) {
        (Some(_), Some(_)) => Err(precondition_failed()),
        _ => Ok(()),
    }
}

/// The preconditions of a read.
#[derive(Debug, Default)]
pub struct ReadPreconditions {
    pub if_match: Option<IfMatch>,
    pub if_none_match: Option<IfNoneMatch>,
    pub if_modified_since: Option<IfModifiedSince>,
    pub if_unmodified_since: Option<IfUnmodifiedSince>,
}

impl ReadPreconditions {
    /// Checks whether to return the object. ETag conditions take precedence over time conditions.
    ///
    /// # Errors
    /// 412, or 304 if the client's copy is current.
    pub fn check_read(&self, info: &ObjectInfo) -> S3Result<()> {
        // HTTP's times are whole seconds.
        let seconds = |time: std::time::SystemTime| {
            let since = time.duration_since(std::time::SystemTime::UNIX_EPOCH);
            since.map_or(0, |since| since.as_secs())
        };
        let last_modified =
            Timestamp::from(std::time::SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(seconds(info.modified)));
        match (&self.if_match, &self.if_unmodified_since) {
            (Some(condition), _) if !etag_matches(info, condition) => {
                return Err(precondition_failed());
            }
            (None, Some(time)) if last_modified > *time => return Err(precondition_failed()),
            _ => {}
        }
        match (&self.if_none_match, &self.if_modified_since) {
            (Some(condition), _) if etag_matches(info, condition) => Err(s3_error!(NotModified)),
            (None, Some(time)) if last_modified <= *time => Err(s3_error!(NotModified)),
            _ => Ok(()),
        }
    }
}
