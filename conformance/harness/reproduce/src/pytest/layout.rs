//! Breaks the lines of Python, and quotes text. Every string has double quotes and only printable ASCII.

const WIDTH: usize = 120;

/// The inside of a string literal.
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

/// A raw docstring, which no text can end early.
pub fn docstring(paragraphs: &[String]) -> String {
    let plain = |it: char| {
        if matches!(it, ' '..='~' | '\n') {
            it.to_string()
        } else {
            escaped(&it.to_string())
        }
    };
    let text = String::from_iter(paragraphs.join("\n\n").chars().map(plain))
        .replace("\"\"\"", "\" \" \" ");
    let options = textwrap::Options::new(WIDTH - 8)
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace);
    let lines = text.lines().map(|it| {
        if it.starts_with("https://") {
            it.to_owned()
        } else {
            textwrap::fill(it, &options)
        }
    });
    let text = textwrap::indent(&Vec::from_iter(lines).join("\n"), "    ");
    format!(
        "    {}\"\"\"{}\n    \"\"\"\n",
        if text.contains('\\') { "r" } else { "" },
        text.trim()
    )
}

/// The characters outside strings, each with its offset and the number of brackets around it.
pub fn code_of(line: &str) -> Vec<(usize, char, usize)> {
    let (mut code, mut depth, mut is_quoted, mut letters) =
        (Vec::new(), 0_usize, false, line.char_indices());
    while let Some((offset, letter)) = letters.next() {
        match letter {
            '\\' if is_quoted => drop(letters.next()),
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            _ => {
                depth = depth.saturating_sub(usize::from(")]}".contains(letter)));
                code.push((offset, letter, depth));
                depth += usize::from("([{".contains(letter));
            }
        }
    }
    code
}

/// Splits a line before each of these texts that is outside brackets and strings.
fn split_before<'l>(line: &'l str, separator: &str) -> Vec<&'l str> {
    let cuts = code_of(line).into_iter().filter(|(offset, _, depth)| {
        *depth == 0 && line.split_at(*offset).1.starts_with(separator)
    });
    let cuts = Vec::from_iter(
        [0].into_iter()
            .chain(cuts.map(|it| it.0))
            .chain([line.len()]),
    );
    cuts.array_windows()
        .filter_map(|[from, to]| line.get(*from..*to))
        .collect()
}

/// A statement at a level of indentation. If it is too long, its longest bracket is opened.
pub fn wrapped(line: &str, level: usize) -> String {
    let fits = |text: &str, level: usize| 4 * level + text.len() <= WIDTH;
    let whole = format!("{}{line}\n", "    ".repeat(level));
    if fits(line, level) {
        return whole;
    }
    let brackets = Vec::from_iter(
        code_of(line)
            .into_iter()
            .filter(|it| it.2 == 0 && "([{}])".contains(it.1))
            .map(|it| it.0),
    );
    let longest = brackets
        .as_chunks()
        .0
        .iter()
        .max_by_key(|[open, close]| close - open);
    let Some([open, close]) = longest.filter(|[open, close]| close - open > 1) else {
        return whole;
    };
    let (rest, tail) = line.split_at(*close);
    let (head, inner) = rest.split_at(open + 1);
    let mut lines = vec![inner.to_owned()];
    for separator in [", ", " for ", " or ", " and ", " + "]
        .into_iter()
        .filter(|_| !fits(inner, level + 1))
    {
        if let parts @ [_, _, ..] = &split_before(inner, separator)[..] {
            let comma = if separator == ", " { "," } else { "" };
            lines = parts
                .iter()
                .map(|it| format!("{}{comma}", it.trim_start_matches([',', ' '])))
                .collect();
            break;
        }
    }
    let (indent, inner) = (
        "    ".repeat(level),
        String::from_iter(lines.iter().map(|it| wrapped(it, level + 1))),
    );
    format!("{indent}{head}\n{inner}{indent}{tail}\n")
}
