//! Compares the runs of one case on two builds of a service, down to single attributes and members.
//!
//! Everything that a run gets wrong has an *address*: the step, the check within the step, and then the key and the attribute, or
//! the member of the response. What is wrong covers all addresses below it: a build that lacks an item is not right about its
//! attributes. Another run is right at an address if it has made that check, and nothing that it gets wrong covers the address.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::finding::{
    Finding, Got, Kind, Place, Read, StepKind, Tier, Wanted, WrongPart, mask_volatile,
};
use crate::verdict::reason::ReasonKind;
use crate::verdict::{CaseResult, Verdict};

/// The check that a step makes first if it compares items. Its other checks depend on the result.
const ITEMS: &str = "items";
const RESPONSE: &str = "response";
/// How much of a pattern identifies it. The names of a run vary in length, which shifts the end of a truncated one.
const PATTERN_CHARS_MAX: usize = 150;

pub type Address = Vec<String>;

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

    fn got(&self) -> &Got {
        self.part().map_or(&self.finding.got, |it| &it.got)
    }

    /// The finding, with this defect as its example.
    pub fn example(&self) -> Finding {
        let mut finding = Finding::clone(&self.finding);
        if let Some(part) = self.part() {
            (finding.wanted, finding.got) = (part.wanted.clone(), part.got.clone());
        }
        finding
    }

    /// Whether the baseline's path has only passed on what its live table had wrong, and this path returns something else.
    fn departs_from(&self, passed_on: &Self) -> bool {
        let is_other = || {
            let [own, other] =
                [self, passed_on].map(|it| mask_volatile(&format!("{:?}", it.got())));
            own != other
        };
        passed_on.finding.blamed.is_live_table()
            && self.finding.recovery_path().is_some()
            && self.part().is_some_and(|it| !it.within.is_empty())
            && is_other()
    }
}

/// What one run shows at the address of another run's defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seen {
    Right,
    Wrong,
    /// The run lacks the feature, has stopped earlier, or gets a larger whole wrong.
    Unreached,
}

/// One run of a case, with all that it gets wrong.
#[derive(Clone, Debug)]
pub struct Examined {
    pub run: CaseResult,
    pub defects: BTreeMap<Address, Defect>,
}

impl Examined {
    pub fn new(run: CaseResult) -> Self {
        let reported = run.failure.iter().flat_map(|it| it.counted());
        let mut defects = BTreeMap::new();
        for finding in reported.chain(&run.trail.refusals) {
            if finding.tier().is_none() {
                continue;
            }
            let (shared, base) = (Arc::new(finding.clone()), address(finding));
            let mut add = |address, part| {
                let finding = shared.clone();
                defects.entry(address).or_insert(Defect { finding, part });
            };
            for (position, part) in finding.parts.iter().enumerate() {
                let below = part.key.iter().chain(&part.within).cloned();
                add(base.iter().cloned().chain(below).collect(), Some(position));
            }
            if finding.parts.is_empty() {
                add(base, None);
            }
        }
        Self { run, defects }
    }

    /// What this run gets wrong at an address, or above it.
    pub fn covering(&self, address: &[String]) -> Option<&Defect> {
        (1..=address.len()).find_map(|length| self.defects.get(address.get(..length)?))
    }

    /// What this run gets wrong below an address.
    pub fn below<'a>(&'a self, address: &'a Address) -> impl Iterator<Item = &'a Defect> {
        let later = self.defects.range(address.clone()..);
        let below = later.take_while(|(it, _)| it.starts_with(address));
        below.map(|(_, defect)| defect)
    }

    /// What this run shows where `other` has a defect.
    pub fn shows(&self, other: &Self, address: &Address, defect: &Defect) -> Seen {
        match self.defects.get(address) {
            Some(own) if !defect.departs_from(own) => Seen::Wrong,
            Some(_) => Seen::Right,
            None if self.covering(address).is_none()
                && self.has_checked(other, address, defect) =>
            {
                Seen::Right
            }
            None => Seen::Unreached,
        }
    }

