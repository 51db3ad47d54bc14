//! Recognises the names of the resources that Lookback's test runs create: `lb-<run id>-<number of the case>...`.
//!
//! The run id is the run's start time in milliseconds, in base 36, which distinguishes leftovers from the resources of
//! a run in progress. Deleting by name must be conservative, so a name only matches if its id is a plausible time
//! since 2026. The ids of `--resume` runs start with `r`. Their cases may wait for weeks, so their resources are kept
//! unless selected explicitly.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use lookback_client::clock::shared::{ClockRules, ClockUse};
use lookback_client::ledger::has_prefix;

/// The prefix of all resource names.
pub const PREFIX: &str = "lb-";

/// The first character of the id of a `--resume` run.
const RESUMABLE_MARKER: char = 'r';

/// Ends every new run id, so that no id is an ordinary word: "monitors", read in base 36, is also a time in 2026.
const ID_SUFFIX: &str = "0q";

/// The start of 2026, before which there were no runs, in milliseconds since the Unix epoch.
const EARLIEST_RUN_MS: u64 = 1_767_225_600_000;
/// The tolerated clock skew between machines.
const CLOCK_SKEW_MS_MAX: u64 = 86_400_000;

/// For how long a run is assumed to be alive, unless the user says otherwise. A run on AWS takes hours, and `--minutes`
/// allows a day. The service cannot show whether a run is alive, and leftovers cost little, so the margin is wide.
const RUN_TIME_MAX: Duration = Duration::from_hours(7 * 24);

/// This machine's time in milliseconds since the Unix epoch.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.ok().and_then(|since| u64::try_from(since.as_millis()).ok()).unwrap_or(0)
}

/// The prefix of the names of a run that starts now.
pub fn new_prefix() -> String {
    format!("{PREFIX}{}", run_id())
}

/// Like [`new_prefix`], for a run with `--resume`.
pub fn new_resumable_prefix() -> String {
    format!("{PREFIX}{RESUMABLE_MARKER}{}", run_id())
}

/// The current time in milliseconds, in base 36, and a suffix: short, and sorted by start time.
fn run_id() -> String {
    // Never use a millisecond twice: the runs on a build and on its baseline start together, and may share an S3.
    static LAST_MS: AtomicU64 = AtomicU64::new(0);
    let mut rest = now_ms();
    while LAST_MS.swap(rest, Ordering::Relaxed) == rest {
        rest = now_ms();
    }
    let mut digits = Vec::new();
    while rest > 0 {
        digits.push(char::from_digit((rest % 36) as u32, 36).unwrap_or('0'));
        rest /= 36;
    }
    String::from_iter(digits.iter().rev()) + ID_SUFFIX
}

/// The start time in a resource name, in milliseconds since the Unix epoch. `None` if it is not a name that runs
/// create.
pub fn started_ms(name: &str, now_ms: u64) -> Option<u64> {
    let rest = name.strip_prefix(PREFIX)?;
    let (id, rest) = rest.strip_prefix(RESUMABLE_MARKER).unwrap_or(rest).split_once('-')?;
    let after_case_number = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let has_case_number = after_case_number.len() < rest.len()
        && !after_case_number.starts_with(|letter: char| letter.is_ascii_alphanumeric());
    let is_base_36 = id.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_lowercase());
    // Some releases create ids of eight characters without the suffix; such an id may end in `0q` by chance.
    let time = id.strip_suffix(ID_SUFFIX).filter(|_| id.len() > 8).unwrap_or(id);
    let started = u64::from_str_radix(time, 36).ok().filter(|_| is_base_36 && has_case_number)?;
    (EARLIEST_RUN_MS..=now_ms.saturating_add(CLOCK_SKEW_MS_MAX)).contains(&started).then_some(started)
}

/// The rules for the clock of a service that outlives the run.
pub fn clock_rules(usage: ClockUse) -> ClockRules {
    ClockRules {
        usage,
        // Every run leaves SYSTEM backups, which cannot be deleted. Only a run with `--resume` comes back for them.
        is_of_a_run: |name| {
            let is_resumable = name.strip_prefix(PREFIX).is_some_and(|it| it.starts_with(RESUMABLE_MARKER));
            started_ms(name, now_ms()).is_some() && !is_resumable
        },
    }
}

/// Selects the resources that a clean-up deletes.
#[derive(Clone, Debug, Default)]
pub struct ResourceFilter {
    /// The required name prefix.
    pub prefix: String,
    /// The minimum time since the start of the run. Without it, a run is spared for as long as it may be going, unless
    /// `prefix` or `ended` names it.
    pub older_than: Option<Duration>,
    /// This machine's time, in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// The runs (`lb-<run id>`) that are known not to be going now. They may be `--resume` runs.
    pub ended: BTreeSet<String>,
    /// The name prefixes of the cases that are suspended until a later `--resume` invocation. Their resources are kept.
    pub held: BTreeSet<String>,
}

