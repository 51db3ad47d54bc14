//! The options of a connection in libpq's order of precedence: the address, the entry of `pg_service.conf` that it
//! names, the environment, the password file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio_postgres::Config;

use super::address::{Address, is_secret};

/// The time limit for connecting if `connect_timeout` is not set, in seconds.
const TIMEOUT_S: u64 = 60;

/// How an option is handled.
#[derive(Clone, Copy)]
enum Handling {
    /// tokio-postgres applies it.
    Forwarded,
    /// Lookback applies it itself.
    HandledHere,
    /// It affects neither which server is reached nor how securely.
    Ignored,
    /// Only these values are supported. Ignoring another one would weaken the connection silently.
    Only(&'static [&'static str]),
}
use Handling::{Forwarded, HandledHere, Ignored, Only};

/// Each option's keyword, environment variable and handling.
const OPTIONS: &[(&str, &str, Handling)] = &[
    ("host", "PGHOST", HandledHere),
    ("hostaddr", "PGHOSTADDR", HandledHere),
    ("port", "PGPORT", HandledHere),
    ("dbname", "PGDATABASE", Forwarded),
    ("user", "PGUSER", Forwarded),
    ("password", "PGPASSWORD", Forwarded),
    ("passfile", "PGPASSFILE", HandledHere),
    ("service", "PGSERVICE", HandledHere),
    ("options", "PGOPTIONS", Forwarded),
    ("application_name", "PGAPPNAME", Forwarded),
    ("connect_timeout", "PGCONNECT_TIMEOUT", Forwarded),
    ("channel_binding", "PGCHANNELBINDING", Forwarded),
    ("target_session_attrs", "PGTARGETSESSIONATTRS", Forwarded),
    ("load_balance_hosts", "PGLOADBALANCEHOSTS", Forwarded),
    ("tcp_user_timeout", "", Forwarded),
    ("keepalives", "", Forwarded),
    ("keepalives_idle", "", Forwarded),
    ("keepalives_interval", "", Forwarded),
    ("keepalives_retries", "", Forwarded),
    ("keepalives_count", "", Ignored),
    ("client_encoding", "", Ignored),
    ("fallback_application_name", "", Ignored),
    ("sslcompression", "", Ignored),
    ("sslmode", "PGSSLMODE", HandledHere),
    ("requiressl", "PGREQUIRESSL", HandledHere),
    ("ssl", "", Only(&["true"])),
    ("sslnegotiation", "PGSSLNEGOTIATION", Forwarded),
    ("sslrootcert", "PGSSLROOTCERT", HandledHere),
    ("sslcrl", "PGSSLCRL", HandledHere),
    ("sslcert", "PGSSLCERT", HandledHere),
    ("sslkey", "PGSSLKEY", HandledHere),
    ("sslsni", "PGSSLSNI", HandledHere),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", Only(&["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"])),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", Only(&["TLSv1.2", "TLSv1.3"])),
    ("sslcertmode", "PGSSLCERTMODE", Only(&["allow"])),
    ("gssencmode", "PGGSSENCMODE", Only(&["disable", "prefer"])),
    ("sslpassword", "", Only(&[])),
    ("sslcrldir", "PGSSLCRLDIR", Only(&[])),
    ("requirepeer", "PGREQUIREPEER", Only(&[])),
    ("require_auth", "PGREQUIREAUTH", Only(&[])),
];

/// Whether an address may contain this keyword.
pub fn is_option(keyword: &str) -> bool {
    OPTIONS.iter().any(|(known, ..)| *known == keyword)
}

/// `sslmode`, from the weakest to the strictest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

/// One host of an address.
pub struct Endpoint {
    pub config: Config,
    pub is_socket: bool,
}

/// Everything that a connection needs.
pub struct Settings {
    options: Options,
    home: Option<PathBuf>,
    pub endpoints: Vec<Endpoint>,
    pub mode: Mode,
    pub timeout: Duration,
    /// Why the password file was not used.
    pub warning: Option<String>,
}

type Options = BTreeMap<String, String>;
type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

