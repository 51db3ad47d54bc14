//! The parts of `lookback check` around the running of cases: selecting them, dividing them between two embedded servers,
//! comparing them with those of a baseline, and reading and updating the file of known failures.

mod expectation_file;
mod parallel;
mod promises;
mod recount;
mod selection;
mod smoke;
mod suspects;

pub(crate) use expectation_file::{ExpectationFile, ExpectationFileError};
pub use lookback_cases::baseline::{Examined, table_probe};
pub(crate) use parallel::judge_on_two_servers;
pub use promises::{Promise, Sampled};
pub(crate) use recount::{RECOUNTS, needs_recount, varies_by_chance};
pub use selection::{Selection, SelectionError};
pub(crate) use selection::{
    add_case_file, add_case_file_as, case_file_id, filter_matches, find_case,
};
pub use smoke::SmokeProfile;
pub use suspects::{BuildRun, Pair, Sighting, Suspect, Suspects};
