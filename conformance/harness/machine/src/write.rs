//! Writes of items: their requests, and the items that they leave.

use std::collections::BTreeMap;

use lookback_cases::program::Call;
use lookback_traffic::statements::statement;
use serde_json::{Map, Value, json};

use super::Item;
use super::operation::Name;
use crate::state::expiry::EXPIRY_NAMES;
use crate::step::{call, merged};

/// The attribute that makes an item large. No update is possible on such an item, which may be at the limit of its size.
pub(super) const LARGE: &str = "value";
/// The attribute of every condition. No item has it then, so a defect that has damaged one does not change the outcome.
pub(super) const ABSENT: &str = "absent";
/// An attribute that updates name by a placeholder without need.
pub(super) const ALIASED: &str = "c";

/// What stands for an attribute in the placeholders of an update, if its name needs one.
fn alias(name: &str) -> Option<String> {
    let position = EXPIRY_NAMES.iter().skip(1).position(|it| *it == name);
    let of_expiry = position.map(|it| format!("expiry{it}"));
    of_expiry.or_else(|| (name == ALIASED).then(|| "name".to_owned()))
}

/// One request.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub route: Route,
    pub changes: Vec<(Name, Action)>,
    pub by_arn: bool,
    /// Whether the condition on its last change holds, if it has one.
    pub condition: Option<bool>,
    pub return_values: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Single,
    Batch,
    Transaction {
        has_token: bool,
    },
    /// UpdateItem with AttributeUpdates.
    Legacy,
    /// ExecuteStatement, which writes the attributes `v` and `x` under the key `pk`, `sk`.
    Statement,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    Put(Item),
    Update(Item, BTreeMap<&'static str, Edit>),
    Delete(Item),
    ConditionCheck(Item),
}

