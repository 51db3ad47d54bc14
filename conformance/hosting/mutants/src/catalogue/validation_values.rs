//! Mutants for values, enumerations and tables in requests. Clauses: VALIDATION-012 to -016, -026 to -028.

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("a-recovery-period-of-any-length", "VALIDATION-012")
            .does("RecoveryPeriodInDays may be any number.")
            .edits_request(|body| body.remove_at("/PointInTimeRecoverySpecification/RecoveryPeriodInDays")),
        mutant("missing-pitr-flag-defaults-to-false", "VALIDATION-013")
            .does("PointInTimeRecoveryEnabled is false where it is missing.")
            .defaults("PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled", false),
        mutant("limits-are-clamped", "VALIDATION-014")
            .does("An out-of-range Limit is clamped instead of rejected.")
            .on("ListBackups ListTables")
            .edits_request(|body| {
                if let Some(limit) = body["Limit"].as_i64() {
                    body["Limit"] = json!(limit.clamp(1, 100));
                }
            }),
        mutant("list-backups-rejects-limit-over-50", "VALIDATION-014")
            .does("ListBackups takes a Limit of at most 50.")
            .on("ListBackups")
            .when(|_, call| call.body["Limit"].as_i64() > Some(50))
            .rejects("ValidationException"),
        mutant("list-tables-rejects-limit-over-50", "VALIDATION-014")
            .does("ListTables takes a Limit of at most 50.")
            .on("ListTables")
            .when(|_, call| call.body["Limit"].as_i64() > Some(50))
            .rejects("ValidationException"),
        mutant("enum-values-are-case-insensitive", "VALIDATION-015")
            .does("Enumerated values are matched without regard to case.")
            .edits_request_objects(|object| {
                for member in
                    ["BackupType", "BillingMode", "BillingModeOverride", "ProjectionType", "SSEType", "StreamViewType"]
                {
                    if let Some(text) = object.get(member).and_then(Value::as_str) {
                        object[member] = json!(text.to_uppercase());
                    }
                }
            }),
        mutant("unknown-backup-type-is-ignored", "VALIDATION-015")
            .does("A BackupType that does not exist is ignored.")
            .when(|_, call| {
                let known = ["USER", "SYSTEM", "AWS_BACKUP", "ALL"];
                !known.contains(&call.text("BackupType"))
            })
            .ignores("BackupType"),
        mutant("unknown-conditional-operator-treated-as-and", "VALIDATION-015")
            .does("Scan treats an unknown ConditionalOperator as AND.")
            .on("Scan")
            .when(|_, call| !["AND", "OR"].contains(&call.text("ConditionalOperator")))
            .ignores("ConditionalOperator"),
        mutant("enum-messages-without-the-values", "VALIDATION-016")
            .does("The message about an enumerated value does not say what is allowed.")
            .edits_error_message(|message| Some(message.split_once("enum value set")?.0.to_owned())),
        mutant("undefined-key-attribute-defaults-to-string", "VALIDATION-026")
            .does("A key attribute without a definition is a string.")
            .on("CreateTable")
            .edits_request(|body| {
                let mut definitions = body.list("/AttributeDefinitions");
                for key in body.list("/KeySchema") {
                    let name = &key["AttributeName"];
                    if definitions.iter().all(|it| it["AttributeName"] != *name) {
                        definitions.push(json!({ "AttributeName": name, "AttributeType": "S" }));
                    }
                }
                body.put("/AttributeDefinitions", definitions);
            }),
        mutant("unused-attribute-definitions-accepted", "VALIDATION-026")
            .does("AttributeDefinitions may include attributes that no key uses.")
            .on("CreateTable")
            .edits_request(|body| {
                let mut used_attributes = Vec::new();
                let mut without_definitions = body.clone();
                without_definitions.remove_at("/AttributeDefinitions");
                without_definitions.for_each_object(|object| used_attributes.push(object["AttributeName"].clone()));
                body.retain("/AttributeDefinitions", |it| used_attributes.contains(&it["AttributeName"]));
            }),
        mutant("duplicate-index-names-accepted", "VALIDATION-027")
            .does("Of two indexes with the same name, the second replaces the first.")
            .on("CreateTable")
            .edits_request(|body| {
                let mut later_indexes = body.list("/GlobalSecondaryIndexes");
                body.retain("/GlobalSecondaryIndexes", |index| {
                    later_indexes.remove(0);
                    later_indexes.iter().all(|it| it["IndexName"] != index["IndexName"])
                });
            }),
        mutant("index-names-of-any-length", "VALIDATION-027")
            .does("An index's name may have any length.")
            .edits_request_objects(|object| {
                let name = object.get("IndexName").and_then(Value::as_str);
                if name.is_some_and(|name| !(3..=255).contains(&name.len())) {
                    object["IndexName"] = json!("some-index");
                }
            }),
        mutant("projections-of-any-length", "VALIDATION-028")
            .does("An index may project any number of attributes.")
            .on("CreateTable")
            .edits_request_objects(|object| {
                if let Some(first) = object.pointer("/NonKeyAttributes/0") {
                    object["NonKeyAttributes"] = json!([first]);
                }
            }),
    ]
}
