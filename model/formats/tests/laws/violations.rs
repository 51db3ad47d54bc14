//! Examples of violations and how they are reported.

use std::collections::BTreeMap;

use lookback_formats::laws::{
    Changes, Difference, ImageChange, ImportCounts, ImportMismatch, Mismatch, Table, check_replay, composed, imported,
    restored,
};
use lookback_formats::manifest::View;

pub fn table(items: &[(&'static str, u8)]) -> Table<&'static str, u8> {
    items.iter().copied().collect()
}

/// An incremental export. Each record is a key, its old image and its new image.
pub fn changes(view: View, records: &[(&'static str, Option<u8>, Option<u8>)]) -> Changes<&'static str, u8> {
    let records = records.iter();
    let records = records.map(|(key, old, new)| {
        let change = ImageChange { old: *old, new: *new };
        (*key, change)
    });
    Changes { view, records: records.collect::<BTreeMap<_, _>>() }
}

fn difference(key: &'static str, mismatch: Mismatch<u8>) -> Difference<&'static str, u8> {
    Difference { key, departure: mismatch }
}

#[test]
fn writes_missing_from_an_incremental_export_are_reported() {
    let earlier = table(&[("a", 1), ("b", 1), ("c", 1)]);
    let later = table(&[("a", 2), ("c", 1), ("d", 1)]);
    let empty_export = changes(View::NewAndOldImages, &[]);
    let expected = [
        difference("a", Mismatch::Differs { expected: 1, found: 2 }),
        difference("b", Mismatch::Missing { expected: 1 }),
        difference("d", Mismatch::Unexpected { found: 1 }),
    ];
    assert_eq!(check_replay(&earlier, &[empty_export], &later), expected);
    let complete_export = changes(View::NewImage, &[("a", None, Some(2)), ("b", None, None), ("d", None, Some(1))]);
    assert_eq!(check_replay(&earlier, &[complete_export], &later), []);
}

#[test]
fn a_wrong_old_image_is_reported() {
    let earlier = table(&[("a", 1)]);
    let later = table(&[("a", 3)]);
    let first = changes(View::NewAndOldImages, &[("a", Some(1), Some(2))]);
    let second = changes(View::NewAndOldImages, &[("a", Some(9), Some(3))]);
    let mismatch = Mismatch::OldImage { change: 1, expected: Some(2), told: Some(9) };
    let reported = check_replay(&earlier, &[first.clone(), second.clone()], &later);
    assert_eq!(reported, [difference("a", mismatch.clone())]);
    let whole = changes(View::NewAndOldImages, &[("a", Some(1), Some(3))]);
    assert_eq!(composed(&first, &second, &whole), [difference("a", mismatch)]);
}

#[test]
fn records_with_equal_images_count_as_no_change() {
    let view = View::NewAndOldImages;
    let updated = changes(view, &[("a", Some(1), Some(2))]);
    let reverted = changes(view, &[("a", Some(2), Some(1))]);
    let nothing = changes(view, &[]);
    let rewritten = changes(view, &[("a", Some(1), Some(1))]);
    assert_eq!(composed(&updated, &reverted, &nothing), []);
    assert_eq!(composed(&updated, &reverted, &rewritten), []);
    assert_eq!(composed(&rewritten, &nothing, &nothing), []);
}

#[test]
fn a_combined_export_that_contradicts_its_parts_is_reported() {
    let view = View::NewAndOldImages;
    let first = changes(view, &[("a", Some(1), Some(2))]);
    let second = changes(view, &[("a", Some(2), None)]);
    let whole = changes(view, &[("a", Some(1), Some(2))]);
    let unexpected = difference("a", Mismatch::Unexpected { found: 2 });
    assert_eq!(composed(&first, &second, &whole), [unexpected]);
    let new_image_only = View::NewImage;
    let second = changes(new_image_only, &[("a", None, Some(3))]);
    let whole = changes(new_image_only, &[("a", None, Some(2))]);
    let differs = difference("a", Mismatch::Differs { expected: 3, found: 2 });
    assert_eq!(composed(&first, &second, &whole), [differs]);
}

#[test]
fn a_missing_combined_record_is_accepted_without_old_images() {
    let new_image_only = View::NewImage;
    let put = changes(new_image_only, &[("a", None, Some(1))]);
    let deleted = changes(new_image_only, &[("a", None, None)]);
    assert_eq!(composed(&put, &deleted, &changes(new_image_only, &[])), []);
}

#[test]
fn an_item_missing_from_a_restore_is_reported() {
    let exported = table(&[("a", 1), ("b", 1)]);
    let missing = difference("b", Mismatch::Missing { expected: 1 });
    assert_eq!(restored(&exported, &table(&[("a", 1)])), [missing]);
}

#[test]
fn inconsistent_import_counts_are_reported() {
    let exported = table(&[("a", 1), ("b", 1)]);
    let good = ImportCounts { exported: 2, processed: 2, imported: 2, errors: 0 };
    assert_eq!(imported(&exported, &exported, good), []);
    let reported = |counts: ImportCounts| -> Vec<&'static str> {
        let mismatches = imported(&exported, &exported, counts).into_iter();
        let names = mismatches.map(|mismatch| match mismatch {
            ImportMismatch::Count { what: count_names, .. } => count_names,
            ImportMismatch::Item(_) => panic!("the items are the same"),
        });
        names.collect()
    };
    let processed = "ProcessedItemCount, and ItemCount of the export";
    let imported_plus_errors = "ProcessedItemCount, and ImportedItemCount with ErrorCount";
    assert_eq!(reported(ImportCounts { processed: 3, ..good }), [processed, imported_plus_errors]);
    assert_eq!(reported(ImportCounts { imported: 1, ..good }), [imported_plus_errors]);
    let failed = ImportCounts { imported: 1, errors: 1, ..good };
    assert_eq!(reported(failed), ["ErrorCount"]);
    let item_count = "ItemCount of the export, and its items";
    assert_eq!(reported(ImportCounts { exported: 3, ..good }), [item_count, processed]);
}
