//! Guesses which values in a start command are secrets, because the service may repeat them in its log or its
//! responses.
//!
//! An option's name does not say whether its value is secret. Most values are ordinary words, such as `backups` or
//! `ValidationException`, and masking those in a recording would change its verdict. So only a value that looks like no
//! word, such as `s3cr3t-42`, is hidden everywhere. Other values are hidden only in the service's log.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use regex_lite::Regex;

use super::{Environment, Masks};
use crate::start_command::{program_of, words};

/// What stands between a name and its value where a log repeats the command, lists its arguments, or prints its
/// environment.
const SEPARATORS: [&str; 11] = ["=", " ", ": ", "', '", "\", \"", "\",\"", ", ", "': '", "\": \"", "\":\"", ": '"];

#[derive(Default)]
pub(super) struct Values {
    /// Whole values, and their parts between punctuation, but not the names of options, variables, programs or files.
    all: BTreeSet<String>,
    /// The name of each variable or option, with its value.
    named: BTreeSet<(String, String)>,
}

/// Whether a value is unusual enough to be masked wherever it occurs. Emulators are given secrets such as `test`, which
/// also occur in reports as ordinary words or numbers.
pub(super) fn is_distinctive(value: &str) -> bool {
    let letters = value.chars().filter(char::is_ascii_alphabetic).count();
    match letters {
        0 => false,
        _ if letters == value.len() => letters > 10,
        _ => value.len() > 5,
    }
}

/// Whether a value has letters, and digits or symbols, as generated keys and most passwords do. `AES256` is too short
/// for that.
fn is_unlike_word(value: &str) -> bool {
    let is_rare = |it: char| it.is_ascii_digit() || "!#%&*+?@^~".contains(it);
    value.len() > 6 && is_distinctive(value) && value.contains(is_rare)
}

/// Whether a value is a region, a plain address or an existing path, which reports have to show.
fn is_public(value: &str) -> bool {
    static REGION_OR_ADDRESS: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(r"^([a-z]{2,4}(-[a-z]+){1,3}-\d|\w+://[\w.:{}-]+/?)$").ok());
    REGION_OR_ADDRESS.iter().any(|it| it.is_match(value)) || Path::new(value).exists()
}

impl Values {
    pub fn add_command(&mut self, command: &str, environment: &Environment) {
        let (program, mut option) = (program_of(command), None);
        for word in words(command) {
            let before = option.take();
            let is_name = |name: &str| name.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it));
            match word.split_once('=').filter(|it| is_name(it.0)) {
                // A trailing `=` is Base64 padding, and no assignment.
                Some((name, value)) if !value.trim_matches('=').is_empty() => {
                    self.add(Some(name.to_owned()), value);
                }
                _ if word.starts_with('-') => option = Some(word),
                _ if word.ends_with(&program) => {}
                _ => self.add(before, &word),
            }
        }
        // The shell that runs the command will expand these variables.
        for (name, value) in environment {
            if command.contains(&format!("${name}")) || command.contains(&format!("${{{name}")) {
                // A list of folders is no secret.
                if !std::env::split_paths(value).any(|it| it.exists()) {
                    self.add(None, value);
                }
            }
        }
        self.all.retain(|it| !program.contains(it));
    }

    fn add(&mut self, name: Option<String>, value: &str) {
        if is_public(value) {
            return;
        }
        self.named.extend(name.map(|it| (it, value.to_owned())));
        let fields = value.split(|it: char| it.is_whitespace() || "\"'=:,;{}[]()".contains(it));
        let fields = fields.filter(|it| !it.starts_with(['-', '$']) && !is_public(it));
        let parts = fields.flat_map(|it| it.split(['&', '?', '@']).chain([it]));
        let whole = Some(value).filter(|it| !it.contains(char::is_whitespace));
        self.all.extend(parts.chain(whole).map(str::to_owned));
    }

    pub fn remove_those_in(&mut self, texts: &[&str]) {
        self.all.retain(|value| !texts.iter().any(|it| it.contains(value)));
    }

    /// Every value that is no ordinary short word.
    pub fn possible_secrets(&self) -> impl Iterator<Item = &str> {
        let all = self.all.iter().chain(self.named.iter().map(|it| &it.1));
        all.map(String::as_str).filter(|it| is_distinctive(it))
    }

    pub fn unlike_words(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(String::as_str).filter(|it| is_unlike_word(it))
    }

    pub fn masks_of_log(&self, mask: &str) -> Masks {
        let alone = self.possible_secrets().map(|it| (it.to_owned(), mask.to_owned()));
        let named = self
            .named
            .iter()
            .flat_map(|(name, value)| SEPARATORS.map(|it| (format!("{name}{it}{value}"), format!("{name}{it}{mask}"))));
        alone.chain(named).collect()
    }
}
