//! Keeps restored PostgreSQL servers from harming the source server. A physical copy inherits its source's settings, but must
//! not use the source's WAL archive, ports, primary, replication slots or subscriptions.

use std::path::Path;

use tokio_postgres::Client;

use crate::failure::Failure;
use crate::profile::{ArtefactCommands, Profile};
use crate::store::{StoreError, connect};

/// A restore creates this file in `$LB_OUT` to declare that its copy has a WAL archive and replication peers of its own.
pub const ISOLATED_MARKER: &str = "isolated";

const ISOLATION_HINT: &str = "start it with pg_ctl start -o \"$LB_ISOLATE\"";
const REPAIR_HINT: &str = "Check your archive for .history files of test restores: they make your next recovery fail unless it sets \
    recovery_target_timeline = 'current' (docs/tools/postgresql.md, \"Repair an archive\")";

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
    (
        "streams from a primary",
        "SELECT 1 FROM pg_stat_wal_receiver",
    ),
    (
        "runs its source's subscriptions",
        "SELECT 1 FROM pg_subscription WHERE subenabled AND NOT pg_is_in_recovery() AND current_setting('max_logical_replication_workers') <> '0'",
    ),
];

/// The value of `$LB_ISOLATE`: server options that isolate a restored copy. Options on the command line override every
/// configuration file, including what ALTER SYSTEM wrote.
pub fn options(output_folder: &Path) -> String {
    let output_folder = output_folder.display().to_string().replace('\'', r"'\''");
    // The port only determines the name of the Unix socket. It is the default that clients use if an address has no port.
    let port = std::env::var("PGPORT")
        .ok()
        .and_then(|it| it.parse().ok())
        .unwrap_or(5432_u16);
    format!(
        "-c archive_mode=off -c archive_cleanup_command= -c recovery_end_command= \
         -c primary_conninfo= -c primary_slot_name= -c max_logical_replication_workers=0 -c synchronous_standby_names= \
         -c listen_addresses= -c port={port} -c unix_socket_directories='{output_folder}' -c external_pid_file='{output_folder}/pid' \
         -c logging_collector=off"
    )
}

/// The first value that a query returns; `None` if it fails. Other PostgreSQL-compatible databases do not have the catalogues
/// that [`HAZARDS`] queries, and do not have those hazards either.
async fn query_value(client: &Client, query: &str) -> Option<String> {
    let query = format!("SELECT ({query} LIMIT 1)::text");
    client
        .query_typed(&query, &[])
        .await
        .ok()?
        .first()?
        .try_get(0)
        .ok()
}

/// Fails if a restored server is a physical copy of the source and shows one of the [`HAZARDS`].
pub async fn check(copy: &Client, source_url: &str) -> Result<(), Failure> {
    let mut found = Vec::new();
    for (hazard, query) in HAZARDS {
        found.extend(query_value(copy, query).await.map(|_| hazard));
    }
    if found.is_empty() {
        return Ok(());
    }
    let source = connect(source_url)
        .await
        .map_err(|error| Failure::Inconclusive(error.to_string()))?;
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

/// Rejects a profile whose restored copies would write to the source's WAL archive. This runs before the first restore,
/// because a single stray timeline is enough to damage an archive.
pub async fn check_profile(profile: &Profile, source_url: &str) -> Result<(), StoreError> {
    let Some(commands) = profile
        .artefacts
        .iter()
        .find(|it| keeps_alter_system_settings(it))
    else {
        return Ok(());
    };
    // For an unprivileged user `sourcefile` is NULL, so the setting may then come from postgresql.auto.conf.
    let inherited_archiving_query = "SELECT 1 FROM pg_settings WHERE name = 'archive_mode' AND setting <> 'off' \
        AND (sourcefile IS NULL OR sourcefile LIKE '%postgresql.auto.conf')";
    match query_value(&connect(source_url).await?, inherited_archiving_query).await {
        None => Ok(()),
        Some(_) => Err(StoreError::Statement(format!(
            "restore of {}: nothing was restored, because the copy keeps postgresql.auto.conf and can write into this server's WAL archive; {ISOLATION_HINT}. {REPAIR_HINT}",
            commands.kind
        ))),
    }
}

/// Recognises commands that start a base backup after changing only `postgresql.conf`, so that settings made with
/// ALTER SYSTEM still apply.
fn keeps_alter_system_settings(commands: &ArtefactCommands) -> bool {
    let scripts = commands
        .prepare
        .iter()
        .chain(&commands.take)
        .chain([&commands.restore]);
    let mentions = |word: &&str| scripts.clone().any(|it| it.contains(word));
    ["pg_basebackup", "postgresql.conf", "pg_ctl"]
        .iter()
        .all(mentions)
        && ![
            "LB_ISOLATE",
            "archive_mode=off",
            "archive-mode=off",
            "archive_command=",
            "auto.conf",
            ISOLATED_MARKER,
        ]
        .iter()
        .any(mentions)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_and_documented_copy_is_isolated() {
        let shipped =
            ["postgres", "pgbackrest", "barman"].map(|name| Profile::shipped(name).unwrap());
        for text in shipped.into_iter().chain([include_str!(
            "../../../../docs/data/postgresql-profile.toml"
        )]) {
            let starts: Vec<_> = text
                .lines()
                .filter(|it| it.starts_with("pg_ctl start") && it.contains("$LB_OUT"))
                .collect();
            assert!(
                !starts.is_empty() && starts.iter().all(|it| it.contains("-o \"$LB_ISOLATE")),
                "{starts:?}"
            );
        }
    }
}
