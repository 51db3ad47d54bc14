//! Only a restore that failed is a violation, and only a run that judged everything passes.

use std::os::unix::process::CommandExt;
use std::process::Command;

use lookback_sql::Profile;

use crate::guarded::Guarded;
use crate::server::{ITSELF, Server, profile, wait_until};

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn status_terminal_json_and_html_share_one_outcome() {
    let server = Server::start();
    let soak = |profile: &str| server.soak(profile, &server.url());
    for (restore, status, message) in [
        ("echo no such backup; false", 1, "no such backup"),
        (r#"echo '{"url": "dbname=lost"}'"#, 1, "does not exist"),
        (r#"echo '{"url": "user=stranger"}'"#, 3, "stranger"),
        ("no-such-program", 3, "no-such-program"),
        ("echo $UNSET", 3, "UNSET"),
        ("true", 3, "0 addresses"),
    ] {
        server.ends(&mut soak(&profile(1, restore)), status, message);
    }
    server.ends(&mut soak(&profile(0, ITSELF)), 3, "no backup");
    server.ends(
        &mut soak(&(profile(1, ITSELF) + "drop = 'false'")),
        0,
        "drop of",
    );
    let slow = profile(1, &format!("sleep 1; {ITSELF}"))
        + "[[artefact]]\nkind = 'export'\nrestore = 'false'";
    server.ends(
        soak(&slow).args(["--max-wait", "0.9"]),
        3,
        "raise --max-wait",
    );
    for name in ["postgres", "pgbackrest", "barman"] {
        server.ends(
            &mut soak(Profile::shipped(name).unwrap()),
            2,
            "leave out --url",
        );
    }
}

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn one_interrupt_is_unknown_and_a_second_one_exits() {
    let server = Server::start();
    let restore = r#"echo 'touch cleaned' >> "$LB_CLEANUP"; touch restoring; sleep 500"#;
    let profile =
        profile(1, restore) + "drop = 'touch dropping; while [ -f hold ]; do sleep 0.05; done'";
    let appears = |name| wait_until(|| server.path(name).exists());
    let interrupted = || {
        let mut run = Guarded::spawn(server.soak(&profile, &server.url()).process_group(0));
        appears("restoring");
        // Signal the whole process group, as a terminal does.
        let kill = format!("kill -s INT -- -{}", run.child().id());
        assert!(
            Command::new("sh")
                .args(["-c", &kill])
                .status()
                .unwrap()
                .success()
        );
        appears("dropping");
        run
    };
    server.ended(&interrupted().output(), 3);

    server.sh("rm restoring dropping cleaned; touch hold");
    let mut run = interrupted();
    run.interrupt();
    server.ended(&run.output(), 130);
    server.sh("rm hold");
    appears("cleaned");
}
