//! Artefacts under load: taken, restored under another name, read, and exported, whoever the service is.
//!
//! What is done is here, once. [`Admin`] is whoever does it: a client of the service, with its clock and its history.

use std::sync::Arc;

use lookback_checker::history::Artefact;
use lookback_protocol::export::{Change, ExportRecord, apply_changes};
use lookback_protocol::value::Item;
use lookback_protocol::wire::backup::{CreateBackupInput, DeleteBackupInput, DescribeBackupInput};
use lookback_protocol::wire::export::{
    DescribeExportInput, ExportTableToPointInTimeInput, IncrementalExportSpecification,
};
use lookback_protocol::wire::restore::{
    RestoreTableFromBackupInput, RestoreTableToPointInTimeInput,
};
use lookback_protocol::wire::{Request, Timestamp, write_item};
use serde_json::value::RawValue;

/// How often a restore that came to nothing is asked for under another name, where that may help.
const TRIES: u32 = 5;

/// What an answer tells of a backup, a restore or an export. What it does not tell is not there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Told {
    /// The number of the call in the history.
    pub call: Option<u64>,
    /// The ARN.
    pub arn: Option<String>,
    /// The status.
    pub status: Option<String>,
    /// The time that it is of, in microseconds since the Unix epoch.
    pub at_us: Option<i64>,
    /// The object that lists the files of an export.
    pub manifest: Option<String>,
    /// Why an export has failed.
    pub failure: Option<String>,
}

/// A client that does something to tables as a whole.
pub trait Admin {
    /// Why something comes to nothing: in words where an answer lacks something.
    type Stop: From<String>;

    /// A call that is written down, and succeeds.
    fn done(&self, request: Request) -> impl Future<Output = Result<Told, Self::Stop>>;

    /// Asks again and again until the answer is as wanted.
    fn until(
        &self,
        request: Request,
        wanted: fn(&Told) -> bool,
    ) -> impl Future<Output = Result<Told, Self::Stop>>;

    /// Whether a restore that came to nothing is asked for once more, under another name.
    fn tries_again(&self, _stop: &Self::Stop) -> bool {
        false
    }

    /// A name that nothing had before; `word` says what for.
    fn fresh_name(&self, word: &str) -> String;

    /// Reads a restored table when it is there, shows what it holds, and deletes it.
    fn read(
        &self,
        restored: &str,
        artefact: Artefact,
    ) -> impl Future<Output = Result<(), Self::Stop>>;

    /// Deletes a backup.
    fn forget(&self, request: DeleteBackupInput) -> impl Future<Output = Result<(), Self::Stop>>;

    /// The records of an export, from the object that lists its files.
    fn records(
        &self,
        table: &str,
        manifest: &str,
    ) -> impl Future<Output = Result<Vec<ExportRecord>, Self::Stop>>;

    /// Writes an artefact into the history.
    fn show(&self, artefact: Artefact);

    /// What was there before a period as the old images of its export tell it, where that is compared and is another thing.
    fn doubted(
        &self,
        _table: &str,
        _before: &[Arc<Item>],
        _changes: &[Change],
    ) -> Option<Vec<Arc<Item>>> {
        None
    }
}

/// Takes a backup, restores it so many times, reads what came back, and deletes it.
///
/// # Errors
/// Something came to nothing.
pub async fn back_up<A: Admin>(by: &A, table: &str, times: u32) -> Result<(), A::Stop> {
    let request = CreateBackupInput {
        table_name: table.to_owned(),
        backup_name: by.fresh_name("backup"),
    };
    let told = by.done(request.into()).await?;
    let (Some(arn), Some(_)) = (&told.arn, told.at_us) else {
        return Err(A::Stop::from(
            "CreateBackup: no ARN or no creation time".to_owned(),
        ));
    };
    until_available(by, arn).await?;
    for _ in 0..times {
        restore(by, "on-demand-backup", table, &told).await?;
    }
    let backup_arn = arn.clone();
    by.forget(DeleteBackupInput { backup_arn }).await
}

