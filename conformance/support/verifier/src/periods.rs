//! Orders the exports of a comparison, and checks that their periods fit together.

use lookback_command::CommandError;
use lookback_formats::manifest::{ExportKind, ManifestTime, View};

use crate::compare::Relation;
use crate::compared_inputs::ComparedInputs;
use crate::finding::{Check, Finding, Findings};
use crate::manifests::Export;
use crate::overlap::{self, Continuity};

/// The allowed mismatch between the ends of periods: users give whole seconds, whereas manifests have fractions.
const TOLERANCE_US: i64 = lookback_protocol::time::SECOND_US;

/// Sorts the incremental exports, and returns the relation to check, if any, with notes for the report. `has_against` says
/// whether `--against` names an export or table to compare with.
pub fn sort_and_choose_comparison(
    inputs: &mut ComparedInputs,
    has_against: bool,
    findings: &Findings,
) -> Result<(Option<Relation>, Vec<String>), CommandError> {
    if !has_against && inputs.exports.len() < 2 {
        return Ok((None, Vec::new()));
    }
    let ends_with_export = has_against && inputs.last_table.is_none();
    let end = inputs
        .exports
        .len()
        .saturating_sub(usize::from(ends_with_export));
    inputs
        .exports
        .get_mut(1..end)
        .unwrap_or_default()
        .sort_by_key(|export| export.kind.ends());
    // The report lists the exports in the new order.
    let new_indexes = (usize::from(inputs.first_export_index())..)
        .zip(&mut inputs.exports)
        .map(|(index, export)| (std::mem::replace(&mut export.number, index), index));
    findings.renumber_exports(&new_indexes.collect());
    if ends_with_export && inputs.first_table.is_none() {
        let relation = Relation::of(&inputs.exports).map_err(CommandError)?;
        return Ok((Some(relation), check_periods(inputs, relation)?));
    }
    if !inputs
        .exports
        .iter()
        .enumerate()
        .all(|(number, export)| export.kind.is_incremental() == (number > 0))
    {
        let rule = "give one full export, and only incremental ones by --incremental";
        let first_table = inputs.exports.first().map(|it| &it.summary.table_id);
        let stranger = inputs.exports.iter().skip(1).find(|export| {
            !export.kind.is_incremental() || Some(&export.summary.table_id) != first_table
        });
        if let Some(export) = stranger.filter(|_| !has_against) {
            return Err(CommandError(format!(
                "{} is no incremental export of the first export's table: {rule}; --against compares two full exports",
                export.objects.shown(&export.folder)
            )));
        }
        return match has_against {
            true => Err(CommandError(format!(
                "these exports cannot be compared with a table: {rule}"
            ))),
            false => Ok((
                None,
                vec![format!(
                    "each export is checked by itself, not for gaps and old images: for that, {rule}"
                )],
            )),
        };
    }
    inputs.ends_with_incremental_export = !has_against;
    check_chain_without_final_export(inputs, findings)
}

/// Checks a chain of a full export and incremental ones that is compared with a live table, or with nothing.
fn check_chain_without_final_export(
    inputs: &ComparedInputs,
    findings: &Findings,
) -> Result<(Option<Relation>, Vec<String>), CommandError> {
    let Some(first) = inputs.exports.first() else {
        return Ok((
            Some(Relation::LaterFull),
            vec!["a Scan is no snapshot: writes to either table make them differ".to_owned()],
        ));
    };
    let location_of = |export: &Export| export.objects.shown(&export.folder);
    if let Some(other) = inputs
        .exports
        .iter()
        .find(|export| export.summary.table_id != first.summary.table_id)
    {
        return Err(CommandError(format!(
            "{} and {} are of different tables; name the exports of one table by --incremental",
            location_of(first),
            location_of(other)
        )));
    }
    let Coverage {
        covered_until,
        gaps,
        mut notes,
    } = Coverage::of(inputs, first, inputs.exports.len());
    let mut relation = Some(Relation::LaterFull);
    for (export, from, to) in gaps {
        if inputs.ends_with_incremental_export {
            relation = None;
            findings.note("old images are not compared in a chain with a gap".to_owned());
            let message = format!("follows a gap: no export covers {from} to {to}");
            findings.add(Finding {
                export: export.number,
                order: 0,
                line: None,
                offset: None,
                check: Check::Layout,
                object: location_of(export),
                what: message,
            });
        } else {
            return Err(gap_error(from, to));
        }
    }
    if !inputs.ends_with_incremental_export {
        notes.push(format!(
            "the exported state is that of {covered_until}: later writes to the table make them differ"
        ));
        return Ok((relation, notes));
    }
    notes.push(format!(
        "the exports end at {covered_until}; if they lack an item's last change, only a comparison with --against can show it"
    ));
    if inputs.exports.iter().any(|export| {
        matches!(
            export.kind,
            ExportKind::Incremental {
                view: View::NewImage,
                ..
            }
        )
    }) {
        notes.push("exports with NEW_IMAGE have no old images to compare".to_owned());
    }
    Ok((relation, notes))
}