impl Settings {
    /// Completes the options in `url` from the service file, the environment and the password file. An error never
    /// quotes a password.
    pub fn resolve(url: &str, environment: Environment<'_>) -> Result<Self, String> {
        let options = merge(url, environment)?;
        let common = config(&options)?;
        let timeout = common.get_connect_timeout().copied();
        let mut settings = Self {
            mode: mode(&options)?,
            options,
            home: environment("HOME").map(PathBuf::from),
            endpoints: Vec::new(),
            timeout: timeout.unwrap_or(Duration::from_secs(TIMEOUT_S)),
            warning: None,
        };
        let file = settings.file("passfile", ".pgpass").filter(|_| common.get_password().is_none());
        let passwords = file.map_or(Ok(String::new()), |file| read_password_file(&file));
        settings.endpoints = settings.build_endpoints(&common, passwords.as_deref().unwrap_or_default())?;
        settings.warning = passwords.err();
        Ok(settings)
    }

    /// The value of an option that is set.
    pub fn get(&self, keyword: &str) -> Option<&str> {
        self.options.get(keyword).map(String::as_str)
    }

    /// The file that the option `keyword` names, or else the file `default` in the home folder, if that exists.
    pub fn file(&self, keyword: &str, default: &str) -> Option<PathBuf> {
        let default = || Some(self.home.as_ref()?.join(default)).filter(|it| it.exists());
        self.get(keyword).map(PathBuf::from).or_else(default)
    }

    /// One endpoint for each host. `passwords` is the content of the password file.
    fn build_endpoints(&self, common: &Config, passwords: &str) -> Result<Vec<Endpoint>, String> {
        let list = |keyword| self.get(keyword).map_or(Vec::new(), |it| it.split(',').collect());
        let (hosts, ips, ports) = (list("host"), list("hostaddr"), list("port"));
        let count = hosts.len().max(ips.len()).max(1);
        if ![0, 1, count].contains(&ports.len()) || [&hosts, &ips].iter().any(|it| ![0, count].contains(&it.len())) {
            return Err("host, hostaddr and port list different numbers of servers".to_owned());
        }
        let user = self.get("user").map(str::to_owned).or_else(|| whoami::username().ok()).unwrap_or_default();
        let mut endpoints = Vec::new();
        for index in 0..count {
            let given = [hosts.get(index), ips.get(index), ports.get(index).or(ports.first())];
            let [host, ip, port] = given.map(|it| it.copied().filter(|it| !it.is_empty()));
            let (host, port) = (host.or(ip).unwrap_or(default_host()), port.unwrap_or("5432"));
            let mut config = common.clone();
            config.host(host).port(port.trim().parse().map_err(|_| "port (PGPORT) is not a port number")?);
            // PGHOSTADDR is meant for the source server, and must not redirect a connection to a restored copy's Unix
            // socket.
            let is_socket = host.starts_with('/');
            if let Some(ip) = ip.filter(|_| !is_socket) {
                config.hostaddr(ip.parse().map_err(|_| "hostaddr (PGHOSTADDR) is not an IP address")?);
            }
            let name = if host == default_host() { "localhost" } else { host };
            let wanted = [name, port, self.get("dbname").unwrap_or(&user), &user];
            if let Some(password) = passwords.lines().find_map(|line| password_of(line, wanted)) {
                config.password(password);
            }
            endpoints.push(Endpoint { config, is_socket });
        }
        if self.get("load_balance_hosts") == Some("random") {
            let order = std::hash::RandomState::new();
            let mut index = 0..;
            endpoints.sort_by_cached_key(|_| std::hash::BuildHasher::hash_one(&order, index.next()));
        }
        Ok(endpoints)
    }
}

/// Guesses libpq's default socket folder, which is fixed at build time: `/var/run/postgresql` in Linux distributions,
/// `/tmp` elsewhere.
fn default_host() -> &'static str {
    let mut folders = ["/var/run/postgresql", "/tmp"].into_iter();
    folders.find(|it| cfg!(unix) && Path::new(it).is_dir()).unwrap_or("localhost")
}

