//! Adds the remedy to the usage errors that newcomers make most, where clap only says that a word is unexpected.

use clap::Command;
use clap::error::{ContextKind, ContextValue};

/// The options by which commands take their duration. Each command has at most one.
const DURATIONS: [&str; 2] = ["seconds", "minutes"];
/// What people call such an option.
const GUESSED_DURATIONS: [&str; 5] = ["--seconds", "--minutes", "--hours", "--duration", "--time"];

/// The `error` of `program` about these `words`, with a tip if there is one.
pub fn with_remedy(mut error: clap::Error, program: &Command, words: &[String]) -> clap::Error {
    if let Some(remedy) = remedy(&error, program, words) {
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![remedy.into()]));
    }
    error
}

fn remedy(error: &clap::Error, program: &Command, words: &[String]) -> Option<String> {
    let unexpected = error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand))?.to_string();
    let command = words.get(1).and_then(|name| program.find_subcommand(name));
    let has_option = |name: &str| {
        let mut options = command.into_iter().flat_map(Command::get_arguments);
        options.any(|option| option.get_long() == Some(name))
    };
    if let Some(option) = unquoted_command(words, &unexpected) {
        return Some(format!("put the whole command of {option} in quotes, as in {option} 'emulator --port {{port}}'"));
    }
    if (unexpected.starts_with("http://") || unexpected.starts_with("https://")) && has_option("endpoint") {
        return Some(format!("name a running service by --endpoint {unexpected}"));
    }
    if command.is_none() && unexpected.starts_with("--") {
        return Some(format!("name a command first, as in `lookback check {unexpected}`"));
    }
    if GUESSED_DURATIONS.contains(&unexpected.as_str()) {
        let option = DURATIONS.into_iter().find(|it| has_option(it))?;
        return Some(format!("this command takes its duration as --{option}"));
    }
    None
}

/// The option, such as `--start-cmd`, whose value is a single word, although the rest of a command follows it.
fn unquoted_command<'a>(words: &'a [String], unexpected: &str) -> Option<&'a str> {
    let is_command_option = |word: &String| word.starts_with("--") && word.ends_with("-cmd");
    words.iter().enumerate().find_map(|(index, option)| {
        let (value, later) = words.get(index + 1..)?.split_first()?;
        let mut rest = later.iter().take_while(|word| !is_command_option(word));
        let goes_on = later.first().is_some_and(|next| next == unexpected && !next.starts_with("--"))
            || rest.any(|word| word.contains("{port}"));
        (is_command_option(option) && !value.contains(' ') && goes_on).then_some(option.as_str())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::Cli;

    fn message(line: &str) -> String {
        let words = Vec::from_iter(line.split(' ').map(str::to_owned));
        let mut program = Cli::parser();
        let error = program.try_get_matches_from_mut(&words).unwrap_err();
        with_remedy(error, &program, &words).to_string()
    }

    #[test]
    fn common_mistakes_get_their_remedy() {
        for (line, remedy) in [
            ("lookback soak --minutes 1", "as --seconds"),
            ("lookback explore --seconds 5", "as --minutes"),
            ("lookback bench --duration=5", "as --minutes"),
            ("lookback check --start-cmd emulator -p {port}", "--start-cmd in quotes"),
            ("lookback soak --baseline-cmd emulator --port {port}", "--baseline-cmd in quotes"),
            ("lookback check http://127.0.0.1:1", "--endpoint http://127.0.0.1:1"),
            ("lookback --profile smoke", "`lookback check --profile`"),
        ] {
            assert!(message(line).contains(remedy), "{}", message(line));
        }
    }

    #[test]
    fn another_mistake_keeps_the_tip_of_clap() {
        assert!(message("lookback check --profil smoke").contains("'--profile'"));
    }
}
