//! The engine of `check` and `explore`: it decides which *program* (a test case, written by hand or generated) runs
//! when, where and how often. It takes a [`Source`] of programs and a [`RerunPolicy`], and has [`lookback_runner`] send
//! each program to a process of the service under test.
//!
//! | module | job |
//! | --- | --- |
//! | `run` | runs the programs of a source side by side |
//! | [`pool`] | lends them the processes of the service, and replaces those that can no longer be trusted |
//! | `health` | notices that a program has broken its process |
//! | `second_run` | decides when a program runs again, and what both results mean together |
//! | [`baseline`] | decides whether a changed build of the service is worse than the build before the change |

pub mod baseline;
mod health;
pub mod pool;
mod run;
mod second_run;
mod source;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use health::may_break_target;
pub use run::{Engine, FirstRun, judge_many};
pub use second_run::RerunPolicy;
pub use second_run::explanation::{Explanation, Recheck, Ruling};
pub use source::Source;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
