//! Reads from a PartiQL statement which table it writes to.

/// The table that a statement changes; `None` if it only reads. The error says what was not understood.
pub fn written_table(statement: &str) -> Result<Option<String>, String> {
    let unclear = || "it is not certain which table its statement changes".to_owned();
    let words = words(statement).ok_or_else(unclear)?;
    let is = |word: &str, keyword: &str| word.eq_ignore_ascii_case(keyword);
    let table = match words.as_slice() {
        [verb, ..] if is(verb, "SELECT") => return Ok(None),
        [verb, "(", inner, ..] if is(verb, "EXISTS") && is(inner, "SELECT") => return Ok(None),
        [verb, table, next, ..] if is(verb, "UPDATE") && (is(next, "SET") || is(next, "REMOVE")) => table,
        [verb, to, table, next, ..]
            if (is(verb, "INSERT") && is(to, "INTO") && is(next, "VALUE"))
                || (is(verb, "DELETE") && is(to, "FROM") && is(next, "WHERE")) =>
        {
            table
        }
        _ => return Err(unclear()),
    };
    let name = table.trim_matches('"');
    match super::is_legal_name(name) {
        true => Ok(Some(name.to_owned())),
        false => Err(unclear()),
    }
}

/// Splits a statement into words, quoted texts and single signs. `None` if a comment, an escape or a second statement
/// could make a service split it differently.
fn words(statement: &str) -> Option<Vec<&str>> {
    let (mut words, mut rest) = (Vec::new(), statement.trim().trim_end_matches(';'));
    while let Some(first) = rest.chars().next() {
        let is_in_word = |it: char| it.is_ascii_alphanumeric() || it == '_';
        let length = match first {
            '"' | '\'' => rest.get(1..)?.find(first)? + 2,
            _ if [";", "`", "--", "/*"].iter().any(|it| rest.starts_with(it)) => return None,
            _ if is_in_word(first) => rest.find(|it| !is_in_word(it)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        let (word, after) = rest.split_at_checked(length)?;
        if word.ends_with("\\'") || word.ends_with("\\\"") {
            return None;
        }
        words.push(word);
        rest = after.trim_start();
    }
    Some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_has_one_certain_table_or_is_not_understood() {
        for (statement, table) in [
            (r#"SELECT * FROM "orders"."by-state""#, None),
            ("exists(select * from orders where id = 'a;b')", None),
            (r#"INSERT INTO "lb-1-t" VALUE {'a': 1};"#, Some("lb-1-t")),
            ("update orders\nset a = 'it''s' where b = ?", Some("orders")),
            (r#"DELETE FROM"orders"WHERE id = 1"#, Some("orders")),
        ] {
            assert_eq!(written_table(statement), Ok(table.map(str::to_owned)));
        }
        for statement in [
            "",
            "DROP TABLE orders",
            "SELECT * FROM t; DELETE FROM orders WHERE id = 1",
            "DELETE FROM /* mine */ orders WHERE id = 1",
            "DELETE FROM orders-1 WHERE id = 1",
            r#"DELETE FROM "lb-1-t"."orders" WHERE id = 1"#,
            r#"UPDATE "lb-1-t", "orders" SET a = 1"#,
            r"SELECT 'a\'' ; DELETE FROM orders WHERE id = 1 --'",
            "DELETE FROM \"orders WHERE id = 1",
        ] {
            assert!(written_table(statement).is_err(), "{statement}");
        }
    }
}
