//! `--resume FILE`: spreads a run that takes days over several invocations of the program.
//!
//! The state file is locked by one process at a time, and replaced atomically on each change.
//!
//! A case starts as *open*. It becomes *begun* before its first mutating request, *waiting* (suspended) at a wait
//! longer than `--max-wait`, *begun* again after it is resumed, and *judged* once it has a verdict. These invariants
//! hold even after a crash:
//!
//! - a table's name is saved in the file before the request that creates it is sent;
//! - a resumed case stays *waiting*, and can be resumed again, until it sends a mutating request;
//! - a case that was *begun* when the program ended is cleaned up and restarted with new resource names;
//! - a verdict is saved before clean-up begins;
//! - a wrong response or a throttled request is saved at once, and no later result removes it (see [`seen`]);
//! - the file holds a copy of each case, so that a change of the built-in case does not affect a suspended one.
//!
//! [`state`] defines the content, [`file`](mod@file) does the I/O, and [`keeper`] applies the transitions. The runner's
//! module `invocation` has the work before and after the cases. A file that is rejected with an [`error`] is never
//! modified.
//!
//! The end of a wait is measured by the service's `Date` headers, or else by this machine's clock. On AWS, the saved
//! table ARNs show whether the tables were lost, or the file just belongs to another account.

mod carried;
pub mod created;
pub mod error;
pub mod file;
pub mod keeper;
pub mod migration;
pub mod seen;
pub mod state;

pub use created::CreatedResources;
pub use error::ResumeError;
pub use keeper::ResumeStore;
pub use state::{TargetIdentity, Waiting};
