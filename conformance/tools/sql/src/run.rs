//! Runs a SQL soak test: starts a server if needed, creates the tables, runs the load and the restores, and cleans up.
//!
//! A command has 600 s, and a restored server 300 s more to replay its log. Restores that have not begun `--max-wait`
//! after the load are left out. Ctrl-C ends the run early and cleans up, but a restore in place is completed first.
//! After a second Ctrl-C or a kill, a background process drops what was restored, and the next run drops the tables.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use lookback_checker::Contract;
use lookback_checker::history::Header;
use lookback_workload::Recorded;
use lookback_workload::recorder::{CallOutcome, Recorder};
use lookback_workload::run::Progress;
use lookback_workload::tasks::join_all;
use lookback_workload::time::Time;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::artefact::{Driver, unless_stopped};
use crate::clock::Clock;
use crate::command::{CommandError, Shell};
use crate::guard::{CLEANUP, Guard};
use crate::load::{Calls, Operation, RowId};
use crate::profile::{Profile, ServerCommands};
use crate::programs::path_with;
use crate::row::{self, Row};
use crate::schedule::Schedule;
use crate::store::{Store, StoreError, connect};
use crate::{client, connection, isolation, load};

const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of the load and of the restore times.
    pub seed: u64,
    /// The number of concurrent clients.
    pub clients: u32,
    /// The duration of the load, in seconds.
    pub seconds: f64,
    /// How long after the load a restore may still start, in seconds.
    pub wait_s_max: f64,
    /// The commands that take backups and restore them.
    pub profile: Profile,
    /// The guarantees that are checked.
    pub contract: Contract,
    /// The database addresses. If empty, the profile starts a temporary server.
    pub urls: Vec<String>,
    /// The header of the history.
    pub header: Header,
    /// A file to which the history is streamed.
    pub file: Option<PathBuf>,
}

/// Why a run failed without a verdict.
#[derive(Debug, thiserror::Error)]
pub enum SqlError {
    /// The history or a folder cannot be written.
    #[error("cannot write: {0}")]
    Write(#[from] std::io::Error),
    /// A database under test cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The `start` or `prepare` command failed.
    #[error(transparent)]
    Command(#[from] CommandError),
    /// A program is missing.
    #[error("the program {name} is not installed; to install it: {install}")]
    Missing {
        name: String,
        /// How to install it.
        install: String,
    },
    /// There is neither an address nor a command that starts a server.
    #[error("the profile has no [server] of its own; say where yours is: --url postgresql://HOST/EMPTY_DATABASE")]
    NoServer,
    /// The commands cannot be run as this user.
    #[error(
        "the profile runs its commands as the user {0}, who does not exist; install PostgreSQL, or do not run this as root"
    )]
    NoUser(String),
}

/// Runs a plan until its end, or until `stop` is ready.
///
/// # Errors
/// The run failed without a verdict. It has cleaned up by then.
pub async fn soak(plan: &Plan, progress: &Progress, stop: impl Future<Output = ()>) -> Result<Recorded, SqlError> {
    validate_plan(plan).await?;
    let folder = tempfile::Builder::new().prefix("lookback-").tempdir()?;
    let shell = shell(plan, &folder)?;
    shell.make_folder(folder.path())?;
    let own_server = plan.profile.server.as_ref().filter(|_| plan.urls.is_empty());
    let result = match own_server {
        Some(server) => run_on_own_server(plan, server, &shell, folder.path(), progress, stop).await,
        None if plan.urls.is_empty() => Err(SqlError::NoServer),
        None => run_on_databases(plan, plan.urls.clone(), shell, folder.path(), progress, stop).await,
    };
    folder.close()?;
    result
}

/// Rejects a plan, before anything is written, if an address is invalid, if the profile's commands could act on a
/// server other than the one under test, or if a restored copy could write to the source's WAL archive.
async fn validate_plan(plan: &Plan) -> Result<(), StoreError> {
    let profile = &plan.profile;
    let is_set = |name: &&str| std::env::var_os(name).is_some_and(|it| !it.is_empty());
    if profile.needs_own_server() {
        if !plan.urls.is_empty() {
            return Err(StoreError::Statement("this profile restores only the server that it starts itself; leave out --url, or write a profile for your server (docs/tools/postgresql.md)".to_owned()));
        }
        if let Some(name) = ["PGHOSTADDR", "PGSERVICE"].into_iter().find(is_set) {
            return Err(StoreError::Statement(format!(
                "{name} can lead the profile's commands to another server than its own; unset it"
            )));
        }
    }
    isolation::check_commands(profile, &plan.contract).map_err(StoreError::Statement)?;
    for url in &plan.urls {
        connection::settings(url)?;
        isolation::check_unclear_commands(profile, &plan.contract, url).await?;
    }
    Ok(())
}

