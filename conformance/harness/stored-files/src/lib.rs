//! The files that users keep between test runs. The code for files of earlier releases is in each module's `migration`.
//!
//! | module | file |
//! | --- | --- |
//! | [`expectations`] | a service's known failures |
//! | [`recording`] | the requests and responses of `--record` |
//! | [`resume`] | the state of a run that takes days |

pub mod expectations;
pub mod recording;
pub mod resume;
