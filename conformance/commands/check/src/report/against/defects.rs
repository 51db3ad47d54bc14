//! Groups the differences between two builds (*sightings*) by their likely cause, and writes a report entry for each
//! group. Grouping does not change whether a difference fails the comparison.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::knowledge::rule_of_finding;
use lookback_case_format::pattern::difference::shortened;
use lookback_case_format::program::flattened;
use lookback_command::counted;
use lookback_findings::finding::{Aspect, Finding, Findings, Insight, Tier, mask_volatile};
use lookback_findings::{failure_report, words};
use lookback_gate::baseline::{BaselineStanding, Entry, Sides};
use lookback_judge::baseline::RunDefect;
use lookback_judge::baseline::cause::DefectCause;
use lookback_stored_files::expectations::{Criteria, OWN};

use super::sides::{self, SHOWN_CHARS_MAX};
use super::{CaseSighting, Sources};

/// The length limit of a message in a title, in characters.
const TITLE_MESSAGE_CHARS_MAX: usize = 120;
/// How many further steps of its case an entry names.
const STEPS_MAX: usize = 3;
/// How many of the last lines that the service has printed an entry shows.
const PRINTED_LINES_MAX: usize = 3;

/// The name by which `--accept` covers all differences with the cause of this one.
pub fn name_of_cause(corpus: &Corpus, sighting: &CaseSighting<'_>) -> Option<String> {
    Some(Example::of(corpus, sighting)?.cause().name())
}

/// Whether a defect of the case `id` fails the gate if the baseline lacks it. Users write their own cases for what
/// matters to them.
pub fn is_harmful(corpus: &Corpus, criteria: &Criteria, id: &str, defect: &RunDefect) -> bool {
    let case = corpus.cases.iter().find(|it| it.id == id);
    let Some(case) = case.filter(|_| !id.starts_with(OWN)) else {
        return true;
    };
    let findings = Findings(vec![Finding::clone(&defect.finding)]);
    let rule = rule_of_finding(&defect.finding, &[case.clause()]).unwrap_or(case.clause());
    defect.does_harm(Some(rule), criteria.weight(id, Some(&findings)))
}

/// A difference between the builds, with its case and the first thing that is wrong there.
struct Example<'a> {
    sighting: &'a CaseSighting<'a>,
    case: &'a Case,
    finding: Finding,
}

impl<'a> Example<'a> {
    fn of(corpus: &'a Corpus, sighting: &'a CaseSighting<'a>) -> Option<Self> {
        Some(Self {
            case: corpus.cases.iter().find(|it| it.id == sighting.sample)?,
            finding: sighting.difference.defects.first()?.example(),
            sighting,
        })
    }

    /// The message with which the other build rejects the invalid request that this one accepts.
    fn lost_check(&self) -> Option<String> {
        let other = self.sighting.other;
        let exchange = other.run.check_log.exchanges.get(&self.finding.step.position)?;
        let ((status, _), body) = (exchange.response.as_ref()?, exchange.json()?);
        let message = body.get("message").or(body.get("Message"))?.as_str()?;
        // A transaction that is cancelled for another reason has got past the check too.
        let pointer = self.finding.pointer().unwrap_or_default();
        let is_cancelled = pointer.starts_with("/CancellationReasons") && body.get("CancellationReasons").is_none();
        let has_passed_check = self.finding.is_wrong_acceptance() || is_cancelled;
        (*status == 400 && has_passed_check).then(|| message.to_owned())
    }

    fn cause(&self) -> DefectCause {
        let lost_check = self.lost_check();
        DefectCause::of(&self.finding, lost_check.as_deref(), self.title(), self.clause())
    }

    fn title(&self) -> String {
        let cause = mask_volatile(&words::cause(&self.finding));
        match (&self.finding.insight, self.finding.tier()) {
            // This cause is worded to follow the name of the recovery path.
            (Some(Insight::FailedImport { .. }), Some(Tier::Behaviour)) => {
                format!("import: {cause}")
            }
            _ if self.finding.aspect == Aspect::Aftermath => {
                format!("{} destroys data, although it has to be rejected", self.finding.operation())
            }
            // The baseline may have rejected the request for a wrong reason, which a title must not ask for.
            _ if self.sighting.standing == BaselineStanding::Better
                && let Some(message) = self.lost_check() =>
            {
                let message = mask_volatile(&words::plain_names(&message));
                format!("{cause}: {}", shortened(&message, TITLE_MESSAGE_CHARS_MAX))
            }
            _ => cause,
        }
    }

