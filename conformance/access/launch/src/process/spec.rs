//! How a service is started.

use std::collections::BTreeMap;
use std::env::consts::EXE_SUFFIX;
use std::path::{PathBuf, is_separator};

use serde::Deserialize;

/// What only a shell can make sense of, outside of quotes.
const SHELL_CHARACTERS: [char; 11] = ['|', '&', ';', '<', '>', '(', ')', '$', '`', '*', '\n'];

/// The words before a command line that Windows' own shell is to run. `/D` skips the user's start-up commands, and with
/// `/S` only the outermost quotes around the line are removed.
pub(super) const CMD: [&str; 4] = ["cmd", "/D", "/S", "/C"];

/// How a service is started; `{port}` stands for the port that it is to listen on.
#[derive(Clone, Debug, Deserialize)]
pub struct LaunchSpec {
    /// The service's name in reports.
    pub name: String,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Additional environment variables.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// The working directory.
    #[serde(default)]
    pub folder: Option<PathBuf>,
}

impl LaunchSpec {
    /// Runs a command line through `sh`, or on a Windows without one through `cmd`. The service is named after its
    /// program.
    pub fn of_shell_command(command: &str) -> Self {
        let program = lookback_command::program_of(command);
        let file = program.rsplit(is_separator).next().unwrap_or(&program);
        let shell: &[&str] = match cfg!(windows) && !has_sh() {
            true => &CMD,
            false => &["sh", "-c"],
        };
        let words = shell.iter().copied().chain([command]);
        Self {
            name: file.strip_suffix(EXE_SUFFIX).unwrap_or(file).to_owned(),
            command: words.map(str::to_owned).collect(),
            environment: BTreeMap::new(),
            folder: None,
        }
    }

    /// Like [`Self::of_shell_command`], but also where there is no shell, as in many images.
    pub(crate) fn of_command_line(command: &str) -> Result<Self, String> {
        match cfg!(windows) || has_sh() {
            true => Ok(Self::of_shell_command(command)),
            false => Self::without_shell(command),
        }
    }

    fn without_shell(command: &str) -> Result<Self, String> {
        // Quoted text is every second part.
        let needs_shell = command.split('\'').step_by(2).any(|it| it.contains(SHELL_CHARACTERS));
        let words = shlex::split(command).filter(|_| !needs_shell);
        let mut words =
            words.ok_or("there is no sh on the PATH, so give only NAME=VALUE, a program and its arguments")?;
        let is_variable = |word: &&String| {
            let name = word.split_once('=').map(|(name, _)| name);
            name.is_some_and(|name| name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_'))
        };
        let command_words = words.split_off(words.iter().take_while(is_variable).count());
        let variables = words.iter().filter_map(|it| it.split_once('='));
        Ok(Self {
            command: command_words.into_iter().skip_while(|it| it == "exec").collect(),
            environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            ..Self::of_shell_command(command)
        })
    }

    /// The spec with a port in place of a placeholder.
    pub(crate) fn with_port(mut self, placeholder: &str, port: u16) -> Self {
        for text in self.command.iter_mut().chain(self.environment.values_mut()) {
            *text = text.replace(placeholder, &port.to_string());
        }
        self
    }

    pub(crate) fn mentions(&self, placeholder: &str) -> bool {
        self.command.iter().chain(self.environment.values()).any(|it| it.contains(placeholder))
    }
}

fn has_sh() -> bool {
    let path = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    let file = format!("sh{EXE_SUFFIX}");
    std::env::split_paths(&path).any(|folder| folder.join(&file).exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_command_is_named_after_its_program() {
        for command in [
            "moto -p {port}",
            "PORT={port} bin/moto",
            "cd a && exec './moto' {port}",
            "env -i A=b moto",
            "cd '/a b' || exit; export A=b\n moto -c 'a; b'",
        ] {
            assert_eq!(LaunchSpec::of_shell_command(command).name, "moto");
        }
    }

    #[test]
    fn without_a_shell_only_a_simple_command_is_understood() {
        let spec = LaunchSpec::without_shell("PORT={port} exec /app --name 'a $b' --c=d").unwrap();
        assert_eq!(spec.command, ["/app", "--name", "a $b", "--c=d"]);
        assert_eq!(spec.with_port("{port}", 7).environment["PORT"], "7");
        for command in ["cd a && ./app", "./app > log", "./app $PORT", "./app 'a"] {
            assert!(LaunchSpec::without_shell(command).is_err(), "{command}");
        }
    }
}
