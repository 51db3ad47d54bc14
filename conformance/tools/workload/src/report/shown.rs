//! Summarises one soak run as [`Shown`], so that it can be compared with a run of another build.
//!
//! The summary lists the defects by *cause*, such as `on-demand-backup: wrong items`, and the recovery paths and
//! features that worked. Both are needed: a run that lacks this defect proves nothing if it never restored a backup. A
//! run *reaches* a defect if it used everything that the defect needs.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::history::{Call, Entry};
use lookback_checker::verdict::{Source, Violation};
use lookback_client::{Request, capability};
use lookback_gate::causes::not_offered;
use lookback_gate::evidence::Coverage;
use lookback_reporting::failure_report::FailureReport;
use lookback_reporting::incidents::IncidentKind;
use lookback_verdict::failure_report::{ReportWriter, title_of};
use serde_json::Value;

use super::causes::{Paths, RECOVERY_WINDOW, WRONG_ITEMS, is_hidden_by_wrong_items};
use super::{Harm, LIVE_TABLE, Report};
use crate::artefact::Notes;

/// The feature of a restore or export that names its time.
pub(crate) const NAMED_TIME: &str = "a named time";
pub(crate) const SYSTEM_BACKUP: &str = "system-backup";
const POINT_IN_TIME: &str = "point-in-time-restore";
/// The recovery paths that every run tries. The name of each kind of export contains `export`.
pub(crate) const PATHS: [&str; 4] = ["on-demand-backup", SYSTEM_BACKUP, POINT_IN_TIME, "export"];
/// The start of the ids of the clauses about SYSTEM backups.
const SYSTEM_BACKUP_CLAUSES: &str = "SYSTEM-BACKUP-";

/// One run of one build.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    /// The defects, by their causes.
    pub(crate) defects: BTreeMap<String, Defect>,
    /// For each recovery path that returned items, how many of its backups, restores or exports were judged.
    pub(crate) paths: BTreeMap<String, usize>,
    /// The operations and features of the calls that have succeeded.
    pub(crate) features: BTreeSet<String>,
    /// Why checks were not completed.
    pub(crate) unjudged: Vec<String>,
    /// Whether the build has shown that it does not offer a feature.
    pub(crate) lacks_a_feature: bool,
    /// Whether each recovery path, and the restart of the target, was judged, and why not otherwise.
    pub(crate) coverage: BTreeMap<&'static str, Coverage>,
}

/// One defect, with an example from the run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Defect {
    pub example: String,
    /// The example as a failure report, if the history shows it.
    pub failure_report: Option<FailureReport>,
    /// Whether it is wrong data or an incident, such as a crash.
    pub is_grave: bool,
    /// Set if it is an incident of the service, which has an entry of its own.
    pub incident: Option<IncidentKind>,
    /// Whether it is only that a feature is not offered.
    pub is_lack: bool,
    /// The recovery paths and features without which a run cannot show the defect.
    pub needs: BTreeSet<String>,
    /// The causes that hide this defect if a run has them too.
    pub hidden_by: BTreeSet<String>,
}

impl Shown {
    /// A run that proves nothing, for this reason.
    pub fn nothing(reason: String) -> Self {
        Self { unjudged: vec![reason], ..Self::default() }
    }

    /// The run's recovery paths. Full exports with and without a time count as one, because a run picks either at
    /// random.
    pub(crate) fn routes(&self) -> BTreeSet<String> {
        let routes = self.paths.keys();
        routes.map(|it| it.replace("export-at", "export")).collect()
    }

    /// Whether this run would have had the occasion to show the defect.
    pub(crate) fn reaches(&self, defect: &Defect) -> bool {
        let routes = self.routes();
        let has = |it: &String| self.paths.contains_key(it) || routes.contains(it) || self.features.contains(it);
        !self.features.is_empty()
            && defect.needs.iter().all(has)
            && !(defect.hidden_by.iter()).any(|it| self.defects.contains_key(it))
    }

    /// Whether a recovery path that the defect needs has neither returned items nor failed, although it is offered.
    pub(crate) fn has_no_verdict_on(&self, defect: &Defect) -> bool {
        let is_open = |need: &String| {
            let is_of_path = |path: &&&str| need.contains(**path);
            let mut known = (self.paths.keys()).chain(self.defects.values().flat_map(|it| &it.needs));
            (PATHS.iter().find(is_of_path)).is_some_and(|path| !known.any(|it| it.contains(path)))
        };
        !self.unjudged.is_empty() && !self.lacks_a_feature && defect.needs.iter().any(is_open)
    }

    /// Of two examples of a cause, keeps the one that needs fewer features, and else the first.
    fn add(&mut self, cause: String, defect: Defect) {
        let known = self.defects.get(&cause);
        if known.is_none_or(|it| it.needs.len() > defect.needs.len()) {
            self.defects.insert(cause, defect);
        }
    }
}

fn features_of(call: &Call) -> BTreeSet<String> {
    let input: Value = serde_json::from_str(call.input.get()).unwrap_or_default();
    let has_time = input.get("RestoreDateTime").or(input.get("ExportTime"));
    let request = Request::of(&call.op, &input);
    let features = capability::capabilities_used(&request).chain(has_time.map(|_| NAMED_TIME));
    features.map(str::to_owned).collect()
}

/// The recovery path or feature that a run must use to show this cause of a failure outside the history.
fn needed_by_failure(cause: &str) -> Option<&str> {
    let (path, _) = cause.split_once(": ")?;
    let is_of_artefacts = PATHS.iter().any(|it| path.contains(it));
    match path {
        RECOVERY_WINDOW => Some(NAMED_TIME),
        _ => is_of_artefacts.then_some(path),
    }
}

