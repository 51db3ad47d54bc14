//! The parts of `lookback check` around the running of cases: selecting them, dividing them between two embedded servers, and
//! reading and updating the file of known failures.

mod expectation_file;
#[cfg(feature = "embedded")]
mod parallel;
mod selection;
mod smoke;

pub use expectation_file::{ExpectationFile, ExpectationFileError, ensure_writable};
#[cfg(feature = "embedded")]
#[doc(hidden)]
pub use parallel::judge_on_two_servers;
#[cfg(feature = "embedded")]
pub use parallel::run_on_two_servers;
pub use selection::{
    Selection, SelectionError, add_case_file, add_case_file_as, case_file_id, filter_matches,
    find_case,
};
#[doc(hidden)]
pub use smoke::SmokeProfile;
