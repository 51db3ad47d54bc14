//! The table of paths for a run that judges single recoveries instead of cases.

use super::{Cell, LIVE_TABLE, PathAnswer, table};

/// Each row has how often the items were right, were wrong, and did not come back; nothing if the path is not offered.
pub fn table_of_counts(
    rows: impl Iterator<Item = (&'static str, Option<(usize, usize, usize)>)>,
) -> String {
    table(rows.map(|(name, counts)| {
        let (right_count, wrong_count, no_data_count) = counts.unwrap_or_default();
        let cell = Cell {
            name,
            answer: match counts {
                None => PathAnswer::NotOffered,
                Some((0, 0, 0)) => PathAnswer::NotJudged,
                Some((_, 0, 0)) => PathAnswer::RightData,
                Some(_) => PathAnswer::WrongData,
            },
            wrong_count: wrong_count + no_data_count,
            no_data_count,
            compared_count: right_count + wrong_count + no_data_count,
            was_tried: true,
            unjudged: Vec::new(),
        };
        let noun = match (name, cell.compared_count) {
            (LIVE_TABLE, 1) => "read",
            (LIVE_TABLE, _) => "reads",
            (_, 1) => "recovery",
            _ => "recoveries",
        };
        let compared = format!("{} {noun}", cell.compared_count);
        match cell.answer {
            PathAnswer::RightData => (name, format!("{} in {compared}", cell.word())),
            _ => (name, cell.in_words_of(&compared)),
        }
    }))
}
