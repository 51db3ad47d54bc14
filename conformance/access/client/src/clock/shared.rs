//! Guards the clock of a service that Lookback has not started, and that others may use too.
//!
//! - Advancing the clock by 35 days would expire other users' SYSTEM backups. So the clock is moved only if a *search*
//!   finds nothing of theirs that could [expire](super::expiring). The service is searched before the first move, and
//!   again whenever the moves add up to an hour.
//! - A move by someone else would make correct responses look wrong. So the clock is checked after each response.
//!
//! If either check fails during a run, the clock is marked as *stopped*: every request fails from then on, except those
//! of a [clean-up](cleaning_up).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use serde_json::Value;
use tokio::sync::SetOnce;

use super::MovableClock;
use super::bound::Bound;
use super::expiring::{Expiring, Search};
use crate::endpoint::Endpoint;
use crate::listing::ListError;
use crate::{RawAnswer, Request, Target as _, Unreachable};

/// How far the clock is moved until the service is searched again, in seconds.
const SEARCH_INTERVAL_S: f64 = 3_600.0;
/// The part of a long move that comes before the search, in seconds. It lets the rate limits of the listings recover.
const BEFORE_SEARCH_S: f64 = 10.0;
/// How far a command that only waits may need to move the clock, in seconds.
const WAITS_S_MAX: f64 = 4.0 * 3_600.0;
/// How far the reference server's automatic clock jumps for a client that polls, in seconds.
const JUMP_S_MAX: f64 = 3_600.0;

/// The clocks by their URLs, because a run may have several connections to one service.
static CLOCKS: Mutex<BTreeMap<String, Weak<SharedClock>>> = Mutex::new(BTreeMap::new());

/// What a command does with the clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockUse {
    /// The command lets weeks pass, so the service must hold nothing of other users that could ever expire.
    Test,
    /// The command only skips its waits. It waits in real time if other users' data could expire within hours.
    Wait,
    /// Like [`Self::Wait`], and it also sends requests at which the clock may jump by itself.
    Measure,
}

/// How a clock is guarded.
#[derive(Clone, Copy, Debug)]
pub struct ClockRules {
    pub usage: ClockUse,
    /// Whether the table of this name belongs to one of Lookback's runs, and is not needed after that run.
    pub is_of_a_run: fn(&str) -> bool,
}

pub(crate) struct SharedClock {
    /// A connection for searches. It has no access to the clock, so a search cannot move it.
    service: Endpoint,
    rules: ClockRules,
    state: Mutex<State>,
    why_stopped: SetOnce<String>,
}

struct State {
    bound: Bound,
    moved_since_search_s: f64,
    /// What the last search has found to expire first.
    first_expiring: Option<Expiring>,
    /// The tables that this run has created, and whose names `is_of_a_run` does not recognise.
    created: BTreeSet<String>,
    is_cleaning_up: bool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a clean-up in the service at `url`. A clean-up tests nothing, so its requests pass even if the clock is
/// stopped.
pub async fn cleaning_up<T>(url: Option<&str>, work: impl Future<Output = T>) -> T {
    let clock = of_service(url);
    let set = |is_on| clock.iter().for_each(|it| lock(&it.state).is_cleaning_up = is_on);
    set(true);
    let result = Box::pin(work).await;
    set(false);
    result
}

fn of_service(url: Option<&str>) -> Option<Arc<SharedClock>> {
    let (clocks, url) = (lock(&CLOCKS), url.map(|it| it.trim_end_matches('/')));
    let mut clocks = clocks.values().filter_map(Weak::upgrade);
    clocks.find(|it| it.service.describe().url.as_deref() == url)
}

/// Completes with the reason when the clock of the service at `url` is stopped.
pub async fn until_stopped(url: Option<&str>) -> String {
    match of_service(url) {
        Some(clock) => clock.why_stopped.wait().await.clone(),
        None => std::future::pending().await,
    }
}

/// Why the clock of the service at `url` was stopped, if it was.
pub fn why_stopped(url: Option<&str>) -> Option<String> {
    of_service(url)?.why_stopped.get().cloned()
}

impl SharedClock {
    /// The guard of a clock that this process uses already.
    pub fn of(clock: &MovableClock) -> Option<Arc<Self>> {
        lock(&CLOCKS).get(&clock.url)?.upgrade()
    }

