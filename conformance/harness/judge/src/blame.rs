//! Decides whose fault a wrong item is, using only the case and its [table tracker](crate::tracker).
//!
//! Suppose that a restored table lacks an item. The *source scan*, a scan of the original table before the backup,
//! decides. If the scan has the item, the *recovery path* (the backup, restore, export or import) has lost it. If the
//! scan lacks it too, the fault lies with the *live table*, the ordinary table that the case has written to.
//!
//! Without such evidence the item is [not judged](Blamed::Unjudged). If the runner can still get the evidence, it is
//! asked to, by a [`Lack`](crate::tracker::readings::Lack). A *twin* is a new table on which the same writes are
//! replayed.
//!
//! | what came back | what it is compared with | decided in |
//! | --- | --- | --- |
//! | a restored table, an export, the import of an export | the source table; for a period, at both ends | [`trace`] |
//! | an import of uploaded files, a copy that was written to | a twin | [`trace`] |
//! | an index, a Query, a lookup | the same read of a twin | [`reads`] |
//! | an export that has to match a pattern, or an earlier read | none: the live table has to be right | [`indirect`] |
//! | a table, after its backup or export, a wait or a deletion | the same table before | [`source`] |
//!
//! [`live`] judges the source scans themselves. [`strength`] finds the clause that a finding breaks, and how well that
//! is supported.

pub mod indirect;
pub mod live;
pub mod reads;
pub mod source;
pub mod strength;
pub mod trace;

use std::collections::BTreeSet;

use lookback_case_format::case::ItemsStep;
use lookback_case_format::program::{Action, Program};
use lookback_case_format::recovery_paths;
use lookback_findings::equality::{are_equal, differing_names, equal};
use lookback_findings::finding::{Blamed, Finding, Findings, Insight, Kind, Place, StepId, StepKind, Tier};
use serde_json::Value;

use crate::judge::wrong::ComparedItems;
use crate::tracker::{State, TableTracker};

/// The blame for an item that ordinary writes, and no recovery path, have left wrong.
fn of_live_table(tracker: &TableTracker, state: State, key: &Value) -> Blamed {
    match tracker.is_misanswered(state, key) {
        true => Blamed::MisansweredWrite,
        false => Blamed::LiveTable,
    }
}

/// Whether the `live` item explains the `found` one: it has the same value in every attribute that `found` has wrong.
/// An unexpected attribute that both have may differ in value, as a timestamp would.
fn explains(expected: Option<&Value>, found: Option<&Value>, live: Option<&Value>) -> bool {
    let Some((found, live)) = found.zip(live) else {
        return are_equal(found, live);
    };
    differing_names(expected, found).all(|name| match (found.get(name), live.get(name)) {
        (Some(own), Some(live)) => equal(own, live) || expected.is_some_and(|it| it.get(name).is_none()),
        (own, live) => own == live,
    })
}

/// The findings of a comparison at a step. If neither the read nor the live table has returned any expected item, a
/// further finding says that the recovery path was not judged.
pub fn findings(step: StepId, compared: &ComparedItems, blames: &[Blamed], insight: Option<Insight>) -> Vec<Finding> {
    let mut findings = compared.findings(blames);
    if let Some(first) = findings.first_mut() {
        first.insight = insight;
    }
    let is_whole = match &compared.place {
        Place::Read(read) => *read == Default::default(),
        _ => step.kind != StepKind::Items { reads_index: true },
    };
    if is_whole && compared.shows_nothing() && blames.iter().all(|it| it.is_live_table()) {
        let why = match compared.is_all_missing() {
            true => "none to compare, since the live table showed none either".to_owned(),
            false => "none to compare, since the live table could not be read either".to_owned(),
        };
        findings.push(Finding { blamed: Blamed::LiveTable, ..Finding::unchecked(step, Kind::NotCompared, why) });
    }
    findings
}

/// Replaces `Blamed::Step` by the recovery path through which the items of `step` came. `index` is its top-level step.
/// If the items came through no recovery path, only the step can be at fault, so `Unjudged` becomes `Step`.
pub fn name_path(program: &Program, index: usize, step: &Action, findings: &mut Findings) {
    let is_data = findings.tier() == Tier::Data;
    let path = recovery_paths::of_compared_items(program, index, step);
    for finding in &mut findings.0 {
        finding.blamed = match (finding.blamed, path) {
            (Blamed::Step, Some(path)) if is_data => Blamed::Path(path),
            (Blamed::Unjudged, None) => Blamed::Step,
            (Blamed::Unjudged, _) if !is_data && !finding.is_wrong_rejection() => Blamed::Step,
            (blamed, _) => blamed,
        };
    }
}

/// An index cannot have entries for items that its table lacks. So if the latest failed Scan of a copy has blamed one
/// recovery path, that path is blamed for wrong items in the copy's indexes too.
pub fn follow_table<'f>(step: &Action, earlier: impl Iterator<Item = &'f Findings>, findings: &mut Findings) {
    let Action::Items(ItemsStep { items: table, index: Some(_), .. }) = step else {
        return;
    };
    let label = Action::label_of_scan(table);
    let is_of_scan = |it: &&Findings| it.first().is_some_and(|it| it.step.label == label);
    let of_scan = earlier.filter(is_of_scan).last();
    let blames = BTreeSet::from_iter(of_scan.iter().flat_map(|it| &it.0).map(|it| it.blamed));
    let (Some(&blamed @ Blamed::Path(_)), 1) = (blames.first(), blames.len()) else {
        return;
    };
    for finding in &mut findings.0 {
        if finding.blamed.path().is_some() && finding.shows_wrong_items() {
            finding.blamed = blamed;
        }
    }
}

#[cfg(test)]
pub mod tests;
