//! Chooses the cases of a run.

use std::path::{Path, PathBuf};

use lookback_cases::case::{Case, load};
use lookback_cases::corpus::{Corpus, CorpusError};
use lookback_cases::expectations::OWN;
use lookback_cases::finding::Tier;
use wildmatch::WildMatch;

use super::{Promise, SmokeProfile};
use crate::report::levels::Level;

/// Why the requested cases cannot be run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SelectionError {
    /// No case has this id.
    #[error("there is no case {id}{} (`lookback cases` lists them)", suggestion(.id, .nearest.as_deref()))]
    UnknownCase {
        /// The requested id.
        id: String,
        /// The most similar id that exists.
        nearest: Option<String>,
    },
    /// No id matches this pattern, whatever the other criteria are.
    #[error("--filter {0}: no case matches; `lookback cases` lists them")]
    UnknownFilter(String),
    /// The criteria exclude every case.
    #[error("no case matches; `lookback cases` lists them")]
    Empty,
    /// The other criteria exclude every case of the smoke profile.
    #[error("no case of the smoke profile matches; give --profile quick or --profile full")]
    NotInSmoke,
    /// `--tier data` was given, but no selected case compares items.
    #[error(
        "no selected case compares items, which --tier data requires; `lookback cases` lists the cases"
    )]
    NoData,
    /// A case file cannot be read.
    #[error("--case-file {0}: {1}")]
    Unreadable(PathBuf, std::io::Error),
    /// A case file is invalid.
    #[error(transparent)]
    Invalid(CorpusError),
}

fn suggestion(id: &str, nearest: Option<&str>) -> String {
    match nearest {
        Some(id) => format!("; did you mean {id}?"),
        // Reports also print the ids of clauses.
        None if id == id.to_uppercase() => {
            format!("; for the cases of a clause, use --explain {id}")
        }
        None => String::new(),
    }
}

/// The criteria that a case must meet to be run. The default selects every case.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Selection {
    /// Case ids; empty for any.
    pub ids: Vec<String>,
    /// Patterns for [`filter_matches`], one of which must match; empty for any.
    pub filters: Vec<String>,
    /// The conformance level that the case must belong to.
    pub level: Option<Level>,
    /// Whether the cases of the levels that `level` builds on are selected too.
    pub has_lower_levels: bool,
    /// The least severe kind of difference (data, behaviour or wording) that counts. Cases that check only less severe kinds
    /// are excluded.
    pub tier: Tier,
    /// If set, the case must belong to this profile.
    pub smoke: Option<SmokeProfile>,
    /// If set, the case must belong to the profile for pull requests that follows from this one.
    pub gate: Option<SmokeProfile>,
    /// Whether the case must belong to the sample of a promise.
    pub is_of_promises: bool,
}

impl Selection {
    /// The cases that meet the criteria, in their given order.
    ///
    /// # Errors
    /// An id or a filter is unknown, or no case is left.
    pub fn apply<'a>(&self, cases: &'a [Case]) -> Result<Vec<&'a Case>, SelectionError> {
        for id in &self.ids {
            find_case(cases, id)?;
        }
        if let Some(filter) = self.unused_filters(&Vec::from_iter(cases)).next() {
            return Err(SelectionError::UnknownFilter(filter.clone()));
        }
        let selected: Vec<&Case> = cases.iter().filter(|case| self.includes(case)).collect();
        match (selected.is_empty(), self.tier) {
            (false, _) => Ok(selected),
            (true, _) if self.smoke.is_some() => Err(SelectionError::NotInSmoke),
            (true, Tier::Data) => Err(SelectionError::NoData),
            (true, _) => Err(SelectionError::Empty),
        }
    }

    /// Whether a case meets the criteria.
    pub fn includes(&self, case: &Case) -> bool {
        (self.ids.is_empty() || self.ids.contains(&case.id))
            && self.level.is_none_or(|level| {
                Level::of(case).is_some_and(|it| {
                    it == level || (self.has_lower_levels && level.builds_on(it.name))
                })
            })
            && self.smoke.as_ref().is_none_or(|it| it.includes(case))
            && self.gate.as_ref().is_none_or(|it| it.gate_includes(case))
            && (!self.is_of_promises || Promise::is_sampled(&case.id))
            && Tier::of_case(case) <= self.tier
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
    ) -> Result<(), SelectionError> {
        cases.retain(|case| !self.ids.is_empty() || has_time_for(case));
        if cases.is_empty() {
            Err(SelectionError::Empty)
        } else {
            Ok(())
        }
    }

    /// The filters that match none of these cases.
    pub(crate) fn unused_filters(&self, cases: &[&Case]) -> impl Iterator<Item = &String> {
        self.filters
            .iter()
            .filter(|filter| !cases.iter().any(|case| filter_matches(filter, &case.id)))
    }

    /// Whether cases are chosen by their ids or by patterns.
    pub(crate) fn is_by_name(&self) -> bool {
        !self.ids.is_empty() || !self.filters.is_empty()
    }
}

/// Adds the cases of a user's file to the corpus, and returns their ids.
///
/// # Errors
/// The file is unreadable or invalid.
pub fn add_case_file(corpus: &mut Corpus, path: &Path) -> Result<Vec<String>, SelectionError> {
    add_case_file_as(corpus, path, &case_file_id(path))
}

/// Like [`add_case_file`], under another id than [`case_file_id`].
pub fn add_case_file_as(
    corpus: &mut Corpus,
    path: &Path,
    id: &str,
) -> Result<Vec<String>, SelectionError> {
    let text = lookback_command::read(path)
        .map_err(|error| SelectionError::Unreadable(path.to_owned(), error))?;
    let cases = load::parse_all(id, &path.display().to_string(), &text)
        .map_err(|error| SelectionError::Invalid(CorpusError::Cases(vec![*error])))?;
    let ids = cases.iter().map(|case| case.id.clone()).collect();
    corpus.cases.extend(cases);
    Ok(ids)
}

/// The id of the case in a user's file.
pub fn case_file_id(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    format!(
        "{OWN}{}",
        name.trim_end_matches(".json").trim_end_matches(".case")
    )
}

/// The case with this id.
///
/// # Errors
/// The id is unknown.
pub fn find_case<'a>(cases: &'a [Case], id: &str) -> Result<&'a Case, SelectionError> {
    cases.iter().find(|case| case.id == id).ok_or_else(|| {
        // Prefer cases of the same group, because typos are more likely in the name than in the group.
        let nearest = cases.iter().min_by_key(|case| {
            let is_other_group = id.split('/').next() != Some(case.capability());
            (is_other_group, strsim::levenshtein(&case.id, id))
        });
        let is_near = |it: &&Case| id.contains('/') || it.id.contains(id);
        SelectionError::UnknownCase {
            id: id.to_owned(),
            nearest: nearest.filter(is_near).map(|case| case.id.clone()),
        }
    })
}

/// A filter with `*` or `?` must match the whole id; any other filter matches a substring.
pub fn filter_matches(filter: &str, id: &str) -> bool {
    if filter.contains(['*', '?']) {
        WildMatch::new(filter).matches(id)
    } else {
        id.contains(filter)
    }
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
        assert!(!filter_matches(
            &format!("{}b", "*a".repeat(40)),
            &"a".repeat(80)
        ));
    }
}
