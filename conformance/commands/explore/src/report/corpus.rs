//! Loads, updates and tabulates the known differences between each service and the reference model, which are kept in
//! `corpus/exploration`.
//!
//! The command line calls these functions. A *target* is a service under test, and each has one file there. The
//! *corpus* is Lookback's data, and a [`Source`] says where it is read from. Only a source that is a folder can be
//! updated.

use std::collections::BTreeSet;
use std::path::Path;

use jiff::Timestamp;
use lookback_case_format::corpus::Source;
use lookback_command::{CommandError, replace_section};
use lookback_differential_items::known::{KnownCauses, Matchers, Measurement};

use super::{ItemReport, agreement, table};

/// The known differences of a target, and their compiled patterns. Both are empty if there is no target, or it has no
/// file.
///
/// # Errors
/// The file is unreadable or malformed, or contains an invalid regular expression.
pub fn load(source: &Source, target: Option<&str>) -> Result<(KnownCauses, Matchers), CommandError> {
    let name = target.unwrap_or_default();
    let from_file = match target {
        Some(name) => KnownCauses::load(source, name)?,
        None => None,
    };
    let known = from_file.unwrap_or_else(|| KnownCauses { target: name.to_owned(), ..KnownCauses::default() });
    let matchers = Matchers::new(&known)
        .map_err(|error| CommandError(format!("{}: {error}; fix the expression", KnownCauses::path(name))))?;
    Ok((known, matchers))
}

/// Writes the counts of a run and today's date into the target's file in the corpus. `versions` replaces the recorded
/// software versions, unless it is empty.
///
/// # Errors
/// The corpus is not a folder, or the file cannot be written.
pub fn update(
    source: &Source,
    known: &mut KnownCauses,
    report: &ItemReport,
    versions: &[String],
) -> Result<(), CommandError> {
    let Source::Folder(root) = source else {
        return Err(CommandError("there is no corpus/ folder to write to; give one by --corpus".to_owned()));
    };
    let measured = Measurement {
        on: Timestamp::now().strftime("%Y-%m-%d").to_string(),
        seed: report.seed,
        steps: report.steps,
        accepted: report.accepted,
        differences: report.differences,
    };
    lookback_command::update(&root.join(KnownCauses::path(&known.target)), || {
        if let Some(current) = KnownCauses::load(source, &known.target)? {
            *known = current;
        }
        if !versions.is_empty() {
            known.versions = versions.to_vec();
        }
        known.update(measured, &report.seen());
        Ok(known.text())
    })
}

/// Replaces the text between [`table::MARKS`] in a Markdown file with `section`.
///
/// # Errors
/// The file cannot be read or written, or lacks the markers.
pub(crate) fn write_section(path: &Path, section: &str) -> Result<(), CommandError> {
    let to_error = |reason: String| CommandError(format!("{}: {reason}", path.display()));
    lookback_command::update(path, || {
        let text = lookback_command::read(path).map_err(|error| to_error(error.to_string()))?;
        let reason =
            "has no place for it; put <!-- exploration:begin --> and <!-- exploration:end --> on lines of their own";
        replace_section(&text, table::MARKS, section).ok_or_else(|| to_error(reason.to_owned()))
    })
}

/// Describes the responses on which the targets of `reports` agree with each other but not with the model, for
/// `--agree`. Such an agreement suggests that the model is wrong.
///
/// # Errors
/// The reports are of fewer than two targets or have different seeds, or the known differences cannot be loaded.
pub(crate) fn describe_agreements(source: &Source, reports: Vec<ItemReport>) -> Result<String, CommandError> {
    let targets: BTreeSet<&str> = reports.iter().map(|report| &*report.target).collect();
    let target_count = targets.len();
    if target_count < 2 {
        return Err(CommandError(
            "--agree compares several services; give the file of each, with another --agree".to_owned(),
        ));
    }
    // `SIDES` is the number of targets that must agree. If fewer are compared, all of them must.
    let agreeing_targets_min = target_count.min(agreement::SIDES);
    let found =
        agreement::agreements(reports, &KnownCauses::all(source)?, agreeing_targets_min).map_err(CommandError)?;
    Ok(agreement::text(&found, agreeing_targets_min, target_count))
}
