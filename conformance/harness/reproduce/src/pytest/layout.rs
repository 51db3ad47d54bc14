//! Wraps long lines of generated Python, and escapes text, for the other modules of `pytest`.
//!
//! [`code_of`] finds the brackets and separators at which a line may break. It relies on every string literal in the
//! generated code having double quotes and only printable ASCII.

use std::ops::Range;
use std::str::CharIndices;

/// The level of indentation outside any function.
pub const TOP_LEVEL: usize = 0;
/// The longest line, in characters.
const WIDTH: usize = 120;
const INDENT: &str = "    ";
/// Where the inside of a bracket is broken, the best place first.
const SEPARATORS: [&str; 5] = [", ", " for ", " or ", " and ", " + "];

/// A character of a line that is outside its strings.
pub struct CodeChar {
    pub letter: char,
    /// Its place in the line, in bytes.
    pub offset: usize,
    /// The number of bracket pairs around it. For a bracket, its own pair does not count.
    pub depth: usize,
}

/// Escapes a text for the inside of a Python string literal. The result has only printable ASCII.
pub fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for letter in text.chars() {
        match letter {
            '"' | '\\' | '\n' | '\r' | '\t' => escaped.extend(letter.escape_default()),
            ' '..='~' => escaped.push(letter),
            '\0'..='\u{ffff}' => escaped += &format!("\\u{:04x}", u32::from(letter)),
            _ => escaped += &format!("\\U{:08x}", u32::from(letter)),
        }
    }
    escaped
}

/// The indented docstring of a test. Characters outside printable ASCII are written as escapes such as `\u00e9`. A
/// docstring with a backslash is a raw string, so that Python does not interpret it.
pub fn docstring(paragraphs: &[String]) -> String {
    let mut text = String::new();
    for letter in paragraphs.join("\n\n").chars() {
        match letter {
            ' '..='~' | '\n' => text.push(letter),
            _ => text += &escaped(&letter.to_string()),
        }
    }
    // Three quotes in a row would end the docstring.
    let text = text.replace("\"\"\"", "\" \" \" ");
    let lines = Vec::from_iter(text.lines().map(wrapped_prose));
    let text = textwrap::indent(&lines.join("\n"), INDENT);
    let prefix = if text.contains('\\') { "r" } else { "" };
    format!("{INDENT}{prefix}\"\"\"{}\n{INDENT}\"\"\"\n", text.trim())
}

/// Breaks a line of a docstring at spaces. A link stays whole.
fn wrapped_prose(line: &str) -> String {
    if line.starts_with("https://") {
        return line.to_owned();
    }
    // Leave room for the indentation, and as much again for the opening `r"""`.
    let options = textwrap::Options::new(WIDTH - 2 * INDENT.len())
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace);
    textwrap::fill(line, options)
}

/// The characters of a line that are outside its strings.
pub fn code_of(line: &str) -> Vec<CodeChar> {
    let mut code = Vec::new();
    let mut depth = 0_usize;
    let mut letters = line.char_indices();
    while let Some((offset, letter)) = letters.next() {
        if letter == '"' {
            skip_rest_of_string(&mut letters);
            continue;
        }
        if ")]}".contains(letter) {
            depth = depth.saturating_sub(1);
        }
        code.push(CodeChar { letter, offset, depth });
        if "([{".contains(letter) {
            depth += 1;
        }
    }
    code
}

/// Advances past the closing quote of a string literal.
fn skip_rest_of_string(letters: &mut CharIndices<'_>) {
    while let Some((_, letter)) = letters.next() {
        match letter {
            '"' => return,
            '\\' => {
                let _escaped = letters.next();
            }
            _ => {}
        }
    }
}

/// Splits a line before each separator that is outside brackets and strings.
fn split_before<'l>(line: &'l str, separator: &str) -> Vec<&'l str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for code in code_of(line).iter().filter(|it| it.depth == 0) {
        let (before, after) = line.split_at(code.offset);
        if after.starts_with(separator) {
            parts.extend(before.get(start..));
            start = code.offset;
        }
    }
    parts.extend(line.get(start..));
    parts
}

fn fits(line: &str, level: usize) -> bool {
    INDENT.len() * level + line.len() <= WIDTH
}

/// The byte range between the brackets of the longest outermost pair. `None` if the line has no pair with anything in
/// it.
fn longest_bracket(line: &str) -> Option<Range<usize>> {
    let mut brackets = code_of(line);
    brackets.retain(|it| it.depth == 0 && "([{}])".contains(it.letter));
    // At the outermost level, opening and closing brackets alternate.
    let (pairs, _unpaired) = brackets.as_chunks();
    let insides = pairs.iter().map(|[open, close]| open.offset + 1..close.offset);
    insides.max_by_key(Range::len).filter(|it| !it.is_empty())
}

/// The lines for the inside of a bracket: all of it if that fits, or else its parts.
fn lines_of_bracket(inside: &str, level: usize) -> Vec<String> {
    if fits(inside, level) {
        return vec![inside.to_owned()];
    }
    for separator in SEPARATORS {
        let parts = split_before(inside, separator);
        if parts.len() > 1 {
            // A comma moves to the end of its line, and the last part gets one too. Any other separator starts the next
            // line.
            let comma = if separator == ", " { "," } else { "" };
            let trimmed = parts.iter().map(|it| it.trim_start_matches([',', ' ']));
            return trimmed.map(|part| format!("{part}{comma}")).collect();
        }
    }
    vec![inside.to_owned()]
}

/// Indents a statement by `level` levels, and ends it with a line feed. If it is too long, the contents of its longest
/// bracket pair move to lines of their own, which are wrapped in turn:
///
/// ```text
/// ddb.put_item(
///     TableName=table,
///     Item={...},
/// )
/// ```
pub fn wrapped(line: &str, level: usize) -> String {
    let indent = INDENT.repeat(level);
    if fits(line, level) {
        return format!("{indent}{line}\n");
    }
    let Some(range) = longest_bracket(line) else {
        return format!("{indent}{line}\n");
    };
    let (rest, tail) = line.split_at(range.end);
    let (head, inside) = rest.split_at(range.start);
    let mut text = format!("{indent}{head}\n");
    for inner_line in lines_of_bracket(inside, level + 1) {
        text += &wrapped(&inner_line, level + 1);
    }
    text + &format!("{indent}{tail}\n")
}