/// The time that a chain (a first export and the incremental exports after it) covers.
struct Coverage<'s> {
    covered_until: ManifestTime,
    /// Each uncovered period, with the export after it.
    gaps: Vec<(&'s Export, ManifestTime, ManifestTime)>,
    notes: Vec<String>,
}

impl<'s> Coverage<'s> {
    /// Computes the coverage of `inputs.exports[..end]`, of which `first` is the first.
    fn of(inputs: &'s ComparedInputs, first: &Export, end: usize) -> Self {
        let (mut covered_until, mut gaps, mut notes) = (first.kind.ends(), Vec::new(), Vec::new());
        for (export, continuity) in inputs
            .exports
            .iter()
            .zip(overlap::classify_periods(&inputs.kinds()))
            .take(end)
            .skip(1)
        {
            let ExportKind::Incremental { from, to, .. } = export.kind else {
                continue;
            };
            match continuity {
            Continuity::Adjacent => {}
            Continuity::Overlapping => notes.push(format!("periods overlap from {from} to {covered_until}: the old images of {from} are not compared")),
            Continuity::Redundant => {
                notes.push(format!("other exports cover {from} to {to}: the export of that period is checked, but not applied"));
                continue;
            }
        }
            if from > covered_until {
                gaps.push((export, covered_until, from));
            }
            covered_until = covered_until.max(to);
        }
        Self {
            covered_until,
            gaps,
            notes,
        }
    }
}

/// Checks that the periods cover the time from the first export to the last without a gap of more than [`TOLERANCE_US`].
/// Two full exports with no incremental one between them may be of any times. Returns notes for the report.
fn check_periods(inputs: &ComparedInputs, relation: Relation) -> Result<Vec<String>, CommandError> {
    let exports = &inputs.exports;
    let mut notes = Vec::new();
    let (Some(first), Some(last)) = (exports.first(), exports.last()) else {
        return Ok(notes);
    };
    let between = exports.get(1..exports.len() - 1).unwrap_or_default();
    if relation == Relation::LaterFull && between.is_empty() {
        if first.kind.ends() != last.kind.ends() {
            notes.push(format!(
                "the exports are of {} and of {}: what was written between them makes them differ",
                first.kind.ends(),
                last.kind.ends()
            ));
        }
        return Ok(notes);
    }
    let Coverage {
        covered_until,
        gaps,
        mut notes,
    } = Coverage::of(inputs, first, exports.len() - 1);
    if let Some((_, from, to)) = gaps
        .into_iter()
        .find(|(_, from, to)| to.0 - from.0 > TOLERANCE_US)
    {
        return Err(gap_error(from, to));
    }
    let end = last.kind.ends();
    if (end.0 - covered_until.0).abs() > TOLERANCE_US {
        return Err(if end > covered_until {
            gap_error(covered_until, end)
        } else {
            CommandError(format!(
                "the incremental exports end at {covered_until}, after the last export, which is of {end}: leave out what is \
                 later"
            ))
        });
    }
    if end != covered_until {
        notes.push(format!(
            "the incremental exports end at {covered_until}, and the last export is of {end}: what was written in this \
             second may differ"
        ));
    }
    if let (
        Relation::Composed(_),
        ExportKind::Incremental { from, .. },
        ExportKind::Incremental {
            from: last_from, ..
        },
    ) = (relation, first.kind, last.kind)
        && from != last_from
    {
        return Err(CommandError(format!(
            "the first export begins at {from}, and the last one at {last_from}: they must begin at the same instant"
        )));
    }
    let is_same_table = exports
        .iter()
        .all(|export| export.summary.table_id == first.summary.table_id);
    if !is_same_table {
        notes.push("the exports are not all of the same table".to_owned());
    }
    Ok(notes)
}

fn gap_error(from: ManifestTime, to: ManifestTime) -> CommandError {
    CommandError(format!(
        "no export covers {from} to {to}: give the incremental export of that period by --incremental"
    ))
}
