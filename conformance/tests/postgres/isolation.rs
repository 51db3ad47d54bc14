//! A restored copy must not interfere with its source's WAL archive or replication.

use crate::server::{RESTORE_AS_SOURCE, Server, pitr_profile};

/// The TOML profile (backup and restore commands) that docs/tools/postgresql.md links to. With `keeps_settings`, the
/// restored copy keeps the source's ALTER SYSTEM settings.
fn documented_profile(keeps_settings: bool) -> String {
    let lines = include_str!("../../../docs/data/postgresql-profile.toml").lines();
    let lines = lines.filter(|it| !(keeps_settings && it.contains("auto.conf")));
    // Two restores instead of twenty keep the test short.
    lines.collect::<Vec<_>>().join("\n").replace("times = 20", "times = 2")
}

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn a_restored_copy_never_archives_or_replicates_as_its_source() {
    let server = Server::start();
    server.sh(r#"psql -v ON_ERROR_STOP=1 <<END
        ALTER SYSTEM SET archive_mode = on;
        ALTER SYSTEM SET archive_command = 'cp %p $ARCHIVE/%f';
        ALTER SYSTEM SET archive_cleanup_command = 'touch $ARCHIVE/cleaned';
        ALTER SYSTEM SET recovery_end_command = 'touch $ARCHIVE/ended';
        ALTER SYSTEM SET unix_socket_directories = '$HOME';
        CREATE SUBSCRIPTION feed CONNECTION 'host=$HOME/publisher' PUBLICATION feed WITH (connect = false);
        ALTER SUBSCRIPTION feed ENABLE;
END
        pg_ctl restart -w -D data -l log"#);
    let run = |profile: &str, status, message| {
        server.run_expecting(server.soak(profile, &server.url()).env("PGPORT", "6543"), status, message)
    };
    run(&documented_profile(false), 0, "2 point-in-time-restore");
    run(&documented_profile(true), 0, "2 point-in-time-restore");
    run(&pitr_profile(1, &format!("touch $LB_OUT/isolated; {RESTORE_AS_SOURCE}")), 0, "1 point-in-time-restore");
    let counting_profile = documented_profile(true).replace("cp -R", "echo copy >> copies; cp -R");
    let careless_profile = counting_profile.replace(r#"-o "$LB_ISOLATE""#, "");
    let harmful_options = "-c archive_mode=on -c archive_cleanup_command=ls -c max_logical_replication_workers=1";
    for (profile, message) in [
        (careless_profile.clone(), "does not isolate the copy"),
        (
            counting_profile.replace("$LB_ISOLATE", &format!("$LB_ISOLATE {harmful_options}")),
            "does not isolate the copy",
        ),
        (careless_profile.replace("pg_ctl start", "$(echo pg_ctl) start"), "do not show that it is isolated"),
    ] {
        run(&profile, 2, message);
    }
    assert!(!server.path("copies").exists());
    // The archive holds only WAL of timeline 1, the source's: no copy has written to it.
    assert_eq!(server.sh("ls archive | sed '/^00000001/d'"), "");

    // No reading of the commands shows that these options undo the isolation. The run must name each hazard, and stop
    // after the first copy.
    let harmful_profile = counting_profile
        .replace("$LB_ISOLATE", "$LB_ISOLATE $more")
        .replace("cp -R", &format!("more='{harmful_options}'; cp -R"));
    let output = run(&harmful_profile, 2, "recovery_target_timeline = 'current'");
    for hazard in ["archives its WAL", "deletes from", "subscriptions"] {
        assert!(output.contains(hazard), "{hazard}");
    }
    assert_eq!(server.sh("cat copies"), "copy");

    let restore_as_standby = r#"pg_basebackup -d "$LB_URL" -D "$LB_OUT/data" -c fast -N -R
        pg_ctl start -w -D "$LB_OUT/data" -l "$LB_OUT/log" -o "$(: "$LB_ISOLATE") -k $LB_OUT -c archive_cleanup_command="
        echo "{\"url\": \"host=$LB_OUT\"}""#;
    run(
        &(pitr_profile(1, restore_as_standby) + "drop = 'pg_ctl stop -m immediate -D $LB_OUT/data'"),
        2,
        "streams from a primary",
    );
}
