//! Extracts the names of the tables that a request refers to.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Call;

/// The members of a request that refer to tables, as the DynamoDB API defines them.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TableReferences<'a> {
    #[serde(borrow)]
    table_name: Option<Cow<'a, str>>,
    #[serde(borrow)]
    target_table_name: Option<Cow<'a, str>>,
    #[serde(borrow)]
    source_table_name: Option<Cow<'a, str>>,
    #[serde(borrow)]
    table_arn: Option<Cow<'a, str>>,
    #[serde(borrow)]
    request_items: Option<BTreeMap<Cow<'a, str>, IgnoredAny>>,
    #[serde(borrow)]
    transact_items: Option<Vec<BTreeMap<Cow<'a, str>, TransactionAction<'a>>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TransactionAction<'a> {
    #[serde(borrow)]
    table_name: Option<Cow<'a, str>>,
}

impl Call {
    /// The names of the tables in the request, sorted and without duplicates. ARNs are reduced to table names.
    pub fn tables(&self) -> Vec<String> {
        let Ok(references) = serde_json::from_str::<TableReferences<'_>>(self.input.get()) else {
            return Vec::new();
        };
        let transaction_actions = references.transact_items.unwrap_or_default().into_iter();
        let transaction_actions = transaction_actions.flat_map(BTreeMap::into_values);
        let mut names: Vec<String> =
            [references.table_name, references.target_table_name, references.source_table_name, references.table_arn]
                .into_iter()
                .flatten()
                .chain(references.request_items.unwrap_or_default().into_keys())
                .chain(transaction_actions.filter_map(|action| action.table_name))
                .map(|name| strip_arn(&name).to_owned())
                .collect();
        names.sort_unstable();
        names.dedup();
        names
    }
}

/// The name in `arn:aws:dynamodb:REGION:ACCOUNT:table/NAME[/...]`.
fn strip_arn(name: &str) -> &str {
    match name.split_once(":table/") {
        Some((_, rest)) => rest.split('/').next().unwrap_or(rest),
        None => name,
    }
}
