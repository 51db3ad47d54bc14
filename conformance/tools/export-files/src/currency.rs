//! Checks that a chain (a full export and its incremental exports) is up to date: its newest export has finished, and
//! the chain is no older than `--max-age`. Intact files alone would not reveal that a scheduled export has stopped.

use lookback_command::CommandError;
use lookback_formats::manifest::ManifestTime;

use crate::finding::{Finding, Findings};
use crate::manifests::Export;

/// The export with the latest export time or end of period.
fn last(chain: &[Export]) -> Option<&Export> {
    chain.iter().max_by_key(|it| (it.kind.ends(), it.summary.start_time))
}

/// When the export in this folder began. Its id is that time in milliseconds, a hyphen and a random number.
pub fn start_time(location: &str) -> Option<ManifestTime> {
    let (start_ms, _) = location.rsplit('/').next()?.split_once('-')?;
    let start_ms = Some(start_ms).filter(|it| it.len() == 14)?;
    Some(ManifestTime(start_ms.parse::<i64>().ok()? * 1_000))
}

/// Reports the exports that have written only their `_started` marker. Such an export gets just a note if the last of
/// `exports` began after it: either its period was exported again, or there is a gap, which has its own finding.
pub fn report_unfinished(locations: &[String], exports: &[Export], findings: &Findings) {
    let last_start = last(exports).map(|it| it.summary.start_time);
    for location in locations {
        let state = format!("{location} is still running or has failed");
        match start_time(location).zip(last_start) {
            Some((start, last_start)) if start < last_start => {
                findings.note(format!("{state}, and is left out, since a later one has finished"));
            }
            _ => findings.unverified(&format!("{state}, and no later export has finished; wait for it, or repeat it")),
        }
    }
}

/// Adds a finding if the chain ends before `end_min`. An end after `end_max` lies in the future, so the age is reported
/// as not verified.
pub fn check_age(
    chain: &[Export],
    (end_min, end_max): (ManifestTime, Option<ManifestTime>),
    findings: &Findings,
) -> Result<(), CommandError> {
    let last =
        last(chain).ok_or_else(|| CommandError("a table has no age; give --max-age only with an export".to_owned()))?;
    if end_max.is_some_and(|it| !last.is_bare() && last.kind.ends() > it) {
        findings.unverified(&format!(
            "{} is dated {}, in the future, so --max-age cannot be checked; correct this machine's clock, or move the export away",
            last.location(),
            last.kind.ends()
        ));
    }
    // An export without manifests has no time, and is never sound.
    if !last.is_bare() && last.kind.ends() < end_min {
        let what =
            format!("is too old: the exports end at {}, and --max-age demands {end_min} or later", last.kind.ends());
        findings.add(Finding::of_layout(last.number, 0, last.location(), what));
    }
    Ok(())
}
