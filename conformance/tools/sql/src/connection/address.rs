//! The two forms of libpq's addresses: URLs, and `keyword = value` lists.
//!
//! tokio-postgres reads both, but rejects libpq's TLS options and reports neither which options were given nor where a
//! password is.

use std::ops::Range;

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::settings::is_option;

const SYNTAX_HINT: &str = "write postgresql://USER@HOST:PORT/DATABASE with percent-encoded values, or host=HOST dbname=DATABASE with values in single quotes";

/// An address, split into its options.
#[derive(Default)]
pub struct Address {
    /// The keywords and their values, in the order in which they are written.
    pub options: Vec<(String, String)>,
    /// The byte range of each password in the text, including the keyword or colon before it.
    pub secrets: Vec<Range<usize>>,
}

/// Whether the value of this option must not be printed.
pub fn is_secret(keyword: &str) -> bool {
    keyword.to_ascii_lowercase().ends_with("password")
}

impl Address {
    /// Parses either form. An error never quotes the text, which may contain a password.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut address = Self::default();
        let read = match text.split_once("://") {
            Some(("postgres" | "postgresql", rest)) => address.read_url(rest, text.len()),
            _ if !text.contains(['=', ':', '@', '/']) => address.push_encoded("dbname", text),
            _ => address.read_keywords(text),
        };
        read.map(|()| address).ok_or_else(|| format!("it cannot be read; {SYNTAX_HINT}"))
    }

    fn push_encoded(&mut self, keyword: &str, value: &str) -> Option<()> {
        if !value.is_empty() {
            self.options.push((keyword.to_owned(), decode(value)?));
        }
        Some(())
    }

    /// Parses a URL. `rest` is the part after `://`, and `end` is the length of the whole URL.
    fn read_url(&mut self, mut rest: &str, end: usize) -> Option<()> {
        if let Some(at) = end_of_credentials(rest) {
            let (credentials, start) = (rest.get(..at)?, end - rest.len());
            let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
            self.push_encoded("user", user)?;
            self.push_encoded("password", password)?;
            self.secrets.push(start + user.len()..start + at);
            rest = rest.get(at + 1..)?;
        }
        let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (servers, database) = location.split_once('/').unwrap_or((location, ""));
        let servers = servers.split(',').map(|server| {
            let split = server.rsplit_once(':').filter(|_| !server.ends_with(']'));
            let (host, port) = split.unwrap_or((server, ""));
            (host.trim_matches(['[', ']']), port)
        });
        let (hosts, ports): (Vec<_>, Vec<_>) = servers.unzip();
        if !ports.concat().bytes().all(|it| it.is_ascii_digit()) {
            return None;
        }
        self.push_encoded("host", &hosts.join(","))?;
        self.push_encoded("port", &ports.join(","))?;
        self.push_encoded("dbname", database)?;
        let mut start = end - query.len();
        for pair in query.split('&') {
            if !pair.is_empty() {
                let (keyword, value) = pair.split_once('=')?;
                self.push(decode(keyword)?, decode(value)?, start..start + pair.len())?;
            }
            start += pair.len() + 1;
        }
        Some(())
    }

    fn read_keywords(&mut self, text: &str) -> Option<()> {
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let start = text.len() - rest.len();
            let (keyword, after) = rest.split_once('=')?;
            let (value, after) = split_value(after.trim_start())?;
            self.push(keyword.trim_end().to_owned(), value, start..text.len() - after.len())?;
            rest = after.trim_start();
        }
        Some(())
    }

    fn push(&mut self, keyword: String, value: String, span: Range<usize>) -> Option<()> {
        if is_secret(&keyword) {
            self.secrets.push(span);
        }
        let is_word = keyword.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        is_word.then(|| self.options.push((keyword, value)))
    }
}

