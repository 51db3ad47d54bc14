//! Checks the commands, links and figures in the README and docs/, and the layout of the help.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lookback_bench::table;
use lookback_checker::{Contract, Options, history, judge};
use lookback_conformance::cli::args::Cli;

/// Shell tokens that end a command.
const COMMAND_TERMINATORS: [&str; 5] = ["&&", "||", "|", ">", ";"];

/// How to regenerate the benchmark tables in the documentation.
const REGENERATE_HINT: &str = "run `lookback bench --report docs/data/benchmarks.json --into docs/results.md`";

/// The path and text of each Markdown file in the repository root, `docs` with its folders, and `corpus`.
fn pages() -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let folders = ["", "docs", "docs/tools", "docs/reference", "corpus"].map(|it| root.join(it));
    let files = folders.iter().flat_map(|it| std::fs::read_dir(it).unwrap());
    let files = files.map(|file| file.unwrap().path());
    let pages = files.filter(|path| path.extension().is_some_and(|it| it == "md"));
    let pages = pages.map(|path| (path.clone(), std::fs::read_to_string(path).unwrap()));
    pages.collect()
}

/// The lines of a page's shell blocks, with continuation lines joined.
fn shell_lines(page: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut in_shell = false;
    for line in page.replace("\\\n", " ").lines() {
        match line.strip_prefix("```") {
            Some(language) => in_shell = !in_shell && language == "sh",
            None if in_shell => lines.push(line.to_owned()),
            None => {}
        }
    }
    lines
}

/// The arguments of `lookback` in a shell line, whether it is started directly or through `cargo run`.
fn arguments(line: &str) -> Option<Vec<String>> {
    let line = line.replace("$AWS_ENDPOINT_URL", "http://127.0.0.1:8000");
    let line = line.replace("$BEFORE", "1800000000");
    let point = "arn:aws:backup:us-east-1:111122223333:recovery-point:1";
    let line = ["$BACKUP_ARN", "$POINT", "$COPY"].iter().fold(line, |line, name| line.replace(name, point));
    let line = line.replace("$ROLE", "arn:aws:iam::111122223333:role/backup");
    let line = line.replace("$(conformance/peers/peer command", "PORT={port} (");
    let words = shlex::split(&line)?;
    let words: Vec<String> = words.into_iter().take_while(|it| !COMMAND_TERMINATORS.contains(&it.as_str())).collect();
    let program_index = words.iter().position(|it| it == "lookback");
    let cargo_separator = || {
        let is_run = words.starts_with(&["cargo".to_owned(), "run".to_owned()]);
        let is_other_binary = words.iter().any(|it| it == "-p" || it == "--bin");
        (is_run && !is_other_binary).then(|| words.iter().position(|it| it == "--"))?
    };
    let program_index = program_index.or_else(cargo_separator)?;
    Some(words.get(program_index + 1..)?.to_vec())
}

#[test]
fn every_documented_command_parses() {
    let mut count = 0;
    for (path, page) in pages() {
        for line in shell_lines(&page) {
            let Some(arguments) = arguments(&line) else {
                continue;
            };
            count += 1;
            let words = std::iter::once("lookback".to_owned()).chain(arguments);
            if let Err(error) = Cli::parser().try_get_matches_from(words) {
                assert!(!error.use_stderr(), "{}: {line}\n{error}", path.display());
            }
        }
    }
    assert!(count > 40, "only {count} commands were found");
}

#[test]
fn the_reference_of_commands_is_current() {
    let parser = Cli::parser();
    let commands = parser.get_subcommands();
    let commands = commands.filter(|it| !it.is_hide_set());
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/commands.md");
    crate::command_reference::assert_current(&page, commands.collect());
}

/// The anchors that GitHub gives the headings of a page.
fn anchors(page: &str) -> Vec<String> {
    let headings = page.lines().filter(|it| it.starts_with('#'));
    let anchor = |heading: &str| {
        let words = heading.trim_start_matches(['#', ' ']).to_lowercase();
        let is_kept = |it: char| it.is_alphanumeric() || " -_".contains(it);
        words.replace(|it| !is_kept(it), "").replace(' ', "-")
    };
    headings.map(anchor).collect()
}

