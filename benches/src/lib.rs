//! Shared benchmark fixtures: a [`Model`] with a filled table, [`request`] builders, and generated histories.
//!
//! Each benchmark is one file: a Criterion bench in the parent folder, or a binary under `bin` if its setup is too slow
//! for many samples or it does not measure time. `docs/CONTRIBUTING.md` lists the commands.

mod cpu_time;
mod exported;
mod figures;
mod history;
pub mod item;
mod memory;
mod model;
pub mod reading;
mod registers;
pub mod request;

pub use cpu_time::{CpuTime, cpu_ns, process_cpu_ns};
pub use exported::exported_item;
pub use figures::{Figures, median, milliseconds};
pub use history::{HistorySpec, WorkloadKind};
pub use memory::{peak_resident_bytes, reset_peak, resident_bytes};
pub use model::{Model, backup_arn};
pub use registers::{RegisterCall, calls_of_key, make_stale};
pub use request::TABLE;

/// The settings of most benches.
pub fn criterion() -> criterion::Criterion<CpuTime> {
    let second = std::time::Duration::from_secs(1);
    let criterion = criterion::Criterion::default().with_measurement(CpuTime);
    let criterion = criterion.sample_size(20).warm_up_time(second);
    criterion.measurement_time(2 * second)
}
