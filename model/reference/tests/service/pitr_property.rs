//! Property tests: a restore equals a copy of the table taken at the restored instant, whatever else happens. A program
//! is a random sequence of operations and waits. `model/fuzz/tests/campaigns` runs more of them.

use lookback_reference::{Choices, Settings};
use proptest::prelude::*;

use crate::fixture::{DAY_US, START_US};
use crate::program::{Action, ProgramRunner, Step, When, program};

pub fn run(choices: Choices, program: &[Step]) -> ProgramRunner {
    let settings = Settings { choices, ..Settings::default() };
    ProgramRunner::new(settings, START_US).run(program)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(if cfg!(feature = "slow") { 96 } else { 8 }))]

    /// BACKUP-CREATE-017, SURVIVAL-001, -002, -005, PITR-CFG-014..019, PITR-RESTORE-004, -011, -022, SYSTEM-BACKUP-001,
    /// -004, -006, -007, ITEM-018.
    #[test]
    fn every_restore_equals_the_copy_taken_at_its_instant(program in program()) {
        run(Choices::exact(), &program);
    }

    #[test]
    fn restores_match_the_oracle_in_typical_mode(program in program()) {
        run(Choices::typical(), &program);
    }

    /// In adversarial mode each item of a backup is a version from within a minute of the request (CONSISTENCY-001,
    /// -005).
    #[test]
    fn restores_match_the_oracle_in_adversarial_mode(
        program in program(),
        seed in any::<u64>(),
    ) {
        run(Choices::adversarial(seed), &program);
    }
}

/// The smallest program that distinguishes a point-in-time restore from a copy of the current table.
#[test]
fn a_restore_to_just_before_a_write_excludes_the_write() {
    let put = |gap_us, value| Step::new(gap_us, Action::Put { table: 0, key: 0, value, expires_s: None });
    let restore = Step::new(DAY_US, Action::Restore { table: 0, when: When::NearCommit { commit: 0, after_ms: -1 } });
    let tally = run(Choices::exact(), &[put(0, 1), put(DAY_US, 2), restore]).tally;
    assert!(tally.restores_differing_from_current_table > 0, "{tally:?}");
}

/// Regression test: operations on a table that is still DELETING.
#[test]
fn operations_on_a_deleting_table_match_the_oracle() {
    let steps = |actions: &[Action]| -> Vec<Step> {
        let step = |action: &Action| Step::new(0, action.clone());
        actions.iter().map(step).collect()
    };
    let (drop, backup) = (Action::Drop { table: 0 }, Action::Backup { table: 0 });
    let replace_from_backup = Action::ReplaceTableFromBackup { backup: 0 };
    for program in [
        steps(&[drop.clone(), drop.clone()]),
        steps(&[drop.clone(), backup.clone(), replace_from_backup.clone()]),
        steps(&[backup, drop, replace_from_backup]),
    ] {
        run(Choices::exact(), &program);
        run(Choices::adversarial(0), &program);
    }
}
