//! Profiles: TOML files with a database's backup and restore commands.
//!
//! Each command runs with `sh -eu` in the profile's folder, with the variables listed in [`crate::command`]. `start`
//! and `restore` end by printing the address of the server or the restored copy: `{"url": "postgresql://..."}`, or a
//! list for several databases.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::connection::secrets::redact;

/// The profiles that come with Lookback.
const SHIPPED: [(&str, &str); 4] = [
    ("postgres", include_str!("../profiles/postgres.toml")),
    ("pgbackrest", include_str!("../profiles/pgbackrest.toml")),
    ("barman", include_str!("../profiles/barman.toml")),
    ("yugabyte", include_str!("../profiles/yugabyte.toml")),
];

/// The commands with which a database is backed up and restored.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The version of the format. The default is 1.
    #[serde(default = "one")]
    pub version: u32,
    /// A description of the database and its backup tool.
    pub about: String,
    /// The consistency guarantees to check (the contract): a built-in name or a file.
    pub contract: String,
    /// Programs that the commands call.
    #[serde(default)]
    pub needs: Vec<String>,
    /// How to install them.
    #[serde(default)]
    pub install: String,
    /// The user that runs the commands if Lookback runs as root, which PostgreSQL's programs reject.
    #[serde(default)]
    pub user: Option<String>,
    /// The maximum number of concurrent restores.
    #[serde(default = "two")]
    pub jobs: u32,
    /// How to start a temporary server, for runs without `--url`.
    #[serde(default)]
    pub server: Option<ServerCommands>,
    /// The commands for each kind of backup.
    #[serde(default, rename = "artefact")]
    pub artefacts: Vec<ArtefactCommands>,
    /// The commands' working directory. The default is the run's temporary folder.
    #[serde(skip)]
    pub folder: Option<PathBuf>,
}

/// The default of `version` and `times`.
fn one() -> u32 {
    1
}

/// The default of `jobs`.
fn two() -> u32 {
    2
}

/// The commands for a temporary server.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServerCommands {
    /// Creates and starts it, and prints its address.
    pub start: String,
    /// Stops it.
    pub stop: String,
}

/// The commands that take, restore and remove one kind of backup.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ArtefactCommands {
    /// The kind of backup, as the contract names it, such as `point-in-time-restore`.
    pub kind: String,
    /// The number of restores in a run.
    #[serde(default = "one")]
    pub times: u32,
    /// Runs once under load before the first restore, for example to take a base backup.
    #[serde(default)]
    pub prepare: Option<String>,
    /// Takes a backup of the current state. Without it, `restore` targets a past time.
    #[serde(default)]
    pub take: Option<String>,
    /// Restores the backup and prints the copy's address.
    pub restore: String,
    /// Removes the restored copy.
    #[serde(default)]
    pub drop: Option<String>,
}

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// The name is neither a built-in profile nor a readable file.
    #[error("{name}: {why}; give a file, or one of {shipped}", shipped = shipped())]
    Unknown {
        /// The given name.
        name: String,
        /// The error of reading it as a file.
        why: std::io::Error,
    },
    /// The file is not a valid profile.
    #[error("{name}: {why}")]
    Form {
        name: String,
        /// What is wrong, with line and column.
        why: String,
    },
}

impl Profile {
    /// Loads a built-in profile or a file.
    ///
    /// # Errors
    /// It does not exist or is invalid.
    pub fn load(name: &str) -> Result<Self, ProfileError> {
        if let Some((_, text)) = SHIPPED.iter().find(|(shipped, _)| *shipped == name) {
            return Self::read(text, name);
        }
        let path = Path::new(name);
        let text = lookback_command::read(path).map_err(|why| ProfileError::Unknown { name: name.to_owned(), why })?;
        let mut profile = Self::read(&text, name)?;
        let folder = path.parent().filter(|folder| *folder != Path::new(""));
        profile.folder = std::path::absolute(folder.unwrap_or(Path::new("."))).ok();
        Ok(profile)
    }

