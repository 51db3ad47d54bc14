//! Draws a violation's witness as a timeline for a terminal.

mod frame;
mod line;

use textwrap::core::display_width;

use super::scale::{Scale, ScaleExtent};
use super::scene::{Arrow, Lane, ReadInstantsStyle, Row, Scene, Span};
use super::wording::{self, truncate_to_width};
use crate::verdict::{Fact, Role, Violation};
pub use line::Glyphs;
use line::Line;

/// The indentation of the descriptions below the picture, and of the rows in a lane.
const INDENT: usize = 2;

pub(super) fn draw(violation: &Violation, columns: usize, glyphs: Glyphs) -> String {
    let scene = Scene::of(violation);
    let mut out = String::new();
    let witness = &violation.witness;
    paragraph(&mut out, columns, "", &glyphs.escape(witness.headline()));
    if !witness.details().is_empty() {
        paragraph(&mut out, columns, "", &glyphs.escape(witness.details()));
    }
    if violation.also > 0 {
        paragraph(&mut out, columns, "", &wording::more_items_note(violation.also));
    }
    let mut tags = vec![violation.rule.title(), wording::evidence_label(violation.grade)];
    tags.extend(violation.clauses.iter().map(String::as_str));
    paragraph(&mut out, columns, "", &glyphs.escape(&tags.join(", ")));

    Drawing::new(&scene, columns, glyphs).draw(&mut out);

    let indent = display_width(&witness.facts.len().to_string()) + INDENT;
    for (number, fact) in (1..).zip(&witness.facts) {
        describe_fact(&mut out, columns, &format!("{number:>indent$}"), fact, glyphs);
    }
    // Markers with a number were described above; those with a letter are context.
    for marker in scene.markers.iter().filter(|marker| marker.name.parse::<usize>().is_err()) {
        describe_fact(&mut out, columns, &format!("{:>indent$}", marker.name), marker.fact, glyphs);
    }
    if scene.omitted_marker_count > 0 {
        let more = format!("{} more faults and moves of the clock are not shown", scene.omitted_marker_count);
        paragraph(&mut out, columns, &" ".repeat(indent + INDENT), &more);
    }
    out
}

fn describe_fact(out: &mut String, columns: usize, name: &str, fact: &Fact, glyphs: Glyphs) {
    paragraph(out, columns, &format!("{name}  "), &glyphs.escape(&fact.words));
}

fn paragraph(out: &mut String, columns: usize, first_indent: &str, text: &str) {
    let next_indent = " ".repeat(first_indent.len());
    let options = textwrap::Options::new(columns).initial_indent(first_indent).subsequent_indent(&next_indent);
    for line in textwrap::wrap(text, options) {
        out.push_str(line.trim_end());
        out.push('\n');
    }
}

struct Drawing<'a> {
    scene: &'a Scene<'a>,
    scale: Scale,
    glyphs: Glyphs,
    /// The width of the labels to the left of the plot, in columns.
    gutter: usize,
    /// The width of the plot, in columns.
    width: usize,
}

impl<'a> Drawing<'a> {
    fn new(scene: &'a Scene<'a>, columns: usize, glyphs: Glyphs) -> Self {
        let rows = scene.lanes.iter().flat_map(|lane| &lane.rows);
        let labels = rows.map(|row| display_width(&label(row, glyphs)) + INDENT);
        let names = scene.lanes.iter().map(|lane| display_width(&glyphs.escape(lane.name)));
        let gutter = labels.chain(names).max().unwrap_or(0).clamp(12, columns * 2 / 5) + 1;
        let width = columns - gutter;
        let extent =
            ScaleExtent { left: 0.0, from: 1.0, to: (width - 5) as f64, right: (width - 1) as f64, gap_min: 2.0 };
        Self { scene, scale: Scale::new(scene.events_us.iter().copied(), extent), glyphs, gutter, width }
    }

    fn draw(&self, out: &mut String) {
        if self.scene.lanes.is_empty() && self.scene.markers.is_empty() {
            return;
        }
        out.push('\n');
        for (lane_index, lane) in self.scene.lanes.iter().enumerate() {
            let arrow = self.find_arrow(|arrow| arrow.lane_index == lane_index && arrow.row_number.is_none());
            self.write_row(out, lane.name.to_owned(), self.heading(lane, arrow));
            self.draw_arrow_label(out, arrow);
            for row in &lane.rows {
                let arrow = self.find_arrow(|arrow| arrow.row_number == Some(row.number));
                let mut line = self.guide_line();
                if !lane.is_artefact {
                    let certain = row.fact.role != Role::UncertainWrite;
                    self.bar(&mut line, row.call_span, certain);
                }
                self.draw_read_instants(&mut line, row);
                self.draw_arrow(&mut line, arrow);
                self.write_row(out, format!("  {}", label(row, self.glyphs)), line);
                self.draw_arrow_label(out, arrow);
            }
        }
        if let Some(common_instants) = &self.scene.common_instants {
            let mut line = self.guide_line();
            self.fill_spans(&mut line, common_instants, self.glyphs.allowed);
            if common_instants.is_empty() {
                line.write(1, "no instant is allowed to all of them");
            }
            self.write_row(out, "common instant".to_owned(), line);
        }
        if !self.scene.markers.is_empty() {
            let mut line = self.guide_line();
            for marker in &self.scene.markers {
                let name = marker.name.chars().next().unwrap_or(self.glyphs.unnamed_marker);
                line.put(self.column(marker.at_us), name);
            }
            self.write_row(out, "faults, clock moves".to_owned(), line);
        }
        self.axis(out);
        self.legend(out);
    }

