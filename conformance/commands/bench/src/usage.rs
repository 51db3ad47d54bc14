//! The processor time of this process and of the machine.
//!
//! Most of these figures are only available on Linux; elsewhere reports omit them.

use lookback_command::counted;

/// Processor time so far, in milliseconds.
pub(crate) type CpuMs = u64;

#[cfg(target_os = "linux")]
mod linux {
    use procfs::{Current as _, CurrentSI as _, KernelStats};

    use super::CpuMs;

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

    pub fn machine_busy_ms() -> Option<CpuMs> {
        None
    }

    pub fn cpu_model() -> Option<String> {
        None
    }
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
    format!("{name}, {}, {}", counted(count, "processor"), std::env::consts::OS)
}
