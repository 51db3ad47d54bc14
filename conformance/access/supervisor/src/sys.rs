//! The system calls that the standard library lacks. The program is compiled without Cargo, so it cannot use a crate
//! for them.

#![allow(unsafe_code)]

use std::ffi::{c_int, c_long, c_void};
use std::io;
use std::os::fd::IntoRawFd as _;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicI32, Ordering};

/// The id of a process or thread.
pub(crate) type Pid = i32;

pub(crate) const ANY_CHILD: Pid = -1;
const SIGHUP: c_int = 1;
const SIGINT: c_int = 2;
const SIGQUIT: c_int = 3;
/// The signals by which a program ends itself: SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE and SIGSEGV.
pub(crate) const FATAL_SIGNALS: [c_int; 6] = [4, 5, 6, SIGBUS, 8, 11];
const SIGBUS: c_int = if cfg!(target_os = "linux") { 7 } else { 10 };
pub(crate) const SIGKILL: c_int = 9;
pub(crate) const SIGTERM: c_int = 15;
/// `__WALL`: also wait for threads.
const WAIT_FOR_ALL: c_int = if cfg!(target_os = "linux") { 0x4000_0000 } else { 0 };

unsafe extern "C" {
    safe fn kill(pid: Pid, signal: c_int) -> c_int;
    safe fn waitpid(pid: Pid, status: &mut c_int, options: c_int) -> Pid;
    #[link_name = "signal"]
    fn set_handler(signal: c_int, handler: usize) -> usize;
    fn write(descriptor: c_int, bytes: *const c_void, count: usize) -> isize;
    #[cfg(target_os = "linux")]
    fn prctl(option: c_int, ...) -> c_int;
}

