//! Chooses the cases of a run.

use std::path::Path;

use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::{Corpus, CorpusError};
use lookback_case_format::program::GENERATED;
use lookback_case_format::recovery_paths;
use lookback_command::CommandError;
use lookback_findings::finding::Tier;
use lookback_stored_files::expectations::OWN;
use wildmatch::WildMatch;

use super::{PathCases, Promise, SmokeProfile};
use crate::report::levels::Level;

const NO_MATCH: &str = "no case matches; `lookback cases` lists them";

/// The criteria that a case must meet to be run. The default selects every case.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Case ids; empty for any.
    pub ids: Vec<String>,
    /// Patterns for [`filter_matches`], one of which must match; empty for any.
    pub filters: Vec<String>,
    /// The conformance level that the case must belong to.
    pub level: Option<Level>,
    /// Whether the cases of the levels that `level` builds on are selected too.
    pub has_lower_levels: bool,
    /// The least severe kind of difference (data, behaviour or wording) that counts. Cases that check only less severe
    /// kinds are excluded.
    pub tier: Tier,
    /// If set, the case must belong to this profile.
    pub smoke: Option<SmokeProfile>,
    /// If set, the case must belong to `--profile gate`, which is derived from this smoke profile.
    pub gate: Option<SmokeProfile>,
    /// If set, the case must be about this recovery path.
    pub path: Option<PathCases>,
    /// Whether the case must belong to the sample of a promise.
    pub is_of_promises: bool,
}

impl Selection {
    /// The cases that meet the criteria, in their given order.
    ///
    /// # Errors
    /// An id or a filter is unknown, or no case is left.
    pub fn apply<'a>(&self, cases: &'a [Case]) -> Result<Vec<&'a Case>, CommandError> {
        for id in &self.ids {
            find_case(cases, id)?;
        }
        if let Some(filter) = self.unused_filters(&Vec::from_iter(Case::ids(cases))).next() {
            return Err(CommandError(format!("--filter {filter}: {NO_MATCH}")));
        }
        let selected: Vec<&Case> = cases.iter().filter(|case| self.includes(case)).collect();
        if !selected.is_empty() {
            return Ok(selected);
        }
        let why = if self.path.is_some() {
            "no selected case is about that --path; `lookback cases --path NAME` lists them"
        } else if self.smoke.is_some() {
            "no case of the smoke profile matches; give --profile quick or --profile full"
        } else if self.tier == Tier::Data {
            "no selected case compares items, which --tier data requires; `lookback cases` lists the cases"
        } else if !self.ids.is_empty() && !self.filters.is_empty() {
            "no case matches both --case and --filter; to run all of them, give each as a --filter"
        } else {
            NO_MATCH
        };
        Err(CommandError(why.to_owned()))
    }

    pub fn includes(&self, case: &Case) -> bool {
        let is_of_level = |asked: Level| {
            Level::of(case).is_some_and(|own| own == asked || (self.has_lower_levels && asked.builds_on(own.name)))
        };
        (self.ids.is_empty() || self.ids.contains(&case.id))
            && self.level.is_none_or(is_of_level)
            && self.smoke.as_ref().is_none_or(|it| it.includes(&case.id))
            && self.path.is_none_or(|it| it.includes(case))
            && self.gate.as_ref().is_none_or(|it| it.gate_includes(case))
            && (!self.is_of_promises || Promise::is_sampled(&case.id) || case.id.starts_with(GENERATED))
            && recovery_paths::tier_of(case) <= self.tier
            && self.passes_filters(&case.id)
    }

    pub(crate) fn passes_filters(&self, id: &str) -> bool {
        self.filters.is_empty() || self.filters.iter().any(|it| filter_matches(it, id))
    }

    /// Removes the cases that take too long, unless cases were requested by id.
    ///
    /// # Errors
    /// No case is left.
    pub(crate) fn drop_slow_cases(
        &self,
        cases: &mut Vec<&Case>,
        has_time_for: impl Fn(&Case) -> bool,
    ) -> Result<(), CommandError> {
        cases.retain(|case| !self.ids.is_empty() || has_time_for(case));
        if cases.is_empty() {
            return Err(CommandError(NO_MATCH.to_owned()));
        }
        Ok(())
    }

    /// The filters that match none of these ids.
    pub(crate) fn unused_filters(&self, ids: &[&str]) -> impl Iterator<Item = &String> {
        self.filters.iter().filter(|filter| !ids.iter().any(|id| filter_matches(filter, id)))
    }

    /// Whether cases are chosen by their ids or by patterns.
    pub(crate) fn is_by_name(&self) -> bool {
        !self.ids.is_empty() || !self.filters.is_empty()
    }
}

/// Adds the cases of a user's file to the corpus under `id`, and returns their ids.
///
/// # Errors
/// The file is unreadable or invalid.
pub fn add_case_file(corpus: &mut Corpus, path: &Path, id: &str) -> Result<Vec<String>, CommandError> {
    let text = lookback_command::read(path)
        .map_err(|error| CommandError(format!("--case-file {}: {error}", path.display())))?;
    let cases =
        load::parse_all(id, &path.display().to_string(), &text).map_err(|error| CorpusError::Cases(vec![*error]))?;
    let ids = cases.iter().map(|case| case.id.clone()).collect();
    corpus.cases.extend(cases);
    Ok(ids)
}

/// The id of the case in a user's file.
pub fn case_file_id(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    format!("{OWN}{}", name.trim_end_matches(".json").trim_end_matches(".case"))
}

/// The case with this id.
///
/// # Errors
/// The id is unknown.
pub fn find_case<'a>(cases: &'a [Case], id: &str) -> Result<&'a Case, CommandError> {
    if let Some(case) = cases.iter().find(|case| case.id == id) {
        return Ok(case);
    }
    // Prefer cases of the same group, because typos are more likely in the name than in the group.
    let nearest = cases.iter().min_by_key(|case| {
        let is_other_group = id.split('/').next() != Some(case.capability());
        (is_other_group, strsim::levenshtein(&case.id, id))
    });
    let suggestion = match nearest {
        Some(case) if id.contains('/') || case.id.contains(id) => {
            format!("; did you mean {}?", case.id)
        }
        // Reports also print the ids of clauses.
        _ if id == id.to_uppercase() => format!("; for the cases of a clause, use --explain {id}"),
        _ => String::new(),
    };
    Err(CommandError(format!("there is no case {id}{suggestion} (`lookback cases` lists them)")))
}

/// A filter with `*` or `?` must match the whole id; any other filter matches a substring.
pub fn filter_matches(filter: &str, id: &str) -> bool {
    if filter.contains(['*', '?']) { WildMatch::new(filter).matches(id) } else { id.contains(filter) }
}

#[cfg(test)]
mod tests {
    use super::filter_matches;

    #[test]
    fn a_filter_without_wildcards_matches_a_substring() {
        assert!(filter_matches("store/act", "restore/active"));
        assert!(!filter_matches("stored", "restore/active"));
    }

    #[test]
    fn a_filter_with_wildcards_matches_the_whole_id() {
        assert!(filter_matches("restore/*", "restore/active"));
        assert!(filter_matches("*/act??e", "restore/active"));
        assert!(!filter_matches("store/*", "restore/active"));
        assert!(filter_matches("*", ""));
    }

    #[test]
    fn many_wildcards_do_not_backtrack_exponentially() {
        assert!(!filter_matches(&format!("{}b", "*a".repeat(40)), &"a".repeat(80)));
    }
}
