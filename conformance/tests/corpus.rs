//! Consistency checks of `corpus/`: the test cases, the clauses and records that they cite, and the known results of
//! other services.
#![cfg(test)]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use lookback_case_format::case::lint::{self, LintWarning};
use lookback_case_format::case::load;
use lookback_case_format::corpus::{Corpus, Source, Strength};
use lookback_check::check::{Selection, SmokeProfile};
use lookback_check::cli::{CheckArgs, Profile};
use lookback_check::report::paths::{self, PathsRow};
use lookback_check::report::table::{Column, MARKS, replace_section, totals};
use lookback_differential_items::known::{EvidenceClass, KnownCauses, Matchers};
use lookback_explore::report::table;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Expectations;
use serde_json::json;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn source() -> Source {
    Source::Folder(root().join("corpus"))
}

/// The text of a documentation file, such as `docs/results.md`.
fn page(name: &str) -> String {
    std::fs::read_to_string(root().join(name)).unwrap()
}

fn corpus() -> &'static Corpus {
    static CORPUS: LazyLock<Corpus> = LazyLock::new(|| Corpus::load(&source()).unwrap());
    &CORPUS
}

fn format_findings(findings: &[LintWarning]) -> String {
    findings.iter().map(|finding| format!("\n{} {}", finding.about, finding.text)).collect()
}

#[test]
fn every_case_can_be_read() {
    let corpus = corpus();
    assert!(corpus.cases.len() >= 400, "{} cases", corpus.cases.len());
}

#[test]
fn cases_pass_the_lints() {
    let findings = lint::cases(corpus());
    assert!(findings.is_empty(), "{}", format_findings(&findings));
}

#[test]
fn every_testable_requirement_in_a_complete_group_is_covered_or_exempted() {
    let findings = lint::open_clauses(corpus());
    assert!(findings.is_empty(), "{}", format_findings(&findings));
}

#[test]
fn every_recorded_aws_observation_is_cited_by_a_case_or_exempted() {
    let findings = lint::uncited_records(corpus());
    println!("records without a case:{}", format_findings(&findings));
    assert!(
        findings.is_empty(),
        "records that no case cites and that have no exemption (`later`):{}",
        format_findings(&findings)
    );
}

#[test]
fn every_operation_that_takes_the_arn_of_a_table_is_sent_one() {
    let api: serde_json::Value = serde_json::from_str(&page("corpus/api/shapes.json")).unwrap();
    let corpus = corpus();
    let files = Vec::from_iter(corpus.cases.iter().map(|it| it.source()));
    let steps = files.iter().filter_map(|it| it["steps"].as_array());
    let names_arn = |it: &&serde_json::Value| it["in"]["TableName"].as_str().is_some_and(|it| it.contains("arn"));
    let sent = Vec::from_iter(steps.flatten().filter(names_arn));
    let operations = api["operations"].as_object().unwrap().iter();
    let unsent = operations.filter(|(name, it)| {
        let shape = &api["shapes"][it["input"].as_str().unwrap_or_default()]["members"]["TableName"];
        shape.as_str().is_some_and(|it| it.starts_with("TableNameOrArn"))
            && !sent.iter().any(|it| it["call"] == **name || it["pages"] == **name)
    });
    // No record tells the name of a table that is created by its ARN, and the other needs a stream that exists.
    assert_eq!(Vec::from_iter(unsent.map(|(name, _)| name)), ["CreateTable", "UpdateKinesisStreamingDestination"]);
}

#[test]
fn the_embedded_corpus_matches_the_folder() {
    for folder in ["cases", "clauses", "paths", "profiles", "records", "stories", "targets"] {
        let built_in = Source::BuiltIn.files(folder).unwrap();
        let checked_in = source().files(folder).unwrap();
        let first_difference = built_in.iter().zip(&checked_in).find(|(left, right)| left != right);
        assert!(
            first_difference.is_none() && built_in.len() == checked_in.len(),
            "{folder}: {} and {} files, the first that differs: {:?}",
            built_in.len(),
            checked_in.len(),
            first_difference.map(|((name, _), _)| name)
        );
    }
}