/// Waits until a backup can be restored.
///
/// # Errors
/// It cannot in time.
pub async fn until_available<A: Admin>(by: &A, arn: &str) -> Result<(), A::Stop> {
    let request = DescribeBackupInput {
        backup_arn: arn.to_owned(),
    };
    let is_there = |told: &Told| told.status.as_deref() == Some("AVAILABLE");
    by.until(request.into(), is_there).await.map(drop)
}

/// Restores a backup under a name of its own, and reads what came back.
///
/// # Errors
/// Something came to nothing.
pub async fn restore<A: Admin>(
    by: &A,
    kind: &str,
    table: &str,
    backup: &Told,
) -> Result<(), A::Stop> {
    for _ in 0..TRIES {
        let target = by.fresh_name("restored");
        let request = RestoreTableFromBackupInput {
            target_table_name: target.clone(),
            backup_arn: backup.arn.clone().unwrap_or_default(),
            ..RestoreTableFromBackupInput::default()
        };
        match by.done(request.into()).await {
            Ok(_) => return by.read(&target, artefact(kind, table, backup)).await,
            Err(stop) if by.tries_again(&stop) => {}
            Err(stop) => return Err(stop),
        }
    }
    Err(A::Stop::from(
        "RestoreTableFromBackup: never answered".to_owned(),
    ))
}

/// Restores a table to a time in its window, or to the latest, and reads what came back.
///
/// # Errors
/// Something came to nothing.
pub async fn look_back<A: Admin>(by: &A, table: &str, at_us: Option<i64>) -> Result<(), A::Stop> {
    let target = by.fresh_name("past");
    let request = RestoreTableToPointInTimeInput {
        source_table_name: Some(table.to_owned()),
        target_table_name: target.clone(),
        use_latest_restorable_time: at_us.is_none().then_some(true),
        restore_date_time: at_us.map(Timestamp),
        ..RestoreTableToPointInTimeInput::default()
    };
    let mut told = by.done(request.into()).await?;
    told.arn = Some(target.clone());
    told.at_us = told.at_us.or(at_us);
    let artefact = artefact("point-in-time-restore", table, &told);
    by.read(&target, artefact).await
}

/// Exports a table as it is, as of a time, or that and what was written from then until a later time; `request` names the
/// table and the bucket.
///
/// The judge knows what a table held at a time. So an incremental export is judged as it is used: on top of the full one of
/// its beginning it gives the items at its end.
///
/// # Errors
/// Something came to nothing.
pub async fn export<A: Admin>(
    by: &A,
    table: &str,
    request: ExportTableToPointInTimeInput,
    (from_us, to_us): (Option<i64>, Option<i64>),
) -> Result<(), A::Stop> {
    let show = |kind, told: &Told, anchor_us, items: &[Arc<Item>]| {
        by.show(Artefact {
            anchor_us,
            items: raw(items),
            ..artefact(kind, table, told)
        });
    };
    let full = ExportTableToPointInTimeInput {
        export_time: from_us.map(Timestamp),
        ..request.clone()
    };
    let (told, records) = exported(by, table, full).await?;
    let item = |record| match record {
        ExportRecord::Item(item) => Some(item),
        ExportRecord::Change(_) => None,
    };
    let before: Vec<Arc<Item>> = records.into_iter().filter_map(item).collect();
    let kind = from_us.map_or("export", |_| "export-at");
    show(kind, &told, told.at_us.or(from_us), &before);
    let (Some(from_us), Some(to_us)) = (from_us, to_us) else {
        return Ok(());
    };
    let period = IncrementalExportSpecification {
        export_from_time: Some(Timestamp(from_us)),
        export_to_time: Some(Timestamp(to_us)),
        export_view_type: None,
    };
    let incremental = ExportTableToPointInTimeInput {
        export_type: Some("INCREMENTAL_EXPORT".to_owned()),
        incremental_export_specification: Some(period),
        ..request
    };
    let (told, records) = exported(by, table, incremental).await?;
    let change = |record| match record {
        ExportRecord::Item(_) => None,
        ExportRecord::Change(change) => Some(change),
    };
    let changes: Vec<Change> = records.into_iter().filter_map(change).collect();
    if let Some(old) = by.doubted(table, &before, &changes) {
        // Something was written at this very instant, or the old images are wrong: the judge knows which.
        show("export-at", &told, Some(from_us - 1), &old);
    }
    // The end is not part of the period (EXPORT-INCR-003).
    let after = changed(before, changes);
    show("export-at", &told, Some(to_us - 1), &after);
    Ok(())
}