/// How a clean-up treats a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disposition {
    /// Ignored: not created by Lookback, possibly named by a person, or outside the prefix.
    Foreign,
    /// Kept: its run may still be going.
    Young,
    /// Kept: it belongs to a suspended case, or to a `--resume` run that was not selected.
    Held,
    /// To be deleted.
    Wanted,
}

impl ResourceFilter {
    /// Selects all resources of the run with this prefix (`lb-<run id>`).
    pub fn of_run(prefix: &str) -> Self {
        Self { prefix: format!("{prefix}-"), older_than: Some(Duration::ZERO), now_ms: now_ms(), ..Self::default() }
    }

    /// Classifies a table or bucket by its name.
    pub fn classify(&self, name: &str) -> Disposition {
        match started_ms(name, self.now_ms).filter(|_| name.starts_with(&self.prefix)) {
            None => Disposition::Foreign,
            Some(_) if self.is_held(name) => Disposition::Held,
            Some(_) if self.looks_hand_picked(name) => Disposition::Foreign,
            Some(started) => {
                let age = Duration::from_millis(self.now_ms.saturating_sub(started));
                let default_age_min = match self.is_named(name) {
                    true => Duration::ZERO,
                    false => RUN_TIME_MAX,
                };
                if age >= self.older_than.unwrap_or(default_age_min) { Disposition::Wanted } else { Disposition::Young }
            }
        }
    }

    /// Whether the run of a resource is selected by its whole id.
    fn is_named(&self, name: &str) -> bool {
        self.prefix.starts_with(run_of(name)) || self.ended.contains(run_of(name))
    }

    /// Whether a person could have chosen the run id, as in `lb-monitor2-1`, and the run is not selected explicitly.
    /// An id looks hand-picked if it has no digits, or has them only at its end.
    fn looks_hand_picked(&self, name: &str) -> bool {
        let is_digit = |letter: char| letter.is_ascii_digit();
        !run_of(name).trim_end_matches(is_digit).contains(is_digit) && !self.is_named(name)
    }

    /// Whether a resource belongs to a suspended case, or to a `--resume` run that was not selected. Such a run may go
    /// on for any time, so a prefix that fits several selects them only together with an age.
    fn is_held(&self, name: &str) -> bool {
        let is_resumable = |text: &str| text.starts_with(&format!("{PREFIX}{RESUMABLE_MARKER}"));
        let is_selected = self.is_named(name) || (is_resumable(&self.prefix) && self.older_than.is_some());
        self.held.iter().any(|case| has_prefix(name, case)) || (is_resumable(name) && !is_selected)
    }
}

