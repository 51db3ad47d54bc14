//! Mutants for ListBackups (clauses `LIST-BACKUPS-*`).

use std::cmp::Reverse;

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("foreign-cursor-is-denied", "LIST-BACKUPS-022")
            .does("A cursor of another account is AccessDeniedException.")
            .on("ListBackups")
            .on_error("does not match the account")
            .rejects("AccessDeniedException"),
        mutant("cursor-of-another-table-is-accepted", "LIST-BACKUPS-022")
            .does("A cursor may name another table than TableName.")
            .on("ListBackups")
            .on_error("table name predicate")
            .returns(json!({ "BackupSummaries": [] })),
        mutant("negative-time-bound-is-accepted", "LIST-BACKUPS-023")
            .does("A bound of the time range may precede 1970.")
            .on("ListBackups")
            .on_error("precede the epoch")
            .returns(json!({ "BackupSummaries": [] })),
        mutant("list-backups-covers-one-table-only", "LIST-BACKUPS-001")
            .does("Without TableName, ListBackups lists only one table's backups.")
            .on("ListBackups")
            .without_members("TableName")
            .edits_response(|_, _, body| {
                let first = body["BackupSummaries"][0]["TableName"].clone();
                body.retain("/BackupSummaries", |backup| backup["TableName"] == first);
            }),
        mutant("system-filter-lists-user-backups", "LIST-BACKUPS-002")
            .does("BackupType SYSTEM is treated as USER.")
            .treats_as("BackupType", "SYSTEM", "USER"),
        mutant("backup-type-defaults-to-system", "LIST-BACKUPS-002")
            .does("BackupType defaults to SYSTEM instead of USER.")
            .on("ListBackups")
            .defaults("BackupType", "SYSTEM"),
        mutant("all-filter-lists-only-system-backups", "LIST-BACKUPS-003")
            .does("BackupType ALL is treated as SYSTEM.")
            .treats_as("BackupType", "ALL", "SYSTEM"),
        mutant("aws-backup-filter-lists-all-backups", "LIST-BACKUPS-004")
            .does("BackupType AWS_BACKUP is treated as ALL.")
            .treats_as("BackupType", "AWS_BACKUP", "ALL"),
        mutant("table-name-is-ignored", "LIST-BACKUPS-005")
            .does("TableName does not narrow the list.")
            .on("ListBackups")
            .ignores("TableName"),
        mutant("list-omits-backups-of-earlier-table", "LIST-BACKUPS-005")
            .does("The TableName filter omits backups of deleted tables that had the same name.")
            .on("ListBackups")
            .edits_response(|model, call, body| {
                let live_table = model.describe_table(call.table_name());
                body.retain("/BackupSummaries", |backup| {
                    live_table.is_null() || backup["TableId"] == live_table["TableId"]
                });
            }),
        mutant("unknown-tables-are-rejected", "LIST-BACKUPS-006")
            .does("ListBackups rejects a table that does not exist.")
            .on("ListBackups")
            .with_members("TableName")
            .when(|model, call| model.describe_table(call.table_name()).is_null())
            .rejects("TableNotFoundException"),
        mutant("summaries-without-table-id", "LIST-BACKUPS-007")
            .does("A summary does not report the table's id.")
            .on("ListBackups")
            .edits_response_objects(|summary| summary.remove_at("/TableId")),
        mutant("summaries-without-size", "LIST-BACKUPS-007")
            .does("A summary does not report the size.")
            .on("ListBackups")
            .edits_response_objects(|summary| summary.remove_at("/BackupSizeBytes")),
        mutant("deleted-backups-are-listed", "LIST-BACKUPS-008")
            .does("Deleted backups stay in the list as DELETED.")
            .on("DeleteBackup ListBackups")
            .edits_response(|model, call, body| {
                if call.is("DeleteBackup") {
                    let backup = &body["BackupDescription"];
                    let mut summary = backup["BackupDetails"].clone();
                    summary["TableName"] = backup["SourceTableDetails"]["TableName"].clone();
                    model.append_remembered("deleted", summary);
                } else {
                    let mut all = body.list("/BackupSummaries");
                    all.extend(model.recall("deleted").list(""));
                    body.put("/BackupSummaries", all);
                }
            }),
        mutant("time-bounds-swapped", "LIST-BACKUPS-009")
            .does("The lower bound of the time range is taken as the upper one.")
            .on("ListBackups")
            .edits_request(|body| {
                let lower = body["TimeRangeLowerBound"].take();
                body["TimeRangeLowerBound"] = body["TimeRangeUpperBound"].take();
                body["TimeRangeUpperBound"] = lower;
            }),
        mutant("the-lower-bound-is-exclusive", "LIST-BACKUPS-009")
            .does("A backup created at the lower bound is not listed.")
            .on("ListBackups")
            .with_members("TimeRangeLowerBound")
            .edits_response(|_, call, body| {
                let lower = call.body.number("/TimeRangeLowerBound");
                body.retain("/BackupSummaries", |backup| backup.number("/BackupCreationDateTime") > lower);
            }),
        mutant("bounds-in-whole-seconds", "LIST-BACKUPS-009")
            .does("Bounds of the time range are rounded up to the second.")
            .on("ListBackups")
            .edits_request(|body| {
                for bound in ["/TimeRangeLowerBound", "/TimeRangeUpperBound"] {
                    if let Some(seconds) = body.number(bound) {
                        body.put(bound, seconds.ceil());
                    }
                }
            }),
        mutant("time-bounds-are-ignored", "LIST-BACKUPS-009")
            .does("The time range does not narrow the list.")
            .ignores("TimeRangeLowerBound TimeRangeUpperBound"),
        mutant("inverted-time-range-accepted", "LIST-BACKUPS-010")
            .does("An inverted time range returns an empty list instead of an error.")
            .on("ListBackups")
            .with_members("TimeRangeLowerBound")
            .on_error("ValidationException")
            .returns(json!({ "BackupSummaries": [] })),
        mutant("equal-bounds-are-rejected", "LIST-BACKUPS-011")
            .does("Equal bounds of the time range are rejected.")
            .with_members("TimeRangeLowerBound")
            .when(|_, call| {
                let body = &call.body;
                body["TimeRangeLowerBound"] == body["TimeRangeUpperBound"]
            })
            .rejects("ValidationException"),
        mutant("creating-backups-not-listed", "LIST-BACKUPS-020")
            .does("A backup is not listed until it is AVAILABLE.")
            .on("ListBackups")
            .edits_response(|_, _, body| {
                body.retain("/BackupSummaries", |backup| backup["BackupStatus"] == "AVAILABLE");
            }),
        mutant("the-limit-is-ignored", "LIST-BACKUPS-012")
            .does("ListBackups ignores Limit.")
            .on("ListBackups")
            .ignores("Limit"),
        mutant("last-page-has-cursor", "LIST-BACKUPS-013")
            .does("Every page has a cursor, also the last one.")
            .on("ListBackups")
            .edits_response(|_, call, body| {
                let cursor = match body.list("/BackupSummaries").pop() {
                    Some(last) => last["BackupArn"].clone(),
                    None => call.body["ExclusiveStartBackupArn"].clone(),
                };
                body.put("/LastEvaluatedBackupArn", cursor);
            }),
        mutant("the-cursor-is-the-next-entry", "LIST-BACKUPS-013")
            .does("The cursor names the first entry of the next page, which is then left out.")
            .on("ListBackups")
            .edits_response(|model, call, body| {
                if let Some(last) = body.get("LastEvaluatedBackupArn") {
                    let next = call.with("ExclusiveStartBackupArn", last.clone());
                    let next = model.forward(&next).body["BackupSummaries"][0]["BackupArn"].clone();
                    body.put("/LastEvaluatedBackupArn", next);
                }
            }),
        mutant("truncated-page-has-no-cursor", "LIST-BACKUPS-013")
            .does("A page has no cursor even if more entries follow.")
            .hides("/LastEvaluatedBackupArn"),
        mutant("cursor-of-missing-backup-rejected", "LIST-BACKUPS-015")
            .does("A cursor that names no backup is rejected.")
            .with_members("ExclusiveStartBackupArn")
            .when(|model, call| model.describe_backup(call.text("ExclusiveStartBackupArn")).is_null())
            .rejects("BackupNotFoundException"),
        mutant("the-cursor-is-included", "LIST-BACKUPS-015")
            .does("A page begins with the entry that the cursor names.")
            .on("ListBackups")
            .edits_response(prepend_cursor_entry),
        mutant("cursor-region-not-checked", "LIST-BACKUPS-016")
            .does("The region of a cursor is not checked.")
            .on("ListBackups")
            .with_members("ExclusiveStartBackupArn")
            .handles(|model, call| {
                let cursor = call.text("ExclusiveStartBackupArn");
                let mut parts: Vec<&str> = cursor.split(':').collect();
                let region = model.caller().region.clone();
                if let Some(cursor_region) = parts.get_mut(3) {
                    *cursor_region = &region;
                }
                model.forward(&call.with("ExclusiveStartBackupArn", parts.join(":")))
            }),
        mutant("newest-first", "LIST-BACKUPS-017")
            .does("A page lists the newest backup first.")
            .on("ListBackups")
            .edits_response(|_, _, body| {
                let mut page = body.list("/BackupSummaries");
                page.sort_by_key(|backup| Reverse(backup["BackupArn"].to_string()));
                body.put("/BackupSummaries", page);
            }),
        mutant("pages-overlap", "LIST-BACKUPS-018")
            .does("A page begins with the last entry of the one before.")
            .on("ListBackups")
            .edits_response(prepend_cursor_entry),
        mutant("limit-before-filter", "LIST-BACKUPS-021")
            .does("Limit is applied before the TableName and time range filters.")
            .on("ListBackups")
            .edits_response(|model, call, body| {
                let matching = model.forward(&call.without("Limit ExclusiveStartBackupArn"));
                let matching = matching.body.list("/BackupSummaries");
                let filters = "TableName TimeRangeLowerBound TimeRangeUpperBound";
                *body = model.forward(&call.without(filters)).body;
                body.retain("/BackupSummaries", |backup| matching.contains(backup));
            }),
        mutant("entry-repeated-after-full-page", "LIST-BACKUPS-014")
            .does("A full page has a cursor, and the next page repeats its last entry.")
            .on("ListBackups")
            .handles(|model, call| {
                let start = call.body["ExclusiveStartBackupArn"].clone();
                let last = model.recall("last");
                if !start.is_null() && last["BackupArn"] == start {
                    return Reply::ok(json!({ "BackupSummaries": [last] }));
                }
                let mut reply = model.forward(&call);
                let mut page = reply.body.list("/BackupSummaries");
                if call.body["Limit"] == page.len()
                    && let Some(last) = page.pop()
                {
                    let cursor = last["BackupArn"].clone();
                    reply.body.put("/LastEvaluatedBackupArn", cursor);
                    model.remember("last", last);
                }
                reply
            }),
    ]
}

/// Prepends the entry that the request's cursor names to a page.
fn prepend_cursor_entry(model: &mut Model, call: &Call, body: &mut Value) {
    let start = call.body["ExclusiveStartBackupArn"].clone();
    let all = model.call("ListBackups", json!({ "BackupType": "ALL" })).body;
    let mut page = all.list("/BackupSummaries");
    page.retain(|backup| backup["BackupArn"] == start);
    page.extend(body.list("/BackupSummaries"));
    body.put("/BackupSummaries", page);
}
