//! "Kept" is earned: a defect on any side of a promise turns its row of `--profile promises` to "broken", and nothing else does.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::disallowed_methods
)]
#![allow(
    dead_code,
    unused_imports,
    reason = "the slow tier uses the rest of its modules"
)]

#[path = "../mutants/content.rs"]
mod content;
mod defects;
#[path = "../hooks/mod.rs"]
mod hooks;
#[path = "../mutants/json.rs"]
mod json;
#[path = "../mutants/model.rs"]
mod model;
#[path = "../mutants/mutant.rs"]
mod mutant;
#[path = "../mutants/prelude.rs"]
mod prelude;

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use lookback_allocator as _;
use lookback_conformance::case::Need;
use lookback_conformance::corpus::{Corpus, Source};
use lookback_conformance::expectations::Policy;
use lookback_conformance::expectations::standing::Rules;
use lookback_conformance::run::{CaseResult, Options, judge_many};
use lookback_conformance::target::Target;
use lookback_conformance::target::model::Model as ModelTarget;
use lookback_conformance::tier::Tier;
use lookback_runner::check::Promise;
use lookback_runner::report::promises::{Answer, Row};
use lookback_runner::report::{Judged, Outcome, RunInfo, TargetReport, terminal};

use hooks::modified_target::ModifiedTarget;
use mutant::Layer;
use prelude::*;

/// Cases of the paths that no promise is about.
const INCREMENTAL_CASE: &str = "export-incr/update";
const IMPORT_CASE: &str = "import/last-line-without-a-line-feed";

static CORPUS: LazyLock<Corpus> = LazyLock::new(|| {
    let is_used =
        |id: &str| Promise::is_sampled(id) || [INCREMENTAL_CASE, IMPORT_CASE].contains(&id);
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../corpus");
    Corpus::load_selected(&Source::Folder(folder.into()), &is_used).unwrap()
});

#[derive(Clone, Copy, PartialEq)]
enum Clock {
    Movable,
    /// Waits are simulated, but count towards the profile's time limit.
    Real,
}

fn options() -> Options {
    Options {
        prefix: "mutant".to_owned(),
        wait_s_max: 180.0,
        ..Options::new()
    }
}

fn run(mutant: &Mutant, ids: &[&str], clock: Clock) -> Vec<CaseResult> {
    run_with(mutant, ids, clock, None, &options())
}

fn run_with(
    mutant: &Mutant,
    ids: &[&str],
    clock: Clock,
    url: Option<&str>,
    options: &Options,
) -> Vec<CaseResult> {
    let target = || {
        let behaviour = match &mutant.layer {
            Layer::Model(behaviour) => behaviour.clone(),
            _ => model::unmodified(),
        };
        let model = ModelTarget::with(Box::new(model::mutated_backend(&behaviour)));
        let mut target = ModifiedTarget::new(Arc::new(model));
        match &mutant.layer {
            Layer::ExportFiles(edit) => target.edit_objects = Some(Arc::clone(edit)),
            Layer::ImportSources(edit) => target.edit_upload = *edit,
            Layer::Model(_) | Layer::Http(_) => {}
        }
        if clock == Clock::Real {
            target.description.movable_clock = false;
            target.description.lacks = [Need::MovableClock].into();
        }
        target.description.url = url.map(str::to_owned);
        Arc::new(target) as Arc<dyn Target>
    };
    let cases = Vec::from_iter(CORPUS.cases.iter().filter(|it| ids.contains(&&*it.id)));
    assert_eq!(cases.len(), ids.len(), "{ids:?}");
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    let results = judge_many(target, &cases, 1, options, |_| {});
    runtime.block_on(results).unwrap()
}

fn report(runs: &[CaseResult]) -> Judged {
    let info = RunInfo {
        target: TargetReport {
            name: "mutant".to_owned(),
            url: None,
            versions: Vec::new(),
            movable_clock: true,
        },
        profile: "promises".to_owned(),
        took_s: 0.0,
        repeat: "lookback check".to_owned(),
    };
    let policy = Policy::new(&CORPUS, &Rules::default(), Tier::Wording);
    Judged::of_results(&CORPUS, runs, &policy, info)
}

fn rows(runs: &[CaseResult]) -> Vec<Row> {
    report(runs).with_promises(&CORPUS).promises
}

