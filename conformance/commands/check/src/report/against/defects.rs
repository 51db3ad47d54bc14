//! Groups the differences between two builds by their likely cause, and words each group. This changes no standing.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::cause::Cause;
use lookback_cases::case::Case;
use lookback_cases::corpus::Corpus;
use lookback_cases::finding::{Aspect, Finding, Insight, Tier, mask_volatile};
use lookback_cases::knowledge::rule_of_finding;
use lookback_cases::pattern::difference::shortened;
use lookback_cases::program::flattened;
use lookback_cases::{story, words};
use lookback_command::counted;
use lookback_gate::baseline::{Entry, Sides, Standing};

use super::sides::{self, SHOWN_CHARS_MAX};
use super::{CaseSighting, Sources};

/// The length limit of a message in a title, in characters.
const TITLE_MESSAGE_CHARS_MAX: usize = 120;
/// How many further steps of its case an entry names.
const STEPS_MAX: usize = 3;

/// The name by which `--accept` covers all differences with the cause of this one.
pub fn name_of_cause(corpus: &Corpus, sighting: &CaseSighting<'_>) -> Option<String> {
    Some(Example::of(corpus, sighting)?.cause().name())
}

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
        let exchange = other.run.trail.exchanges.get(&self.finding.step.position)?;
        let ((status, _), body) = (exchange.response.as_ref()?, exchange.json()?);
        let message = body
            .get("message")
            .or(body.get("Message"))?
            .as_str()
            .map(str::to_owned);
        // A transaction that is cancelled for another reason has got past the check too.
        let is_cancelled = self
            .finding
            .pointer()
            .is_some_and(|it| it.starts_with("/CancellationReasons"))
            && body.get("CancellationReasons").is_none();
        message.filter(|_| *status == 400 && (self.finding.is_wrong_acceptance() || is_cancelled))
    }

    fn cause(&self) -> Cause {
        let lost_check = self.lost_check();
        Cause::of(
            &self.finding,
            lost_check.as_deref(),
            self.title(),
            self.clause(),
        )
    }

    fn title(&self) -> String {
        let cause = mask_volatile(&words::cause(&self.finding));
        match (&self.finding.insight, self.finding.tier()) {
            // These words are made to follow the name of the path.
            (Some(Insight::FailedImport { .. }), Some(Tier::Behaviour)) => {
                format!("import: {cause}")
            }
            _ if self.finding.aspect == Aspect::Aftermath => format!(
                "{} destroys data, although it has to be rejected",
                self.finding.operation()
            ),
            // The baseline may have rejected the request for a wrong reason, which a title must not ask for.
            _ => match self
                .lost_check()
                .filter(|_| self.sighting.standing == Standing::Better)
            {
                Some(message) => {
                    let message = mask_volatile(&words::plain_names(&message));
                    format!("{cause}: {}", shortened(&message, TITLE_MESSAGE_CHARS_MAX))
                }
                None => cause,
            },
        }
    }

    /// The example in one line, below an entry about the case `id`.
    fn outline(&self, id: &str) -> (String, String) {
        let case = (self.case.id != id).then(|| format!("{}, ", self.case.id));
        let text = format!(
            "{}{}: {}",
            case.unwrap_or_default(),
            words::step(&self.finding),
            words::difference(&self.finding)
        );
        (
            "also".to_owned(),
            shortened(&words::plain_names(&text), SHOWN_CHARS_MAX),
        )
    }

    /// The clause that tells its cause from others with the same title. It is part of the name of an entry, which must not change.
    fn clause(&self) -> &str {
        let of_path = self
            .finding
            .recovery_path()
            .filter(|_| self.case.has_shared_table() || self.case.kind().is_fixed());
        let of_path = of_path.map(|it| it.guarantee_clause());
        (self.finding.clause.as_deref().or(of_path)).unwrap_or(self.case.clause())
    }

    /// Less is more important.
    fn rank(&self) -> (Tier, bool) {
        (
            if self.sighting.is_crash() {
                Tier::Data
            } else {
                self.sighting.difference.tier
            },
            self.finding.recovery_path().is_none(),
        )
    }

    /// Less is plainer.
    fn intricacy(&self) -> (bool, usize, &str, Option<usize>) {
        let is_generated = self.case.has_generated_data() || self.case.kind().is_fixed();
        (
            is_generated,
            flattened(&self.case.steps).len(),
            &self.case.id,
            self.finding.step.index.or(Some(usize::MAX)),
        )
    }
}

