//! Mutants for transactions, item expiry, and messages that count validation errors (clauses `ITEM-*`, `TTL-*` and
//! `VALIDATION-*`).

use super::content::is_expired;
use super::settings::time_to_live_response;
use crate::prelude::*;

const YEAR_S: f64 = 365.25 * 86_400.0;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("a-cancelled-transaction-is-written-in-part", "ITEM-018")
            .does("The puts of a cancelled transaction are applied.")
            .on("TransactWriteItems")
            .on_error("TransactionCanceledException")
            .handles(|model, call| {
                let reply = model.forward(&call);
                for member in call.body.list("/TransactItems") {
                    let put = &member["Put"];
                    let item = json!({ "TableName": put["TableName"], "Item": put["Item"] });
                    model.call("PutItem", item);
                }
                reply
            }),
        mutant("a-mistyped-key-rejects-the-transaction", "ITEM-018")
            .does("A key that does not match the schema is rejected without cancellation reasons.")
            .on_error("ValidationError")
            .rejects("ValidationException"),
        mutant("an-empty-key-cancels-the-transaction", "ITEM-002")
            .does("An empty key is a cancellation reason, not a validation error.")
            .on("TransactWriteItems")
            .on_error("an empty string value")
            .rejects("TransactionCanceledException"),
        mutant("transact-get-accepts-duplicate-keys", "ITEM-018")
            .does("TransactGetItems accepts two reads of the same item.")
            .on("TransactGetItems")
            .on_error("multiple operations")
            .returns(json!({ "Responses": [{}, {}] })),
        mutant("transaction-checks-tables-before-validation", "VALIDATION-029")
            .does("A transaction reports a missing table before any other error.")
            .when(|model, call| {
                let members = call.body.list("/TransactItems").into_iter();
                let mut actions = members.flat_map(|member| member.list(""));
                actions.any(|action| {
                    let table = json!({ "TableName": action["TableName"] });
                    let description = model.call("DescribeTable", table);
                    description.is_error("ResourceNotFoundException")
                })
            })
            .rejects("ResourceNotFoundException"),
        mutant("conditions-evaluated-despite-invalid-key", "ITEM-018")
            .does("Conditions are evaluated although another action has an invalid key.")
            .edits_errors(|error| {
                let is_key_error = |it: &Value| it.text("/Message").contains("does not match the schema");
                let mut reasons = error.body.children_mut("/CancellationReasons");
                if reasons.iter().any(|it| is_key_error(it)) {
                    reasons.retain(|it| !is_key_error(it));
                    for reason in reasons {
                        reason["Code"] = json!("ConditionalCheckFailed");
                        reason["Message"] = json!("The conditional request failed");
                    }
                }
            }),
        mutant("a-large-item-cancels-the-transaction", "ITEM-018")
            .does("An oversized item is a cancellation reason, not a validation error.")
            .on("TransactWriteItems")
            .on_error("Item size")
            .rejects("TransactionCanceledException"),
        mutant("a-cancelled-transaction-frees-its-token", "ITEM-019")
            .does("A token whose transaction was cancelled can be used for another one.")
            .handles(|model, call| {
                let token = call.text("ClientRequestToken");
                let reply = model.forward(&call);
                if reply.is_error("TransactionCanceledException") {
                    model.remember(token, true);
                } else if reply.is_error("IdempotentParameterMismatchException") && model.memory.contains_key(token) {
                    return model.forward(&call.without("ClientRequestToken"));
                }
                reply
            }),
        mutant("idempotency-check-ignores-return-options", "ITEM-019")
            .does("A token can be reused with a different ReturnConsumedCapacity.")
            .on("TransactWriteItems")
            .with_members("ClientRequestToken")
            .ignores("ReturnConsumedCapacity"),
        mutant("transaction-token-is-ignored", "ITEM-019")
            .does("ClientRequestToken is ignored.")
            .ignores("ClientRequestToken"),
        mutant("ttl-never-deletes-items", "TTL-006")
            .does("Enabling TTL succeeds, but expired items are never deleted.")
            .on("UpdateTimeToLive")
            .when(|_, call| call.body["TimeToLiveSpecification"]["Enabled"] == true)
            .handles(|_, call| time_to_live_response(&call)),
        mutant("ttl-expires-timestamps-over-five-years-old", "TTL-005")
            .does("Items expire even if their timestamp is more than five years old.")
            .on("UpdateTimeToLive Scan")
            .edits_response(|model, call, body| {
                let name = call.table_name();
                if call.is("UpdateTimeToLive") {
                    model.remember(name, true);
                } else if model.memory.contains_key(name) {
                    let five_years_ago_s = model.now_s() - 5.0 * YEAR_S;
                    body.retain("/Items", |item| !is_expired(item, "expires", five_years_ago_s));
                }
            }),
        mutant("multiple-validation-errors-reported-as-one", "VALIDATION-002")
            .does("Only the first of several validation errors is reported.")
            .edits_error_message(|message| {
                let (count, rest) = message.split_once(" validation errors")?;
                let first = rest.split("; ").next()?;
                count.parse::<u32>().ok()?;
                Some(format!("1 validation error{first}"))
            }),
    ]
}