    /// Searches the service, and begins to guard its clock. `None` if the command has to do without it.
    ///
    /// # Errors
    /// The command needs the clock, and may not move it.
    pub async fn open(
        clock: &MovableClock,
        service: Endpoint,
        rules: ClockRules,
    ) -> Result<Option<Arc<Self>>, Unreachable> {
        let state = State {
            bound: Bound::new(),
            moved_since_search_s: 0.0,
            first_expiring: None,
            created: BTreeSet::new(),
            is_cleaning_up: false,
        };
        let shared = Arc::new(Self { service, rules, state: Mutex::new(state), why_stopped: SetOnce::new() });
        let now_s = shared.request(clock, None).await?;
        let obstacle = match shared.search().await {
            Ok(()) => shared.at_risk(now_s + WAITS_S_MAX),
            Err(error) => Some(format!("what Lookback cannot see ({error})")),
        };
        match (obstacle, rules.usage) {
            (None, _) => {
                lock(&CLOCKS).insert(clock.url.clone(), Arc::downgrade(&shared));
                Ok(Some(shared))
            }
            (Some(what), ClockUse::Test) => Err(Unreachable::Clock(shared.refusal(&what))),
            (Some(what), ClockUse::Wait | ClockUse::Measure) => {
                lookback_command::warn(&format!(
                    "the run waits in real time, because moving the clock of {} could expire {what}",
                    shared.url()
                ));
                Ok(None)
            }
        }
    }

    fn is_cleaning_up(&self) -> bool {
        lock(&self.state).is_cleaning_up
    }

    fn url(&self) -> &str {
        self.service.describe().url.as_deref().unwrap_or_default()
    }

    fn refusal(&self, what: &str) -> String {
        let remedy = match self.rules.usage {
            ClockUse::Test => {
                "give the run a service of its own, as --start-cmd does, or add --lacks movable-clock to wait in real time"
            }
            ClockUse::Wait | ClockUse::Measure => "run the command again, and it waits in real time",
        };
        format!("moving the clock of {} could expire {what}; {remedy}", self.url())
    }

    /// Describes the foreign resource that forbids moving the clock to `to_s`, if there is one.
    fn at_risk(&self, to_s: f64) -> Option<String> {
        let needs_all_time = self.rules.usage == ClockUse::Test && !self.is_cleaning_up();
        let first = lock(&self.state).first_expiring.clone();
        first.filter(|it| needs_all_time || it.at_s <= to_s).map(|it| it.what)
    }

    async fn search(&self) -> Result<(), ListError> {
        let created = lock(&self.state).created.clone();
        let is_foreign = |table: &str| !(self.rules.is_of_a_run)(table) && !created.contains(table);
        let listed = self.service.listed_scopes().await;
        let is_reference = listed.is_some();
        let mut found = Vec::new();
        let scopes = listed.unwrap_or_else(|| self.service.usual_scopes());
        for (index, target) in scopes.iter().enumerate() {
            let search = Search { target, is_foreign: &is_foreign };
            let of_scope = match search.of_dynamodb().await {
                // A service need not have another account or region.
                Err(_) if index > 0 && !is_reference => continue,
                of_scope => of_scope?,
            };
            let points = match is_reference {
                true => search.of_aws_backup().await,
                false => Vec::new(),
            };
            let identities = &target.describe().identities;
            found.extend(of_scope.into_iter().chain(points).map(|it| Expiring {
                what: match is_reference {
                    true => format!("{} (account {}, {})", it.what, identities.access_key, identities.region),
                    false => format!("{} ({})", it.what, identities.region),
                },
                ..it
            }));
        }
        let first = found.into_iter().min_by(|a, b| a.at_s.total_cmp(&b.at_s));
        lock(&self.state).first_expiring = first;
        Ok(())
    }

