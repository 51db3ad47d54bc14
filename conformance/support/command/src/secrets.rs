//! Keeps the secrets of the command line out of everything that Lookback writes.
//!
//! Take `--start-cmd 'emulator --token s3cr3t-42'`. Any part of such a command may be a secret, so no report or
//! recording contains it. A suggested command line has `"$START_CMD"` in its place, which only the terminal shows
//! expanded. If the service itself prints `s3cr3t-42`, that becomes `***`; see [`values`].
//!
//! The other secrets are the password and the query of a URL, and `--secret-key`. Text has `***` in their place, and a
//! printed command a variable, also on the terminal.

mod values;

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use percent_encoding::percent_decode_str;
use regex_lite::Regex;

use crate::shell::quote_plain;
use crate::{program_of, sanitised};
use values::{Values, is_distinctive};

const MASK: &str = "***";
/// The options whose value is a shell command, each with the variable that stands for it.
const COMMAND_OPTIONS: [(&str, &str); 3] =
    [("--start-cmd", "START_CMD"), ("--baseline-cmd", "BASELINE_CMD"), ("--restart-cmd", "RESTART_CMD")];

type Environment = BTreeMap<String, String>;
/// Ways to write a secret, each with its replacement. The longest come first, because one may contain another.
type Masks = Vec<(String, String)>;

static OF_THIS_RUN: LazyLock<Secrets> = LazyLock::new(|| {
    let text = |it: std::ffi::OsString| it.to_string_lossy().into_owned();
    let environment = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
    Secrets::of(&Vec::from_iter(std::env::args_os().skip(1).map(text)), &environment.collect())
});

/// The text with `***` for each secret. It may be JSON, XML or HTML.
pub fn hide_secrets(text: &str) -> Cow<'_, str> {
    hide(text, &OF_THIS_RUN.masks)
}

/// Like [`hide_secrets`], for the log of a started service. No verdict depends on the log, so values that merely might
/// be secrets are hidden too, unless they are among the `known_words`.
pub fn hide_secrets_in_log<'t>(text: &'t str, known_words: &[&str]) -> Cow<'t, str> {
    let masks = OF_THIS_RUN.masks_of_log.iter();
    hide(text, masks.filter(|it| !known_words.contains(&it.0.as_str())))
}

/// What a report calls the service of an option: the program of a command, or else the value itself.
pub fn service_name(value: &str) -> String {
    match OF_THIS_RUN.commands.iter().any(|it| it.text == value) {
        true => program_of(value),
        false => value.to_owned(),
    }
}

/// Like [`hide_secrets`], and printed commands get their start commands back, so that they can be pasted.
pub(crate) fn for_terminal(text: &str) -> String {
    OF_THIS_RUN.for_terminal(text)
}

/// Quotes one shell argument, with variables for its secrets.
pub(crate) fn quote_with_variables(text: &str) -> String {
    OF_THIS_RUN.quote(text)
}

/// A secret, with the text by which it is recognised.
struct Secret {
    before: String,
    value: String,
    after: &'static str,
    variable: String,
}

impl Secret {
    fn in_context(&self, value: &str) -> String {
        format!("{}{value}{}", self.before, self.after)
    }
}

/// The value of one of [`COMMAND_OPTIONS`].
struct ShellCommand {
    option: &'static str,
    text: String,
    /// The shell argument that stands for it.
    placeholder: String,
    /// The shell argument that the terminal shows.
    shown: String,
}

#[derive(Default)]
struct Secrets {
    of_urls: Vec<Secret>,
    commands: Vec<ShellCommand>,
    masks: Masks,
    masks_of_log: Masks,
}

/// The passwords of the URLs in a text, each after its `://user:`.
fn passwords(text: &str) -> Vec<(&str, &str)> {
    // Accept an unescaped `/` in a password, but do not take the `80/a` of `://host:80/a@b` for a password.
    static URL: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(r"(://[^\s:/\[]*:)([^\s/]+|\d*[^\s\d/{]\S*)@").ok());
    let found = URL.iter().flat_map(|it| it.captures_iter(text));
    let found = found.map(|it| it.extract().1);
    found.map(|[before, value]| (before, value)).collect()
}

