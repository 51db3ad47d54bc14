//! Infers the table's key attributes from records. The manifests neither name them nor say whether the export's
//! ProjectionExpression left them out.

use lookback_command::CommandError;
use lookback_formats::laws::KeyNames;
use lookback_protocol::export::ExportRecord;

use crate::compared_inputs::ComparedInputs;
use crate::inflate::{Inflater, Step};
use crate::manifests::Export;

/// Determines the key attribute names. The names given by `--key` and those of any live tables must agree. Without
/// either, the names are inferred from the exports.
pub fn resolve(inputs: &ComparedInputs, user_key: Option<&KeyNames>) -> Result<Option<KeyNames>, CommandError> {
    let mut keys = user_key.into_iter().chain(inputs.tables().map(|(_, table)| &table.scan.key));
    let Some(key) = keys.next() else {
        return infer_key(&inputs.exports);
    };
    let text = |key: &KeyNames| key.iter().collect::<Vec<_>>().join(",");
    match keys.find(|other| *other != key) {
        Some(other) => Err(CommandError(format!(
            "the keys {} and {} differ; compare tables with the same key, and leave out --key",
            text(key),
            text(other)
        ))),
        None => Ok(Some(key.clone())),
    }
}

/// Infers the key from the first record of an incremental export.
fn infer_key(exports: &[Export]) -> Result<Option<KeyNames>, CommandError> {
    for export in exports.iter().filter(|export| export.kind.is_incremental()) {
        let names = find_map(export, |record| match record {
            ExportRecord::Change(change) => KeyNames::of_keys(&change.keys),
            ExportRecord::Item(_) => None,
        })?;
        if names.is_some() {
            return Ok(names);
        }
    }
    Ok(None)
}

/// Whether a projection has removed a key attribute, so that none of the export's item images has it. If only some
/// images lack the attribute, that is corruption.
pub fn is_projected(export: &Export, key: &KeyNames) -> Result<bool, CommandError> {
    let mut missing_attributes: Vec<&str> = key.iter().collect();
    let mut has_images = false;
    find_map(export, |record| {
        let image = match record {
            ExportRecord::Item(item) => item,
            ExportRecord::Change(change) => change.new_image.or(change.old_image)?,
        };
        has_images = true;
        missing_attributes.retain(|name| image.get(*name).is_none());
        missing_attributes.is_empty().then_some(())
    })?;
    Ok(has_images && !missing_attributes.is_empty())
}

/// Reads records until `extract` returns a value. Unreadable data is skipped here; the full validation pass reports it.
pub(crate) fn find_map<T>(
    export: &Export,
    mut extract: impl FnMut(ExportRecord) -> Option<T>,
) -> Result<Option<T>, CommandError> {
    for file in export.files.iter().filter(|file| file.entry.item_count > 0 && file.listed.is_some()) {
        let mut inflater = export.objects.open(&file.path)?.map(Inflater::new);
        while let Some(Ok((next, Step::Piece(batch)))) = inflater.map(Inflater::step) {
            let lines = batch.lines.split(|byte| *byte == b'\n');
            let mut records = lines.filter_map(|line| export.format.read_record(line).ok());
            if let Some(found) = records.find_map(&mut extract) {
                return Ok(Some(found));
            }
            inflater = next;
        }
    }
    Ok(None)
}
