//! Runs a service on Unix below a small parent program, the *supervisor*, so that the service ends even if Lookback is
//! killed.
//!
//! When the supervisor's standard input closes, which happens however Lookback exits, the supervisor sends the service
//! SIGTERM, and SIGKILL after 5 s. Writing a number to that input stops the service too, with a grace period of so many
//! seconds; 0 kills it at once. The supervisor exits when the service has ended.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, PermissionsExt};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

use lookback_command::ProcessGroup;
use tempfile::TempPath;

use super::LaunchSpec;
use crate::memory_file::MemoryFile;

/// The executable `lookback-supervisor`.
const PROGRAM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/supervisor"));
/// The supervisor's exit status if the service did not stop in time.
const KILLED_AFTER_GRACE: i32 = 3;
/// The supervisor's exit status if a process of the service has aborted after SIGTERM.
const ABORTED: i32 = 4;
const ROOM_BYTES_MIN: usize = 64 << 10;

/// A running supervisor, with the processes of its service below it.
#[derive(Debug)]
pub(super) struct ProcessTree {
    supervisor: Child,
    /// The output of all processes.
    pub output: File,
    _supervisor_file: Option<Arc<TempPath>>,
}

impl ProcessTree {
    pub fn start(spec: &LaunchSpec) -> io::Result<Self> {
        Supervisor::new(&["run"])?.start(spec)
    }

    pub fn id(&self) -> u32 {
        self.supervisor.id()
    }

    pub fn has_ended(&mut self) -> bool {
        !matches!(self.supervisor.try_wait(), Ok(None))
    }

    pub fn read_output_at(&self, text: &mut [u8], offset: u64) -> io::Result<usize> {
        // The service writes through the same file position, which a seek would move.
        self.output.read_at(text, offset)
    }

    /// Returns the supervisor's input. The service has its whole grace only while that stays open.
    pub fn begin_stop(&mut self, grace_s: u64) -> Option<ChildStdin> {
        let mut input = self.supervisor.stdin.take()?;
        input.write_all(format!("{grace_s}\n").as_bytes()).ok()?;
        Some(input)
    }

    /// Returns whether the service has ended within its grace.
    pub fn wait_for_end(&mut self) -> bool {
        let status = self.supervisor.wait().ok().and_then(|it| it.code());
        status != Some(KILLED_AFTER_GRACE)
    }

    /// Whether the service has ended, and has aborted while it was stopping.
    pub fn has_aborted(&mut self) -> bool {
        matches!(self.supervisor.try_wait(), Ok(Some(status)) if status.code() == Some(ABORTED))
    }

    /// Stops the service, unless a stop has begun, and waits for its end. Returns false if this stop had to kill it.
    pub fn stop(&mut self) -> bool {
        let was_stopping = self.supervisor.stdin.is_none();
        // The wait closes the supervisor's input first, which makes it stop the service.
        self.wait_for_end() || was_stopping
    }
}

/// The supervisor's command line, to which the service's command is appended.
pub(super) struct Supervisor {
    pub command: Command,
    /// The executable, if it is on disk. The file is deleted when the last `ProcessTree` that uses it is dropped.
    file: Option<Arc<TempPath>>,
}

impl Supervisor {
    /// `arguments` select the supervisor's mode, such as `run`, or `trace` with the path of the clock's offset file.
    pub fn new(arguments: &[&str]) -> io::Result<Self> {
        // A system may forbid programs in memory, or have no /proc.
        static IN_MEMORY: LazyLock<Option<MemoryFile>> = LazyLock::new(|| {
            let file = MemoryFile::new(PROGRAM).ok()?;
            Command::new(&file.path).output().ok().map(|_| file)
        });
        match &*IN_MEMORY {
            Some(file) => Ok(Self::at(Command::new(&file.path), None, arguments)),
            None => Self::on_disk(arguments),
        }
    }

    pub fn on_disk(arguments: &[&str]) -> io::Result<Self> {
        static FILE: Mutex<Weak<TempPath>> = Mutex::new(Weak::new());
        let mut shared = FILE.lock().unwrap_or_else(PoisonError::into_inner);
        let file = shared.upgrade().map_or_else(write_program, Ok)?;
        *shared = Arc::downgrade(&file);
        Ok(Self::at(Command::new(&**file), Some(file), arguments))
    }

    fn at(mut command: Command, file: Option<Arc<TempPath>>, arguments: &[&str]) -> Self {
        command.arg0("lookback-supervisor").args(arguments);
        Self { command, file }
    }

    /// Starts the supervisor, which starts the service.
    pub fn start(mut self, spec: &LaunchSpec) -> io::Result<ProcessTree> {
        // Fall back to memory: a container may have no temporary folder, and a full one would fail the service's first
        // write.
        let output = empty_file_with_room().or_else(|error| MemoryFile::new(b"").map(|it| it.file).or(Err(error)))?;
        self.command
            .args(&spec.command)
            .envs(&spec.environment)
            .stdin(Stdio::piped())
            .stdout(output.try_clone()?)
            // Whoever reads this program's output would otherwise wait until the service has stopped.
            .stderr(output.try_clone()?);
        if let Some(folder) = &spec.folder {
            self.command.current_dir(folder);
        }
        ProcessGroup::separate(&mut self.command);
        Ok(ProcessTree { supervisor: self.command.spawn()?, output, _supervisor_file: self.file })
    }
}

/// A temporary file, if its folder has room for the first lines of a service.
fn empty_file_with_room() -> io::Result<File> {
    let file = tempfile::tempfile()?;
    file.write_all_at(&vec![0; ROOM_BYTES_MIN], 0)?;
    file.set_len(0)?;
    Ok(file)
}

fn write_program() -> io::Result<Arc<TempPath>> {
    let mut builder = tempfile::Builder::new();
    builder.permissions(PermissionsExt::from_mode(0o700));
    let mut file = builder.prefix("lookback-supervisor-").tempfile()?;
    file.write_all(PROGRAM)?;
    let path = file.into_temp_path();
    loop {
        match Command::new(&path).output() {
            // Another thread has forked while the file was open, and its child has not replaced itself yet.
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => {}
            Err(error) => {
                return Err(io::Error::other(format!(
                    "cannot run {} ({error}); set TMPDIR to a folder that allows programs",
                    path.display()
                )));
            }
            Ok(_) => return Ok(Arc::new(path)),
        }
    }
}
