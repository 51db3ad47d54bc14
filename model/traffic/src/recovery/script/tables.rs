//! Writes the test case steps that create, write, change and read tables (format: docs/cases.md).

use serde_json::{Value, json};

use super::backups::NOT_READY_ERRORS;
use super::{Writer, dataset_variable, expected_items, merged, version_name, with_retries};
use crate::recovery::timeline::{CHANGE_S_MAX, JOB_S_MAX, TTL_DELETION_S, Version};
use crate::recovery::{Change, Id, Place};

impl Writer<'_> {
    /// The body of the CreateTable request for this table.
    pub(super) fn create_table_input(&self, table: Id) -> Option<Value> {
        let definition = &self.state.tables.get(&table)?.definition;
        let members = definition.data.schema().definition(|index| definition.has_index(index));
        Some(merged(members.into(), json!({ "TableName": self.name_of_table(table)? })))
    }

    pub(super) fn create_table(&mut self, id: Id) -> Option<()> {
        let table = self.state.tables.get(&id)?;
        self.set_origin("new table", "TABLE-001");
        self.push(json!({ "let": { version_name(table.timeline.current().newest): table.definition.data } }));
        self.push(json!({ "call": "CreateTable", "in": self.create_table_input(id)? }));
        self.await_active(id)
    }

    /// Sends the round of writes that follows version `previous`, then scans the table. `options` are further members
    /// of the input of `$write`, which is built into the test runner (docs/cases.md).
    pub(super) fn write(&mut self, table: Id, previous: Version, options: Value) -> Option<()> {
        let version = self.state.tables.get(&table)?.timeline.current().newest;
        let input = json!({ "table": self.name_of_table(table)?, "data": dataset_variable(previous) });
        let expired_variable = version_name(Version { is_expired: true, ..version });
        self.set_origin("live table", "ITEM-001");
        self.push(json!({
            "call": "$write",
            "in": merged(input, options),
            "bind": merged(json!({ version_name(version): "/data" }), json!({ expired_variable: version.has_expiring.then_some("/expired") })),
        }));
        // Scan now, so that a faulty write is not blamed on a later backup.
        self.scan(table)
    }

    /// Creates, writes to and deletes a table of the same name in another place.
    pub(super) fn twin(&mut self, id: Id, place: Place) -> Option<()> {
        let (table, name) = (self.state.tables.get(&id)?, self.name_of_table(id)?);
        self.set_origin("table of the same name elsewhere", "TABLE-004");
        self.script.needs.insert(place.need());
        let describe_until = |until| json!({ "call": "DescribeTable", "in": { "TableName": name }, "as": place, "until": until, "within_s": CHANGE_S_MAX });
        for (operation, input) in Place::requests(&name, &table.definition.data, table.recovery.is_some()) {
            let call = json!({ "call": operation, "in": input, "as": place });
            match operation {
                "CreateTable" => {
                    self.push(unless_rejected(call, "a table name belongs to all regions or accounts"));
                    self.push(describe_until(json!({ "body": { "Table": { "TableStatus": "ACTIVE" } } })));
                }
                "UpdateContinuousBackups" => self.push(with_retries(call, &NOT_READY_ERRORS, CHANGE_S_MAX)),
                _ => self.push(call),
            }
        }
        self.push(describe_until(json!({ "error": "ResourceNotFoundException" })));
        Some(())
    }

    /// Ends the case as unsupported if the service ignores client tokens. Leaves the items as they are.
    pub(super) fn require_tokens(&mut self, id: Id, number: u32) -> Option<()> {
        let (name, key) = (self.name_of_table(id)?, self.state.tables.get(&id)?.definition.data.unused_key());
        self.set_origin("client token", "ITEM-019");
        let item = merged(json!(key), json!({ "probe": { "BOOL": true } }));
        let put = json!({ "TableName": name, "Item": item, "ConditionExpression": "attribute_not_exists(probe)" });
        let input = json!({ "TransactItems": [{ "Put": put }], "ClientRequestToken": format!("${{case}}-{number}") });
        let call = json!({ "call": "TransactWriteItems", "in": input });
        self.push(call.clone());
        self.push(unless_rejected(call, "client tokens are ignored"));
        self.push(json!({ "call": "DeleteItem", "in": { "TableName": name, "Key": key } }));
        Some(())
    }

    /// Appends a call that changes a setting.
    fn push_change(&mut self, call: Value) {
        self.push(unless_rejected(call, "the setting cannot be changed"));
    }

    pub(super) fn scan(&mut self, table: Id) -> Option<()> {
        self.expect_items(table, json!({ "scan_only": true }))
    }

    fn expect_items(&mut self, table: Id, options: Value) -> Option<()> {
        let versions = self.state.tables.get(&table)?.timeline.current();
        self.origin.may_be_empty = versions.oldest.is_empty;
        self.push(json!({ "items": self.name_of_table(table)?, "are": [merged(expected_items(versions), options)] }));
        Some(())
    }

    /// Checks the items and indexes of a restored or imported table as soon as it is ACTIVE.
    pub(super) fn verify_new_table(&mut self, table: Id, index_clause: &'static str) -> Option<()> {
        self.await_active(table)?;
        if self.script.thoroughly_read.contains(&table) {
            self.expect_items(table, json!({ "indexes": "listed" }))?;
        } else {
            self.scan(table)?;
        }
        let definition = &self.state.tables.get(&table)?.definition;
        if definition.indexes.is_some() {
            self.origin.is_needed_for_recovery = false;
            self.origin.clause = index_clause;
            let body = json!({ "Table": self.indexes_pattern(table, None)? });
            self.push(json!({ "call": "DescribeTable", "in": { "TableName": self.name_of_table(table)? }, "expect": { "body": body } }));
        }
        Some(())
    }

    /// A pattern that matches a table description with exactly the table's indexes. If `status` is given, the table and
    /// its global indexes must have it.
    fn indexes_pattern(&self, table: Id, status: Option<&str>) -> Option<Value> {
        let definition = &self.state.tables.get(&table)?.definition;
        let pattern = |is_local: bool| {
            let indexes = definition
                .data
                .schema()
                .indexes
                .into_iter()
                .filter(|index| index.is_local == is_local && definition.has_index(index));
            let status = json!({ "IndexStatus": status.filter(|_| !is_local) });
            let listed: Vec<Value> =
                indexes.map(|index| merged(json!({ "IndexName": index.name }), status.clone())).collect();
            if listed.is_empty() {
                json!({ "$not": { "$contains": [{ "$any": true }] } })
            } else {
                json!({ "$unordered": listed })
            }
        };
        Some(merged(
            json!({ "GlobalSecondaryIndexes": pattern(false), "LocalSecondaryIndexes": pattern(true) }),
            json!({ "TableStatus": status }),
        ))
    }

    /// Changes a setting of the table. `previous` is the version of its items before the change.
    pub(super) fn change(&mut self, id: Id, change: Change, previous: Version) -> Option<()> {
        let (table, name) = (self.state.tables.get(&id)?, self.name_of_table(id)?);
        match change {
            Change::ToggleStream => {
                self.set_origin("stream", "TABLE-024");
                let stream = merged(
                    json!({ "StreamEnabled": table.has_stream }),
                    json!({ "StreamViewType": table.has_stream.then_some("KEYS_ONLY") }),
                );
                self.push_change(
                    json!({ "call": "UpdateTable", "in": { "TableName": name, "StreamSpecification": stream } }),
                );
                self.await_active(id)?;
            }
            Change::Provision => {
                self.set_origin("change of capacity", "TABLE-009");
                let input = merged(Change::provisioning(), json!({ "TableName": name }));
                self.push(unless_rejected(
                    json!({ "call": "UpdateTable", "in": input }),
                    "the billing mode cannot be changed",
                ));
                self.await_active(id)?;
            }
            Change::ToggleTimeToLive => {
                self.set_origin("time to live", "TTL-005");
                let specification = json!({ "Enabled": table.has_ttl, "AttributeName": "expires_s" });
                self.push_change(json!({ "call": "UpdateTimeToLive", "in": { "TableName": name, "TimeToLiveSpecification": specification } }));
                if previous.has_expiring {
                    self.push(
                        json!({ "wait_s": TTL_DELETION_S, "why": "Expired items are deleted within a few days" }),
                    );
                    let input = json!({ "TableName": name, "Key": table.definition.data.expiring_key(), "ConsistentRead": true });
                    self.push(json!({ "call": "GetItem", "in": input, "expect": { "absent": ["/Item"] }, "else_unspecified": "expired items are not deleted" }));
                    self.scan(id)?;
                }
            }
            Change::ToggleIndex(position) => {
                self.set_origin("change of an index", "TABLE-011");
                let schema = table.definition.data.schema();
                let index = schema.indexes.get(position)?;
                let update = if table.definition.has_index(index) {
                    let single_index_table = schema.definition(|it| it.name == index.name);
                    json!({
                        "AttributeDefinitions": self.create_table_input(id)?.get("AttributeDefinitions"),
                        "GlobalSecondaryIndexUpdates": [{ "Create": single_index_table.get("GlobalSecondaryIndexes")?.get(0) }],
                    })
                } else {
                    json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": index.name } }] })
                };
                self.push_change(json!({ "call": "UpdateTable", "in": merged(update, json!({ "TableName": name })) }));
                let body = json!({ "Table": self.indexes_pattern(id, Some("ACTIVE"))? });
                self.push(json!({ "call": "DescribeTable", "in": { "TableName": name }, "until": { "body": body }, "within_s": JOB_S_MAX }));
            }
        }
        Some(())
    }
}

/// A call whose rejection ends the case as unsupported, for this reason.
fn unless_rejected(call: Value, reason: &str) -> Value {
    merged(call, json!({ "expect": { "status": 200 }, "else_unspecified": reason }))
}

impl Place {
    /// What a case needs to call from there.
    pub(crate) fn need(self) -> &'static str {
        match self {
            Self::OtherRegion => "two-regions",
            Self::OtherAccount => "two-accounts",
        }
    }
}
