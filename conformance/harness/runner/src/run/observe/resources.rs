//! What a running case has made in the service.

use lookback_client::ledger::Ledger;
use lookback_traffic::dataset::ContentsCache;

use super::env::Env;
use super::omitted_indexes::OmittedIndexes;
use super::stuck::Jobs;
use crate::run::steps::catch_up::Timed;
use crate::run::steps::shared_prefix::Exports;

/// The tables, backups and jobs of a case, and what its later steps need to know about them.
pub struct Resources {
    /// The prefix of their names, which steps refer to as `${case}`.
    pub prefix: String,
    /// What the clean-up has to delete.
    pub created: Ledger,
    /// The generated items that the tables have to hold.
    pub datasets: ContentsCache,
    pub omitted_indexes: OmittedIndexes,
    pub timed: Timed,
    pub exports: Exports,
    pub jobs: Jobs,
}

impl Resources {
    pub fn new(env: Env<'_>, prefix: String) -> Self {
        Self {
            created: Ledger::new(&prefix),
            prefix,
            datasets: ContentsCache::default(),
            omitted_indexes: OmittedIndexes::of(env.program, env.lacks()),
            timed: Timed::default(),
            exports: Exports::default(),
            jobs: Jobs::default(),
        }
    }
}
