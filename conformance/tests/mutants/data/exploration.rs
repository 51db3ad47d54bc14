//! Tests that random sequences of backup and restore calls detect the injected data defects without the hand-written
//! cases.
//!
//! A sample runs by default. `-- --include-ignored --nocapture explored-` runs all, and prints how long each one took.

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::Explorer;
use lookback_explore::settings::Settings;
use lookback_findings::finding::Tier;
use lookback_runner::run::{Shared, UnsupportedCapabilities};

use super::target::{Defect, damaged_model};

/// The defect that is tested by default.
const DEFAULT_DEFECT: &str = "text-is-trimmed";

/// A test that random testing finds `defect` in the kind of restore, export or import that `mechanism` names.
/// `source_origin` limits the defect to source tables that were created in that way.
pub fn trial(name: &str, mechanism: &'static str, source_origin: Option<&'static str>, defect: Defect) -> Trial {
    let runs_by_default = name == DEFAULT_DEFECT && ["backup", "incremental-ion"].contains(&mechanism);
    // The sample does not spend its time on the paths of other mutants.
    let is_narrowed = runs_by_default && mechanism != "backup";
    let name = format!("explored-{name}-on-{mechanism}");
    let test = crate::trial(name.clone(), move || {
        let mut settings = Settings::default();
        settings.seed = std::env::var("PROPTEST_RNG_SEED").map_or(7, |seed| seed.parse().unwrap());
        settings.steps = 20_000;
        settings.has_small_data = runs_by_default;
        if is_narrowed {
            let lacks = ["backups", "system-backups", "imports"].map(str::to_owned);
            settings.shared =
                Arc::new(Shared::with_unsupported(UnsupportedCapabilities::declare(&lacks, &[]).unwrap()));
        }
        let explorer =
            Explorer::new(Arc::new(move || Arc::new(damaged_model(mechanism, source_origin, defect))), settings);

        let mut summary = RecoverySummary::default();
        crate::runner::runtime().block_on(explorer.explore(&mut summary));
        let finding = summary.findings.first().filter(|finding| finding.tier == Tier::Data);
        let finding = finding.unwrap_or_else(|| panic!("not caught: {summary}"));
        println!("{name}: caught in {:.1} s: {}", summary.took_s, finding.cause);
    });
    test.with_ignored_flag(!runs_by_default)
}
