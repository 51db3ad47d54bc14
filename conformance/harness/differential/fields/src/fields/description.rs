//! Finds what a request or a response is about: a table, a backup, an export or an import.

use lookback_client::Operation::CreateBackup;
use lookback_client::body::table_name;
use lookback_client::{Identities, Input, Request};
use lookback_findings::json::Json;
use serde_json::Value;

/// The field of a response that describes its subject.
pub fn description(response: &Value) -> &Value {
    let field = response.fields("").find(|it| arn_of(it.1).is_some());
    field.map_or(&Value::Null, |it| it.1)
}

/// The status in a description or an entry of a listing.
pub(super) fn status_of(description: &Value) -> Option<&Value> {
    let paths = ["/BackupDetails/BackupStatus", "BackupStatus", "ExportStatus", "ImportStatus", "TableStatus"];
    paths.iter().find_map(|it| description.field(it))
}

/// Whether a status says that work is still going on.
pub(super) fn is_pending(status: &Value) -> bool {
    let names = ["CREATING", "IN_PROGRESS", "ENABLING", "UPDATING", "CANCELLING"];
    names.iter().any(|it| status == it)
}

/// The ARN of what a description or an entry of a listing is about.
pub fn arn_of(description: &Value) -> Option<&str> {
    let paths = ["/BackupDetails/BackupArn", "BackupArn", "ExportArn", "ImportArn", "TableArn"];
    paths.iter().find_map(|it| description.text(it))
}

/// The identities that give a reference model the account and the region of this ARN.
pub fn identities_of(arn: &str) -> Identities {
    match *Vec::from_iter(arn.split(':')) {
        [_, _, _, region, account, _] if account.len() == 12 => Identities::new(account, "", region),
        _ => Identities::default(),
    }
}

/// The existing table that a request names.
pub fn source_table(input: &Input) -> Option<&str> {
    input.source_table.as_deref().map(table_name)
}

/// The table that a request makes or changes.
pub fn changed_table(request: &Request) -> Option<&str> {
    let table = request.input().new_or_named_table().map(table_name);
    table.filter(|_| request.operation != CreateBackup)
}

/// The backup, job or table that the model and the service both describe.
#[derive(Clone, Copy)]
pub(super) struct Described<'d> {
    /// Its ARN in the model.
    pub arn: &'d str,
    /// The model's id of its table. Unlike the ARN, this tells a table from an earlier one of the same name.
    pub table_id: &'d str,
    /// The model's ARN of the backup from which it was restored.
    pub source_backup: Option<&'d str>,
    /// Whether both show it in the same status.
    pub has_same_status: bool,
    /// Whether that status is the final one.
    pub has_ended: bool,
}

impl<'d> Described<'d> {
    pub fn by(model: &'d Value, shown: &Value) -> Self {
        let has_same_status = status_of(model) == status_of(shown);
        let table_id = model.text("TableId");
        let table_id = table_id.or(model.text("/SourceTableDetails/TableId"));
        Self {
            arn: arn_of(model).unwrap_or_default(),
            table_id: table_id.unwrap_or_default(),
            source_backup: model.text("/RestoreSummary/SourceBackupArn"),
            has_same_status,
            has_ended: has_same_status && !status_of(model).is_some_and(is_pending),
        }
    }
}
