//! PutItem, UpdateItem, DeleteItem and GetItem.

use lookback_protocol::expression::{Placeholders, Projection, Update};
use lookback_protocol::item_op::{Guard, delete, get, put, update as update_item};

use super::{apply_update, error_message, item, n, s, table_schema, update};

#[test]
fn put_replaces_the_whole_item() {
    let old = item(&[("pk", s("p")), ("a", n(1))]);
    let new = item(&[("pk", s("p")), ("b", n(2))]);
    let key = put::admit(&table_schema(), &new).unwrap();
    assert_eq!(key, put::admit(&table_schema(), &old).unwrap());
    assert_eq!(put::apply(Some(&old), new.clone(), Guard::default()).unwrap(), new);
}

#[test]
fn put_needs_the_key() {
    assert_eq!(
        error_message(put::admit(&table_schema(), &item(&[("a", n(1))]))),
        "One or more parameter values were invalid: Missing the key pk in the item"
    );
}

#[test]
fn update_creates_an_absent_item_from_its_key() {
    assert_eq!(update(None, "SET a = :one").unwrap(), item(&[("a", n(1)), ("pk", s("p"))]));
    let key = item(&[("pk", s("p"))]);
    let after_empty_update = update_item::apply(&table_schema(), None, &key, &Update::default(), Guard::default());
    assert_eq!(after_empty_update.unwrap(), Some(key));
}

#[test]
fn an_update_that_only_removes_creates_nothing() {
    assert_eq!(apply_update(None, "REMOVE a, b"), Ok(None));
    assert_eq!(apply_update(None, "DELETE a :set"), Ok(None));
    assert_eq!(apply_update(None, "REMOVE a.b, c[1] DELETE d.e :set"), Ok(None));
    assert!(apply_update(None, "REMOVE a SET b = :one").unwrap().is_some());
    let old = item(&[("a", n(1)), ("pk", s("p"))]);
    assert!(apply_update(Some(&old), "REMOVE b.c").is_err());
    assert_eq!(apply_update(Some(&old), "REMOVE a"), Ok(Some(item(&[("pk", s("p"))]))));
}

#[test]
fn update_keeps_other_attributes() {
    let old = item(&[("a", n(1)), ("b", n(2)), ("pk", s("p"))]);
    assert_eq!(update(Some(&old), "SET a = :red").unwrap(), item(&[("a", s("red")), ("b", n(2)), ("pk", s("p"))]));
}

#[test]
fn updating_a_key_attribute_is_rejected() {
    for text in ["SET pk = :red", "REMOVE pk", "ADD pk :one", "SET a = :one, pk.x = :one", "DELETE pk :set"] {
        assert_eq!(
            error_message(update(None, text)),
            "One or more parameter values were invalid: Cannot update attribute pk. This attribute is part of the key",
            "{text}"
        );
    }
}

#[test]
fn update_delete_and_get_take_exactly_the_key() {
    let wrong = item(&[("pk", s("p")), ("a", n(1))]);
    let texts = [
        error_message(update_item::admit(&table_schema(), &wrong, &Update::default())),
        error_message(delete::admit(&table_schema(), &wrong)),
        error_message(get::admit(&table_schema(), &wrong)),
    ];
    assert_eq!(texts, ["The provided key element does not match the schema"; 3]);
}

#[test]
fn deleting_a_missing_item_succeeds() {
    assert!(!delete::apply(None, Guard::default()).unwrap());
    assert!(delete::apply(Some(&item(&[("pk", s("p"))])), Guard::default()).unwrap());
}

#[test]
fn get_gives_the_item_or_the_projected_part() {
    let existing = item(&[("a", n(1)), ("pk", s("p"))]);
    assert_eq!(get::apply(None, None), None);
    assert_eq!(get::apply(Some(&existing), None).unwrap().into_owned(), existing);
    let projection = Projection::parse("a, b", &mut Placeholders::none()).unwrap();
    assert_eq!(get::apply(Some(&existing), Some(&projection)).unwrap().into_owned(), item(&[("a", n(1))]));
}
