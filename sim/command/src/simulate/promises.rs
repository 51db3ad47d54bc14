//! The table of a campaign. For the reference model it has the promises, in the words of
//! `lookback check --profile promises`. Runs of the specimen are too short for most of those, so their table has the
//! guarantees of its contract that they did judge.

use lookback_checker::Contract;
use lookback_command::counted;
use lookback_sim::campaign::{PROMISES, SeedResult};
use lookback_sim::{Campaign, Finding, Guarantee, Profile, Specimen, System, recovery};
use serde::Deserialize;

const FILE: &str = include_str!("../../../../corpus/promises.json");

#[derive(Default, Deserialize)]
struct File {
    promises: Vec<Wording>,
}

#[derive(Deserialize)]
struct Wording {
    id: String,
    text: String,
    clauses: Vec<String>,
}

/// The rows of the specimen: each guarantee in the words of DynamoDB's contract, and in those of `snapshot`.
const SPECIMEN_ROWS: [(Guarantee, &str, &str); 5] = [
    (
        Guarantee::Backup,
        "a backup holds the table as it was, to within a minute",
        "a backup is a snapshot of its table",
    ),
    (Guarantee::Survival, "a backup survives the deletion of its table", "a backup survives the deletion of its table"),
    (
        Guarantee::SystemBackup,
        "a SYSTEM backup holds the table as it was deleted",
        "a SYSTEM backup holds the table as it was deleted",
    ),
    (Guarantee::PointInTime, "a restore brings back a recent time", "a restore is a snapshot of a recent time"),
    (
        Guarantee::Export,
        "an export holds the table as it was, to within a minute",
        "an export is a snapshot of its table",
    ),
];

#[derive(Default)]
pub struct Table {
    pub rows: Vec<Row>,
}

/// A promise or a guarantee, with what a campaign has shown about it.
pub struct Row {
    pub promise: String,
    pub standing: Standing,
    /// The standing in words, with its evidence.
    pub verdict: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    Kept,
    Broken,
    NotJudged,
}

impl Row {
    /// `None` if the promise was not judged.
    fn judged(promise: &str, broken_count: usize, check_count: Option<u64>, check: &str) -> Option<Self> {
        let (standing, verdict) = if broken_count > 0 {
            let seeds = counted(broken_count, "seed");
            (Standing::Broken, format!("broken in {seeds}"))
        } else {
            let checks = counted(check_count?, check);
            (Standing::Kept, format!("kept ({checks})"))
        };
        Some(Self { promise: promise.to_owned(), standing, verdict })
    }
}

impl Table {
    pub fn kept_count(&self) -> usize {
        let kept = self.rows.iter().filter(|it| it.standing == Standing::Kept);
        kept.count()
    }

    pub fn of(campaign: &Campaign) -> Self {
        if campaign.kind.profile.starts_with(recovery::PROFILE) {
            Self::of_promises(campaign)
        } else {
            Self::of_specimen(campaign)
        }
    }

    fn of_promises(campaign: &Campaign) -> Self {
        let mut table = Self::default();
        let file: File = serde_json::from_str(FILE).unwrap_or_default();
        for wording in file.promises {
            let Some(promise) = PROMISES.iter().find(|it| it.name == wording.id) else {
                continue;
            };
            let broken_count = broken_count(campaign, promise.guarantee, &wording.clauses);
            let check_count = promise.checks(campaign);
            let row = Row::judged(&wording.text, broken_count, check_count, promise.check);
            table.rows.push(row.unwrap_or_else(|| Row {
                promise: wording.text,
                standing: Standing::NotJudged,
                verdict: format!("not judged: needs {}", promise.needs),
            }));
        }
        table
    }

    fn of_specimen(campaign: &Campaign) -> Self {
        let mut table = Self::default();
        let decided_seeds = campaign
            .seeds
            .values()
            .filter(|seed| seed.unknowns == 0 && (seed.findings.is_empty() || seed.broken_guarantees.is_some()));
        table.add_if_judged(
            "the reads and writes of each item are linearizable",
            broken_count(campaign, Guarantee::Items, &[]),
            decided_seeds.map(|seed| seed.calls).sum(),
            "call",
        );
        let profile = Profile::named(&campaign.kind.profile, 0);
        let is_exact = profile.is_some_and(|it| Specimen.contract(&it).name == Contract::snapshot().name);
        for (guarantee, dynamodb_text, snapshot_text) in SPECIMEN_ROWS {
            let promise = PROMISES.iter().find(|it| it.guarantee == guarantee);
            if let Some(promise) = promise {
                table.add_if_judged(
                    if is_exact { snapshot_text } else { dynamodb_text },
                    broken_count(campaign, guarantee, &[]),
                    promise.check_count(campaign),
                    promise.check,
                );
            }
        }
        table
    }

    fn add_if_judged(&mut self, text: &str, broken_count: usize, check_count: u64, check: &str) {
        let check_count = Some(check_count).filter(|count| *count > 0);
        self.rows.extend(Row::judged(text, broken_count, check_count, check));
    }
}

/// The number of seeds that break a guarantee. The results of earlier releases only cite a clause, which has to be
/// among `clauses`.
fn broken_count(campaign: &Campaign, guarantee: Guarantee, clauses: &[String]) -> usize {
    let is_cited = |finding: &Finding| matches!(finding, Finding::Violation { rule, .. } if clauses.contains(rule));
    let is_broken = |seed: &&SeedResult| match &seed.broken_guarantees {
        Some(broken) => broken.contains(&guarantee),
        None => seed.findings.iter().any(is_cited),
    };
    campaign.seeds.values().filter(is_broken).count()
}

#[cfg(test)]
mod tests {
    use lookback_checker::contract::Grade;
    use lookback_sim::campaign::Kind;

    use super::*;

    fn campaign(checked: &str, reached: &[&str]) -> Campaign {
        let profile = "reference".to_owned();
        let mut campaign = Campaign::new(Kind { profile, mutant: None });
        let seed = campaign.seeds.entry(1).or_default();
        seed.checks_by_promise.insert(checked.to_owned(), 2);
        campaign.reached = reached.iter().map(|it| ((*it).to_owned(), 1)).collect();
        campaign
    }

    #[test]
    fn the_simulation_judges_the_promises_of_the_corpus() {
        let file: File = serde_json::from_str(FILE).unwrap();
        let ids = Vec::from_iter(file.promises.iter().map(|it| it.id.as_str()));
        assert_eq!(ids, PROMISES.map(|it| it.name));
    }

    #[test]
    fn an_expiry_that_was_seen_from_one_side_is_not_judged() {
        let (before, after) = ("restore-just-before-expiry", "gone-just-after-expiry");
        let kept = |reached| Table::of(&campaign("system-backup-expiry", reached)).kept_count();
        let sides: [&[&str]; 3] = [&[before], &[after], &[before, after]];
        assert_eq!(sides.map(kept), [0, 0, 1]);
    }

    #[test]
    fn a_failing_seed_of_an_earlier_release_breaks_what_it_cites_and_keeps_nothing() {
        let mut campaign = campaign("exports", &[]);
        let finding = Finding::Violation { rule: "RATE-004".to_owned(), grade: Grade::Documented };
        campaign.seeds.entry(1).or_default().findings.push(finding);
        let table = Table::of(&campaign);
        assert_eq!(table.rows[3].verdict, "broken in 1 seed");
        assert_eq!((table.rows.len(), table.kept_count()), (6, 0));
    }
}