/// The query of an HTTP URL.
fn query(text: &str) -> Option<&str> {
    let (address, query) = text.split_once('?')?;
    let is_url = address.starts_with("http://") || address.starts_with("https://");
    Some(query).filter(|it| is_url && !it.is_empty())
}

/// Pairs each word with the word before it, which may be its option. `--name=value` is split into such a pair.
fn options(words: &[String]) -> impl Iterator<Item = (&str, &str)> {
    let earlier = std::iter::once("").chain(words.iter().map(String::as_str));
    earlier.zip(words).map(|(earlier, word)| {
        let joined = word.split_once('=').filter(|it| it.0.starts_with("--"));
        joined.unwrap_or((earlier, word))
    })
}

/// `name`, or else the first of `name_2`, `name_3` and so on that is free.
fn free_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2..).map(|number| format!("{name}_{number}"));
    let mut names = std::iter::once(name.to_owned()).chain(numbered);
    names.find(|it| !is_taken(it)).unwrap_or_default()
}

/// A variable of the user's shell that has this value.
fn exported_as<'e>(value: &str, environment: &'e Environment) -> Option<&'e String> {
    let is_name = |name: &str| name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let mut variables = environment.iter().filter(|_| is_distinctive(value));
    let (name, _) = variables.find(|it| it.1 == value && is_name(it.0))?;
    Some(name)
}

impl Secrets {
    fn of(words: &[String], environment: &Environment) -> Self {
        let mut secrets = Self::default();
        let (mut values, mut others) = (Values::default(), Vec::new());
        for (option, value) in options(words) {
            match COMMAND_OPTIONS.iter().find(|it| it.0 == option) {
                Some(&(option, name)) => {
                    values.add_command(value, environment);
                    secrets.add_command((option, name), value, environment);
                }
                None if option == "--secret-key" => secrets.add_if_distinctive(value),
                None => others.push(value),
            }
        }
        // An endpoint may also come from the environment.
        for text in words.iter().chain(environment.values()) {
            for (before, password) in passwords(text) {
                if !password.trim_start_matches(['"', '\'']).starts_with('$') {
                    secrets.add_of_url("URL_PASSWORD", (before, password, "@"), environment);
                }
            }
        }
        for query in others.iter().copied().filter_map(query) {
            secrets.add_of_url("URL_QUERY", ("?", query, ""), environment);
        }
        // A value that also occurs in another option, such as the name of a target, has to stay readable in reports.
        values.remove_those_in(&others);
        for value in values.unlike_words() {
            secrets.masks.extend(masks_of(value, MASK));
        }
        secrets.masks_of_log = values.masks_of_log(MASK);
        secrets.masks_of_log.extend_from_slice(&secrets.masks);
        for masks in [&mut secrets.masks, &mut secrets.masks_of_log] {
            masks.sort_by_key(|it| (Reverse(it.0.len()), it.0.clone()));
            masks.dedup();
        }
        secrets
    }

