//! Escapes untrusted text so that a terminal, a CI system or an XML parser does not interpret it.

use std::io::Write as _;

use lookback_files::is_hidden;

/// The text with control characters and the markers of CI commands written as escapes. Line feeds and tabs stay.
///
/// The escapes are those of JSON (`\u001b`), so a JSON document keeps its value. Apply this after wrapping lines,
/// because wrapping can move `::` to the start of a line.
pub fn sanitised(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    let mut is_line_start = true;
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let needs_escape = match character {
            '\n' | '\t' => false,
            '\r' => characters.peek() != Some(&'\n'),
            // GitHub Actions skips white space before a command.
            ':' => is_line_start && characters.peek() == Some(&':'),
            // These commands are recognised anywhere in a line.
            '[' => ["##", "##vso", "##teamcity"].iter().any(|marker| safe.ends_with(marker)),
            _ => is_hidden(character),
        };
        if needs_escape {
            for unit in character.encode_utf16(&mut [0; 2]) {
                safe.push_str(&format!("\\u{unit:04x}"));
            }
        } else {
            safe.push(character);
        }
        is_line_start = character == '\n' || (is_line_start && character.is_whitespace() && !needs_escape);
    }
    safe
}

/// Prints a [`sanitised`] line on standard error. Unlike `eprintln!` it does not panic if that is closed, which would
/// end a clean-up.
pub fn print_diagnostic(line: &str) {
    let line = sanitised(&crate::secrets::for_terminal(line));
    let _ = writeln!(std::io::stderr(), "{line}");
}

#[cfg(test)]
mod tests {
    use super::sanitised;

    #[test]
    fn control_characters_and_ci_commands_are_escaped() {
        for (text, safe) in [
            ("\u{1b}[31m\u{9b}\u{fffe}", "\\u001b[31m\\u009b\\ufffe"),
            ("a\n \u{a0}::warning::b", "a\n \u{a0}\\u003a:warning::b"),
            ("a\r::error::b", "a\\u000d::error::b"),
            ("a ##[error]b", "a ##\\u005berror]b"),
            ("\u{10ffff}", "\\udbff\\udfff"),
        ] {
            assert_eq!(sanitised(text), safe);
            assert_eq!(sanitised(safe), safe);
        }
    }

    #[test]
    fn ordinary_text_is_unchanged() {
        let text = "März 日本\tarn:aws:s3:::bucket [::1]\r\n## Title\n";
        assert_eq!(sanitised(text), text);
    }
}