fn sample(promises: &'static [Promise]) -> Vec<&'static str> {
    let cases = promises.iter().flat_map(|it| &it.sample);
    cases.map(|it| &*it.case).collect()
}

/// Each defect breaks the promise, and each case of its sample is the only one to show some defect. Returns how they break it.
fn breaches(id: &str, defects: Vec<Mutant>) -> String {
    let index = Promise::all().iter().position(|it| it.id == id).unwrap();
    let ids = sample(&Promise::all()[index..=index]);
    let (mut needed, mut text) = (BTreeSet::new(), String::new());
    for defect in &defects {
        for clock in [Clock::Movable, Clock::Real] {
            let runs = run(defect, &ids, clock);
            let is_breach =
                |it: &&CaseResult| rows(std::slice::from_ref(it))[index].answer == Answer::Broken;
            if let [only] = Vec::from_iter(runs.iter().filter(is_breach))[..] {
                needed.insert(only.id.clone());
            }
            let row = rows(&runs).remove(index);
            if clock == Clock::Movable {
                assert_eq!(row.answer, Answer::Broken, "{}: {row:?}", defect.name);
                text += &format!("{}: {}\n", defect.name, row.reason.unwrap());
            } else if row.answer == Answer::Kept {
                assert_ne!(row.left_out, [""; 0], "{} passes a real clock", defect.name);
            }
        }
    }
    let needless = Vec::from_iter(ids.iter().filter(|it| !needed.contains(**it)));
    assert!(needless.is_empty(), "no defect needs {needless:?}");
    text
}

#[test]
fn a_backup_that_is_early_or_late_breaks_the_minute() {
    insta::assert_snapshot!(breaches("one-minute-window", defects::of_the_minute()));
}

#[test]
fn a_backup_that_needs_its_table_breaks_survival() {
    insta::assert_snapshot!(breaches("survival", defects::of_survival()));
}

#[test]
fn a_system_backup_that_goes_early_or_stays_breaks_the_35_days() {
    insta::assert_snapshot!(breaches(
        "system-backup-expiry",
        defects::of_system_backups()
    ));
}

#[test]
fn a_lower_limit_of_any_operation_breaks_the_rates() {
    insta::assert_snapshot!(breaches("rate-limits", defects::of_rates()));
}

#[test]
fn throttles_of_a_service_that_others_may_use_neither_break_nor_keep_the_rates() {
    let (options, ids) = (options(), sample(&Promise::all()[3..=3]));
    // The model runs in this process, and its address is only a description.
    let url = Some("https://shared.invalid");
    let runs = run_with(&defects::of_rates()[0], &ids, Clock::Real, url, &options);
    assert!(options.shared.has_excused_throttle());
    let mut rows = rows(&runs);
    lookback_runner::report::promises::doubt_rates(&mut rows);
    assert_eq!(rows[3].answer, Answer::NotJudged);
}

#[test]
fn a_restore_of_another_time_breaks_recovery() {
    insta::assert_snapshot!(breaches("point-in-time-recovery", defects::of_recovery()));
}

#[test]
fn an_export_of_another_time_breaks_the_instant() {
    insta::assert_snapshot!(breaches("exports", defects::of_exports()));
}

#[test]
fn the_paths_without_a_promise_catch_a_lost_item() {
    for (defect, id) in defects::of_other_paths()
        .iter()
        .zip([INCREMENTAL_CASE, IMPORT_CASE])
    {
        let failure = run(defect, &[id], Clock::Movable).remove(0).failure;
        assert!(failure.is_some_and(|it| it.has_wrong_items()), "{id}");
    }
}

#[test]
fn a_mutant_of_each_path_gets_a_short_story() {
    let of_promises = [
        (0, defects::of_the_minute()),
        (2, defects::of_system_backups()),
        (4, defects::of_recovery()),
        (5, defects::of_exports()),
    ];
    let of_promises =
        of_promises.map(|(index, mut all)| (all.remove(0), sample(&Promise::all()[index..=index])));
    let others = defects::of_other_paths()
        .into_iter()
        .zip([vec![INCREMENTAL_CASE], vec![IMPORT_CASE]]);
    let stories = of_promises.into_iter().chain(others).map(|(defect, ids)| {
        let mut runs = run(&defect, &ids, Clock::Movable);
        runs.retain(|it| it.failure.is_some());
        let (report, layout) = (report(&runs[..1]), Default::default());
        let text = terminal::of_run(
            &report,
            layout,
            &Outcome::of(&report),
            false,
            false,
            &CORPUS,
        );
        let story = text
            .split("\n\n")
            .find(|it| it.starts_with("FAIL"))
            .unwrap();
        assert!(story.lines().count() <= 15, "{story}");
        format!("{}:\n{story}\n\n", defect.name)
    });
    insta::assert_snapshot!(String::from_iter(stories));
}

#[test]
fn a_defect_of_something_else_breaks_no_promise() {
    let mut text = String::new();
    for defect in defects::of_no_promise() {
        text += &format!("{}\n", defect.name);
        for row in rows(&run(&defect, &sample(Promise::all()), Clock::Movable)) {
            assert_ne!(row.answer, Answer::Broken, "{}: {row:?}", defect.name);
            if row.answer != Answer::Kept {
                let why = row.reason.unwrap_or_default();
                text += format!("  {}: {} {why}", row.id, row.answer.word()).trim_end();
                text += "\n";
            }
        }
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_real_clock_keeps_no_promise_about_35_days() {
    let correct = mutant("correct", "").handles(|model, call| model.forward(&call));
    let rows = rows(&run(&correct, &sample(Promise::all()), Clock::Real));
    let lines = rows.iter().map(|it| {
        let why = it
            .reason
            .iter()
            .map(String::as_str)
            .chain(it.left_out.clone());
        format!(
            "{}: {} {:?}\n",
            it.id,
            it.answer.word(),
            Vec::from_iter(why)
        )
    });
    insta::assert_snapshot!(String::from_iter(lines));
}
