//! Checks that Query finds a sample of an index's keys, in the right order. Applications read an index by key, and a
//! Scan does not test that.

use std::cmp::Ordering;

use lookback_command::CommandError;
use lookback_protocol::value::Item;
use serde_json::{Value, json};

use super::lookups::{QUERY_ITEMS, items_of, order, parse_item};
use crate::service::Service;

/// An index of a table, with the names of its key attributes.
pub struct IndexQueries<'a> {
    pub service: &'a Service,
    pub table: &'a str,
    pub index: &'a str,
    pub partition_key: Vec<&'a str>,
    pub sort_key: Vec<&'a str>,
}

impl IndexQueries<'_> {
    /// The first thing that is wrong with the queries for these index keys, which are in DynamoDB JSON.
    pub async fn problem(&self, keys: &[Value]) -> Result<Option<&'static str>, CommandError> {
        let whole_key = [&*self.partition_key, &self.sort_key].concat();
        for key in keys {
            let (found, wanted) = (self.query(key, &whole_key, true).await?, parse_item(key));
            if found.is_empty() {
                return Ok(Some("a Query for the key of one of them finds nothing"));
            }
            if (found.iter()).any(|it| compare(&whole_key, it, &wanted) != Some(Ordering::Equal)) {
                return Ok(Some("a Query for one key returns items with another"));
            }
            for is_forward in [true, false].into_iter().filter(|_| !self.sort_key.is_empty()) {
                let page = self.query(key, &self.partition_key, is_forward).await?;
                // Items may share a key of an index.
                let is_sorted = page.is_sorted_by(|one, next| {
                    let order = compare(&self.sort_key, one, next);
                    order.is_some_and(|it| if is_forward { it.is_le() } else { it.is_ge() })
                });
                if !is_sorted {
                    return Ok(Some("a Query does not return them in the order of its sort key"));
                }
            }
        }
        Ok(None)
    }

    /// The first page of the items that agree with `key` in the attributes `names`.
    async fn query(&self, key: &Value, names: &[&str], is_forward: bool) -> Result<Vec<Item>, CommandError> {
        let numbered = || names.iter().enumerate();
        let conditions = Vec::from_iter(numbered().map(|(n, _)| format!("#k{n} = :k{n}")));
        let values = numbered().map(|(n, name)| (format!(":k{n}"), key.get(name).cloned()));
        let request = json!({
            "TableName": self.table,
            "IndexName": self.index,
            "KeyConditionExpression": conditions.join(" AND "),
            "ExpressionAttributeNames": Value::from_iter(numbered().map(|(n, name)| (format!("#k{n}"), *name))),
            "ExpressionAttributeValues": Value::from_iter(values),
            "ScanIndexForward": is_forward,
            "Limit": QUERY_ITEMS,
        });
        Ok(items_of(&self.service.query(request).await?))
    }
}

/// Orders two items by the attributes `names`. `None` if an attribute that is needed is missing or differs in type.
fn compare(names: &[&str], one: &Item, other: &Item) -> Option<Ordering> {
    let mut orders = names.iter().map(|it| order(one.get(*it), other.get(*it)));
    let deciding = orders.find(|it| *it != Some(Ordering::Equal));
    deciding.unwrap_or(Some(Ordering::Equal))
}
