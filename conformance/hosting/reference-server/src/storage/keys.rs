//! Converts between S3 keys and `object_store` paths.
//!
//! Unlike a path, a key may contain empty segments and `.`. Characters that a path cannot hold are percent-encoded.
//! An empty segment becomes `%2F`, which no other segment encodes to.

use object_store::path::{Path, PathPart};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

const EMPTY_SEGMENT: &str = "%2F";

/// The path of a key, inside `folder` if one is given.
pub fn path(folder: Option<&str>, key: &str) -> Path {
    let segments = folder.into_iter().chain(key.split('/'));
    let parts = segments.map(|segment| match segment {
        "" => PathPart::parse(EMPTY_SEGMENT).unwrap_or_default(),
        segment => PathPart::from(segment),
    });
    parts.collect()
}

/// The inverse of [`path`]. Returns `None` if the path is outside `folder`.
pub fn key(folder: Option<&str>, path: &Path) -> Option<String> {
    let text = path.as_ref();
    let relative = match folder {
        Some(folder) => text.strip_prefix(folder)?.strip_prefix('/')?,
        None => text,
    };
    let segments = relative.split('/').map(|segment| match segment {
        EMPTY_SEGMENT => String::new(),
        segment => percent_decode_str(segment).decode_utf8_lossy().into_owned(),
    });
    Some(segments.collect::<Vec<_>>().join("/"))
}

/// Encodes a key for use in a URL.
pub fn percent_encoded(key: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b'/');
    utf8_percent_encode(key, ESCAPED).to_string()
}

/// The bytes of a percent-encoded text.
pub fn percent_decoded(segment: &str) -> Vec<u8> {
    percent_decode_str(segment).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ordinary_keys_are_unchanged() {
        let path = path(Some("bucket"), "nightly/AWSDynamoDB/01-ab/data/x.json.gz");
        assert_eq!(path.as_ref(), "bucket/nightly/AWSDynamoDB/01-ab/data/x.json.gz");
    }

    #[test]
    fn no_key_allows_path_traversal_out_of_its_bucket() {
        for unsafe_key in ["../x", "..", "./x", "/x", "//", "a//b", "%2F", "%2E%2E/x"] {
            let path = path(Some("bucket"), unsafe_key);
            assert!(path.as_ref().starts_with("bucket/"), "{unsafe_key}: {path}");
            assert!(!path.as_ref().contains("/../"), "{unsafe_key}: {path}");
            assert_eq!(key(Some("bucket"), &path).as_deref(), Some(unsafe_key));
        }
    }

    #[test]
    fn url_encoding_escapes_reserved_characters() {
        assert_eq!(percent_encoded("a-b/c d%é"), "a-b/c%20d%25%C3%A9");
    }

    #[test]
    fn a_path_outside_the_bucket_has_no_key() {
        assert_eq!(key(Some("a"), &path(Some("ab"), "c")), None);
    }

    proptest! {
        #[test]
        fn every_key_round_trips(text in "[a-zé%/.#~ ]{1,12}") {
            for folder in [None, Some("bucket")] {
                prop_assert_eq!(key(folder, &path(folder, &text)), Some(text.clone()));
            }
        }
    }
}
