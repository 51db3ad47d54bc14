//! Turns the comparison of a changed build with its baseline into the entries of a report: one for each *suspect* (a
//! possible regression), for each defect that the change has fixed, and for whatever could not be compared.

use std::cmp::Reverse;

use lookback_command::counted;
use lookback_gate::baseline::{BaselineStanding, Entry, Sides, after_trial};
use lookback_gate::evidence::{Coverage, Evidence};
use lookback_reporting::incidents::Incidents;

use super::{Defect, Shown, Subject, Suspect, Suspects};
use crate::report::LIVE_TABLE;
use crate::report::evidence::offers_no_recovery;
use crate::report::shown::{NAMED_TIME, PATHS};

impl Subject {
    pub fn title(&self) -> String {
        match self {
            Self::Cause(cause) => cause.clone(),
            Self::Path(path) => format!("{path}: the change brings back no item"),
            Self::Unjudged => "checks of the change are not completed".to_owned(),
        }
    }
}

/// What a run of the baseline did where the change has this defect.
pub(super) fn what_went_right(baseline: &Shown, defect: &Defect) -> String {
    let mut paths = baseline.paths.iter();
    match paths.find(|(path, _)| defect.needs.contains(*path)) {
        Some((path, count)) => {
            format!("{path} was read {}, without this defect", counted(*count, "time"))
        }
        None => "the same load, without this defect".to_owned(),
    }
}

impl Suspect {
    fn entry(&self, subject: &Subject, standing: BaselineStanding, evidence: String) -> Entry {
        let mut entry = Entry::new(standing, subject.title()).with("evidence", evidence);
        let mut expected = "the same as on the baseline";
        if let Some(failure_report) = &self.defect.failure_report {
            entry.events.clone_from(&failure_report.events);
            let rule = failure_report.fact_of("rule");
            expected = failure_report.fact_of("expected").or(rule).unwrap_or(expected);
            if let Some(rule) = rule.filter(|rule| *rule != expected) {
                entry = entry.with("rule", rule);
            }
        }
        Entry {
            sides: Some(Sides {
                expected: expected.to_owned(),
                baseline: self.baseline.clone(),
                change: self.defect.example.clone(),
            }),
            ..entry
        }
    }
}

impl Suspects {
    /// How much was compared.
    pub fn extent(&self) -> String {
        let paths = self.common_paths();
        let runs = counted(1 + self.turn_count, "run");
        match paths.is_empty() {
            true if offers_no_recovery(&self.first[0].coverage) => {
                format!("the live tables, in {runs} of each build")
            }
            true => format!("no path, in {runs} of each build"),
            false => format!("{}, in {runs} of each build", paths.join(", ")),
        }
    }

    /// The input of the exit status: which subjects the first run of the change has judged. A subject that only the
    /// baseline has judged is left out, because it is a suspect instead.
    pub fn evidence(&self) -> Evidence {
        let ([baseline, change], mut evidence) = (&self.first, Evidence::default());
        evidence.add_judged(LIVE_TABLE, !change.features.is_empty());
        for (subject, coverage) in &change.coverage {
            if !coverage.is_missing() || baseline.coverage.get(subject) != Some(&Coverage::Judged) {
                evidence.add(subject, coverage.clone());
            }
        }
        evidence
    }

    /// The incidents of the change, such as crashes. Each is excused unless the change is worse than the baseline.
    pub fn incidents(&self, of_change: Incidents, of_baseline: &Incidents) -> Incidents {
        after_trial(of_change.beside(of_baseline), |incident| {
            let subject = Subject::Cause(incident.cause());
            let standing = self.trial.standing(&subject)?;
            Some((standing, self.trial.evidence(&subject)))
        })
    }

    fn common_paths(&self) -> Vec<String> {
        let [baseline, change] = self.first.each_ref().map(Shown::routes);
        baseline.intersection(&change).cloned().collect()
    }

