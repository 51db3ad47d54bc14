//! Says which promises a campaign has seen kept or broken, in the words of `lookback check --profile promises`.

use lookback_command::counted;
use lookback_sim::campaign::PROMISES;
use lookback_sim::{Campaign, Finding};
use serde::Deserialize;

const FILE: &str = include_str!("../../../../corpus/promises.json");

#[derive(Default, Deserialize)]
struct File {
    promises: Vec<Promise>,
}

#[derive(Deserialize)]
struct Promise {
    id: String,
    text: String,
    clauses: Vec<String>,
}

/// The table of promises.
#[derive(Default)]
pub struct Table {
    /// Each promise with its verdict.
    pub rows: Vec<(String, String)>,
    pub kept_count: usize,
}

impl Table {
    /// A finding may break more promises than it cites, so a campaign with one has rows only for those that it cites.
    pub fn of(campaign: &Campaign) -> Self {
        let mut table = Self::default();
        let file: File = serde_json::from_str(FILE).unwrap_or_default();
        for promise in file.promises {
            let cites = |it: &Finding| matches!(it, Finding::Violation { rule, .. } if promise.clauses.contains(rule));
            let broken_seeds = campaign
                .failing()
                .filter(|it| it.1.findings.iter().any(cites));
            let rule = PROMISES.iter().find(|it| it.name == promise.id);
            let verdict = match (
                broken_seeds.count(),
                rule.map(|it| (it, it.checks(campaign))),
            ) {
                (count @ 1.., _) => format!("broken in {}", counted(count, "seed")),
                _ if campaign.failing().next().is_some() => continue,
                (_, Some((rule, Some(count)))) => {
                    table.kept_count += 1;
                    format!("kept ({})", counted(count, rule.check))
                }
                (_, Some((rule, None))) => format!("not judged: needs {}", rule.needs),
                (_, None) => "not judged".to_owned(),
            };
            table.rows.push((promise.text, verdict));
        }
        table
    }
}

#[cfg(test)]
mod tests {
    use lookback_checker::contract::Grade;
    use lookback_sim::campaign::Kind;

    use super::*;

    fn campaign(checked: &str, reached: &[&str]) -> Campaign {
        let profile = "reference".to_owned();
        let mut campaign = Campaign::new(Kind {
            profile,
            mutant: None,
        });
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
        let kept = |reached| Table::of(&campaign("system-backup-expiry", reached)).kept_count;
        let sides: [&[&str]; 3] = [&[before], &[after], &[before, after]];
        assert_eq!(sides.map(kept), [0, 0, 1]);
    }

    #[test]
    fn nothing_is_kept_beside_a_finding() {
        let rows_with = |finding| {
            let mut campaign = campaign("exports", &[]);
            campaign.seeds.entry(2).or_default().findings.push(finding);
            Vec::from_iter(Table::of(&campaign).rows.into_iter().map(|it| it.1))
        };
        let (rule, grade) = ("RATE-004".to_owned(), Grade::Documented);
        assert_eq!(
            rows_with(Finding::Violation { rule, grade }),
            ["broken in 1 seed"]
        );
        assert_eq!(rows_with(Finding::Panic), [""; 0]);
    }
}