/// The calls and artefacts of a history, by their ids.
struct Sources<'a> {
    paths: Paths,
    teller: ReportWriter<'a>,
    calls: BTreeMap<u64, &'a Call>,
    calls_of_artefacts: BTreeMap<u64, u64>,
}

impl Sources<'_> {
    /// The recovery path of an artefact (a backup, restore or export that was read), and the features of its request.
    fn needs_of_artefact(&self, id: u64) -> BTreeSet<String> {
        let call = self.calls_of_artefacts.get(&id);
        let features = call.and_then(|it| self.calls.get(it)).copied();
        let path = self.paths.0.get(&id).map(|it| it.0.clone());
        features.into_iter().flat_map(features_of).chain(path).collect()
    }

    fn defect(&self, violation: &Violation) -> Defect {
        let facts = &violation.witness.facts;
        let mut needs = BTreeSet::new();
        for fact in facts {
            match fact.source {
                Source::Artefact(id) => needs.extend(self.needs_of_artefact(id)),
                // Skip reads and writes of items: chance decides which of them appear in the witness.
                Source::Call(id) if fact.item.is_none() => {
                    needs.extend(self.calls.get(&id).map(|it| it.op.clone()));
                }
                _ => {}
            }
        }
        let mut clauses = violation.clauses.iter();
        if clauses.any(|it| it.starts_with(SYSTEM_BACKUP_CLAUSES)) {
            needs.insert(SYSTEM_BACKUP.to_owned());
        }
        let paths = self.paths.in_witness(violation).into_iter();
        let hiding = paths.filter(|_| is_hidden_by_wrong_items(violation));
        let failure_report = self.teller.failure_report(violation);
        Defect {
            example: failure_report.fact_of("got").map_or_else(
                || title_of(&failure_report).to_owned(),
                |got| format!("{}: {got}", title_of(&failure_report)),
            ),
            failure_report: Some(failure_report),
            is_grave: Harm::of(violation) == Harm::WrongData,
            incident: None,
            is_lack: false,
            needs,
            hidden_by: hiding.map(|it| format!("{it}: {WRONG_ITEMS}")).collect(),
        }
    }
}

impl Report {
    /// What the run has shown. Call [`Self::judge_remaining_paths`] first.
    pub fn shown(&self) -> Shown {
        let (notes, mut shown) = (&self.recorded.notes, Shown::default());
        let mut sources = Sources {
            paths: Paths::of(self),
            teller: self.teller(),
            calls: BTreeMap::new(),
            calls_of_artefacts: BTreeMap::new(),
        };
        for entry in &self.recorded.history.entries {
            match entry {
                Entry::Call(call) => drop(sources.calls.insert(call.id, call)),
                Entry::Return(it) if it.output.is_some() => {
                    let call = sources.calls.get(&it.id).copied();
                    shown.features.extend(call.into_iter().flat_map(features_of));
                }
                Entry::Artefact(it) => {
                    let calls = &mut sources.calls_of_artefacts;
                    calls.extend(it.call.map(|call| (it.id, call)));
                    // An artefact that is wrongly empty has been judged too, and a restore to an unknown time has not.
                    let is_judged = !it.items.is_empty() || self.verdict.differences.contains_key(&it.id);
                    if let Some((path, _)) = sources.paths.0.get(&it.id)
                        && is_judged
                        && (it.anchor_us.is_some() || path != POINT_IN_TIME)
                        && !self.verdict.decided.is_nothing()
                    {
                        *shown.paths.entry(path.clone()).or_default() += 1;
                    }
                }
                _ => {}
            }
        }
        for violation in &self.verdict.violations {
            for cause in sources.paths.causes(violation) {
                shown.add(cause, sources.defect(violation));
            }
        }
        for wrong in self.wrong_items() {
            let defect = Defect {
                example: wrong.to_string(),
                is_grave: true,
                needs: sources.needs_of_artefact(wrong.artefact),
                ..Defect::default()
            };
            for cause in sources.paths.causes_of_items(wrong.artefact) {
                shown.add(cause, defect.clone());
            }
        }
        let mut add = |cause: String, example: &str, needs: Option<&str>, is_grave| {
            let defect = Defect {
                example: example.to_owned(),
                is_grave,
                needs: needs.into_iter().map(str::to_owned).collect(),
                ..Defect::default()
            };
            shown.add(cause, defect);
        };
        for (message, causes) in &notes.causes {
            for cause in causes {
                add(cause.clone(), message, needed_by_failure(cause), false);
            }
        }
        for table in &self.recorded.lost {
            let example = format!("{table} is gone, though it was never deleted");
            add(format!("{LIVE_TABLE}: lost"), &example, None, true);
        }
        for feature in &notes.lacks {
            let lack = Defect {
                example: "the service does not offer it".to_owned(),
                is_lack: true,
                needs: [feature.clone()].into(),
                ..Defect::default()
            };
            shown.add(not_offered(feature), lack);
        }
        for incident in self.incidents.iter().filter(|it| it.fails()) {
            let defect = Defect {
                example: incident.title.clone(),
                is_grave: true,
                incident: Some(incident.kind),
                ..Defect::default()
            };
            shown.add(incident.cause(), defect);
        }
        shown.lacks_a_feature = !notes.lacks.is_empty();
        shown.unjudged.extend(Notes::lines(&notes.oddities));
        shown.unjudged.extend(self.conclusion_in(true).unjudged);
        shown.coverage.clone_from(&notes.coverage);
        let reasons = self.verdict.unknowns.iter().map(|it| it.reason.clone());
        shown.unjudged.extend(BTreeSet::from_iter(reasons));
        shown
    }
}
