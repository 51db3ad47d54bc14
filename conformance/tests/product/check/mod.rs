//! `lookback check`, and the commands that read its reports.

pub mod baseline;
mod case_folders;
mod faulty_cases;
mod flaky_cases;
mod generated;
mod guilty_row;
mod no_tables;
mod path;
mod promises;
pub mod reference;
mod reports;
mod responses;
pub mod resume;
mod shown_responses;
#[cfg(target_os = "linux")]
mod smoke;
mod throttles;
pub mod tiers;
