//! Warns about an option that has no effect beside the other options of a command line.
//!
//! clap could only reject such a combination. But CI jobs often pass the same options to every step, and must keep
//! working. So each program has a table of its [`Mode`]s, and an option that the selected mode ignores gets a warning.
//! It is an error only if the run would pass without a test or a safeguard that the user has asked for.

use std::collections::BTreeMap;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};

use crate::{CommandError, warn};

/// A way to run a command. Its lists have the long names of options, without dashes and separated by spaces.
#[derive(Clone, Copy, Debug)]
pub struct Mode {
    /// The commands that have it, such as `history check`.
    pub commands: &'static [&'static str],
    /// Whether a command line selects it.
    pub applies: fn(&Given) -> bool,
    /// The end of the sentence "--jobs has no effect ...", with the reason.
    pub when: &'static str,
    /// The options that earn a warning.
    pub unread: Unread,
    /// The options that are an error.
    pub refused: &'static str,
}

/// The options that a mode does not read.
#[derive(Clone, Copy, Debug)]
pub enum Unread {
    /// The listed options.
    Only(&'static str),
    /// All options but the listed ones. An option that is added later then needs no entry.
    AllBut(&'static str),
}

/// The options and operands that the user has typed, with their values. Defaults are not among them.
#[derive(Debug)]
pub struct Given(BTreeMap<String, Vec<String>>);

impl Given {
    fn of(command: &Command, matches: &ArgMatches) -> Self {
        let mut given = BTreeMap::new();
        for id in matches.ids() {
            // Groups have ids too.
            if let Some(option) = command.get_arguments().find(|it| it.get_id() == id)
                && matches.value_source(id.as_str()) == Some(ValueSource::CommandLine)
            {
                let values = matches.get_raw(id.as_str()).into_iter().flatten();
                let values = values.map(|it| it.to_string_lossy().into_owned());
                given.insert(name_of(option).to_owned(), Vec::from_iter(values));
            }
        }
        Self(given)
    }

    /// Whether any of these options is given.
    pub fn has(&self, names: &str) -> bool {
        self.0.keys().any(|name| is_in(names, name))
    }

    /// All values of these options and operands.
    pub fn values(&self, names: &str) -> impl Iterator<Item = &str> {
        let named = self.0.iter().filter(move |(name, _)| is_in(names, name));
        named.flat_map(|(_, values)| values).map(String::as_str)
    }

    /// The last value of an option or an operand.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.last().map(String::as_str)
    }
}

fn name_of(option: &Arg) -> &str {
    option.get_long().unwrap_or(option.get_id().as_str())
}

fn is_in(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|it| it == name)
}

impl Mode {
    fn ignores(&self, name: &str) -> bool {
        match self.unread {
            Unread::Only(names) => is_in(names, name),
            Unread::AllBut(names) => !is_in(names, name),
        }
    }

    /// Says that these options have no effect. `None` if there are none.
    fn sentence(&self, names: &[&str]) -> Option<String> {
        let subject = match names.split_last()? {
            (last, []) => format!("--{last} has"),
            (last, others) => format!("--{} and --{last} have", others.join(", --")),
        };
        Some(format!("{subject} no effect {}", self.when))
    }

    /// The names in its lists that one of its commands does not have, for the tests of a table.
    pub fn unknown_names(&self, program: &Command) -> Vec<&'static str> {
        let (Unread::Only(listed) | Unread::AllBut(listed)) = self.unread;
        let has = |path: &str, name: &str| {
            let command = path.split_whitespace().try_fold(program, |command, word| command.find_subcommand(word));
            command.is_some_and(|it| it.get_arguments().any(|option| name_of(option) == name))
        };
        listed
            .split_whitespace()
            .chain(self.refused.split_whitespace())
            .filter(|name| !self.commands.iter().all(|path| has(path, name)))
            .collect()
    }
}

/// A warning for each mode of this command line that ignores some of its options. No option is named twice.
///
/// # Errors
/// A mode refuses an option.
pub fn warnings(modes: &[Mode], program: &Command, matches: &ArgMatches) -> Result<Vec<String>, CommandError> {
    let (mut command, mut matches, mut words) = (program, matches, Vec::new());
    while let Some((word, inner_matches)) = matches.subcommand()
        && let Some(inner) = command.find_subcommand(word)
    {
        (command, matches) = (inner, inner_matches);
        words.push(word);
    }
    let (path, given) = (words.join(" "), Given::of(command, matches));
    let is_selected = |mode: &&Mode| mode.commands.contains(&path.as_str()) && (mode.applies)(&given);
    let selected = Vec::from_iter(modes.iter().filter(is_selected));
    let mut names = Vec::from_iter(given.0.keys().map(String::as_str));
    for mode in &selected {
        let refused = Vec::from_iter(names.iter().copied().filter(|it| is_in(mode.refused, it)));
        if let Some(sentence) = mode.sentence(&refused) {
            let them = if refused.len() == 1 { "it" } else { "them" };
            return Err(CommandError(format!("{sentence}; leave {them} out")));
        }
    }
    let mut sentences = Vec::new();
    for mode in &selected {
        let ignored = Vec::from_iter(names.iter().copied().filter(|it| mode.ignores(it)));
        names.retain(|it| !mode.ignores(it));
        sentences.extend(mode.sentence(&ignored));
    }
    Ok(sentences)
}

/// Prints the [`warnings`].
///
/// # Errors
/// A mode refuses an option.
pub fn check(modes: &[Mode], program: &Command, matches: &ArgMatches) -> Result<(), CommandError> {
    for warning in warnings(modes, program, matches)? {
        warn(&warning);
    }
    Ok(())
}
