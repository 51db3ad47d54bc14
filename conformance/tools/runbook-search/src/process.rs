//! Runs a process with a time limit, and kills everything that it spawned.

use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use lookback_command::{GroupSignal, ProcessGroup, Watchdog};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use crate::strays::Strays;

/// How much of the end of each output stream is kept.
const TAIL_BYTES: usize = 4 * 1024;
/// How long a process may take to exit after SIGTERM, and its pipes to close.
const GRACE: Duration = Duration::from_secs(2);

/// How a run of the command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Ending {
    /// The process exited on its own.
    Exited(ExitStatus),
    /// The process was killed after exceeding this time limit.
    TimedOut(Duration),
    /// The process was killed because the run was cancelled.
    Cancelled,
}

/// Returns how the process ended, and the last bytes of standard output and standard error if they
/// are piped. `excused` gives the time so far that does not count towards the limit.
pub(crate) async fn run(
    mut command: Command,
    limit: Duration,
    excused: impl Fn() -> Duration,
    cancelled: impl Future<Output = ()>,
) -> io::Result<(Ending, [String; 2])> {
    let mut watchdog = Watchdog::new(command.as_std_mut());
    let strays = Strays::with_mark(watchdog.mark());
    let mut child = command.stdin(Stdio::null()).kill_on_drop(true).spawn()?;
    watchdog.watch(child.id());
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let ending = {
        let reading = futures::future::join(read_tail(stdout, &mut out), read_tail(stderr, &mut err));
        let supervising = supervise(child, strays, limit, excused, cancelled);
        tokio::pin!(reading, supervising);
        tokio::select! {
            _ = &mut reading => supervising.await,
            ending = &mut supervising => {
                // A daemon that was not found may hold the pipes for ever.
                let _ = timeout(GRACE, reading).await;
                ending
            }
        }
    };
    Ok((ending?, [out, err].map(|bytes| String::from_utf8_lossy(&bytes).into_owned())))
}

async fn supervise(
    mut child: Child,
    _strays: Strays,
    limit: Duration,
    excused: impl Fn() -> Duration,
    cancelled: impl Future<Output = ()>,
) -> io::Result<Ending> {
    // A surviving process could call a later server that gets the same port.
    let group = ProcessGroup::new(child.id(), GroupSignal::Kill);
    let began = Instant::now();
    let time_out = async {
        while let Some(rest) = limit.saturating_add(excused()).checked_sub(began.elapsed()) {
            sleep(rest).await;
        }
    };
    let ending = tokio::select! {
        biased;
        () = cancelled => Ending::Cancelled,
        status = child.wait() => return status.map(Ending::Exited),
        () = time_out => Ending::TimedOut(limit),
    };
    group.signal(GroupSignal::Terminate);
    let _ = timeout(GRACE, child.wait()).await;
    // This fails only if the process has already exited.
    let _ = child.kill().await;
    Ok(ending)
}

async fn read_tail(pipe: Option<impl AsyncRead + Unpin>, tail: &mut Vec<u8>) {
    let Some(mut pipe) = pipe else { return };
    tail.reserve(16 * TAIL_BYTES);
    while let Ok(1..) = pipe.read_buf(tail).await {
        tail.drain(..tail.len().saturating_sub(TAIL_BYTES));
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn excused_time_does_not_count_towards_the_limit() {
        let limit = Duration::from_millis(1);
        for (sleep_s, excused_s, is_timed_out) in [("0.1", 3_600, false), ("3600", 0, true)] {
            let mut command = Command::new("sleep");
            command.arg(sleep_s);
            let excused = || Duration::from_secs(excused_s);
            let ended = run(command, limit, excused, std::future::pending()).await;
            assert_eq!(ended.unwrap().0 == Ending::TimedOut(limit), is_timed_out);
        }
    }
}
