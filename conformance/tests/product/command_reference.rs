//! Writes docs/reference/commands.md from clap's definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use clap::{Arg, ArgAction, Command};

/// Checks the part of `page` between its markers, or writes it if `LOOKBACK_UPDATE_DOCS` is set.
pub fn assert_current(page: &Path, mut commands: Vec<&Command>) {
    commands.sort_by_key(|it| it.get_name());
    let mut reference = Reference::default();
    for command in commands {
        reference.add_command("lookback", command);
    }
    let markers = ("<!-- lookback:begin -->\n", "\n<!-- lookback:end -->");
    let text = std::fs::read_to_string(page).unwrap();
    let current = lookback_command::replace_section(&text, markers, &reference.text).unwrap();
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        std::fs::write(page, current).unwrap();
        return;
    }
    let first_difference = current.lines().zip(text.lines()).find(|(a, b)| a != b);
    assert!(current == text, "run this test with LOOKBACK_UPDATE_DOCS=1: {first_difference:#?}");
}

#[derive(Default)]
struct Reference {
    text: String,
    /// For each table of options, the first command that has it. Later ones link there.
    first_with_table: BTreeMap<BTreeSet<String>, String>,
}

impl Reference {
    fn add_command(&mut self, parent: &str, command: &Command) {
        let name = format!("{parent} {}", command.get_name());
        let about = command.get_long_about().or(command.get_about()).unwrap();
        let usage = command.clone().bin_name(&name).render_usage().to_string();
        let about = prose(about.to_string().trim_end_matches('.'));
        write!(self.text, "\n## {name}\n\n{about}.\n\n```text\n{usage}\n```\n").unwrap();

        let options = Vec::from_iter(command.get_arguments().filter(|it| !it.is_hide_set()));
        let mut headings = vec![None];
        for heading in options.iter().map(|it| it.get_help_heading()) {
            if !headings.contains(&heading) {
                headings.push(heading);
            }
        }
        for heading in headings {
            let below = options.iter().filter(|it| it.get_help_heading() == heading);
            self.add_table(&name, heading, below.map(|it| row(it)).collect());
        }

        let footer = command.get_after_long_help().or(command.get_after_help());
        for paragraph in footer.unwrap_or_default().to_string().split_terminator("\n\n") {
            self.add_paragraph(paragraph);
        }
        for subcommand in command.get_subcommands() {
            self.add_command(&name, subcommand);
        }
    }

    fn add_table(&mut self, command: &str, heading: Option<&str>, rows: Vec<String>) {
        if rows.is_empty() {
            return;
        }
        if let Some(heading) = heading {
            let first = self.first_with_table.entry(rows.iter().cloned().collect());
            let first = first.or_insert_with(|| command.to_owned());
            write!(self.text, "\n**{heading}:**").unwrap();
            if first != command && rows.len() > 1 {
                let anchor = first.replace(' ', "-");
                writeln!(self.text, " as for [`{first}`](#{anchor}).").unwrap();
                return;
            }
            self.text.push('\n');
        }
        let rows = rows.concat();
        write!(self.text, "\n| option | meaning |\n| --- | --- |\n{rows}").unwrap();
    }

    /// In help texts, indented lines are laid out by hand.
    fn add_paragraph(&mut self, paragraph: &str) {
        let (indented, text): (Vec<_>, Vec<_>) = paragraph.lines().partition(|it| it.starts_with("  "));
        if !text.is_empty() {
            writeln!(self.text, "\n{}", prose(&text.join(" "))).unwrap();
        }
        if !indented.is_empty() {
            let lines = Vec::from_iter(indented.iter().map(|it| it.replacen("  ", "", 1)));
            writeln!(self.text, "\n```text\n{}\n```", lines.join("\n")).unwrap();
        }
    }
}

fn row(option: &Arg) -> String {
    let takes_value = matches!(option.get_action(), ArgAction::Set | ArgAction::Append);
    let mut words = Vec::from_iter(option.get_short().map(|it| format!("-{it},")));
    words.extend(option.get_long().map(|it| format!("--{it}")));
    if takes_value {
        let name = option.get_value_names().and_then(<[_]>::first);
        words.push(name.map_or(option.get_id().as_str().to_uppercase(), |it| it.to_string()));
    }

    let help = option.get_long_help().or(option.get_help());
    let help = help.unwrap_or_default().to_string();
    let mut lines = Vec::from_iter(help.lines().filter(|it| !it.is_empty()).map(help_line));
    if takes_value && !option.is_hide_possible_values_set() {
        let values = option.get_possible_values();
        lines.extend(values.iter().filter(|it| !it.is_hide_set()).map(|value| {
            let name = value.get_name();
            match value.get_help() {
                Some(help) => format!("`{name}`: {}", prose(&help.to_string())),
                None => format!("`{name}`"),
            }
        }));
    }
    let aliases = option.get_visible_aliases().unwrap_or_default();
    lines.extend(aliases.iter().map(|it| format!("Also `--{it}`")));
    let defaults = option.get_default_values().iter();
    let defaults = Vec::from_iter(defaults.map(|it| it.to_string_lossy()));
    if !defaults.is_empty() && !option.is_hide_default_value_set() {
        lines.push(format!("Default: {}", defaults.join(",")));
    }
    let [name, meaning] = [words.join(" "), lines.join("<br>")].map(|it| it.replace('|', "\\|"));
    format!("| `{name}` | {meaning} |\n")
}

/// A line of an option's help: a named value in a list, or a text that may end with `[default: …]`.
fn help_line(line: &str) -> String {
    let listed = line.strip_prefix("- ").and_then(|it| it.split_once(": "));
    let aligned = || line.strip_prefix("  ")?.split_once(' ');
    if let Some((name, meaning)) = listed.or_else(aligned) {
        return format!("`{name}`: {}", prose(meaning.trim()));
    }
    match line.split_once("[default: ") {
        Some((text, default)) => {
            let text = prose(text.trim_end());
            let separator = if text.is_empty() { "" } else { "<br>" };
            let default = prose(default.trim_end_matches(']'));
            format!("{text}{separator}Default: {default}")
        }
        None => prose(line),
    }
}

/// Turns the names of pages into links, and options and whatever else Markdown would misread into code.
fn prose(text: &str) -> String {
    let word = |word: &str| {
        let bare = word.trim_start_matches('(').trim_end_matches([')', ',', ';', ':', '.']);
        let marked = match bare.strip_prefix("docs/") {
            Some(page) => format!("[{page}](../{page})"),
            None if bare.starts_with("--") || bare.contains(['*', '<', '_', '~']) => {
                format!("`{bare}`")
            }
            None => return word.to_owned(),
        };
        word.replacen(bare, &marked, 1)
    };
    // Every second part is code already.
    let parts = text.split('`').enumerate().map(|(index, part)| match index % 2 {
        0 => Vec::from_iter(part.split(' ').map(word)).join(" "),
        _ => part.to_owned(),
    });
    Vec::from_iter(parts).join("`")
}
