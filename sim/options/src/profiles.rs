//! The profiles of the specimen, as the help shows them.

/// The name and the description of each profile of `lookback-sim`, in its order.
pub const PROFILES: &[(&str, &str)] = &[
    ("quick", "half a minute of load on two or three tables, with crashes of nodes and of leaders"),
    ("swarm", "like quick, but the seed sets each kind of fault to off, normal or heavy"),
    ("busy", "swarm with frequent snapshots, early splits, many backups and restores, and table deletions"),
    ("skew", "clocks that are up to 25 s off, and jump"),
    ("storage", "slow disks, an object store that is slow and fails, early snapshots and splits"),
    ("long", "five weeks of virtual time, mostly idle"),
    ("contended", "many transactions on few items"),
    ("crossing", "slow transactions with hybrid logical clocks, and restores to instants in the middle of them"),
    ("expiring", "swarm with a minute of load that includes a table with time to live"),
    ("lying", "disks that lose data which they reported as synced, and leader crashes"),
    ("torn", "swarm with truncated uploads to the object store"),
    ("exporting", "swarm with an export each second, most of them incremental"),
    ("deposed", "busy with frequent network partitions, so that replaced leaders still believe that they lead"),
    (
        "splitting",
        "early and frequent splits, many routers and read-heavy clients, so that cached partition maps become stale",
    ),
    (
        "stalled",
        "two minutes with a long outage of the object store: backups are built more than a minute after their request",
    ),
    ("recreated", "three minutes with accurate clocks, in which a table is deleted, created again and backed up"),
];

fn names() -> String {
    Vec::from_iter(PROFILES.iter().map(|(name, _)| *name)).join(", ")
}

pub(crate) fn help() -> String {
    format!(
        "The load and the faults of --system specimen: {}; NAME+hybrid takes backups at a hybrid logical clock time \
         [default: quick; with --bug, the one that shows the bug]",
        names()
    )
}

pub(crate) fn long_help() -> String {
    let lines = PROFILES.iter().map(|(name, about)| format!("- {name}: {about}"));
    format!("{}\n\n{}", help(), Vec::from_iter(lines).join("\n"))
}

pub(crate) fn parse(text: &str) -> Result<String, String> {
    let given = text.strip_suffix("+hybrid").unwrap_or(text);
    if PROFILES.iter().any(|(name, _)| *name == given) {
        return Ok(text.to_owned());
    }
    Err(format!("give one of {}, with +hybrid or without", names()))
}