#[test]
fn expectation_files_are_canonical_and_list_existing_cases() {
    let corpus = corpus();
    for name in Expectations::names(&source()).unwrap() {
        let file = Expectations::load(&source(), &name).unwrap().unwrap();
        assert_eq!(file.target, name);
        assert_eq!(source().file(&Expectations::path(&name)).unwrap().unwrap(), file.text(), "{name}");
        for (id, expected) in &file.expectations {
            assert!(corpus.cases.iter().any(|case| case.id == *id), "{name}: there is no case {id}");
            assert_ne!(expected.verdict, Verdict::Pass, "{name}: {id}");
        }
        // These files give the published scores. Only a run writes a verdict together with the checksum of its case.
        for (id, recorded) in &file.ran {
            let recorded = String::from(recorded.clone());
            let is_pass = recorded.starts_with("pass") && !recorded.contains("00000000");
            let is_explained = file.expectations.contains_key(id) || recorded.starts_with("unspecified");
            assert!(is_pass || is_explained, "{name}: {id} is {recorded}");
        }
    }
}

/// `corpus/verified` maps each check of AWS's emulator evaluation suite to the cases on the same subject.
#[test]
fn every_check_of_the_aws_evaluation_suite_is_listed_once_with_cases_or_a_reason() {
    let corpus = corpus();
    let is_case = |id: &str| corpus.cases.iter().any(|case| case.id == id);
    let folder = root().join("corpus/verified");
    let mut files_by_check = std::collections::BTreeMap::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let text = std::fs::read_to_string(&path).unwrap();
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("check\tcases"), "{path:?}");
        for line in lines {
            let (check, cases) = line.split_once('\t').expect(line);
            assert!(!cases.trim().is_empty(), "{path:?}: {check} has neither cases nor a reason");
            // A row has either case ids, which contain a slash, or a reason.
            let ids = cases.split(' ').filter(|word| word.contains('/')).count();
            assert!(ids == 0 || ids == cases.split(' ').count(), "{path:?}: {line}");
            let unknown = cases.split(' ').find(|word| word.contains('/') && !is_case(word));
            assert_eq!(unknown, None, "{path:?}: {check}");
            let previous_file = files_by_check.insert(check.to_owned(), path.clone());
            assert_eq!(previous_file, None, "{check} is listed again in {path:?}");
        }
    }
    assert!(!files_by_check.is_empty());
}

/// If a clause cites a source named MOTO, reports describe it as a test of the moto emulator that also ran against real
/// AWS. Of moto's recovery tests, only those of exports and imports ran there.
#[test]
fn only_tests_of_exports_and_imports_are_cited_from_moto() {
    for (id, clause) in corpus().clauses.clone() {
        for source in clause.sources.iter().filter(|source| source.starts_with("MOTO")) {
            let citation = format!("{id} {source}").to_lowercase();
            assert!(citation.contains("export") || citation.contains("import"), "{citation}");
        }
    }
}

/// The tags of sources that are AWS's documentation. Every other source is a measurement.
const DOCUMENTS: [&str; 8] = ["MODEL", "DOC", "DG", "DGN", "DGOLD", "CLI", "PAWS", "BLOG"];

/// The projects that measured what a source says. AWS's own verification on several accounts counts as two.
fn observers<'c>(corpus: &'c Corpus, source: &'c str) -> Vec<&'c str> {
    let mut words = source.split([' ', ',']).filter(|word| !word.is_empty());
    match words.next().unwrap() {
        "record" => {
            let records = words.filter_map(|id| corpus.records.get(id));
            let sources = records.flat_map(|record| record.source.as_deref().unwrap().split(';'));
            sources.flat_map(|source| observers(corpus, source)).collect()
        }
        "aws-emulator-evaluation-suite" => vec!["AWS", "AWS on another account"],
        "Alternator" => vec!["SCY"],
        "moto" => vec!["MOTO"],
        tag if DOCUMENTS.contains(&tag) => Vec::new(),
        tag => vec![tag],
    }
}

