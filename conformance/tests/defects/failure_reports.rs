//! Decides whether the failure report of a defect shows its culprit: the operation, and the member or the error that
//! the defect has touched.

use crate::defect::Defect;
use crate::judge::Verdict;

/// A failure report shows these members of a request by their values alone, as in `GetItem  music {pk: "a"}`.
const SHOWN_WITHOUT_NAME: [&str; 17] = [
    "BackupArn",
    "ExportArn",
    "FilterSpecification",
    "ImportArn",
    "IncrementalExportSpecification",
    "Key",
    "PointInTimeRecoverySpecification",
    "RequestItems",
    "ResourceArn",
    "S3BucketSource",
    "SourceTableArn",
    "SourceTableName",
    "StreamSpecification",
    "TableArn",
    "TableCreationParameters",
    "TableName",
    "TransactItems",
];

/// These members identify the elements of their lists. If one is wrong, a failure report shows the whole list, under
/// the name of that list.
const NAMES_OF_ELEMENTS: [&str; 2] = ["AttributeName", "IndexName"];

/// Whether a judge has found the defect, but with a failure report that does not show it.
pub fn hides_culprit(defect: &Defect, verdict: &Verdict) -> bool {
    verdict.failure_report().is_some_and(|it| !shows_culprit(defect, it))
}

fn shows_culprit(defect: &Defect, failure_report: &str) -> bool {
    let member = defect.member();
    let is_shown_otherwise = if defect.change.is_of_request() {
        SHOWN_WITHOUT_NAME.contains(&member)
    } else {
        let list = defect.path.rsplit('/').nth(1);
        NAMES_OF_ELEMENTS.contains(&member) && list.is_some_and(|it| failure_report.contains(it))
    };
    failure_report.contains(&defect.operation) && (failure_report.contains(member) || is_shown_otherwise)
}

#[test]
fn a_report_needs_the_operation_and_the_member() {
    use crate::defect::Change;

    let defect = Defect::new(Change::Drops, "Query", "LastEvaluatedKey");
    assert!(shows_culprit(&defect, "Query returns no LastEvaluatedKey"));
    assert!(!shows_culprit(&defect, "Query returns wrong items"));
    assert!(!shows_culprit(&defect, "Scan returns no LastEvaluatedKey"));
    let defect = Defect::new(Change::Drops, "DescribeTable", "Table/TableName");
    assert!(!shows_culprit(&defect, "DescribeTable has another result"));
}
