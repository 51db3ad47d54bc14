//! Finds the paths in a command line. clap stops at the first mistake, and the outputs behind that have to be found too.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, Command, value_parser};

/// A path that the user has typed.
pub struct Named {
    /// The long name of its option, or the id of its operand. It is empty if the command has neither.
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

/// The values that may be paths. `words` begins with the name of the program.
pub fn paths(program: &Command, words: impl Iterator<Item = OsString>) -> Vec<Named> {
    let (mut command, mut words) = (program, words.skip(1).peekable());
    while let Some(inner) = words.peek().and_then(|it| command.find_subcommand(it)) {
        command = inner;
        words.next();
    }
    // Options without a command are meant for the first one. A misspelt command gives no such hint: its `--json` may be a flag
    // before an input.
    let is_option = |word: &OsString| word.to_string_lossy().starts_with("--");
    if std::ptr::eq(command, program) && words.peek().is_some_and(is_option) {
        command = program.get_subcommands().next().unwrap_or(program);
    }
    let mut operands = command.get_positionals().peekable();
    let mut values: Vec<(Option<&Arg>, OsString)> = Vec::new();
    let mut flags = Vec::new();
    while let Some(word) = words.next() {
        if word == "--" {
            values.extend(words.by_ref().map(|it| (None, it)));
        } else if let Some(text) = word.to_string_lossy().strip_prefix("--") {
            let (name, value) = match text.split_once('=') {
                Some((name, value)) => (name, Some(value.into())),
                None => (text, None),
            };
            let mut options = command.get_arguments();
            let option = options.find(|it| it.get_long() == Some(name));
            if let Some(option) = option.filter(|it| it.get_action().takes_values()) {
                let is_value = |it: &OsString| it == "-" || !it.to_string_lossy().starts_with('-');
                let value = value.or_else(|| words.next_if(is_value));
                let mut rest = std::iter::from_fn(|| words.next_if(is_value));
                values.extend(value.map(|it| (Some(option), it)));
                if option.get_num_args().is_some_and(|it| it.max_values() > 1) {
                    values.extend(rest.by_ref().map(|it| (Some(option), it)));
                }
            } else {
                flags.push(name.to_owned());
            }
        } else if !word.to_string_lossy().starts_with('-') {
            let is_list = |it: &Arg| matches!(it.get_action(), clap::ArgAction::Append);
            let operand = operands.next_if(|it| !is_list(it));
            values.push((operand.or(operands.peek().copied()), word));
        }
    }
    let named = |(option, value): (Option<&Arg>, OsString)| {
        let value_names = option.and_then(Arg::get_value_names).unwrap_or_default();
        let is_path = option.is_none_or(|it| {
            it.get_value_parser().type_id() == value_parser!(PathBuf).type_id()
                || value_names.iter().any(|it| it.contains("FILE"))
        });
        let name = option.map(|it| it.get_long().unwrap_or(it.get_id().as_str()));
        // Where `--json` is a flag, its file is the operand `json_file`.
        let flag = name.and_then(|it| it.strip_suffix("_file"));
        let flag = flag.filter(|flag| flags.iter().any(|it| it == flag));
        let flag = flag.filter(|_| option.is_some_and(|it| accepts(it, &value)));
        is_path.then(|| Named {
            option: flag.or(name).unwrap_or_default().to_owned(),
            path: value.into(),
            is_folder: value_names.iter().any(|it| it == "DIR"),
        })
    };
    values.into_iter().filter_map(named).collect()
}

fn accepts(operand: &Arg, value: &OsString) -> bool {
    let alone = Arg::new("value").value_parser(operand.get_value_parser().clone());
    let command = Command::new("").no_binary_name(true).arg(alone);
    command.try_get_matches_from([value]).is_ok()
}

#[cfg(test)]
mod tests {
    use clap::{ArgAction, arg};

    use super::*;

    #[test]
    fn paths_are_found_behind_mistakes_and_flags_take_none() {
        let path = || value_parser!(PathBuf);
        let check = [
            arg!(--json <FILE>),
            arg!(--table <NAME>),
            arg!(--join <FILE>).num_args(1..),
        ];
        let show = [
            arg!(--json).action(ArgAction::SetTrue),
            arg!(<old>).value_parser(path()),
            arg!(<now>).value_parser(path()),
        ];
        let program = Command::new("lookback")
            .subcommand(Command::new("check").args(check))
            .subcommand(Command::new("show").args(show));
        for (line, expected) in [
            ("check --wrong --table --json a", "json=a"),
            (
                "check --table a --json=b --join c d",
                "json=b join=c join=d",
            ),
            ("check --json - -- --json a", "json=- =--json =a"),
            ("show --json a b", "old=a now=b"),
            ("shwo --json a", "=shwo =a"),
            ("--json a", "json=a"),
        ] {
            let words = ["lookback"].into_iter().chain(line.split(' '));
            let found = paths(&program, words.map(OsString::from)).into_iter();
            let found = found.map(|it| format!("{}={}", it.option, it.path.display()));
            assert_eq!(Vec::from_iter(found).join(" "), expected, "{line}");
        }
    }
}
