//! `lookback soak --sql` handles PostgreSQL passwords and TLS options as libpq does, and never reveals a password.

use std::fs;
use std::net::TcpListener;

use crate::hang::wait_until;
use crate::server::{RESTORE_AS_SOURCE, Server, pitr_profile};

const PASSWORD: &str = "open/sesame?x y";

/// Restarts the server with TLS on a loopback port, and returns the port.
fn restart_with_tls(server: &Server) -> u16 {
    for name in ["server", "client"] {
        let key = rcgen::KeyPair::generate().unwrap();
        let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        fs::write(server.path(&format!("{name}.crt")), params.self_signed(&key).unwrap().pem()).unwrap();
        fs::write(server.path(&format!("{name}.key")), key.serialize_pem()).unwrap();
    }
    server.sh(&format!(r#"psql -c "ALTER ROLE owner PASSWORD '{PASSWORD}'; CREATE USER client SUPERUSER; CREATE USER plain SUPERUSER"
        cp server.* client.crt data; chmod 600 data/server.key
        printf '%s\n' 'hostssl all owner all scram-sha-256' 'hostssl all client all cert' 'hostnossl all plain all trust' > data/pg_hba.conf
        pg_ctl stop -D data"#));
    let mut port = 0;
    // Another process may take the port before the server does.
    wait_until(|| {
        port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        server.sh(&format!("pg_ctl start -s -w -D data -l log -o '-h 127.0.0.1 -p {port} -c ssl=on -c ssl_ca_file=client.crt' || echo taken")).is_empty()
    });
    port
}

#[test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
fn passwords_and_tls_follow_libpq_and_no_password_appears_in_the_output() {
    let server = Server::start();
    let port = restart_with_tls(&server);
    let url = format!("host=127.0.0.1 port={port}");
    let soak = |options: &str| server.soak(&pitr_profile(1, RESTORE_AS_SOURCE), &format!("{url} {options}"));
    server.run_expecting(&mut soak(""), 2, "PGPASSWORD");
    server.run_expecting(soak("sslmode=require channel_binding=require").env("PGPASSWORD", PASSWORD), 0, "");
    server.run_expecting(soak("user=plain").env("PGSSLMODE", "require"), 2, "pg_hba.conf");
    server.sh(&format!("echo '127.0.0.1:{port}:*:owner:{PASSWORD}' > .pgpass; chmod 644 .pgpass"));
    server.run_expecting(&mut soak(""), 2, "chmod 600");
    server.sh("chmod 600 .pgpass");
    for (options, status, message) in [
        ("user=plain", 0, ""),
        ("sslmode=allow ssl_max_protocol_version=TLSv1.2", 0, ""),
        ("sslmode=verify-full sslrootcert=server.crt", 0, ""),
        ("user=client sslcert=client.crt sslkey=client.key", 0, ""),
        ("sslmode=verify-ca sslrootcert=client.crt", 2, "certificate"),
        ("sslmode=verify-full", 2, "sslrootcert"),
        ("sslmode=disable", 2, "pg_hba.conf"),
    ] {
        server.run_expecting(&mut soak(options), status, message);
    }
    // This restore command logs in with the source URL, prints that URL and then fails.
    let url_printing_profile = pitr_profile(1, r#"psql "$LB_URL" -Atc "SELECT 'logged in'"; echo "$LB_URL"; false"#);
    for (url, status, message) in [
        (format!("{url} password = '{PASSWORD}'"), 1, "logged in"),
        (format!("postgresql://owner:{PASSWORD}@127.0.0.1:{port}"), 1, "logged in"),
        (format!("{url} password='wrong sesame'"), 2, "authentication failed"),
        (format!("{url} password=open sesame"), 2, "single quotes"),
    ] {
        assert!(
            !server.run_expecting(&mut server.soak(&url_printing_profile, &url), status, message).contains("sesame"),
            "{url}"
        );
    }
}
