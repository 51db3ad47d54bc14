//! The error messages for invalid update expressions.

use lookback_protocol::expression::Update;

use super::{error_message, request};

fn parse_error(text: &str) -> String {
    let request = request();
    error_message(Update::parse(text, &mut request.placeholders()))
}

fn error_table(texts: &[&str]) -> String {
    texts.iter().map(|text| format!("{text}\n  {}\n", parse_error(text))).collect()
}

#[test]
fn messages_of_dynamodb() {
    insta::assert_snapshot!(error_table(&[
        "",
        "SET",
        "SET a",
        "SET a =",
        "SET a = :one,",
        "SET a = :one + :one + :one",
        "SET a > :one",
        "SET a = :one SET b = :one",
        "SET set = :one",
        "SET status = :one",
        "SET a = :undefined",
        "SET #undefined = :one",
        "SET a = nofunction(b, :one)",
        "SET a = if_not_exists(b)",
        "SET a = if_not_exists(:one, :one)",
        "SET a = if_not_exists(if_not_exists(b, :one), :one)",
        "SET a = if_not_exists(b, list_append(:list, :list))",
        "SET a = list_append(list_append(b, :list), :list)",
        "SET a = list_append(b, :list) + :one",
        "SET a = ((:one))",
        "SET a = ((:one + :one))",
        "SET a = :one + ((:one))",
        "SET a = (:one + :one) - :one",
        "SET a = list_append(b, :one)",
        "SET a = b + :red",
        "SET a = 5",
        "SET a = :one, a = :ten",
        "SET a = :one, a.b = :ten",
        "SET a.b[1] = :one REMOVE a.b",
        "SET a.b = :one, a[1] = :one",
        "REMOVE",
        "REMOVE a b",
        "ADD a",
        "ADD a b",
        "ADD a :red",
        "ADD a :list",
        "DELETE a :one",
        "DELETE a :true",
        "DROP a",
        "a = :one",
    ]));
}

#[test]
fn an_update_has_at_most_300_operators() {
    let text = |count: usize| {
        let actions: Vec<_> = (0..count).map(|index| format!("a{index}=:one")).collect();
        format!("SET {}", actions.join(","))
    };
    let request = request();
    assert!(Update::parse(&text(300), &mut request.placeholders()).is_ok());
    assert!(parse_error(&text(301)).contains("too many operators; operator count: 301"));
}

#[test]
fn deep_nesting_ends_in_an_error_not_in_a_crash() {
    let calls = format!("SET a = {}b{}", "if_not_exists(b,".repeat(200), ")".repeat(200));
    assert!(parse_error(&calls).starts_with("Invalid UpdateExpression: "));
    let parentheses = format!("SET a = {}b{}", "(".repeat(2000), ")".repeat(2000));
    assert!(parse_error(&parentheses).starts_with("Invalid UpdateExpression: "));
}
