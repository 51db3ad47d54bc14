//! Turns the *incidents* of a changed build, such as its crashes, into entries of its comparison with the baseline. An
//! incident fails the comparison unless it has an *excuse*, such as that the baseline has it too.

use lookback_reporting::incidents::{Excuse, Group, Incident, IncidentKind, Incidents};

use super::{BaselineStanding, Entry};

/// Replaces the provisional excuses from [`Incidents::beside`] by the verdicts of the trial, which has repeated the
/// incidents on both builds. `tried` returns the verdict and its evidence, or `None` if the incident was not repeated.
pub fn after_trial(
    mut incidents: Incidents,
    tried: impl Fn(&Incident) -> Option<(BaselineStanding, String)>,
) -> Incidents {
    for incident in incidents.iter_mut() {
        let is_open = matches!(incident.excuse, Some(Excuse::Baseline | Excuse::Unproven));
        if is_open && let Some((standing, evidence)) = tried(incident) {
            incident.excuse = match standing {
                BaselineStanding::Worse => None,
                BaselineStanding::Undecided => Some(Excuse::Unproven),
                _ => Some(Excuse::Baseline),
            };
            incident.evidence = Some(evidence);
        }
    }
    incidents
}

pub(super) fn entry(group: &Group<'_>) -> Entry {
    let standing = match group.first.excuse {
        _ if group.first.kind == IncidentKind::NotJudged => BaselineStanding::LeftOut,
        Some(Excuse::Baseline) => BaselineStanding::Different,
        Some(Excuse::Accepted | Excuse::Expectations) => BaselineStanding::Accepted,
        Some(Excuse::Unproven) => BaselineStanding::Undecided,
        None => BaselineStanding::Worse,
    };
    let mut entry = Entry::new(standing, group.summary());
    for (label, text) in group.facts() {
        entry = entry.with(label, text);
    }
    entry
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::baseline::Comparison;
    use crate::evidence::Evidence;

    fn of_kinds(kinds: &[IncidentKind]) -> Incidents {
        let incident = |kind: &IncidentKind| Incident::new(*kind, format!("{kind:?}"));
        serde_json::from_value(serde_json::json!(Vec::from_iter(kinds.iter().map(incident)))).unwrap()
    }

    /// The evidence of a run that would pass without these incidents.
    fn evidence(incidents: Incidents) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.add_judged("cases", true);
        evidence.add_incidents(incidents);
        evidence
    }

    #[test]
    fn only_the_trial_makes_an_incident_worse_and_it_is_always_shown() {
        use BaselineStanding::{Undecided, Unsteady, Worse};
        use IncidentKind::{Crash, FailedRestart, NotJudged, Unfinished};
        for (of_change, of_baseline, standing, status) in [
            (Crash, &[][..], None, 3),
            (Crash, &[], Some(Undecided), 3),
            (Crash, &[], Some(Worse), 1),
            (Crash, &[Crash], None, 0),
            (Crash, &[Crash], Some(Unsteady), 0),
            (Crash, &[Crash], Some(Worse), 1),
            (Crash, &[FailedRestart, Unfinished, NotJudged], None, 3),
            (FailedRestart, &[], None, 3),
            (Unfinished, &[], None, 3),
            (Unfinished, &[Unfinished], None, 0),
            (NotJudged, &[], None, 0),
        ] {
            let incidents = of_kinds(&[of_change; 2]).beside(&of_kinds(of_baseline));
            let incidents = after_trial(incidents, |_| Some((standing?, String::new())));
            let summary = format!("{of_change:?} (2 times)");
            let evidence = evidence(incidents);
            assert_eq!(evidence.decide().status(), status, "{summary}");
            assert!(evidence.last_lines(None).contains(&summary));
            let comparison = Comparison::default().resting_on(evidence);
            assert_eq!(comparison.exit_status(), status, "{summary}");
            assert!(comparison.text(None).contains(&summary));
        }
    }

    #[test]
    fn a_report_keeps_its_members_beside_the_incidents() {
        let incidents = of_kinds(&[IncidentKind::Crash]);
        let text = incidents.add_to_json(r#"{"version": 1}"#.to_owned());
        let expected = serde_json::json!({
            "version": 1,
            "incidents": [{ "kind": "crash", "title": "Crash" }],
        });
        assert_eq!(text.parse::<serde_json::Value>().unwrap(), expected);
    }
}
