//! Mutants for errors (clauses `ERRORS-*`).

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("backup-calls-return-resource-not-found", "ERRORS-001")
            .does("Backup calls report a missing table as ResourceNotFoundException.")
            .remaps_error("TableNotFoundException", "ResourceNotFoundException"),
        mutant("table-calls-return-table-not-found", "ERRORS-001")
            .does("Table calls report a missing table as TableNotFoundException.")
            .remaps_error("ResourceNotFoundException", "TableNotFoundException"),
        mutant("backup-calls-return-source-table-not-found", "ERRORS-001")
            .does("Backup calls report SourceTableNotFoundException, which does not exist.")
            .remaps_error("TableNotFoundException", "SourceTableNotFoundException"),
        mutant("table-not-found-omits-name", "ERRORS-002")
            .does("TableNotFoundException does not say which table.")
            .on_error("TableNotFoundException")
            .rejects_with_message("TableNotFoundException", "Table not found"),
        mutant("backup-not-found-omits-arn", "ERRORS-003")
            .does("BackupNotFoundException does not quote the ARN.")
            .on_error("BackupNotFoundException")
            .rejects_with_message("BackupNotFoundException", "Backup not found"),
        mutant("busy-backup-reports-table-in-use", "ERRORS-004")
            .does("A backup that is being restored is reported as TableInUseException.")
            .remaps_error("BackupInUseException", "TableInUseException"),
        mutant("existing-target-reports-resource-in-use", "ERRORS-005")
            .does("An existing restore target is reported as ResourceInUseException.")
            .remaps_error("TableAlreadyExistsException", "ResourceInUseException"),
        mutant("restoring-target-reports-already-exists", "ERRORS-006")
            .does("A target that is being restored is reported as TableAlreadyExistsException.")
            .remaps_error("TableInUseException", "TableAlreadyExistsException"),
        mutant("creating-table-reports-resource-in-use", "ERRORS-007")
            .does("A table that is CREATING is reported to backup calls as ResourceInUseException.")
            .on("CreateBackup UpdateContinuousBackups")
            .while_table("TableName", "CREATING")
            .on_error(ANY_ERROR)
            .rejects("ResourceInUseException"),
        mutant("other-accounts-backup-reports-not-found", "ERRORS-017")
            .does("A backup of another account is reported as not found.")
            .on_error("AccessDeniedException")
            .rejects("BackupNotFoundException"),
        mutant("backups-have-tags", "ERRORS-018")
            .does("Backups can be tagged like tables.")
            .on("TagResource UntagResource ListTagsOfResource")
            .when(|_, call| call.text("ResourceArn").contains("/backup/"))
            .handles(|_, call| match call.is("ListTagsOfResource") {
                true => Reply::ok(json!({ "Tags": [] })),
                false => Reply::ok(Value::Null),
            }),
        mutant("restore-ignores-kms-key", "ERRORS-020")
            .does("A restore does not check that its KMS key exists.")
            .edits_request(|body| body.remove_at("/SSESpecificationOverride/KMSMasterKeyId")),
        mutant("describe-table-error-omits-name", "ERRORS-021")
            .does("DescribeTable does not name the table that is missing.")
            .on("DescribeTable")
            .on_error("ResourceNotFoundException")
            .rejects_with_message("ResourceNotFoundException", "Requested resource not found"),
        mutant("item-calls-name-the-missing-table", "ERRORS-021")
            .does("Item calls name the table that is missing.")
            .on("PutItem GetItem Query Scan")
            .on_error("ResourceNotFoundException")
            .handles(|_, call| {
                let name = call.table_name();
                let message = format!("Requested resource not found: Table: {name} not found");
                Reply::error("ResourceNotFoundException", message)
            }),
        mutant("a-rejected-restore-leaves-a-table", "ERRORS-022")
            .does("A restore creates its target table before it validates the request.")
            .on(RESTORE_FROM_BACKUP)
            .on_error(ANY_ERROR)
            .handles(|model, call| {
                let reply = model.forward(&call);
                let table = json!({
                    "TableName": call.text("TargetTableName"),
                    "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
                    "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
                    "BillingMode": "PAY_PER_REQUEST",
                });
                model.call("CreateTable", table);
                reply
            }),
        mutant("rejected-create-backup-leaves-a-backup", "ERRORS-022")
            .does("A rejected CreateBackup leaves a backup of some other table.")
            .on("CreateBackup")
            .on_error(ANY_ERROR)
            .handles(|model, call| {
                let reply = model.forward(&call);
                for table in model.call("ListTables", json!({})).body.list("/TableNames") {
                    let backup = json!({ "TableName": table, "BackupName": "left-over" });
                    model.call("CreateBackup", backup);
                }
                reply
            }),
    ]
}
