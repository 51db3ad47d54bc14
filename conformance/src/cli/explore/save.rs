//! Shrinks the random request sequences (programs) that showed new differences, and saves each as a test case.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::StreamExt as _;

use super::args::ExploreArgs;
use crate::cli::{CommandError, print};
use crate::corpus::Source;
use crate::explore::assertion::asserting_case;
use crate::explore::campaign::{Pair, Plan};
use crate::explore::case_file;
use crate::explore::exploration::Exploration;
use crate::explore::recovery::{Explorer, Finding};
use crate::explore::report::CauseReport;
use crate::explore::shrink::shrink;

/// Shrinks and saves the selected findings of a run.
pub struct Saver<'a> {
    args: &'a ExploreArgs,
    run: &'a Exploration,
    folder: PathBuf,
    /// The findings of backup and restore programs.
    recovery: Vec<&'a Finding>,
    /// The unclassified differences that item programs found.
    items: Vec<&'a CauseReport>,
    /// How many findings have been saved so far.
    pub done: AtomicU64,
}

impl<'a> Saver<'a> {
    pub fn new(args: &'a ExploreArgs, source: &Source, run: &'a Exploration) -> Self {
        let folder = match (args.regressions.as_ref().or(args.traces.as_ref()), source) {
            (Some(folder), _) => folder.clone(),
            (None, Source::Folder(root)) => root.join("traces"),
            (None, Source::BuiltIn) => PathBuf::from("traces"),
        };
        // One defect often shows as missing, extra and changed items at once, so start with one finding for each kind of
        // backup, restore or export. That kind is the part of `cause` before the colon.
        let mut recovery_kinds = BTreeSet::new();
        let new_findings = run
            .recovery
            .findings
            .iter()
            .filter(|it| it.is_new && it.program.is_some());
        let (mut recovery, same_kind_findings): (Vec<_>, Vec<_>) =
            new_findings.partition(|it| recovery_kinds.insert(it.cause.split(':').next()));
        recovery.extend(
            same_kind_findings
                .into_iter()
                .filter(|_| args.shrink.is_some()),
        );
        recovery.truncate(args.shrink_count());
        let items_max = if args.keep_going {
            args.shrink_count() - recovery.len()
        } else {
            1
        };
        Self {
            args,
            run,
            folder,
            recovery,
            items: run.items.unjudged().take(items_max).collect(),
            done: AtomicU64::new(0),
        }
    }

    pub fn total(&self) -> u64 {
        (self.recovery.len() + self.items.len()) as u64
    }

    /// Shrinks and saves each finding. `pair` and `plan` rerun item programs; `stop` is set by Ctrl-C.
    pub async fn save(
        &self,
        explorer: &Explorer,
        pair: &Pair,
        plan: &Plan,
        stop: &std::sync::atomic::AtomicBool,
    ) -> Result<(), CommandError> {
        let (command, tries_max) = (&self.run.items.command, self.args.shrink_tries);
        let shrinks = self.recovery.iter().map(|finding| async move {
            (finding, explorer.shrink(finding, tries_max, command).await)
        });
        let mut shrinks =
            futures::stream::iter(shrinks).buffer_unordered(explorer.concurrent_shrinks());
        while let Some((finding, Some(shrunk))) = shrinks.next().await {
            self.write(
                &finding.cause,
                &finding.file_name(),
                &shrunk.case_file,
                shrunk.program.steps().len(),
            )?;
        }
        // `first().0` is the number of the first program that showed the difference.
        for cause_report in self
            .items
            .iter()
            .take_while(|_| !stop.load(Ordering::Relaxed))
        {
            let Some(shrunk) = shrink(
                pair,
                plan,
                cause_report.first().0,
                &cause_report.cause,
                tries_max,
            )
            .await
            else {
                print(&format!(
                    "\nprogram {} does not show this again: {}\n",
                    cause_report.first().0,
                    cause_report.cause
                ));
                continue;
            };
            let (text, note) = match asserting_case(pair, &shrunk, command).await {
                Some(text) => (text, ""),
                None => (
                    case_file::text(&shrunk, &self.run.items.target, command),
                    " (no clause is known to decide this: the case only observes)",
                ),
            };
            let name = case_file::name(self.args.target.as_deref().unwrap_or("explored"), &shrunk);
            self.write(
                &format!("{}{note}", cause_report.cause),
                &name,
                &text,
                shrunk.program.steps.len(),
            )?;
        }
        Ok(())
    }

    fn write(&self, cause: &str, name: &str, text: &str, steps: usize) -> Result<(), CommandError> {
        // Never overwrite a saved case: even if it passes now, it is a regression test.
        let mut path = self.folder.join(format!("{name}.json"));
        for number in 2.. {
            if lookback_command::read(&path)
                .ok()
                .is_none_or(|saved| saved == text)
            {
                break;
            }
            path = self.folder.join(format!("{name}-{number}.json"));
        }
        lookback_command::write(&path, text)?;
        self.done.fetch_add(1, Ordering::Relaxed);
        print(&format!(
            "\nshrunk to {steps} steps: {cause}\n  {}\n",
            self.args.check_command(&path)
        ));
        Ok(())
    }
}
