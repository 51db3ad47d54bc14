//! Shrinks recovery programs: fewer steps, less data, simpler tables and shorter waits.

use super::state::{Prediction, State};
use super::timeline::{BACKUP_TOLERANCE_S, DAY_S, EXPORT_PERIOD_S_MIN, PITR_TOLERANCE_S};
use super::{Format, NewTable, Overrides, Program, Scope, Step};
use crate::dataset::Activity;

impl Program {
    /// Strictly simpler programs, the largest reductions first.
    pub fn simplifications(&self) -> Vec<Self> {
        let mut candidates = vec![self.reduced_to_last_step()];
        let replaced = |position: usize, replacement: &[Step]| {
            let before = self.steps.iter().take(position).chain(replacement);
            Self::new(before.chain(self.steps.iter().skip(position + 1)).cloned())
        };
        let indexed_steps = || self.steps.iter().enumerate();
        // Less data comes first because it makes every later attempt cheaper.
        for (position, step) in indexed_steps() {
            candidates.extend(with_less_data(step).into_iter().map(|it| replaced(position, &[it])));
        }
        let mut shorter: Vec<Self> = indexed_steps().map(|(position, _)| replaced(position, &[])).collect();
        let (mut state, mut without_import) = (State::default(), Vec::new());
        for (position, step) in indexed_steps() {
            state.apply(step);
            let direct =
                direct_creation_steps(&state, step).map(|steps| replaced(position, &steps).reduced_to_last_step());
            if matches!(step, Step::ImportFiles { .. }) {
                without_import.extend(direct.clone());
            }
            shorter.extend(direct);
        }
        shorter.retain(|it| it.steps.len() < self.steps.len());
        shorter.sort_by_key(|it| it.steps.len());
        candidates.extend(shorter);
        candidates.extend(indexed_steps().map(|(position, step)| replaced(position, step.parts())));
        for (position, step) in indexed_steps() {
            candidates.extend(simpler_steps(step).into_iter().map(|it| replaced(position, &[it])));
        }
        // An import needs S3 and hides its items in files, so even a longer program is simpler without it.
        candidates.extend(without_import);
        let mut distinct = Vec::new();
        for candidate in candidates {
            if candidate != *self && !distinct.contains(&candidate) {
                distinct.push(candidate);
            }
        }
        distinct
    }

    /// Whether both programs end with the same kind of step and expect the same outcome of it.
    fn ends_like(&self, other: &Self) -> bool {
        let kind = |program: &Self| {
            let last = program.steps.last()?.parts().last();
            last.map(std::mem::discriminant)
        };
        kind(self) == kind(other) && self.last_prediction() == other.last_prediction()
    }

    fn last_prediction(&self) -> Option<Prediction> {
        let mut state = State::default();
        self.steps.iter().fold(None, |_, step| state.apply(step))
    }

    /// The last step, the steps that it depends on, and the writes and waits between them.
    fn reduced_to_last_step(&self) -> Self {
        let mut needed = self.clone();
        for position in (0..self.steps.len().saturating_sub(1)).rev() {
            let mut steps = needed.steps.clone();
            let removed = steps.remove(position);
            let is_kept = match removed {
                Step::Wait { .. } => position > 0,
                Step::Write { .. } | Step::WriteExpiring { .. } => true,
                _ => false,
            };
            let candidate = Self::new(steps);
            if !is_kept && candidate.steps.last() == self.steps.last() && candidate.ends_like(self) {
                needed = candidate;
            }
        }
        let leading_waits = needed.steps.iter().take_while(|step| matches!(step, Step::Wait { .. })).count();
        needed.steps.drain(..leading_waits);
        needed.steps.dedup_by(|next, previous| match (previous, next) {
            (Step::Wait { duration_s }, Step::Wait { duration_s: next_s }) => {
                *duration_s += *next_s;
                true
            }
            _ => false,
        });
        Self::new(needed.steps)
    }
}

/// Steps that create a table and write to it, as a replacement for a `step` that restores or imports the table.
fn direct_creation_steps(state: &State, step: &Step) -> Option<[Step; 3]> {
    let (Step::RestoreBackup { target, .. }
    | Step::RestoreToTime { target, .. }
    | Step::ImportExport { target, .. }
    | Step::ImportFiles { target, .. }) = step
    else {
        return None;
    };
    let (table, data) = (target.id, state.tables.get(&target.id)?.definition.data.clone());
    Some([
        Step::CreateTable { target: NewTable { id: table, name: table }, data, has_indexes: true },
        Step::Write { table },
        Step::Wait { duration_s: BACKUP_TOLERANCE_S },
    ])
}

fn with_less_data(step: &Step) -> Vec<Step> {
    let (Step::CreateTable { data, .. } | Step::ImportFiles { data, .. }) = step else {
        return Vec::new();
    };
    let steps = data.simplifications().into_iter().map(|simpler| {
        let mut step = step.clone();
        if let Step::CreateTable { data, .. } | Step::ImportFiles { data, .. } = &mut step {
            *data = simpler;
        }
        step
    });
    steps.collect()
}

/// The step with one detail at its default, or a shorter wait.
fn simpler_steps(step: &Step) -> Vec<Step> {
    if let Step::Wait { duration_s } = *step {
        let durations = [PITR_TOLERANCE_S, BACKUP_TOLERANCE_S, EXPORT_PERIOD_S_MIN, DAY_S, 7 * DAY_S].into_iter();
        return durations.filter(|it| *it < duration_s).map(|duration_s| Step::Wait { duration_s }).collect();
    }
    let mut steps = [step.clone(), step.clone(), step.clone()];
    let [simpler_settings, simpler_request, without_name_reuse] = &mut steps;
    match simpler_settings {
        Step::CreateTable { has_indexes, .. } => *has_indexes = false,
        Step::SetRecovery { period_days: Some(days), .. } => *days = 35,
        Step::RestoreBackup { overrides, .. } | Step::RestoreToTime { overrides, .. } => *overrides = Overrides::None,
        Step::Export { format, .. } => *format = Format::Json,
        Step::ImportFiles { compression, .. } => *compression = None,
        Step::WriteAs { activity, .. } if activity.is_plain() => *activity = Activity::Plain,
        _ => {}
    }
    match simpler_request {
        Step::DeleteTable { system_backup, .. } => *system_backup = None,
        // Export the present state instead of that at a saved time.
        Step::Export { scope: Scope::Full { mark }, .. } => *mark = None,
        Step::ImportFiles { objects, .. } => *objects = 1,
        _ => {}
    }
    if let Step::CreateTable { target, .. }
    | Step::RestoreBackup { target, .. }
    | Step::RestoreToTime { target, .. }
    | Step::ImportExport { target, .. }
    | Step::ImportFiles { target, .. } = without_name_reuse
    {
        target.name = target.id;
    }
    steps.into_iter().filter(|it| it != step).collect()
}
