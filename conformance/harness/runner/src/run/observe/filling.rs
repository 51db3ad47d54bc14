//! Makes a poll wait while the global index that it reads is being backfilled. DynamoDB may fill an index long after
//! its table is ACTIVE (record 2.28).
//!
//! Meanwhile a read of that index may be rejected, or lack entries without saying why. So a poll of an index first asks
//! DescribeTable, and its own time limit only begins once the index is filled.

use lookback_client::Operation::{DescribeTable, Query, Scan};
use lookback_client::wait::{TimedOut, Wait};
use lookback_client::{Request, retry};
use lookback_findings::json::Json;
use lookback_launch::unfinished::Examination;
use serde_json::json;

use super::session::Session;
use crate::run::Answer;

/// The index that a request reads; `None` for any other request.
pub(super) fn read_index(request: &Request) -> Option<String> {
    if !matches!(request.operation, Query | Scan) {
        return None;
    }
    request.input().index_name.clone()
}

/// The state of an index, after one pause for it.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Progress {
    Filling,
    /// DescribeTable does not say that the index is being filled.
    Filled,
    NeverFilled,
    /// The run's time is used up, which proves nothing.
    TooSlow,
}

/// The wait for the index that a poll reads.
pub(super) struct Filling {
    wait: Wait,
}

impl Filling {
    pub fn new(session: &Session<'_>) -> Self {
        let wait = Wait::of_seconds(session.env.options.wait_s_max);
        Self { wait }
    }

    /// Pauses if the last request has read an index that is still being filled.
    pub async fn pause(&mut self, session: &Session<'_>) -> Progress {
        let journal = session.env.journal;
        let live = match journal.is_replay() {
            true => Progress::Filled,
            false => self.pause_live(session).await,
        };
        // A recording keeps only the result.
        let flags = [
            ("index_fills", Progress::Filling),
            ("index_never_fills", Progress::NeverFilled),
            ("index_fills_too_slowly", Progress::TooSlow),
        ];
        let mut set = flags.into_iter().filter(|(name, progress)| journal.flag(name, live == *progress));
        set.next().map_or(Progress::Filled, |(_, progress)| progress)
    }

    async fn pause_live(&mut self, session: &Session<'_>) -> Progress {
        let Some((describe, description)) = description_while_filling(session).await else {
            return Progress::Filled;
        };
        session.env.release_slot_after(&self.wait);
        // Real time is not spent again on an index once the run has shown that such work never ends.
        let is_known = self.wait.has_slept() && session.has_logged_as_endless(&describe, &description);
        let waited = match self.wait.pause(session.env.service).await {
            Ok(()) if !is_known => return Progress::Filling,
            Ok(()) => self.wait.elapsed(),
            Err(TimedOut { real, .. }) => real,
        };
        match session.examine(&describe, &description, waited, is_known).await {
            Examination::NeverEnds(_) => Progress::NeverFilled,
            // Hours have passed for a model in this process, which needs no real time.
            _ if session.env.has_movable_clock() && !session.env.may_need_real_time() => Progress::NeverFilled,
            Examination::Slow | Examination::Unknown => Progress::TooSlow,
        }
    }
}

/// If the last request has read an index that is CREATING or backfilling: the DescribeTable request that shows this,
/// and its response.
async fn description_while_filling(session: &Session<'_>) -> Option<(Request, Answer)> {
    let read = session.calls.last_request()?;
    let name = read_index(read)?;
    let input = json!({ "TableName": read.input().table_name });
    let describe = Request::of(DescribeTable, &input).by(read.caller);
    let description = retry::call(session.env.service, &describe).await.ok()?;
    let mut indexes = description.list("/Table/GlobalSecondaryIndexes").iter();
    let index = indexes.find(|it| it.is("IndexName", &name))?;
    let is_filling = index.is("IndexStatus", "CREATING") || index.at("Backfilling") == true;
    is_filling.then_some((describe, description))
}
