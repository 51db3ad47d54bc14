//! Exports that share a prefix are judged by their own files, even if no manifest lists them.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_findings::finding::{Kind, Mismatch};
use lookback_mutants::objects::{Objects, gunzip, gzip};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::Standing;
use serde_json::json;

use crate::export_files::rename_keys;
use crate::hooks::modified_target::ModifiedTarget;
use crate::model::{Behaviour, unmodified};
use crate::mutant::{Layer, mutant};
use crate::{control, gate, runner, trial};

/// Reads its first export before it starts three more.
const FULL: &str = "data-export/each-instant-text";
/// Starts two exports before it reads one.
const INCREMENTAL: &str = "data-incremental/periods-numbers";

fn judge(case: &Case, behaviour: &Behaviour, edit: fn(&mut Objects)) -> CaseResult {
    let target = || {
        let mut target = ModifiedTarget::new(runner::model(behaviour));
        target.edit_objects = Some(Arc::new(edit));
        Arc::new(target) as _
    };
    runner::judge(target, &[case]).remove(0)
}

fn right_items_pass(corpus: &Corpus) {
    for id in [
        FULL,
        INCREMENTAL,
        "export-format/json-and-ion-hold-the-same",
        "export-incr/full-and-incremental-are-the-later-full",
    ] {
        let result = judge(control::case(corpus, id), &unmodified(), only_data_files);
        assert_eq!(result.verdict, Verdict::Pass, "{id}: {:?}", wrongs(&result));
    }
}

fn a_neighbour_hides_no_loss(corpus: &Corpus) {
    let result = judge(control::case(corpus, FULL), &unmodified(), |objects| {
        only_data_files(objects);
        for (_, file) in objects.iter_mut().filter(|it| it.0.ends_with(".ion.gz")) {
            let text = gunzip(&file.bytes);
            file.bytes = gzip(text.split_once('\n').unwrap_or_default().1.as_bytes());
        }
    });
    assert_eq!(wrongs(&result), [("export ${ion}", Mismatch::Missing)]);

    // Release 0.2.0 saw repeated items instead, so its files cannot say that the loss is new. Later ones can.
    let entry = "data | steps/20 export ${ion} (full export) | /Items/repeated";
    for (revision, standing) in [("", Standing::Unsettled), (" r2", Standing::Unexpected)] {
        let file = json!({
            "target": "bare",
            "expectations": { FULL: { "verdict": "fail", "reason": "known" } },
            "differences": { FULL: { entry: 1113 } },
            "ran": { FULL: format!("fail 814a31ea{revision}") },
        });
        let criteria = gate::criteria_of(corpus, serde_json::from_value(file).unwrap());
        assert_eq!(criteria.standing_of(&result), standing);
    }
}

fn a_misplaced_manifest_is_read(corpus: &Corpus) {
    const MOVED: &str = "/other/manifest-";
    let points_elsewhere = mutant("", "").replaces_in_response("/manifest-", MOVED);
    let Layer::Model(behaviour) = points_elsewhere.layer else { panic!("no mutant of the model") };
    let case = control::case(corpus, FULL);
    let right = judge(case, &behaviour, |it| rename_keys(it, "/manifest-", MOVED));
    assert_eq!(right.verdict, Verdict::Pass);
    let names_no_file = judge(case, &behaviour, |objects| {
        rename_keys(objects, "/manifest-", MOVED);
        rename_keys(objects, "/data/", "/data/unlisted-");
    });
    assert_eq!(names_no_file.verdict, Verdict::Fail);
}

fn a_lost_manifest_is_not_excused(corpus: &Corpus) {
    let result = judge(control::case(corpus, FULL), &unmodified(), |objects| {
        let is_manifest = |key: &String| key.ends_with("manifest-files.json");
        let newest = objects.keys().rfind(|it| is_manifest(it)).cloned();
        objects.retain(|key, _| !is_manifest(key) || Some(key) == newest.as_ref());
    });
    assert_eq!(result.verdict, Verdict::Fail);
}

pub fn trials(corpus: &'static Corpus) -> [Trial; 4] {
    [
        ("right-items-pass", right_items_pass as fn(&Corpus)),
        ("hides-no-loss", a_neighbour_hides_no_loss),
        ("hides-no-misplaced-manifest", a_misplaced_manifest_is_read),
        ("excuses-no-lost-manifest", a_lost_manifest_is_not_excused),
    ]
    .map(|(name, check)| trial(format!("shared-prefix-{name}"), move || check(corpus)))
}

/// Leaves the data files, in folders that no ARN names.
fn only_data_files(objects: &mut Objects) {
    objects.retain(|key, _| key.ends_with(".gz"));
    rename_keys(objects, "AWSDynamoDB/", "AWSDynamoDB/other/");
}

fn wrongs(result: &CaseResult) -> Vec<(&str, Mismatch)> {
    let findings = result.failure.iter().flat_map(|it| &it.0);
    let wrongs = findings.filter_map(|it| match it.kind {
        Kind::Generated { mismatch, .. } => Some((it.step.label.as_str(), mismatch)),
        _ => None,
    });
    wrongs.collect()
}
