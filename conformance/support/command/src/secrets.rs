//! Keeps the secrets of the command line out of everything that Lookback prints and writes.
//!
//! A secret is the password of a URL, or the value of a variable or an option whose name says that it is one. Text shows `***` in its
//! place. A printed command takes it from a variable of the user's shell.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use percent_encoding::percent_decode_str;
use regex_lite::Regex;

const MASK: &str = "***";
/// The variable for the password of a URL, unless the environment has that under another name.
const URL_VARIABLE: &str = "URL_PASSWORD";

/// A value as a shell delimits it.
const VALUE: &str =
    r#"(?<value>(?:'[^']*'|"(?:\\.|[^"\\])*")(?:\\'|'[^']*')*|(?:\\.|[^\s;&|)'"\\])+)"#;

/// The names of secrets, in capitals and with `_` between their words.
static SECRET_NAME: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let words = r"TOKEN|SECRET|PASS(WORD|WD|PHRASE)|CREDENTIAL|APIKEY|(^|_)(PASS|AUTH|KEY)(_|\d|$)|_(PWD|PW|PAT)$";
    Regex::new(words).ok()
});
/// The names that only tell something about a secret, and the keys that are none.
static HARMLESS_NAME: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let words = r"_(FILE|PATH|DIR|ID|URL|TTL|MODE|TYPE|SOCK)$|(PARTITION|SORT|HASH|RANGE|PRIMARY|PUBLIC|KMS)_KEY$|^(ACCESS_)?KEY$";
    Regex::new(words).ok()
});
/// The values of switches such as `DISABLE_AUTH`.
const SWITCHES: [&str; 9] = ["0", "1", "true", "false", "on", "off", "yes", "no", "none"];

static OF_THIS_RUN: LazyLock<Secrets> = LazyLock::new(|| {
    let text = |it: std::ffi::OsString| it.to_string_lossy().into_owned();
    let environment = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
    Secrets::of(
        &Vec::from_iter(std::env::args_os().skip(1).map(text)),
        &environment.collect(),
    )
});

/// The text with `***` for each secret. It may be JSON, XML or HTML.
pub fn hide_secrets(text: &str) -> Cow<'_, str> {
    OF_THIS_RUN.hide(text)
}

/// Quotes one shell argument. `quote_plain` does that for the parts between its secrets.
pub(crate) fn quote_with_variables(text: &str, quote_plain: fn(&str) -> String) -> String {
    OF_THIS_RUN.quote(text, quote_plain)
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

    /// The quotes that the variable needs inside a command. It holds the value without the backslashes that protect it there.
    fn quotation_mark(&self) -> &'static str {
        let is_unquoted = self.before.ends_with(['=', ' ']);
        if !is_unquoted || !self.value.contains('\\') {
            return "";
        }
        if self.value.contains('\'') { "\"" } else { "'" }
    }
}

#[derive(Default)]
struct Secrets {
    /// The longest come first, because one may contain another.
    all: Vec<Secret>,
    /// Each way to write a secret, with its replacement.
    masks: Vec<(String, String)>,
}

fn is_secret_name(name: &str) -> bool {
    let matches = |pattern: &Option<Regex>| pattern.as_ref().is_some_and(|it| it.is_match(name));
    matches(&SECRET_NAME) && !matches(&HARMLESS_NAME)
}

fn variable_for(name: &str) -> String {
    let name = name.trim_start_matches('-');
    name.replace(['-', '.'], "_").to_ascii_uppercase()
}

/// Whether a value can be recognised anywhere. Emulators are given secrets such as `test`, which reports also have as words and numbers.
fn is_distinctive(value: &str) -> bool {
    let letters = value.chars().filter(char::is_ascii_alphabetic).count();
    match letters {
        0 => false,
        _ if letters == value.len() => letters > 10,
        _ => value.len() > 5,
    }
}

/// The passwords of the URLs in a text, each after its `://user:`.
fn passwords(text: &str) -> Vec<(&str, &str)> {
    // A password may have a `/` by mistake, but a port is none.
    static URL: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(r"(://[^\s:/\[]*:)([^\s/]+|\d*[^\s\d/{]\S*)@").ok());
    let found = URL.iter().flat_map(|it| it.captures_iter(text));
    let found = found.map(|it| it.extract().1);
    found.map(|[before, value]| (before, value)).collect()
}

