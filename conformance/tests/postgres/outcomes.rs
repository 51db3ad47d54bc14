//! The exit status of `lookback soak --sql`: a failed restore is a violation (1), a run that could not check everything
//! is inconclusive (3), and only a fully checked run passes (0).

use std::os::unix::process::CommandExt;
use std::process::Command;

use lookback_sql::Profile;

use crate::guarded::Guarded;
use crate::hang::wait_until;
use crate::server::{RESTORE_AS_SOURCE, Server, pitr_profile};

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn exit_status_terminal_output_and_reports_agree_on_the_verdict() {
    let server = Server::start();
    let soak = |profile: &str| server.soak(profile, &server.url());
    for (restore, status, message) in [
        ("echo no such backup; false", 1, "no such backup"),
        (r#"echo '{"url": "dbname=lost"}'"#, 1, "does not exist"),
        (r#"echo '{"url": "user=stranger"}'"#, 3, "stranger"),
        ("no-such-program", 3, "no-such-program"),
        ("echo $UNSET", 3, "UNSET"),
        ("true", 3, "0 URLs"),
    ] {
        server.run_expecting(&mut soak(&pitr_profile(1, restore)), status, message);
    }
    server.run_expecting(&mut soak(&pitr_profile(0, RESTORE_AS_SOURCE)), 3, "no backup");
    server.run_expecting(&mut soak(&(pitr_profile(1, RESTORE_AS_SOURCE) + "drop = 'false'")), 0, "drop of");
    let slow_profile =
        pitr_profile(1, &format!("sleep 1; {RESTORE_AS_SOURCE}")) + "[[artefact]]\nkind = 'export'\nrestore = 'false'";
    server.run_expecting(soak(&slow_profile).args(["--max-wait", "0.9"]), 3, "raise --max-wait");
    for name in ["postgres", "pgbackrest", "barman"] {
        server.run_expecting(&mut soak(Profile::shipped(name).unwrap()), 2, "leave out --url");
    }
}

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn the_first_interrupt_gives_an_unknown_verdict_and_the_second_exits() {
    let server = Server::start();
    // The restore registers a clean-up command and hangs. The `drop` command, which removes the restored copy, blocks
    // while the file `hold` exists. Each step creates a marker file.
    let restore = r#"echo 'touch cleaned' >> "$LB_CLEANUP"; touch restoring; sleep 3600"#;
    let profile = pitr_profile(1, restore) + "drop = 'touch dropping; while [ -f hold ]; do sleep 0.05; done'";
    let wait_for_file = |name| wait_until(|| server.path(name).exists());
    let start_and_interrupt = || {
        let mut run = Guarded::spawn(server.soak(&profile, &server.url()).process_group(0));
        wait_for_file("restoring");
        // Signal the whole process group, as a terminal does.
        let kill = format!("kill -s INT -- -{}", run.child().id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        wait_for_file("dropping");
        run
    };
    server.assert_outcome(&start_and_interrupt().output(), 130);

    server.sh("rm restoring dropping cleaned; touch hold");
    let mut run = start_and_interrupt();
    run.interrupt();
    server.assert_outcome(&run.output(), 130);
    server.sh("rm hold");
    wait_for_file("cleaned");
}
