//! Gives each test of a rehearsed suite what its fixture gives it elsewhere: an empty server. That has a session of its
//! own with the same seed, so a test meets the same faults whichever tests run before or beside it.
//!
//! The exception is a command that creates tables before its first test. All tests then share the command's server, so
//! that they find those tables.

use std::sync::Arc;
use std::time::Duration;

use super::{Activity, FaultSource, Session};
use crate::scenario::set_ups::Mark;
use crate::server::{Accounts, Error};

/// Dropping it stops the server, which holds the session too.
#[derive(Debug)]
pub(super) struct TestServer {
    /// Unique within the run.
    name: String,
    session: Arc<Session>,
}

impl Drop for TestServer {
    fn drop(&mut self) {
        self.session.stop_test_server();
    }
}

impl TestServer {
    pub fn polling_time(&self) -> Duration {
        self.session.polling_time()
    }

    pub fn add_to(&self, all: &mut Activity) {
        let (mut own, name) = (self.session.activity(), Some(self.name.clone()));
        for mut fault in own.scenario.faults {
            fault.test.clone_from(&name);
            all.scenario.faults.push(fault);
        }
        all.marks.insert(name, own.marks.remove(&None).unwrap_or_default());
        if own.calls > 0 {
            all.last_rejection = own.last_rejection;
        }
        all.calls += own.calls;
        all.sent_timestamp |= own.sent_timestamp;
        all.sent_machine_time |= own.sent_machine_time;
        all.used_server_clock |= own.used_server_clock;
        all.is_wait_cut_short |= own.is_wait_cut_short;
        all.is_wait_skipped |= own.is_wait_skipped;
        all.has_unmarked_set_up |= own.has_unmarked_set_up;
        all.has_created_table |= own.has_created_table;
        all.has_called_aws_backup |= own.has_called_aws_backup;
        all.remarks.extend(own.remarks);
    }
}

impl Session {
    /// Starts a server for the test of this name, and returns its URL. Returns `None` if the test has to use this
    /// server: because the command has prepared tables here, or a saved failure has counted the calls of all tests
    /// together.
    pub(crate) async fn start_test_server(
        &self,
        name: &str,
        accounts: Option<Accounts>,
    ) -> Result<Option<String>, Error> {
        let (session, clock) = {
            let state = &mut *self.state();
            state.time.release_client();
            let activity = &state.activity;
            let is_shared = activity.has_created_table || activity.scenario.is_of_version_1;
            let Some(clock) = state.rehearsal_clock.filter(|_| !is_shared) else {
                state.set_ups.mark(Mark::Test);
                return Ok(None);
            };
            let numbered = (2..).map(|number| format!("{name} ({number})"));
            let mut names = std::iter::once(name.to_owned()).chain(numbered);
            let name = names.find(|name| state.tests.iter().all(|it| it.name != *name));
            let mut source = self.source.clone();
            if let FaultSource::Fixed(faults) = &mut source {
                faults.retain(|it| it.test == name);
            }
            let session = Self::new(&activity.scenario, source);
            session.state().time = state.time.for_another_server();
            session.state().set_ups.expected = state.expected_marks.get(&name).cloned().unwrap_or_default();
            state.tests.push(TestServer { name: name.unwrap_or_default(), session: Arc::clone(&session) });
            (session, clock)
        };
        let server = session.start_server(clock, accounts).await?;
        let url = server.url();
        session.state().server = Some(server);
        Ok(Some(url))
    }

    /// Stops this session's server, if it is that of a test.
    pub(crate) fn stop_test_server(&self) {
        let mut state = self.state();
        if state.server.take().is_some() {
            self.take_skipped(&mut state);
            state.time.stop();
            self.patience.end();
        }
    }
}