fn checked(result: impl Into<c_long>) -> io::Result<()> {
    match result.into() {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

/// Sends a signal to a process, or to the group with the negated id. Returns whether any exists that may get it.
pub(crate) fn signal(pid: Pid, signal: c_int) -> bool {
    kill(pid, signal) == 0
}

/// Keeps the usual signals from ending this process. Each writes a byte into the returned pipe instead.
pub(crate) fn catch_signals() -> io::Result<io::PipeReader> {
    const SIG_IGN: usize = 1;
    static PIPE: AtomicI32 = AtomicI32::new(-1);
    extern "C" fn note(_signal: c_int) {
        // SAFETY: the call reads one byte, and may be made in a handler.
        unsafe { write(PIPE.load(Ordering::Relaxed), c"".as_ptr().cast(), 1) };
    }
    let (reader, writer) = io::pipe()?;
    PIPE.store(writer.into_raw_fd(), Ordering::Relaxed);
    for signal in [SIGHUP, SIGINT, SIGQUIT, SIGTERM] {
        // SAFETY: `note` has the type of a handler, and only writes to a pipe.
        unsafe {
            // What was ignored, as under `nohup`, has to stay so for the service.
            if set_handler(signal, note as *const () as usize) == SIG_IGN && signal != SIGTERM {
                set_handler(signal, SIG_IGN);
            }
        }
    }
    Ok(reader)
}

/// Makes the child of a command get SIGTERM when this process is killed.
#[cfg(target_os = "linux")]
pub(crate) fn terminate_with_parent(command: &mut std::process::Command) {
    use std::os::unix::process::CommandExt as _;
    const PR_SET_PDEATHSIG: c_int = 1;
    // SAFETY: the closure makes one system call, which takes no pointer.
    unsafe {
        command.pre_exec(|| {
            prctl(PR_SET_PDEATHSIG, c_long::from(SIGTERM));
            Ok(())
        });
    }
}

/// Waits for a child or a traced thread to end or stop. Fails if there is none.
pub(crate) fn wait(pid: Pid) -> io::Result<(Pid, ExitStatus)> {
    loop {
        let mut status = 0;
        let pid = waitpid(pid, &mut status, WAIT_FOR_ALL);
        match checked(pid) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result.map(|()| (pid, ExitStatus::from_raw(status))),
        }
    }
}

#[cfg(target_os = "linux")]
fn switch_on(option: c_int) -> io::Result<()> {
    // The kernel checks all bits of the arguments that it does not need.
    let [on, unused]: [std::ffi::c_ulong; 2] = [1, 0];
    // SAFETY: the options of this file take no pointer.
    checked(unsafe { prctl(option, on, unused, unused, unused) })
}

/// Makes this process the parent of each descendant whose own parent ends.
#[cfg(target_os = "linux")]
pub(crate) fn adopt_orphans() -> io::Result<()> {
    const PR_SET_CHILD_SUBREAPER: c_int = 36;
    switch_on(PR_SET_CHILD_SUBREAPER)
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(crate) mod trace {
    use std::ffi::{c_int, c_long, c_ulong};
    use std::fs::File;
    use std::io;
    use std::os::fd::AsRawFd as _;

    use super::{Pid, checked, prctl, switch_on};

    const PR_SET_SECCOMP: c_int = 22;
    const PR_SET_NO_NEW_PRIVS: c_int = 38;
    const SECCOMP_MODE_FILTER: c_ulong = 2;
    const PTRACE_PEEKDATA: c_int = 2;
    const PTRACE_POKEDATA: c_int = 5;
    const PTRACE_GETREGS: c_int = 12;
    const PTRACE_SETREGS: c_int = 13;
    const PTRACE_SEIZE: c_int = 0x4206;
    const PTRACE_GETSIGMASK: c_int = 0x420a;
    const PTRACE_SETSIGMASK: c_int = 0x420b;
    /// Marks system call stops; follows fork, vfork, clone, exec and the filter; kills the traced when the tracer
    /// exits.
    const PTRACE_OPTIONS: usize = 0x1 | 0x2 | 0x4 | 0x8 | 0x10 | 0x80 | 0x10_0000;

    unsafe extern "C" {
        safe fn dup2(from: c_int, to: c_int) -> c_int;
        fn ptrace(request: c_int, ...) -> c_long;
        fn syscall(number: c_long, ...) -> c_long;
    }

    /// `struct user_regs_struct`.
    #[derive(Clone, Copy, Default)]
    #[repr(C)]
    pub(crate) struct Registers {
        _r15_to_r11: [u64; 7],
        pub r10: u64,
        pub r9: u64,
        pub r8: u64,
        pub rax: u64,
        _rcx: u64,
        pub rdx: u64,
        pub rsi: u64,
        pub rdi: u64,
        /// The number of the system call.
        pub orig_rax: u64,
        pub rip: u64,
        pub cs: u64,
        _eflags: u64,
        pub rsp: u64,
        _segments: [u64; 7],
    }

    /// `struct sock_filter`: a step of a filter of system calls.
    #[derive(Clone, Copy)]
    #[repr(C)]
    pub(crate) struct FilterStep {
        pub code: u16,
        pub skip_if_true: u8,
        pub skip_if_false: u8,
        pub operand: u32,
    }

    /// How a stopped thread goes on.
    #[derive(Clone, Copy)]
    pub(crate) enum Resume {
        Freely = 7,
        /// Until it enters or leaves a system call.
        ToSystemCall = 24,
        /// Not before SIGCONT.
        WhenContinued = 0x4208,
    }

    /// Filters the system calls of this process and all its descendants.
    pub(crate) fn install_filter(steps: &[FilterStep]) -> io::Result<()> {
        #[repr(C)]
        struct Program(u16, *const FilterStep);
        let program = Program(steps.len() as u16, steps.as_ptr());
        switch_on(PR_SET_NO_NEW_PRIVS)?;
        // SAFETY: the kernel reads `program`, a `struct sock_fprog`, and no more steps than there are.
        checked(unsafe { prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &raw const program) })
    }

    /// Gives a file a further descriptor, which survives `exec`. This process must not use that number otherwise.
    pub(crate) fn bequeath(file: &File, descriptor: c_int) -> io::Result<()> {
        checked(dup2(file.as_raw_fd(), descriptor))
    }

    pub(crate) fn seize(pid: Pid) -> io::Result<()> {
        // SAFETY: this request takes no pointer.
        checked(unsafe { ptrace(PTRACE_SEIZE, pid, 0_usize, PTRACE_OPTIONS) })
    }

    /// Resumes a thread, and delivers `signal` unless it is 0.
    pub(crate) fn resume(pid: Pid, how: Resume, signal: c_int) -> io::Result<()> {
        // SAFETY: these requests take no pointer.
        checked(unsafe { ptrace(how as c_int, pid, 0_usize, c_long::from(signal)) })
    }

    /// Reads a word of a stopped thread's memory.
    pub(crate) fn peek(pid: Pid, address: u64) -> io::Result<u64> {
        const SYS_PTRACE: c_long = 101;
        let (request, pid) = (c_long::from(PTRACE_PEEKDATA), c_long::from(pid));
        let mut word = 0_u64;
        // SAFETY: the kernel writes one word. The C library's function would return it, so that -1 looked like an
        // error.
        checked(unsafe { syscall(SYS_PTRACE, request, pid, address, &raw mut word) })?;
        Ok(word)
    }

    pub(crate) fn poke(pid: Pid, address: u64, word: u64) -> io::Result<()> {
        // SAFETY: the address is one of the other process.
        checked(unsafe { ptrace(PTRACE_POKEDATA, pid, address, word) })
    }

    pub(crate) fn registers(pid: Pid) -> io::Result<Registers> {
        let mut registers = Registers::default();
        // SAFETY: the kernel writes one `Registers`.
        checked(unsafe { ptrace(PTRACE_GETREGS, pid, 0_usize, &raw mut registers) })?;
        Ok(registers)
    }

    pub(crate) fn set_registers(pid: Pid, registers: &Registers) -> io::Result<()> {
        // SAFETY: the kernel reads one `Registers`.
        checked(unsafe { ptrace(PTRACE_SETREGS, pid, 0_usize, &raw const *registers) })
    }

    /// Sets the blocked signals of a thread, and returns the former ones.
    pub(crate) fn replace_signal_mask(pid: Pid, mask: u64) -> io::Result<u64> {
        let mut former = 0_u64;
        // SAFETY: the kernel writes and reads as many bytes as it is told.
        unsafe {
            checked(ptrace(PTRACE_GETSIGMASK, pid, size_of::<u64>(), &raw mut former))?;
            checked(ptrace(PTRACE_SETSIGMASK, pid, size_of::<u64>(), &raw const mask))?;
        }
        Ok(former)
    }
}
