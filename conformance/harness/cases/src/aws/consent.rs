//! Counts the resources that a test run would create on AWS, for the message that asks the user to accept the costs.
//! Nothing is created before the user has agreed.

use lookback_command::counted;

use crate::case::{CallStep, Case};

/// A rough count of the resources that a run creates. Steps in loops are counted once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResourceEstimate {
    /// The number of cases that will run.
    pub cases: usize,
    /// Tables.
    pub tables: usize,
    /// Backups.
    pub backups: usize,
    /// Restored tables.
    pub restores: usize,
}

impl ResourceEstimate {
    /// Counts the resources of these cases.
    pub fn of<'a>(cases: impl IntoIterator<Item = &'a Case>) -> Self {
        let mut estimate = Self::default();
        for case in cases {
            estimate.cases += 1;
            estimate.tables += case.tables.len();
            for call in case.program().calls() {
                estimate.add(call);
            }
        }
        estimate
    }

    fn add(&mut self, call: &CallStep) {
        match call.call.as_str() {
            // A call that is expected to be rejected creates nothing.
            _ if call.expect.iter().any(|it| it.error.is_some()) => {}
            "CreateTable" => self.tables += 1,
            "CreateBackup" => self.backups += 1,
            "RestoreTableFromBackup" | "RestoreTableToPointInTime" => self.restores += 1,
            _ => {}
        }
    }

    /// The message that lists the resources and says how to accept the costs.
    pub fn consent_message(&self, region: &str) -> String {
        let Self {
            cases,
            tables,
            backups,
            restores,
        } = self;
        let (make, delete) = if *cases == 1 {
            ("makes", "deletes")
        } else {
            ("make", "delete")
        };
        let (cases, tables) = (counted(cases, "case"), counted(tables, "table"));
        let (backups, restores) = (
            counted(backups, "backup"),
            counted(restores, "restored table"),
        );
        format!(
            "--aws makes real tables in {region}, and AWS bills for them: {cases} {make} about {tables} \
             (on demand, a few items each, or up to 11,000 in the groups data-*), {backups} and {restores}, \
             and {delete} them at the end; add --i-accept-costs to go on (docs/aws.md)"
        )
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::ResourceEstimate;

    #[test]
    fn calls_expected_to_fail_are_not_counted() {
        let mut estimate = ResourceEstimate::default();
        let steps = json!([
            { "call": "CreateTable", "in": {} },
            { "call": "CreateBackup", "in": {} },
            { "call": "CreateBackup", "in": {}, "expect": { "error": "TableNotFoundException" } },
            { "each": { "x": [1] }, "do": [{ "call": "RestoreTableFromBackup", "in": { "call": "CreateTable" } }] },
            { "wait_s": 61 },
        ]);
        let steps: Vec<_> = serde_json::from_value(steps).unwrap();
        let program = crate::program::Program {
            steps,
            ..Default::default()
        };
        program.calls().for_each(|it| estimate.add(it));
        assert_eq!(
            estimate,
            ResourceEstimate {
                cases: 0,
                tables: 1,
                backups: 1,
                restores: 1
            }
        );
    }

    #[test]
    fn the_refusal_is_one_line_that_says_how_to_agree() {
        let estimate = ResourceEstimate {
            cases: 7,
            tables: 8,
            backups: 5,
            restores: 2,
        };
        insta::assert_snapshot!(estimate.consent_message("eu-west-1"));
    }
}