/// Asks for an export, and waits for its records.
async fn exported<A: Admin>(
    by: &A,
    table: &str,
    request: ExportTableToPointInTimeInput,
) -> Result<(Told, Vec<ExportRecord>), A::Stop> {
    let told = by.done(request.into()).await?;
    let Some(export_arn) = told.arn.clone() else {
        return Err(A::Stop::from("ExportTableToPointInTime: no ARN".to_owned()));
    };
    let has_ended = |told: &Told| match told.status.as_deref() {
        None | Some("IN_PROGRESS") => false,
        Some("COMPLETED") => told.manifest.is_some(),
        Some(_) => true,
    };
    let request = DescribeExportInput { export_arn };
    let ended = by.until(request.into(), has_ended).await?;
    match (ended.status.as_deref(), ended.manifest) {
        (Some("COMPLETED"), Some(manifest)) => Ok((told, by.records(table, &manifest).await?)),
        _ => {
            let code = ended.failure.unwrap_or_default();
            Err(A::Stop::from(format!("an export has failed: {code}")))
        }
    }
}

/// An artefact whose items are not known yet.
fn artefact(kind: &str, table: &str, told: &Told) -> Artefact {
    Artefact {
        kind: kind.to_owned(),
        name: told.arn.clone(),
        table: table.to_owned(),
        call: told.call,
        anchor_us: told.at_us,
        ..Artefact::default()
    }
}

/// Items as a history has them.
pub fn raw(items: &[Arc<Item>]) -> Vec<Box<RawValue>> {
    let text = |item: &Arc<Item>| {
        let mut text = Vec::new();
        write_item(item, &mut text);
        RawValue::from_string(String::from_utf8(text).ok()?).ok()
    };
    items.iter().filter_map(text).collect()
}

/// The items after the changes of an incremental export: those that it does not name come first, as they were.
pub fn changed(before: Vec<Arc<Item>>, changes: Vec<Change>) -> Vec<Arc<Item>> {
    let Some(first) = changes.first() else {
        return before;
    };
    let names: Vec<String> = first.keys.iter().map(|(name, _)| name.clone()).collect();
    let key = |item: &Item| {
        let attributes = names.iter();
        let attributes =
            attributes.filter_map(|name| Some((name.clone(), item.get(name)?.clone())));
        let mut text = Vec::new();
        write_item(&attributes.collect(), &mut text);
        text
    };
    let old = before.into_iter().map(|item| (key(&item), item));
    let new = changes
        .into_iter()
        .map(|change| (key(&change.keys), change.new_image));
    apply_changes(old, new)
        .into_iter()
        .map(|(_, item)| item)
        .collect()
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::AnswerItem;

    use super::*;

    fn item(text: &str) -> Arc<Item> {
        serde_json::from_str::<AnswerItem>(text).unwrap().0
    }

    #[test]
    fn changes_replace_add_and_take_away() {
        let change = |keys: &str, new: Option<&str>| Change {
            write_timestamp_us: 7,
            keys: Arc::unwrap_or_clone(item(keys)),
            old_image: None,
            new_image: new.map(item),
        };
        let before = [
            r#"{"pk":{"S":"a"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"b"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"d"},"v":{"N":"1"}}"#,
        ];
        let after = [
            r#"{"pk":{"S":"d"},"v":{"N":"1"}}"#,
            r#"{"pk":{"S":"b"},"v":{"N":"2"}}"#,
            r#"{"pk":{"S":"c"},"v":{"N":"3"}}"#,
        ];
        let changes = vec![
            change(r#"{"pk":{"S":"a"}}"#, None),
            change(r#"{"pk":{"S":"b"}}"#, Some(after[1])),
            change(r#"{"pk":{"S":"c"}}"#, Some(after[2])),
        ];
        let found = changed(before.map(item).to_vec(), changes);
        assert_eq!(found, after.map(item));
    }
}
