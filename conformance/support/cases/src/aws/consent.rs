//! Counts the resources that a test run would create on AWS, for the message that asks the user to accept the costs.
//! Nothing is created before the user has agreed.

use lookback_command::counted;
use serde_json::Value;

use crate::case::Case;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::client::Bill;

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
            estimate.add(case.source.get("steps").unwrap_or(&Value::Null));
        }
        estimate
    }

    /// Counts the resources that these steps, given as JSON, create.
    fn add(&mut self, value: &Value) {
        match value {
            Value::Array(values) => values.iter().for_each(|value| self.add(value)),
            Value::Object(members) => {
                // A call that is expected to be rejected creates nothing.
                let is_rejected = members
                    .get("expect")
                    .is_some_and(|expect| expect.get("error").is_some());
                match members
                    .get("call")
                    .and_then(Value::as_str)
                    .filter(|_| !is_rejected)
                {
                    Some("CreateTable") => self.tables += 1,
                    Some("CreateBackup") => self.backups += 1,
                    Some("RestoreTableFromBackup" | "RestoreTableToPointInTime") => {
                        self.restores += 1
                    }
                    _ => {}
                }
                members
                    .get("do")
                    .into_iter()
                    .for_each(|steps| self.add(steps));
            }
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
        estimate.add(&json!([
            { "call": "CreateTable", "in": {} },
            { "call": "CreateBackup", "in": {} },
            { "call": "CreateBackup", "in": {}, "expect": { "error": "TableNotFoundException" } },
            { "each": { "x": [1] }, "do": [{ "call": "RestoreTableFromBackup", "in": { "call": "CreateTable" } }] },
            { "wait_s": 61 },
        ]));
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
