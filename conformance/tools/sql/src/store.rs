//! Creates, reads and drops the test tables. A database that contains other tables is rejected.

use std::time::Duration;

use lookback_command::counted;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::connection::{self, Cause};
use crate::failure::Failure;
use crate::isolation;
use crate::row::{COLUMNS, Row};

/// The table comment that identifies Lookback's tables.
const TABLE_COMMENT: &str = "made by lookback soak";
/// The id of the advisory lock that keeps two runs out of one database.
const LOCK: i64 = 0x6c6f_6f6b_6261_636b;
const TABLES_PER_DATABASE: usize = 2;
/// The time limit for a restored server to replay its write-ahead log (WAL).
const REPLAY_TIMEOUT: Duration = Duration::from_secs(300);

/// Lists each table and whether Lookback created it. Tables of extensions are ignored.
const LIST_TABLES: &str = "\
SELECT quote_ident(n.nspname) || '.' || quote_ident(c.relname), obj_description(c.oid, 'pg_class') IS NOT DISTINCT FROM $1
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'f', 'm')
AND n.nspname NOT IN ('pg_catalog', 'information_schema') AND n.nspname NOT LIKE 'pg\\_%'
AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')
ORDER BY 1";

/// Why a database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The connection failed.
    #[error("cannot connect to {url}: {why}")]
    Connect {
        /// The address, without its password.
        url: String,
        /// The cause.
        why: String,
        /// Whether the server is still starting.
        is_starting: bool,
    },
    /// The database contains other tables.
    #[error("{url} holds tables that Lookback did not make: {tables}; give it an empty database, made by createdb")]
    Foreign {
        /// The address, without its password.
        url: String,
        /// The first such table, and the number of others.
        tables: String,
    },
    /// Another run is using the database.
    #[error("another run of Lookback works on {0}; give each run a database of its own")]
    Busy(String),
    /// A statement failed, or the run cannot proceed for another reason that the message gives.
    #[error("{0}")]
    Statement(String),
}

/// The server's message and SQLSTATE. The library itself displays only "db error".
pub fn error_message(error: &tokio_postgres::Error) -> String {
    match error.as_db_error() {
        Some(error) => format!("{} ({})", error.message(), error.code().code()),
        None => lookback_command::chain(error),
    }
}

impl From<tokio_postgres::Error> for StoreError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Statement(error_message(&error))
    }
}

/// The databases of a run and its tables in them.
#[derive(Debug)]
pub struct Store {
    /// The addresses of the databases.
    pub urls: Vec<String>,
    /// The names of the tables.
    pub names: Vec<String>,
    /// Connections that hold the lock of each database.
    locks: Vec<Client>,
}

/// Connects; the connection lives as long as its client.
///
/// # Errors
/// The address is invalid, or the connection fails.
pub async fn connect(url: &str) -> Result<Client, StoreError> {
    Ok(connection::open(url).await?)
}

/// An address as it may be printed.
pub fn without_password(url: &str) -> String {
    connection::address::without_password(url)
}

impl Store {
    /// Creates the test tables in empty databases.
    ///
    /// # Errors
    /// A database is unreachable, in use by another run, or not empty.
    pub async fn open(urls: Vec<String>) -> Result<Self, StoreError> {
        let mut store = Self { urls, names: Vec::new(), locks: Vec::new() };
        // Check every database before changing any.
        for url in &store.urls {
            let client = connect(url).await?;
            lock(&client, url).await?;
            reject_foreign_tables(&client, url).await?;
            store.locks.push(client);
        }
        for client in &store.locks {
            drop_test_tables(client).await?;
            for _ in 0..TABLES_PER_DATABASE {
                let letter = char::from(b'a' + u8::try_from(store.names.len() % 26).unwrap_or(0));
                let name = format!("lookback_{letter}");
                let statement =
                    format!("CREATE TABLE {name} ({COLUMNS}); COMMENT ON TABLE {name} IS '{TABLE_COMMENT}'");
                client.batch_execute(&statement).await?;
                store.names.push(name);
            }
        }
        Ok(store)
    }

    /// For each database, the indexes of its tables in [`Self::names`].
    pub fn databases(&self) -> Vec<Vec<usize>> {
        let databases = 0..self.urls.len();
        databases.map(|it| (it * TABLES_PER_DATABASE..(it + 1) * TABLES_PER_DATABASE).collect()).collect()
    }

    /// The address of the database that holds the table with this index.
    pub fn url_of(&self, table: usize) -> &str {
        self.urls.get(table / TABLES_PER_DATABASE).map_or("", String::as_str)
    }

    /// Reads all restored tables, from one snapshot per database. A missing table counts as empty.
    ///
    /// # Errors
    /// `urls` does not have one address per database, or a connection or a query fails.
    pub async fn read(&self, urls: &[String]) -> Result<Vec<Vec<Row>>, StoreError> {
        Ok(self.read_restored(urls, false).await?)
    }

