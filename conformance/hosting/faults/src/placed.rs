//! Faults for one particular call, such as the third PutItem: generating them from a seed, and describing them.

use std::fmt;

use oorandom::Rand64;

use crate::{Fault, is_scheduled_job};

/// Per-call fault probabilities. Each seed selects one.
const RATES: [f64; 4] = [0.03, 0.1, 0.2, 0.4];
/// After this many calls of an operation its fault rate falls, so that a bulk load does not spend its time in retries.
const FULL_RATE_CALLS: f64 = 4.0;

/// A fault in one particular call.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlacedFault {
    /// The operation's name, like `PutItem`.
    pub operation: String,
    /// The position among the calls of this operation, starting at 1.
    pub nth: u64,
    /// The fault to inject.
    pub fault: Fault,
    /// The test whose calls are counted, if it has a server of its own.
    pub test: Option<String>,
}

impl PlacedFault {
    /// A fault in the `nth` call of an operation.
    pub fn new(operation: &str, nth: u64, fault: Fault) -> Self {
        Self { operation: operation.to_owned(), nth, fault, test: None }
    }

    /// Picks the fault, if any, that `seed` assigns to a call. The result does not depend on the
    /// calls of other operations.
    ///
    /// Delays are never chosen: they cost real time, and one that exceeds a timeout acts like a lost response.
    pub fn draw(seed: u64, operation: &str, nth: u64) -> Option<Self> {
        let seeded_rng = |key: u64, number: u64| Rand64::new((u128::from(key) << 64) | u128::from(number));
        let rate = RATES.get(seeded_rng(seed, 0).rand_range(0..RATES.len() as u64) as usize)?;
        let key = operation.bytes().fold(seed, |key, byte| seeded_rng(key, byte.into()).rand_u64());
        let mut rng = seeded_rng(key, nth);
        let decay = (FULL_RATE_CALLS / nth as f64).min(1.0);
        if is_scheduled_job(operation) {
            return (rng.rand_float() < rate * decay).then(|| Self::new(operation, nth, Fault::FailJob));
        }
        // Only the first transfer or job of a kind fails, so that one more try is enough.
        let is_failure = |it: &Fault| matches!(it, Fault::AccessDenied | Fault::FailJob);
        let partial = Fault::partial(operation).filter(|it| !is_failure(it) || nth == 1);
        let fault = if let Some(partial) = partial.filter(|_| rng.rand_float() < rate * decay) {
            partial
        } else if rng.rand_float() < rate * decay {
            match rng.rand_range(0..6) {
                0 => Fault::LoseRequest,
                1 => Fault::Throttle,
                2 => Fault::ServerError,
                // Losing this response would make the client repeat the request. The reference server rejects the
                // repeat, but real S3 is not known to do so, so the failure could be spurious.
                _ if operation == "CompleteMultipartUpload" => Fault::LoseRequest,
                // A lost response is the most frequent fault, because an SDK's retry does not hide it.
                _ => Fault::LoseAnswer,
            }
        } else if Fault::StaleRead.affects(operation) && rng.rand_float() < rate * decay {
            Fault::StaleRead
        } else {
            return None;
        };
        Some(Self::new(operation, nth, fault))
    }
}

impl fmt::Display for PlacedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = match (self.nth % 100, self.nth % 10) {
            (11..=13, _) => "th",
            (_, 1) => "st",
            (_, 2) => "nd",
            (_, 3) => "rd",
            _ => "th",
        };
        let call = format!("the {}{suffix} {}", self.nth, self.operation);
        match self.fault {
            Fault::LoseRequest => write!(f, "{call} was lost before it arrived"),
            Fault::LoseAnswer => write!(f, "the answer to {call} was lost"),
            Fault::Throttle => write!(f, "{call} was throttled"),
            Fault::ServerError => write!(f, "{call} failed with HTTP 500"),
            Fault::Slow(delay) => {
                write!(f, "the answer to {call} was {} ms late", delay.as_millis())
            }
            Fault::Unprocessed if self.operation == "BatchGetItem" => {
                write!(f, "{call} returned UnprocessedKeys")
            }
            Fault::Unprocessed => write!(f, "{call} returned UnprocessedItems"),
            Fault::ShortPage => write!(f, "{call} returned a short page"),
            Fault::AccessDenied => write!(f, "{call} ended FAILED with S3AccessDenied"),
            Fault::FailJob if is_scheduled_job(&self.operation) => write!(f, "{call} ended FAILED"),
            Fault::FailJob => write!(f, "the job of {call} ended FAILED"),
            Fault::StaleRead => write!(f, "{call} missed the writes of the last second"),
        }?;
        self.test.iter().try_for_each(|test| write!(f, ", in {test}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_english_ordinals() {
        for (nth, ordinal) in [(1, "1st"), (2, "2nd"), (23, "23rd"), (4, "4th"), (112, "112th")] {
            let text = PlacedFault::new("Scan", nth, Fault::LoseAnswer).to_string();
            assert_eq!(text, format!("the answer to the {ordinal} Scan was lost"));
        }
    }

    #[test]
    fn two_hundred_seeds_cover_every_fault_kind_on_the_first_call() {
        for operation in ["CreateBackup", "GetObject", "BatchWriteItem", "Scan", "ImportTable"] {
            let faults: Vec<Fault> =
                (1..=200).filter_map(|seed| Some(PlacedFault::draw(seed, operation, 1)?.fault)).collect();
            for fault in [Fault::LoseRequest, Fault::LoseAnswer, Fault::Throttle, Fault::ServerError] {
                assert!(faults.contains(&fault), "{operation}: {fault:?}");
            }
            assert_eq!(faults.contains(&Fault::StaleRead), operation == "Scan");
            for (fault, affected) in [
                (Fault::Unprocessed, "BatchWriteItem"),
                (Fault::ShortPage, "Scan"),
                (Fault::AccessDenied, "ImportTable"),
            ] {
                assert_eq!(faults.contains(&fault), operation == affected, "{fault:?}");
            }
        }
    }

    #[test]
    fn a_bulk_load_gets_few_faults() {
        for seed in 0..8 {
            assert!((1..5_000).filter_map(|nth| PlacedFault::draw(seed, "PutItem", nth)).count() < 30);
        }
    }
}
