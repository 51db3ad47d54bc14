//! A fixed-width line buffer for terminal timelines, and the character sets that they are drawn with.

use textwrap::core::display_width;

use crate::picture::wording::{escape_hidden, escape_non_ascii};

/// The characters used in terminal pictures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Glyphs {
    /// Shades the interval in which a backup, restore or export may have read its items.
    pub(super) shade: char,
    /// Marks the point in time that a backup, restore or export represents.
    pub(super) nominal_time: char,
    /// Extends the edges of the shaded interval through the other rows.
    pub(super) guide: char,
    /// Marks the instants at which a value can have been read.
    pub(super) allowed: char,
    /// Marks the instants at which a read was permitted but cannot have returned its value.
    pub(super) contradicted: char,
    /// Fills the bar of a write with an unknown outcome.
    pub(super) uncertain: char,
    /// Stands for a call that is too short to draw as a bar.
    pub(super) instant: char,
    pub(super) arrow: char,
    pub(super) axis_break: char,
    /// Stands for a fault or clock jump that has no label.
    pub(super) unnamed_marker: char,
    pub(super) ellipsis: &'static str,
    ascii: bool,
}

impl Glyphs {
    /// Unicode shading and box-drawing characters.
    pub const UNICODE: Self = Self {
        shade: '░',
        nominal_time: '│',
        guide: '┊',
        allowed: '━',
        contradicted: '╳',
        uncertain: '╌',
        instant: '▪',
        arrow: '─',
        axis_break: '≈',
        unnamed_marker: '▼',
        ellipsis: "…",
        ascii: false,
    };

    /// ASCII only. Other characters in names are escaped, as in `\u{e9}`.
    pub const ASCII: Self = Self {
        shade: '.',
        nominal_time: '|',
        guide: ':',
        allowed: '=',
        contradicted: 'X',
        uncertain: '~',
        instant: '#',
        arrow: '-',
        axis_break: '%',
        unnamed_marker: 'v',
        ellipsis: "..",
        ascii: true,
    };

    /// Escapes the characters that this character set must not print.
    pub(super) fn escape(self, text: &str) -> String {
        if self.ascii { escape_non_ascii(text) } else { escape_hidden(text) }
    }
}

/// A line of fixed width. Drawing is clipped to it.
pub(super) struct Line {
    cells: Vec<Option<char>>,
}

impl Line {
    pub fn new(columns: usize) -> Self {
        Self { cells: vec![None; columns] }
    }

    pub fn put(&mut self, column: usize, glyph: char) {
        if let Some(cell) = self.cells.get_mut(column) {
            *cell = Some(glyph);
        }
    }

    pub fn get(&self, column: usize) -> Option<char> {
        self.cells.get(column).copied().flatten()
    }

    /// Fills an inclusive range of columns.
    pub fn fill(&mut self, from: usize, to: usize, glyph: char) {
        for column in from..=to {
            self.put(column, glyph);
        }
    }

    /// Writes one character per column, so it suits only the picture's own ASCII labels.
    pub fn write(&mut self, column: usize, text: &str) {
        debug_assert_eq!(display_width(text), text.chars().count());
        for (column, glyph) in (column..).zip(text.chars()) {
            self.put(column, glyph);
        }
    }

    pub fn is_free(&self, from: usize, to: usize) -> bool {
        (from..=to).all(|column| self.get(column).is_none())
    }

    pub fn finish(self) -> String {
        self.cells.into_iter().map(|cell| cell.unwrap_or(' ')).collect()
    }
}
