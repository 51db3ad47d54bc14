//! A thread pool for data files. A thread validates pending lines if there are any, and decompresses more otherwise. So
//! even a single large file keeps two cores busy, and few lines wait in memory.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use super::inflate::{FileTotals, Inflater, LineBatch, Step};
use super::objects::Object;
use lookback_command::CommandError;

/// The callbacks that process data files.
pub trait FileProcessor: Sync {
    /// Per-thread state.
    type Own: Send;

    /// Creates the state of a new thread.
    fn own(&self) -> Self::Own;

    /// Opens the file with this index. `None` skips it.
    ///
    /// # Errors
    /// The file cannot be opened.
    fn open(&self, file: usize) -> Result<Option<Object>, CommandError>;

    /// Reports progress: this many more stored bytes were read.
    fn read(&self, bytes: u64);

    /// Processes a batch of lines. Batches arrive in any order.
    ///
    /// # Errors
    /// Writing the spill file failed.
    fn lines(&self, thread_state: &mut Self::Own, file: usize, batch: &LineBatch) -> Result<(), CommandError>;

    /// Called when a file has been read to its end.
    fn ended(&self, file: usize, totals: FileTotals);

    /// Converts an I/O error on a file into the command's error.
    fn broken(&self, file: usize, error: &std::io::Error) -> CommandError;

    /// Flushes a thread's state when no work is left.
    ///
    /// # Errors
    /// Writing the spill file failed.
    fn finish(&self, thread_state: Self::Own) -> Result<(), CommandError>;
}

/// A unit of work, with the index of its file.
enum Task {
    Lines(usize, LineBatch),
    Inflate(usize, Inflater<Object>),
    Open(usize),
}

#[derive(Default)]
struct State {
    file_count: usize,
    /// The index of the next file to open.
    next_file: usize,
    /// Decompressed lines that await processing, each batch with the index of its file.
    lines: VecDeque<(usize, LineBatch)>,
    /// The readers of open files that no thread is decompressing, each with the index of its file.
    inflaters: Vec<(usize, Inflater<Object>)>,
    /// The number of threads that are decompressing, and so may produce more tasks.
    inflating_threads: usize,
    first_error: Option<CommandError>,
}

struct Pool<'w, W> {
    processor: &'w W,
    state: Mutex<State>,
    task_available: Condvar,
}

/// Processes the files with indexes `0..file_count` on `threads` threads.
///
/// # Errors
/// The first error of a callback or a read, which stops all threads.
pub fn run<W: FileProcessor>(processor: &W, file_count: usize, threads: usize) -> Result<(), CommandError> {
    let pool =
        Pool { processor, state: Mutex::new(State { file_count, ..State::default() }), task_available: Condvar::new() };
    thread::scope(|scope| {
        for _ in 0..threads.max(1) {
            scope.spawn(|| pool.run());
        }
    });
    let state = pool.state.into_inner();
    match state.unwrap_or_else(PoisonError::into_inner).first_error {
        Some(error) => Err(error),
        None => Ok(()),
    }
}

impl<W: FileProcessor> Pool<'_, W> {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) {
        let mut thread_state = self.processor.own();
        while let Some(task) = self.next_task() {
            if let Err(error) = self.perform(&mut thread_state, task) {
                self.fail(error);
            }
        }
        if let Err(error) = self.processor.finish(thread_state) {
            self.fail(error);
        }
    }

    fn fail(&self, error: CommandError) {
        self.state().first_error.get_or_insert(error);
        self.task_available.notify_all();
    }

    /// Waits for a task. Pending lines come first, to bound memory; then files that are already open, to bound file
    /// handles.
    fn next_task(&self) -> Option<Task> {
        let mut state = self.state();
        loop {
            if state.first_error.is_some() {
                return None;
            }
            if let Some((file, batch)) = state.lines.pop_front() {
                return Some(Task::Lines(file, batch));
            }
            if let Some((file, inflater)) = state.inflaters.pop() {
                state.inflating_threads += 1;
                return Some(Task::Inflate(file, inflater));
            }
            if state.next_file < state.file_count {
                let file = state.next_file;
                state.next_file += 1;
                state.inflating_threads += 1;
                return Some(Task::Open(file));
            }
            if state.inflating_threads == 0 {
                return None;
            }
            state = self.task_available.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn perform(&self, thread_state: &mut W::Own, task: Task) -> Result<(), CommandError> {
        match task {
            Task::Lines(file, batch) => self.processor.lines(thread_state, file, &batch),
            Task::Open(file) => match self.processor.open(file)? {
                Some(object) => self.inflate(file, Inflater::new(object)),
                None => {
                    self.finish_inflate_task(file, None, None);
                    Ok(())
                }
            },
            Task::Inflate(file, inflater) => self.inflate(file, inflater),
        }
    }

    fn inflate(&self, file: usize, inflater: Inflater<Object>) -> Result<(), CommandError> {
        let stored_bytes_before = inflater.stored_bytes();
        let step = inflater.step();
        let (next_inflater, step) = step.map_err(|error| self.processor.broken(file, &error))?;
        match step {
            Step::Piece(batch) => {
                let stored_bytes = next_inflater.as_ref().map(Inflater::stored_bytes);
                self.processor.read(stored_bytes.map_or(0, |it| it - stored_bytes_before));
                self.finish_inflate_task(file, Some(batch), next_inflater);
            }
            Step::Ended(totals) => {
                self.processor.read(totals.stored_bytes - stored_bytes_before);
                self.processor.ended(file, totals);
                self.finish_inflate_task(file, None, None);
            }
        }
        Ok(())
    }

    /// Ends a decompression task: queues the lines that it produced, and the file's reader if the file has more.
    fn finish_inflate_task(&self, file: usize, lines: Option<LineBatch>, rest: Option<Inflater<Object>>) {
        let mut state = self.state();
        state.inflating_threads -= 1;
        state.lines.extend(lines.map(|it| (file, it)));
        state.inflaters.extend(rest.map(|it| (file, it)));
        drop(state);
        self.task_available.notify_all();
    }
}
