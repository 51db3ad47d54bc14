//! Decides from the result of a *probe*, a short program that tests one [`Feature`], whether that feature works, is
//! broken or is missing. The search uses this to choose the features of later programs.

use lookback_machine::Feature;
use lookback_runner::run::Verdict;

use crate::run::recovery::Execution;
use crate::settings::Support;

impl Execution {
    /// The reason, if the program has ended because the service does not offer something that it needs.
    pub(crate) fn why_unsupported(&self) -> Option<String> {
        match self.inconclusive_verdict() {
            Some((Verdict::Unsupported, why)) => Some(why.text),
            _ => None,
        }
    }

    /// Whether this probe shows `feature` to be working, broken or missing.
    pub(crate) fn support(&self, feature: Feature) -> Support {
        let is_broken = self.all_findings().iter().any(|it| feature.is_broken_by(it));
        match self.inconclusive_verdict() {
            Some((Verdict::Unsupported, _)) => Support::Missing,
            None if !is_broken => Support::Works,
            // A finding counts against the feature, or the probe has ended without a verdict, for example at a
            // time-out.
            _ => Support::Broken,
        }
    }

    /// If this is a probe that has shown its feature to be broken, the name by which `--lacks` can declare that feature
    /// missing.
    ///
    /// Only four features get a name here. They have no API operation of their own, so when their probe fails, the
    /// service may simply not offer them. For example, a service may have ImportTable and yet not read CSV.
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
