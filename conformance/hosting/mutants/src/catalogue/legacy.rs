//! Mutants for the legacy parameters that predate expressions. Clauses: ITEM-014, -015, -020, -021.

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("expected-is-ignored", "ITEM-014")
            .does("Expected and ConditionalOperator are ignored.")
            .ignores("Expected ConditionalOperator"),
        mutant("expected-treats-or-as-and", "ITEM-014")
            .does("ConditionalOperator OR of Expected is read as AND.")
            .with_members("Expected")
            .treats_as("ConditionalOperator", "OR", "AND"),
        mutant("expected-treats-gt-as-eq", "ITEM-014")
            .does("The ComparisonOperator GT is treated as EQ.")
            .replaces_in_request("\"GT\"", "\"EQ\""),
        mutant("attribute-updates-treat-add-as-put", "ITEM-015")
            .does("The ADD action of AttributeUpdates acts as PUT.")
            .replaces_in_request("\"ADD\"", "\"PUT\""),
        mutant("attribute-updates-without-action-do-nothing", "ITEM-015")
            .does("An AttributeUpdates without Action changes nothing.")
            .edits_request(|body| body.retain("/AttributeUpdates", |update| update.get("Action").is_some())),
        mutant("attribute-updates-delete-whole-sets", "ITEM-015")
            .does("The DELETE action of AttributeUpdates ignores Value and removes the attribute.")
            .edits_request(|body| {
                for update in body.children_mut("/AttributeUpdates") {
                    if update["Action"] == "DELETE" {
                        update.remove_at("/Value");
                    }
                }
            }),
        mutant("remove-only-update-creates-item", "ITEM-015")
            .does("An update that only removes attributes creates a missing item.")
            .on("UpdateItem")
            .edits_response(|model, call, _| {
                // An update without actions creates a missing item, and leaves an existing one unchanged.
                model.call("UpdateItem", call.table_and_key());
            }),
        mutant("key-conditions-ignore-sort-key", "ITEM-020")
            .does("KeyConditions on the sort key are ignored.")
            .when(|_, call| call.body.list("/KeyConditions").len() > 1)
            .edits_request(|body| body.retain("/KeyConditions", |condition| condition["ComparisonOperator"] == "EQ")),
        mutant("query-filters-are-ignored", "ITEM-020")
            .does("QueryFilter is ignored.")
            .with_members("QueryFilter")
            .ignores("QueryFilter ConditionalOperator"),
        mutant("scan-filters-are-ignored", "ITEM-021")
            .does("ScanFilter is ignored.")
            .with_members("ScanFilter")
            .ignores("ScanFilter ConditionalOperator"),
        mutant("scan-filter-treats-or-as-and", "ITEM-021")
            .does("ConditionalOperator OR of ScanFilter is read as AND.")
            .with_members("ScanFilter")
            .treats_as("ConditionalOperator", "OR", "AND"),
        mutant("attributes-to-get-are-ignored", "ITEM-020")
            .does("AttributesToGet gives whole items.")
            .ignores("AttributesToGet"),
        mutant("key-conditions-accepted-with-expression", "ITEM-020")
            .does("A query with KeyConditions and KeyConditionExpression follows the expression.")
            .with_members("KeyConditions KeyConditionExpression")
            .ignores("KeyConditions"),
    ]
}
