//! Compares the runs of one case on two builds of a service.
//!
//! [`Examined`] turns the [trail](crate::verdict::Trail) and the findings of a run into [`Results`], which say what is worse.
//! Who is blamed for a wrong item plays no part: a repair of the live table changes that, and makes no item worse.

mod jobs;
mod results;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::case::Case;
use crate::finding::{Finding, Got, Kind, Place, Reply, StepKind, Tier, Wanted, WrongPart};
pub use crate::verdict::trail::CheckId;
use crate::verdict::trail::{Ending, Subject};
use crate::verdict::{CaseResult, Verdict};
use results::Loss;
pub use results::{Address, Checked, Difference, Results};

const ITEMS: &str = "items";
const FORMAT: &str = "format";
const RESPONSE: &str = "response";
/// Stands for any element of a list, whose order may be another on each build.
const ELEMENT: &str = "*";

/// One thing that a run gets wrong.
#[derive(Clone, Debug)]
pub struct Defect {
    /// What has found it, perhaps among others.
    pub finding: Arc<Finding>,
    part: Option<usize>,
}

impl Defect {
    fn part(&self) -> Option<&WrongPart> {
        self.finding.parts.get(self.part?)
    }

    /// The canonical key of its item, if it is about one.
    pub fn key(&self) -> Option<&String> {
        self.part()?.key.as_ref()
    }

    /// The finding, with this defect as its example.
    pub fn example(&self) -> Finding {
        let mut finding = Finding::clone(&self.finding);
        if let Some(part) = self.part() {
            (finding.wanted, finding.got) = (part.wanted.clone(), part.got.clone());
        }
        finding
    }
}

/// One run of a case, with the result of each of its checks.
#[derive(Clone, Debug)]
pub struct Examined {
    pub run: CaseResult,
    pub results: Results<Defect>,
}

impl Examined {
    pub fn new(run: CaseResult) -> Self {
        let (trail, mut checks) = (&run.trail, BTreeMap::<_, Checked<_>>::new());
        let reported = run.failure.iter().flat_map(|it| it.counted());
        // That a job has not returned its items is the defect of the step that has failed.
        let findings = reported.chain(&trail.further_findings);
        for finding in findings.filter(|it| it.kind != Kind::NotReturned) {
            let Some(tier) = finding.tier() else { continue };
            let id = CheckId::of(finding);
            let is_of_step = id.subject == Subject::Step;
            let is_blocking = is_of_step && trail.blocking_steps.contains(&id.position);
            let is_last = trail.ending == Some(Ending::At(id.position.clone()));
            let has_failed = finding.pointer().is_some_and(|it| it.ends_with("Status"))
                && finding.got.string().is_some_and(|it| it == "FAILED");
            let admitted = match (is_blocking || (is_of_step && is_last), has_failed) {
                (true, _) => Loss::All,
                (_, true) => Loss::Part,
                _ => Loss::Nothing,
            };
            let (is_incidental, finding) = (id.is_incidental(), Arc::new(finding.clone()));
            let checked = checks.entry(id).or_default();
            checked.admitted = checked.admitted.max(admitted);
            if admitted == Loss::Nothing {
                add_places(checked, &finding, tier, is_incidental);
            } else {
                let tier = if is_blocking {
                    Tier::Data
                } else {
                    tier.min(Tier::Behaviour)
                };
                checked.add(
                    Vec::new(),
                    tier,
                    Defect {
                        finding,
                        part: None,
                    },
                );
            }
        }
        // A run that has come to its end and has no verdict, such as by a clock that stood, has withdrawn all its results.
        let is_withdrawn = run.verdict == Verdict::Indeterminate && trail.ending.is_none();
        if is_withdrawn {
            checks.clear();
        }
        for (id, check) in trail.checks.iter().filter(|_| !is_withdrawn) {
            if !check.has_findings || checks.contains_key(id) {
                let keys = check.unchecked_keys.iter();
                let keys = keys.map(|it| vec![ITEMS.to_owned(), it.clone()]);
                checks.entry(id.clone()).or_default().unchecked = keys.collect();
            }
        }
        for position in &trail.unread_exports {
            if let Some(checked) = checks.get_mut(&CheckId::of_step(position)) {
                checked.unchecked.insert(vec![FORMAT.to_owned()]);
            }
        }
        for job in &trail.jobs {
            jobs::note_loss(job, &mut checks);
        }
        let (omitted, successes) = (trail.omitted_indexes.clone(), trail.successes.clone());
        Self {
            results: Results {
                checks,
                omitted,
                successes,
            },
            run,
        }
    }

