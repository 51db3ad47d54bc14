//! Compares the speed of one backup, restore or export, with a confidence interval.
//!
//! The report's curves of duration against table size have at most three attempts per point, too few for an interval.
//! So the services also take turns on the smallest table, as they do in [`crate::rounds`], and the result is a row of
//! the report like that of any other operation.

use std::time::Instant;

use crate::artefacts::Kind;
use crate::field::Participant;
use crate::ratio::{PAIRS_MIN, Ratio, median};
use crate::report::{Cell, Point, Row};
use crate::rounds::GRACE_PERIOD;

/// More rounds hardly narrow the interval.
const ROUNDS_MAX: usize = 20;

/// One service's attempts so far.
#[derive(Default)]
struct Attempts {
    took_ms: Vec<f64>,
    /// The speed relative to the first service, in each round. For that service itself, relative to its previous
    /// attempt.
    ratios: Vec<f64>,
    /// Why the service takes no further turn.
    failure: Option<String>,
}

impl Attempts {
    async fn add(&mut self, participant: &mut Participant, kind: Kind, table: &str) -> Option<f64> {
        if self.failure.is_some() {
            return None;
        }
        match kind.once(participant, table).await {
            Ok(took_ms) => {
                self.took_ms.push(took_ms);
                Some(took_ms)
            }
            Err(failure) => {
                self.failure = Some(failure.to_string());
                None
            }
        }
    }

    /// Summarises the attempts. `noise` is the first service's ratio to itself, without which no ratio is reported.
    fn into_cell(mut self, noise: Option<&Ratio>) -> Cell {
        self.took_ms.sort_by(f64::total_cmp);
        let (None, Some(median_ms)) = (&self.failure, median(&self.took_ms)) else {
            return Cell { failure: self.failure, ..Cell::default() };
        };
        let ratio = noise.and(Ratio::of(self.ratios));
        Cell {
            per_s: 1e3 / median_ms,
            latency_ms_p50: median_ms,
            latency_ms_p99: self.took_ms.last().copied().unwrap_or(median_ms),
            ratio,
            finding: ratio.zip(noise).map(|(ratio, noise)| ratio.finding(noise)),
            ..Cell::default()
        }
    }
}

/// Repeats what `point` has measured, on the services that succeeded there. `None` if there is nothing to compare.
pub async fn measure(participants: &mut [Participant], kind: Kind, point: &Point, deadline: Instant) -> Option<Row> {
    let mut all_attempts = Vec::from_iter(
        point.cells.iter().map(|cell| Attempts { failure: cell.failure.clone(), ..Attempts::default() }),
    );
    let (first, others) = participants.split_first_mut()?;
    let (baseline, candidates) = all_attempts.split_first_mut()?;
    if baseline.failure.is_some() || candidates.iter().all(|it| it.failure.is_some()) {
        return None;
    }
    let table = point.size.to_string();
    for round in 0..ROUNDS_MAX {
        let grace = GRACE_PERIOD * u32::from(round < PAIRS_MIN);
        if Instant::now() > deadline + grace {
            break;
        }
        // The first service runs twice: its ratio to itself is the noise.
        let before_ms = baseline.add(first, kind, &table).await;
        let again_ms = baseline.add(first, kind, &table).await;
        let (Some(before_ms), Some(again_ms)) = (before_ms, again_ms) else {
            break;
        };
        baseline.ratios.push(before_ms / again_ms);
        for (participant, attempts) in others.iter_mut().zip(candidates.iter_mut()) {
            if let Some(took_ms) = attempts.add(participant, kind, &table).await {
                let baseline_ms = f64::midpoint(before_ms, again_ms);
                attempts.ratios.push(baseline_ms / took_ms);
            }
        }
    }
    let noise = Ratio::of(std::mem::take(&mut baseline.ratios));
    let cells = all_attempts.into_iter();
    Some(Row {
        work: format!("{} of {} items", kind.name(), point.size),
        connections: 1,
        noise,
        cells: cells.map(|it| it.into_cell(noise.as_ref())).collect(),
    })
}