/// The index of the `@` before the host. People leave `/`, `?` and `@` unencoded in passwords, and a query may contain
/// `@` too.
fn end_of_credentials(rest: &str) -> Option<usize> {
    let mut question_marks = rest.match_indices('?').map(|(at, _)| rest.split_at(at));
    let query = question_marks.find(|(before, query)| {
        let follows_path = before.rsplit_once('@').is_some_and(|(_, it)| it.contains('/'));
        let first = query.trim_start_matches(['?', '&']).split_once('=');
        first.is_some_and(|(keyword, _)| follows_path || is_option(keyword))
    });
    let (credentials, _) = query.map_or(rest, |(before, _)| before).rsplit_once('@')?;
    let user = credentials.split(':').next()?;
    (!user.contains(['/', '?'])).then_some(credentials.len())
}

/// The value at the start of a text, and what follows it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let quoted = text.strip_prefix('\'');
    let mut chars = quoted.unwrap_or(text).chars();
    let mut value = String::new();
    loop {
        let rest = chars.as_str();
        match chars.next() {
            None => return quoted.is_none().then_some((value, rest)),
            Some('\\') => value.extend(chars.next()),
            Some('\'') if quoted.is_some() => return Some((value, chars.as_str())),
            Some(character) if quoted.is_none() && character.is_whitespace() => {
                return Some((value, rest));
            }
            Some(character) => value.push(character),
        }
    }
}

fn decode(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8().ok()?.into_owned())
}

/// Percent-encodes a value for use in a URL.
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

/// An address as it may be printed.
pub fn without_password(text: &str) -> String {
    let Ok(address) = Address::parse(text) else {
        return "(an invalid address)".to_owned();
    };
    let mut text = text.to_owned();
    for span in address.secrets.into_iter().rev() {
        text.replace_range(span, "");
    }
    text
}

/// The address with its password encoded: libpq would take a part of an unencoded one for the host or port, and print
/// it.
pub fn for_libpq(text: &str) -> String {
    let encoded = || {
        let span = Address::parse(text).ok()?.secrets.into_iter().next()?;
        let password = decode(text.get(span.clone())?.strip_prefix(':')?)?;
        let mut text = text.to_owned();
        text.replace_range(span, &format!(":{}", encode(&password)));
        Some(text)
    };
    encoded().unwrap_or_else(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_password_is_read_and_never_printed() {
        for (text, password, printed) in [
            ("host=h password = 'abc' user=u", "abc", "host=h  user=u"),
            ("password='a b c'\thost=h", "a b c", "\thost=h"),
            (r"password='a\' b\\' host=h", r"a' b\", " host=h"),
            (r"host=h password=a\ b&c?d://é", "a b&c?d://é", "host=h "),
            ("postgres://u:abc/def@h/d", "abc/def", "postgres://u@h/d"),
            ("postgres://u:123/def@h", "123/def", "postgres://u@h"),
            ("postgres://u:abc?def@h/d", "abc?def", "postgres://u@h/d"),
            ("postgres://u:a@b?c=d#:@[::1]:1/d", "a@b?c=d#:", "postgres://u@[::1]:1/d"),
            ("postgres://u:a%2Fb@h/d?user=x@y", "a/b", "postgres://u@h/d?user=x@y"),
            ("postgres://h:1/d?password=a@b c", "a@b c", "postgres://h:1/d?"),
            ("postgres://h/d?pass%77ord=a", "a", "postgres://h/d?"),
        ] {
            for text in [text, &for_libpq(text)] {
                let options = Address::parse(text).unwrap().options;
                assert!(options.contains(&("password".into(), password.into())), "{text}");
                assert_eq!(without_password(text), printed);
            }
        }
        assert_eq!(for_libpq("postgres://u:a/b@h"), "postgres://u:a%2Fb@h");
    }

    #[test]
    fn an_invalid_address_is_not_printed() {
        for text in [
            "password='sesame",
            "password=open sesame host=h",
            "postgres://h?password=open&sesame",
            "postgres://u:sesame/d",
            "jdbc:postgresql://u:sesame@h/d?ssl=true",
            "u:sesame@h",
        ] {
            assert_eq!(without_password(text), "(an invalid address)");
        }
    }
}
