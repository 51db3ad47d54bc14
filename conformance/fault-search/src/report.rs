//! The text and the exit status of a verdict.

use std::fmt::{self, Display, Formatter};

use lookback_command::INTERRUPTED;
use lookback_server::scenario::Scenario;
use lookback_server::server::clock::ClockKind;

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
            Self::NotRepeatable(run) | Self::Interrupted(_, Some(run)) => {
                Some(&run.activity.scenario).filter(|it| it.size() > 0)
            }
            _ => None,
        }
    }
}

impl Display for Verdict {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Passed(totals) => writeln!(f, "PASS  {totals}"),
            Self::Failed(finding) => {
                failure(f, &finding.run)?;
                let runs = count(finding.shrink_runs.into(), "run");
                field(
                    f,
                    "shrunk",
                    [format!("from {}, in {runs}", sizes(&finding.original))],
                )?;
                field(
                    f,
                    "hint",
                    (!finding.is_minimal)
                        .then_some("shrinking did not finish; raise --shrink-runs"),
                )
            }
            Self::ReplayFailed(run) => failure(f, run),
            Self::FailsWithoutFaults(run) => {
                writeln!(
                    f,
                    "NOT JUDGED  the command fails without faults: it {}",
                    run.ending
                )?;
                details(f, run)?;
                field(
                    f,
                    "hint",
                    [
                        "each run gets an empty server and no AWS profiles: the command must create its own tables",
                        "all tests of one command share that server: rehearse one test at a time",
                    ],
                )
            }
            Self::NotRepeatable(run) => {
                writeln!(
                    f,
                    "NOT JUDGED  the command does not repeat: the same faults and choices gave different results"
                )?;
                unconfirmed(f, run)?;
                field(
                    f,
                    "hint",
                    ["look for random keys, threads, and files that are shared between runs"],
                )
            }
            Self::NoCalls(run) => {
                writeln!(
                    f,
                    "NOT JUDGED  the command succeeded without calling the server"
                )?;
                details(f, run)?;
                field(
                    f,
                    "hint",
                    [
                        "clients must use $AWS_ENDPOINT_URL; look for a fixed endpoint, a mock, or skipped or cached tests",
                    ],
                )
            }
            Self::FaultsNotReached(missed) => {
                writeln!(
                    f,
                    "NOT JUDGED  the command succeeded, but did not make every call that the file names"
                )?;
                field(f, "not tried", missed.describe())?;
                field(
                    f,
                    "hint",
                    ["if the command has changed, rehearse it again without --replay"],
                )
            }
            Self::Interrupted(totals, run) => {
                writeln!(f, "INTERRUPTED  after {totals}")?;
                run.iter().try_for_each(|run| unconfirmed(f, run))
            }
        }
    }
}

impl Display for Totals {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}, with {} in {}",
            count(self.seeds, "seed"),
            count(self.faults, "fault"),
            count(self.calls, "call")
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

fn failure(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    let scenario = &run.activity.scenario;
    writeln!(
        f,
        "FAIL  seed {}: the command {}",
        scenario.seed, run.ending
    )?;
    field(f, "when", scenario.describe())?;
    if scenario.size() == 0 {
        field(
            f,
            "hint",
            [
                "no fault or choice was involved; the seed also decides identifiers and names of files",
            ],
        )?;
    }
    details(f, run)
}

fn unconfirmed(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    let scenario = &run.activity.scenario;
    field(
        f,
        "failed",
        [format!(
            "seed {}, with {}: the command {}",
            scenario.seed,
            sizes(scenario),
            run.ending
        )],
    )?;
    details(f, run)
}

fn details(f: &mut Formatter<'_>, run: &Run) -> fmt::Result {
    for (label, text) in ["stdout", "stderr"].into_iter().zip(&run.output) {
        let lines = text.trim_end().lines();
        let skipped = lines.clone().count().saturating_sub(TAIL_LINES);
        field(f, label, lines.skip(skipped))?;
    }
    if matches!(run.ending, Ending::TimedOut(_)) {
        field(f, "hint", ["if the command is only slow, raise --timeout"])?;
    }
    if run.clock != ClockKind::Real && run.activity.sent_time && !run.activity.used_clock {
        let hint = [
            "the command sent a point in time. If it comes from this machine's clock, it is behind the server's:",
            "read $AWS_ENDPOINT_URL/_lookback/clock instead, or use --clock real",
        ];
        field(f, "hint", hint)?;
    }
    Ok(())
}

/// Writes indented lines, with a label before the first.
fn field(
    f: &mut Formatter<'_>,
    mut label: &str,
    lines: impl IntoIterator<Item = impl Display>,
) -> fmt::Result {
    lines
        .into_iter()
        .try_for_each(|line| writeln!(f, "  {:<9} {line}", std::mem::take(&mut label)))
}

fn sizes(scenario: &Scenario) -> String {
    format!(
        "{} and {}",
        count(scenario.faults.len() as u64, "fault"),
        count(scenario.choices.len() as u64, "choice")
    )
}

fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
