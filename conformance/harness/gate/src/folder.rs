//! Finds the JSON files in a folder that a user keeps, such as one of cases or of saved runs.

use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, print_diagnostic};

/// How the names of files end that an editor, a merge or the user has set aside.
const SET_ASIDE: [&str; 11] = ["~", "#", ".bak", ".orig", ".rej", ".old", ".swp", ".tmp", ".disabled", ".off", ".skip"];
/// The prefixes of macOS's resource forks and of Emacs's lock files. Their names can end in `.json` too.
const COMPANIONS: [&str; 2] = ["._", ".#"];

/// What a folder and its subfolders hold, sorted by path.
#[derive(Debug, Default)]
pub struct Contents {
    pub json_files: Vec<PathBuf>,
    /// Files whose names do not say what they are.
    pub other_files: Vec<PathBuf>,
    /// Hidden folders, backups, and links back to a folder above.
    pub set_aside: Vec<PathBuf>,
}

impl Contents {
    /// Follows links. `option` names the folder in an error.
    ///
    /// # Errors
    /// An entry cannot be read, so it may be one that the user means.
    pub fn of(option: &str, folder: &Path) -> Result<Self, CommandError> {
        let mut contents = Self::default();
        contents.add_folder(option, folder, &[])?;
        Ok(contents)
    }

    /// Like [`Self::of`], for a folder that does not exist until a first failure is saved in it. Its name may also be
    /// mistyped, so a note is printed if it is missing.
    ///
    /// # Errors
    /// As for [`Self::of`].
    pub fn of_optional(option: &str, folder: &Path) -> Result<Self, CommandError> {
        if folder.try_exists().is_ok_and(|exists| !exists) {
            print_diagnostic(&format!(
                "note: {option} {} does not exist yet, so nothing is repeated",
                folder.display()
            ));
            return Ok(Self::default());
        }
        Self::of(option, folder)
    }

    fn add_folder(&mut self, option: &str, folder: &Path, above: &[PathBuf]) -> Result<(), CommandError> {
        let error = |path: &Path, why: &dyn Display| {
            CommandError(format!("{option} {}: {why}; fix it, or move it out of the folder", path.display()))
        };
        let real = folder.canonicalize().map_err(|why| error(folder, &why))?;
        if above.iter().any(|it| it.starts_with(&real)) {
            self.set_aside.push(folder.to_owned());
            return Ok(());
        }
        let above = [above, &[real]].concat();
        let paths = folder.read_dir().and_then(|entries| entries.map(|it| Ok(it?.path())).collect());
        let mut paths: Vec<PathBuf> = paths.map_err(|why| error(folder, &why))?;
        paths.sort();
        for path in paths {
            let name = path.file_name().unwrap_or_default();
            let name = name.to_string_lossy().to_ascii_lowercase();
            let is_json = name.ends_with(".json");
            if SET_ASIDE.iter().any(|it| name.ends_with(it))
                || COMPANIONS.iter().any(|it| name.starts_with(it))
                || (name.starts_with('.') && (!is_json || path.is_dir()))
            {
                self.set_aside.push(path);
                continue;
            }
            let kind = match path.metadata() {
                // Another run has just removed it. A link that leads nowhere is still there.
                Err(why) if why.kind() == ErrorKind::NotFound && !path.is_symlink() => continue,
                kind => kind.map_err(|why| error(&path, &why))?,
            };
            match (kind.is_file(), is_json) {
                _ if kind.is_dir() => self.add_folder(option, &path, &above)?,
                (true, true) => self.json_files.push(path),
                (true, false) => self.other_files.push(path),
                (false, true) => return Err(error(&path, &"this is no regular file")),
                (false, false) => self.set_aside.push(path),
            }
        }
        Ok(())
    }

    /// Names everything but the JSON files, in one line.
    pub fn print_left_out(&self, option: &str, folder: &Path) {
        let paths = self.other_files.iter().chain(&self.set_aside);
        let names = paths.map(|it| it.strip_prefix(folder).unwrap_or(it).display().to_string());
        let names = Vec::from_iter(names).join(", ");
        if !names.is_empty() {
            print_diagnostic(&format!("note: {option} {} leaves out {names}", folder.display()));
        }
    }
}
