//! The list of commands in `lookback --help`, grouped by job. clap has headings for options only.

use std::fmt::Write as _;

use clap::Command;
use clap::builder::StyledStr;

const JOBS: [(&str, &[&str]); 4] = [
    ("Main commands", &["check", "simulate", "explore", "soak", "bench"]),
    ("Test your own recovery", &["serve", "rehearse", "drill", "verify-export"]),
    ("Read results", &["history", "compare", "triage", "table"]),
    ("Utilities", &["sweep", "cases", "schema", "health", "completions", "man"]),
];

/// Replaces the single list of subcommands in the help of `program`.
pub(super) fn with_commands_by_job(program: Command) -> Command {
    let styles = program.get_styles();
    let (heading, literal) = (styles.get_header(), styles.get_literal());
    let mut template = StyledStr::from("{about}\n\n{usage-heading} {usage}\n");
    // Writing to a string cannot fail.
    for (job, names) in JOBS {
        let _ = writeln!(template, "\n{heading}{job}:{heading:#}");
        for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
            let (name, about) = (command.get_name(), command.get_about());
            let about = about.cloned().unwrap_or_default();
            let _ = writeln!(template, "  {literal}{name:15}{literal:#}{about}");
        }
    }
    let _ = write!(template, "\n{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}

#[cfg(test)]
mod tests {
    use crate::cli::args::Cli;

    #[test]
    fn the_help_begins_with_the_promises_and_the_commands_that_check_them() {
        let help = Cli::parser().term_width(1_000).render_help().to_string();
        let (first_line, rest) = help.split_once('\n').unwrap();
        for promise in ["minute", "survive", "35 days", "rate limits", "point-in-time", "exports"] {
            assert!(first_line.contains(promise), "{first_line}");
        }
        assert!(rest.find("\n  simulate ") < rest.find("\n  explore "), "{help}");
    }

    #[test]
    fn the_help_lists_exactly_the_commands_that_are_not_hidden() {
        let help = Cli::parser().render_help().to_string();
        for command in Cli::parser().get_subcommands() {
            let is_listed = help.contains(&format!("\n  {:15}", command.get_name()));
            assert_eq!(is_listed, !command.is_hide_set(), "{}", command.get_name());
        }
    }
}