/// The `NAME=value`, `--name value` and `Bearer value` in a text, each as its name, the text before the value, and the value.
fn assignments(text: &str) -> Vec<(String, &str, &str)> {
    static PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
        let starts = [
            r"(?<name>[A-Za-z_][\w.-]*)=",
            r"(?<name>--[A-Za-z][\w-]*) +",
            r"(?<name>Bearer) +",
        ];
        let patterns = starts.iter().map(|it| Regex::new(&format!("{it}{VALUE}")));
        patterns.flatten().collect()
    });
    let mut found = Vec::new();
    for pattern in PATTERNS.iter() {
        let mut from = 0;
        while let Some(captures) = pattern.captures_at(text, from)
            && let Some((name, value)) = captures.name("name").zip(captures.name("value"))
        {
            // The value may hold further ones, as in `--env=TOKEN=x`.
            from = value.start();
            let unquoted = ['\'', '"'].into_iter().find_map(|mark| {
                let inner = value.as_str().strip_prefix(mark)?.strip_suffix(mark)?;
                Some((value.start() + 1, inner))
            });
            let (start, inner) = unquoted.unwrap_or((value.start(), value.as_str()));
            let is_computed = !value.as_str().starts_with('\'') && inner.starts_with(['$', '`']);
            let is_next_option = name.as_str().starts_with("--") && inner.starts_with('-');
            if let Some(before) = text.get(name.start()..start)
                && !is_computed
                && !is_next_option
            {
                let variable = variable_for(name.as_str()).replace("BEARER", "BEARER_TOKEN");
                found.push((variable, before, inner));
            }
        }
    }
    found
}

impl Secrets {
    fn of(words: &[String], environment: &BTreeMap<String, String>) -> Self {
        let mut secrets = Self::default();
        let mut add = |name: &str, before: &str, value: &str, after| {
            secrets.add(name, (before, value, after), environment);
        };
        // An endpoint may also come from the environment.
        for text in words.iter().chain(environment.values()) {
            for (before, password) in passwords(text) {
                if !password.trim_start_matches(['"', '\'']).starts_with('$') {
                    add(URL_VARIABLE, before, password, "@");
                }
            }
        }
        // A secret is either inside a word, such as a start command, or is the word after an option.
        let pairs = words.iter().zip(words.iter().skip(1));
        for (option, value) in pairs.filter(|it| it.0.starts_with("--") && !it.1.starts_with('-')) {
            if !option.contains('=') && is_secret_name(&variable_for(option)) {
                add(&variable_for(option), "", value, "");
            }
        }
        for (name, before, value) in words.iter().flat_map(|it| assignments(it)) {
            if is_secret_name(&name) && !SWITCHES.contains(&value.to_lowercase().as_str()) {
                add(&name, before, value, "");
            }
        }
        // The user's shell has put these into a command, or the command's own shell will.
        for (name, value) in environment {
            let is_used = |word: &String| word.contains(name) || word.contains(value);
            if is_distinctive(value)
                && words.iter().any(is_used)
                && is_secret_name(&variable_for(name))
            {
                add(&variable_for(name), "", value, "");
            }
        }
        secrets
            .all
            .sort_by_key(|it| Reverse((it.value.len(), it.before.len())));
        secrets.masks = secrets.all.iter().flat_map(masks_of).collect();
        secrets.masks.dedup();
        secrets
    }

    fn add(
        &mut self,
        name: &str,
        (before, value, after): (&str, &str, &'static str),
        environment: &BTreeMap<String, String>,
    ) {
        let variable = self.variable(name, value, environment);
        let mut push = |before: &str, after| {
            self.all.push(Secret {
                before: before.to_owned(),
                value: value.to_owned(),
                after,
                variable: variable.clone(),
            });
        };
        if !before.is_empty() && !value.is_empty() {
            push(before, after);
        }
        if is_distinctive(value) {
            push("", "");
        }
    }

    /// A variable that has this value already, or else one that has no other: a command must not be handed a different secret.
    fn variable(&self, name: &str, value: &str, environment: &BTreeMap<String, String>) -> String {
        let exported = environment.iter();
        let exported = exported.filter(|it| *it.0 == variable_for(it.0) && is_secret_name(it.0));
        let chosen = self.all.iter().map(|it| (&it.variable, &it.value));
        let known = Vec::from_iter(chosen.chain(exported));
        let with_value = known.iter().filter(|it| it.1 == value);
        if let Some((variable, _)) = with_value.min_by_key(|it| it.0 != name) {
            return (*variable).clone();
        }
        let numbered = (2..).map(|number| format!("{name}_{number}"));
        let mut names = std::iter::once(name.to_owned()).chain(numbered);
        let free = names.find(|name| known.iter().all(|it| it.0 != name));
        free.unwrap_or_default()
    }

    fn hide<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let mut text = Cow::Borrowed(text);
        for (written, masked) in &self.masks {
            if text.contains(written) {
                text = text.replace(written, masked).into();
            }
        }
        text
    }

    fn quote(&self, text: &str, quote_plain: fn(&str) -> String) -> String {
        let found = self.all.iter().find_map(|secret| {
            let (head, tail) = text.split_once(&secret.in_context(&secret.value))?;
            Some((secret, head, tail))
        });
        let Some((secret, head, tail)) = found else {
            return quote_plain(text);
        };
        let side = |text: String| match text.is_empty() {
            true => text,
            false => self.quote(&text, quote_plain),
        };
        let mark = secret.quotation_mark();
        format!(
            "{}\"${}\"{}",
            side(format!("{head}{}{mark}", secret.before)),
            secret.variable,
            side(format!("{mark}{}{tail}", secret.after))
        )
    }
}

