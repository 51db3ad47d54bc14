//! Formats the progress of a Scan.

use std::time::Duration;

use indicatif::HumanDuration;
use lookback_command::counted;

/// Before this much time has passed, the speed is too uncertain to estimate the time left.
const ELAPSED_MIN: Duration = Duration::from_secs(5);

/// The number of items that were `read` in `elapsed`, and, while that is less than `estimate`, the total and the time
/// left.
pub fn items_text(read: u64, estimate: u64, elapsed: Duration) -> String {
    if read >= estimate {
        return counted(read, "item");
    }
    let percent = u128::from(read) * 100 / u128::from(estimate);
    let text = format!("{read} of about {} ({percent} %)", counted(estimate, "item"));
    let left_s = elapsed.as_secs_f64() * (estimate - read) as f64 / read as f64;
    match Duration::try_from_secs_f64(left_s) {
        Ok(left) if elapsed >= ELAPSED_MIN && left_s < f64::from(u32::MAX) => {
            format!("{text}, about {} left", HumanDuration(left))
        }
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_has_a_total_and_the_time_left_while_the_estimate_holds() {
        for (read, estimate, elapsed_s, text) in [
            (250, 1_000, 60, "250 of about 1000 items (25 %), about 3 minutes left"),
            (250, 1_000, 1, "250 of about 1000 items (25 %)"),
            (0, 1_000, 60, "0 of about 1000 items (0 %)"),
            (1_001, 1_000, 60, "1001 items"),
            (7, 0, 60, "7 items"),
        ] {
            let elapsed = Duration::from_secs(elapsed_s);
            assert_eq!(items_text(read, estimate, elapsed), text);
        }
    }
}
