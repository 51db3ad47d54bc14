//! Mutants for request validation (clauses `VALIDATION-*`, except those on values and table definitions).

use regex_lite::Regex;

use crate::prelude::*;

/// Matches the id in the model's backup ARNs. The mutant `backup-ids-are-uuids` rearranges the groups into a UUID.
const MODEL_BACKUP_ID_REGEX: &str = r"/backup/([0-9]{8})([0-9]{4})([0-9]{2})-([0-9a-f]{8})";
/// Matches that UUID, with the same groups, so that the mutant can convert it back.
const UUID_BACKUP_ID_REGEX: &str = r"/backup/([0-9]{8})-([0-9]{4})-4([0-9]{2})0-8000-0000([0-9a-f]{8})";
/// Matches an ARN through its account id, and captures what precedes the account id.
const ARN_ACCOUNT_REGEX: &str = r"(arn:aws:dynamodb:[a-z0-9-]*:)[0-9]*:";
/// Matches an ARN through its region, and captures what precedes the region.
const ARN_REGION_REGEX: &str = r"(arn:aws:dynamodb:)[a-z0-9-]*:";

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("form-of-a-backup-arn-comes-before-its-account", "VALIDATION-032")
            .does("Another account's ARN that names no backup is ValidationException.")
            .on("DescribeBackup")
            .when(|_, call| !call.text("BackupArn").contains("/backup/"))
            .rejects_with_message("ValidationException", "Invalid Backup ARN"),
        mutant("first-violation-only", "VALIDATION-001")
            .does("Of several violations only the first is reported.")
            .edits_error_message(|message| {
                let (_, reported) = message.split_once(" validation errors detected: ")?;
                let first = reported.split("; ").next()?;
                Some(format!("1 validation error detected: {first}"))
            }),
        mutant("violations-are-not-counted", "VALIDATION-001")
            .does("A violation is reported without the count.")
            .edits_error_message(|message| Some(message.split_once(" detected: ")?.1.to_owned())),
        mutant("invalid-target-name-accepted", "VALIDATION-003")
            .does("A restored table may have any name.")
            .on(RESTORE_FROM_BACKUP)
            .with_members("TargetTableName")
            .when(|_, call| !is_valid_name(call.text("TargetTableName")))
            .handles(|model, call| {
                let name = format!("any-{}", (model.now_s() * 1e3) as u64);
                model.forward(&call.with("TargetTableName", name))
            }),
        mutant("table-name-rejects-arn", "VALIDATION-004")
            .does("TableName does not accept an ARN.")
            .when(|_, call| call.table_name().starts_with("arn:"))
            .rejects("ValidationException"),
        mutant("table-arn-not-validated", "VALIDATION-004")
            .does("Only the part of a table ARN after the last slash is checked.")
            .when(|_, call| call.table_name().starts_with("arn:"))
            .handles(|model, call| {
                let arn = call.table_name();
                model.forward(&call.with("TableName", arn.rsplit('/').next()))
            }),
        mutant("short-backup-name-accepted", "VALIDATION-005")
            .does("A backup's name may have one or two characters.")
            .on("CreateBackup")
            .when(|_, call| (1..3).contains(&call.text("BackupName").len()))
            .handles(|model, call| create_backup_renamed(model, &call, |name| format!("{name}__"))),
        mutant("backup-names-with-any-character", "VALIDATION-005")
            .does("A backup's name may hold any character.")
            .on("CreateBackup")
            .when(|_, call| (3..=255).contains(&call.text("BackupName").len()))
            .handles(|model, call| {
                let is_special = |character: char| !character.is_ascii_alphanumeric();
                create_backup_renamed(model, &call, |name| name.replace(is_special, "-"))
            }),
        mutant("no-dots-in-backup-names", "VALIDATION-005")
            .does("A backup's name may not hold a dot.")
            .on("CreateBackup")
            .when(|_, call| call.text("BackupName").contains('.'))
            .rejects("ValidationException"),
        mutant("backup-ids-are-uuids", "VALIDATION-006").does("The last part of a backup's ARN is a UUID.").handles(
            |model, call| {
                let model_call = call.rewritten(|text| regex_replace(UUID_BACKUP_ID_REGEX, text, "/backup/$1$2$3-$4"));
                let uuid = "/backup/$1-$2-4${3}0-8000-0000$4";
                model.forward(&model_call).rewritten(|text| regex_replace(MODEL_BACKUP_ID_REGEX, text, uuid))
            },
        ),
        mutant("malformed-backup-arn-reports-not-found", "VALIDATION-006")
            .does("A malformed backup ARN is reported as not found.")
            .on("DescribeBackup DeleteBackup RestoreTableFromBackup")
            .handles(|model, call| {
                let reply = model.forward(&call);
                let is_malformed =
                    reply.is_error("ValidationException") && reply.message().to_lowercase().contains("arn");
                match is_malformed {
                    true => backup_not_found(&call),
                    false => reply,
                }
            }),
        mutant("arn-account-not-checked", "VALIDATION-009").does("The account in an ARN is not checked.").handles(
            |model, call| {
                let account = format!("${{1}}{}:", model.caller().account);
                model.forward(&call.rewritten(|text| regex_replace(ARN_ACCOUNT_REGEX, text, &account)))
            },
        ),
        mutant("backup-arn-of-other-region-not-found", "VALIDATION-010")
            .does("A backup ARN with a different region is reported as not found.")
            .on("DescribeBackup DeleteBackup")
            .handles(|model, call| {
                let arn = call.backup_arn();
                let is_other_region = arn.split(':').nth(3) != Some(&model.caller().region);
                match model.forward(&call) {
                    reply if reply.is_ok() && is_other_region => backup_not_found(&call),
                    reply => reply,
                }
            }),
        mutant("invalid-arn-region-accepted", "VALIDATION-010")
            .does("Any string is accepted as the region of an ARN.")
            .handles(|model, call| {
                let region = format!("${{1}}{}:", model.caller().region);
                model.forward(&call.rewritten(|text| regex_replace(ARN_REGION_REGEX, text, &region)))
            }),
        mutant("existence-checked-before-validation", "VALIDATION-029")
            .does("Existence is checked before the request is validated.")
            .on_error("ValidationException")
            .handles(|model, call| {
                let mut is_missing = |operation, member: &str, call_member| {
                    let response = model.call(operation, json!({ member: call.text(call_member) }));
                    response.code().ends_with("NotFoundException")
                };
                if call.is("CreateBackup") && is_missing("DescribeTable", "TableName", "TableName") {
                    return Reply::error("TableNotFoundException", "Table not found");
                }
                if is_missing("DescribeBackup", "BackupArn", "BackupArn") {
                    return backup_not_found(&call);
                }
                if !model.describe_table(call.text("TargetTableName")).is_null() {
                    return Reply::error("TableAlreadyExistsException", "Table already exists");
                }
                model.forward(&call)
            }),
    ]
}

/// Creates a backup under another name, but reports the requested one.
fn create_backup_renamed(model: &mut Model, call: &Call, rename: impl Fn(&str) -> String) -> Reply {
    let name = call.text("BackupName");
    let mut reply = model.forward(&call.with("BackupName", rename(name)));
    reply.body.put("/BackupDetails/BackupName", name);
    reply
}

fn backup_not_found(call: &Call) -> Reply {
    let message = format!("Backup not found: {}", call.backup_arn());
    Reply::error("BackupNotFoundException", message)
}

fn regex_replace(expression: &str, text: &str, replacement: &str) -> String {
    let expression = Regex::new(expression).unwrap();
    expression.replace_all(text, replacement).into_owned()
}

fn is_valid_name(text: &str) -> bool {
    let legal = |character: char| character.is_ascii_alphanumeric() || "_.-".contains(character);
    (3..=255).contains(&text.len()) && text.chars().all(legal)
}
