//! Turns the findings of both kinds of program into cases that can be saved.

use lookback_cases::case::found::{FOUND, Found};
use lookback_cases::case::load;
use lookback_cases::corpus::Source;
use lookback_cases::json::Json as _;
use lookback_reproduce::{Failure, case_text, reproduce};
use lookback_traffic::recovery::Program;
use serde_json::{Value, json};

use super::{Drafts, Entry, clauses};
use crate::judge::items::Pair;
use crate::judge::recovery::{Finding, Summary};
use crate::run::Explorer;
use crate::shrink::assertion::failing_case;
use crate::shrink::{Shrunk, case_file};

impl Entry {
    /// `command` has found it.
    pub fn of_finding(finding: &Finding, command: &str) -> Option<Self> {
        let title = finding.title.as_ref().unwrap_or(&finding.cause);
        let why = format!("Found by `{command}`: {}", finding.detail);
        let text = finding.shortest()?.case_file(title, &finding.clause, &why);
        let mut file: Value = text.parse().ok()?;
        file.set(
            FOUND,
            json!(Found::new(finding.cause.clone(), finding.tier)),
        );
        let parse =
            |file: &Value| load::parse("recovery/found", "found.json", &file.to_string()).ok();
        let mut found = (parse(&file)?, Failure::clone(finding.failure.as_ref()?));
        // No step of a program checks a field, so its own case would pass.
        if finding.is_of_field() {
            let (mut calls, failure) = lookback_reproduce::with_check(&found.0, &found.1)?;
            for name in ["title", "why", FOUND] {
                calls.set(name, file.at(name).clone());
            }
            calls.set("clauses", json!([finding.clause]));
            found = (parse(&calls)?, failure);
        }
        Self::new(finding.file_name(), found)
    }
}

impl Drafts {
    pub(crate) async fn add_items(&self, pair: &Pair, unshrunk: &Shrunk) {
        let cause = &unshrunk.difference.cause;
        let has_evidence = cause.evidence(&unshrunk.difference.request).is_some();
        if has_evidence && self.name_of(&cause.to_string()).is_none() {
            let failing = Box::pin(failing_case(pair, unshrunk, &self.command, false)).await;
            self.add(
                failing.and_then(|it| Entry::new(case_file::name(&self.target, unshrunk), it)),
            );
        }
    }

    /// The cases of the new findings have failed on the service and passed on the model.
    pub(crate) fn add_recovery(&self, summary: &Summary) {
        for finding in summary.findings.iter().filter(|it| it.is_new) {
            if self.name_of(&finding.cause).is_none() {
                self.add(Entry::of_finding(finding, &self.command));
            }
        }
    }

    /// Counts each new finding under the one whose calls it is known to shrink to.
    pub(crate) fn merge_findings(&self, summary: &mut Summary) {
        let new = summary.findings.iter().filter(|it| it.is_new);
        let new = Vec::from_iter(new.map(|it| it.cause.clone()));
        let other_name = |it: &Finding| {
            self.name_of(&it.cause)
                .filter(|name| it.is_new && *name != it.cause && new.contains(name))
        };
        let has_other_name = |it: &mut Finding| other_name(it).is_some();
        for merged in Vec::from_iter(summary.findings.extract_if(.., has_other_name)) {
            let name = other_name(&merged);
            let findings = summary.findings.iter_mut();
            findings
                .filter(|it| Some(&it.cause) == name.as_ref())
                .for_each(|it| it.count += merged.count);
        }
    }
}

/// A finding as a case that fails on the service and passes on the reference model.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Reproduction {
    /// The smallest program found.
    pub program: Program,
    /// The text of the case file, which has only the calls of that program that the finding needs. Its title describes the difference.
    pub case_file: String,
    /// How many programs and cases were tried.
    pub tries: u32,
}

impl Explorer {
    /// Shrinks the program behind a finding; `None` if the finding has no program. `command` is the command line that found
    /// it, which the case file quotes.
    pub async fn shrink(
        &self,
        finding: &Finding,
        tries_max: u32,
        command: &str,
    ) -> Option<Reproduction> {
        let (finding, mut tries) = self
            .with_smallest_program(finding.clone(), tries_max)
            .await?;
        let mut entry = Entry::of_finding(&finding, command)?;
        let stops = || self.is_late() || self.is_interrupted();
        let limits = self.limits(tries_max.saturating_sub(tries), &stops, &|_, _| {});
        if let Ok(shrunk) = Box::pin(reproduce(&entry.case, &entry.failure, limits, |it| {
            self.run_case(it)
        }))
        .await
        {
            entry.replace_case(&shrunk, &clauses(&Source::BuiltIn).ok()?, command);
            tries += shrunk.tries;
        }
        Some(Reproduction {
            program: finding.program?,
            case_file: case_text(&entry.case.source),
            tries,
        })
    }
}
