//! The script that runs shards ends with 0 only if all have passed, and with 1 only if one has found something.

use std::process::Command;

use tempfile::{TempDir, tempdir};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/packages/campaign/campaign");

fn campaign(folder: &TempDir, words: &str) -> Option<i32> {
    let mut command = Command::new(SCRIPT);
    command.current_dir(folder).args(words.split(' '));
    command.output().unwrap().status.code()
}

/// The folder of a campaign of two shards, of which these have ended.
fn folder_with(statuses: &[u8]) -> TempDir {
    let folder = tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write("campaign.txt", "2 shards of explore --seed 7\n");
    for (shard, status) in statuses.iter().enumerate() {
        write(&format!("shard-{shard}.status"), &format!("{status}\n"));
    }
    folder
}

#[test]
fn a_gather_takes_every_shard_of_its_folder() {
    for (statuses, words, status) in [
        (&[0, 0][..], "gather 2 . explore", 0),
        (&[0, 1], "gather 2 . explore", 1),
        (&[0, 3], "gather 2 . explore", 3),
        (&[0], "gather 2 . explore", 2),
        (&[0, 1], "gather 1 . explore", 2),
        (&[0, 0], "gather 2 . simulate", 2),
    ] {
        let ended = campaign(&folder_with(statuses), words);
        assert_eq!(ended, Some(status), "{statuses:?}: {words}");
    }
}

#[test]
fn a_campaign_that_cannot_write_has_found_nothing() {
    let folder = folder_with(&[0]);
    for name in ["shard-1.log", "shard-1.json"] {
        let obstacle = folder.path().join(name);
        std::fs::create_dir(&obstacle).unwrap();
        assert_eq!(campaign(&folder, "shard 1 2 . explore --seed 7"), Some(2));
        assert!(!folder.path().join("shard-1.status").exists());
        std::fs::remove_dir(obstacle).unwrap();
    }
    let below_a_file = "index 0 2 campaign.txt/results simulate";
    assert_eq!(campaign(&folder, below_a_file), Some(2));
}
