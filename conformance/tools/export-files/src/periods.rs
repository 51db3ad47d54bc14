//! Orders the exports of a comparison, and checks that their periods fit together.

use lookback_command::CommandError;
use lookback_formats::manifest::{ExportKind, ManifestTime};

use crate::compare::Relation;
use crate::compared_inputs::ComparedInputs;
use crate::finding::{Finding, Findings};
use crate::manifests::Export;
use crate::overlap::{self, Continuity};

/// The allowed mismatch between the ends of periods: users give whole seconds, whereas manifests have fractions.
const TOLERANCE_US: i64 = lookback_protocol::time::SECOND_US;

/// Sorts the incremental exports, and returns the relation to check, if any, with notes for the report. `has_against`
/// says whether `--against` names an export or table to compare with.
pub fn sort_and_choose_comparison(
    inputs: &mut ComparedInputs,
    has_against: bool,
    findings: &Findings,
) -> Result<(Option<Relation>, Vec<String>), CommandError> {
    if !has_against && inputs.exports.len() < 2 {
        return Ok((None, Vec::new()));
    }
    if let Some(bare) = inputs.exports.iter().find(|export| export.is_bare())
        && inputs.has_incremental_export()
    {
        return Err(CommandError(format!(
            "the time of {} is unknown, so incremental exports cannot be applied: compare it with a full export or a table",
            bare.location()
        )));
    }
    let ends_with_export = has_against && inputs.last_table.is_none();
    let end = inputs.exports.len().saturating_sub(usize::from(ends_with_export));
    inputs.exports.get_mut(1..end).unwrap_or_default().sort_by_key(|export| export.kind.ends());
    // The report lists the exports in the new order.
    let new_indexes = (usize::from(inputs.first_export_index())..)
        .zip(&mut inputs.exports)
        .map(|(index, export)| (std::mem::replace(&mut export.number, index), index));
    findings.renumber_exports(&new_indexes.collect());
    if ends_with_export && inputs.first_table.is_none() {
        let relation = Relation::of(&inputs.exports).map_err(CommandError)?;
        return check_periods(inputs, relation, findings);
    }
    if !inputs.exports.iter().enumerate().all(|(number, export)| export.kind.is_incremental() == (number > 0)) {
        let rule = "give one full export, and only incremental ones by --incremental";
        let first_table = inputs.exports.first().map(|it| &it.summary.table_id);
        let unrelated = inputs
            .exports
            .iter()
            .skip(1)
            .find(|export| !export.kind.is_incremental() || Some(&export.summary.table_id) != first_table);
        if let Some(export) = unrelated.filter(|_| !has_against) {
            return Err(CommandError(format!(
                "{} is no incremental export of the first export's table: {rule}; --against compares two full exports",
                export.location()
            )));
        }
        return match has_against {
            true => Err(CommandError(format!("these exports cannot be compared with a table: {rule}"))),
            false => Ok((
                None,
                vec![format!("each export is checked by itself, not for gaps and old images: for that, {rule}")],
            )),
        };
    }
    inputs.ends_with_incremental_export = !has_against;
    let (relation, notes) = check_chain_without_final_export(inputs, findings)?;
    if relation.is_none() {
        // After a gap nothing is compared, so do not pay for a Scan of the table.
        inputs.last_table = None;
    }
    Ok((relation, notes))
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

    if let Some(other) = inputs.exports.iter().find(|export| export.summary.table_id != first.summary.table_id) {
        return Err(CommandError(format!(
            "{} and {} are of different tables; name the exports of one table by --incremental",
            first.location(),
            other.location()
        )));
    }
    let (covered_until, gaps, mut notes) = coverage(inputs, first, inputs.exports.len());
    let has_gap = report_gaps(gaps, findings);
    let relation = (!has_gap).then_some(Relation::LaterFull);
    if !inputs.ends_with_incremental_export {
        if !has_gap {
            let time = match first.is_bare() {
                true => "an unknown time".to_owned(),
                false => covered_until.to_string(),
            };
            notes.push(format!("the exported state is that of {time}: later writes to the table make them differ"));
        }
        return Ok((relation, notes));
    }
    notes.push(format!(
        "the exports end at {covered_until}; if they lack an item's last change, only a comparison with --against can show it"
    ));
    if inputs.exports.iter().any(Export::has_only_new_images) {
        notes.push("exports with NEW_IMAGE have no old images to compare".to_owned());
    }
    Ok((relation, notes))
}

