//! Gives the backups, exports and imports of a trace names that a reader can say, such as `<backup 3 of table-1>`, and
//! writes the timestamps of the service as the trace's own times.

use std::collections::BTreeMap;

use lookback_reporting::failure_report::plain;
use lookback_sim::time::EPOCH_US;
use serde_json::Value;

const ARN_PREFIX: &str = "arn:aws:dynamodb:";
/// What the key of each object of an export begins with. The export's id follows.
const EXPORT_FOLDER: &str = "AWSDynamoDB/";

#[derive(Default)]
pub struct Names {
    /// The ids of each kind of job, in the order of their first appearance.
    ids: BTreeMap<String, Vec<String>>,
}

impl Names {
    fn number(&mut self, kind: &str, id: &str) -> usize {
        let ids = self.ids.entry(kind.to_owned()).or_default();
        let position = ids.iter().position(|it| it == id).unwrap_or_else(|| {
            ids.push(id.to_owned());
            ids.len() - 1
        });
        position + 1
    }

    /// The short form of an ARN or of the key of an exported object.
    fn of_word(&mut self, word: &str) -> Option<String> {
        if let Some(key) = word.strip_prefix(EXPORT_FOLDER) {
            // Incremental exports share the folder `data`.
            let (id, file) = key.split_once('/').filter(|(id, _)| *id != "data")?;
            return Some(format!("<export {}>/{file}", self.number("export", id)));
        }
        let (_, resource) = word.strip_prefix(ARN_PREFIX)?.split_once(":table/")?;
        Some(match Vec::from_iter(resource.split('/')).as_slice() {
            [table, "export", id] => format!("<export {} of {table}>", self.number("export", id)),
            // The id of a SYSTEM backup is only its time.
            [table, kind @ ("backup" | "import"), _] => {
                format!("<{kind} {} of {table}>", self.number(kind, resource))
            }
            _ => plain::names(word),
        })
    }

    pub fn in_text(&mut self, text: &str) -> String {
        let words = text.split(' ').map(|word| {
            let bare = word.trim_matches(['\'', '"', ',', '.']);
            match self.of_word(bare) {
                Some(name) => word.replacen(bare, &name, 1),
                None => word.to_owned(),
            }
        });
        Vec::from_iter(words).join(" ")
    }

    /// Replaces the ARNs and the timestamps in a request or a response. Items stay as they are.
    pub fn replace_in(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => {
                if let Some(name) = self.of_word(text) {
                    *text = name;
                }
            }
            Value::Array(elements) => elements.iter_mut().for_each(|it| self.replace_in(it)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    match field.as_f64().filter(|_| name.ends_with("Time")) {
                        Some(epoch_s) => *field = super::time((epoch_s * 1e6).round() as i64 - EPOCH_US).into(),
                        None if name.ends_with("Items") || name.ends_with("Item") => {}
                        None => self.replace_in(field),
                    }
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_job_keeps_its_number_in_arns_and_in_keys() {
        let arn = |job| format!("arn:aws:dynamodb:us-east-1:1:table/music/{job}");
        let mut names = Names::default();
        let mut body =
            json!([arn("export/01-a"), arn("export/01-b"), arn("backup/01-a"), { "EndTime": 1_767_225_661.5 }]);
        names.replace_in(&mut body);
        let short =
            json!(["<export 1 of music>", "<export 2 of music>", "<backup 1 of music>", { "EndTime": "00:01:01.500" }]);
        assert_eq!(body, short);
        assert_eq!(
            names.in_text("PutObject of AWSDynamoDB/01-b/_started fails"),
            "PutObject of <export 2>/_started fails"
        );
        assert_eq!(names.in_text("AWSDynamoDB/data/a.json.gz"), "AWSDynamoDB/data/a.json.gz");
    }
}