/// What an update does to one attribute.
#[derive(Clone, Debug)]
pub(super) enum Edit {
    Set(Value),
    SetIfAbsent(Value),
    /// Takes the value that another attribute had before the update (ITEM-047).
    SetFrom(&'static str),
    Remove,
    Add(i64),
    AddToSet(&'static str),
    DeleteFromSet(&'static str),
    Append(Value),
    RemoveFirst,
    /// Sets the entry `k` of a map.
    SetEntry(Value),
}

impl Edit {
    /// `None` if the item has no such attribute as the edit needs.
    fn apply(&self, name: &str, before: &Item, item: &mut Item) -> Option<()> {
        let old = item.remove(name);
        let typed = |kind: &str| old.as_ref()?.get(kind);
        let set_without = |member: &str| {
            let members = typed("SS")?.as_array()?.iter();
            Some(Vec::from_iter(members.filter(|it| *it != member).cloned()))
        };
        let new = match self {
            Self::Remove => return Some(()),
            Self::Set(value) => value.clone(),
            Self::SetIfAbsent(value) => old.as_ref().unwrap_or(value).clone(),
            Self::SetFrom(other) => before.get(*other)?.clone(),
            Self::Add(_) | Self::AddToSet(_) if old.is_none() => self.operand()?,
            Self::Add(step) => {
                json!({ "N": (typed("N")?.as_str()?.parse::<i64>().ok()? + step).to_string() })
            }
            Self::AddToSet(member) => {
                let mut members = [set_without(member)?, vec![json!(member)]].concat();
                members.sort_by_key(Value::to_string);
                json!({ "SS": members })
            }
            Self::DeleteFromSet(member) => match set_without(member)? {
                members if members.is_empty() => return Some(()),
                members => json!({ "SS": members }),
            },
            Self::Append(value) => {
                json!({ "L": Vec::from_iter(typed("L")?.as_array()?.iter().chain([value])) })
            }
            Self::RemoveFirst => json!({ "L": typed("L")?.as_array()?.split_first()?.1 }),
            Self::SetEntry(value) => {
                json!({ "M": merged(typed("M")?.clone(), json!({ "k": value })) })
            }
        };
        item.insert(name.to_owned(), new);
        Some(())
    }

    fn operand(&self) -> Option<Value> {
        match self {
            Self::SetFrom(_) | Self::Remove | Self::RemoveFirst => None,
            Self::Set(value) | Self::SetIfAbsent(value) | Self::SetEntry(value) => {
                Some(value.clone())
            }
            Self::Add(step) => Some(json!({ "N": step.to_string() })),
            Self::AddToSet(member) | Self::DeleteFromSet(member) => Some(json!({ "SS": [member] })),
            Self::Append(value) => Some(json!({ "L": [value] })),
        }
    }

    fn clause(&self, name: &str) -> (&'static str, String) {
        let (path, name) = match alias(name) {
            Some(alias) => (format!("#{alias}"), alias),
            None => (name.to_owned(), name.to_owned()),
        };
        match self {
            Self::Set(_) => ("SET", format!("{path} = :{name}")),
            Self::SetIfAbsent(_) => ("SET", format!("{path} = if_not_exists({path}, :{name})")),
            Self::SetFrom(other) => ("SET", format!("{path} = {other}")),
            Self::SetEntry(_) => ("SET", format!("{path}.k = :{name}")),
            Self::Append(_) => ("SET", format!("{path} = list_append({path}, :{name})")),
            Self::Remove => ("REMOVE", path),
            Self::RemoveFirst => ("REMOVE", format!("{path}[0]")),
            Self::Add(_) | Self::AddToSet(_) => ("ADD", format!("{path} :{name}")),
            Self::DeleteFromSet(_) => ("DELETE", format!("{path} :{name}")),
        }
    }

    fn attribute_update(&self) -> Option<Value> {
        let action = match self {
            Self::Set(_) => "PUT",
            Self::Add(_) | Self::AddToSet(_) => "ADD",
            _ => return None,
        };
        Some(json!({ "Action": action, "Value": self.operand() }))
    }
}

impl Action {
    /// The item or the key that the request has.
    pub fn item(&self) -> &Item {
        match self {
            Self::Put(it) | Self::Update(it, _) | Self::Delete(it) | Self::ConditionCheck(it) => it,
        }
    }

    /// What the key holds afterwards. `None` if the action is not possible on this item.
    pub fn result(&self, old: Option<&Item>) -> Option<Option<Item>> {
        Some(match self {
            Self::Put(item) => Some(item.clone()),
            Self::Delete(_) => None,
            Self::ConditionCheck(_) => old.cloned(),
            Self::Update(..) if old.is_some_and(|it| it.contains_key(LARGE)) => return None,
            Self::Update(key, edits) => {
                let before = old.unwrap_or(key);
                let mut item = before.clone();
                edits
                    .iter()
                    .try_for_each(|(name, it)| it.apply(name, before, &mut item))?;
                // Services differ in whether an update that only removes creates its item. The catalogue checks that.
                Some((old.is_some() || item != *key).then_some(item)?)
            }
        })
    }

    /// Its name in a transaction, and its fields without the table.
    fn input(&self) -> (&'static str, Value) {
        match self {
            Self::Put(item) => ("Put", json!({ "Item": item })),
            Self::Delete(key) => ("Delete", json!({ "Key": key })),
            Self::ConditionCheck(key) => ("ConditionCheck", json!({ "Key": key })),
            Self::Update(key, edits) => {
                let (mut sections, mut values) = (BTreeMap::<_, Vec<_>>::new(), Map::new());
                let mut names = Map::new();
                for (name, edit) in edits {
                    let (keyword, clause) = edit.clause(name);
                    sections.entry(keyword).or_default().push(clause);
                    let alias = alias(name);
                    let placeholder = format!(":{}", alias.as_deref().unwrap_or(name));
                    values.extend(edit.operand().map(|it| (placeholder, it)));
                    names.extend(alias.map(|it| (format!("#{it}"), json!(name))));
                }
                let sections = sections
                    .iter()
                    .rev()
                    .map(|(keyword, it)| format!("{keyword} {}", it.join(", ")));
                let input =
                    json!({ "Key": key, "UpdateExpression": Vec::from_iter(sections).join(" ") });
                let [names, values] =
                    [names, values].map(|it| Some(it).filter(|it| !it.is_empty()));
                (
                    "Update",
                    merged(
                        input,
                        json!({ "ExpressionAttributeNames": names, "ExpressionAttributeValues": values }),
                    ),
                )
            }
        }
    }
}

impl Write {
    pub fn new(route: Route, table: Name, actions: impl IntoIterator<Item = Action>) -> Self {
        Self {
            route,
            changes: actions.into_iter().map(|it| (table, it)).collect(),
            by_arn: false,
            condition: None,
            return_values: None,
        }
    }

    pub fn single(table: Name, action: Action) -> Self {
        Self::new(Route::Single, table, [action])
    }

    /// As few BatchWriteItem requests as hold these actions (ITEM-016).
    pub fn batches(table: Name, actions: &[Action]) -> Vec<Self> {
        actions
            .chunks(25)
            .map(|it| Self::new(Route::Batch, table, it.to_vec()))
            .collect()
    }

    /// Whether its route has a request for its changes.
    pub fn has_request(&self) -> bool {
        self.step(str::to_owned, "").is_some()
    }

    /// The step of the case, given what it calls each table. `None` if the route has no such request.
    pub fn step(&self, name_of: impl Fn(Name) -> String, token: &str) -> Option<Call> {
        let tables = Vec::from_iter(self.changes.iter().map(|it| name_of(it.0)));
        let changes = tables.iter().zip(self.changes.iter().map(|it| &it.1));
        let mut inputs = changes
            .clone()
            .enumerate()
            .map(|(position, (table, action))| {
                // Only the last change fails, so the others may already have left a trace.
                let holds = self.condition.filter(|_| position + 1 == tables.len());
                let holds = holds.or(matches!(action, Action::ConditionCheck(_)).then_some(true));
                let condition = holds.map(|it| match it {
                    true => format!("attribute_not_exists({ABSENT})"),
                    false => format!("attribute_exists({ABSENT})"),
                });
                let (kind, input) = action.input();
                (
                    kind,
                    merged(
                        input,
                        json!({ "TableName": table, "ConditionExpression": condition }),
                    ),
                )
            });
        let (table, first) = changes.clone().next()?;
        Some(match (self.route, first) {
            (Route::Single, _) => {
                let (kind, input) = inputs.next()?;
                call(
                    &format!("{kind}Item"),
                    merged(input, json!({ "ReturnValues": self.return_values })),
                )
            }
            (Route::Transaction { has_token }, _) => {
                let items = Value::from_iter(inputs.map(|(kind, it)| json!({ kind: it })));
                call(
                    "TransactWriteItems",
                    json!({ "TransactItems": items, "ClientRequestToken": has_token.then_some(token) }),
                )
            }
            _ if self.condition.is_some() => return None,
            (Route::Batch, _) => {
                let mut requests = BTreeMap::<_, Vec<_>>::new();
                for (table, action) in changes {
                    let (kind, input) = action.input();
                    requests
                        .entry(table)
                        .or_default()
                        .push(json!({ format!("{kind}Request"): input }));
                }
                let step = call("BatchWriteItem", json!({ "RequestItems": requests }));
                if tables.len() > 1 {
                    step.until_processed()
                } else {
                    step
                }
            }
            (Route::Legacy, Action::Update(key, edits)) => {
                let updates = edits
                    .iter()
                    .map(|(name, it)| Some((*name, it.attribute_update()?)));
                let updates = Option::<Value>::from_iter(updates)?;
                call(
                    "UpdateItem",
                    json!({ "TableName": table, "Key": key, "AttributeUpdates": updates }),
                )
            }
            (Route::Legacy, _) => return None,
            (Route::Statement, _) => {
                let item = first.result(None)?.unwrap_or_else(|| first.item().clone());
                call(
                    "ExecuteStatement",
                    statement(first.input().0, table, &item.into())?,
                )
            }
        })
    }
}
