//! The processes of a service on Windows. They are in a job object, which the system ends when its last handle closes,
//! and so however this program exits. There is nothing like SIGTERM, so every stop is a kill.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::windows::fs::FileExt as _;
use std::os::windows::process::CommandExt as _;
use std::process::{ChildStdin, Command, Stdio};

use process_wrap::std::{ChildWrapper, CommandWrap, CreationFlags, JobObject, KillOnDrop};
use tempfile::NamedTempFile;

use super::spec::{CMD, LaunchSpec};

/// Keeps Ctrl-C from the service, which has to stay up for the clean-up.
const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;

/// The first process of a service, and all that it starts.
#[derive(Debug)]
pub(super) struct ProcessTree {
    job: Box<dyn ChildWrapper>,
    /// The output of all processes, for reading. A read moves a handle's position, so they write through `writer`.
    pub output: File,
    /// `None` once the exit status of the first process has been appended to the output.
    writer: Option<File>,
}

impl ProcessTree {
    pub fn start(spec: &LaunchSpec) -> io::Result<Self> {
        let file = NamedTempFile::new()?;
        let output = file.reopen()?;
        let writer = file.into_file();
        let mut command = command_of(&spec.command)?;
        command.envs(&spec.environment).stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer.try_clone()?);
        if let Some(folder) = &spec.folder {
            command.current_dir(folder);
        }
        let job = CommandWrap::from(command)
            .wrap(CreationFlags(CREATE_NEW_PROCESS_GROUP))
            .wrap(KillOnDrop)
            .wrap(JobObject)
            .spawn()?;
        Ok(Self { job, output, writer: Some(writer) })
    }

    pub fn id(&self) -> u32 {
        self.job.id()
    }

    /// As on Unix, a service has ended when none of its processes is left, and a failure of the first one ends the
    /// others.
    pub fn has_ended(&mut self) -> bool {
        let Ok(first_status) = self.job.inner_mut().try_wait() else {
            return true;
        };
        let Some(status) = first_status else {
            return false;
        };
        if let Some(mut writer) = self.writer.take() {
            let code = status.code().unwrap_or_default();
            let _ = writeln!(writer, "(exit status {code})");
        }
        if !status.success() {
            self.stop();
        }
        !matches!(self.job.try_wait(), Ok(None))
    }

    pub fn read_output_at(&self, text: &mut [u8], offset: u64) -> io::Result<usize> {
        self.output.seek_read(text, offset)
    }

    /// Kills the service. Windows has no grace period, so there is no pipe to return as on Unix.
    pub fn begin_stop(&mut self, _grace_s: u64) -> Option<ChildStdin> {
        let _ = self.job.start_kill();
        None
    }

    /// Returns whether all processes have ended.
    pub fn wait_for_end(&mut self) -> bool {
        self.job.wait().is_ok()
    }

    /// A kill leaves the service no time to abort.
    pub fn has_aborted(&mut self) -> bool {
        false
    }

    /// Kills the service, and waits for its end. Returns true, because no grace has run out.
    pub fn stop(&mut self) -> bool {
        let _ = self.job.kill();
        true
    }
}

fn command_of(words: &[String]) -> io::Result<Command> {
    let Some((program, arguments)) = words.split_first() else {
        return Err(io::Error::other("the command is empty"));
    };
    let mut command = Command::new(program);
    match words.split_last() {
        // `cmd` does not know the backslashes by which other programs get quotes in their arguments.
        Some((line, shell)) if shell == CMD => {
            command.args(shell.iter().skip(1));
            command.raw_arg(format!("\"{line}\""));
        }
        _ => {
            command.args(arguments);
        }
    }
    Ok(command)
}

#[cfg(test)]
mod tests;
