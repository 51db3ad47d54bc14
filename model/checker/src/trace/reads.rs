//! GetItem, and what reads have in common.

use lookback_protocol::wire::item::GetItemInput;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::builder::{Builder, CompletedCall, Outcome, UnresolvedOp};
use super::values::read_text;
use super::{Expressions, ItemAction, Observed, OpSource};
use crate::register::{ABSENT, Effect};

/// A response body with an optional item.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ItemBody<'a> {
    #[serde(borrow, default)]
    item: Option<&'a RawValue>,
}

impl Builder {
    /// The request and the response of a successful read. A read that cannot be parsed is counted as unchecked.
    pub(super) fn parse_read<'a, I: Deserialize<'a>, O: Deserialize<'a>>(
        &mut self,
        completed: &CompletedCall<'a>,
    ) -> Option<(I, O)> {
        let Outcome::Answered(body) = completed.outcome else {
            return None;
        };
        let parsed = completed.input().zip(completed.output(body));
        if parsed.is_none() {
            self.skip_unchecked(&format!("{} that cannot be read", completed.call.op));
        }
        parsed
    }

    pub(super) fn add_get_item(&mut self, completed: &CompletedCall<'_>) {
        let Some((input, output)) = self.parse_read::<GetItemInput, ItemBody>(completed) else {
            return;
        };
        let name_id = self.tables.intern_name(&input.table_name);
        let Some(key) = self.key_of_argument(name_id, input.key) else {
            return self.skip_unknown_item(completed);
        };
        let projection = Expressions::of_read(
            input.projection_expression,
            input.expression_attribute_names,
            input.attributes_to_get,
        );
        let Some(effect) = self.read_effect(&output, projection) else {
            return self.skip_unchecked("GetItem that cannot be read");
        };
        let source = self.register_call(completed);
        let is_eventually_consistent = !input.consistent_read.unwrap_or(false);
        self.record_read(completed, key, effect, is_eventually_consistent, 0, source);
    }

    /// The effect of a read of a whole item or a projection; `None` if the item is malformed.
    pub(super) fn read_effect(&mut self, body: &ItemBody<'_>, projection: Expressions) -> Option<Effect> {
        let text = body.item.map(RawValue::get);
        if projection.is_empty() {
            let value = match text {
                Some(text) => self.values.intern_text(text)?,
                None => ABSENT,
            };
            return Some(Effect::Sees(value));
        }
        let partial_item = match text {
            Some(text) => Some(self.values.intern(&read_text(text)?)),
            None => None,
        };
        Some(self.intern_change(ItemAction::Read, projection, Observed::Projection(partial_item)))
    }

    /// Records a read. `atomic_group` is the id of its transaction; 0 for none.
    pub(super) fn record_read(
        &mut self,
        completed: &CompletedCall<'_>,
        key: u32,
        effect: Effect,
        is_eventually_consistent: bool,
        atomic_group: u32,
        source: OpSource,
    ) {
        self.unresolved_ops.push(UnresolvedOp {
            is_eventually_consistent,
            atomic_group,
            ..completed.op(key, effect, true, source)
        });
    }
}