    /// Writes one output line: `label` in the gutter, then `line` in the plot.
    fn write_row(&self, out: &mut String, label: String, line: Line) {
        let label = truncate_to_width(&self.glyphs.escape(&label), self.gutter - 1, self.glyphs.ellipsis);
        out.push_str(&label);
        out.push_str(&" ".repeat(self.gutter - display_width(&label)));
        out.push_str(line.finish().trim_end());
        while out.ends_with(' ') {
            out.pop();
        }
        out.push('\n');
    }

    fn find_arrow(&self, predicate: impl Fn(&Arrow) -> bool) -> Option<&Arrow> {
        self.scene.arrows.iter().find(|arrow| predicate(arrow))
    }

    fn column(&self, us: i64) -> usize {
        (self.scale.at(us).round().max(0.0) as usize).min(self.width - 1)
    }

    fn columns(&self, span: Span) -> (usize, usize) {
        (self.column(span.low()), self.column(span.high()))
    }

    /// A line with only the vertical guides: the time of each backup, restore or export and the edges of its permitted
    /// interval.
    fn guide_line(&self) -> Line {
        let mut line = Line::new(self.width);
        for lane in &self.scene.lanes {
            for edge in lane
                .permitted_interval
                .iter()
                .flat_map(|permitted_interval| [permitted_interval.from_us, permitted_interval.to_us])
                .flatten()
            {
                line.put(self.column(edge), self.glyphs.guide);
            }
        }
        for lane in &self.scene.lanes {
            for nominal_us in &lane.nominal_times_us {
                line.put(self.column(*nominal_us), self.glyphs.nominal_time);
            }
        }
        line
    }

    /// The heading of a lane: the permitted interval, the time and the call of its backup, restore or export.
    fn heading(&self, lane: &Lane<'_>, arrow: Option<&Arrow>) -> Line {
        let mut line = self.guide_line();
        self.shade_read_interval(&mut line, lane);
        for call in &lane.calls {
            self.bar(&mut line, *call, true);
        }
        for nominal_us in &lane.nominal_times_us {
            line.put(self.column(*nominal_us), self.glyphs.nominal_time);
        }
        self.draw_arrow(&mut line, arrow);
        line
    }

    /// Shades the interval in which a backup, restore or export may have read its items.
    fn shade_read_interval(&self, line: &mut Line, lane: &Lane<'_>) {
        if let Some(permitted_interval) = lane.permitted_interval {
            let (from, to) = self.columns(permitted_interval);
            line.fill(from, to, self.glyphs.shade);
        }
        for axis_break in self.scale.breaks() {
            let middle = f64::midpoint(axis_break.from, axis_break.to).round() as usize;
            if line.get(middle) == Some(self.glyphs.shade) {
                line.put(middle, self.glyphs.axis_break);
            }
        }
    }

    /// Draws a call as a bar. `certain` is false for a write with an unknown outcome.
    fn bar(&self, line: &mut Line, span: Span, certain: bool) {
        let (from, to) = self.columns(span);
        line.fill(from, to, if certain { '-' } else { self.glyphs.uncertain });
        match (span.from_us, span.to_us) {
            (Some(begin), Some(end)) if begin == end || from == to => line.put(from, self.glyphs.instant),
            (begin, end) => {
                line.put(from, if begin.is_some() { '[' } else { '<' });
                line.put(to, if end.is_some() { ']' } else { '>' });
            }
        }
    }

    /// Draws the instants at which a value can have been read.
    fn draw_read_instants(&self, line: &mut Line, row: &Row<'_>) {
        match row.instants_style {
            ReadInstantsStyle::Hidden => {}
            ReadInstantsStyle::Allowed => self.fill_spans(line, &row.allowed_spans, self.glyphs.allowed),
            ReadInstantsStyle::Contradicted => self.fill_spans(line, &row.allowed_spans, self.glyphs.contradicted),
            ReadInstantsStyle::Impossible => line.write(1, "no instant explains it"),
        }
    }

    fn fill_spans(&self, line: &mut Line, spans: &[Span], glyph: char) {
        for span in spans {
            let (from, to) = self.columns(*span);
            line.fill(from, to, glyph);
        }
    }

    /// Draws an arrow; its label follows on the next line.
    fn draw_arrow(&self, line: &mut Line, arrow: Option<&Arrow>) {
        let Some(arrow) = arrow else { return };
        let (from, to) = (self.column(arrow.from_us), self.column(arrow.to_us));
        let (low, high) = (from.min(to) + 1, from.max(to).saturating_sub(1));
        if low <= high {
            line.fill(low, high, self.glyphs.arrow);
            line.put(if from < to { high } else { low }, if from < to { '>' } else { '<' });
        }
    }

    fn draw_arrow_label(&self, out: &mut String, arrow: Option<&Arrow>) {
        let Some(arrow) = arrow else { return };
        let (from, to) = (self.column(arrow.from_us), self.column(arrow.to_us));
        let length = arrow.label.len();
        let start_column_max = (self.gutter + self.width).saturating_sub(length);
        let start_column = (self.gutter + usize::midpoint(from, to)).saturating_sub(length / 2).min(start_column_max);
        if let Some(plot_column) = start_column.checked_sub(self.gutter) {
            let mut line = self.guide_line();
            line.write(plot_column.saturating_sub(1), &format!(" {} ", arrow.label));
            self.write_row(out, String::new(), line);
        } else {
            out.push_str(&" ".repeat(start_column));
            out.push_str(&arrow.label);
            out.push('\n');
        }
    }
}

fn label(row: &Row<'_>, glyphs: Glyphs) -> String {
    let item = row.fact.item.as_ref().map(|item| format!("  {item}"));
    glyphs.escape(&format!("{} {}{}", row.number, row.fact.what, item.unwrap_or_default()))
}
