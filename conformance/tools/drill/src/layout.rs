//! Formats labelled rows and durations for the drill's plan and report.

const WIDTH: usize = 110;
const LABEL_WIDTH: usize = 13;

/// A label with wrapped text beside it.
pub fn row(label: &str, text: &str) -> String {
    let (first, rest) = (format!("{label:<LABEL_WIDTH$}"), " ".repeat(LABEL_WIDTH));
    let options = textwrap::Options::new(WIDTH)
        .initial_indent(&first)
        .subsequent_indent(&rest)
        .break_words(false)
        .word_separator(textwrap::WordSeparator::AsciiSpace)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(text, options) + "\n"
}

/// Formats a duration: to a tenth of a second below a minute, otherwise to whole seconds.
pub fn duration(seconds: f64) -> String {
    match seconds {
        ..60.0 => format!("{seconds:.1}s"),
        _ => format!("{:#}", jiff::SignedDuration::from_secs(seconds.round() as i64)),
    }
}