/// A secret as plain text, JSON, HTML and XML have it, each with its replacement.
fn masks_of(secret: &Secret) -> Vec<(String, String)> {
    let html = |text: &str| maud::html! { (text) }.into_string();
    let forms = |text: String| {
        let json = text.replace('\\', r"\\").replace('"', "\\\"");
        let json = json.replace('\n', r"\n").replace('\t', r"\t");
        [json, html(&text).replace('\'', "&apos;"), html(&text), text]
    };
    let decoded = percent_decode_str(&secret.value).decode_utf8_lossy();
    let values = [secret.value.as_str(), &decoded].into_iter();
    let values = values.filter(|it| !secret.before.is_empty() || is_distinctive(it));
    let masked = forms(secret.in_context(MASK));
    values
        .flat_map(|it| forms(secret.in_context(it)).into_iter().zip(masked.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shell::quote_plain;

    fn secrets(words: &[&str], environment: &[(&str, &str)]) -> Secrets {
        let words = Vec::from_iter(words.iter().map(ToString::to_string));
        let environment = environment.iter().map(|it| (it.0.into(), it.1.into()));
        Secrets::of(&words, &environment.collect())
    }

    #[test]
    fn secrets_are_masked_in_text_and_become_variables_in_commands() {
        for (word, hidden, quoted) in [
            (
                "http://me:pw@h:1",
                "http://me:***@h:1",
                r#"http://me:"$URL_PASSWORD"@h:1"#,
            ),
            (
                "http://me:a/b@c@h",
                "http://me:***@h",
                r#"http://me:"$URL_PASSWORD"@h"#,
            ),
            (
                "API_KEY=x run",
                "API_KEY=*** run",
                r#"'API_KEY='"$API_KEY"' run'"#,
            ),
            (
                "PGPASSWORD='a b' run",
                "PGPASSWORD='***' run",
                r#""PGPASSWORD='""$PGPASSWORD""' run""#,
            ),
            (
                r"TOKEN=a\;b run",
                "TOKEN=*** run",
                r#""TOKEN='""$TOKEN""' run""#,
            ),
            (
                "run -e 'TOKEN=x' -e 'B=1'",
                "run -e 'TOKEN=***' -e 'B=1'",
                r#""run -e 'TOKEN=""$TOKEN""' -e 'B=1'""#,
            ),
            (
                "run --env=TOKEN=x",
                "run --env=TOKEN=***",
                r#"'run --env=TOKEN='"$TOKEN""#,
            ),
            (
                "run -v --db-password x",
                "run -v --db-password ***",
                r#"'run -v --db-password '"$DB_PASSWORD""#,
            ),
            (
                "http://h/?a=1&token=x&b=2",
                "http://h/?a=1&token=***&b=2",
                r#"'http://h/?a=1&token='"$TOKEN"'&b=2'"#,
            ),
        ] {
            let secrets = secrets(&[word], &[]);
            assert_eq!(secrets.hide(word), hidden);
            assert_eq!(secrets.quote(word, quote_plain), quoted);
            assert_eq!(secrets.hide(quoted), quoted);
        }
    }

    #[test]
    fn what_is_no_secret_stays() {
        for word in [
            "TOKEN=\"$TOKEN\" SECRET=$(cat file) run --auth --port {port}",
            "DISABLE_AUTH=true TOKEN_FILE=/run/token-1 SORT_KEY=created_at MONKEY=1a2b3c4d run",
            "http://host:8000/a@b http://me@host http://me:$PASSWORD@host http://host:{port}/a@b",
        ] {
            assert_eq!(secrets(&[word], &[]).hide(word), word);
        }
        let words = ["--secret-key", "test", "AWS_SECRET_ACCESS_KEY=lookback run"];
        assert_eq!(secrets(&words, &[]).hide("lookback test"), "lookback test");
    }

    #[test]
    fn a_distinctive_secret_is_masked_wherever_it_is_repeated() {
        let words = [
            "TOKEN='a\"b&c<d' run $MY_SECRET",
            "http://me:open%20sesame@h",
        ];
        let secrets = secrets(&words, &[("MY_SECRET", "hunter2")]);
        let text = r#"a"b&c<d a\"b&c<d a&quot;b&amp;c&lt;d open sesame hunter2"#;
        assert_eq!(secrets.hide(text), "*** *** *** *** ***");
    }

    #[test]
    fn a_variable_never_stands_for_two_values() {
        let words = ["TOKEN=a", "TOKEN=b", "http://me:word-1@h", "--with=word-1"];
        let secrets = secrets(&words, &[("TOKEN", "real"), ("CI_PASSWORD", "word-1")]);
        assert_eq!(
            words.map(|it| secrets.quote(it, quote_plain)),
            [
                r#"'TOKEN='"$TOKEN_2""#,
                r#"'TOKEN='"$TOKEN_3""#,
                r#"http://me:"$CI_PASSWORD"@h"#,
                r#"'--with='"$CI_PASSWORD""#
            ]
        );
    }
}
