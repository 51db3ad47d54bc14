//! The format of a case, and the corpus of cases with their evidence.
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
//! | [`corpus`] | clauses, records and cases |
//! | [`knowledge`] | the rule or the doubt about each member and error |

pub mod bind;
pub mod case;
mod command_error;
pub mod corpus;
pub mod knowledge;
pub mod pattern;
pub mod program;
pub mod recovery_paths;
