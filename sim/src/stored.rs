//! Reads the plans and results of releases before 0.10.0, which have one planted bug in the name of their profile.

use serde::Deserialize;

use crate::bugs::PlantedBug;
use crate::campaign::Kind;

/// Removes `+BUG` from the name of a profile, and returns that bug.
pub(crate) fn take_bug(profile: &mut String) -> Option<PlantedBug> {
    let bug = PlantedBug::FirstRecordOfASegmentSkipped;
    let without_bug = profile.strip_suffix(&format!("+{}", bug.name()))?;
    *profile = without_bug.to_owned();
    Some(bug)
}

/// A [`Kind`] as any release has written it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredKind {
    profile: String,
    #[serde(default)]
    mutant: Option<PlantedBug>,
}

impl From<StoredKind> for Kind {
    fn from(mut stored: StoredKind) -> Self {
        let mutant = stored.mutant.or(take_bug(&mut stored.profile));
        Self { profile: stored.profile, mutant }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Plan, Profile};

    const STORED_NAME: &str = "swarm+hybrid+first-record-of-a-segment-skipped";
    const BUG: PlantedBug = PlantedBug::FirstRecordOfASegmentSkipped;

    #[test]
    fn a_plan_with_its_bug_in_the_name_of_its_profile_plants_that_bug() {
        let plan = Plan::new(1, Profile::named("swarm+hybrid", 1).unwrap());
        let stored = plan.to_json().replace("swarm+hybrid", STORED_NAME);
        assert_eq!(Plan::from_json(&stored), Ok(plan.with_bug(BUG)));
    }

    #[test]
    fn results_with_their_bug_in_the_name_of_their_profile_keep_that_bug() {
        let kind: Kind = serde_json::from_value(serde_json::json!({ "profile": STORED_NAME })).unwrap();
        assert_eq!((kind.profile.as_str(), kind.mutant), ("swarm+hybrid", Some(BUG)));
    }
}
