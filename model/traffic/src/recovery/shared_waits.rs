//! Runs the crossings of a program side by side, so that they share their waits.

use super::situation::{Path, Situation};
use super::timeline::BACKUP_TOLERANCE_S;
use super::{Program, Step};

fn is_wait(step: &Step) -> bool {
    matches!(step, Step::Wait { .. } | Step::WaitForLag)
}

impl Program {
    /// The same program, which consists of crossings of one path, with the first wait of each as one wait, then the
    /// second, and so on.
    ///
    /// A restore to a time and a SYSTEM backup need no minute around each capture, so these paths wait a minute at
    /// most, and fit on a real clock. Situations that are about the passing of time stay as they are.
    pub(super) fn with_shared_waits(&self) -> Self {
        use Situation::{EndOfRetention, ItemsExpired, LongestPeriod, ShortestPeriod};
        let pairs = Vec::from_iter(self.steps.iter().filter_map(|step| match step {
            Step::Crossed { pair, .. } => Some(*pair),
            _ => None,
        }));
        let timed = [EndOfRetention, ItemsExpired, LongestPeriod, ShortestPeriod];
        let is_timed = pairs.iter().any(|it| timed.contains(&it.situation));
        let Some(path) = pairs.first().filter(|_| !is_timed).map(|it| it.path) else {
            return self.clone();
        };
        let (wait_s_max, mut left_s) = match path {
            Path::PointInTime | Path::SystemBackup => (path.tolerance_s(), BACKUP_TOLERANCE_S),
            _ => (u64::MAX, u64::MAX),
        };
        let crossings = self.steps.split_inclusive(|it| matches!(it, Step::Crossed { .. }));
        let mut crossings = Vec::from_iter(crossings.map(|it| it.split_inclusive(is_wait)));
        let mut steps = Vec::new();
        loop {
            let round = crossings.iter_mut().filter_map(Iterator::next).flatten();
            let (waits, others): (Vec<_>, Vec<_>) = round.cloned().partition(is_wait);
            steps.extend(others);
            if waits.is_empty() {
                return Self::new(steps);
            }
            let durations_s = waits.iter().filter_map(|step| match step {
                Step::Wait { duration_s } => Some(wait_s_max.min(*duration_s)),
                _ => None,
            });
            if let Some(duration_s) = durations_s.max().filter(|it| *it <= left_s) {
                left_s -= duration_s;
                steps.push(Step::Wait { duration_s });
            }
            steps.extend(waits.into_iter().find(|it| *it == Step::WaitForLag));
        }
    }
}
