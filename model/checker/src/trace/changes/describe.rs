//! The wording of an operation and its observed outcome in reports.

use lookback_protocol::item_op::ReturnValues;

use super::{ItemAction, ItemChanges, Observed};
use crate::register::ValueId;
use crate::witness::shortened_in_the_middle;

impl ItemChanges<'_> {
    /// Describes a change for a report; `format_value` formats values.
    pub(crate) fn describe(&self, change: u32, format_value: &dyn Fn(ValueId) -> String) -> String {
        let Some(change) = self.trace.changes.get(change as usize) else {
            return String::new();
        };
        let expressions = self.trace.expressions.get(change.expressions);
        let condition = expressions.and_then(|it| it.condition.as_deref());
        let mut phrases = Vec::new();
        match change.action {
            ItemAction::Put(value) => phrases.push(format_value(value)),
            ItemAction::Delete => phrases.push("deletes".to_owned()),
            ItemAction::Update(_) => {
                let update = expressions.and_then(|it| it.update_or_projection.as_deref());
                phrases.extend(update.map(shortened_in_the_middle))
            }
            ItemAction::Read => {}
        }
        phrases.extend(condition.map(|it| format!("if {}", shortened_in_the_middle(it))));
        let describe_value = |reported: Option<ValueId>| reported.map_or("nothing".to_owned(), format_value);
        match change.observed {
            Observed::ConditionFailed { item: None } => {
                phrases.push("(its condition did not hold)".to_owned());
            }
            Observed::ConditionFailed { item: Some(item) } => {
                let reported = describe_value(Some(item));
                phrases.push(format!("(its condition did not hold: there was {reported})"));
            }
            Observed::Projection(partial_item) => phrases.push(format!("shows {}", describe_value(partial_item))),
            Observed::IndexEntry(partial_item) => {
                phrases.push(format!("shows {} in an index", format_value(partial_item)));
            }
            Observed::Succeeded { return_values, attributes } => match return_values {
                ReturnValues::None => {}
                ReturnValues::AllOld | ReturnValues::UpdatedOld => {
                    phrases.push(format!("(returned {} before it)", describe_value(attributes)));
                }
                ReturnValues::AllNew | ReturnValues::UpdatedNew => {
                    phrases.push(format!("(returned {} after it)", describe_value(attributes)));
                }
            },
            Observed::Unknown => {}
        }
        phrases.join(" ")
    }
}