    /// The example in one line, below an entry about the case `id`.
    fn outline(&self, id: &str) -> (String, String) {
        let case = (self.case.id != id).then(|| format!("{}, ", self.case.id));
        let text =
            format!("{}{}: {}", case.unwrap_or_default(), words::step(&self.finding), words::difference(&self.finding));
        ("also".to_owned(), shortened(&words::plain_names(&text), SHOWN_CHARS_MAX))
    }

    /// The clause that distinguishes this cause from others with the same title. It is part of the name that `--accept`
    /// takes, so it must stay stable.
    fn clause(&self) -> &str {
        let of_path =
            self.finding.recovery_path().filter(|_| self.case.has_shared_table() || self.case.kind().is_fixed());
        let of_path = of_path.map(|it| it.guarantee_clause());
        (self.finding.clause.as_deref().or(of_path)).unwrap_or(self.case.clause())
    }

    /// A sort key: the most important example comes first.
    fn rank(&self) -> (Tier, bool) {
        let tier = match self.sighting.is_crash() {
            true => Tier::Data,
            false => self.sighting.difference.tier,
        };
        (tier, self.finding.recovery_path().is_none())
    }

    /// The last lines that the service has printed, if it has answered with a server error.
    fn printed(&self) -> Option<String> {
        let first = self.sighting.wrong.run.failure.as_ref()?.first()?;
        if first.step != self.finding.step || self.finding.got.reply()?.status < 500 {
            return None;
        }
        let start = first.printed.len().saturating_sub(PRINTED_LINES_MAX);
        Some(first.printed.get(start..)?.join("\n")).filter(|it| !it.is_empty())
    }

    /// A sort key: the simplest example comes first.
    fn complexity(&self) -> (bool, usize, &str, Option<usize>) {
        let is_generated = self.case.has_generated_data() || self.case.kind().is_fixed();
        (is_generated, flattened(&self.case.steps).len(), &self.case.id, self.finding.step.index.or(Some(usize::MAX)))
    }
}

