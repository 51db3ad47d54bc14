//! Prints the additional memory per item that a restore of 1,000,000 items needs.
//!
//! It reads the resident memory of this process (`VmRSS`, in steps of one page) before and after: exact enough
//! for a change of tens of megabytes, so no counting allocator is needed. Linux only.

use std::error::Error;

use lookback_benches::{Model, resident_bytes};

/// The number of items in the backup.
const ITEMS: u32 = 1_000_000;

fn main() -> Result<(), Box<dyn Error>> {
    let mut model = Model::with_items(ITEMS)?;
    let arn = model.backup()?;
    let before_bytes = resident_bytes()?;
    model.restore(&arn, "AlbumsRestored")?;
    let after_bytes = resident_bytes()?;
    let new_bytes = after_bytes.saturating_sub(before_bytes);
    println!(
        "{} bytes of new memory for each restored item ({ITEMS} items, {new_bytes} bytes)",
        new_bytes / u64::from(ITEMS)
    );
    Ok(())
}
