//! Holds back the findings about the lines of a data file, until it is known whether any of its lines is valid. If none
//! is, the file as a whole has the wrong form, which is one finding.

use std::collections::BTreeSet;

use crate::finding::{Check, Finding, Findings};

/// The invalid lines of one data file.
#[derive(Debug, Default)]
pub struct InvalidLines {
    count: u64,
    /// The findings for the first invalid lines, as many as a report can show.
    first: BTreeSet<Finding>,
    /// How many lines the file has in all.
    pub file_lines: u64,
    /// The finding for a number of lines that differs from the manifest's item count.
    pub miscount: Option<Finding>,
}

impl InvalidLines {
    pub fn add(&mut self, finding: Finding, findings: &Findings) {
        self.count += 1;
        self.first.insert(finding.shortened());
        if self.first.len() > findings.kept_max.max(1) {
            self.first.pop_last();
        }
    }

    /// Adds the findings. Call it when the whole file has been read.
    pub fn report(mut self, findings: &Findings) {
        if self.count == self.file_lines
            && let Some(mut first) = self.first.pop_first()
        {
            if self.count > 1 {
                first.what = format!("none of its {} lines is a valid record. The first: {}", self.count, first.what);
            }
            return findings.add(first);
        }
        findings.count(Check::Record, self.count - self.first.len() as u64);
        for finding in self.first.into_iter().chain(self.miscount) {
            findings.add(finding);
        }
    }
}