    /// Like [`Self::read`]. With `is_copy`, it also checks the copy's isolation from the source.
    pub(crate) async fn read_restored(&self, urls: &[String], is_copy: bool) -> Result<Vec<Vec<Row>>, Failure> {
        if urls.len() != self.urls.len() {
            return Err(Failure::Inconclusive(format!(
                "the restore printed {} for {}; end it with a line like {{\"url\": \"postgresql://...\"}}",
                counted(urls.len(), "URL"),
                counted(self.urls.len(), "database")
            )));
        }
        let mut contents = Vec::new();
        for ((url, source), tables) in urls.iter().zip(&self.urls).zip(self.databases()) {
            let client = connect_after_replay(url, is_copy.then_some(source.as_str())).await?;
            client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
            for table in tables {
                let name = self.names.get(table).map_or("", String::as_str);
                let rows = rows(&client, name).await;
                contents.push(rows.map_err(|error| Failure::Violation(error.to_string()))?);
            }
        }
        Ok(contents)
    }

    /// Drops the test tables.
    ///
    /// # Errors
    /// A database cannot be reached any more.
    pub async fn close(self) -> Result<(), StoreError> {
        for (url, lock) in self.urls.iter().zip(&self.locks) {
            // The server may have been restarted.
            let fresh = match lock.is_closed() {
                true => Some(connect_after_replay(url, None).await?),
                false => None,
            };
            drop_test_tables(fresh.as_ref().unwrap_or(lock)).await?;
        }
        Ok(())
    }
}

async fn lock(client: &Client, url: &str) -> Result<(), StoreError> {
    match client.query_one("SELECT pg_try_advisory_lock($1)", &[&LOCK]).await {
        Ok(row) if row.get::<_, bool>(0) => Ok(()),
        Ok(_) => Err(StoreError::Busy(without_password(url))),
        // Some PostgreSQL-compatible databases have no advisory locks.
        Err(error) if error.code() == Some(&SqlState::FEATURE_NOT_SUPPORTED) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

async fn reject_foreign_tables(client: &Client, url: &str) -> Result<(), StoreError> {
    let rows = client.query(LIST_TABLES, &[&TABLE_COMMENT]).await?;
    let foreign: Vec<String> = rows.iter().filter(|row| !row.get::<_, bool>(1)).map(|row| row.get(0)).collect();
    match foreign.as_slice() {
        [] => Ok(()),
        [first, rest @ ..] => Err(StoreError::Foreign {
            url: without_password(url),
            tables: match rest.len() {
                0 => first.clone(),
                more => format!("{first} and {more} more"),
            },
        }),
    }
}

async fn drop_test_tables(client: &Client) -> Result<(), StoreError> {
    for row in client.query(LIST_TABLES, &[&TABLE_COMMENT]).await? {
        if row.get::<_, bool>(1) {
            let name: String = row.get(0);
            client.batch_execute(&format!("DROP TABLE {name}")).await?;
        }
    }
    Ok(())
}

/// Connects to a restored server and waits until it has finished or paused WAL replay. Before that, it rejects
/// connections or shows an intermediate state. Meanwhile, this checks that it cannot harm the server at `source`, if
/// one is given.
async fn connect_after_replay(url: &str, source: Option<&str>) -> Result<Client, Failure> {
    let replay_query = "SELECT CASE WHEN pg_is_in_recovery() THEN NOT pg_is_wal_replay_paused() ELSE false END";
    let pause = || tokio::time::sleep(Duration::from_millis(20));
    let connecting = async {
        let client = loop {
            match connection::open(url).await {
                Err(connect_error) if connect_error.cause == Cause::Starting => pause().await,
                connected => break connected?,
            }
        };
        loop {
            let is_replaying: bool = client.query_one(replay_query, &[]).await?.get(0);
            if let Some(source) = source {
                isolation::check(&client, source).await?;
            }
            if !is_replaying {
                return Ok(client);
            }
            pause().await;
        }
    };
    match tokio::time::timeout(REPLAY_TIMEOUT, connecting).await {
        Ok(connected) => connected,
        Err(_) => Err(Failure::Inconclusive(format!(
            "the restored server still replays its log after {} s",
            REPLAY_TIMEOUT.as_secs()
        ))),
    }
}

/// All rows of a table. A missing table counts as empty.
///
/// # Errors
/// A query fails, or a column holds NULL or a value of the wrong type.
pub async fn rows(client: &Client, table: &str) -> Result<Vec<Row>, StoreError> {
    let exists = client.query_one("SELECT to_regclass($1) IS NOT NULL", &[&table]).await?;
    if !exists.get::<_, bool>(0) {
        return Ok(Vec::new());
    }
    let rows = client.query(&format!("SELECT k, v, w FROM {table} ORDER BY k"), &[]).await?;
    // A damaged restore may hold NULL or another type.
    let rows =
        rows.iter().map(|row| Ok(Row { key: row.try_get(0)?, number: row.try_get(1)?, writer: row.try_get(2)? }));
    rows.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_never_printed() {
        let printed = |url| without_password(url);
        assert_eq!(printed("postgresql://me:secret@host:5432/db"), "postgresql://me@host:5432/db");
        assert_eq!(printed("postgresql://me:s@cr@host/db?x=a@b"), "postgresql://me@host/db?x=a@b");
        assert_eq!(printed("postgresql:///db?host=/tmp"), "postgresql:///db?host=/tmp");
        assert_eq!(printed("postgresql://h/db?password=a&b=c"), "postgresql://h/db?&b=c");
        assert_eq!(printed("host=h password=a user=b"), "host=h  user=b");
    }
}
