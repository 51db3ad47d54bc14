//! The modes of `lookback simulate`, with the options that each does not read. Those that clap rejects already are not
//! listed.

use lookback_command::modes::Mode;
use lookback_command::modes::Unread::Only;

const SIMULATE: &[&str] = &["simulate"];

pub const MODES: &[Mode] = &[
    Mode {
        commands: SIMULATE,
        applies: |it| it.has("bugs"),
        when: "with --bugs, which shows no single run",
        unread: Only("html trace verbose"),
        refused: "",
    },
    Mode {
        commands: SIMULATE,
        applies: |it| it.has("meta"),
        when: "with --meta, which only compares event logs",
        unread: Only("save shrink-runs json verbose"),
        refused: "",
    },
    Mode {
        commands: SIMULATE,
        applies: |it| it.has("trace"),
        when: "with --trace, which shrinks nothing",
        unread: Only("shrink-runs"),
        refused: "",
    },
    Mode {
        commands: SIMULATE,
        applies: |it| it.has("seed plan"),
        when: "on the single run of --seed or --plan",
        unread: Only("jobs"),
        refused: "",
    },
];

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use lookback_command::modes::warnings;

    use super::MODES;
    use crate::simulate::Cli;

    #[test]
    fn an_option_without_effect_is_named_with_its_mode() {
        let mut parser = Cli::command();
        for mode in MODES {
            assert!(mode.unknown_names(&parser).is_empty(), "{}", mode.when);
        }
        for (options, expected) in [
            ("--bugs --json j --jobs 2", None),
            ("--seed 1 --html h --save d --json j", None),
            ("--bugs --html h", Some("--html has no effect with")),
            ("--meta --json j", Some("--json has no effect with")),
            ("--meta --save d", Some("--save has no effect with --meta")),
            ("--seed 1 --trace --save d", None),
            ("--seed 1 --trace --shrink-runs 9", Some("--shrink-runs has no effect with")),
            ("--plan p --jobs 2", Some("--jobs has no effect on")),
        ] {
            let line = format!("lookback simulate {options}");
            let matches = parser.try_get_matches_from_mut(line.split(' ')).unwrap();
            let message = match warnings(MODES, &parser, &matches) {
                Ok(all) => all.concat(),
                Err(error) => format!("error: {error}"),
            };
            let is_right = expected.map_or(message.is_empty(), |it| message.starts_with(it));
            assert!(is_right, "{options}: {message}");
        }
    }
}
