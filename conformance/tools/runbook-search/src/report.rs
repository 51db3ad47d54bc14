//! Turns the verdict of a fault search on a user's command into a text report and an exit status.

use std::fmt::{self, Display, Formatter};

use lookback_command::{INTERRUPTED, counted};
use lookback_faults::Fault;
use lookback_reference_server::scenario::Scenario;

use crate::{Ending, Run, Totals, Verdict};

/// How many lines of each output stream are shown.
const TAIL_LINES: usize = 15;

impl Verdict {
    /// 0: passed. 1: failed under faults or adversarial service behaviour. 3: inconclusive. 130: interrupted.
    pub fn exit_status(&self) -> u8 {
        match self {
            Self::Passed(_) => 0,
            Self::Failed(_) | Self::ReplayFailed(_) => 1,
            Self::FailsWithoutFaults(_)
            | Self::OnAnotherClock(_)
            | Self::NotRepeatable(_)
            | Self::NoCalls(_)
            | Self::FaultsNotReached(_) => 3,
            Self::Interrupted(..) => INTERRUPTED,
        }
    }

    /// The newly found scenario under which the command failed, if there is one.
    pub fn scenario(&self) -> Option<&Scenario> {
        match self {
            Self::Failed(finding) => Some(&finding.run.activity.scenario),
            Self::NotRepeatable(run) | Self::OnAnotherClock(run) | Self::Interrupted(_, Some(run)) => {
                Some(&run.activity.scenario).filter(|it| it.size() > 0)
            }
            _ => None,
        }
    }
}

impl Display for Verdict {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Passed(totals) => {
                writeln!(f, "PASS  {totals}")?;
                write_field(f, "not tried", untried(totals))
            }
            Self::Failed(finding) => {
                write_failure(f, &finding.run)?;
                let runs = counted(finding.shrink_runs, "run");
                write_field(f, "shrunk", [format!("from {}, in {runs}", count_faults_and_choices(&finding.original))])?;
                write_field(f, "hint", (!finding.is_minimal).then_some("shrinking did not finish; raise --shrink-runs"))
            }
            Self::ReplayFailed(run) => write_failure(f, run),
            Self::FailsWithoutFaults(run) => {
                writeln!(f, "NOT JUDGED  the command fails without faults: it {}", run.ending)?;
                write_output_and_hints(f, run)?;
                write_field(f, "note", &run.activity.remarks)?;
                write_field(f, "hint", hints_without_faults(run))
            }
            Self::OnAnotherClock(run) => {
                writeln!(f, "NOT JUDGED  the command's clock does not follow the server's, and it {}", run.ending)?;
                write_field(f, "when", run.activity.scenario.describe())?;
                write_output_and_hints(f, run)
            }
            Self::NotRepeatable(run) => {
                writeln!(f, "NOT JUDGED  the command is flaky: the same faults and choices gave different results")?;
                write_unconfirmed_failure(f, run)?;
                write_field(f, "hint", ["look for random keys, threads, and files that are shared between runs"])
            }
            Self::NoCalls(run) if run.activity.last_rejection.is_some() => {
                writeln!(f, "NOT JUDGED  the command succeeded, but the server accepted none of its requests")?;
                write_output_and_hints(f, run)?;
                let hint = "requests must be signed, with any keys, as an SDK or `curl --aws-sigv4` does";
                write_field(f, "hint", [hint])
            }
            Self::NoCalls(run) => {
                writeln!(f, "NOT JUDGED  the command succeeded without calling the server")?;
                write_output_and_hints(f, run)?;
                write_field(
                    f,
                    "hint",
                    [
                        "clients must use $AWS_ENDPOINT_URL; look for a fixed endpoint, a mock, or skipped or cached tests",
                    ],
                )
            }
            Self::FaultsNotReached(unreached_faults) => {
                writeln!(f, "NOT JUDGED  the command succeeded, but did not make every call that the file names")?;
                write_field(f, "not tried", unreached_faults.describe())?;
                write_field(f, "hint", ["if the command has changed, rehearse it again without --replay"])
            }
            Self::Interrupted(totals, run) => {
                writeln!(f, "INTERRUPTED  after {totals}")?;
                run.iter().try_for_each(|run| write_unconfirmed_failure(f, run))
            }
        }
    }
}

impl Display for Totals {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}, with {} in {}",
            counted(self.seeds, "seed"),
            counted(self.faults, "fault"),
            counted(self.calls, "call")
        )
    }
}

impl Display for Ending {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(status) => match status.code() {
                Some(code) => write!(f, "exited with status {code}"),
                None => write!(f, "was ended by {status}"),
            },
            Self::TimedOut(limit) => write!(f, "did not end within {} s", limit.as_secs()),
            Self::Cancelled => write!(f, "was cancelled"),
        }
    }
}

