//! Finds out which cases the options ask for, and loads those.

use std::collections::BTreeSet;

use lookback_case_format::case::lint;
use lookback_case_format::corpus::{Corpus, CorpusError, Source};
use lookback_command::CommandError;
use lookback_findings::finding::Tier;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::{OWN, Standing};

use super::case_files::OwnCaseFile;
use crate::check::promises::generated::Generated;
use crate::check::{PathCases, Promise, Selection, SmokeProfile, add_case_file, filter_matches};
use crate::cli::args::CheckArgs;
use crate::cli::profile::Profile;
use crate::report::file::ReportFile;

impl CheckArgs {
    /// The ids of the cases that fail in the report of `--failed`.
    fn failed_ids(&self) -> Result<Vec<String>, CommandError> {
        let Some(path) = &self.failed else {
            return Ok(Vec::new());
        };
        let path_text = path.display();
        let mut cases = ReportFile::read(path)?.report.cases;
        cases.retain(|it| it.verdict != Verdict::Pass);
        // After a failed gate, rerun only what got worse, and not the known failures.
        match cases.iter().any(|it| it.standing == Standing::Unexpected) {
            true => cases.retain(|it| matches!(it.standing, Standing::Unexpected | Standing::Weak)),
            false => cases.retain(|it| it.verdict == Verdict::Fail),
        }
        let ids = Vec::from_iter(cases.into_iter().map(|it| it.result.id));
        match ids.is_empty() {
            true => {
                Err(CommandError(format!("--failed: no case fails in {path_text}; run all again, without this option")))
            }
            false => Ok(ids),
        }
    }

    /// The cases of `--path`. By default these are only the cases of the path's rules, for a quick edit-and-test loop.
    /// A baseline, expectations or another profile add the cases with generated data.
    fn path_cases(&self) -> Option<PathCases> {
        let is_gate = self.has_expectations() || self.against.name().is_some();
        self.path.map(|path| PathCases { path, has_generated_data: is_gate || self.profile != Profile::Gate })
    }

    /// Loads the corpus. Generating cases is slow, so only those that the options can select are loaded.
    fn load(&self, source: &Source, failed_ids: &[String]) -> Result<Corpus, CorpusError> {
        let ids = self.cases.iter().chain(failed_ids).chain(&self.explain);
        let ids = BTreeSet::from_iter(ids.map(String::as_str));
        let names_none = ids.is_empty() && self.filters.is_empty() && self.case_files.is_empty();
        // With a level or a tier, all cases are loaded: counting those that smoke leaves out needs their steps.
        let is_plain_smoke = self.is_smoke() && self.level.is_none() && self.tier() != Tier::Data;
        if names_none && self.profile == Profile::Promises && self.resume.is_none() {
            return Corpus::load_selected(source, &Promise::is_sampled);
        }
        if let Some(cases) = self.path_cases().filter(|_| names_none && self.resume.is_none()) {
            return Corpus::load_selected(source, &|id| cases.may_include(id));
        }
        // A resumed run also goes on with the cases in its file.
        if (names_none && !is_plain_smoke) || self.resume.is_some() {
            return Corpus::load(source);
        }
        if names_none {
            let smoke = SmokeProfile::read(source)?;
            return Corpus::load_selected(source, &|id| smoke.includes(id));
        }
        let corpus = Corpus::load_selected(source, &|id| {
            ids.contains(id) || self.filters.iter().any(|it| filter_matches(it, id))
        })?;
        // Any other name is a clause, whose cases are listed, or a mistake, for which the nearest case is suggested.
        let is_added_later = |id: &&str| id.starts_with(OWN) || Generated::of_id(id).is_some();
        match ids.difference(&corpus.ids()).all(is_added_later) {
            true => Ok(corpus),
            false => Corpus::load(source),
        }
    }

    /// The requested cases, and a corpus that has them, with those of `--case-file`.
    pub(super) fn select(
        &self,
        corpus_source: &Source,
        case_files: &[OwnCaseFile],
    ) -> Result<(Corpus, Selection), CommandError> {
        let failed_ids = self.failed_ids()?;
        let mut corpus = self.load(corpus_source, &failed_ids)?;
        let mut selection = Selection {
            ids: self.cases.clone(),
            filters: self.filters.clone(),
            level: self.level,
            // Without a soak, a level that builds on others cannot be reached anyway.
            has_lower_levels: !self.aws.aws && self.replay.is_none(),
            tier: self.tier(),
            path: self.path_cases(),
            ..Selection::default()
        };
        for file in case_files {
            let ids = add_case_file(&mut corpus, &file.path, &file.id)?;
            selection.ids.extend(ids);
        }
        let named = self.cases.iter().chain(&failed_ids).chain(&self.explain);
        for case in named.filter_map(|id| Generated::of_id(id)?.case()) {
            corpus.adopt(case);
        }
        let known_ids = corpus.ids();
        let unknown = failed_ids.iter().find(|id| !known_ids.contains(id.as_str()));
        if let Some((id, path)) = unknown.zip(self.failed.as_ref()) {
            return Err(CommandError(format!(
                "--failed: {id} fails in {}, but is not in the catalogue; give its file with --case-file",
                path.display()
            )));
        }
        selection.ids.extend(failed_ids);
        // No profile leaves out a case that is requested by id.
        match self.profile {
            _ if !selection.ids.is_empty() => {}
            Profile::Promises => selection.is_of_promises = true,
            Profile::Smoke => selection.smoke = Some(SmokeProfile::read(corpus_source)?),
            Profile::Gate => selection.gate = Some(SmokeProfile::read(corpus_source)?),
            Profile::Quick | Profile::Full => {}
        }
        if !selection.ids.is_empty() {
            // Lint the cases that were named, which may just have been edited.
            // With a misspelt clause id, a case would count as only weakly supported, and
            // its failure would not affect the exit status.
            let findings = lint::cases(&corpus).into_iter();
            let is_written = |id: &String| Generated::of_id(id).is_none();
            let findings = findings.filter(|finding| is_written(&finding.about));
            for finding in findings.filter(|finding| selection.ids.contains(&finding.about)) {
                lookback_command::warn(&format!("{} {}", finding.about, finding.text));
            }
        }
        Ok((corpus, selection))
    }
}
