//! Sends the steps of a case to a service, and has what comes back judged.
//!
//! [`run::judge_case`] runs one case on a [`lookback_client::Target`], and the crate `lookback_engine` runs many. A
//! case goes on past a finding unless later steps depend on it.
//!
//! | module | job |
//! | --- | --- |
//! | [`run`] | sends the steps, polls, and reads the source tables that a verdict needs |
//! | [`replay`] | starts a recording, and runs cases against one |
//! | [`invocation`] | one invocation of a run that takes days |
//! | [`aws`] | runs that cost money |

pub mod aws;
pub mod invocation;
pub mod replay;
pub mod run;
