//! The other half of the matrix: a correct service with unusual habits never fails a search with faults.

use crate::all::started::outages::durable;
use crate::all::started::run;

#[derive(Clone, Copy, Debug)]
enum Habit {
    SlowToLoadAndToStop,
    SlowToConnectInAnotherAccount,
    FailsExportsAtRestart,
    #[cfg(target_os = "linux")]
    TimesTokensMonotonically,
}

const HABITS: &[Habit] = &[
    Habit::SlowToLoadAndToStop,
    Habit::SlowToConnectInAnotherAccount,
    Habit::FailsExportsAtRestart,
    #[cfg(target_os = "linux")]
    Habit::TimesTokensMonotonically,
];

async fn assert_not_accused(habit: Habit, seed: u64) {
    let folder = tempfile::tempdir().unwrap();
    let (traits, options) = match habit {
        Habit::SlowToLoadAndToStop => {
            ("loads slow-stop", "--persistent --clean-stops --steps 60 --lacks pitr,imports,ttl")
        }
        Habit::SlowToConnectInAnotherAccount => ("slow-connections other-account", "--faults --steps 120 --lacks ttl"),
        Habit::FailsExportsAtRestart => ("", "--persistent --steps 120 --lacks backups,imports,ttl"),
        #[cfg(target_os = "linux")]
        Habit::TimesTokensMonotonically => {
            ("monotonic-tokens", "--faults --steps 300 --lacks backups,pitr,imports,ttl")
        }
    };
    let (command, _disk) = durable(traits).await;
    let command = match habit {
        Habit::FailsExportsAtRestart => format!("EXPORTS={} {command}", folder.path().display()),
        // Lookback has to move its wall clock from outside.
        #[cfg(target_os = "linux")]
        Habit::TimesTokensMonotonically => crate::all::started::service::command(traits),
        _ => command,
    };
    let saved = folder.path().join("saved");
    let options = format!("{options} --seed {seed} --jobs 1 --small-data --shrink 0 --regressions {}", saved.display());
    let ran = run("explore", &command, &options);
    let has_run = ran.out.contains("  faults: ");
    println!("{habit:?}, seed {seed}: status {:?}", ran.status);
    assert!(ran.status == Some(0) && has_run, "{}{}", ran.out, ran.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_habit_is_called_a_defect() {
    for habit in HABITS {
        assert_not_accused(*habit, 2).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "100 searches take half an hour; .ci/run full runs it"]
async fn no_habit_is_called_a_defect_with_any_of_100_seeds() {
    for (seed, habit) in crate::all::many_seeds().zip(HABITS.iter().cycle()) {
        assert_not_accused(*habit, seed).await;
    }
}
