//! When DynamoDB was last seen to follow a rule. The service changes, so old evidence weighs less.
//!
//! A date is a year, a month, a day, or a range such as `2013 to 2020`. A range counts as its start, so dates compare
//! as texts.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Record;

/// An entry of `records/sources.json`: a project that has observed DynamoDB.
#[derive(Deserialize)]
pub(super) struct Observer {
    tag: String,
    /// What clauses call it, if they have another tag for it.
    tag_in_clauses: Option<String>,
    date: Option<String>,
}

/// The latest date of the observers that a text cites, as in `ACK DDB-TABLE-111; Alternator test_backup.py`.
pub(super) fn of_observers<'o>(source: &str, observers: &'o [Observer]) -> Option<&'o str> {
    let tags = source.split(';').filter_map(|it| it.trim().split([' ', ',', '/']).next());
    let date_of = |tag: &str| {
        let is_cited = |it: &&Observer| it.tag == tag || it.tag_in_clauses.as_deref() == Some(tag);
        observers.iter().find(is_cited)?.date.as_deref()
    };
    tags.filter_map(date_of).max()
}

/// The latest date of some records.
pub(super) fn of_records<'i, 'r>(
    ids: impl IntoIterator<Item = &'i str>,
    records: &'r BTreeMap<String, Record>,
) -> Option<&'r str> {
    ids.into_iter().filter_map(|id| records.get(id)?.date.as_deref()).max()
}

/// The latest date among the sources of a clause. A document has none.
pub(super) fn of_sources<'a>(
    sources: &[String],
    observers: &'a [Observer],
    records: &'a BTreeMap<String, Record>,
) -> Option<&'a str> {
    let date_of = |source: &String| match source.strip_prefix("record ") {
        Some(ids) => of_records(ids.split([' ', ',']), records),
        None => of_observers(source, observers),
    };
    sources.iter().filter_map(date_of).max()
}

#[cfg(test)]
mod tests {
    use crate::corpus::{Corpus, Source};

    #[test]
    fn a_rule_has_the_date_of_its_newest_observation() {
        let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
        let of_case = |clause, ids: &[&str]| {
            let records = Vec::from_iter(ids.iter().map(ToString::to_string));
            corpus.last_seen(clause, &records)
        };
        // Only the guide states this clause.
        assert_eq!(of_case("ITEM-006", &[]), None);
        assert_eq!(of_case("ITEM-006", &["21.5"]), Some("2026-09-18"));
        assert_eq!(of_case("ITEM-006", &["21.5", "24.1", "13.14"]), Some("2026-11-21"));
        assert_eq!(of_case("IMPORT-003", &[]), Some("2026"));
        let citation = corpus.clauses["EXPORT-API-018"].citation();
        assert!(citation.ends_with(", last seen on AWS 2026-07 to 2026-11)"), "{citation}");
    }
}
