//! Runs a test case against a service: sends its steps, and checks the responses with `lookback_judge`.
//!
//! [`run::judge_case`] runs one case on a [`lookback_client::Target`] (the service under test), and the crate
//! `lookback_engine` runs many. A *finding* is one difference from what a case expects. A case continues after a
//! finding, unless later steps depend on the failed step.
//!
//! | module | job |
//! | --- | --- |
//! | [`run`] | sends the steps, polls, and reads the source tables that a verdict needs |
//! | [`replay`] | starts a recording, and runs cases against one |
//! | [`invocation`] | one invocation of `check --resume`, for cases that wait for days |
//! | [`aws`] | estimates the cost of a run on AWS |

pub mod aws;
pub mod invocation;
pub mod replay;
pub mod run;
