//! Stops the threads of a verification after an interrupt, or after one of them has failed.

use std::sync::OnceLock;
use std::thread;

use lookback_command::CommandError;
use tokio::runtime::Handle;
use tokio::sync::watch;

/// A cancellation flag, shared by all its clones.
#[derive(Clone, Debug, Default)]
pub struct Cancel(watch::Sender<bool>);

fn cancelled() -> CommandError {
    CommandError("the comparison was cancelled".to_owned())
}

impl Cancel {
    /// Makes the work end soon, with an error.
    pub fn cancel(&self) {
        self.0.send_replace(true);
    }

    /// Returns an error if the work has been cancelled.
    pub(crate) fn check(&self) -> Result<(), CommandError> {
        if *self.0.borrow() { Err(cancelled()) } else { Ok(()) }
    }

    /// Blocks on `work`, or returns an error as soon as the flag is set.
    pub(crate) fn block_on<T>(&self, runtime: &Handle, work: impl Future<Output = T>) -> Result<T, CommandError> {
        let mut flag = self.0.subscribe();
        runtime.block_on(async {
            tokio::select! {
                biased;
                _ = flag.wait_for(|is_set| *is_set) => Err(cancelled()),
                result = work => Ok(result),
            }
        })
    }

    /// Runs each job on a thread of its own. The first error cancels the others and is returned.
    pub(crate) fn in_parallel<J: Send>(
        &self,
        jobs: impl Iterator<Item = J>,
        run: impl Fn(J) -> Result<(), CommandError> + Sync,
    ) -> Result<(), CommandError> {
        let first_error = OnceLock::new();
        thread::scope(|scope| {
            for job in jobs {
                scope.spawn(|| {
                    if let Some(error) = run(job).err().filter(|error| error.0 != cancelled().0) {
                        first_error.get_or_init(|| error);
                        self.cancel();
                    }
                });
            }
        });
        first_error.into_inner().map_or_else(|| self.check(), Err)
    }
}
