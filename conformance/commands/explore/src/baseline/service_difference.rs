//! Words one difference between two services: what each has returned, which is wrong, and what has decided that.

use lookback_case_format::knowledge;
use lookback_command::counted;
use lookback_engine::baseline::{Sighting, Suspect};
use lookback_findings::finding::{Blamed, Tier};
use lookback_gate::baseline::Trial;
use lookback_reporting::incidents::Group;

use super::build::{Defect, SampleResult};
use super::findings::{Discrepancy, is_firm};
use crate::judge::services::{Decider, Service, ServiceDifference, Wrong};

/// Identifies a difference, whichever direction has seen it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    /// The cause on the service of `--endpoint`, if that is wrong.
    endpoint: Option<String>,
    against: Option<String>,
}

/// Orders what `service` has and what the other has as `--endpoint` and `--against`.
fn in_order<T>(service: Service, own: T, of_other: T) -> (T, T) {
    match service {
        Service::Endpoint => (own, of_other),
        Service::Against => (of_other, own),
    }
}

/// Describes a defect that `service` has and the other has not.
pub(super) fn of_sighting(
    service: Service,
    sighting: &Sighting<'_, SampleResult>,
    trial: &Trial<Suspect>,
) -> Option<(Key, ServiceDifference)> {
    let own = Discrepancy::of(sighting)?;
    let defect = *sighting.difference.defects.first()?;
    let rival = rival_of(sighting, defect).map(Discrepancy::of_defect);
    let mut headline = own.headline;
    let (wrong, other_cause, of_other) = match rival {
        None => (service.into(), None, own.sides.baseline),
        Some(rival) => {
            if rival.headline != headline {
                let (first, second) = in_order(service, &headline, &rival.headline);
                headline = format!("{first} / {second}");
            }
            let mut got = rival.sides.change;
            if rival.sides.expected != own.sides.expected {
                got += &format!(" (expected {})", rival.sides.expected);
            }
            (Wrong::Both, Some(rival.title), got)
        }
    };
    let (endpoint, against) = in_order(service, Some(own.title.clone()), other_cause);
    let key = Key { endpoint, against };
    let (endpoint, against) = in_order(service, own.sides.change, of_other);
    let (decided_by, decision) = decision(defect);
    let rule = own.clause.as_deref().and_then(knowledge::clause);
    let difference = ServiceDifference {
        cause: own.title,
        headline,
        tier: own.tier,
        wrong,
        decided_by,
        decision: decision.to_owned(),
        step: own.place,
        expected: own.sides.expected,
        endpoint,
        against,
        rule: rule.map(|it| it.citation()),
        evidence: evidence(trial, &sighting.suspect()),
        repeat: None,
        test: None,
        events: own.events,
        seen_on: service,
    };
    Some((key, difference))
}

/// The other service's own defect in the place of `defect`.
fn rival_of<'a>(sighting: &Sighting<'a, SampleResult>, defect: &Defect) -> Option<&'a Defect> {
    let difference = &sighting.difference;
    let own = sighting.wrong.results.checks.get(difference.id)?;
    own.rival_in(difference.other?, defect)
}

fn decision(defect: &Defect) -> (Decider, &'static str) {
    if !is_firm(defect) {
        let words = "the other service: the model's evidence is weak here, or a doubt allows both";
        return (Decider::OtherService, words);
    }
    let Defect::OfCase(defect) = defect else {
        return (Decider::Model, "the model, which got the same request");
    };
    let finding = &defect.finding;
    let is_about_items = !finding.parts.is_empty();
    match finding.blamed {
        Blamed::LiveTable | Blamed::MisansweredWrite => (
            Decider::LiveTable,
            "the live table: it has other items than the program has written, so no recovery is to blame",
        ),
        Blamed::Path(_) if is_about_items => (
            Decider::Model,
            "the model: its generator knows which items have to come back, and the live table does not explain the result",
        ),
        Blamed::Unjudged if is_about_items => (
            Decider::Model,
            "the model: its generator knows which items have to come back; the live table may be to blame",
        ),
        _ if is_about_items => (Decider::Model, "the model: its generator knows what the program has written"),
        _ => (Decider::Model, "the model's rule for this step"),
    }
}

fn evidence(trial: &Trial<Suspect>, suspect: &Suspect) -> String {
    let noun = match trial.needs_whole_run(suspect) {
        true => "whole run",
        false => "repetition",
    };
    match trial.recurrence(suspect) {
        Some((count, of @ 1..)) => format!("it has recurred in {count} of {}", counted(of, noun)),
        _ => "it has shown in the first run only".to_owned(),
    }
}

/// Describes crashes of `service`, or its work that never ends.
pub(super) fn of_incidents(service: Service, group: &Group<'_>) -> ServiceDifference {
    let first = group.first;
    let own = [group.summary()].into_iter().chain(first.printed.last().cloned());
    let own = Vec::from_iter(own).join(": ");
    let (endpoint, against) = in_order(service, own, "not so, or less often".to_owned());
    ServiceDifference {
        cause: first.cause(),
        headline: first.title.clone(),
        tier: Tier::Behaviour,
        wrong: service.into(),
        decided_by: Decider::OtherService,
        decision: "the other service, which got the same programs".to_owned(),
        step: first.operation.clone().unwrap_or_default(),
        expected: String::new(),
        endpoint,
        against,
        rule: None,
        evidence: String::new(),
        repeat: None,
        test: None,
        events: Vec::new(),
        seen_on: service,
    }
}
