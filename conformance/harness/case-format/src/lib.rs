//! The format of Lookback's test *cases* (JSON files with requests and expected responses), and the *corpus*: the
//! built-in cases, with the evidence that DynamoDB behaves as they demand.
//!
//! [`corpus::Corpus::load`] gives the built-in cases, and [`case::load::parse`] reads one file.
//!
//! | module | job |
//! | --- | --- |
//! | [`case`] | the file format |
//! | [`program`] | what a case does, as the runner takes it |
//! | [`bind`] | `${...}` and computed values |
//! | [`pattern`] | what a response must match |
//! | [`recovery_paths`] | which backups, restores, exports and imports a case makes |
//! | [`corpus`] | cases, *clauses* (rules of DynamoDB) and *records* (observations of DynamoDB) |
//! | [`knowledge`] | the rule for each field and error of the API, and the deviations that are tolerated |

pub mod bind;
pub mod case;
mod command_error;
pub mod corpus;
pub mod knowledge;
pub mod pattern;
pub mod program;
pub mod recovery_paths;
