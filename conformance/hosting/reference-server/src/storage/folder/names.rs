//! Converts between file names and key segments.
//!
//! A file name is taken literally unless it is exactly the escaped form of another segment. Earlier releases escaped
//! every special character; the current one escapes only segments that are not valid file names.

use std::ffi::{OsStr, OsString};

use object_store::path::{Path, PathPart};

use crate::storage::keys;

fn escaped(segment: &str) -> String {
    let name = String::from(keys::path(None, segment));
    if cfg!(windows) { name.replace(':', "%3A") } else { name }
}

/// The key segment (the text between two slashes) that a file or folder name stands for.
pub(super) fn to_key_segment(name: &OsStr) -> String {
    let Some(name) = name.to_str() else {
        // Keys are UTF-8, so a name that is not UTF-8 is percent-encoded.
        return PathPart::from(name.as_encoded_bytes()).as_ref().to_owned();
    };
    let unescaped = Path::parse(name).ok().and_then(|path| keys::key(None, &path));
    unescaped.filter(|segment| escaped(segment) == name).unwrap_or_else(|| name.to_owned())
}

/// All file names (literal or escaped) that map to a key segment, the preferred one first. No such name allows
/// path traversal.
pub(super) fn to_file_names(key_segment: &str) -> Vec<OsString> {
    let forbidden = if cfg!(windows) { "\0\\:*?\"<>|" } else { "\0" };
    let is_valid_file_name =
        !matches!(key_segment, "" | "." | "..") && !key_segment.contains(|character| forbidden.contains(character));
    let mut names: Vec<OsString> = is_valid_file_name.then(|| key_segment.into()).into_iter().collect();
    names.push(escaped(key_segment).into());
    #[cfg(unix)]
    if let Err(not_utf8) = String::from_utf8(keys::percent_decoded(key_segment))
        && !not_utf8.as_bytes().contains(&b'/')
    {
        names.push(std::os::unix::ffi::OsStringExt::from_vec(not_utf8.into_bytes()));
    }
    names.dedup();
    names.retain(|name| to_key_segment(name) == key_segment);
    names
}