    /// The verdict on a suspect. `None` if the suspect is not worth reporting.
    fn standing(&self, subject: &Subject) -> Option<BaselineStanding> {
        let standing = self.trial.standing(subject).unwrap_or(BaselineStanding::Undecided);
        match (subject, standing) {
            (Subject::Cause(_), _) => Some(standing),
            // Beside a confirmed regression, missing items and incomplete checks are usually its consequence.
            _ if self.trial.has_confirmed_regression() => None,
            // Whether a run uses a recovery path depends on chance.
            (Subject::Path(_), BaselineStanding::Unsteady) => None,
            _ => Some(standing),
        }
    }

    /// The defects of the baseline's first run that the change had the occasion to show, and has never shown.
    fn repairs(&self) -> impl Iterator<Item = Entry> {
        let [baseline, change] = &self.first;
        let defects = baseline.defects.iter();
        let repaired = defects.filter(|(cause, it)| !self.causes[1].contains(*cause) && change.reaches(it));
        repaired.map(|(cause, it)| Entry::new(BaselineStanding::Better, cause).with("baseline", &it.example))
    }

    /// Every difference between the builds, and what could not be compared.
    pub fn entries(&self) -> Vec<Entry> {
        let [baseline, change] = &self.first;
        let mut suspects = Vec::from_iter(&self.suspects);
        suspects.retain(|(_, it)| it.defect.incident.is_none());
        suspects.sort_by_key(|(_, it)| Reverse(it.defect.is_grave));
        let mut entries = Vec::from_iter(suspects.into_iter().filter_map(|(subject, it)| {
            Some(it.entry(subject, self.standing(subject)?, self.trial.evidence(subject)))
        }));
        entries.extend(self.repairs());
        let has_recovery = !offers_no_recovery(&baseline.coverage);
        if has_recovery && self.common_paths().is_empty() && !self.trial.has_confirmed_regression() {
            let title = "no path brought back an item on both builds";
            entries.push(self.with_reasons(Entry::new(BaselineStanding::Undecided, title)));
        }
        let routes = baseline.routes();
        for path in PATHS.into_iter().filter(|_| has_recovery) {
            if !routes.iter().any(|it| it.contains(path)) {
                let title = format!("{path}: the baseline brings back no item");
                entries.push(Entry::new(BaselineStanding::LeftOut, title));
            }
        }
        if has_recovery && !baseline.features.contains(NAMED_TIME) {
            let title = "restores and exports of a named time: the baseline made none";
            entries.push(Entry::new(BaselineStanding::LeftOut, title));
        }
        if !baseline.unjudged.is_empty() {
            let title = "checks that were not completed on the baseline";
            entries.push(self.with_reasons(Entry::new(BaselineStanding::LeftOut, title)));
        }
        let (mut shared, mut examples) = (Vec::new(), Vec::new());
        for (cause, defect) in &change.defects {
            if self.suspects.contains_key(&Subject::Cause(cause.clone())) {
                continue;
            }
            if self.causes[0].contains(cause) && defect.is_lack {
                entries.push(Entry::new(BaselineStanding::LeftOut, format!("{cause} by either build")));
            } else if self.causes[0].contains(cause) {
                shared.push(cause.as_str());
                examples.push(format!("{cause}: {}", defect.example.replace('\n', " ")));
            } else if defect.is_grave && baseline.has_no_verdict_on(defect) {
                let title = format!("{cause}, where the baseline was not judged");
                entries.push(self.with_reasons(Entry::new(BaselineStanding::Undecided, title)));
            } else {
                let entry = Entry::new(BaselineStanding::NewlyVisible, cause);
                entries.push(entry.with("change", &defect.example));
            }
        }
        if !shared.is_empty() {
            let title = format!("defects of both builds: {}", shared.join("; "));
            let entry = Entry::new(BaselineStanding::LeftOut, title);
            entries.push(examples.iter().fold(entry, |it, text| it.with("change", text)));
        }
        entries
    }

    fn with_reasons(&self, mut entry: Entry) -> Entry {
        for (build, shown) in ["baseline", "change"].into_iter().zip(&self.first) {
            if !shown.unjudged.is_empty() {
                entry = entry.with(build, shown.unjudged.join("\n"));
            }
        }
        entry
    }
}
