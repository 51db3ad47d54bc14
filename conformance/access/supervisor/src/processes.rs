//! Lists the processes of the service.

use std::io::Read as _;
use std::process::{Command, Stdio};

use crate::sys::Pid;

pub(crate) struct Process {
    pub pid: Pid,
    pub parent: Pid,
    pub name: String,
}

/// The descendants of this process; none if there is no `/proc`. Parents come before their children, so that no parent
/// restarts a child that has just been killed.
pub(crate) fn descendants() -> Vec<Process> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let mut others: Vec<Process> = pids.filter_map(read_process).collect();
    let mut found = Vec::new();
    let mut parents = vec![std::process::id().cast_signed()];
    while let Some(parent) = parents.pop() {
        for child in others.extract_if(.., |it| it.parent == parent) {
            parents.push(child.pid);
            found.push(child);
        }
    }
    found
}

/// Parses `PID (NAME) STATE PARENT ...`, where the name may hold any byte.
fn read_process(pid: Pid) -> Option<Process> {
    let stat = std::fs::read(format!("/proc/{pid}/stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let (name, rest) = stat.split_once('(')?.1.rsplit_once(')')?;
    Some(Process { pid, parent: rest.split_whitespace().nth(1)?.parse().ok()?, name: name.to_owned() })
}

/// The members of a process group, as `ps` lists them; none if there is no `ps`.
pub(crate) fn members(group: Pid) -> Vec<Process> {
    let mut command = Command::new("ps");
    command.args(["-A", "-o", "pgid=", "-o", "pid=", "-o", "ppid="]);
    command.stdin(Stdio::null()).stderr(Stdio::null());
    let mut listing = String::new();
    // The main thread waits for every child, so it also collects this one.
    if let Ok(child) = command.stdout(Stdio::piped()).spawn()
        && let Some(mut output) = child.stdout
    {
        let _ = output.read_to_string(&mut listing);
    }
    let rows = listing.lines();
    rows.filter_map(|row| read_member(row, group)).collect()
}

/// Parses `GROUP PID PARENT`, if the row is of this group.
fn read_member(row: &str, group: Pid) -> Option<Process> {
    let mut numbers = row.split_whitespace().map_while(|it| it.parse().ok());
    if numbers.next()? != group {
        return None;
    }
    Some(Process { pid: numbers.next()?, parent: numbers.next()?, name: String::new() })
}
