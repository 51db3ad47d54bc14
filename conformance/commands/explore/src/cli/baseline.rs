//! `lookback explore` as the gate of a change against its baseline.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_cases::case::Case;
use lookback_cases::corpus::Corpus;
use lookback_command::{
    CommandError, INTERRUPTED, Signals, columns, counted, listen, print, print_diagnostic,
    print_verbatim,
};
use lookback_gate::baseline::{Comparison, Entry, Files, Standing};
use lookback_gate::story::Story;
use lookback_service::baseline::{creates_no_table, of_baseline};
use lookback_service::owned::supervise;

use super::Session;
use super::args::Focus;
use super::monitor::{Monitor, recovery_progress};
use super::services::Service;
use crate::baseline::{Build, Builds, Saved};
use crate::judge::exploration::Exploration;
use crate::judge::items::Pair;
use crate::judge::items::known::Matchers;
use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::report::{Report, RunInfo};

impl Session<'_> {
    /// Compares the two builds, and then deletes what is left in those that outlive the run.
    pub(super) async fn explore_against_baseline(
        &self,
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
    ) -> Result<u8, CommandError> {
        let args = self.args;
        let (command, at) = args.baseline.in_place_of(&args.start_cmd, &args.at)?;
        let baseline = async {
            let service = Service::open(command.as_deref(), at, args, seed).await;
            service.map_err(of_baseline)
        };
        let change = Service::open(args.start_cmd.as_deref(), args.at.clone(), args, seed);
        let (baseline, change) = tokio::try_join!(baseline, change)?;
        if baseline.has_movable_clock() != change.has_movable_clock() {
            return Err(CommandError(
                "only one build has a clock that moves, so they cannot run the same programs; add --lacks movable-clock"
                    .to_owned(),
            ));
        }
        let reference = self.connect_reference(&change).await?;
        let services = [&change, &baseline, &reference];
        let owned = Vec::from_iter(services.iter().filter_map(|it| it.owned.as_ref()));
        for run in &owned {
            run.check_clock().await?;
        }
        print_diagnostic(&format!("seed {seed}"));
        let (signals, supervisor_signals) = (listen()?, listen()?);
        let work = self.compare(services, matchers, seed, regression_cases, signals);
        let (status, completion) = supervise(&owned, supervisor_signals, work).await;
        Ok(completion.status(status.unwrap_or(Ok(INTERRUPTED))?))
    }

    async fn compare(
        &self,
        [change, baseline, reference]: [&Service; 3],
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
        signals: Signals,
    ) -> Result<u8, CommandError> {
        let (args, focus) = (self.args, self.args.focus()?);
        let (pair, mut plan) = self.plan_item_programs(change, reference, matchers, seed)?;
        // Once the job is red, the rest of `--minutes` is better spent on shrinking.
        plan.keeps_going = args.keep_going;
        let build = |name, service: &Service| {
            let mut settings = self.recovery_settings(seed, service)?;
            settings.gate.judges_whole_programs = true;
            let shared = Arc::clone(&settings.shared);
            let pair = Pair {
                target: service.item_factory(),
                prefix: format!("{}-0", service.prefix),
                ..pair.clone()
            };
            let explorer = service.explorer(args, settings);
            Ok::<_, CommandError>((
                Build {
                    name,
                    explorer,
                    pair,
                },
                shared,
            ))
        };
        let (changed, of_change) = build("the change", change)?;
        let (unchanged, of_baseline) = build("the baseline", baseline)?;
        let settings = self.recovery_settings(seed, change)?;
        let control = self.control(&settings, change);
        let mut monitor = Monitor::new(
            signals,
            &control,
            vec![of_change, of_baseline],
            settings.ends_at,
        );
        let builds = Builds::new(&changed, &unchanged, args.tier, &plan, &control);

        let (mut summary, mut items) = (Summary::default(), CampaignResult::default());
        summary.leave_out_paths("--focus");
        let recovery = builds.decide(async {
            builds.accept(&args.accept, self.accepted_cases()?).await?;
            builds.replay(regression_cases, &mut summary).await?;
            match focus {
                Focus::Items => Ok(()),
                _ => builds.explore_recovery(&mut summary).await,
            }
        });
        let total = args.shard.share(settings.steps);
        let progress = || {
            let search = recovery_progress(&changed.explorer, total);
            Vec::from_iter([search].into_iter().chain(builds.progress())).join(", ")
        };
        monitor.watch(progress, recovery).await?;
        let started = Instant::now();
        if focus != Focus::Recovery {
            let total = args.shard.share(plan.steps);
            let search = builds.decide(builds.explore_items(args.shard));
            items = monitor
                .run("item steps", &control.steps, total, search)
                .await?;
        }
        if let Some(probe) = builds.failed_table_probe().await? {
            return Err(creates_no_table(probe));
        }
        let (command, took_s) = (args.repeat_command(seed), started.elapsed().as_secs_f64());
        // As without a baseline, item programs alone judge a service that has no recovery.
        let mut entries = builds
            .entries(summary.programs > 0, focus != Focus::Recovery)
            .await;
        // No step is blamed for a crash in a clean-up.
        let crashes = |service: &Service| {
            service
                .setup
                .started
                .as_ref()
                .map_or(0, |it| it.1.crash_count())
        };
        if crashes(change) > 0 && crashes(baseline) == 0 {
            let title = format!(
                "the change has crashed {}, and the baseline never",
                counted(crashes(change), "time")
            );
            entries.push(
                Entry::new(Standing::Undecided, title)
                    .with("hint", "`lookback check` names the request"),
            );
        }
        let total_s = self.started.elapsed().as_secs_f64();
        let mut comparison = Comparison {
            baseline: args.baseline.name().unwrap_or_default().to_owned(),
            change: (args
                .start_cmd
                .as_ref()
                .or(args.at.endpoint.as_ref())
                .cloned())
            .unwrap_or_default(),
            extent: format!(
                "{} of seed {seed} in {total_s:.0} s",
                extent(&summary, &items)
            ),
            entries,
            ..Comparison::default()
        }
        .resting_on(Builds::evidence(&summary, items.programs));
        let failing = comparison.entries.iter_mut();
        for entry in failing.filter(|it| it.standing <= Standing::Undecided) {
            entry.repeat = Some(command.clone());
        }
        print_verbatim(&comparison.text(columns()));

        let (options, progress) = (args.save_options(), crate::save::Progress::default());
        let origin = crate::save::origin(seed);
        self.begin_time_of_shrinking(&changed.explorer);
        self.begin_time_of_shrinking(&unchanged.explorer);
        let saving = builds.save(&self.corpus_source, &options, &origin, &progress);
        let saved = monitor
            .watch(|| format!("shrinking, {}", progress.text()), saving)
            .await;
        self.add_saved(&mut comparison, saved.as_deref().unwrap_or_default());
        let files = Files {
            junit: args.junit.as_ref(),
            html: args.html.as_ref(),
        };
        let status = comparison.write("explore", files, self.started.elapsed().as_secs_f64())?;
        if let Some(path) = &args.json {
            let info = RunInfo {
                target: &change.name,
                against: &reference.name,
                seed,
                took_s,
                command: &command,
            };
            let mut run = Exploration::new(Report::new(info, items), summary);
            run.against_baseline = Some(comparison);
            lookback_command::write(path, &run.json())?;
        }
        saved?;
        Ok(match control.ended.load(Ordering::Relaxed) {
            true => INTERRUPTED,
            false => status,
        })
    }

    /// The built-in cases that `--accept` names.
    fn accepted_cases(&self) -> Result<Vec<Case>, CommandError> {
        let is_named = |id: &str| self.args.accept.iter().any(|it| it == id);
        if self.args.accept.is_empty() {
            return Ok(Vec::new());
        }
        let corpus = Corpus::load_selected(&self.corpus_source, &is_named)?;
        Ok(Vec::from_iter(
            corpus.cases.into_iter().filter(|it| is_named(&it.id)),
        ))
    }

    /// Prints each saved case with the commands that run it, and adds those to its entry for the other reports.
    fn add_saved(&self, comparison: &mut Comparison, saved: &[Saved]) {
        for Saved { title, path, test } in saved {
            let mut facts = Vec::new();
            if let Some((shrunk, test)) = test {
                let outline = shrunk.outline().replace("\n    ", "\n");
                let text = format!(
                    "{}, saved as {}\n{}",
                    counted(shrunk.call_count(), "call"),
                    path.display(),
                    outline.trim()
                );
                facts.push(("shrunk to".to_owned(), text));
                facts.push(("test".to_owned(), self.args.pytest_command(test)));
            }
            let mut story = test.as_ref().map_or_else(
                || Story::new(Default::default(), title),
                |it| it.0.story(None),
            );
            let repeat = self.args.check_command(path);
            test.iter()
                .for_each(|it| story.command("test", &self.args.pytest_command(&it.1)));
            story.command("repeat", &repeat);
            print(&format!("\nsaved: {}", story.text(columns())));
            let mut entries = comparison.entries.iter_mut();
            if let Some(entry) =
                entries.find(|it| it.standing == Standing::Worse && it.title == *title)
            {
                entry.facts.extend(facts);
                entry.repeat = Some(repeat);
            }
        }
        // The end of a log is what a CI system shows.
        if !saved.is_empty() {
            print(&format!("\nresult         {}\n", comparison.conclusion()));
        }
    }
}

/// What has run on the change.
fn extent(summary: &Summary, items: &CampaignResult) -> String {
    let counts = [
        (summary.replayed, "saved case"),
        (summary.programs, "recovery program"),
        (items.programs, "item program"),
    ];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    match Vec::from_iter(counts.map(|(count, noun)| counted(count, noun))) {
        parts if parts.is_empty() => "no program".to_owned(),
        parts => parts.join(" and "),
    }
}
