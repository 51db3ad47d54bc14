//! The scripts of the GitHub action. Needs `bash` and `git`.

use std::process::Command;

use crate::program::run_to_end;

#[test]
fn every_gate_gets_both_builds_and_the_worst_status_counts() {
    let user = tempfile::tempdir().unwrap();
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../.github/actions/check/baseline"
    );
    // In place of Lookback, a script starts both builds. `explore` finds the change worse, and `soak` cannot judge it.
    let job = r#"
        mkdir bin "it's temporary" origin
        printf '#!/bin/sh\necho $1 $(sh -c "$3") $(sh -c "$5")\ncase $1 in explore) exit 1;; soak) exit 3;; esac\n' >bin/lookback
        chmod +x bin/lookback && export PATH="$PWD/bin:$PATH" RUNNER_TEMP="$PWD/it's temporary"
        git -C origin init --quiet
        for version in main change; do
            echo "echo $version" >origin/source && git -C origin add source
            git -C origin -c user.name=test -c user.email=test@example.invalid commit --quiet -m $version
        done
        git clone --quiet --depth 1 "file://$PWD/origin" checkout && cd checkout
        BASELINE_REF=$(git -C ../origin rev-parse HEAD~) BUILD_CMD='cp source built' START_CMD='sh built {port}' \
            GATES='check explore soak bench' "$0"
    "#;
    let mut command = Command::new("bash");
    command
        .args(["-ec", job, script])
        .current_dir(&user)
        .env_clear();
    let output = run_to_end(command.env("PATH", "/usr/bin:/bin"));
    let gates = ["check", "explore", "soak", "bench"].map(|it| format!("{it} main change\n"));
    assert!(
        output.out.ends_with(&gates.concat()),
        "{}{}",
        output.out,
        output.err
    );
    assert_eq!(output.status, Some(1));
}

#[test]
fn the_cache_key_follows_the_sources_also_inside_the_users_repository() {
    let user = tempfile::tempdir().unwrap();
    let write =
        |name: &str, text: &str| lookback_command::write(&user.path().join(name), text).unwrap();
    let script = "vendor/look back/.github/actions/check/key";
    write(script, include_str!("../../../.github/actions/check/key"));
    for name in [
        "Cargo.toml",
        "Cargo.lock",
        "conformance/a b",
        "corpus/a",
        "model/a",
    ] {
        write(&format!("vendor/look back/{name}"), name);
    }
    let run = |program: &str, argument: &str| {
        let mut command = Command::new(program);
        command.arg(argument).current_dir(&user).env_clear();
        let variables = [
            ("PATH", "/usr/bin:/bin"),
            ("RUNNER_OS", "Linux"),
            ("RUNNER_ARCH", "X64"),
        ];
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