    fn add_command(&mut self, (option, name): (&'static str, &str), text: &str, environment: &Environment) {
        let placeholder = |name: &str| format!("\"${name}\"");
        let is_taken = |name: &str| {
            let mut earlier = self.commands.iter();
            earlier.any(|it| it.placeholder == placeholder(name))
        };
        // Where the user's shell has expanded a variable into the command, show the variable again, to keep its value
        // out of CI logs.
        let mut values = Values::default();
        values.add_command(text, &Environment::new());
        let exported = values.possible_secrets().filter_map(|value| {
            Some(Secret {
                before: String::new(),
                value: value.to_owned(),
                after: "",
                variable: exported_as(value, environment)?.clone(),
            })
        });
        let mut exported = Vec::from_iter(exported);
        exported.sort_by_key(|it| Reverse(it.value.len()));
        self.commands.push(ShellCommand {
            option,
            text: text.to_owned(),
            placeholder: placeholder(&free_name(name, is_taken)),
            shown: sanitised(&quote(text, &exported)),
        });
    }

    fn add_if_distinctive(&mut self, value: &str) {
        if is_distinctive(value) {
            self.masks.extend(masks_of(value, MASK));
        }
    }

    fn add_of_url(
        &mut self,
        name: &str,
        (before, value, after): (&str, &str, &'static str),
        environment: &Environment,
    ) {
        // Avoid a variable that already stands for another value, or a pasted command would get the wrong secret.
        let is_taken = |name: &str| {
            let chosen = self.of_urls.iter().map(|it| (&it.variable, &it.value));
            chosen.chain(environment).any(|it| it.0 == name && it.1 != value)
        };
        let variable = exported_as(value, environment).cloned();
        let secret = Secret {
            before: before.to_owned(),
            value: value.to_owned(),
            after,
            variable: variable.unwrap_or_else(|| free_name(name, is_taken)),
        };
        for value in [value, &percent_decode_str(value).decode_utf8_lossy()] {
            let masks = masks_of(&secret.in_context(value), &secret.in_context(MASK));
            self.masks.extend(masks);
            self.add_if_distinctive(value);
        }
        self.of_urls.push(secret);
    }

    fn quote(&self, text: &str) -> String {
        // Two builds may have the same command, and then one variable.
        let mut commands = Vec::from_iter(&self.commands);
        commands.sort_by_key(|it| it.option != "--start-cmd");
        for command in commands {
            let joined = format!("{}=", command.option);
            let before = text.strip_suffix(&command.text);
            if let Some(before) = before.filter(|it| it.is_empty() || *it == joined) {
                return format!("{before}{}", command.placeholder);
            }
        }
        quote(text, &self.of_urls)
    }

    fn for_terminal(&self, text: &str) -> String {
        let text = hide(text, &self.masks);
        let lines = text.split_inclusive('\n').map(|line| {
            // A line that begins with `::` is an annotation, which GitHub stores, so its placeholders are not expanded.
            let commands = self.commands.iter().filter(|_| !line.starts_with("::"));
            commands.fold(line.to_owned(), |line, it| line.replace(&it.placeholder, &it.shown))
        });
        lines.collect()
    }
}

fn hide<'t, 'm>(text: &'t str, masks: impl IntoIterator<Item = &'m (String, String)>) -> Cow<'t, str> {
    let mut text = Cow::Borrowed(text);
    for (written, masked) in masks {
        if text.contains(written) {
            text = text.replace(written, masked).into();
        }
    }
    text
}

/// Quotes one shell argument, with the variable of each secret in its place.
fn quote(text: &str, secrets: &[Secret]) -> String {
    let found = secrets.iter().find_map(|secret| {
        let (head, tail) = text.split_once(&secret.in_context(&secret.value))?;
        Some((secret, head, tail))
    });
    let Some((secret, head, tail)) = found else {
        return quote_plain(text);
    };
    let side = |text: String| match text.is_empty() {
        true => text,
        false => quote(&text, secrets),
    };
    format!(
        "{}\"${}\"{}",
        side(format!("{head}{}", secret.before)),
        secret.variable,
        side(format!("{}{tail}", secret.after))
    )
}

/// The spellings of a secret in JSON, XML, HTML and plain text, each with its replacement.
fn masks_of(secret: &str, masked: &str) -> impl Iterator<Item = (String, String)> + use<> {
    let html = |text: &str| maud::html! { (text) }.into_string();
    let forms = |text: &str| {
        let json = text.replace('\\', r"\\").replace('"', "\\\"");
        let json = json.replace('\n', r"\n").replace('\t', r"\t");
        [json, html(text).replace('\'', "&apos;"), html(text), text.to_owned()]
    };
    forms(secret).into_iter().zip(forms(masked))
}

#[cfg(test)]
mod tests;
