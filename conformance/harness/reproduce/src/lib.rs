//! Turns a failure of the command `lookback check` or `lookback explore` into a short test.
//!
//! A [*sequence*](lookback_sequence) is a case as a flat list of steps, with its loops and generated items spelled out.
//! Its last step is the one that fails. That step is the *final check*, and the other steps are its *setup*. A
//! *handwritten case* is one that somebody has written for one rule of DynamoDB. Shrinking keeps the calls and options
//! that its author has chosen, because the rule might not apply without them.
//!
//! The shrinker keeps an edit of the sequence if the service still fails in the same way, for the same item. After each
//! edit, the reference model recomputes the expected items. The model then has to pass the sequence under several ways
//! of deciding what DynamoDB leaves open, so that the test demands only what is promised.
//!
//! The test is written in Python, and so cannot use the Rust code that runs a case. To verify that it judges in the
//! same way, `conformance/tests/mutants/written.rs` runs such tests on deliberately wrong models and on correct
//! services.
//!
//! | module | job |
//! | --- | --- |
//! | `start`, `field` | end the sequence with the one check that has failed, or that shows a wrong field |
//! | `shrink` | tries simpler sequences on the service, and keeps those that still fail |
//! | `edit`, `tidy` | make those simpler sequences |
//! | `oracle`, `margins` | compute what an edited sequence has to return, and reject it if that is not promised |
//! | `echo`, `sequel`, `timing` | make a test strict enough for a fix, and find the waits that a test may cut short |
//! | `title`, `promise`, `pytest` | name what is broken, and write the test |
//! | `defect`, `files` | write one file for each defect, and never overwrite a file |
//! | `replay` | says which known failures remain |

mod defect;
mod echo;
mod edit;
mod field;
pub mod files;
mod margins;
mod oracle;
mod promise;
mod pytest;
pub mod replay;
mod reproduction;
mod sequel;
mod shrink;
mod start;
mod tidy;
mod timing;
mod title;

pub use {
    defect::LikelyDefect,
    field::with_check,
    lookback_sequence::literal::spelled_out,
    lookback_sequence::sequence::case_text,
    lookback_sequence::symptom::TrackedFailure,
    oracle::on_model,
    pytest::test_of_whole_case,
    reproduction::{Reproduction, ShrinkEnding, TimesOfDay},
    shrink::{Limits, NotReproduced, TEST_RUNS_MIN, reproduce},
    title::request::Trigger,
};
