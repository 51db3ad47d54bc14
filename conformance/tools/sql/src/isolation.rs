//! Keeps restored PostgreSQL servers from harming the source server. A physical copy inherits its source's settings,
//! but must not use the source's WAL archive, ports, primary, replication slots or subscriptions.

mod commands;

use std::path::Path;

use lookback_checker::Contract;
use tokio_postgres::Client;

use crate::failure::Failure;
use crate::profile::Profile;
use crate::store::{StoreError, connect};
pub use commands::check_commands;

/// A restore creates this file in `$LB_OUT` to declare that its copy has a WAL archive and replication peers of its
/// own.
pub const ISOLATED_MARKER: &str = "isolated";

const ISOLATION_HINT: &str = "start it with pg_ctl start -o \"$LB_ISOLATE\"";
const REPAIR_HINT: &str = "Check your archive for .history files of test restores: they make your next recovery fail unless it sets \
    recovery_target_timeline = 'current' (docs/tools/postgresql.md, \"Repair an archive\")";

/// The settings with which a copy leaves its source's archive and peers alone.
const ISOLATING_SETTINGS: [(&str, &str); 6] = [
    ("archive_mode", "off"),
    ("archive_cleanup_command", ""),
    ("recovery_end_command", ""),
    ("primary_conninfo", ""),
    ("primary_slot_name", ""),
    ("max_logical_replication_workers", "0"),
];

/// Returns a row if a physical copy of this server would inherit a way to harm it.
const INHERITED_HAZARD: &str = "SELECT 1 FROM pg_settings WHERE name = 'archive_mode' AND setting <> 'off' \
    OR name IN ('archive_cleanup_command', 'recovery_end_command', 'primary_conninfo') AND setting <> '' \
    UNION ALL SELECT 1 FROM pg_subscription WHERE subenabled";

/// The ways in which a copy can harm its source, each with a query that returns a row if it applies. The queries use
/// `pg_settings`, since not every version has every setting.
const HAZARDS: [(&str, &str); 4] = [
    (
        "archives its WAL",
        r"SELECT 1 FROM pg_settings WHERE name IN ('archive_command', 'archive_library')
          AND setting !~ '^\s*(|:|cd \.|exit \d|(/usr)?(/bin/)?(true|false))\s*$'
          AND (current_setting('archive_mode') = 'always' OR current_setting('archive_mode') = 'on'
            AND (NOT pg_is_in_recovery() OR current_setting('recovery_target_action', true) = 'promote'))",
    ),
    (
        "deletes from the archive (archive_cleanup_command)",
        "SELECT 1 FROM pg_settings WHERE name = 'archive_cleanup_command' AND setting <> ''",
    ),
    ("streams from a primary", "SELECT 1 FROM pg_stat_wal_receiver"),
    (
        "runs its source's subscriptions",
        "SELECT 1 FROM pg_subscription WHERE subenabled AND NOT pg_is_in_recovery() AND current_setting('max_logical_replication_workers') <> '0'",
    ),
];

/// The value of `$LB_ISOLATE`: server options that isolate a restored copy. Options on the command line override every
/// configuration file, including what ALTER SYSTEM wrote.
pub fn options(output_folder: &Path) -> String {
    let output_folder = output_folder.display().to_string().replace('\'', r"'\''");
    // The port only determines the name of the Unix socket. It is the default that clients use if an address has no
    // port.
    let port = std::env::var("PGPORT").ok().and_then(|it| it.parse().ok()).unwrap_or(5432_u16);
    let settings = ISOLATING_SETTINGS.map(|(name, value)| format!("-c {name}={value}"));
    let settings = settings.join(" ");
    format!(
        "{settings} -c synchronous_standby_names= \
         -c listen_addresses= -c port={port} -c unix_socket_directories='{output_folder}' -c external_pid_file='{output_folder}/pid' \
         -c logging_collector=off"
    )
}

/// The first value that a query returns; `None` if it fails. Other PostgreSQL-compatible databases do not have the
/// catalogues that [`HAZARDS`] queries, and do not have those hazards either.
async fn query_value(client: &Client, query: &str) -> Option<String> {
    let query = format!("SELECT ({query} LIMIT 1)::text");
    client.query_typed(&query, &[]).await.ok()?.first()?.try_get(0).ok()
}

/// Fails if a restored server is a physical copy of the source and shows one of the [`HAZARDS`], in spite of what the
/// profile's commands seemed to do.
pub async fn check(copy: &Client, source_url: &str) -> Result<(), Failure> {
    let mut found = Vec::new();
    for (hazard, query) in HAZARDS {
        found.extend(query_value(copy, query).await.map(|_| hazard));
    }
    if found.is_empty() {
        return Ok(());
    }
    let source = connect(source_url).await.map_err(|error| Failure::Inconclusive(error.to_string()))?;
    let start_time_query = "SELECT extract(epoch FROM pg_postmaster_start_time())";
    let system_id_query = "SELECT system_identifier FROM pg_control_system()";
    // A dump may be loaded into the source's own server, or into an unrelated one.
    if same_value(copy, &source, start_time_query).await == Some(true)
        || same_value(copy, &source, system_id_query).await == Some(false)
    {
        return Ok(());
    }
    Err(Failure::HarmsSource(format!(
        "the run was stopped, because the restored copy {}; {ISOLATION_HINT}. {REPAIR_HINT}",
        found.join(" and ")
    )))
}

async fn same_value(first: &Client, second: &Client, query: &str) -> Option<bool> {
    Some(query_value(first, query).await? == query_value(second, query).await?)
}

/// Rejects a profile that does not show how it isolates its copies, if they could harm this source. One stray timeline
/// is enough to damage an archive.
pub async fn check_unclear_commands(
    profile: &Profile,
    contract: &Contract,
    source_url: &str,
) -> Result<(), StoreError> {
    let Some(kind) = commands::first_unclear(profile, contract) else {
        return Ok(());
    };
    match query_value(&connect(source_url).await?, INHERITED_HAZARD).await {
        None => Ok(()),
        Some(_) => Err(StoreError::Statement(format!(
            "restore of {kind}: nothing was restored, because a copy would inherit this server's archiving or replication, and \
             the commands do not show that it is isolated; {ISOLATION_HINT}. If it is isolated in another way, add \
             touch \"$LB_OUT/{ISOLATED_MARKER}\" to the command"
        ))),
    }
}
