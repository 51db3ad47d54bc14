//! Processor time and memory: of this process, of a service with all of its processes, of the machine.
//!
//! Most of these figures are only available on Linux; elsewhere reports omit them.

use lookback_command::counted;

/// Processor time so far, in milliseconds.
pub(crate) type CpuMs = u64;

#[cfg(target_os = "linux")]
mod linux {
    use procfs::process::Process;
    use procfs::{Current as _, CurrentSI as _, KernelStats, WithCurrentSystemInfo as _};

    use super::CpuMs;

    /// Adds the CPU time of a process and its descendants to `sum.0`, and their resident bytes to `sum.1`.
    fn add_process_tree(process: &Process, sum: &mut (CpuMs, u64)) {
        if let Ok(stat) = process.stat() {
            sum.0 += (stat.utime + stat.stime) * 1_000 / procfs::ticks_per_second().max(1);
            sum.1 += stat.rss_bytes().get();
        }
        for child in children(process) {
            add_process_tree(&child, sum);
        }
    }

    fn children(process: &Process) -> Vec<Process> {
        let tasks = process.tasks().into_iter().flatten().flatten();
        let children = tasks.flat_map(|task| task.children().unwrap_or_default());
        let children = children.filter_map(|child| Process::new(child.cast_signed()).ok());
        children.collect()
    }

    /// A service's CPU time and resident bytes, without its supervisor.
    pub fn service_usage(supervisor: u32) -> Option<(CpuMs, u64)> {
        let supervisor = Process::new(supervisor.cast_signed()).ok()?;
        let mut sum = (0, 0);
        for service in children(&supervisor) {
            add_process_tree(&service, &mut sum);
        }
        (sum.1 > 0).then_some(sum)
    }

    /// The machine's total busy time, including time stolen by the hypervisor.
    pub fn machine_busy_ms() -> Option<CpuMs> {
        let total = KernelStats::current().ok()?.total;
        let other_ms = [total.irq_ms(), total.softirq_ms(), total.steal_ms()];
        let other_ms: CpuMs = other_ms.into_iter().flatten().sum();
        Some(total.user_ms() + total.nice_ms() + total.system_ms() + other_ms)
    }

    /// The CPU model.
    pub fn cpu_model() -> Option<String> {
        let info = procfs::CpuInfo::current().ok()?;
        info.model_name(0).map(str::to_owned)
    }
}

#[cfg(not(target_os = "linux"))]
mod linux {
    use super::CpuMs;

    pub fn service_usage(_pid: u32) -> Option<(CpuMs, u64)> {
        None
    }

    pub fn machine_busy_ms() -> Option<CpuMs> {
        None
    }

    pub fn cpu_model() -> Option<String> {
        None
    }
}

/// Processor time of a service and its processes. `pid` is that of its supervisor.
pub(crate) fn cpu_ms(pid: u32) -> Option<CpuMs> {
    linux::service_usage(pid).map(|(cpu_ms, _)| cpu_ms)
}

/// Resident memory of a service and its processes. `pid` is that of its supervisor.
pub(crate) fn memory_bytes(pid: u32) -> Option<u64> {
    linux::service_usage(pid).map(|(_, bytes)| bytes)
}

/// The CPU time of this process, which is the load generator.
pub(crate) fn own_cpu_ms() -> Option<CpuMs> {
    // This excludes the services, which are child processes.
    #[cfg(not(unix))]
    return None;
    #[cfg(unix)]
    {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
        Some(time.tv_sec.unsigned_abs() * 1_000 + time.tv_nsec.unsigned_abs() / 1_000_000)
    }
}

/// The total processor time of all processes on this machine.
pub(crate) fn machine_cpu_ms() -> Option<CpuMs> {
    linux::machine_busy_ms()
}

/// Describes the machine: its CPU model, number of processors and operating system.
pub(crate) fn hardware() -> String {
    let count = std::thread::available_parallelism().map_or(1, usize::from);
    let name = linux::cpu_model().unwrap_or_else(|| std::env::consts::ARCH.to_owned());
    format!(
        "{name}, {}, {}",
        counted(count, "processor"),
        std::env::consts::OS
    )
}
