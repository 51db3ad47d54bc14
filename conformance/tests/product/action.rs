//! The scripts of the GitHub action. Needs `bash` and `git`.

use std::process::Command;

use crate::program::run_to_end;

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
