//! What the result of a probe says about its feature.

use lookback_cases::finding::{Finding, Kind};
use lookback_cases::run::Verdict;
use lookback_machine::Feature;

use crate::draw::queue::Support;
use crate::run::recovery::Execution;

impl Execution {
    /// The reason, if the program has ended because the service does not offer something that it needs.
    pub(crate) fn why_unsupported(&self) -> Option<&str> {
        match self.inconclusive_verdict() {
            Some((Verdict::Unsupported, why)) => Some(why),
            _ => None,
        }
    }

    /// What this probe shows of its feature.
    pub(crate) fn support(&self, feature: Feature) -> Support {
        let is_broken = self.all_findings().iter().any(|it| breaks(it, feature));
        match self.inconclusive_verdict() {
            Some((Verdict::Unsupported, _)) => Support::Missing,
            None if !is_broken => Support::Works,
            _ => Support::Broken,
        }
    }

    /// If this is a probe that has failed, the name of its feature for `--lacks`. Features with an operation of their own have
    /// none: a service that accepts the operation offers it.
    pub(crate) fn broken_feature(&self) -> Option<&'static str> {
        let feature = self.probed?;
        if self.inconclusive_verdict().is_some() || self.support(feature) != Support::Broken {
            return None;
        }
        match feature {
            Feature::SystemBackups => Some("system-backups"),
            Feature::IonImports => Some("ion"),
            Feature::CsvImports => Some("csv"),
            Feature::ZstdImports => Some("zstd"),
            _ => None,
        }
    }
}

/// Whether a finding of a probe counts against its feature.
fn breaks(finding: &Finding, feature: Feature) -> bool {
    match finding.kind {
        Kind::NotReturned | Kind::NotCompared => true,
        // Wrong items count against a path only if a path is blamed, and not the live table.
        Kind::Listed { .. } if !feature.is_path() => true,
        _ => finding.blamed.path().is_some(),
    }
}
