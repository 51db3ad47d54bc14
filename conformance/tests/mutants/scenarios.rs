//! The fixed scenarios catch slips that other cases find too.

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;

use crate::prelude::*;
use crate::{control, trial};

/// Slips that other cases find too, but that must not get past the scenarios, since smoke may have nothing else.
pub fn trials(corpus: &'static Corpus) -> [Trial; 3] {
    let fails = |_: &mut Model, _| Reply::error("ValidationException", "not understood");
    let of_nothing = mutant("export-of-nothing-fails", "")
        .when(|model, call| call.is(EXPORT) && model.items(call.text("TableArn")).is_empty())
        .handles(fails);
    let beside_namesake = mutant("restore-takes-the-keys-of-a-namesake", "")
        .when(|model, call| {
            let source = call.backup_arn().split('/').nth(1).unwrap_or_default();
            call.is("RestoreTableFromBackup") && model.describe_table(source).list("/KeySchema").len() == 1
        })
        .handles(fails);
    let one_for_a_partition = mutant("restore-keeps-one-item-of-a-partition", "").on("Scan").handles(|model, call| {
        let mut reply = model.forward(&call);
        if let Some(Value::Array(items)) = reply.body.get_mut("Items")
            && !model.restore_request(call.table_name()).is_null()
        {
            items.dedup_by_key(|it| it["pk"].clone());
        }
        reply
    });
    let slips = [
        (of_nothing, "data-export/story-long"),
        (beside_namesake, "data-backup/story-long"),
        (one_for_a_partition, "data-system-backup/story-long"),
    ];
    slips.map(|(mutant, id)| {
        trial(format!("scenario-catches-{}", mutant.name), move || {
            let result = control::judge(&mutant, &[control::case(corpus, id)]).remove(0);
            assert_eq!(control::blamed_paths(&result).len(), 1, "{result:#?}");
        })
    })
}