#[test]
fn every_linked_file_and_heading_exists() {
    let (mut count, mut broken) = (0, Vec::new());
    for (path, page) in pages() {
        let links = page.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            count += 1;
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => path.clone(),
                _ => path.parent().unwrap().join(file),
            };
            let has_anchor = || {
                let headings = anchors(&std::fs::read_to_string(&target).unwrap());
                headings.iter().any(|it| it == anchor)
            };
            if !(target.exists() && (anchor.is_empty() || has_anchor())) {
                broken.push(format!("{}: {link}", path.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
    assert!(count > 40, "only {count} links were found");
}

/// A debug assertion in any other crate would never be evaluated.
#[test]
fn the_crates_with_debug_assertions_are_tested_with_them() {
    fn asserts(path: &Path) -> bool {
        match std::fs::read_dir(path) {
            Ok(mut entries) => entries.any(|it| asserts(&it.unwrap().path())),
            Err(_) => std::fs::read_to_string(path).is_ok_and(|it| it.contains("debug_assert")),
        }
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let manifest = std::fs::read_to_string(root.join("Cargo.toml")).unwrap();
    let (_, overrides) = manifest.split_once("[profile.dev.package]").unwrap();
    let overrides = overrides.split("\n\n").next().unwrap();
    let library = regex::Regex::new(r#"(?m)^(\S+) = \{ path = "(.*?)""#).unwrap();
    let with_assertions = library.captures_iter(&manifest).filter(|it| asserts(&root.join(&it[2]).join("src")));
    let listed = overrides
        .lines()
        .filter(|it| it.contains("debug-assertions = true"))
        .map(|it| it.split(['.', ' ']).next().unwrap().to_owned());
    assert_eq!(BTreeSet::from_iter(with_assertions.map(|it| it[1].to_owned())), BTreeSet::from_iter(listed));
}

/// Another feature of one dependency would compile it again, and with it everything above it.
#[test]
fn cargo_test_reuses_the_dependencies_of_both_programs() {
    let tree = |options: &str| {
        let mut cargo = std::process::Command::new(env!("CARGO"));
        cargo.args("tree --frozen --prefix none --format {p}|{f}".split(' ').chain(options.split(' ')));
        let output = cargo.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("..")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8(output.stdout).unwrap().replace(" (*)", "");
        BTreeSet::from_iter(text.lines().map(str::to_owned))
    };
    let package = |line: &str| line.split('|').next().unwrap().to_owned();
    let program = tree("--edges normal --package lookback-conformance --package lookback-simulate");
    let program = BTreeSet::from_iter(program.iter().map(|it| package(it)));
    let (of_run, of_tests) = (tree("--edges normal"), tree("--edges normal,dev"));
    let changed = of_run.difference(&of_tests).map(|it| package(it));
    // `explore --sdk` is worth a second build of that crate: the SDK takes minutes.
    let changed = changed.filter(|it| program.contains(it) && !it.starts_with("lookback-explore "));
    assert_eq!(Vec::from_iter(changed), [""; 0], "turn their features on in conformance/tests/fuzz/Cargo.toml");
}

#[test]
fn the_history_of_the_tour_gives_its_witness() {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/architecture.md")).unwrap();
    let file = include_str!("../../../../corpus/traces/backup-lacks-a-write-of-a-minute-before.jsonl");
    let block = |fence: &str| page.split(fence).nth(1).unwrap().split("```").next().unwrap();
    assert!(file.contains(block("```jsonl\n")));

    let history = history::read(file.as_bytes()).unwrap();
    let verdict = judge(&history, &Contract::dynamodb(), &Options::default());
    let shown = block("```text\n").trim_end().replace('\n', " ");
    assert_eq!(verdict.violations[0].witness.summary, shown);
    // The writes decide what the item had to be, whatever the backup shows.
    assert_eq!((verdict.decided.one_value, verdict.decided.absent), (1, 0));
}

/// The assumed height of a terminal.
const SCREEN_LINES: usize = 45;

#[test]
fn short_help_fits_a_screen() {
    let parser = Cli::parser();
    let commands = parser.get_subcommands().cloned();
    for command in commands.chain([parser.clone()]) {
        let help = command.term_width(100).render_help().to_string();
        let lines = help.lines().count();
        assert!(lines <= SCREEN_LINES, "{lines} lines:\n{help}");
    }
}

/// The width of the narrowest terminal that the help is written for.
const SCREEN_COLUMNS: usize = 80;

/// The lines of a help text that clap breaks badly: prose that is already wrapped, and indented lines that are too
/// wide.
fn badly_wrapped_lines(text: &str) -> Vec<&str> {
    let is_prose = |line: &str| !line.is_empty() && !line.starts_with(' ');
    let next_lines = text.lines().skip(1).chain([""]);
    text.lines()
        .zip(next_lines)
        .filter(|&(line, next)| {
            if is_prose(line) {
                is_prose(next) && !next.starts_with("- ")
            } else {
                line.chars().count() > SCREEN_COLUMNS
            }
        })
        .map(|(line, _)| line)
        .collect()
}

#[test]
fn help_texts_wrap_cleanly() {
    let long = "word ".repeat(20);
    assert_eq!(badly_wrapped_lines("one,\ntwo."), ["one,"]);
    assert_eq!(badly_wrapped_lines(&format!("  {long}")).len(), 1);
    assert!(badly_wrapped_lines(&format!("{long}\n\nExamples:\n  a \\\n    b")).is_empty());

    let mut problems = Vec::new();
    let mut commands = vec![Cli::parser()];
    while let Some(command) = commands.pop() {
        commands.extend(command.get_subcommands().cloned());
        let own_texts =
            [command.get_about(), command.get_long_about(), command.get_after_help(), command.get_after_long_help()];
        let option_texts = command.get_arguments().flat_map(|option| [option.get_help(), option.get_long_help()]);
        for text in own_texts.into_iter().chain(option_texts).flatten() {
            for line in badly_wrapped_lines(&text.to_string()) {
                problems.push(format!("{}: {line}", command.get_name()));
            }
        }
    }
    assert!(
        problems.is_empty(),
        "write a paragraph as one line, and keep indented lines within {SCREEN_COLUMNS} columns:\n{}",
        problems.join("\n")
    );
}

/// The text between `<!-- name:begin -->` and `<!-- name:end -->`.
fn marked_section<'p>(page: &'p str, name: &str) -> Option<&'p str> {
    let (_, rest) = page.split_once(&format!("<!-- {name}:begin -->\n"))?;
    rest.split_once(&format!("<!-- {name}:end -->")).map(|(text, _)| text)
}

#[test]
fn documented_benchmark_figures_match_the_measurements() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let read = |name: &str| std::fs::read_to_string(root.join(name)).unwrap();
    let report = lookback_bench::report::Report::read(&read("docs/data/benchmarks.json")).unwrap();
    let headline = table::headline(&report);
    let page = read("docs/results.md");
    let shown = marked_section(&page, "speed");
    assert_eq!(shown, Some(headline.as_str()), "{REGENERATE_HINT}");
    let conditions = table::measured(&report);
    assert!(page.contains(&conditions), "docs/results.md must say: {conditions}");
}
