//! A two-column layout of labels and wrapped texts.

use lookback_command::sanitised;

/// The minimum line width.
const COLUMNS_MIN: usize = 40;

/// The text under construction.
pub struct Lines {
    indent: usize,
    label_width: usize,
    columns: Option<usize>,
    text: String,
}

impl Lines {
    /// Labels are indented by `indent` spaces and padded to `label_width` columns.
    pub fn new(indent: usize, label_width: usize, columns: Option<usize>) -> Self {
        Self { indent, label_width, columns, text: String::new() }
    }

    /// Adds a labelled text, wrapped if necessary.
    pub fn line(&mut self, name: &str, text: &str) {
        let start = self.indent + self.label_width + 1;
        let width = self.columns.map(|columns| columns.max(COLUMNS_MIN) - start);
        let text = with_returns_escaped(text);
        let lines = text.lines().flat_map(|line| match width {
            Some(width) => textwrap::wrap(line, width),
            None => vec![line.into()],
        });
        for (index, line) in lines.enumerate() {
            self.push_row(if index == 0 { name } else { "" }, &line);
        }
    }

    /// Adds a text without wrapping, so that it can be copied.
    pub fn command(&mut self, name: &str, text: &str) {
        self.push_row(name, text);
    }

    fn push_row(&mut self, name: &str, text: &str) {
        let (indent, width) = (self.indent, self.label_width);
        self.text.push_str(&format!("{:indent$}{name:<width$} {text}\n", ""));
    }

    /// The finished text.
    pub fn text(self) -> String {
        sanitised(&self.text)
    }
}

/// Wrapping can put a line feed behind a lone carriage return, which would then pass for the end of a line.
fn with_returns_escaped(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\\u000d")
}

/// Wraps a text with a hanging indent.
pub fn wrapped(text: &str, indent: usize, columns: Option<usize>) -> String {
    let blanks = " ".repeat(indent);
    let text = match columns {
        Some(columns) => {
            let options = textwrap::Options::new(columns.max(COLUMNS_MIN));
            textwrap::fill(&with_returns_escaped(text), options.subsequent_indent(&blanks))
        }
        None => text.to_owned(),
    };
    sanitised(&text) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_wrap_and_commands_do_not() {
        let mut lines = Lines::new(2, 6, Some(40));
        let long_text = "one two three four five six seven eight";
        lines.line("name", long_text);
        lines.command("repeat", long_text);
        assert_eq!(
            lines.text(),
            "  name   one two three four five six\n         seven eight\n  repeat one two three four five six seven eight\n"
        );
    }
}
