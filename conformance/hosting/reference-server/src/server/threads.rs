//! Request threads, each with a single-threaded runtime. A connection stays on one thread.
//!
//! A work-stealing runtime wakes a second thread for most requests, which takes longer than the model needs to respond.

use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{io, thread};

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

/// The model serves one request at a time, so further threads would only queue for its lock.
const THREADS_MAX: usize = 4;

/// The thread pool. Dropping it stops the threads and closes their connections.
#[derive(Debug)]
pub struct Threads {
    handles: Vec<Handle>,
    next: AtomicUsize,
    _stop_senders: Vec<oneshot::Sender<()>>,
}

impl Threads {
    /// Starts one thread for every two cores. The clients run on the same machine, and if they preempt a thread that
    /// holds the model's lock, all other threads stall.
    ///
    /// # Errors
    /// A thread or its runtime cannot be created.
    pub fn start() -> io::Result<Self> {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let count = (cores / 2).clamp(1, THREADS_MAX);
        let (mut handles, mut stop_senders) = (Vec::new(), Vec::new());
        for index in 0..count {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            handles.push(runtime.handle().clone());
            let (stop, stopped) = oneshot::channel::<()>();
            stop_senders.push(stop);
            thread::Builder::new().name(format!("requests-{index}")).spawn(move || runtime.block_on(stopped))?;
        }
        Ok(Self { handles, next: AtomicUsize::new(0), _stop_senders: stop_senders })
    }

    /// The runtime for the next connection, round-robin.
    pub fn next(&self) -> Option<&Handle> {
        let connection_number = self.next.fetch_add(1, Ordering::Relaxed);
        self.handles.get(connection_number % self.handles.len().max(1))
    }
}
