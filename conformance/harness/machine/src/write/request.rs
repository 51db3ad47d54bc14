//! Builds the API call for a write of the state machine. The write's *route* selects the kind of request, such as a
//! batch.

use std::collections::BTreeMap;

use lookback_case_format::program::Call;
use lookback_traffic::statements::{refused, statement};
use serde_json::{Map, Value, json};

use super::{ABSENT, ALIASED, AttributeEdit, ItemAction, ItemChange, ItemWrite, Route, WriteCondition};
use crate::operation::Name;
use crate::state::expiry::HARD_EXPIRY_NAMES;
use crate::step::{call, merged, without_nulls};
use crate::{Api, Item};

/// Gives the text by which a request names a table: its full name or its ARN.
type TableNames<'a> = &'a dyn Fn(Name) -> String;

impl ItemWrite {
    /// Whether the route can express this write.
    pub fn has_request(&self) -> bool {
        // How tables are named, and the token, make no difference to that.
        self.request(&str::to_owned, None).is_some()
    }

    /// The API call, or `None` if the route cannot express this write. Only a transaction uses `token`.
    pub fn request(&self, names: TableNames<'_>, token: Option<&str>) -> Option<Call> {
        let first = self.changes.first()?;
        match self.route {
            Route::Single => self.single_request(first, names),
            Route::Transaction { .. } => Some(self.transaction(names, token)),
            Route::Statement | Route::StatementBatch | Route::StatementTransaction => self.statements(names),
            // Programs send no condition on the remaining routes.
            _ if self.condition.is_some() => None,
            Route::Batch => Some(self.batch(names)),
            Route::Legacy => legacy_update(first, names),
        }
    }

    fn statements(&self, names: TableNames<'_>) -> Option<Call> {
        let statements = self.changes.iter().map(|it| statement_of(it, names));
        let mut statements = statements.collect::<Option<Vec<Value>>>()?;
        if self.fails_its_condition() {
            let last = statements.pop()?;
            statements.push(refused(last)?);
        } else if self.condition.is_some() {
            return None;
        }
        Some(match self.route {
            Route::StatementBatch => call(Api::BatchExecuteStatement, json!({ "Statements": statements })),
            Route::StatementTransaction => {
                let input = json!({ "TransactStatements": statements });
                call(Api::ExecuteTransaction, input)
            }
            _ => call(Api::ExecuteStatement, statements.into_iter().next()?),
        })
    }

    fn single_request(&self, change: &ItemChange, names: TableNames<'_>) -> Option<Call> {
        let operation = match change.action {
            ItemAction::Put(_) => Api::PutItem,
            ItemAction::Update { .. } => Api::UpdateItem,
            ItemAction::Delete(_) => Api::DeleteItem,
            ItemAction::ConditionCheck(_) => return None,
        };
        let input = change.input(names, self.condition);
        let return_values = json!({ "ReturnValues": self.return_values });
        Some(call(operation, merged(input, return_values)))
    }

    fn transaction(&self, names: TableNames<'_>, token: Option<&str>) -> Call {
        let mut items = Vec::new();
        for (position, change) in self.changes.iter().enumerate() {
            // Put the condition on the last change. If it fails, a service without atomic transactions has already
            // applied the others, which a later read detects.
            let is_last = position + 1 == self.changes.len();
            let mut condition = if is_last { self.condition } else { None };
            // A ConditionCheck is invalid without a condition.
            if let ItemAction::ConditionCheck(_) = change.action {
                condition.get_or_insert(WriteCondition::Holds);
            }
            items.push(json!({ change.action.name(): change.input(names, condition) }));
        }
        let input = json!({ "TransactItems": items, "ClientRequestToken": token });
        call(Api::TransactWriteItems, input)
    }

    fn batch(&self, names: TableNames<'_>) -> Call {
        let mut by_table: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for ItemChange { table, action } in &self.changes {
            let request = json!({ format!("{}Request", action.name()): action.input() });
            by_table.entry(names(table)).or_default().push(request);
        }
        let request = call(Api::BatchWriteItem, json!({ "RequestItems": by_table }));
        // A service processes at least one write of a batch, so only a larger batch can need to be repeated.
        if self.changes.len() > 1 { request.until_processed() } else { request }
    }
}

