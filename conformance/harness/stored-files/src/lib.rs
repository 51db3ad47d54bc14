//! The files that users keep between runs of cases. Each has a module `migration`, and no other code knows of earlier
//! releases.
//!
//! | module | file |
//! | --- | --- |
//! | [`expectations`] | a service's known failures |
//! | [`recording`] | the requests and responses of `--record` |
//! | [`resume`] | the state of a run that takes days |

pub mod expectations;
pub mod recording;
pub mod resume;
