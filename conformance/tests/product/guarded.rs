//! A child process that is killed when its test ends, even by a panic.

use std::process::{Child, Command, Output};

/// A child process that is killed on drop.
pub struct Guarded(Option<Child>);

impl Guarded {
    /// Spawns the command.
    pub fn spawn(command: &mut Command) -> Self {
        Self(Some(command.spawn().unwrap()))
    }

    /// The running child process.
    pub fn child(&mut self) -> &mut Child {
        self.0.as_mut().unwrap()
    }

    /// Sends SIGINT.
    pub fn interrupt(&mut self) {
        self.signal("INT");
    }

    /// Sends the signal with this name.
    pub fn signal(&mut self, name: &str) {
        let id = self.child().id();
        // Uses the shell's built-in, because some machines have no `kill` program.
        let script = format!("kill -s {name} {id}");
        let sent = Command::new("sh").args(["-c", &script]).status();
        assert!(sent.unwrap().success());
    }

    /// Waits for the process to exit.
    pub fn output(mut self) -> Output {
        self.0.take().unwrap().wait_with_output().unwrap()
    }
}

impl Drop for Guarded {
    fn drop(&mut self) {
        if let Some(mut child) = self.0.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
