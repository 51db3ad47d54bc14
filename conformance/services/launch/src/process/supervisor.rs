//! The parent of a service. When its standard input closes, which happens however this program exits, it sends the service
//! SIGTERM, and after 5 s SIGKILL. A line on that input stops the service too, and has other seconds, or 0 to kill it at once. The
//! supervisor exits when the service has ended.

use std::io::{self, Write as _};
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

use tempfile::TempPath;

use crate::memory_file::MemoryFile;

/// `lookback-supervisor`; empty outside Unix.
const PROGRAM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/supervisor"));
/// Its exit status if the service did not stop in time.
pub(super) const KILLED_AFTER_GRACE: i32 = 3;

/// The command to which that of the service is appended.
pub(super) struct Supervisor {
    pub command: Command,
    /// The program, if it is on disk. The file goes with its last process.
    pub file: Option<Arc<TempPath>>,
}

impl Supervisor {
    /// `arguments` are the mode, and what that takes.
    pub fn new(arguments: &[&str]) -> io::Result<Self> {
        // A system may forbid programs in memory, or have no /proc.
        static IN_MEMORY: LazyLock<Option<MemoryFile>> = LazyLock::new(|| {
            let file = MemoryFile::new(PROGRAM).ok()?;
            Command::new(&file.path).output().ok().map(|_| file)
        });
        if PROGRAM.is_empty() {
            return Err(io::Error::other(
                "this build cannot start a service; start it yourself, and give --endpoint",
            ));
        }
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
        #[cfg(unix)]
        std::os::unix::process::CommandExt::arg0(&mut command, "lookback-supervisor");
        command.args(arguments);
        Self { command, file }
    }

    /// One that also puts the service on the clock of this offset file, by tracing it.
    pub fn tracing(offset_path: &str) -> io::Result<Self> {
        match cfg!(all(target_os = "linux", target_arch = "x86_64")) {
            true => Self::new(&["trace", offset_path]),
            false => Err(io::Error::other("tracing needs Linux on x86-64")),
        }
    }
}

fn write_program() -> io::Result<Arc<TempPath>> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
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
