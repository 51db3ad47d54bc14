//! Exports that share a prefix are judged by their own files, even if no manifest lists them.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_conformance::corpus::Corpus;
use lookback_conformance::expectations::Standing;
use lookback_conformance::run::{CaseResult, Verdict};
use lookback_runner::finding::{Kind, Mismatch};
use serde_json::json;

use crate::hooks::modified_target::{ModifiedTarget, Objects, gunzip, gzip};
use crate::model::unmodified;
use crate::{control, gate, runner, trial};

/// Reads its first export before it starts three more.
const FULL: &str = "data-export/each-instant-text";
/// Starts two exports before it reads one.
const INCREMENTAL: &str = "data-incremental/periods-numbers";

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let judge = move |id: &str, edit: fn(&mut Objects)| {
        let case = control::case(corpus, id);
        let target = || {
            let mut target = ModifiedTarget::new(runner::model(&unmodified()));
            target.edit_objects = Some(Arc::new(edit));
            Arc::new(target) as _
        };
        runner::judge(target, &[case]).remove(0)
    };
    vec![
        trial("shared-prefix-right-items-pass", move || {
            for id in [
                FULL,
                INCREMENTAL,
                "export-format/json-and-ion-hold-the-same",
                "export-incr/full-and-incremental-are-the-later-full",
            ] {
                let result = judge(id, only_data_files);
                assert_eq!(result.verdict, Verdict::Pass, "{id}: {:?}", wrongs(&result));
            }
        }),
        trial("shared-prefix-hides-no-loss", move || {
            let result = judge(FULL, |objects| {
                only_data_files(objects);
                for (_, file) in objects.iter_mut().filter(|it| it.0.ends_with(".ion.gz")) {
                    let text = gunzip(&file.bytes);
                    file.bytes = gzip(text.split_once('\n').unwrap_or_default().1.as_bytes());
                }
            });
            assert_eq!(wrongs(&result), [("export ${ion}", Mismatch::Missing)]);

            // Release 0.2.0 saw repeated items instead, so its files cannot say that the loss is new. Later ones can.
            let standing = |revision: &str| {
                let file = json!({
                    "target": "bare",
                    "expectations": { FULL: { "verdict": "fail", "reason": "known" } },
                    "differences": { FULL: { "data | steps/20 export ${ion} (full export) | /Items/repeated": 1113 } },
                    "ran": { FULL: format!("fail 814a31ea{revision}") },
                });
                gate::policy(corpus, serde_json::from_value(file).unwrap()).standing_of(&result)
            };
            assert_eq!(
                ["", " r2"].map(standing),
                [Standing::Expected, Standing::Unexpected]
            );
        }),
        trial("shared-prefix-excuses-no-lost-manifest", move || {
            let result = judge(FULL, |objects| {
                let is_manifest = |key: &String| key.ends_with("manifest-files.json");
                let newest = objects.keys().rfind(|it| is_manifest(it)).cloned();
                objects.retain(|key, _| !is_manifest(key) || Some(key) == newest.as_ref());
            });
            assert_eq!(result.verdict, Verdict::Fail);
        }),
    ]
}

/// Leaves the data files, in folders that no ARN names.
fn only_data_files(objects: &mut Objects) {
    let files = std::mem::take(objects).into_iter();
    *objects = files
        .filter(|(key, _)| key.ends_with(".gz"))
        .map(|(key, file)| (key.replace("AWSDynamoDB/", "AWSDynamoDB/other/"), file))
        .collect();
}

fn wrongs(result: &CaseResult) -> Vec<(&str, Mismatch)> {
    let findings = result.failure.iter().flat_map(|it| &it.0);
    let wrongs = findings.filter_map(|it| match it.kind {
        Kind::Generated { mismatch, .. } => Some((it.step.label.as_str(), mismatch)),
        _ => None,
    });
    wrongs.collect()
}