/// Combines the options of the address, the service file and the environment.
fn merge(url: &str, environment: Environment<'_>) -> Result<Options, String> {
    let given = Address::parse(url)?.options;
    let mut options: Options = given.iter().cloned().collect();
    let service = options.get("service").cloned().or_else(|| environment("PGSERVICE"));
    let service = service.filter(|it| !it.is_empty());
    let service_options = service.map_or(Ok(Vec::new()), |name| read_service(&name, environment))?;
    let mut follows_secret = false;
    for (keyword, _) in given.iter().chain(&service_options) {
        match is_option(keyword) {
            true => follows_secret = is_secret(keyword),
            false if follows_secret => {
                return Err("an unknown option follows the password; quote or percent-encode the password".to_owned());
            }
            false => return Err(format!("the option {keyword:?} is unknown; remove it")),
        }
    }
    if options.contains_key("ssl") || options.get("requiressl").is_some_and(|it| it == "1") {
        options.entry("sslmode".to_owned()).or_insert("require".to_owned());
    }
    let variables = OPTIONS.iter().filter(|(_, variable, _)| !variable.is_empty());
    let variables =
        variables.filter_map(|(keyword, variable, _)| Some(((*keyword).to_owned(), environment(variable)?)));
    for (keyword, value) in service_options.into_iter().chain(variables) {
        options.entry(keyword).or_insert(value);
    }
    options.retain(|_, value| !value.is_empty());
    Ok(options)
}

/// The configuration that all hosts share.
fn config(options: &Options) -> Result<Config, String> {
    let mut passed = Vec::new();
    for (keyword, variable, handling) in OPTIONS {
        match (options.get(*keyword), handling) {
            (Some(value), Forwarded) => {
                passed.push(format!("{keyword}='{}'", value.replace('\\', r"\\").replace('\'', r"\'")))
            }
            (Some(value), Only(values)) if !values.contains(&value.as_str()) => {
                let or = if variable.is_empty() { "" } else { ", or unset " };
                return Err(format!("this setting of {keyword} is not supported; remove it{or}{variable}"));
            }
            _ => {}
        }
    }
    passed.join(" ").parse().map_err(|error| crate::store::error_message(&error))
}

fn mode(options: &Options) -> Result<Mode, String> {
    let get = |keyword: &str| options.get(keyword).map(String::as_str);
    let trusts_system = get("sslrootcert") == Some("system");
    Ok(match get("sslmode") {
        Some("verify-full") => Mode::VerifyFull,
        None if trusts_system => Mode::VerifyFull,
        _ if trusts_system => return Err("sslrootcert=system needs sslmode=verify-full".to_owned()),
        None if get("requiressl") == Some("1") => Mode::Require,
        None | Some("prefer") => Mode::Prefer,
        Some("disable") => Mode::Disable,
        Some("allow") => Mode::Allow,
        Some("require") => Mode::Require,
        Some("verify-ca") => Mode::VerifyCa,
        Some(_) => {
            return Err(
                "set sslmode (PGSSLMODE) to disable, allow, prefer, require, verify-ca or verify-full".to_owned()
            );
        }
    })
}

/// The options in the section `[name]` of the user's or the system's `pg_service.conf`.
fn read_service(name: &str, environment: Environment<'_>) -> Result<Vec<(String, String)>, String> {
    let path_in = |variable, file| Some(Path::new(&environment(variable)?).join(file));
    let user_file = environment("PGSERVICEFILE").map(PathBuf::from).or_else(|| path_in("HOME", ".pg_service.conf"));
    for file in user_file.into_iter().chain(path_in("PGSYSCONFDIR", "pg_service.conf")) {
        let text = lookback_command::read(&file).unwrap_or_default();
        let mut lines = (1..).zip(text.lines().map(str::trim)).filter(|(_, it)| !it.is_empty() && !it.starts_with('#'));
        if lines.any(|(_, line)| line == format!("[{name}]")) {
            let section = lines.take_while(|(_, line)| !line.starts_with('['));
            let options = section.map(|(number, line)| match line.split_once('=') {
                Some((keyword, value)) => Ok((keyword.to_owned(), value.to_owned())),
                None => Err(format!("{}:{number}: write keyword=value", file.display())),
            });
            return options.collect();
        }
    }
    Err(format!("the service {name:?} is not defined; set PGSERVICEFILE to its file"))
}