fn ids_of(examples: &[Example<'_>]) -> Vec<String> {
    let mut ids = Vec::from_iter(examples.iter().map(|it| it.case.id.clone()));
    ids.dedup();
    ids
}

/// Makes the last fact of a failing entry the option that accepts all its causes.
fn add_cause(entry: &mut Entry, cause: &Cause, examples: &[Example<'_>]) {
    entry.is_grave |= examples
        .iter()
        .any(|it| it.sighting.is_grave_and_uncompared());
    if entry.standing <= Standing::Undecided {
        let earlier = entry.facts.extract_if(.., |it| it.0 == "accept").next();
        let start = earlier.map_or("--accept ".to_owned(), |it| it.1 + ",");
        entry
            .facts
            .push(("accept".to_owned(), start + &cause.name()));
    }
}

impl Sources<'_> {
    /// An entry for each cause. `command` repeats the whole run.
    pub(super) fn defects(&self, command: &str) -> Vec<Entry> {
        let sightings = self.suspects.sightings();
        let examples = sightings
            .iter()
            .filter_map(|it| Example::of(self.corpus, it));
        let mut groups = BTreeMap::<Standing, BTreeMap<Cause, Vec<Example<'_>>>>::new();
        for example in examples {
            let of_standing = groups.entry(example.sighting.standing).or_default();
            of_standing
                .entry(example.cause())
                .or_default()
                .push(example);
        }
        // A defect that depends on chance or on earlier work is proven in some cases, and left open in others.
        let mut undecided = groups.remove(&Standing::Undecided).unwrap_or_default();
        let worse = groups
            .get(&Standing::Worse)
            .into_iter()
            .flat_map(BTreeMap::keys);
        let erratic =
            BTreeSet::from_iter(worse.filter(|it| undecided.remove(it).is_some()).cloned());
        groups.insert(Standing::Undecided, undecided);
        let mut entries = Vec::<Entry>::new();
        for (standing, causes) in groups {
            let (mut causes, start) = (Vec::from_iter(causes), entries.len());
            causes.sort_by_cached_key(|(_, examples)| examples.iter().map(Example::rank).min());
            for (cause, mut examples) in causes {
                examples.sort_by(|a, b| a.intricacy().cmp(&b.intricacy()));
                let (ids, Some(first)) = (ids_of(&examples), examples.first()) else {
                    continue;
                };
                // A cause that shows only where a more important one does, and first in the same case, is most likely a part of it.
                let has_it = |it: &&mut Entry| {
                    it.cases.first() == ids.first() && ids.iter().all(|id| it.cases.contains(id))
                };
                let is_own_rule = matches!(cause, Cause::Unchecked(_));
                if let Some(whole) = entries
                    .iter_mut()
                    .skip(start)
                    .find(has_it)
                    .filter(|_| !is_own_rule)
                {
                    whole.facts.push(first.outline(&first.case.id));
                    add_cause(whole, &cause, &examples);
                    continue;
                }
                let mut entry = self.entry(Entry::new(standing, first.title()), &examples);
                let mut titles = BTreeSet::from([first.title()]);
                let others = examples.iter().filter(|it| titles.insert(it.title()));
                entry
                    .facts
                    .extend(others.map(|it| it.outline(&first.case.id)));
                let needs_all = |it: &Example<'_>| {
                    self.suspects
                        .trial()
                        .needs_whole_run(&it.sighting.suspect())
                };
                if standing <= Standing::Undecided && (erratic.contains(&cause) || needs_all(first))
                {
                    entry.repeat = Some(command.to_owned());
                    entry = entry.with(
                        "note",
                        "it does not show each time, so its case alone may pass",
                    );
                }
                add_cause(&mut entry, &cause, &examples);
                entries.push(self.listed(entry, ids));
            }
        }
        entries
    }

    fn entry(&self, mut entry: Entry, examples: &[Example<'_>]) -> Entry {
        let Some(
            example @ Example {
                sighting, finding, ..
            },
        ) = examples.first()
        else {
            return entry;
        };
        let [mut baseline, mut change] =
            [sides::other, sides::wrong].map(|it| it(sighting, finding));
        if entry.standing == Standing::Better {
            std::mem::swap(&mut baseline, &mut change);
        }
        entry.sides = Some(Sides {
            expected: words::plain_names(&match finding.aspect {
                Aspect::Aftermath => words::wanted(finding),
                _ => story::expected(finding),
            }),
            baseline,
            change,
        });
        entry.events = story::events(finding);
        // Any other title already says more than the finding alone does.
        if entry.title == mask_volatile(&words::cause(finding)) {
            entry.headline = Some(story::title(finding));
        }
        let of_case = examples
            .iter()
            .take_while(|it| it.case.id == example.case.id);
        let mut steps = Vec::from_iter(of_case.map(|it| words::step(&it.finding)));
        steps.dedup();
        if let Some(count @ 1..) = steps.len().checked_sub(STEPS_MAX) {
            steps.splice(
                STEPS_MAX..,
                [format!("and {}", counted(count, "more step"))],
            );
        }
        let rule = rule_of_finding(finding, &[example.case.clause()]);
        let clause = rule.and_then(|it| self.corpus.clauses.get(it));
        let request = sides::request(sighting, finding);
        let run = &sighting.wrong.run;
        let printed = run.failure.as_ref().and_then(|it| it.first());
        let printed = printed.filter(|it| {
            it.step == finding.step && finding.got.reply().is_some_and(|it| it.status >= 500)
        });
        let last_lines = |it: &Finding| {
            it.printed
                .split_at(it.printed.len().saturating_sub(3))
                .1
                .join("\n")
        };
        // The insight may be about a defect that the other build has too.
        let is_alone = sighting.difference.other.is_none_or(|it| !it.is_wrong());
        let why = words::insight(finding).filter(|_| is_alone && words::names_cause(finding));
        let (trial, suspect) = (self.suspects.trial(), sighting.suspect());
        let facts = [
            ("step", Some(steps.join("\n"))),
            (
                "clause",
                clause.map(|it| format!("{} ({})", it.statement, it.id)),
            ),
            ("why", why),
            ("request", request),
            (
                "printed",
                printed.map(last_lines).filter(|it| !it.is_empty()),
            ),
            (
                "evidence",
                trial
                    .has(&suspect)
                    .then(|| trial.evidence(&suspect))
                    .filter(|_| entry.standing != Standing::Better),
            ),
        ];
        let facts = facts
            .into_iter()
            .filter_map(|(label, text)| Some((label, text?)));
        facts.fold(entry, |entry, (label, text)| entry.with(label, text))
    }
}