    /// Parses a profile. `name` is used in error messages.
    ///
    /// # Errors
    /// The text is not a valid profile.
    pub fn read(text: &str, name: &str) -> Result<Self, ProfileError> {
        let invalid = |why: String| ProfileError::Form { name: name.to_owned(), why };
        // TOML keeps CRLF within strings, and the shell takes CR for a part of a word.
        let text = text.replace("\r\n", "\n");
        let profile: Self = toml::from_str(&text).map_err(|error| {
            let mut why = redact(error.to_string().trim_end());
            // Such blanks come with text that was copied from a web page, and the parser's message does not name them.
            let is_unusual_blank = |it: &char| it.is_whitespace() && !it.is_ascii();
            if let Some(blank) = why.chars().find(is_unusual_blank).map(u32::from) {
                why += &format!("\nthis line has the unusual blank U+{blank:04X}: replace it with a space");
            }
            invalid(why)
        })?;
        if profile.version != 1 {
            return Err(invalid(format!(
                "version {} of the format is newer than this program, which reads version 1",
                profile.version
            )));
        }
        if profile.artefacts.is_empty() {
            return Err(invalid("there is nothing to check: add an [[artefact]] with kind and restore".to_owned()));
        }
        Ok(profile)
    }

    /// The contract's name or path. A file is first looked up in the profile's folder.
    pub fn contract(&self) -> String {
        let in_profile_folder = self.folder.as_ref().map(|folder| folder.join(&self.contract));
        match in_profile_folder.filter(|file| file.is_file()) {
            Some(file) => file.display().to_string(),
            None => self.contract.clone(),
        }
    }

    /// Whether this profile works only with the server that it starts itself. That is so if it shares its restore
    /// commands with a built-in profile, because those read the files that this server leaves in `$LB_DIR`.
    pub(crate) fn needs_own_server(&self) -> bool {
        let shipped = SHIPPED.iter().filter_map(|(name, text)| Self::read(text, name).ok());
        let mut own_server_commands = shipped.filter(|it| it.server.is_some()).flat_map(|it| it.artefacts);
        self.server.is_some()
            && own_server_commands.any(|commands| {
                self.artefacts.iter().any(|it| it.restore == commands.restore && it.prepare == commands.prepare)
            })
    }

    /// The text of a built-in profile, as a template.
    pub fn shipped(name: &str) -> Option<&'static str> {
        let found = SHIPPED.iter().find(|(shipped, _)| *shipped == name);
        found.map(|(_, text)| *text)
    }
}

/// The names of the shipped profiles.
pub fn shipped() -> String {
    SHIPPED.map(|(name, _)| name).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_saved_on_windows_has_the_same_commands() {
        for (name, text) in SHIPPED {
            let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            assert_eq!(Profile::read(&windows, name).unwrap(), Profile::load(name).unwrap());
        }
    }

    #[test]
    fn a_no_break_space_is_named() {
        let error = Profile::read("about =\u{a0}'x'\n", "ours.toml").unwrap_err();
        assert!(error.to_string().contains("U+00A0"), "{error}");
    }

    #[test]
    fn shipped_profiles_can_be_read() {
        for (name, _) in SHIPPED {
            Profile::load(name).unwrap();
        }
    }

    #[test]
    fn an_error_names_its_line() {
        let text = "about = 'x'\ncontract = 'snapshot'\n[[artefact]]\nkind = 'export'\nrestor = 'x'\n";
        let message = Profile::read(text, "ours.toml").unwrap_err().to_string();
        assert!(message.starts_with("ours.toml: "), "{message}");
        assert!(message.contains("line 5") && message.contains("restor"), "{message}");
    }

    #[test]
    fn an_unknown_name_lists_the_built_in_profiles() {
        let message = Profile::load("no/such.toml").unwrap_err().to_string();
        assert!(message.contains("postgres"), "{message}");
    }
}