    /// Fails if the clock is stopped.
    pub async fn ensure_running(&self) -> Result<(), Unreachable> {
        let Some(why) = self.why_stopped.get().filter(|_| !self.is_cleaning_up()) else {
            return Ok(());
        };
        // Lets whoever awaits `until_stopped` end the run before the caller takes this error for a result.
        tokio::task::yield_now().await;
        Err(Unreachable::Clock(why.clone()))
    }

    /// Moves the clock by `move_s`, or only reads it, and returns its time.
    pub async fn request(&self, clock: &MovableClock, move_s: Option<f64>) -> Result<f64, Unreachable> {
        self.ensure_running().await?;
        let sent = lock(&self.state).bound.send(move_s.unwrap_or_default());
        let now_s = clock.send(move_s).await;
        let now_s = now_s.inspect_err(|error| self.note_failure(error))?;
        let allowed_s = match self.rules.usage {
            ClockUse::Measure => JUMP_S_MAX,
            ClockUse::Test | ClockUse::Wait => 0.0,
        };
        let excess_s = lock(&self.state).bound.read(sent, now_s, allowed_s);
        if let Some(excess_s) = excess_s {
            let _ = self.why_stopped.set(format!(
                "someone else has moved the clock of {} by {excess_s:.0} s, so nothing after that can be judged; give each run a \
                 service of its own, as --start-cmd does",
                self.url()
            ));
        }
        self.ensure_running().await.map(|()| now_s)
    }

    /// Moves the clock, unless something of others could expire.
    pub async fn advance(&self, clock: &MovableClock, mut left_s: f64) -> Result<f64, Unreachable> {
        let is_search_due = {
            let mut state = lock(&self.state);
            state.moved_since_search_s += left_s;
            let is_due = state.moved_since_search_s >= SEARCH_INTERVAL_S && left_s > BEFORE_SEARCH_S;
            if is_due {
                state.moved_since_search_s = 0.0;
            }
            is_due
        };
        if is_search_due {
            self.move_unless_at_risk(clock, BEFORE_SEARCH_S).await?;
            left_s -= BEFORE_SEARCH_S;
            // If the search fails, the previous result still holds. Reporting a broken service is left to the tests.
            let _ = Box::pin(self.search()).await;
        }
        self.move_unless_at_risk(clock, left_s).await
    }

    async fn move_unless_at_risk(&self, clock: &MovableClock, move_s: f64) -> Result<f64, Unreachable> {
        let to_s = lock(&self.state).bound.latest_s() + move_s;
        let Some(what) = self.at_risk(to_s) else {
            return self.request(clock, Some(move_s)).await;
        };
        let why = self.refusal(&what);
        let _ = self.why_stopped.set(why.clone());
        self.ensure_running().await?;
        Err(Unreachable::Clock(why))
    }

    pub fn note_failure(&self, error: &Unreachable) {
        if matches!(error, Unreachable::Refused(_)) {
            lock(&self.state).bound.forget();
        }
    }

    /// Fails if someone else may have moved the clock before this response.
    pub async fn confirm(
        &self,
        clock: &MovableClock,
        request: &Request,
        answer: &RawAnswer,
    ) -> Result<(), Unreachable> {
        if let Some(table) = created_table(request, answer).filter(|it| !(self.rules.is_of_a_run)(it)) {
            lock(&self.state).created.insert(table);
        }
        // If the Date header shows the expected time, no extra request to the clock is needed.
        let date = answer.headers.iter().find(|it| it.0 == "date");
        let date = date.and_then(|it| jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(&it.1).ok());
        let is_confirmed = date.is_some_and(|it| lock(&self.state).bound.allows_date(it.as_second() as f64));
        if !is_confirmed && !self.is_cleaning_up() {
            // If the clock does not respond, the next call shows whether the service does.
            let _ = Box::pin(self.request(clock, None)).await;
        }
        self.ensure_running().await
    }
}

fn created_table(request: &Request, answer: &RawAnswer) -> Option<String> {
    let name = match request.operation.name() {
        _ if answer.status != 200 => return None,
        "CreateTable" => "/TableName",
        "ImportTable" => "/TableCreationParameters/TableName",
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => "/TargetTableName",
        _ => return None,
    };
    let body: Value = serde_json::from_slice(&request.body).ok()?;
    Some(body.pointer(name)?.as_str()?.to_owned())
}
