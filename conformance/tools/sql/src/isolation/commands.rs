//! Reads in a profile's commands whether they isolate their copies. A copy harms its source from its first moment, so
//! this has to be known before one is started.

use std::collections::BTreeSet;
use std::path::Path;

use lookback_checker::Contract;

use super::{ISOLATED_MARKER, ISOLATING_SETTINGS, ISOLATION_HINT};
use crate::connection::secrets::redact;
use crate::profile::{ArtefactCommands, Profile};

const VARIABLE: &str = "$LB_ISOLATE";
/// The kind whose copies are loaded from a dump, and so inherit no settings.
const DUMP: &str = "export";
/// Larger files are not taken for scripts.
const SCRIPT_BYTES_MAX: u64 = 1024 * 1024;

/// The simple commands of some scripts, without comments, quotes and braces.
#[derive(Default)]
struct Commands(Vec<String>);

impl Commands {
    /// Includes the shell scripts that they name by a path.
    fn of<'s>(scripts: impl IntoIterator<Item = &'s String>, folder: Option<&Path>) -> Self {
        let (mut all, mut visited) = (Self::default(), BTreeSet::new());
        let mut pending = Vec::from_iter(scripts.into_iter().cloned());
        while let Some(script) = pending.pop() {
            for line in script.replace("\\\n", " ").lines() {
                let words = line.split_whitespace();
                let words = words.take_while(|word| !word.starts_with('#'));
                let line = Vec::from_iter(words).join(" ");
                let line = line.replace(['"', '\'', '{', '}'], "");
                for command in line.split([';', '|', '&']) {
                    let paths = command.split(' ').filter_map(|it| Some(folder?.join(it)));
                    let new_paths = paths.filter(|path| visited.insert(path.clone()));
                    pending.extend(new_paths.filter_map(|path| read_script(&path)));
                    all.0.push(command.trim().to_owned());
                }
            }
        }
        all
    }

    fn of_artefact(commands: &ArtefactCommands, profile: &Profile) -> Self {
        let scripts = commands.prepare.iter().chain(&commands.take);
        Self::of(scripts.chain([&commands.restore]), profile.folder.as_deref())
    }

    fn mention(&self, text: &str) -> bool {
        self.0.iter().any(|command| command.contains(text))
    }

    /// Whether they say that the copies inherit nothing that could harm: by the marker, or by making a new server.
    fn need_no_options(&self) -> bool {
        self.mention(&format!("$LB_OUT/{ISOLATED_MARKER}")) || self.0.iter().any(|command| runs(command, "initdb"))
    }

    fn first_harmful(&self) -> Option<&String> {
        let mut commands = self.0.iter().filter(|_| !self.need_no_options());
        commands.find(|command| match command.split_once(VARIABLE) {
            Some((_, later_options)) => undo_isolation(later_options),
            None => starts_server(command),
        })
    }
}

fn read_script(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok()?;
    let is_small_file = metadata.is_file() && metadata.len() <= SCRIPT_BYTES_MAX;
    let text = is_small_file.then(|| std::fs::read_to_string(path).ok())??;
    (text.starts_with("#!") || path.extension().is_some_and(|it| it == "sh")).then_some(text)
}

fn runs(command: &str, program: &str) -> bool {
    let mut names = command.split(' ').filter_map(|it| it.rsplit('/').next());
    names.any(|name| name == program)
}

fn starts_server(command: &str) -> bool {
    let mut words = command.split(' ');
    (runs(command, "pg_ctl") || runs(command, "pg_ctlcluster"))
        && words.any(|word| word == "start" || word == "restart")
}

/// The last value of a setting wins.
fn undo_isolation(options: &str) -> bool {
    let mut settings = options.split(' ').filter_map(|it| it.split_once('='));
    settings.any(|(name, value)| {
        let name = name.trim_start_matches("-c").trim_start_matches('-');
        let mut isolating = ISOLATING_SETTINGS.iter();
        isolating.any(|it| it.0 == name.replace('-', "_") && it.1 != value)
    })
}

/// The kinds that restore into another server than the source.
fn copying<'p>(profile: &'p Profile, contract: &Contract) -> impl Iterator<Item = &'p ArtefactCommands> {
    let is_in_place = |kind: &str| contract.promise(kind).is_some_and(|it| it.in_place);
    let artefacts = profile.artefacts.iter();
    artefacts.filter(move |it| !is_in_place(&it.kind))
}

