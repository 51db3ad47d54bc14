//! Estimates the space that the comparison's temporary files need.

use std::path::Path;

use indicatif::HumanBytes;

use super::{ComparedWith, Plan};
use crate::json::JsonPointerExt;

/// The digests of an item on both sides of the comparison, and a key of ordinary length.
const TEMPORARY_BYTES_PER_ITEM: u64 = 128 + 32;

#[cfg(unix)]
fn free_bytes(folder: &Path) -> Option<u64> {
    let system = rustix::fs::statvfs(folder).ok()?;
    Some(system.f_bavail.saturating_mul(system.f_frsize))
}

#[cfg(not(unix))]
fn free_bytes(_: &Path) -> Option<u64> {
    None
}

/// A phrase on the space for temporary files, and whether it is known to be too small.
pub fn disk_space(plan: &Plan) -> (String, bool) {
    let folder = plan.options.temp_dir.clone().unwrap_or_else(std::env::temp_dir);
    let items = match plan.compared_with {
        ComparedWith::Nothing => 0,
        _ => plan.source_description.count("/ItemCount") / plan.options.shard.count(),
    };
    let needed = items.saturating_mul(TEMPORARY_BYTES_PER_ITEM);
    let text = format!("temporary files need about {} in {}", HumanBytes(needed), folder.display());
    match free_bytes(&folder).filter(|free| *free < needed) {
        Some(free) => (format!("{text}, which has only {} free; give --temp-dir or --shard", HumanBytes(free)), true),
        None => (text, false),
    }
}
