//! Checks that backups, restores and exports (*artefacts*) hold a state that the recorded writes permit. The entry
//! points are [`history::read`], [`Contract`] and [`judge()`], which returns a [`Verdict`].
//!
//! # The idea
//!
//! Every write takes effect at one instant between its request and its response (an unanswered one later, or never). A
//! backup, restore or export is then, item by item, a read with a shifted interval. An on-demand backup reads each item
//! within a minute of its creation time, a SYSTEM backup during DeleteTable, and an eventually consistent read at any
//! time since the table's creation. The check is linearizability per item: is there one order of all these operations,
//! each at an instant of its interval?
//!
//! An artefact's *anchor* is the point in time that it represents (its nominal time), and its *band* is the interval
//! around the anchor in which each item may have been read.
//!
//! # The pipeline
//!
//! 1. [`history`] parses the recorded JSON Lines.
//! 2. [`trace`] groups the operations by item and interns their values; [`trace::Builder`] does so incrementally.
//! 3. [`contract`] defines the guarantees for each kind of backup, restore or export.
//! 4. [`judge`](mod@judge) checks each item with [`register`], then the rules across items: transactions, snapshots,
//!    positions in the tested service's write log (if it reports them) and indexes.
//! 5. [`verdict`] is a pass, a violation with a [witness](verdict::Witness), or unknown with a reason.
//!    [`picture`] draws the witness.
//!
//! ```
//! use lookback_checker::{Contract, Options, history, judge};
//!
//! let lines = br#"{"history":{"version":1}}
//! {"table":{"name":"t","at_us":0,"key_schema":[{"AttributeName":"pk","KeyType":"HASH"}],"attribute_definitions":[{"AttributeName":"pk","AttributeType":"S"}]}}
//! {"call":{"id":1,"at_us":1000,"op":"PutItem","in":{"TableName":"t","Item":{"pk":{"S":"a"}}}}}
//! {"return":{"id":1,"at_us":2000,"out":{}}}
//! {"artefact":{"id":1,"kind":"on-demand-backup","table":"t","anchor_us":99000000,"items":[]}}
//! {"end":{"at_us":99000001}}
//! "#;
//! let verdict = judge(&history::read(lines)?, &Contract::dynamodb(), &Options::default());
//! assert!(verdict.violations[0].witness.summary.contains("is missing"));
//! # Ok::<(), history::HistoryError>(())
//! ```
//!
//! # What is guaranteed
//!
//! - A violation means that no legal execution explains the history. *Pass* means that the rules listed in the verdict
//!   found nothing. If a search reaches its limit, the verdict is *unknown*.
//! - The same history and contract give the same verdict, whatever the number of threads.
//! - The crate uses no clock, I/O or randomness. It shares only the protocol with the reference model: values,
//!   expressions and the effect of one operation on one item.

mod arn;
mod clauses;
pub mod conclusion;
pub mod contract;
pub mod differences;
pub mod history;
pub mod judge;
pub mod judged;
mod lifecycle;
pub mod picture;
pub mod register;
pub mod relations;
pub mod trace;
pub mod verdict;
mod witness;

pub use clauses::clause_statement;
pub use contract::Contract;
pub use history::History;
pub use judge::{Options, judge};
pub use verdict::{Outcome, Verdict, Violation, Witness};
pub use witness::format_duration;
