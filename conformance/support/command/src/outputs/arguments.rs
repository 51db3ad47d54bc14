//! Finds the paths in a command line.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, value_parser};

/// A path that the user has typed.
pub struct Named {
    /// The long name of its option, or the id of its operand.
    pub option: String,
    pub path: PathBuf,
    /// Whether the option takes a folder.
    pub is_folder: bool,
}

impl Named {
    pub fn is(&self, options: &[&str]) -> bool {
        options.contains(&self.option.as_str())
    }
}

/// The values that may be paths.
pub fn paths(command: &Command, matches: &ArgMatches) -> Vec<Named> {
    if let Some((name, matches)) = matches.subcommand()
        && let Some(command) = command.find_subcommand(name)
    {
        return paths(command, matches);
    }
    let is_given = |it: &&Arg| {
        let source = matches.value_source(it.get_id().as_str());
        source.is_some_and(|it| it != ValueSource::DefaultValue)
    };
    let mut paths = Vec::new();
    let mut has_json_flag = false;
    for argument in command.get_arguments().filter(is_given) {
        let id = argument.get_id().as_str();
        has_json_flag |= id == "json" && !argument.get_action().takes_values();
        let value_names = argument.get_value_names().unwrap_or_default();
        let is_path = argument.get_value_parser().type_id() == value_parser!(PathBuf).type_id()
            || value_names.iter().any(|it| it.contains("FILE"));
        let values = matches.get_raw(id).filter(|_| is_path);
        paths.extend(values.into_iter().flatten().map(|value| {
            Named {
                // Where `--json` is a flag, its file is the operand `json_file`.
                option: argument.get_long().unwrap_or(id).replace("json_file", "json"),
                path: value.into(),
                is_folder: value_names.iter().any(|it| it == "DIR"),
            }
        }));
    }
    if has_json_flag && !paths.iter().any(|it| it.is(&["json"])) {
        paths.push(Named { option: "json".to_owned(), path: "-".into(), is_folder: false });
    }
    paths
}