#[test]
fn the_strength_of_every_clause_follows_from_its_sources() {
    let corpus = corpus();
    for (_, text) in source().files("clauses").unwrap() {
        let file: serde_json::Value = serde_json::from_str(&text).unwrap();
        for written in file["clauses"].as_array().into_iter().flatten() {
            let clause = &corpus.clauses[written["id"].as_str().unwrap()];
            let is = |word: &str| written["confidence"].as_array().unwrap().contains(&json!(word));
            let sources = clause.sources.iter();
            let has_document = sources.clone().any(|it| DOCUMENTS.contains(&it.split(' ').next().unwrap()));
            let measured = sources.filter(|_| is("observed-by-others"));
            let observers: BTreeSet<&str> = measured.flat_map(|it| observers(corpus, it)).collect();
            let strength = match (is("documented") && has_document, observers.len()) {
                (true, 0) => Strength::Documented,
                (true, _) => Strength::DocumentedAndObserved,
                (false, 0) if is("ambiguous") => Strength::Ambiguous,
                (false, 0) => Strength::Inferred,
                (false, 1) => Strength::ObservedByOne,
                (false, _) => Strength::Observed,
            };
            assert_eq!(clause.strength, strength, "{}", clause.id);
        }
    }
}

/// The Rust files in a folder and below it.
fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let paths = folder.read_dir().unwrap().map(|it| it.unwrap().path());
    let files = paths.flat_map(|it| if it.is_dir() { rust_files(&it) } else { vec![it] });
    files.filter(|it| it.extension().is_some_and(|it| it == "rs")).collect()
}

#[test]
fn the_model_rejects_requests_by_clauses_that_exist_and_are_not_about_wording() {
    let mut cited = BTreeSet::new();
    for file in rust_files(&root().join("model")) {
        let text = std::fs::read_to_string(file).unwrap();
        let calls = text.split(".citing(\"").skip(1);
        cited.extend(calls.map(|it| it.split('"').next().unwrap().to_owned()));
    }
    assert!(cited.contains("ITEM-055"), "{cited:?}");
    for id in cited {
        let clause = corpus().clauses.get(&id);
        assert!(clause.is_some_and(|it| !it.is_wording), "{id}");
    }
}

/// The first clause grades a case, so a broader clause in front would make one measurement strong in this case and weak
/// in another.
#[test]
fn a_case_that_needs_a_single_measurement_is_graded_by_it() {
    let corpus = corpus();
    for case in &corpus.cases {
        let is_single = |id: &&String| corpus.clauses[*id].strength == Strength::ObservedByOne;
        let is_exempt = case.unspecified.is_some() || corpus.is_verified_by_aws(case);
        if !is_exempt && !corpus.strength(case).is_weak() {
            let single = case.clauses.iter().find(is_single);
            assert_eq!(single, None, "{}: cite this clause first, or not at all", case.id);
        }
    }
}

/// Reports link the page that a source names. The API reference has a page for each operation and each structure.
#[test]
fn every_cited_document_names_its_page() {
    let api: serde_json::Value = serde_json::from_str(&page("corpus/api/shapes.json")).unwrap();
    for (id, clause) in corpus().clauses.clone() {
        for source in &clause.sources {
            let mut words = source.split([' ', ',']);
            let (tag, name) = (words.next().unwrap(), words.next().unwrap_or_default());
            let shape = &api["shapes"][name];
            let is_page = match tag {
                "DG" | "DGN" | "DGOLD" => name.starts_with(char::is_alphabetic),
                // A word in lower case names a part of the model as a whole, which has no page.
                "MODEL" if name.starts_with(char::is_lowercase) => true,
                "DOC" | "MODEL" => {
                    let is_type = shape["type"] == "structure" || name == "AttributeValue";
                    is_type || api["operations"][name].is_object()
                }
                _ => true,
            };
            assert!(is_page, "{id}: {source}");
        }
    }
}

#[test]
fn a_case_citing_an_aws_verified_record_has_strong_evidence() {
    let mut corpus = corpus_with_case(
        r#"{"title": "t", "clauses": ["WIRE-001"], "records": ["1.1"], "steps": [{"call": "ListTables"}]}"#,
    );
    corpus.clauses.get_mut("WIRE-001").unwrap().strength = Strength::Ambiguous;
    assert!(corpus.strength(&corpus.cases[0]).is_weak());
    // A `W` among the letters of `class` means that AWS itself verified the observation: the strongest evidence.
    corpus.records.get_mut("1.1").unwrap().class = "LW".to_owned();
    assert!(!corpus.strength(&corpus.cases[0]).is_weak());
}

/// The checked-in corpus, with its test cases replaced by the one that `text` defines.
fn corpus_with_case(text: &str) -> Corpus {
    let case = load::parse("group/name", "name.json", text).unwrap();
    Corpus { cases: vec![case], ..corpus().part(|_| false) }
}

