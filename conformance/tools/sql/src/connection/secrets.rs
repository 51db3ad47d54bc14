//! Removes passwords from text that commands print or profiles contain.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::address::{Address, encode, is_secret};

/// Each pattern matches a password, and captures the text before and after it, which is kept. A value that starts with
/// `$` names a variable and is no secret.
static PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
    let patterns = [
        r#"(?i)(password\s*=\s*)(?:'(?:\\.|[^'\\])*'?|"[^$"][^"]*"?|[^\s$&"](?:\\.|[^\s&"])*)()"#,
        r"(://[^\s:/]*:)[^\s$]\S*(@)",
    ];
    patterns.iter().filter_map(|it| Regex::new(it).ok()).collect()
});

/// Masks everything that looks like a password.
pub fn redact(text: &str) -> String {
    let patterns = PATTERNS.iter();
    patterns.fold(text.to_owned(), |text, it| it.replace_all(&text, "${1}***${2}").into_owned())
}

/// Like [`redact`], and also masks every occurrence of the actual passwords of these addresses.
pub fn redact_for<'a>(text: &str, urls: impl Iterator<Item = &'a str>) -> String {
    let mut secrets: Vec<String> = std::env::var("PGPASSWORD").into_iter().collect();
    for url in urls {
        let options = Address::parse(url).unwrap_or_default().options.into_iter();
        secrets.extend(options.filter_map(|(keyword, value)| is_secret(&keyword).then_some(value)));
        for endpoint in super::settings(url).into_iter().flat_map(|it| it.endpoints) {
            let password = endpoint.config.get_password();
            secrets.extend(password.map(|it| String::from_utf8_lossy(it).into_owned()));
        }
    }
    secrets.retain(|it| !it.is_empty());
    secrets.sort_by_key(|it| std::cmp::Reverse(it.len()));
    let hide = |text: String, it: &String| text.replace(it, "***").replace(&encode(it), "***");
    redact(&secrets.iter().fold(text.to_owned(), hide))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_passwords_are_redacted() {
        for (text, redacted) in [
            ("+ psql password = 'a b' -q", "+ psql password = *** -q"),
            ("PGPASSWORD=\"a b\" psql", "PGPASSWORD=*** psql"),
            ("at postgres://u:a/b?c@h/d now", "at postgres://u:***@h/d now"),
            ("bad: open sesame, open%20sesame", "bad: ***, ***"),
            ("PGPASSWORD=\"$P\" postgres://h:1/d", "PGPASSWORD=\"$P\" postgres://h:1/d"),
        ] {
            assert_eq!(redact_for(text, ["password='open sesame'"].into_iter()), redacted);
        }
    }
}