/// The environment of this run's commands.
fn shell(plan: &Plan, folder: &TempDir) -> Result<Shell, SqlError> {
    let profile = &plan.profile;
    let path =
        path_with(&profile.needs).map_err(|name| SqlError::Missing { name, install: profile.install.clone() })?;
    Ok(Shell {
        folder: profile.folder.clone().unwrap_or_else(|| folder.path().to_owned()),
        path,
        owner: owner(profile.user.as_deref())?,
        variables: vec![
            ("LB_DIR".to_owned(), folder.path().display().to_string()),
            ("LB_CLEANUP".to_owned(), folder.path().join(".cleanup").display().to_string()),
        ],
    })
}

/// The ids of the profile's user, if this process runs as root.
fn owner(user: Option<&str>) -> Result<Option<(u32, u32)>, SqlError> {
    let id = |arguments: &[&str]| -> Option<u32> {
        let output = std::process::Command::new("id").args(arguments).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        text.trim().parse().ok()
    };
    let Some(user) = user.filter(|_| id(&["-u"]) == Some(0)) else {
        return Ok(None);
    };
    match (id(&["-u", user]), id(&["-g", user])) {
        (Some(uid), Some(gid)) => Ok(Some((uid, gid))),
        _ => Err(SqlError::NoUser(user.to_owned())),
    }
}

/// Starts the profile's temporary server, runs the plan on it, and stops it.
async fn run_on_own_server(
    plan: &Plan,
    server: &ServerCommands,
    shell: &Shell,
    folder: &Path,
    progress: &Progress,
    stop: impl Future<Output = ()>,
) -> Result<Recorded, SqlError> {
    // This watchdog covers only the server's start. The run gets another one, which knows the database addresses.
    let guard = Guard::spawn(shell, &plan.profile, true)?;
    let started = shell.run("start of the server", &server.start, folder).await;
    guard.cancel().await;
    let result = match started {
        Ok(output) => {
            let urls = output.unwrap_or_default().url.into_vec();
            run_on_databases(plan, urls, shell.clone(), folder, progress, stop).await
        }
        Err(error) => Err(error.into()),
    };
    // Also stops a partly started server. An error of the run takes precedence over one of the stop command.
    let guard = Guard::spawn(shell, &plan.profile, true);
    let stopped = shell.run("stop of the server", &server.stop, folder).await;
    guard?.cancel().await;
    let mut recorded = result?;
    recorded.notes.skipped.extend(stopped.err().map(|error| (error.to_string(), 1)));
    Ok(recorded)
}

/// Runs the plan on the databases at `urls`, with a watchdog that cleans up if this process is killed.
async fn run_on_databases(
    plan: &Plan,
    urls: Vec<String>,
    shell: Shell,
    folder: &Path,
    progress: &Progress,
    stop: impl Future<Output = ()>,
) -> Result<Recorded, SqlError> {
    let variables = urls.iter().enumerate().map(|(number, url)| {
        let name = match number {
            0 => "LB_URL".to_owned(),
            _ => format!("LB_URL_{}", number + 1),
        };
        (name, connection::address::for_libpq(url))
    });
    let shell = shell.with(variables);
    let guard = Guard::spawn(&shell, &plan.profile, plan.urls.is_empty())?;
    let result = run_and_record(plan, urls, shell, folder, progress, stop).await;
    guard.cancel().await;
    result
}

/// Creates the tables, records the load and the restores, and cleans up.
async fn run_and_record(
    plan: &Plan,
    urls: Vec<String>,
    shell: Shell,
    folder: &Path,
    progress: &Progress,
    stop: impl Future<Output = ()>,
) -> Result<Recorded, SqlError> {
    // A real clock, which the run cannot advance.
    let time = Arc::new(Time::new(false));
    let recorder = Recorder::begin(time.clone(), plan.header.clone(), plan.file.as_deref())?;
    let driver = Arc::new(Driver {
        profile: plan.profile.clone(),
        contract: plan.contract.clone(),
        store: Store::open(urls).await?,
        clock: Clock::default(),
        recorder,
        shell,
        folder: folder.to_owned(),
        notes: Mutex::default(),
        // Lets an in-place restore exclude all other restores.
        alone: tokio::sync::RwLock::new(()),
    });
    let result = LoadPhase { plan, driver: &driver, time: &time }.run(progress, stop).await;
    let cleaned = driver.shell.run("clean-up", CLEANUP, folder).await;
    let driver = Arc::into_inner(driver);
    let Some(driver) = driver else {
        return Err(StoreError::Statement("a client has not ended".to_owned()).into());
    };
    let closed = driver.store.close().await;
    let interrupted = result?;
    // A clean-up that fails must not hide the verdict.
    let mut notes = driver.notes.into_inner().unwrap_or_else(PoisonError::into_inner);
    notes.skipped.extend(cleaned.err().map(|error| (error.to_string(), 1)));
    notes.skipped.extend(closed.err().map(|error| (format!("drop of the tables: {error}"), 1)));
    Ok(Recorded {
        history: driver.recorder.take()?,
        notes,
        // The tables that disappeared; a SQL run does not track them.
        lost: Vec::new(),
        interrupted,
    })
}