/// The `lb-<run id>` with which a generated name begins.
pub fn run_of(name: &str) -> &str {
    let end = name.match_indices('-').nth(1).map(|(index, _)| index);
    end.and_then(|end| name.get(..end)).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 1 March 2026, a little after noon.
    const NOW_MS: u64 = 1_772_370_000_000;

    /// A resource name of a run that started `age_ms` ago, ending in `rest`.
    fn name(age_ms: u64, rest: &str) -> String {
        let mut remaining_ms = NOW_MS - age_ms;
        let mut id = Vec::new();
        while remaining_ms > 0 {
            id.push(char::from_digit((remaining_ms % 36) as u32, 36).unwrap());
            remaining_ms /= 36;
        }
        format!("lb-{}{ID_SUFFIX}-{rest}", id.iter().rev().collect::<String>())
    }

    #[test]
    fn a_name_contains_the_start_time_of_its_run() {
        for rest in ["7", "7-music", "12.restored", "12_x"] {
            assert_eq!(started_ms(&name(5, rest), NOW_MS), Some(NOW_MS - 5), "{rest}");
        }
    }

    #[test]
    fn generated_names_are_recognised() {
        let prefix = new_prefix();
        let name = format!("{prefix}-0-music");
        let age = now_ms().abs_diff(started_ms(&name, now_ms()).unwrap());
        assert!(age < 60_000);
        assert_eq!(ResourceFilter::of_run(&prefix).classify(&name), Disposition::Wanted);
    }

    #[test]
    fn foreign_names_do_not_match() {
        for name in [
            "music",
            "lb-",
            "lb-production",
            "lb-production-2-music",
            "lb-orders-1",
            "lb-messages-v2",
            "lb-messages-2",
            "lb-1-7-music",
            "lb-MLZ5S0AO-7-music",
            "xlb-mlz5s0ao-7-music",
            "lb-zzzzzzzz-7-music",
            "lb-+lz5s0ao-7",
        ] {
            assert_eq!(started_ms(name, NOW_MS), None, "{name}");
        }
        assert_eq!(started_ms(&name(5, "music"), NOW_MS), None);
        assert_eq!(started_ms(&name(5, "7th"), NOW_MS), None);
    }

    #[test]
    fn a_run_id_that_looks_like_a_word_is_deleted_only_if_selected() {
        let classify =
            |run, name| ResourceFilter { now_ms: 1_900_000_000_000, ..ResourceFilter::of_run(run) }.classify(name);
        for name in ["lb-monitors-2024", "lb-mobility-1-logs", "lb-mobile01-2", "lb-networks-1"] {
            assert_eq!(classify("lb", name), Disposition::Foreign, "{name}");
        }
        assert_eq!(classify("lb-monitors", "lb-monitors-2024"), Disposition::Wanted);
        for name in ["lb-monitors0q-1", "lb-mlz5s0ao-1", "lb-mlzxsa0q-1"] {
            assert_eq!(classify("lb", name), Disposition::Wanted, "{name}");
        }
    }

    #[test]
    fn resources_of_a_recent_run_are_kept() {
        let filter = ResourceFilter {
            prefix: PREFIX.to_owned(),
            older_than: Some(Duration::from_secs(3600)),
            now_ms: NOW_MS,
            ..ResourceFilter::default()
        };
        assert_eq!(filter.classify(&name(3_599_999, "1-t")), Disposition::Young);
        assert_eq!(filter.classify(&name(3_600_000, "1-t")), Disposition::Wanted);
        assert_eq!(filter.classify("music"), Disposition::Foreign);
    }

    #[test]
    fn by_default_a_run_that_may_be_going_is_kept_unless_it_is_named() {
        let classify = |prefix: &str, name: &str| {
            let filter = ResourceFilter { prefix: prefix.to_owned(), now_ms: NOW_MS, ..ResourceFilter::default() };
            filter.classify(name)
        };
        let day_ms = 86_400_000;
        let (recent, old) = (name(6 * day_ms, "1-t"), name(40 * day_ms, "1-t"));
        assert_eq!(classify(PREFIX, &recent), Disposition::Young);
        assert_eq!(classify(&recent[..5], &recent), Disposition::Young);
        assert_eq!(classify(run_of(&recent), &recent), Disposition::Wanted);
        assert_eq!(classify(PREFIX, &old), Disposition::Wanted);
        let resumable = old.replacen("lb-", "lb-r", 1);
        assert_eq!(classify("lb-r", &resumable), Disposition::Held);
    }

    #[test]
    fn the_filter_of_one_run_ignores_other_runs() {
        let own_name = name(1_000, "1-t");
        let prefix = own_name.trim_end_matches("-1-t");
        let filter = ResourceFilter { now_ms: NOW_MS, ..ResourceFilter::of_run(prefix) };
        assert_eq!(filter.classify(&own_name), Disposition::Wanted);
        assert_eq!(filter.classify(&name(1_001, "1-t")), Disposition::Foreign);
    }

    #[test]
    fn a_resumable_run_is_kept_unless_selected() {
        let table_name = name(5, "1-t").replacen("lb-", "lb-r", 1);
        let run = table_name.trim_end_matches("-1-t").to_owned();
        let filter = ResourceFilter { prefix: PREFIX.to_owned(), now_ms: NOW_MS, ..ResourceFilter::default() };
        assert_eq!(started_ms(&table_name, NOW_MS), Some(NOW_MS - 5));
        assert_eq!(filter.classify(&table_name), Disposition::Held);
        let by_prefix = ResourceFilter { prefix: format!("{run}-"), ..filter.clone() };
        assert_eq!(by_prefix.classify(&table_name), Disposition::Wanted);
        let by_resumable_set = ResourceFilter { ended: [run].into(), ..filter };
        assert_eq!(by_resumable_set.classify(&table_name), Disposition::Wanted);
    }

    #[test]
    fn resources_of_a_suspended_case_are_kept() {
        let own_name = name(5, "1-t").replacen("lb-", "lb-r", 1);
        let run = own_name.trim_end_matches("-1-t").to_owned();
        let filter = ResourceFilter {
            prefix: format!("{run}-"),
            now_ms: NOW_MS,
            held: [format!("{run}-1")].into(),
            ..ResourceFilter::default()
        };
        assert_eq!(filter.classify(&own_name), Disposition::Held);
        assert_eq!(filter.classify(&format!("{run}-1.copy")), Disposition::Held);
        assert_eq!(filter.classify(&format!("{run}-12-t")), Disposition::Wanted);
    }
}
