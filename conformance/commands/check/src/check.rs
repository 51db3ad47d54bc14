//! The parts of `lookback check` around the running of cases: selecting them, dividing them between two embedded
//! servers, and reading and updating the file of known failures.

mod catalogue;
mod expectation_file;
mod parallel;
pub(crate) mod path_rules;
pub(crate) mod promises;
mod selection;
mod smoke;

pub(crate) use catalogue::{Catalogue, PathQuestion, Sparing};
pub(crate) use expectation_file::ExpectationFile;
pub(crate) use parallel::judge_on_two_servers;
pub use path_rules::PathCases;
pub use promises::{Promise, Sampled};
pub use selection::Selection;
pub(crate) use selection::{add_case_file, case_file_id, filter_matches, find_case};
pub use smoke::SmokeProfile;