fn legacy_update(change: &ItemChange, names: TableNames<'_>) -> Option<Call> {
    let ItemAction::Update { key, edits } = &change.action else {
        return None;
    };
    let mut updates = Map::new();
    for (&name, edit) in edits {
        updates.insert(name.to_owned(), edit.attribute_update()?);
    }
    let table = names(change.table);
    let input = json!({ "TableName": table, "Key": key, "AttributeUpdates": updates });
    Some(call(Api::UpdateItem, input))
}

fn statement_of(change: &ItemChange, names: TableNames<'_>) -> Option<Value> {
    let action = &change.action;
    // A statement is written from the attributes that it sets, or from the key that it deletes.
    let result_on_empty_table = action.result(None).ok()?;
    let item = match result_on_empty_table {
        Some(item) => item,
        None => action.item().clone(),
    };
    statement(action.name(), &names(change.table), &item.into())
}

impl ItemChange {
    /// Its fields in a single write, or in a transaction.
    fn input(&self, names: TableNames<'_>, condition: Option<WriteCondition>) -> Value {
        let more = json!({
            "TableName": names(self.table),
            "ConditionExpression": condition.map(WriteCondition::expression),
        });
        merged(self.action.input(), more)
    }
}

impl WriteCondition {
    fn expression(self) -> String {
        match self {
            Self::Holds => format!("attribute_not_exists({ABSENT})"),
            Self::Fails => format!("attribute_exists({ABSENT})"),
            Self::OnKey { wants_item, .. } => match wants_item {
                true => "attribute_exists(pk)".to_owned(),
                false => "attribute_not_exists(pk)".to_owned(),
            },
        }
    }
}

impl ItemAction {
    /// Its name in a transaction.
    fn name(&self) -> &'static str {
        match self {
            Self::Put(_) => "Put",
            Self::Update { .. } => "Update",
            Self::Delete(_) => "Delete",
            Self::ConditionCheck(_) => "ConditionCheck",
        }
    }

    /// Its fields, without the table and the condition.
    fn input(&self) -> Value {
        match self {
            Self::Put(item) => json!({ "Item": item }),
            Self::Update { key, edits } => update_input(key, edits),
            Self::Delete(key) | Self::ConditionCheck(key) => json!({ "Key": key }),
        }
    }
}

fn update_input(key: &Item, edits: &BTreeMap<&'static str, AttributeEdit>) -> Value {
    let mut by_keyword: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut names = Map::new();
    let mut values = Map::new();
    for (&name, edit) in edits {
        let mut path = name.to_owned();
        let mut operand = format!(":{name}");
        if let Some(alias) = alias(name) {
            path = format!("#{alias}");
            operand = format!(":{alias}");
            names.insert(path.clone(), json!(name));
        }
        if let Some(value) = edit.operand() {
            // Two attributes that get the same map share its placeholder, and a service may then store that only once.
            let is_same_map = |(_, it): &(&String, &Value)| **it == value && it.get("M").is_some();
            match values.iter().find(is_same_map) {
                Some((shared, _)) => operand.clone_from(shared),
                None => drop(values.insert(operand.clone(), value)),
            }
        }
        let section = by_keyword.entry(edit.keyword()).or_default();
        section.push(edit.expression(&path, &operand));
    }
    // Reverse alphabetical order gives the conventional order of sections, which begins with SET and REMOVE.
    let sections: Vec<String> =
        by_keyword.iter().rev().map(|(keyword, expressions)| format!("{keyword} {}", expressions.join(", "))).collect();
    without_nulls(json!({
        "Key": key,
        "UpdateExpression": sections.join(" "),
        "ExpressionAttributeNames": (!names.is_empty()).then_some(names),
        "ExpressionAttributeValues": (!values.is_empty()).then_some(values),
    }))
}

/// The placeholder name for an attribute, without `#` or `:`. `None` if the expression names the attribute directly.
fn alias(name: &str) -> Option<String> {
    if name == ALIASED {
        return Some("name".to_owned());
    }
    let position = HARD_EXPIRY_NAMES.iter().position(|it| *it == name)?;
    Some(format!("expiry{position}"))
}
