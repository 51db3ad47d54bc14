//! The table of paths of `explore`, which counts single recoveries instead of cases.

use super::{LIVE_TABLE, table};

/// Each row has how often the items were right, were wrong, and did not come back; nothing if the path is not offered.
pub fn table_of_counts(rows: impl Iterator<Item = (&'static str, Option<(usize, usize, usize)>)>) -> String {
    table(rows.map(|(name, counts)| {
        let Some((right_count, wrong_count, no_data_count)) = counts else {
            return (name, "not offered".to_owned());
        };
        let failed_count = wrong_count + no_data_count;
        let count = right_count + failed_count;
        let noun = match (name, count) {
            (LIVE_TABLE, 1) => "read",
            (LIVE_TABLE, _) => "reads",
            (_, 1) => "recovery",
            _ => "recoveries",
        };
        let answer = if count == 0 {
            "not judged".to_owned()
        } else if failed_count == 0 {
            format!("right data in {count} {noun}")
        } else if wrong_count == 0 {
            format!("no data in {failed_count} of {count} {noun}")
        } else {
            format!("wrong data in {failed_count} of {count} {noun}")
        };
        (name, answer)
    }))
}
