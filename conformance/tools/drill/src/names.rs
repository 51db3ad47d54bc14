//! The name of a restore drill, also used for its restored table and its S3 folder:
//! `lb-<run id>-drill-<nine random digits>`.
//!
//! The clean-up code of other commands and of earlier releases does not recognise this form, and so never deletes the
//! table of a running drill. As for `check --resume`, the run id of a drill that is kept or can be resumed starts with
//! `r`. A drill whose copy comes from a job of AWS Backup has `job-` before the digits, so that a sweep knows that the
//! copy may be yet to come.

use lookback_account::names::{self, Disposition, ResourceFilter};

const INFIX: &str = "-drill-";
const JOB: &str = "job-";

/// Generates a unique name. The random digits separate drills that start in the same millisecond.
pub fn generate(is_kept: bool, starts_job: bool) -> String {
    let run = lookback_account::names::new_prefix();
    let run = if is_kept { run.replacen('-', "-r", 1) } else { run };
    let job = if starts_job { JOB } else { "" };
    format!("{run}{INFIX}{job}{:09}", fastrand::u32(..1_000_000_000))
}

/// Whether this is the name of a drill whose copy comes from a job.
pub fn starts_job(name: &str) -> bool {
    run_of(name).is_some() && name.contains(&format!("{INFIX}{JOB}"))
}

/// The `lb-<run id>` of a name that has the form of a drill's.
fn run_of(name: &str) -> Option<&str> {
    let (run, digits) = name.split_once(INFIX)?;
    let digits = digits.strip_prefix(JOB).unwrap_or(digits);
    let is_suffix = digits.len() == 9 && digits.bytes().all(|byte| byte.is_ascii_digit());
    (is_suffix && run.matches('-').count() == 1).then_some(run)
}

/// When the drill with this name started, in milliseconds since the Unix epoch. `None` if no drill has such a name.
pub fn started_ms(name: &str) -> Option<u64> {
    // `lookback_account::names` parses only the form `lb-<run id>-<number>`.
    names::started_ms(&format!("{}-0", run_of(name)?), names::now_ms())
}

/// Applies a clean-up filter to a table or folder name. A name that no drill generated, or that lacks the filter's
/// prefix, is `Foreign` (never deleted). A kept drill is `Held` unless the prefix has its run id. `Wanted` means that
/// the resource is to be deleted.
pub fn classify(filter: &ResourceFilter, name: &str) -> Disposition {
    let Some(run) = run_of(name).filter(|_| name.starts_with(&filter.prefix)) else {
        return Disposition::Foreign;
    };
    let prefix = Some(run).filter(|run| filter.prefix.starts_with(run));
    let filter = ResourceFilter { prefix: prefix.unwrap_or_default().to_owned(), ..filter.clone() };
    filter.classify(&format!("{run}-0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_generated_names_are_classified_as_drills() {
        let (name, filter) = (generate(false, false), ResourceFilter::of_run("lb"));
        assert_eq!(classify(&filter, &name), Disposition::Wanted);
        assert_eq!(filter.classify(&name), Disposition::Foreign);
        for other in ["lb-orders-drill-123456789", &format!("{name}-mine"), &format!("x{name}"), "orders"] {
            assert_eq!(classify(&filter, other), Disposition::Foreign, "{other}");
        }
    }
}
