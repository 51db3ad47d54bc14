//! Describes the evidence for a case: the sources of its clause, then its records.

use lookback_case_format::corpus::Corpus;
use lookback_case_format::corpus::record::Record;

use super::links;

/// Where a reader finds a record by its id.
const RECORDS_FOLDER: &str = "Lookback's corpus/records";

/// The tags of sources in clauses, and their full names.
const SOURCES: [(&str, &str); 12] = [
    ("ACK", "live measurements of the AWS controllers for Kubernetes"),
    ("BLOG", "AWS Database Blog"),
    ("CLI", "AWS CLI reference"),
    ("DATA", "files of real exports"),
    ("DG", "Developer Guide"),
    ("DGN", "Developer Guide"),
    ("DGOLD", "Developer Guide, earlier edition"),
    ("DOC", "API Reference"),
    ("MODEL", "API model"),
    ("MOTO", "tests of moto that ran against the service"),
    ("PAWS", "R package paws"),
    ("SCY", "tests of ScyllaDB Alternator that ran against the service"),
];

/// How an observation of DynamoDB was obtained, by the letter in its `class`.
const CLASSES: [(char, &str); 5] = [
    ('W', "verified by AWS"),
    ('L', "recorded live"),
    ('V', "verified against the service"),
    ('A', "run against the service"),
    ('D', "documented"),
];

/// One line for each source of `clause` and each of `records`, each followed by its link, if any.
pub(crate) fn citation_lines(corpus: &Corpus, clause: &str, records: &[String]) -> Vec<String> {
    let clause = corpus.clauses.get(clause).into_iter();
    let record_link = |id: &str| links::source_url(corpus.records.get(id)?.source.as_deref()?);
    let sources = clause.flat_map(|clause| &clause.sources).flat_map(|source| {
        let record = source.strip_prefix("record ").and_then(|ids| ids.split([' ', ',']).next());
        [Some(expand_source_tag(source)), record.map_or_else(|| links::source_url(source), record_link)]
    });
    let cited = records.iter().flat_map(|id| [describe_citation(corpus, id), record_link(id)]);
    let mut emitted = std::collections::BTreeSet::new();
    sources.chain(cited).flatten().filter(|line| emitted.insert(line.clone())).collect()
}

/// Some facts only name a situation, whose outcome is among the exact values.
fn observation(record: &Record) -> String {
    match &record.exact {
        Some(exact) => format!("{}: {exact}", record.fact),
        None => record.fact.clone(),
    }
}

/// Replaces the tag at the start of a source with its full name.
fn expand_source_tag(source: &str) -> String {
    let (tag, locator) = source.split_once(' ').unwrap_or((source, ""));
    match SOURCES.iter().find(|(known, _)| *known == tag) {
        Some((_, name)) if locator.is_empty() => (*name).to_owned(),
        Some((_, name)) => format!("{name}: {locator}"),
        None if tag == "record" => {
            format!("DynamoDB's recorded behaviour: {locator} in {RECORDS_FOLDER}")
        }
        None => source.to_owned(),
    }
}

/// Describes an observation of DynamoDB, or a contradiction between observations, in one line.
fn describe_citation(corpus: &Corpus, id: &str) -> Option<String> {
    if let Some(record) = corpus.records.get(id) {
        let class = CLASSES.iter().find(|(letter, _)| record.class.contains(*letter));
        let class = class.map_or("contested", |(_, description)| description);
        return Some(format!("DynamoDB's behaviour, {class}: {} ({id} in {RECORDS_FOLDER})", observation(record)));
    }
    let conflict = corpus.conflicts.get(id)?;
    Some(format!("sources disagree: {} (conflict {id})", conflict.question))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_tag_is_expanded() {
        assert_eq!(expand_source_tag("DOC"), "API Reference");
        assert_eq!(expand_source_tag("DG Restore.Tutorial"), "Developer Guide: Restore.Tutorial");
        assert_eq!(expand_source_tag("another source"), "another source");
    }
}
