//! The scripts of the GitHub action. Needs `bash` and `git`.

use std::process::Command;

use crate::program::{CommandOutput, run_to_end};

/// Runs `last_line` in a shallow checkout of a change of two commits. `$0` is the action's script.
fn job(last_line: &str) -> CommandOutput {
    let user = tempfile::tempdir().unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../.github/actions/check/baseline");
    // In place of Lookback, a script starts both builds. `explore` finds the change worse, and `soak` cannot judge it.
    let job = r#"
        mkdir bin "it's temporary" origin
        cat >bin/lookback <<'END'
#!/bin/sh
echo $1 $(sh -c "$3") $(sh -c "$5") $(printf '%s\n' "$@" | grep -e --accept)
case $1 in explore) exit 1;; soak) exit 3;; esac
END
        chmod +x bin/lookback && export PATH="$PWD/bin:$PATH" RUNNER_TEMP="$PWD/it's temporary"
        git -C origin init --quiet --initial-branch main
        commit() {
            echo "echo $1" >origin/source && git -C origin add source
            git -C origin -c user.name=test -c user.email=test@example.invalid commit --quiet -m "$1" -m "$2"
        }
        commit main 'Lookback-Accept: merged/long-ago'
        commit half 'Lookback-Accept: a/b, $(false)'
        commit change 'Lookback-Accept: c/d'
        git clone --quiet --depth 1 "file://$PWD/origin" checkout && cd checkout
        export BUILD_CMD='cp source built' START_CMD='sh built {port}'
    "#;
    let mut command = Command::new("bash");
    command.args(["-ec", &format!("{job}{last_line}"), script]).current_dir(&user).env_clear();
    run_to_end(command.env("PATH", "/usr/bin:/bin"))
}

#[test]
fn every_gate_gets_both_builds_and_the_worst_status_counts() {
    let output = job(r#"BASELINE_REF=$(git -C ../origin rev-parse HEAD~2) GATES='check explore soak bench' "$0""#);
    let builds = "main change --accept=c/d --accept=a/b --accept=$(false)";
    let hint = r#"hint: to merge the change whatever explore finds, add "explore" to a line Lookback-Accept: in a commit message"#;
    let expected = format!("check {builds}\nexplore {builds}\n{hint}\nsoak main change\nbench main change\n");
    assert!(output.out.ends_with(&expected), "{}{}", output.out, output.err);
    assert_eq!(output.status, Some(1));
}

#[test]
fn a_folder_with_an_apostrophe_is_quoted_by_the_rules_of_the_bash_of_macos_too() {
    let output = job(r#"BASELINE_REF=HEAD^ BASH_COMPAT=32 "$0""#);
    let expected = "check half change --accept=c/d\n";
    assert!(output.out.ends_with(expected), "{}{}", output.out, output.err);
}

#[test]
fn one_line_accepts_whole_gates() {
    for (names, status) in [("explore", 3), ("a/b, explore, soak", 0)] {
        let output = job(&format!(
            r#"git -c user.name=test -c user.email=test@example.invalid commit --quiet --allow-empty -m 'Lookback-Accept: {names}'
            BASELINE_REF=HEAD^ GATES='check explore soak' "$0""#
        ));
        assert_eq!(output.status, Some(status), "{}{}", output.out, output.err);
    }
}

#[test]
fn the_baseline_gets_its_submodules() {
    let output = job(r#"export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=protocol.file.allow GIT_CONFIG_VALUE_0=always
        git submodule --quiet add "$PWD/../origin" part
        for it in 1 2; do git -c user.name=test -c user.email=test@example.invalid commit --quiet --allow-empty -m $it; done
        BASELINE_REF=HEAD^ BUILD_CMD='cp part/source built' "$0""#);
    assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
}

#[test]
fn the_change_is_never_compared_with_itself() {
    for variables in
        ["BASELINE_REF=main", "BASELINE_REF=HEAD^", "BASELINE_REF=HEAD^ START_CMD='true & sh built {port}'"]
    {
        let output = job(&format!(r#"{variables} "$0""#));
        let expected = "check half change --accept=c/d\n";
        assert!(output.out.ends_with(expected), "{variables}: {}{}", output.out, output.err);
    }
}

#[test]
fn the_cache_key_follows_the_sources_also_inside_the_users_repository() {
    let user = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| lookback_command::write(&user.path().join(name), text).unwrap();
    let script = "vendor/look back/.github/actions/check/key";
    write(script, include_str!("../../../../.github/actions/check/key"));
    for name in ["Cargo.toml", "Cargo.lock", "conformance/a b", "corpus/a", "model/a"] {
        write(&format!("vendor/look back/{name}"), name);
    }
    let run = |program: &str, argument: &str| {
        let mut command = Command::new(program);
        command.arg(argument).current_dir(&user).env_clear();
        let variables = [("PATH", "/usr/bin:/bin"), ("RUNNER_OS", "Linux"), ("RUNNER_ARCH", "X64")];
        let output = run_to_end(command.envs(variables));
        assert_eq!(output.status, Some(0), "{}", output.err);
        output.out
    };
    let alone = run("bash", script);
    run("git", "init");
    write("Cargo.toml", "the user's own");
    assert_eq!(run("bash", script), alone);
    write("vendor/look back/model/a", "changed");
    assert_ne!(run("bash", script), alone);
}