/// An export, and the start and end of an uncovered period before it.
type Gap<'s> = (&'s Export, ManifestTime, ManifestTime);

/// The time that the chain `inputs.exports[..end]` covers: its end, its gaps, and notes for the report. `first` is the
/// first export, which the incremental ones follow.
fn coverage<'s>(inputs: &'s ComparedInputs, first: &Export, end: usize) -> (ManifestTime, Vec<Gap<'s>>, Vec<String>) {
    let (mut covered_until, mut gaps, mut notes) = (first.kind.ends(), Vec::new(), Vec::new());
    for (export, continuity) in inputs.exports.iter().zip(overlap::classify_periods(&inputs.kinds())).take(end).skip(1)
    {
        let ExportKind::Incremental { from, to, .. } = export.kind else {
            continue;
        };
        match continuity {
            Continuity::Adjacent => {}
            Continuity::Overlapping => notes.push(format!(
                "periods overlap from {from} to {covered_until}: the old images of {from} are not compared"
            )),
            Continuity::Redundant => {
                notes.push(format!(
                    "other exports cover {from} to {to}: the export of that period is checked, but not applied"
                ));
                continue;
            }
        }
        if from > covered_until {
            gaps.push((export, covered_until, from));
        }
        covered_until = covered_until.max(to);
    }
    (covered_until, gaps, notes)
}

/// Checks that the periods cover the time from the first export to the last without a gap of more than
/// [`TOLERANCE_US`]. Two full exports with no incremental one between them may be of any times. Returns the relation,
/// unless there is a gap, and notes for the report.
fn check_periods(
    inputs: &ComparedInputs,
    relation: Relation,
    findings: &Findings,
) -> Result<(Option<Relation>, Vec<String>), CommandError> {
    let exports = &inputs.exports;
    let mut notes = Vec::new();
    let (Some(first), Some(last)) = (exports.first(), exports.last()) else {
        return Ok((Some(relation), notes));
    };
    let between = exports.get(1..exports.len() - 1).unwrap_or_default();
    if relation == Relation::LaterFull && between.is_empty() {
        if first.kind.ends() != last.kind.ends() && !first.is_bare() && !last.is_bare() {
            notes.push(format!(
                "the exports are of {} and of {}: what was written between them makes them differ",
                first.kind.ends(),
                last.kind.ends()
            ));
        }
        return Ok((Some(relation), notes));
    }
    let (covered_until, mut gaps, mut notes) = coverage(inputs, first, exports.len() - 1);
    let end = last.kind.ends();
    gaps.push((last, covered_until, end));
    gaps.retain(|(_, from, to)| to.0 - from.0 > TOLERANCE_US);
    if report_gaps(gaps, findings) {
        return Ok((None, notes));
    }
    if covered_until.0 - end.0 > TOLERANCE_US {
        return Err(CommandError(format!(
            "the incremental exports end at {covered_until}, after the last export, which is of {end}: leave out what is later"
        )));
    }
    if end != covered_until {
        notes.push(format!(
            "the incremental exports end at {covered_until}, and the last export is of {end}: what was written in this \
             second may differ"
        ));
    }
    if let Relation::Composed(_) = relation
        && let ExportKind::Incremental { from, .. } = first.kind
        && let ExportKind::Incremental { from: last_from, .. } = last.kind
        && from != last_from
    {
        return Err(CommandError(format!(
            "the first export begins at {from}, and the last one at {last_from}: they must begin at the same instant"
        )));
    }
    let is_same_table = exports.iter().all(|export| export.summary.table_id == first.summary.table_id);
    if !is_same_table {
        notes.push("the exports are not all of the same table".to_owned());
    }
    Ok((Some(relation), notes))
}

/// Adds a finding for each gap, and returns whether there is one.
fn report_gaps(gaps: Vec<Gap<'_>>, findings: &Findings) -> bool {
    for (export, from, to) in &gaps {
        findings.note(
            "nothing is compared across a gap: if that period has an export, give it by --incremental".to_owned(),
        );
        let what = format!("follows a gap: no export covers {from} to {to}");
        findings.add(Finding::of_layout(export.number, 0, export.location(), what));
    }
    !gaps.is_empty()
}