fn ids_of(examples: &[Example<'_>]) -> Vec<String> {
    let mut ids = Vec::from_iter(examples.iter().map(|it| it.case.id.clone()));
    ids.dedup();
    ids
}

/// Makes the last fact of a failing entry the option that accepts all its causes.
fn add_cause(entry: &mut Entry, cause: &DefectCause, examples: &[Example<'_>]) {
    entry.is_grave |= examples.iter().any(|it| it.sighting.is_grave_and_uncompared());
    if entry.standing <= BaselineStanding::Undecided {
        let position = entry.facts.iter().position(|(label, _)| label == "accept");
        let option = match position.map(|it| entry.facts.remove(it)) {
            Some((_, earlier)) => format!("{earlier},{}", cause.name()),
            None => format!("--accept {}", cause.name()),
        };
        entry.facts.push(("accept".to_owned(), option));
    }
}

/// The first few steps of the case `id` that show the difference, one on each line. `examples` begins with that case.
fn steps_in_case(examples: &[Example<'_>], id: &str) -> String {
    let of_case = examples.iter().take_while(|it| it.case.id == id);
    let mut steps = Vec::from_iter(of_case.map(|it| words::step(&it.finding)));
    steps.dedup();
    if let more @ 1.. = steps.len().saturating_sub(STEPS_MAX) {
        steps.truncate(STEPS_MAX);
        steps.push(format!("and {}", counted(more, "more step")));
    }
    steps.join("\n")
}

impl Sources<'_> {
    /// An entry for each cause. `command` repeats the whole run.
    pub(super) fn defects(&self, command: &str) -> Vec<Entry> {
        let sightings = self.suspects.sightings();
        let examples = sightings.iter().filter_map(|it| Example::of(self.corpus, it));
        let mut groups = BTreeMap::<BaselineStanding, BTreeMap<DefectCause, Vec<Example<'_>>>>::new();
        for example in examples {
            let of_standing = groups.entry(example.sighting.standing).or_default();
            of_standing.entry(example.cause()).or_default().push(example);
        }
        // A defect that depends on chance or on earlier work is proven in some cases, and left open in others.
        let mut undecided = groups.remove(&BaselineStanding::Undecided).unwrap_or_default();
        let mut erratic = BTreeSet::new();
        for (cause, _) in groups.get(&BaselineStanding::Worse).into_iter().flatten() {
            if undecided.remove(cause).is_some() {
                erratic.insert(cause.clone());
            }
        }
        groups.insert(BaselineStanding::Undecided, undecided);
        let entries = groups.into_values();
        entries.flat_map(|causes| self.entries(causes, &erratic, command)).collect()
    }

    /// The entries of causes with one standing, the most important first. `erratic` causes do not show each time.
    fn entries(
        &self,
        causes: BTreeMap<DefectCause, Vec<Example<'_>>>,
        erratic: &BTreeSet<DefectCause>,
        command: &str,
    ) -> Vec<Entry> {
        let mut causes = Vec::from_iter(causes);
        causes.sort_by_cached_key(|(_, examples)| examples.iter().map(Example::rank).min());
        let mut entries = Vec::<Entry>::new();
        for (cause, mut examples) in causes {
            examples.sort_by(|a, b| a.complexity().cmp(&b.complexity()));
            let Some(first) = examples.first() else {
                continue;
            };
            let ids = ids_of(&examples);
            // A cause that shows only where a more important one does, and first in the same case, is most likely a
            // part of it.
            let is_whole = |entry: &&mut Entry| {
                entry.cases.first() == ids.first() && ids.iter().all(|id| entry.cases.contains(id))
            };
            let is_own_rule = matches!(cause, DefectCause::Unchecked(_));
            if !is_own_rule && let Some(whole) = entries.iter_mut().find(is_whole) {
                whole.facts.push(first.outline(&first.case.id));
                add_cause(whole, &cause, &examples);
                continue;
            }
            let mut entry = self.entry(first, &examples);
            let mut titles = BTreeSet::from([first.title()]);
            for other in examples.iter().filter(|it| titles.insert(it.title())) {
                entry.facts.push(other.outline(&first.case.id));
            }
            let trial = self.suspects.trial();
            let needs_whole_run = trial.needs_whole_run(&first.sighting.suspect());
            let fails_gate = entry.standing <= BaselineStanding::Undecided;
            if fails_gate && (erratic.contains(&cause) || needs_whole_run) {
                entry.repeat = Some(command.to_owned());
                let note = "it does not show each time, so its case alone may pass";
                entry = entry.with("note", note);
            }
            add_cause(&mut entry, &cause, &examples);
            entries.push(self.listed(entry, ids));
        }
        entries
    }

    /// The entry that describes `first`, the simplest of the `examples` of a cause.
    fn entry(&self, first: &Example<'_>, examples: &[Example<'_>]) -> Entry {
        let (sighting, finding) = (first.sighting, &first.finding);
        let is_repair = sighting.standing == BaselineStanding::Better;
        let mut entry = Entry::new(sighting.standing, first.title());
        let mut baseline = sides::other(sighting, finding);
        let mut change = sides::wrong(sighting, finding);
        if is_repair {
            std::mem::swap(&mut baseline, &mut change);
        }
        let expected = match finding.aspect {
            Aspect::Aftermath => words::wanted(finding),
            _ => failure_report::expected(finding),
        };
        entry.sides = Some(Sides { expected: words::plain_names(&expected), baseline, change });
        entry.events = failure_report::events(finding);
        // Any other title of a defect already says more than the finding alone does.
        if is_repair || entry.title == mask_volatile(&words::cause(finding)) {
            entry.headline = Some(failure_report::title(finding));
        }
        entry = entry.with("step", steps_in_case(examples, &first.case.id));
        let rule = rule_of_finding(finding, &[first.case.clause()]);
        if let Some(clause) = rule.and_then(|it| self.corpus.clauses.get(it)) {
            entry = entry.with("clause", clause.citation());
        }
        // The insight, which explains many wrong items at once, may be about a defect that both builds have.
        let is_alone = sighting.difference.other.is_none_or(|it| !it.is_wrong());
        if is_alone
            && words::names_cause(finding)
            && let Some(why) = words::insight(finding)
        {
            entry = entry.with("why", why);
        }
        if let Some(request) = sides::request(sighting, finding) {
            entry = entry.with("request", request);
        }
        if let Some(printed) = first.printed() {
            entry = entry.with("printed", printed);
        }
        let (trial, suspect) = (self.suspects.trial(), sighting.suspect());
        if trial.has(&suspect) && !is_repair {
            entry = entry.with("evidence", trial.evidence(&suspect));
        }
        entry
    }
}