#[test]
fn lints_report_unknown_clauses_unknown_records_and_unprefixed_table_names() {
    for (clause, record, table, expected_count) in [
        ("WIRE-001", "1.1", "${case}-music", 0),
        ("WIRE-999", "1.1", "${case}-music", 1),
        ("WIRE-001", "0.0", "${case}-music", 1),
        ("WIRE-001", "1.1", "music", 1),
    ] {
        let call = json!({ "call": "CreateTable", "in": { "TableName": table } });
        let case = json!({ "title": "t", "clauses": [clause], "records": [record], "steps": [call] });
        let found = lint::cases(&corpus_with_case(&case.to_string()));
        assert_eq!(found.len(), expected_count, "{case}: {}", format_findings(&found));
    }
}

#[test]
fn lints_report_untyped_attribute_values() {
    let untyped_item = json!({ "pk": { "S": "${case}" }, "a": "x", "b": { "s": "x" }, "c": "${case}" });
    let loop_step = json!({ "each": { "n": [1] }, "do": [{ "items": "t", "lack": [untyped_item] }] });
    let case = json!({
        "title": "t",
        "clauses": ["WIRE-001"],
        "tables": { "t": { "hash": "pk:S", "items": [untyped_item] } },
        "steps": [{ "items": "t", "are": [untyped_item] }, loop_step],
    });
    let found = lint::cases(&corpus_with_case(&case.to_string()));
    // `a` and `b` are reported in each of the three uses of the item. `c` is a variable, which may expand to a typed
    // value.
    assert_eq!(found.len(), 6, "{}", format_findings(&found));
}

#[test]
fn a_case_of_the_catalogue_needs_a_clause() {
    let case = r#"{"title": "t", "steps": [{"call": "ListTables"}]}"#;
    assert!(format_findings(&lint::cases(&corpus_with_case(case))).contains("cites no clause"));
}

/// With a case that no emulator has run, too: its author needs none.
#[test]
fn the_documented_emulator_tables_match_the_expectation_files() {
    let (source, mut corpus) = (source(), corpus().clone());
    let new = r#"{"title": "t", "clauses": ["WIRE-001"], "steps": [{"call": "ListTables"}]}"#;
    corpus.cases.extend(corpus_with_case(new).cases);
    let names = Expectations::names(&source).unwrap();
    let columns: Vec<Column> = names
        .iter()
        .map(|name| {
            let known = Expectations::load(&source, name).unwrap().unwrap();
            Column::of_expectations(&corpus, &known)
        })
        .collect();
    let rows = names
        .iter()
        .map(|name| PathsRow::of_expectations(&corpus, &Expectations::load(&source, name).unwrap().unwrap()));
    let tables = [
        ("docs/results.md", MARKS, totals(&columns)),
        ("docs/results.md", paths::MARKS, paths::markdown(&rows.collect::<Vec<_>>())),
    ];
    for (name, section_markers, table) in tables {
        let page = page(name);
        let current = replace_section(&page, section_markers, &table).expect("the page has no table markers");
        assert!(page == current, "run: cargo run --release -- table --totals --into {name}");
    }
}

/// `docs/results.md` lists bugs found in emulators, as rows of `| emulators | what goes wrong | case |`.
#[test]
fn every_bug_in_the_track_record_is_still_an_expected_failure() {
    let source = source();
    let page = page("docs/results.md");
    let lines = page.lines();
    let lines = lines.skip_while(|line| !line.starts_with("| emulators |"));
    let table = lines.take_while(|line| line.starts_with('|'));
    let rows: Vec<&str> = table.skip(2).collect();
    assert!(!rows.is_empty());
    for row in rows {
        let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let &[targets, _, case] = cells.as_slice() else {
            panic!("expected three columns: {row}");
        };
        for target in targets.split(", ") {
            let known = Expectations::load(&source, target).unwrap().expect(target);
            let expected = known.expectations.get(case.trim_matches('`'));
            let verdict = expected.map(|expected| expected.verdict);
            assert_eq!(verdict, Some(Verdict::Fail), "{target}: {row}");
        }
    }
}