/// What the seeds that passed have not shown.
fn untried(totals: &Totals) -> impl Iterator<Item = &'static str> {
    let notes = [
        (
            totals.is_wait_cut_short,
            [
                "long_waits: the command waited in real time, so it may still give up too early on AWS",
                "only sleeps of a second or more are skipped (`Patience` in docs/tools/rehearse.md)",
            ],
        ),
        (
            totals.is_wait_skipped,
            [
                "long_waits: the command polled without sleeping, so the server skipped the wait",
                "if that loop has a limit, it may still give up too early on AWS",
            ],
        ),
        (
            totals.is_timer_outlasted,
            [
                "a timer, as of `timeout` or `alarm`, would have fired during the sleeps that were skipped",
                "if it also runs on AWS, the command gives up too early there",
            ],
        ),
        (
            totals.has_unmarked_set_up,
            [
                "faults before the command's last set-up, because it did not say where that began",
                "POST to /_lookback/faults/stop before each set-up (`Set-ups` in docs/tools/rehearse.md)",
            ],
        ),
    ];
    notes.into_iter().filter(|it| it.0).flat_map(|it| it.1)
}

/// The ways in which a rehearsal differs from the command's usual surroundings, as far as this run has met them.
fn hints_without_faults(run: &Run) -> impl Iterator<Item = &'static str> {
    let activity = &run.activity;
    let rejection = activity.last_rejection.as_deref().unwrap_or_default();
    let hints = [
        (
            !activity.has_created_table,
            "each run gets an empty server: the command must create its own tables, or follow a script that does (`Set-ups` in docs/tools/rehearse.md)",
        ),
        // A client that was never built leaves no rejection behind.
        (
            rejection.is_empty() && activity.remarks.is_empty(),
            "each run has no AWS profiles: the command must not name one",
        ),
        (
            rejection.starts_with("CreateTable: ResourceInUseException"),
            "tests without a fixture share a server: give them different table names",
        ),
        (
            !activity.skipped.is_zero(),
            "sleeps after calls were skipped. If one waits for something else, put `env -u LD_PRELOAD` before the command",
        ),
    ];
    hints.into_iter().filter(|it| it.0).map(|it| it.1)
}

fn write_failure(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    let scenario = &run.activity.scenario;
    writeln!(f, "FAIL  seed {}: the command {}", scenario.seed, run.ending)?;
    write_field(f, "when", scenario.describe())?;
    if scenario.size() == 0 {
        write_field(
            f,
            "hint",
            ["no fault or choice was involved; the seed also decides identifiers and names of files"],
        )?;
    }
    write_output_and_hints(f, run)?;
    for (fault, kind) in [(Fault::AccessDenied, "access_denied"), (Fault::FailJob, "fail_job")] {
        let hint = format!(
            "check the status in which it ends; here one more try would succeed. If the command is meant to stop here, add --without {kind}"
        );
        let has_fault = scenario.faults.iter().any(|it| it.fault == fault);
        write_field(f, "hint", has_fault.then_some(hint))?;
    }
    Ok(())
}

fn write_unconfirmed_failure(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    let scenario = &run.activity.scenario;
    write_field(
        f,
        "failed",
        [format!("seed {}, with {}: the command {}", scenario.seed, count_faults_and_choices(scenario), run.ending)],
    )?;
    write_output_and_hints(f, run)
}

fn write_output_and_hints(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    for (label, text) in ["stdout", "stderr"].into_iter().zip(&run.output) {
        let lines = text.trim_end().lines();
        let skipped = lines.clone().count().saturating_sub(TAIL_LINES);
        write_field(f, label, lines.skip(skipped))?;
    }
    write_field(f, "last call", &run.activity.last_rejection)?;
    if matches!(run.ending, Ending::TimedOut(_)) {
        write_field(f, "hint", ["if the command is only slow, raise --timeout"])?;
    }
    if run.is_on_machine_clock() {
        let hint = [
            "the command sent a point in time. If it comes from this machine's clock, it is behind the server's:",
            "read $AWS_ENDPOINT_URL/_lookback/clock instead, give a fixture sync_clock, or use --clock real",
        ];
        write_field(f, "hint", hint)?;
    }
    Ok(())
}

/// Writes indented lines, with a label before the first.
fn write_field(f: &mut Formatter<'_>, mut label: &str, lines: impl IntoIterator<Item = impl Display>) -> fmt::Result {
    lines.into_iter().try_for_each(|line| writeln!(f, "  {:<9} {line}", std::mem::take(&mut label)))
}

fn count_faults_and_choices(scenario: &Scenario) -> String {
    format!("{} and {}", counted(scenario.faults.len(), "fault"), counted(scenario.choices.len(), "choice"))
}
