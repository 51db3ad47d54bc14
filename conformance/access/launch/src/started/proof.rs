//! Two experiments on a started service: does it follow the clock that Lookback moves, and do two instances of it have
//! separate tables?
//!
//! The first is the *proof* of the clock. It creates a table, advances the clock by an hour, and creates another table,
//! whose `CreationDateTime` has to be an hour later. Without that member, a backup's creation time or the `Date` header
//! serves instead. The proof is repeated after each case that moved the clock by a minute or more, and at the end of
//! `soak` and `explore`. If it fails then, that case or run gets no verdict.

use std::sync::Arc;
use std::time::Duration;

use jiff::fmt::rfc2822::DateTimeParser;
use lookback_client::fault::Shutdown;
use lookback_client::ledger::Ledger;
use lookback_client::retry::Backoff;
use lookback_client::wait::{Wait, is_active};
use lookback_client::{Answer, Caller, Request, Target, retry};
use serde_json::{Value, json};

use super::{Instance, Launcher};
use crate::one_clock::{NoTimestamp, TOLERANCE_S, creation_s};

/// Longer than the 15 minutes for which a signature is valid, so that a part of the service that stays behind rejects
/// requests.
const ADVANCE_S: f64 = 3600.0;
/// How long the deletion of a table may take in real time. One that stays does no harm: the service ends with the run.
const DELETION_S_MAX: f64 = 5.0;
/// How long a new table may take to become ACTIVE, in real time and on the moved clock.
const CREATION_MAX: Duration = Duration::from_secs(30);
/// Web servers compute their `Date` header once in a real second.
const DATE_CACHED_MAX: Duration = Duration::from_millis(1100);

/// A timestamp of the service.
struct Stamp {
    /// Where the timestamp comes from, such as `CreationDateTime`.
    source: &'static str,
    time_s: f64,
    /// By how much it precedes the clock's time at the request.
    lag_s: f64,
}

/// Why a proof has failed.
pub(super) enum Unproved {
    /// The service gives no timestamp on any clock.
    NoTimestamp(String),
    NotFollowed(String),
}

/// The tables of one proof.
struct Tables<'a> {
    target: &'a dyn Target,
    prefix: String,
    ledger: Ledger,
}

impl<'a> Tables<'a> {
    fn new(target: &'a dyn Target) -> Self {
        let prefix = format!("{}-0", lookback_account::names::new_prefix());
        Self { target, ledger: Ledger::new(&prefix), prefix }
    }

    /// Creates a table, and returns the first timestamp that the service gives: that of the table, of a backup, or of a
    /// response. The `Date` header comes last, because it may be that of a web server in front of the service.
    async fn stamp(&mut self, name: &str) -> Result<Stamp, NoTimestamp> {
        let now_s = self.target.now().await.map_err(|error| NoTimestamp::Unanswered(error.to_string()))?;
        let name = format!("{}-clock-{name}", self.prefix);
        let stamp = |source, time_s: f64| Stamp { source, time_s, lag_s: (now_s - time_s).max(0.0) };
        match creation_s(self.target, Caller::Own, &name, &mut self.ledger).await {
            Err(NoTimestamp::Missing) => {}
            created => return created.map(|it| stamp("CreationDateTime", it)),
        }
        if let Some(time_s) = self.described_creation_s(&name).await {
            Ok(stamp("CreationDateTime", time_s))
        } else if let Some(time_s) = self.backup_creation_s(&name).await {
            Ok(stamp("BackupCreationDateTime", time_s))
        } else {
            let time_s = self.date_s(now_s).await.ok_or(NoTimestamp::Missing)?;
            Ok(stamp("the Date header", time_s))
        }
    }

    async fn call(&mut self, operation: &str, input: &Value) -> Option<Answer> {
        let request = Request::of(operation, input);
        let answer = retry::call(self.target, &request).await.ok();
        self.ledger.note(&request, answer.as_ref());
        answer
    }

    /// The `CreationDateTime` from DescribeTable. If that is missing, waits until the table is ACTIVE, so that the
    /// caller can try a backup.
    async fn described_creation_s(&mut self, table: &str) -> Option<f64> {
        let mut wait = Wait::new(CREATION_MAX).with_virtual_limit(CREATION_MAX);
        loop {
            let answer = self.call("DescribeTable", &json!({ "TableName": table })).await?;
            let description = answer.at("/Table")?;
            let created_s = description.get("CreationDateTime").and_then(Value::as_f64);
            if created_s.is_some() || is_active(description) {
                return created_s;
            }
            wait.pause(self.target).await.ok()?;
        }
    }

    async fn backup_creation_s(&mut self, table: &str) -> Option<f64> {
        let input = json!({ "TableName": table, "BackupName": table });
        let answer = self.call("CreateBackup", &input).await?;
        answer.at("/BackupDetails/BackupCreationDateTime")?.as_f64()
    }

    async fn date_s(&mut self, now_s: f64) -> Option<f64> {
        let mut wait = Wait::new(DATE_CACHED_MAX);
        loop {
            let answer = self.call("ListTables", &json!({ "Limit": 1 })).await?;
            let date = DateTimeParser::new().parse_timestamp(answer.header("date")?);
            let date_s = date.ok()?.as_second() as f64;
            if now_s - date_s < TOLERANCE_S || wait.sleep().await.is_err() {
                return Some(date_s);
            }
        }
    }

