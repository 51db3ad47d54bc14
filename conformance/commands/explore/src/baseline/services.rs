//! Compares two services of which neither is the baseline, for `--against URL`.
//!
//! Each sample runs once on each service. Its pair goes to two [`Builds`], the second with the services exchanged, so
//! that the engine's trial rules out chance in both directions. Results are [told apart by their
//! symptoms](SampleResult::by_symptoms), so whatever only one service gets wrong is "worse" in its direction, and two
//! wrong values in one place are worse in both.

use std::collections::{BTreeMap, BTreeSet};

use lookback_engine::baseline::{Logs, RunPair, Suspects};
use lookback_findings::finding::Tier;
use lookback_gate::baseline::BaselineStanding;
use lookback_reporting::incidents::{Excuse, IncidentKind};

use super::build::SampleResult;
use super::findings::{headlines_in_common, is_firm};
use super::service_difference::{self, Key};
use super::{Build, Builds};
use crate::judge::services::{Service, ServiceComparison, ServiceDifference};
use crate::settings::{CampaignControl, ItemSettings};

/// What one direction has found so far.
#[derive(Default)]
pub(super) struct Tally {
    /// One example of each difference in each standing.
    examples: BTreeMap<(BaselineStanding, Key), ServiceDifference>,
    /// Why programs have ended without a verdict on this service alone.
    early_ends: Vec<String>,
    wrong_alike: BTreeSet<String>,
}

impl<'a> Builds<'a> {
    /// The programs are generated for `leader`, which is the given `service`. Only differences of `tier` or a more
    /// severe one count, and of those only the firm ones unless the run `is_strict`.
    pub(crate) fn of_services(
        [leader, follower]: [&'a Build; 2],
        service: Service,
        tier: Tier,
        is_strict: bool,
        plan: &'a ItemSettings,
        control: &'a CampaignControl,
    ) -> Self {
        let direction = |change, baseline, service| {
            let mut builds = Self::new(change, baseline, tier, is_strict, plan, control);
            builds.service = Some(service);
            if !is_strict {
                builds.driver.suspects().rules.does_harm = &|_, defect| is_firm(defect);
            }
            builds
        };
        let mut reverse = direction(follower, leader, service.other());
        reverse.is_reverse = true;
        Self { reverse: Some(Box::new(reverse)), ..direction(leader, follower, service) }
    }

    /// Notes what `service` gets wrong in the sample of this `first` pair.
    pub(super) fn tally_sample(
        &self,
        service: Service,
        suspects: &Suspects<'_, SampleResult>,
        first: &RunPair<SampleResult>,
    ) {
        let tally = &mut self.state().tally;
        for sighting in suspects.sightings_in(&first.sample) {
            let difference = &sighting.difference;
            let counts = match sighting.standing {
                // The other direction has it.
                BaselineStanding::Better => false,
                // Timing decides whether an incidental check is made at all.
                BaselineStanding::NewlyVisible => {
                    difference.other.is_none()
                        && !difference.id.is_incidental()
                        && difference.defects.iter().any(|it| is_firm(it))
                }
                _ => true,
            };
            if counts
                && let Some((key, example)) = service_difference::of_sighting(service, &sighting, suspects.trial())
            {
                let entry = tally.examples.entry((sighting.standing, key));
                entry.or_insert(example);
            }
        }
        if suspects.early_end(&first.sample) == Some(BaselineStanding::Undecided) {
            tally.early_ends.push(first.change.why_ended());
        }
        if !self.is_reverse {
            let in_common = headlines_in_common(first, suspects.rules.tier);
            tally.wrong_alike.extend(in_common);
        }
    }

    /// Adds all that both directions have found to `comparison`. The other arguments are those of [`Self::entries`] and
    /// [`Self::incidents`].
    pub(crate) async fn conclude_services(
        &self,
        comparison: &mut ServiceComparison,
        has_recovery: bool,
        has_items: bool,
        logs: Logs<'_>,
    ) {
        // Beside another service, the entries only say what was not judged.
        for entry in self.entries(has_recovery, has_items).await {
            let reasons = entry.facts.iter().map(|(_, why)| format!(": {why}"));
            let reason = entry.title + &String::from_iter(reasons);
            comparison.not_judged.insert(reason);
        }
        if let Some(reverse) = &self.reverse {
            reverse.report_tried_samples();
        }
        // If a service's clock no longer advances as told, correct items look wrong.
        if self.clock_errors().await.is_empty() {
            self.add_examples(comparison);
        }
        for (direction, logs) in self.directions().zip([logs, exchanged(logs)]) {
            direction.add_incidents(comparison, logs);
        }
        comparison.differences.sort_by_key(|it| it.tier);
        for direction in self.directions() {
            direction.add_gaps(comparison);
        }
    }

    fn add_examples(&self, comparison: &mut ServiceComparison) {
        let mut examples = BTreeMap::new();
        for direction in self.directions() {
            let tally = &mut direction.state().tally;
            comparison.wrong_alike.append(&mut tally.wrong_alike);
            // Both directions have the same key for a place in which both services are wrong.
            for (key, example) in std::mem::take(&mut tally.examples) {
                examples.entry(key).or_insert(example);
            }
        }
        // The proven ones come first.
        for ((standing, _), example) in examples {
            let proven = &comparison.differences;
            let is_told = proven.iter().any(|it| it.cause == example.cause && it.seen_on == example.seen_on);
            match standing {
                BaselineStanding::Worse => comparison.differences.push(example),
                _ if is_told => {}
                BaselineStanding::Note => drop(comparison.excused.insert(example.headline)),
                BaselineStanding::Unsteady => drop(comparison.unsteady.insert(example.headline)),
                // A difference is usually why the other service did not get that far.
                BaselineStanding::NewlyVisible if !proven.is_empty() => {}
                _ => comparison.unproven.push(example),
            }
        }
    }

    fn add_incidents(&self, comparison: &mut ServiceComparison, logs: Logs<'_>) {
        let Some(service) = self.service else { return };
        for group in self.incidents(logs).groups() {
            let title = group.first.title.clone();
            let example = || service_difference::of_incidents(service, &group);
            match group.first.excuse {
                _ if group.first.kind == IncidentKind::NotJudged => {
                    comparison.left_out.insert(title);
                }
                None => comparison.differences.push(example()),
                Some(Excuse::Unproven) => comparison.unproven.push(example()),
                Some(_) => drop(comparison.wrong_alike.insert(title)),
            }
        }
    }

    /// Adds the early ends of this direction's service, and the losses that no difference can stand for.
    fn add_gaps(&self, comparison: &mut ServiceComparison) {
        let Some(service) = self.service else { return };
        let name = comparison.name_of(service).to_owned();
        for why in &self.state().tally.early_ends {
            let reason = format!("only on {name}, a program ends without a verdict: {why}");
            comparison.not_judged.insert(reason);
        }
        if comparison.differences.is_empty() {
            for group in self.conclude_losses(&mut Vec::new()).unexcused_groups() {
                let reason = format!("only {name} has lost data: {}", group.first.cause);
                comparison.not_judged.insert(reason);
            }
        }
    }
}

/// The logs as the reverse direction needs them.
pub(super) fn exchanged(logs: Logs<'_>) -> Logs<'_> {
    Logs { baseline: logs.change, change: logs.baseline }
}
