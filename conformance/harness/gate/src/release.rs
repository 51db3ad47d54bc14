//! The release that has written a file of expectations of `explore` or `soak`.
//!
//! Such a file lists what one seed has shown, and a seed generates the same calls only within one release. So a cause
//! that the file of another release does not list may be an old defect which its seed did not reach. That is neither a
//! regression nor a pass.

/// What a file records as its release.
pub const THIS_RELEASE: &str = env!("CARGO_PKG_VERSION");

/// Whether a file that records `release` is from another release. Files of version 1 record none.
pub fn is_other(release: Option<&str>) -> bool {
    release != Some(THIS_RELEASE)
}

/// Why something that the expectations of another release do not list is not judged.
pub fn unlisted(what: &str) -> String {
    format!("{what}, which the expectations of another release do not list")
}

/// The last line of a run whose expectations need an update. `command` repeats the run.
pub fn update_line(command: &str) -> String {
    format!("update      {command} --update-expectations\n")
}
