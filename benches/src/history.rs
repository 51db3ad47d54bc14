//! Generates valid histories (logs of calls and responses, the input of the checker) of any length,
//! with sixteen clients and periodic backups.

mod mixed;
mod plain;
mod recorder;

use lookback_checker::history::{Entry, Header};
use oorandom::Rand64;
use recorder::Recorder;

/// The mix of operations in a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkloadKind {
    /// Writes of unique values alternate with reads: the checker's fast path.
    Plain,
    /// Counters, deletions, conditions, transactions, scans and lost responses, which make the checker search for a
    /// linearization and apply its multi-item rules.
    Mixed,
}

impl WorkloadKind {
    /// Every kind.
    pub const ALL: [Self; 2] = [Self::Plain, Self::Mixed];

    /// The name used on the command line and in output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Mixed => "mixed",
        }
    }

    /// The inverse of [`WorkloadKind::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// The parameters of a deterministically generated history.
#[derive(Clone, Copy, Debug)]
pub struct HistorySpec {
    /// The mix of operations.
    pub kind: WorkloadKind,
    /// How many calls.
    pub calls: u64,
    /// The number of items, at least 2.
    pub keys: u64,
    /// How many backups, evenly spread.
    pub backups: u64,
}

impl HistorySpec {
    /// The header (first line) of every generated history.
    pub fn header() -> Header {
        Header { version: 1, ..Header::default() }
    }

    /// Passes each entry after the header to `emit`, in time order.
    ///
    /// # Errors
    /// A generated body is not valid JSON.
    pub fn generate(&self, emit: impl FnMut(Entry)) -> Result<(), serde_json::Error> {
        let mut recorder = Recorder::new(emit)?;
        let mut rng = Rand64::new(7);
        match self.kind {
            WorkloadKind::Plain => plain::record(self, &mut rng, &mut recorder)?,
            WorkloadKind::Mixed => mixed::record(self, &mut rng, &mut recorder)?,
        }
        recorder.finish();
        Ok(())
    }

    /// Whether a backup follows the call with this index.
    fn has_backup_after(&self, index: u64) -> bool {
        let interval = self.calls / (self.backups + 1);
        interval > 0 && index % interval == interval - 1 && index / interval < self.backups
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_checker::Contract;
    use lookback_checker::judge::{Options, judge_trace};
    use lookback_checker::trace::Builder;
    use lookback_checker::verdict::Rule;

    /// Checks a generated history. Returns each rule with the number of items or transactions that it was applied to.
    fn applied_rule_counts(kind: WorkloadKind) -> Vec<(Rule, u64)> {
        let contract = Contract::dynamodb();
        let mut builder = Builder::new(HistorySpec::header(), contract.in_place_kinds());
        let spec = HistorySpec { kind, calls: 6_000, keys: 50, backups: 2 };
        spec.generate(|entry| builder.push(&entry)).unwrap();
        let trace = builder.finish();
        let unchecked_entries = &trace.unread;
        assert!(unchecked_entries.is_empty(), "{unchecked_entries:?}");
        let verdict = judge_trace(&trace, &contract, &Options::default());
        assert!(verdict.is_pass(), "{verdict:?}");
        let rules = verdict.rules.iter();
        rules.map(|applied| (applied.rule, applied.times)).collect()
    }

    #[test]
    fn a_plain_history_passes() {
        assert_eq!(applied_rule_counts(WorkloadKind::Plain), [(Rule::ItemOrder, 50)]);
    }

    #[test]
    fn a_mixed_history_passes_and_exercises_multi_item_rules() {
        let rules = applied_rule_counts(WorkloadKind::Mixed);
        let transaction_rule = rules.iter().find(|(rule, _)| *rule == Rule::TransactionInstant);
        assert!(transaction_rule.is_some_and(|(_, count)| *count > 100), "{rules:?}");
    }
}
