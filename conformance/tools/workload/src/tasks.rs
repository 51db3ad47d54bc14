//! Waits for the tasks of a run.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::task::JoinSet;

use crate::artefact::Notes;

/// Waits for all tasks. One that has panicked leaves its checks undone, so it is counted in `notes` and makes the
/// outcome unknown. One that the caller has aborted is not counted.
pub async fn join_all(mut tasks: JoinSet<()>, notes: &Mutex<Notes>) {
    while let Some(result) = tasks.join_next().await {
        if result.is_err_and(|error| error.is_panic()) {
            let mut notes = lock(notes);
            let reason = "a task of Lookback has panicked".to_owned();
            *notes.oddities.entry(reason).or_default() += 1;
        }
    }
}

/// Locks a mutex, even if a task has panicked while it held the lock.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_panic_is_an_incomplete_check_but_an_abort_is_not() {
        let mut tasks: JoinSet<()> = JoinSet::new();
        tasks.spawn(async {});
        tasks.spawn(async { panic!("planted") });
        tasks.spawn(std::future::pending()).abort();
        let notes = Mutex::<Notes>::default();
        join_all(tasks, &notes).await;
        let notes = notes.into_inner().unwrap();
        assert_eq!(notes.oddities.values().sum::<u32>(), 1);
    }
}
