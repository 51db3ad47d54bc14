//! Keeps `-h` short.
//!
//! clap wraps each line of a help text to the terminal, and never joins lines. So a paragraph is one line of its string
//! (end source lines with `\`), a blank line separates paragraphs, and an indented line, such as an example, has at
//! most 80 columns.

use clap::Command;

/// Hides options that have a help heading from `-h`, so that it fits on a screen. `--help` still shows them.
pub fn with_short_help(command: Command) -> Command {
    command
        .mut_args(|option| {
            let is_rare = option.get_help_heading().is_some();
            option.hide_short_help(is_rare)
        })
        .mut_subcommands(with_short_help)
}

#[cfg(test)]
mod tests {
    use clap::{Arg, ArgAction};

    use super::*;

    #[test]
    fn short_help_hides_options_with_a_heading() {
        let flag = |name: &'static str| Arg::new(name).long(name).action(ArgAction::SetTrue);
        let inner = Command::new("inner").arg(flag("common")).arg(flag("rare").help_heading("Details"));
        let mut command = with_short_help(Command::new("outer").subcommand(inner));
        let inner = command.find_subcommand_mut("inner").unwrap();
        let (short, long) = (inner.render_help(), inner.render_long_help());
        let (short, long) = (short.to_string(), long.to_string());
        assert!(short.contains("--common") && !short.contains("--rare"));
        assert!(long.contains("--common") && long.contains("Details:\n"));
        assert!(long.contains("--rare"));
    }
}
