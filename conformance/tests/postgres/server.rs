//! A temporary PostgreSQL server, and helpers that run `lookback soak --sql` against it.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use lookback_sql::programs::path_with;
use tempfile::TempDir;

/// A restore command that returns the source database itself, which holds the correct rows once the load has ended.
pub const RESTORE_AS_SOURCE: &str = r#"printf '{"url": "%s"}\n' "$LB_URL""#;

/// A PostgreSQL server in a temporary folder, stopped on drop.
pub struct Server(TempDir);

/// A TOML profile for `soak --sql` that makes `restore_count` point-in-time restores with the shell script `restore`.
pub fn pitr_profile(restore_count: u32, restore: &str) -> String {
    format!(
        "about = 'test'\ncontract = 'postgresql'\n[[artefact]]\nkind = 'point-in-time-restore'\ntimes = {restore_count}\nrestore = '''\n{restore}\n'''\n"
    )
}

impl Server {
    pub fn start() -> Self {
        let server = Self(tempfile::tempdir().unwrap());
        // PostgreSQL refuses to run as root.
        if server.0.path().metadata().unwrap().uid() == 0 {
            let id = server.sh("id -u postgres").parse().unwrap();
            chown(server.0.path(), Some(id), None).unwrap();
        }
        server.sh(r#"mkdir archive
            initdb -D data -U owner -A trust -N --wal-segsize=1
            printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$HOME'" 'fsync = off' >> data/postgresql.conf
            pg_ctl start -w -D data -l log"#);
        server
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn url(&self) -> String {
        format!("postgresql:///postgres?host={}&user=owner&port=5432", self.0.path().display())
    }

    /// A command that runs in the server's folder, with a clean environment that points at the server.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command
            .current_dir(self.0.path())
            .env_clear()
            .env("PATH", path_with(&["initdb".to_owned()]).unwrap())
            .envs(["HOME", "PGHOST", "TMPDIR"].map(|name| (name, self.0.path())))
            .envs([("PGUSER", "owner"), ("PGDATABASE", "postgres")])
            .env("ARCHIVE", self.path("archive"));
        command
    }

    /// Runs a shell script as the owner of the server's folder, asserts success and returns its trimmed output.
    pub fn sh(&self, script: &str) -> String {
        let owner_uid = self.0.path().metadata().unwrap().uid();
        let output = self.command("sh").uid(owner_uid).args(["-euc", script]).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// The command for a short soak run with this TOML profile.
    pub fn soak(&self, profile: &str, url: &str) -> Command {
        let user = if profile.contains("\nuser = ") { "" } else { "user = 'postgres'\n" };
        fs::write(self.path("ours.toml"), format!("{user}{profile}")).unwrap();
        self.sh("rm -f run.*");
        let program = std::env::var("LOOKBACK");
        let mut command = self.command(program.as_deref().unwrap_or(env!("CARGO_BIN_EXE_lookback")));
        command
            .args("soak --sql ours.toml --seed 1 --seconds 0.2 --clients 1".split(' '))
            .args("--json run.json --html run.html --history run.jsonl".split(' '))
            .args(["--url", url])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Asserts the exit status and, if that is 0, 1 or 3, that the terminal output and the JSON and HTML reports show
    /// the matching verdict. Returns the terminal output, both reports and the history file as one text.
    #[track_caller]
    pub fn assert_outcome(&self, output: &Output, status: i32) -> String {
        let terminal = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it)).concat();
        assert_eq!(output.status.code(), Some(status), "{terminal}");
        let [json, html, history] =
            ["run.json", "run.html", "run.jsonl"].map(|it| fs::read_to_string(self.path(it)).unwrap_or_default());
        if let Some((_, verdict)) = [(0, "pass"), (1, "violation"), (3, "unknown")].iter().find(|it| it.0 == status) {
            let label = verdict.replace("unknown", "not judged");
            assert!(terminal.contains(&format!("verdict   {label}: ")), "{terminal}");
            assert_eq!(json.parse::<serde_json::Value>().unwrap()["outcome"], *verdict);
            assert!(html.contains(&format!(">{label}: ")));
        }
        [terminal, json, html, history].concat()
    }

    /// Runs the command, and checks its exit status and that its output contains `message`.
    #[track_caller]
    pub fn run_expecting(&self, command: &mut Command, status: i32, message: &str) -> String {
        let all_output = self.assert_outcome(&command.output().unwrap(), status);
        assert!(all_output.contains(message), "{message}: {all_output:.2000}");
        all_output
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.sh("pg_ctl stop -m immediate -D data || true");
    }
}
