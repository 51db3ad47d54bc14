//! The `$restart` step: stops the service, starts it again, and checks that its tables still exist.
//!
//! The step may also name [descriptions](super::descriptions) that must not change, and a [load](super::load) of writes
//! that runs during the stop.

use lookback_case_format::program::Restart;
use lookback_client::Caller;
use lookback_client::Operation::DescribeTable;
use lookback_client::fault::Shutdown;
use lookback_client::ledger::Resource;
use lookback_findings::finding::{Got, Harm};
use lookback_findings::json::Json;
use lookback_findings::verdict::reason::Prerequisite;
use lookback_judge::journal::Stop;
use serde_json::json;

use super::{descriptions, end_states_at_restart, is_not_found, load};
use crate::run::observe::env::Env;
use crate::run::observe::session::Session;

/// The step `$restart`.
pub async fn run_restart(session: &mut Session<'_>, restart: &Restart) -> Result<(), Stop> {
    let Some(shutdown) = restart.fault.shutdown() else {
        return Err(session.give_up("`$restart` needs the fault clean-stop or kill"));
    };
    end_states_at_restart(session).await?;
    let was = session.step_aside(Caller::Own);
    let outcome = check_restart(session, shutdown, restart).await;
    session.step_back(was);
    outcome
}

async fn check_restart(session: &mut Session<'_>, shutdown: Shutdown, restart: &Restart) -> Result<(), Stop> {
    let tables = active_tables(session).await?;
    let before = descriptions::read(session, restart.input.keeps.as_deref().unwrap_or_default()).await?;
    let written = match &restart.input.load {
        Some(load) => Some(load::write_until_stopped(session, shutdown, load).await?),
        None => stop_and_start(session.env, shutdown).await.map(|()| None)?,
    };
    check_tables(session, &tables).await?;
    descriptions::compare(session, before).await?;
    match written {
        Some(written) => load::check(session, &written).await,
        None => Ok(()),
    }
}

/// A service that does not stop in time, or does not start again, is not judged.
pub async fn stop_and_start(env: Env<'_>, shutdown: Shutdown) -> Result<(), Stop> {
    let restart = env.service.stop_and_start(shutdown);
    let restart = restart.ok_or_else(|| Stop::Unsupported(Prerequisite::Restarts.reason()))?;
    restart.await.map_err(|why| Stop::Indeterminate(why.into()))
}

/// The tables of the case that are ACTIVE.
pub async fn active_tables(session: &mut Session<'_>) -> Result<Vec<String>, Stop> {
    let names = session.resources.created.remaining().filter_map(|it| match it {
        Resource::Table(Caller::Own, name) => Some(name.clone()),
        _ => None,
    });
    let mut active = Vec::new();
    for name in Vec::from_iter(names) {
        let answer = (session.call(DescribeTable, &json!({ "TableName": name }))).await?;
        active.extend(answer.is("/Table/TableStatus", "ACTIVE").then_some(name));
    }
    Ok(active)
}

/// Ends the case if one of these tables is gone: whatever it found afterwards would only be a consequence.
pub async fn check_tables(session: &mut Session<'_>, tables: &[String]) -> Result<(), Stop> {
    let mut lost = Vec::new();
    for name in tables {
        let answer = (session.call(DescribeTable, &json!({ "TableName": name }))).await?;
        lost.extend(is_not_found(&answer).then(|| (name, session.calls.last_exchange.clone())));
    }
    let lost_count = lost.len();
    let Some((name, exchange)) = lost.into_iter().next() else {
        return Ok(());
    };
    let table = name.strip_prefix(&session.resources.prefix).unwrap_or(name);
    let table = table.trim_start_matches('-').to_owned();
    let wanted = format!("the table `{table}`, which was ACTIVE before the restart");
    let got = format!("ResourceNotFoundException for {lost_count} of {} tables", tables.len());
    let harm = Harm::LostTable { table, are_all: lost_count == tables.len() };
    session.calls.last_exchange = exchange;
    Err(session.fail(vec![harm.finding(wanted, Got::Words(got))]))
}