#[test]
fn each_profile_has_the_cases_of_the_one_before() {
    let smoke = SmokeProfile::read(&source()).unwrap();
    let selected = |profile| {
        let selection = Selection {
            is_of_promises: profile == Profile::Promises,
            smoke: (profile == Profile::Smoke).then(|| smoke.clone()),
            gate: (profile == Profile::Gate).then(|| smoke.clone()),
            ..Selection::default()
        };
        let args = CheckArgs { profile, start_cmd: Some(String::new()), ..CheckArgs::default() };
        let cases = corpus().cases.iter();
        let cases = cases.filter(|it| selection.includes(it) && args.has_time_for(it, true));
        BTreeSet::from_iter(cases.map(|it| &it.id))
    };
    for middle in [Profile::Smoke, Profile::Gate] {
        let profiles = [Profile::Promises, middle, Profile::Quick, Profile::Full];
        for [smaller, larger] in profiles.map(selected).array_windows() {
            assert_eq!(smaller.difference(larger).next(), None);
            assert!(smaller.len() < larger.len());
        }
    }
    // The gate has the rest of smoke, or else what replaces it or what it replaces.
    let (gate, replacements) = (selected(Profile::Gate), corpus().replacements());
    for id in selected(Profile::Smoke).difference(&gate) {
        let is_replaced = replacements.get(*id).is_some_and(|ids| ids.iter().all(|it| gate.contains(it)));
        let mut replaced = replacements.iter().filter(|(_, ids)| ids.contains(id)).peekable();
        let is_replacement = replaced.peek().is_some() && replaced.all(|(it, _)| gate.contains(it));
        assert!(is_replaced || is_replacement, "{id}");
    }
}

#[test]
fn the_case_of_each_real_fix_is_in_the_gate_profile() {
    let smoke = SmokeProfile::read(&source()).unwrap();
    let (corpus, fixes) = (corpus(), page("corpus/fixes.tsv"));
    let ids = fixes.lines().skip(1).map(|it| it.split('\t').nth(4).unwrap());
    for id in ids.filter(|it| *it != "none") {
        let case = corpus.cases.iter().find(|it| it.id == id);
        assert!(case.is_some_and(|it| !it.is_slow() && smoke.gate_includes(it)), "{id}");
    }
}

/// `docs/results.md` refers to `explore --known` for these.
#[test]
fn the_table_of_known_differences_names_every_undecided_cause() {
    let known = KnownCauses::all(&source()).unwrap();
    let text = table::markdown(&known);
    let measured = known.iter().filter(|target| target.measured.is_some());
    let undecided: Vec<_> = measured
        .flat_map(|target| &target.causes)
        .filter(|cause| cause.class == EvidenceClass::Undecided && cause.seen > 0)
        .collect();
    assert!(!undecided.is_empty());
    for cause in undecided {
        assert!(text.contains(&format!("- {} ({})", cause.about, cause.seen)));
    }
}

/// `lookback explore` excuses known differences between an emulator and the model. No such entry may match too broadly,
/// and each must cite evidence unless it is still classified as undecided.
#[test]
fn known_exploration_differences_have_specific_patterns_and_cite_evidence() {
    let corpus = corpus();
    for known in KnownCauses::all(&source()).unwrap() {
        Matchers::new(&known).unwrap();
        for classification in &known.causes {
            let label = format!("{}: {}", known.target, classification.about);
            let is_undecided = classification.class == EvidenceClass::Undecided;
            assert!(is_undecided || !classification.cite.is_empty(), "{label}: cites nothing");
            // Regular expressions for the location of the difference, the model's response, the target's response and
            // the request.
            let patterns = [&classification.at, &classification.model, &classification.found, &classification.request];
            let is_specific = patterns.iter().any(|pattern| pattern.is_some())
                || (!is_undecided && classification.operation.is_some());
            assert!(is_specific, "{label}: matches every difference of its kind");
            for id in &classification.cite {
                let exists = corpus.clauses.contains_key(id)
                    || corpus.records.contains_key(id)
                    || corpus.conflicts.contains_key(id);
                assert!(exists, "{label}: cites {id}, which is not in the corpus");
            }
        }
    }
}

#[test]
fn saved_exploration_programs_are_valid_cases() {
    for (path, text) in source().files("traces").unwrap() {
        if path.ends_with(".verdict.json") {
            continue;
        }
        let case = load::parse(&path, &path, &text).unwrap_or_else(|error| panic!("{error:?}"));
        assert!(!case.steps.is_empty(), "{path}");
    }
}
