//! Reads the words of a shell command that starts a service, as far as that is possible without running it.

use std::path::is_separator;

/// The commands that only prepare the shell for the next one.
const PREPARATIONS: [&str; 5] = ["cd", "export", "set", ".", "source"];
/// The programs that run the next word.
const WRAPPERS: [&str; 4] = ["env", "exec", "nohup", "setsid"];

/// The program that a command runs, with its folder: `bin/emu` for `cd /srv && KEY=x exec bin/emu --port 1`. Reports
/// show this name, so it is never taken from an argument, which could be a secret.
pub fn program_of(command: &str) -> String {
    let words = words(command);
    let last_part = words.rsplit(|it| it == "&&").next().unwrap_or_default();
    let is_program =
        |word: &&String| !word.contains('=') && !word.starts_with('-') && !WRAPPERS.contains(&word.as_str());
    let commands = last_part.split(|it| it == ";");
    let mut programs = commands.filter_map(|words| words.iter().find(is_program));
    let program = programs.find(|it| !PREPARATIONS.contains(&it.as_str()));
    let path = program.map_or("", String::as_str);
    let file = path.rsplit(is_separator).next().unwrap_or(path);
    let is_plain = |name: &&str| {
        let is_of_name = |it: char| it.is_alphanumeric() || is_separator(it) || "._+-$~".contains(it);
        !name.is_empty() && name.chars().all(is_of_name)
    };
    let name = [path, file].into_iter().find(is_plain);
    name.unwrap_or("service").to_owned()
}

/// The words without their quotes. `&&` and `;` are words, and the end of a line is `;`. A substitution stays within
/// its word.
pub(crate) fn words(command: &str) -> Vec<String> {
    let (mut words, mut word) = (Vec::new(), String::new());
    // What ends each quotation and substitution that is open.
    let mut closers = Vec::new();
    let mut characters = command.chars().peekable();
    while let Some(character) = characters.next() {
        match (closers.last().copied(), character) {
            (Some(closer), _) if closer == character => drop(closers.pop()),
            (Some('\''), _) => word.push(character),
            // A backslash before a letter or digit is kept, because it separates folders on Windows.
            (_, '\\') => match characters.next_if(|it| !it.is_alphanumeric()) {
                Some('\n') => {}
                escaped => word.push(escaped.unwrap_or(character)),
            },
            (_, '$') => {
                word.push(character);
                if let Some(opener) = characters.next_if(|it| matches!(it, '(' | '{')) {
                    word.push(opener);
                    closers.push(if opener == '(' { ')' } else { '}' });
                }
            }
            (_, '`') => {
                word.push(character);
                closers.push(character);
            }
            (Some('"'), _) => word.push(character),
            (_, '"' | '\'') => closers.push(character),
            (Some(')'), '(') => closers.push(')'),
            (Some(_), _) => word.push(character),
            (None, '#') if word.is_empty() => while characters.next_if(|it| *it != '\n').is_some() {},
            (None, ';' | '\n') => words.extend([std::mem::take(&mut word), ";".to_owned()]),
            (None, '&') if characters.next_if_eq(&'&').is_some() => {
                words.extend([std::mem::take(&mut word), "&&".to_owned()]);
            }
            (None, ' ' | '\t' | '(' | ')') => words.push(std::mem::take(&mut word)),
            (None, _) => word.push(character),
        }
    }
    words.push(word);
    words.retain(|it| !it.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_is_taken_for_the_program() {
        for command in [
            "HEADER='X-Api-Key: secret' bin/moto",
            r#"A="a \" secret" B=a\ secret bin/moto"#,
            "A=$(echo secret) B=`echo secret` C=${D:-a secret} bin/moto",
            r#"A="$(echo "a secret")" bin/moto"#,
            "bin/moto --password 'a && secret' # && secret",
            "export A='a; secret'; (B=secret \\\n bin/moto)",
        ] {
            assert_eq!(program_of(command), "bin/moto", "{command}");
        }
        assert_eq!(program_of("$(echo secret) {port}"), "service");
        assert_eq!(program_of("'my folder/moto' {port}"), "moto");
    }
}