    fn has_checked(&self, other: &Self, address: &[String], defect: &Defect) -> bool {
        let (trail, step) = (&self.run.trail, &defect.finding.step);
        // The two runs have not expected the same of such an item.
        if defect
            .key()
            .is_some_and(|it| trail.diverged_keys.contains(it))
        {
            return false;
        }
        // Any step may have led to it.
        if step.index.is_none() && !step.position.is_empty() {
            return !trail.steps.is_empty() && !other.went_further_than(self);
        }
        match (trail.steps.get(&step.position), address.get(..2)) {
            (None, _) => false,
            (Some(true), _) | (_, None) => true,
            (Some(false), Some(check)) => {
                check.ends_with(&[ITEMS.to_owned()]) || self.below(&check.to_vec()).next().is_some()
            }
        }
    }

    fn went_further_than(&self, other: &Self) -> bool {
        let mut steps = self.run.trail.steps.keys();
        steps.any(|it| !other.run.trail.steps.contains_key(it))
    }

    /// The defects of this tier or a more severe one.
    pub fn defects_up_to(&self, tier: Tier) -> impl Iterator<Item = (&Address, &Defect)> {
        let defects = self.defects.iter();
        defects.filter(move |(_, it)| it.finding.tier() <= Some(tier))
    }

    /// What this run gets wrong, and the baseline right.
    pub fn worse_than<'a>(
        &'a self,
        baseline: &'a Self,
        tier: Tier,
    ) -> impl Iterator<Item = (&'a Address, &'a Defect)> {
        self.defects_up_to(tier)
            .filter(|(address, it)| baseline.shows(self, address, it) == Seen::Right)
    }

    /// Why this run has no verdict on steps that the baseline has one on, unless a defect or mere latency is the reason.
    pub fn unjudged_beside(&self, baseline: &Self) -> Option<&str> {
        let ending = self.run.failure.as_ref().and_then(|it| it.ending());
        let why = match (self.run.verdict, ending) {
            (_, Some((_, why))) => why,
            (Verdict::Pass | Verdict::Fail, None) => return None,
            _ => self.run.reason.as_deref()?,
        };
        let is_latency = ReasonKind::parse(why) == ReasonKind::TransientStatusMissed;
        (!is_latency && baseline.went_further_than(self)).then_some(why)
    }
}

/// The address of a finding, below which its parts are.
fn address(finding: &Finding) -> Address {
    let step = &finding.step;
    let mut address = vec![match step.index {
        None if !step.position.is_empty() => format!("{} {}", step.position, step.operation()),
        _ => step.position.clone(),
    }];
    let pointer = finding.wildcard_pointer().unwrap_or_default();
    let members = pointer.split('/').skip(1);
    let is_other_error =
        finding.got.reply().is_some_and(|it| it.error.is_some()) && !finding.is_wrong_rejection();
    let below: Vec<&str> = match &finding.place {
        _ if finding.got == Got::OtherFormat => vec!["format"],
        Place::Read(read) if *read != Read::default() => {
            return [address, vec![format!("{read:?}")]].concat();
        }
        _ if step.kind == StepKind::GeneratedWrites && !finding.parts.is_empty() => vec!["writes"],
        _ if !finding.parts.is_empty() => vec![ITEMS],
        // Which of several allowed responses comes closest may differ between builds.
        _ if !finding.variants.is_empty() && !finding.is_wrong_status_or_error() => vec![RESPONSE],
        _ if finding.kind == Kind::NotReturned || finding.wanted == Wanted::ReadableFiles => vec![],
        Place::Member(_) if !pointer.is_empty() => {
            [RESPONSE, "body"].into_iter().chain(members).collect()
        }
        Place::Error | Place::Status if is_other_error => vec![RESPONSE],
        Place::Message => vec![RESPONSE, "message"],
        Place::Header(name) => vec![RESPONSE, "header", name],
        Place::Rate => vec!["rate"],
        _ => vec![],
    };
    address.extend(below.into_iter().map(str::to_owned));
    // Each item that a response lacks is a defect of its own.
    if let (Wanted::Element(pattern), Some(Tier::Data)) = (&finding.wanted, finding.tier()) {
        let pattern = mask_volatile(&pattern.json);
        address.push(pattern.chars().take(PATTERN_CHARS_MAX).collect());
    }
    address
}

#[cfg(test)]
mod tests;
