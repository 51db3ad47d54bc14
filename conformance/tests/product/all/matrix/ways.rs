//! The ways to run a command, and a short list of rows that has every pair of them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::service::Defect;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Tool {
    Check,
    Explore,
    Soak,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Gate {
    None,
    Baseline,
    Expectations,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Row {
    pub defect: Defect,
    pub tool: Tool,
    pub gate: Gate,
    pub has_real_clock: bool,
    pub has_time_limit: bool,
    pub is_slow: bool,
    /// Whether the service does not implement [`Defect::operation_in_the_way`].
    pub lacks_an_operation: bool,
    pub is_shard: bool,
    pub is_replayed: bool,
    pub is_persistent: bool,
    pub has_faults: bool,
}

impl Row {
    /// The command line without its services and its gate.
    pub fn options(&self) -> String {
        let (own, time_limit) = match self.tool {
            Tool::Check => {
                let cases = self.defect.cases().iter().map(|it| format!(" --case {it}"));
                let other = "check --jobs 1 --case item/batch-writes-two-tables";
                (other.to_owned() + &String::from_iter(cases), "--max-wait 30")
            }
            Tool::Explore => {
                ("explore --seed 1 --focus recovery --steps 1 --small-data --shrink 0".to_owned(), "--minutes 0.0001")
            }
            Tool::Soak => ("soak --seed 1 --seconds 5 --clients 1".to_owned(), "--max-wait 30"),
        };
        // `soak` restarts a service as one of its faults.
        let has_faults = self.has_faults || (self.is_persistent && self.tool == Tool::Soak);
        let further = [
            (self.has_time_limit, time_limit),
            (self.is_shard, "--shard 1/2"),
            (self.is_persistent, "--persistent"),
            (has_faults, "--faults"),
            // The lost tables are found again in each repetition, and every path that is tried on them waits in vain.
            (
                (self.tool, self.gate, self.defect) == (Tool::Soak, Gate::Baseline, Defect::StoresNothing),
                "--lacks pitr,transactions",
            ),
        ];
        let further = further.into_iter().filter(|it| it.0);
        let line = further.fold(own, |line, it| format!("{line} {}", it.1));
        // The first random programs of `explore` have its faults.
        let line = match self.is_persistent || self.has_faults {
            true => line.replace("--steps 1 ", "--steps 60 "),
            false => line,
        };
        // On a real clock, the first writes of a load have to be older than the minute that a backup may miss.
        match self.has_real_clock {
            true => line.replace("--seconds 5", "--seconds 100"),
            false => line,
        }
    }

    /// Whether a path may rightly stay unjudged.
    pub fn may_leave_out_paths(&self) -> bool {
        self.lacks_an_operation || self.has_time_limit
    }

    /// Whether the command has these options together, and asks for what the defect strikes.
    fn is_possible(&self) -> bool {
        let is_rejected = match self.tool {
            Tool::Check => self.has_faults || self.is_shard || (self.is_replayed && self.gate == Gate::Baseline),
            Tool::Explore => self.has_time_limit && self.gate == Gate::Expectations,
            // Its faults need a connection, which a service in this process does not have.
            Tool::Soak => self.is_shard || self.is_replayed || (self.has_faults && !self.is_persistent),
        };
        let shows_the_defect = match self.defect {
            Defect::EmptyImports => self.tool != Tool::Soak,
            // The other services are in this process.
            Defect::StoresNothing => self.is_persistent && !self.is_slow && !self.lacks_an_operation,
            _ => true,
        };
        // A started process does not follow virtual time, so its real clock would take real minutes.
        let takes_minutes = self.is_persistent && self.has_real_clock;
        shows_the_defect && !is_rejected && !takes_minutes
    }

    fn pairs(&self) -> BTreeSet<[(usize, usize); 2]> {
        let switches = [
            self.has_real_clock,
            self.has_time_limit,
            self.is_slow,
            self.lacks_an_operation,
            self.is_shard,
            self.is_replayed,
            self.is_persistent,
            self.has_faults,
        ];
        let on = switches.into_iter().enumerate().filter(|it| it.1);
        let mut ways = vec![(0, self.tool as usize), (1, self.gate as usize)];
        // A clock that moves is a way of its own. Any other default is only the absence of one.
        ways.extend(on.map(|it| (2 + it.0, 1)));
        ways.extend((!self.has_real_clock).then_some((2, 0)));
        let pairs = ways.iter().flat_map(|one| ways.iter().map(|other| [*one, *other]));
        pairs.filter(|[one, other]| one.0 < other.0).collect()
    }
}

/// Takes the row with the most new pairs until none is left.
pub fn rows(defect: Defect) -> Vec<Row> {
    let mut all = Vec::new();
    for tool in [Tool::Check, Tool::Explore, Tool::Soak] {
        for gate in [Gate::None, Gate::Baseline, Gate::Expectations] {
            all.extend((0..=u8::MAX).map(|bits: u8| {
                let has = |bit: u8| bits & (1 << bit) != 0;
                Row {
                    defect,
                    tool,
                    gate,
                    has_real_clock: has(0),
                    has_time_limit: has(1),
                    is_slow: has(2),
                    lacks_an_operation: has(3),
                    is_shard: has(4),
                    is_replayed: has(5),
                    is_persistent: has(6),
                    has_faults: has(7),
                }
            }));
        }
    }
    all.retain(Row::is_possible);
    let all = Vec::from_iter(all.into_iter().map(|it| (it, it.pairs())));
    let (mut covered, mut rows) = (BTreeSet::new(), Vec::new());
    // Of equally useful rows, the one with the fewest options leaves the least excuse for a pass.
    while let Some((row, pairs)) = (all.iter())
        .filter(|it| !it.1.is_subset(&covered))
        .min_by_key(|it| (std::cmp::Reverse(it.1.difference(&covered).count()), it.1.len()))
    {
        covered.extend(pairs);
        rows.push(*row);
    }
    rows
}
