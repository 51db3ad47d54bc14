//! Decides whether a regression does *harm*, which fails the comparison with the baseline build. Any other regression
//! is a *note*, which fails only with `--strict`. The *evidence* is how well the broken rule is documented or measured.
//!
//! | the change | with firm evidence | with weak evidence |
//! | --- | --- | --- |
//! | crashes, or has lost a table, a backup or an item | harm | harm |
//! | returns wrong data, or accepts a write that the stored data forbids | harm | note |
//! | refuses a valid request, or answers it with a server error | harm | note |
//! | breaks any other rule of backups, restores, exports or imports | harm | note |
//! | has another member, refusal or message anywhere else, or adds a member that no SDK reads | note | note |

use lookback_case_format::knowledge::{Weight, clause, is_unknown_member};
use lookback_client::Operation;
use lookback_findings::finding::{Finding, StepKind, Tier, Wanted};
use lookback_protocol::error::ErrorCode;

use super::RunDefect;

/// The groups of clauses that are about recovery alone. An operation of any kind may show that one of their rules is
/// broken, as DescribeTable does for a restored table.
const GROUPS_OF_RECOVERY: [&str; 17] = [
    "BACKUP-CREATE",
    "BACKUP-DELETE",
    "BACKUP-DESCRIBE",
    "CONSISTENCY",
    "EXPORT-API",
    "EXPORT-FORMAT",
    "EXPORT-FULL",
    "EXPORT-INCR",
    "IMPORT",
    "LIFECYCLE",
    "LIST-BACKUPS",
    "PITR-CFG",
    "PITR-RESTORE",
    "RESTORE",
    "RESTORED-SETTINGS",
    "SURVIVAL",
    "SYSTEM-BACKUP",
];
/// The name of each operation of recovery has one of these words.
const WORDS_OF_RECOVERY: [&str; 4] = ["Backup", "Restore", "Export", "Import"];
/// The errors that protect stored items from a well-formed write.
const PROTECTING_ERRORS: [ErrorCode; 2] =
    [ErrorCode::ConditionalCheckFailedException, ErrorCode::TransactionCanceledException];

/// Whether an error of this name protects stored items, so that a service which accepts the request damages them.
pub fn protects_items(error: &str) -> bool {
    PROTECTING_ERRORS.iter().any(|it| it.name() == error)
}

/// Whether a member of a response holds an item that a write returns.
fn is_returned_item(pointer: &str) -> bool {
    pointer.split('/').find(|it| !it.is_empty()) == Some("Attributes")
}

impl RunDefect {
    /// Whether this defect does harm if only the changed build has it. `rule` is the id of the clause that it breaks,
    /// and `weight` the evidence for that clause.
    pub fn does_harm(&self, rule: Option<&str>, weight: Weight) -> bool {
        let finding = &self.finding;
        let is_of_harmful_kind = self.tier == Tier::Data
            || finding.harm().is_some()
            || finding.pointer().is_some_and(is_returned_item)
            || lets_forbidden_write_through(finding)
            || refuses_valid_request(finding)
            || (is_of_recovery(finding, rule) && !adds_unknown_member(finding));
        finding.is_crash() || (is_of_harmful_kind && weight.is_firm())
    }
}

/// A table that never gets ready refuses every request too.
fn refuses_valid_request(finding: &Finding) -> bool {
    finding.narrowed().is_wrong_rejection() || matches!(finding.step.kind, StepKind::Table | StepKind::Preparation)
}

fn lets_forbidden_write_through(finding: &Finding) -> bool {
    match &finding.wanted {
        Wanted::NoSecondEffect => true,
        _ if !finding.is_wrong_acceptance() => false,
        _ if finding.operation() == Operation::DeleteTable => true,
        Wanted::FailedCondition(_) => true,
        Wanted::Error(names) => names.iter().all(|it| protects_items(it)),
        _ => false,
    }
}

fn adds_unknown_member(finding: &Finding) -> bool {
    let is_unknown = |pointer| is_unknown_member(finding.operation(), pointer);
    finding.wanted == Wanted::Absent
        && matches!(finding.step.kind, StepKind::Call(_))
        && finding.pointer().is_some_and(is_unknown)
}

fn is_of_recovery(finding: &Finding, rule: Option<&str>) -> bool {
    let group = rule.and_then(clause).map(|it| it.group.as_str());
    let operation = finding.operation();
    finding.recovery_path().is_some()
        || finding.step.kind == StepKind::Export
        || WORDS_OF_RECOVERY.iter().any(|it| operation.name().contains(it))
        || group.is_some_and(|it| GROUPS_OF_RECOVERY.contains(&it))
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_findings::finding::{Got, Place, Reply, StepId};

    fn of_call(operation: &str, mut finding: Finding) -> Finding {
        finding.step = StepId::of_any_call("steps/0", operation.into());
        finding
    }

    fn member(operation: &str, pointer: &str) -> Finding {
        of_call(operation, Finding::at(pointer, Wanted::Array, Got::Nothing))
    }

    fn outcome(operation: &str, wanted: Wanted, status: u16, error: Option<&str>) -> Finding {
        let reply = Reply { status, error: error.map(str::to_owned), message: None };
        of_call(operation, Finding::new(Place::Error, wanted, Got::Reply(reply)))
    }

    fn does_harm(finding: &Finding, rule: Option<&str>, weight: Weight) -> bool {
        let defect = RunDefect { finding: finding.clone().into(), part: None, tier: finding.tier().unwrap() };
        defect.does_harm(rule, weight)
    }

    fn error(name: &str) -> Wanted {
        Wanted::Error(vec![name.to_owned()])
    }

    #[test]
    fn harm_needs_a_harmful_kind_and_firm_evidence() {
        let valid = || Wanted::HttpStatus(200);
        let invalid = || error("ValidationException");
        let failed_condition = error("ConditionalCheckFailedException");
        let extra = |name| {
            let pointer = format!("/BackupDescription/SourceTableDetails/{name}");
            of_call("DescribeBackup", Finding::at(&pointer, Wanted::Absent, Got::of(Some(&1.into()))))
        };
        for (finding, rule, is_harmful) in [
            (extra("OnDemandThroughput"), None, true),
            (extra("WarmThroughput"), None, false),
            (member("Scan", "/Items"), None, true),
            (member("UpdateItem", "/Attributes/a"), None, true),
            (member("DescribeBackup", "/BackupDescription"), None, true),
            (member("DescribeTable", "/Table"), Some("RESTORE-002"), true),
            (outcome("Query", valid(), 400, Some("X")), None, true),
            (outcome("Query", valid(), 500, None), None, true),
            (outcome("PutItem", failed_condition, 200, None), None, true),
            (outcome("DeleteTable", invalid(), 200, None), None, true),
            (outcome("CreateBackup", invalid(), 200, None), None, true),
            (member("DescribeTable", "/Table"), Some("TABLE-001"), false),
            (member("PutItem", "/ConsumedCapacity"), None, false),
            (outcome("PutItem", invalid(), 200, None), None, false),
            (outcome("PutItem", invalid(), 400, Some("X")), None, false),
            (outcome("PutItem", invalid(), 500, None), None, false),
        ] {
            let firm = does_harm(&finding, rule, Weight::Firm);
            assert_eq!(firm, is_harmful, "{finding:?}");
            assert!(!does_harm(&finding, rule, Weight::Weak), "{finding:?}");
        }
    }

    #[test]
    fn a_crash_needs_no_evidence() {
        let mut finding = member("PutItem", "");
        finding.step.kind = StepKind::Crash("PutItem".to_owned());
        assert!(does_harm(&finding, None, Weight::Weak));
    }
}
