//! Injected defects that the checker must find in a soak run's recorded operation history. Each workload is tuned to
//! its defect, so that one short run triggers it many times.

use lookback_checker::verdict::Rule;
use lookback_traffic::AdminOperationKind::{Backup, RecoveryOn, RestoreToSecond};
use lookback_traffic::{Family, Mix, Popularity, TableShape};

use crate::soak::defective::Defect;
use crate::soak::{findings, in_process, plan, record, verdict, with_defect};

#[tokio::test(start_paused = true)]
async fn injected_defects_are_found() {
    for (defect, operation, seconds, rule) in [
        // During the first minute, a backup may legally show the empty table.
        (Defect::ItemLost, Backup, 130.0, Rule::ItemOrder),
        (Defect::ValueInvented, Backup, 15.0, Rule::ItemOrder),
        (Defect::RestoreTooEarly, RestoreToSecond, 40.0, Rule::ItemOrder),
        (Defect::WriteLost, Backup, 30.0, Rule::ItemOrder),
        // The reported creation time must lie between the request and its response.
        (Defect::WrongBackupTime, Backup, 15.0, Rule::AnchorInCall),
    ] {
        let target = in_process(Box::new(with_defect(defect)));
        let mut plan = plan(6);
        (plan.clients, plan.seconds) = (2, seconds);
        let profile = &mut plan.profile;
        profile.tables = vec![TableShape::hash_only(6)];
        profile.popularity = Popularity::Uniform;
        // Without deletions, a missing item has no legal explanation.
        profile.mix = Mix([(Family::Put, 3), (Family::Set, 1), (Family::GetStrong, 3)].into());
        profile.pace.burst_per_mille = 0;
        profile.deeds = vec![(RecoveryOn, 1), (operation, 20)];
        if defect == Defect::ItemLost {
            profile.deed_pause_us = (120_000_000, 125_000_000);
        }
        if matches!(defect, Defect::ItemLost | Defect::RestoreTooEarly) {
            // Few writes keep the longer runs cheap.
            profile.pace.pause_us = (500_000, 2_000_000);
        }
        let verdict = verdict(&record(&plan, target).await);
        let mut rules = verdict.violations.iter().map(|violation| violation.rule);
        assert!(rules.any(|it| it == rule), "{defect:?}: {}", findings(&verdict));
    }
}