/// Reads the password file. Like libpq, it rejects one that other users can access.
fn read_password_file(file: &Path) -> Result<String, String> {
    let ignored = |why: &str| format!("the password file {} is ignored: {why}", file.display());
    #[cfg(unix)]
    if file.metadata().is_ok_and(|it| std::os::unix::fs::MetadataExt::mode(&it) & 0o077 != 0) {
        return Err(ignored("other users can access it; run chmod 600 on it"));
    }
    lookback_command::read(file).map_err(|error| ignored(&error.to_string()))
}

/// The password in a line `host:port:database:user:password`, if its first four fields match `wanted`.
fn password_of(line: &str, wanted: [&str; 4]) -> Option<String> {
    let mut chars = line.chars();
    let mut field = || {
        let is_wildcard = chars.as_str().starts_with("*:");
        let mut text = String::new();
        while let Some(character) = chars.next().filter(|it| *it != ':') {
            text.push(if character == '\\' { chars.next().unwrap_or(character) } else { character });
        }
        (is_wildcard, text)
    };
    let matches = wanted.iter().all(|wanted| {
        let (is_wildcard, text) = field();
        is_wildcard || text == *wanted
    });
    matches.then(|| field().1).filter(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(url: &str, variables: &[(&str, &str)]) -> Result<Settings, String> {
        Settings::resolve(url, &|name| variables.iter().find(|it| it.0 == name).map(|it| it.1.to_owned()))
    }

    #[test]
    fn address_overrides_service_file_which_overrides_environment() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "[a]\r\nuser=x\r\n[b]\r\n# ours\r\nuser=service\r\ndbname=service\r\n[c]\r\nport=1\r\n")
            .unwrap();
        let variables = [
            ("PGSERVICEFILE", file.path().to_str().unwrap()),
            ("PGSERVICE", "b"),
            ("PGUSER", "variable"),
            ("PGPORT", "6000"),
            ("PGPASSWORD", r"it's \"),
            ("PGSSLMODE", "require"),
        ];
        let settings = resolve("postgresql://h/address", &variables).unwrap();
        let config = &settings.endpoints[0].config;
        assert_eq!((config.get_dbname(), config.get_user()), (Some("address"), Some("service")));
        assert_eq!(config.get_ports(), [6000]);
        assert_eq!(config.get_password().unwrap(), br"it's \");
        assert_eq!(settings.mode, Mode::Require);
    }

    #[test]
    fn each_host_gets_its_first_matching_line_of_the_password_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(
            &file,
            "#a:*:*:*:no\r\na:2:*:*:no\r\na:1:d:u:x\\:y\\\\\r\n\\:\\:1:5432:*:u:six\r\n*:*:*:*:any\r\n",
        )
        .unwrap();
        let settings =
            resolve("postgresql://u@a:1,[::1],b/d", &[("PGPASSFILE", file.path().to_str().unwrap())]).unwrap();
        let passwords: Vec<_> = settings.endpoints.iter().map(|it| it.config.get_password().unwrap()).collect();
        assert_eq!(passwords, [r"x:y\", "six", "any"].map(str::as_bytes));
    }

    #[test]
    fn a_setting_that_cannot_be_applied_is_rejected_by_name() {
        for (variable, value) in [
            ("PGSSLMODE", "requir"),
            ("PGGSSENCMODE", "require"),
            ("PGREQUIREAUTH", "gss"),
            ("PGPORT", "x"),
            ("PGSERVICE", "x"),
        ] {
            let error = resolve("host=h", &[(variable, value)]).err().unwrap();
            assert!(error.contains(variable), "{error}");
        }
        let error = resolve("password=open sesame=1", &[]).err().unwrap();
        assert!(!error.contains("sesame"), "{error}");
    }
}