    /// Whether the run has ended for no defect that it has shown, and not by mere latency.
    pub fn is_unfinished(&self) -> bool {
        let is_wrong = |position: &String| {
            let checked = self.results.checks.get(&CheckId::of_step(position));
            checked.is_some_and(Checked::is_wrong)
        };
        match &self.run.trail.ending {
            _ if self.is_indeterminate() => true,
            Some(Ending::At(position)) => !is_wrong(position),
            Some(_) => false,
            None => self.results.checks.is_empty(),
        }
    }

    /// Whether the run has ended for a reason that says nothing about the service, such as a time-out.
    pub fn is_indeterminate(&self) -> bool {
        self.run.verdict == Verdict::Indeterminate
            || self.run.trail.ending == Some(Ending::Indeterminate)
    }

    /// Whether the run is unfinished, and lacks results that the other has.
    pub fn is_behind(&self, other: &Self) -> bool {
        self.is_unfinished() && !self.results.has_come_as_far_as(&other.results)
    }

    /// Why the run has ended early, for people.
    pub fn why_ended(&self) -> String {
        let failure = self.run.failure.as_ref();
        let ending = failure.and_then(|it| it.ending()).map(|it| it.1.to_owned());
        let mut checks = self.results.checks.values();
        let fatal = checks
            .find(|it| it.admitted == Loss::All)
            .and_then(|it| it.at(&[]));
        let finding = fatal
            .map(|it| &*it.finding)
            .or(failure.and_then(|it| it.first()));
        let why = ending.or(self.run.reason.clone());
        crate::words::plain_names(&why.or(finding.map(crate::words::cause)).unwrap_or_default())
    }
}

/// A case that only creates the plainest table.
pub fn table_probe() -> Option<Case> {
    let text = r#"{
        "title": "A table is created", "clauses": ["TABLE-001"], "tables": { "t": { "settle": false } },
        "steps": [{ "table": "${t}", "becomes": "ACTIVE" }]
    }"#;
    crate::case::load::parse("own/table-probe", "", text).ok()
}

/// Adds each place at which a finding is wrong.
fn add_places(
    checked: &mut Checked<Defect>,
    finding: &Arc<Finding>,
    tier: Tier,
    is_incidental: bool,
) {
    let defect = |part| Defect {
        finding: finding.clone(),
        part,
    };
    for (position, part) in finding.parts.iter().enumerate() {
        if let Some(key) = part
            .key
            .as_ref()
            .filter(|_| part.is_missing && tier == Tier::Data)
        {
            checked.missing.insert(vec![ITEMS.to_owned(), key.clone()]);
        }
        let below = Vec::from_iter(part.key.iter().chain(&part.within).cloned());
        let whole = (!below.is_empty()).then(|| ITEMS.to_owned());
        checked.add(
            whole.into_iter().chain(below).collect(),
            tier,
            defect(Some(position)),
        );
    }
    if finding.parts.is_empty() {
        // Each wrong element is a place of its own, unless timing decides how often it is seen.
        let address = address(finding);
        let is_element = !is_incidental && address.iter().any(|it| it == ELEMENT);
        let numbered = (0..).map(|number| {
            let name = |it: &String| match it == ELEMENT {
                true => format!("{it}{number}"),
                false => it.clone(),
            };
            Vec::from_iter(address.iter().map(name))
        });
        let mut free = numbered.filter(|it| !is_element || checked.at(it).is_none());
        let address = free.next().unwrap_or_default();
        checked.add(address, tier, defect(None));
    }
}

/// Where in its response a finding is.
fn address(finding: &Finding) -> Address {
    let pointer = finding.wildcard_pointer().unwrap_or_default();
    let members = pointer.split('/').skip(1);
    let lacks_element = matches!(finding.wanted, Wanted::Element(_));
    // Another error is right in that it rejects. After a server error, the request may have taken effect.
    let is_rejection = |it: &Reply| it.error.is_some() && it.status < 500;
    let is_other_error =
        finding.got.reply().is_some_and(is_rejection) && !finding.is_wrong_rejection();
    let address: Vec<&str> = match &finding.place {
        _ if finding.got == Got::OtherFormat => vec![FORMAT],
        _ if finding.step.kind == StepKind::Preparation => vec![ELEMENT],
        // Which of several allowed responses comes closest may differ between builds.
        _ if !finding.variants.is_empty() && !finding.is_wrong_status_or_error() => vec![RESPONSE],
        _ if finding.wanted == Wanted::ReadableFiles => vec![],
        Place::Member(_) if !pointer.is_empty() || lacks_element => {
            let element = lacks_element.then_some(ELEMENT);
            [RESPONSE, "body"]
                .into_iter()
                .chain(members)
                .chain(element)
                .collect()
        }
        Place::Error | Place::Status if is_other_error => vec![RESPONSE],
        Place::Message => vec![RESPONSE, "message"],
        Place::Header(name) => vec![RESPONSE, "header", name],
        Place::Rate => vec!["rate"],
        _ => vec![],
    };
    address.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests;
