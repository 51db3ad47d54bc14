//! Draws the time axis and the legend below a terminal timeline.

use super::line::Line;
use super::{Drawing, paragraph};
use crate::picture::scene::ReadInstantsStyle;
use crate::picture::wording;
use crate::verdict::Role;

impl Drawing<'_> {
    /// Draws the axis with a tick at each event. Time labels are placed in order of priority, as long as they fit.
    pub(super) fn axis(&self, out: &mut String) {
        let mut axis = Line::new(self.width);
        axis.fill(0, self.width - 1, '-');
        let mut labels = Line::new(self.width);
        for us in &self.scene.events_us {
            axis.put(self.column(*us), '+');
        }
        for axis_break in self.scale.breaks() {
            let middle = f64::midpoint(axis_break.from, axis_break.to).round() as usize;
            let text = format!(" {} ", wording::duration(axis_break.length_us));
            let length = text.len();
            if (axis_break.to - axis_break.from) as usize >= length + 3 {
                let start_column = middle - length / 2;
                axis.write(start_column, &text);
                axis.put(start_column.saturating_sub(1), self.glyphs.axis_break);
                axis.put(start_column + length, self.glyphs.axis_break);
            } else {
                axis.put(middle, self.glyphs.axis_break);
            }
        }
        for us in self.scene.ticks_us() {
            let text = self.scene.time_format.time(us);
            let column = self.column(us);
            let start_column = column.saturating_sub(text.len() / 2).min(self.width.saturating_sub(text.len()));
            if labels.is_free(start_column.saturating_sub(1), start_column + text.len()) {
                labels.write(start_column, &text);
            }
        }
        self.write_row(out, String::new(), axis);
        self.write_row(out, self.scene.time_format.axis_title().to_owned(), labels);
    }

    /// Explains the symbols that occur in the picture.
    pub(super) fn legend(&self, out: &mut String) {
        let (scene, glyphs) = (self.scene, self.glyphs);
        let has_artefact_lane = scene.lanes.iter().any(|lane| lane.is_artefact);
        let has_calls = scene.lanes.iter().any(|lane| !lane.is_artefact || !lane.calls.is_empty());
        let uncertain_write_entry = format!("[{0}] {0}> it may have taken effect or not", glyphs.uncertain);
        let entries = [
            (has_calls, "[-] call".to_owned()),
            (scene.has_role(Role::UncertainWrite), uncertain_write_entry),
            (has_artefact_lane, format!("{} permitted interval", glyphs.shade)),
            (has_artefact_lane, format!("{} its time", glyphs.nominal_time)),
            (scene.uses_style(ReadInstantsStyle::Allowed), format!("{} possible instants", glyphs.allowed)),
            (
                scene.uses_style(ReadInstantsStyle::Contradicted),
                format!("{} no instant explains it", glyphs.contradicted),
            ),
            (!self.scale.breaks().is_empty(), format!("{} time left out", glyphs.axis_break)),
        ];
        // Non-breaking spaces keep a symbol and its label on one line.
        let drawn = entries.into_iter().filter(|(is_drawn, _)| *is_drawn);
        let drawn: Vec<String> = drawn.map(|(_, text)| text.replace(' ', "\u{a0}")).collect();
        let mut legend = String::new();
        paragraph(&mut legend, self.gutter + self.width, "", &drawn.join("   "));
        out.push('\n');
        out.push_str(&legend.replace('\u{a0}', " "));
        out.push('\n');
    }
}
