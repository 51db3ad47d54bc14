//! Operating-system resources of a long-running server: open files and memory.

use std::time::Duration;

/// Resident memory at which the server warns.
const MEMORY_WARNING_BYTES: u64 = 1 << 30;
/// Interval between memory checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Raises the open-file limit: each connection needs a descriptor, and the default limit is low.
pub fn raise_open_file_limit() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        let limit = getrlimit(Resource::Nofile);
        // Some systems reject an unlimited value, so there is a fixed fallback.
        for current in [limit.maximum, Some(10_240)] {
            let maximum = limit.maximum;
            if setrlimit(Resource::Nofile, Rlimit { current, maximum }).is_ok() {
                return;
            }
        }
    }
}

/// Warns once about high memory use. Does nothing on systems without `/proc`.
pub async fn warn_on_high_memory() {
    while resident_bytes().is_some_and(|bytes| bytes < MEMORY_WARNING_BYTES) {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    if let Some(bytes) = resident_bytes() {
        let held_mb = bytes / 1_000_000;
        tracing::warn!(
            held_mb,
            "much memory is in use: with point-in-time recovery on, overwritten and deleted items are kept for 35 days; \
             --history-hours, RecoveryPeriodInDays or switching recovery off keeps less"
        );
    }
}

/// The resident set size of this process.
fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn resident_size_is_plausible() {
        let bytes = resident_bytes().unwrap();
        assert!((1 << 20..1 << 40).contains(&bytes), "{bytes}");
    }
}