    /// Returns the name of a new table, if the service creates and then describes it.
    async fn create(&mut self, name: &str) -> Option<String> {
        let name = format!("{}-{name}", self.prefix);
        drop(creation_s(self.target, Caller::Own, &name, &mut self.ledger).await);
        self.has(&name).await.then_some(name)
    }

    async fn has(&mut self, table: &str) -> bool {
        let answer = self.call("DescribeTable", &json!({ "TableName": table })).await;
        answer.is_some_and(|it| it.is_ok() && it.at("/Table/TableName").is_some_and(|it| it == table))
    }

    async fn delete(mut self) {
        let (mut wait, backoff) = (Wait::of_seconds(DELETION_S_MAX), Backoff::default());
        let _ = self.ledger.clean_up(self.target, &mut wait, &backoff, |_| {}).await;
    }
}

/// Proves that the service follows the clock. Returns how many seconds its timestamps lag behind the clock, which is
/// harmless as long as the lag stays the same.
pub(super) async fn prove(target: &dyn Target) -> Result<f64, Unproved> {
    let mut tables = Tables::new(target);
    let before = tables.stamp("before").await.map_err(|why| Unproved::NoTimestamp(why.to_string()))?;
    let advanced = target.wait(Duration::from_secs_f64(ADVANCE_S)).await;
    advanced.map_err(|error| Unproved::NotFollowed(error.to_string()))?;
    let after = tables.stamp("after").await;
    let after = after.map_err(|why| Unproved::NotFollowed(format!("after an advance of {ADVANCE_S} s {why}")))?;
    let passed_s = after.time_s - before.time_s;
    if passed_s < ADVANCE_S - TOLERANCE_S {
        return Err(Unproved::NotFollowed(format!(
            "an advance of {ADVANCE_S} s moved {} by {passed_s:.0} s",
            after.source
        )));
    }
    tables.delete().await;
    Ok(after.lag_s)
}

/// Checks that the lag has not grown from `lag_s` while the clock was `advanced`, and returns the new lag. A service
/// that does not respond passes, because outages are reported elsewhere.
pub(super) async fn prove_again(target: &dyn Target, lag_s: f64, advanced: Duration) -> Result<f64, String> {
    let mut tables = Tables::new(target);
    match tables.stamp("again").await {
        // A service that has stopped following misses a whole advance. Less than half may be rounding or a time zone.
        Ok(stamp) if stamp.lag_s - lag_s > advanced.as_secs_f64() / 2.0 => {
            Err(format!("{} is {:.0} s behind", stamp.source, stamp.lag_s))
        }
        Ok(stamp) => {
            tables.delete().await;
            Ok(stamp.lag_s)
        }
        Err(NoTimestamp::Unanswered(_)) => Ok(lag_s),
        Err(why) => Err(why.to_string()),
    }
}

/// Describes the problem if the service [cannot create a table](crate::no_tables). [`prove`] would have shown that, so
/// this is for services that have passed no proof.
pub(super) async fn why_no_table(target: &dyn Target) -> Option<String> {
    let mut tables = Tables::new(target);
    let problem = crate::no_tables::probe(target, &tables.prefix, &mut tables.ledger).await;
    if problem.is_none() {
        tables.delete().await;
    }
    problem
}

/// Why two instances cannot run side by side.
pub(super) struct NoSecond {
    pub why: String,
    pub may_have_harmed_first: bool,
}

/// Starts another instance beside `first`, and checks that the two have tables of their own.
pub(super) async fn second_instance(launcher: &Launcher, first: &Instance) -> Result<Arc<Instance>, NoSecond> {
    let mut of_first = Tables::new(first);
    // A service may read its files only when it starts.
    let earlier = of_first.create("of-first").await;
    let second = match launcher.start().await {
        Ok(second) => second,
        Err(error) => {
            let has_table = match &earlier {
                Some(table) => of_first.has(table).await,
                None => false,
            };
            of_first.delete().await;
            return Err(NoSecond {
                why: format!("a second one does not start. {}", error.0),
                // Damage to the files of a running service shows only at its next start.
                may_have_harmed_first: !has_table || first.may_be_restarted(),
            });
        }
    };
    let mut of_second = Tables::new(second.as_ref());
    let why = match (&earlier, &of_second.create("of-second").await) {
        (Some(table), _) if of_second.has(table).await => Some("they share their tables"),
        (_, Some(table)) if of_first.has(table).await => Some("they share their tables"),
        (Some(table), _) if !of_first.has(table).await => Some("a second one makes the first lose its tables"),
        (Some(_), None) => Some("a second one creates no table"),
        // A service may write its files only when it stops.
        (Some(earlier), Some(later))
            if first.may_be_restarted()
                && restart_together([first, &second]).await
                && (of_first.has(later).await || of_second.has(earlier).await) =>
        {
            Some("after a restart, one has the tables of the other")
        }
        _ => None,
    };
    let tables = [(of_first, first), (of_second, &second)].into_iter();
    let deletions = tables.filter(|it| !it.1.has_ended()).map(|it| it.0.delete());
    futures::future::join_all(deletions).await;
    let Some(why) = why else { return Ok(second) };
    second.stop().await;
    Err(NoSecond { why: why.to_owned(), may_have_harmed_first: true })
}

/// Stops both instances before either starts again. Returns whether both have come back.
async fn restart_together(instances: [&Instance; 2]) -> bool {
    futures::future::join_all(instances.map(|it| it.stop_by(Shutdown::Clean))).await;
    let started = futures::future::join_all(instances.map(|it| it.start_again(None))).await;
    started.iter().all(Result::is_ok)
}