/// The main phase of a run: the clients and the restores.
struct LoadPhase<'a> {
    plan: &'a Plan,
    driver: &'a Arc<Driver>,
    time: &'a Arc<Time>,
}

impl LoadPhase<'_> {
    /// Returns whether the run was interrupted.
    async fn run(&self, progress: &Progress, stop: impl Future<Output = ()>) -> Result<bool, SqlError> {
        let (driver, time) = (self.driver, self.time);
        for name in &driver.store.names {
            let request = row::table(name).to_string();
            let call_id = driver.recorder.call(0, "CreateTable", request.as_bytes());
            driver.recorder.returned(call_id, CallOutcome::Answered(b"{}".to_vec()));
        }
        let first_url = driver.store.url_of(0).to_owned();
        // Takes a first reading of the server's clock, then keeps polling it.
        driver.clock.ask(&connect(&first_url).await?, &driver.recorder, time).await;
        let mut clock_poller = JoinSet::new();
        clock_poller.spawn({
            let (driver, time) = (driver.clone(), time.clone());
            async move { driver.clock.watch(&first_url, &driver.recorder, &time).await }
        });
        let begun_us = time.now_us();
        // When the clients stop. The schedule sets it after the profile's `prepare` commands have run.
        let until_us = Arc::new(AtomicI64::new(i64::MAX));
        let mut clients = JoinSet::new();
        for number in 0..self.plan.clients {
            let (driver, time, until_us) = (driver.clone(), time.clone(), until_us.clone());
            let calls = Calls::new(self.plan.seed, number, &driver.store.databases());
            clients.spawn(async move {
                client::run(number, calls, &driver, &time, &until_us).await;
            });
        }
        let load_and_restores = async {
            // Runs under load, like a base backup in production.
            let prepared = unless_stopped(time, driver.prepare()).await.transpose();
            if prepared.is_err() {
                time.stop();
            }
            let load_finished = watch::Sender::new(false);
            let schedule = Schedule {
                plan: self.plan,
                driver,
                time,
                ready_us: time.now_us(),
                until_us: &until_us,
                load_finished: &load_finished,
            };
            let loading = async {
                join_all(clients, &driver.notes).await;
                let committed = unless_stopped(time, self.commit_out_of_order()).await.transpose();
                if committed.is_err() {
                    time.stop();
                }
                load_finished.send_replace(true);
                committed
            };
            let (restored, loaded) = tokio::join!(schedule.run(), loading);
            prepared?;
            restored.map_err(StoreError::from)?;
            loaded.map(drop)
        };
        let report_progress = async {
            loop {
                let (calls, restores) = driver.recorder.counts();
                progress.calls.store(calls, Ordering::Relaxed);
                progress.artefacts.store(restores, Ordering::Relaxed);
                let elapsed_s = (time.now_us() - begun_us) / 1_000_000;
                progress.passed_s.store(u64::try_from(elapsed_s).unwrap_or(0), Ordering::Relaxed);
                tokio::time::sleep(PROGRESS_INTERVAL).await;
            }
        };
        let forward_stop = async {
            stop.await;
            time.stop();
            // The other tasks notice the stop and finish.
            std::future::pending::<()>().await;
        };
        let result: Result<(), SqlError> = tokio::select! {
            result = load_and_restores => result,
            () = report_progress => Ok(()),
            () = forward_stop => Ok(()),
        };
        let interrupted = time.is_stopped();
        driver.recorder.end();
        time.stop();
        clock_poller.abort_all();
        join_all(clock_poller, &driver.notes).await;
        result?;
        Ok(interrupted)
    }

    /// Ends the load with two transactions that commit in the opposite order of their starts. This exposes restores
    /// that assume that the transaction with the highest id committed last.
    async fn commit_out_of_order(&self) -> Result<(), SqlError> {
        let (store, recorder) = (&self.driver.store, &self.driver.recorder);
        let _call_guard = self.time.lock_for_call().await;
        let url = store.url_of(0);
        let (slow, quick) = (connect(url).await?, connect(url).await?);
        let row = |key: &str, writer: &str| {
            let row_id = RowId { table: 0, key: key.to_owned() };
            let row = Row { key: key.to_owned(), number: 1, writer: writer.to_owned() };
            (row_id, row)
        };
        let (first, second) = (row("overtaken", "slow"), row("overtaken-too", "slow"));
        let options = load::TransactionOptions { held_us: 100_000, ..load::TransactionOptions::default() };
        let rows = [first, second].map(|(row_id, row)| (row_id, Some(row)));
        let slow_write = Operation::Write(rows.to_vec(), options);
        let overtaking = async {
            tokio::time::sleep(Duration::from_millis(40)).await;
            let (row_id, row) = row("overtaking", "quick");
            let client = self.plan.clients + 1;
            client::call(client, &Operation::Put(row_id, row), &quick, &store.names, recorder).await
        };
        let client = self.plan.clients;
        let overtaken = client::call(client, &slow_write, &slow, &store.names, recorder);
        tokio::join!(overtaken, overtaking);
        Ok(())
    }
}
