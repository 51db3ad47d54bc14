//! The incidents of a changed build, as entries of its comparison with the baseline.

use lookback_reporting::incidents::{Excuse, Group, IncidentKind};

use super::{Entry, Standing};

pub(super) fn entry(group: &Group<'_>) -> Entry {
    let summary = group.summary();
    let mut entry = match (group.first.kind, group.first.excuse) {
        (IncidentKind::NotJudged, _) => Entry::new(Standing::LeftOut, summary),
        (_, Some(Excuse::Baseline)) => Entry::new(Standing::Different, summary),
        (_, Some(Excuse::Accepted | Excuse::Expectations)) => {
            Entry::new(Standing::Accepted, summary)
        }
        (_, None) => Entry::new(Standing::Worse, summary).with("baseline", "never"),
    };
    for (label, text) in group.facts() {
        entry = entry.with(label, text);
    }
    entry
}

#[cfg(test)]
mod tests {
    use lookback_reporting::incidents::{Incident, Incidents};

    use super::*;
    use crate::baseline::Comparison;
    use crate::evidence::Evidence;

    fn of_kinds(kinds: &[IncidentKind]) -> Incidents {
        let incident = |kind: &IncidentKind| Incident::new(*kind, format!("{kind:?}"));
        serde_json::from_value(serde_json::json!(Vec::from_iter(
            kinds.iter().map(incident)
        )))
        .unwrap()
    }

    /// The evidence of a run that would pass without these incidents.
    fn evidence(incidents: Incidents) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.add_judged("cases", true);
        evidence.add_incidents(incidents);
        evidence
    }

    #[test]
    fn an_incident_fails_a_gate_unless_the_baseline_has_its_like_and_is_always_shown() {
        use IncidentKind::{Crash, FailedRestart, NotJudged, Unfinished};
        for (of_change, of_baseline, status) in [
            (Crash, &[][..], 1),
            (Crash, &[Crash], 0),
            (Crash, &[FailedRestart, Unfinished, NotJudged], 1),
            (FailedRestart, &[], 1),
            (Unfinished, &[], 1),
            (Unfinished, &[Unfinished], 0),
            (NotJudged, &[], 0),
        ] {
            let incidents = of_kinds(&[of_change; 2]).beside(&of_kinds(of_baseline));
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