/// Rejects a profile with a command that starts a copy without `$LB_ISOLATE`, or overrides it.
///
/// # Errors
/// The message, which quotes that command.
pub fn check_commands(profile: &Profile, contract: &Contract) -> Result<(), String> {
    // The start of the run's own server may write a script that starts the copies.
    let start = profile.server.iter().map(|it| &it.start);
    let mut of_server = Commands::of(start, profile.folder.as_deref());
    of_server.0.retain(|command| command.contains("$LB_OUT"));
    let of_artefacts = copying(profile, contract).map(|it| Commands::of_artefact(it, profile));
    for commands in of_artefacts.chain([of_server]) {
        if let Some(command) = commands.first_harmful() {
            return Err(format!(
                "nothing was restored, because `{}` does not isolate the copy from its source; {ISOLATION_HINT}",
                redact(command)
            ));
        }
    }
    Ok(())
}

/// The first kind of which the commands do not show how its copies are isolated, as when a program of the user's starts
/// them.
pub fn first_unclear<'p>(profile: &'p Profile, contract: &Contract) -> Option<&'p str> {
    let mut physical = copying(profile, contract).filter(|it| it.kind != DUMP);
    let unclear = physical.find(|artefact| {
        let commands = Commands::of_artefact(artefact, profile);
        !commands.mention(VARIABLE) && !commands.need_no_options()
    });
    unclear.map(|it| it.kind.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contract(name: &str) -> Contract {
        Contract::builtin(name).unwrap()
    }

    #[test]
    fn every_shipped_and_documented_copy_is_isolated() {
        let documented = include_str!("../../../../../docs/data/postgresql-profile.toml");
        let shipped = ["postgres", "pgbackrest", "barman"].map(|it| Profile::shipped(it).unwrap());
        for text in shipped.into_iter().chain([documented]) {
            let check = |text: &str| {
                let profile = Profile::read(text, "profile").unwrap();
                check_commands(&profile, &contract(&profile.contract))
            };
            assert_eq!(check(text), Ok(()));
            assert!(check(&text.replace(VARIABLE, "")).is_err(), "{text}");
        }
    }

    #[test]
    fn a_restore_is_refused_unclear_or_isolated() {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("good.sh", "pg_ctl start -o \"$LB_ISOLATE\"\n./good.sh"),
            ("outer", "#!/bin/sh\n. ./bad.sh"),
            ("bad.sh", "pg_ctl start"),
        ] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        for (kind, restore, expected) in [
            ("restore-point", "pg_ctl -D x start", "refused"),
            ("restore-point", "/opt/bin/pg_ctl start # -o $LB_ISOLATE", "refused"),
            ("restore-point", "echo $LB_ISOLATE && pg_ctl start", "refused"),
            ("restore-point", "pg_ctl start -o \"$LB_ISOLATE\"\npg_ctl restart -o ''", "refused"),
            ("restore-point", "pg_ctl start -o \"$LB_ISOLATE -c archive_mode=on\"", "refused"),
            ("restore-point", "pg_ctl start -o \"$LB_ISOLATE --archive-mode=on\"", "refused"),
            ("restore-point", "./outer", "refused"),
            ("export", "pg_ctlcluster 15 copy start", "refused"),
            ("restore-point", "docker run ours", "unclear"),
            ("restore-point", "postgres -D x &\n# $LB_ISOLATE", "unclear"),
            ("restore-point", "pg_ctl start \\\n -o \"${LB_ISOLATE} -c fsync=off\"", "fine"),
            ("restore-point", "sh good.sh", "fine"),
            ("restore-point", "touch \"$LB_OUT\"/isolated; pg_ctl start", "fine"),
            ("export", "initdb x; pg_ctl start -D x", "fine"),
            ("export", "pg_restore x", "fine"),
            ("crash-recovery", "pg_ctl start", "fine"),
        ] {
            let text =
                format!("about = ''\ncontract = ''\n[[artefact]]\nkind = '{kind}'\nrestore = '''\n{restore}\n'''");
            let mut profile = Profile::read(&text, "profile").unwrap();
            profile.folder = Some(folder.path().to_owned());
            let contract = contract("postgresql");
            let found = match (check_commands(&profile, &contract), first_unclear(&profile, &contract)) {
                (Err(_), _) => "refused",
                (Ok(()), Some(_)) => "unclear",
                (Ok(()), None) => "fine",
            };
            assert_eq!(found, expected, "{restore}");
        }
    }
}
