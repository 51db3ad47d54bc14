//! Prints the requirements of one recovery path (`cases --path`) or one rule (`check --explain`) for implementers.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Clause, Corpus, CorpusError, Source};
use lookback_findings::finding::RecoveryPath;
use serde::Deserialize;

use crate::check::path_rules;

/// A file of `corpus/paths`. A path without files has none.
#[derive(Default, Deserialize)]
struct Outline {
    #[serde(default)]
    files: Vec<SampleObject>,
}

/// An object in S3. The text is what it holds once it is decompressed.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SampleObject {
    key: String,
    text: String,
}

impl Outline {
    fn read(source: &Source, path: RecoveryPath) -> Result<Self, CorpusError> {
        let file = format!("paths/{}.json", path.name());
        // A user's own corpus need not have these files.
        let Some(text) = source.file(&file)?.or(Source::BuiltIn.file(&file)?) else {
            return Ok(Self::default());
        };
        serde_json::from_str(&text)
            .map_err(|error| CorpusError::Malformed { path: source.display(&file), reason: error.to_string() })
    }
}

/// The clauses of a path with their cases, and samples of its files. What brings the items back comes first.
///
/// # Errors
/// The path's file in the corpus is unreadable or malformed.
pub fn of_path(source: &Source, corpus: &Corpus, path: RecoveryPath) -> Result<String, CorpusError> {
    let outline = Outline::read(source, path)?;
    let rules = path_rules::of(corpus, path);
    let samples = outline.files.iter().map(|SampleObject { key, text }| {
        let lines = text.lines().map(|line| format!("  {line}\n"));
        match text.is_empty() {
            true => format!("{key} (empty)\n"),
            false => format!("{key}\n{}", String::from_iter(lines)),
        }
    });
    let mut parts = Vec::new();
    for of_stage in rules.chunk_by(|one, next| one.stage == next.stage) {
        let text = String::from_iter(of_stage.iter().map(|it| entry(it.clause, &it.cases)));
        parts.extend(of_stage.first().map(|it| (it.stage.title(), text)));
    }
    if !outline.files.is_empty() {
        let title = "its files in S3; those that end in .gz are shown decompressed";
        parts.insert(parts.len().min(1), (title, String::from_iter(samples)));
    }
    let parts = (1..).zip(parts).map(|(number, (title, text))| {
        let name = path.display_name();
        format!("== {name}, part {number}: {title}\n\n{}\n\n", text.trim_end())
    });
    Ok(String::from_iter(parts)
        + "lookback check --explain takes a clause, for its sources, or a case, for its requests.\n")
}

/// A clause with its cases and its evidence; `None` if no clause has this id.
pub fn of_clause(corpus: &Corpus, id: &str) -> Option<String> {
    let clause = corpus.clauses.get(&id.to_ascii_uppercase())?;
    let records = cases_of(corpus, clause).flat_map(|it| it.records.iter().cloned());
    let evidence = crate::report::citation_lines(corpus, &clause.id, &Vec::from_iter(records));
    let evidence = String::from_iter(evidence.iter().map(|line| format!("  {line}\n")));
    let strength = clause.strength.words();
    Some(format!("{}evidence: {strength}\n{evidence}", entry(clause, &Vec::from_iter(cases_of(corpus, clause)))))
}

fn cases_of<'a>(corpus: &'a Corpus, clause: &'a Clause) -> impl Iterator<Item = &'a Case> {
    let cites = |case: &&Case| case.clauses.contains(&clause.id);
    corpus.cases.iter().filter(cites)
}

fn entry(clause: &Clause, cases: &[&Case]) -> String {
    let weak = match clause.strength.is_weak() {
        true => " (weak evidence)",
        false => "",
    };
    let facts = String::from_iter(clause.facts.iter().map(|it| format!("  {it}\n")));
    let mut cases = cases.to_vec();
    // The cases of one file differ only in their datasets, which their titles name after a colon.
    let subject = |case: &Case| case.title.split(':').next().map(str::to_owned);
    cases.dedup_by(|a, b| a.has_generated_data() && subject(a) == subject(b));
    let cases = cases.iter().map(|it| format!("  - {}: {}\n", it.id, it.title));
    format!("{}{weak}: {}\n{facts}{}\n", clause.id, clause.statement, String::from_iter(cases))
}

#[cfg(test)]
mod tests {
    use lookback_formats::Format;

    use super::*;

    #[test]
    fn each_path_begins_with_its_items_and_has_readable_samples() {
        let (source, mut sample_count) = (Source::BuiltIn, 0);
        let corpus = lookback_case_format::corpus::shared().unwrap();
        for path in RecoveryPath::ALL {
            let text = of_path(&source, corpus, path).unwrap();
            let first_part = text.split(", part 2: ").next().unwrap();
            let guarantee = format!("\n{}: ", path.guarantee_clause());
            assert!(first_part.contains(&guarantee), "{path:?}");
            let outline = Outline::read(&source, path).unwrap();
            for SampleObject { key, text } in &outline.files {
                let format = match key {
                    it if it.ends_with(".ion.gz") || it == "ion/items" => Format::Ion,
                    it if it.ends_with(".json.gz") || it == "json/items" => Format::DynamoDbJson,
                    _ => continue,
                };
                for line in text.lines() {
                    format.read_record(line.as_bytes()).unwrap();
                    sample_count += 1;
                }
            }
        }
        assert_eq!(sample_count, 18);
    }

    #[test]
    fn a_clause_is_shown_with_its_cases_and_sources() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        insta::assert_snapshot!(of_clause(corpus, "export-format-004").unwrap());
        assert_eq!(of_clause(corpus, "export-format/ion-lines"), None);
    }
}
