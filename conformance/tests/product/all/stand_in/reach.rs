//! Commands reach AWS as the AWS CLI does: the region of the environment, and proxies. Every address is on loopback.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::all::stand_in::command::isolated_lookback;
use crate::all::stand_in::drill::Account;
use crate::all::stand_in::emulator::Emulator;
use crate::all::stand_in::gateway::{ACCOUNT, Reply};
use crate::closed_port;

/// Starts a proxy that leads to `server`, whatever a request names. Returns its URL, and the number of its connections.
async fn proxy_to(server: &str) -> (String, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://me:secret@{}", listener.local_addr().unwrap());
    let (count, address) = (Arc::new(AtomicUsize::new(0)), server.split_once("//").unwrap().1.to_owned());
    let counted = count.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (mut client, mut head) = (BufReader::new(client), String::new());
            while !head.ends_with("\r\n\r\n") && client.read_line(&mut head).await.unwrap() > 0 {}
            assert!(head.lines().next().unwrap().contains(&address) && head.contains("Basic bWU6c2VjcmV0"), "{head}");
            counted.fetch_add(1, Ordering::SeqCst);
            let mut server = TcpStream::connect(&address).await.unwrap();
            match head.starts_with("CONNECT") {
                true => client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap(),
                false => server.write_all(head.replacen(&format!("http://{address}"), "", 1).as_bytes()).await.unwrap(),
            }
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    (url, count)
}

#[tokio::test]
async fn https_goes_through_the_proxy_unless_no_proxy_names_the_host() {
    let emulator = Emulator::start().await;
    let (proxy, connections) = proxy_to(&emulator.url).await;
    for (exceptions, is_proxied) in [("127.0.0.1", false), ("", true)] {
        let mut command = isolated_lookback(&["verify-export", "s3://nightly"]).without_credentials();
        command.env("AWS_SHARED_CREDENTIALS_FILE", emulator.file("credentials"));
        command.env("AWS_ENDPOINT_URL", &emulator.url).env("AWS_CA_BUNDLE", emulator.file("ca.pem"));
        command.env("HTTPS_PROXY", &proxy).env("NO_PROXY", exceptions);
        let output = command.wait_for_exit().await;
        output.assert_exit(2, &["there is no such bucket"]);
        assert!(!output.text.contains('<'), "{}", output.text);
        assert_eq!(connections.load(Ordering::SeqCst) > 0, is_proxied);
    }
}

#[tokio::test]
async fn verify_export_reads_the_tables_of_the_shells_region() {
    let account = Account::start().await;
    let restore =
        json!({ "SourceTableName": "orders", "TargetTableName": "restored", "UseLatestRestorableTime": true });
    account.call("RestoreTableToPointInTime", &restore).await;
    account.clock.advance(3_600.0).await.unwrap();
    let verify = |region: &str| {
        let mut command =
            isolated_lookback(&["verify-export", "dynamodb://orders", "--against", "dynamodb://restored"]);
        command.env("AWS_ENDPOINT_URL", &account.gateway.url).env("AWS_ACCESS_KEY_ID", ACCOUNT);
        command.env("AWS_REGION", region);
        command.start()
    };
    // Without a terminal, a run that takes long prints its progress.
    let scanning = account.gateway.pause("Scan");
    let mut running = verify("eu-west-1");
    let paused = scanning.await.unwrap();
    running.wait_for_stderr("[00:").await;
    drop(paused);
    running.wait_for_exit().await.assert_exit(0, &[&format!("region eu-west-1, account {ACCOUNT}")]);
    verify("eu-west-2").wait_for_exit().await.assert_exit(2, &["in eu-west-2, DescribeTable"]);
}

#[tokio::test]
async fn a_drill_takes_its_region_and_its_proxy_from_the_environment() {
    let account = Account::start().await;
    let (proxy, connections) = proxy_to(&account.gateway.url).await;
    let mut command =
        isolated_lookback(&["drill", "--aws", "--i-accept-costs", "--table", "orders", "--bucket", "drills"]);
    command.env("AWS_ENDPOINT_URL", &account.gateway.url).env("AWS_ACCESS_KEY_ID", ACCOUNT);
    command.env("AWS_DEFAULT_REGION", "eu-west-1").env("http_proxy", proxy);
    command.wait_for_exit().await.assert_exit(0, &["region eu-west-1"]);
    assert!(connections.load(Ordering::SeqCst) >= account.gateway.log().calls.len());
}

#[tokio::test]
async fn the_profiles_of_sso_and_of_aws_login_are_understood() {
    // Nobody has signed in, so the providers stop at their caches and send nothing.
    let home = tempfile::tempdir().unwrap();
    let config = "[profile sso]\nsso_session = ours\nsso_account_id = 111122223333\nsso_role_name = drill\n\
                  [sso-session ours]\nsso_start_url = https://127.0.0.1/start\nsso_region = eu-west-1\n\
                  [profile login]\nlogin_session = arn:aws:iam::111122223333:user/drill\n";
    std::fs::write(home.path().join("config"), config).unwrap();
    for (profile, cache) in [("sso", "cached SSO token"), ("login", ".aws/login/cache")] {
        let mut command =
            isolated_lookback(&["sweep", "--aws", "--dry-run", "--region", "eu-west-1", "--profile-name", profile]);
        command.env("HOME", home.path()).env("AWS_CONFIG_FILE", home.path().join("config"));
        command.env("HTTPS_PROXY", closed_port::url());
        command.wait_for_exit().await.assert_exit(2, &[cache]);
    }
}

#[tokio::test]
async fn a_signed_in_profile_gets_its_keys_through_the_proxy_and_its_endpoint_from_its_services() {
    let (account, home) = (Account::start().await, tempfile::tempdir().unwrap());
    let url = &account.gateway.url;
    let portal = Emulator::in_front_of(url.trim_start_matches("http://").parse().unwrap()).await;
    let (proxy, connections) = proxy_to(&portal.url).await;
    account.gateway.before(|operation, headers| {
        let keys = json!({ "accessKeyId": ACCOUNT, "secretAccessKey": "x", "sessionToken": "of-the-portal", "expiration": 4e12 as u64 });
        (operation == "GET /federation/credentials" && headers["x-amz-sso_bearer_token"] == "signed-in")
            .then(|| Reply::Answer(200, json!({ "roleCredentials": keys }).to_string()))
    });
    let config = format!(
        "[profile sso]\nsso_session = ours\nsso_account_id = {ACCOUNT}\nsso_role_name = drill\nregion = eu-west-1\n\
         endpoint_url = {}\nservices = local\n[services local]\ndynamodb =\n  endpoint_url = {url}\ns3 =\n  endpoint_url = {url}\n\
         [sso-session ours]\nsso_start_url = https://127.0.0.1/start\nsso_region = eu-west-1\n",
        closed_port::url()
    );
    std::fs::write(home.path().join("config"), config).unwrap();
    // `aws sso login` names the file by the SHA-1 of the session's name.
    let cache = home.path().join(".aws/sso/cache/48537f613ab85111413f2369616ae97481429bd1.json");
    std::fs::create_dir_all(cache.parent().unwrap()).unwrap();
    let token = json!({ "accessToken": "signed-in", "expiresAt": "2099-01-01T00:00:00Z" });
    std::fs::write(cache, token.to_string()).unwrap();
    let line = "drill --aws --table orders --bucket drills --profile-name sso --ca-bundle";
    let mut command = isolated_lookback(&Vec::from_iter(line.split(' ')));
    command.arg(portal.file("ca.pem"));
    command.env("HOME", home.path()).env("AWS_CONFIG_FILE", home.path().join("config"));
    command.env("AWS_ENDPOINT_URL", "").env("AWS_ENDPOINT_URL_SSO", &portal.url).env("HTTPS_PROXY", proxy);
    let output = command.wait_for_exit().await;
    output.assert_exit(2, &[&format!("account {ACCOUNT} "), "orders: "]);
    assert!(connections.load(Ordering::SeqCst) > 0);
    assert!(account.gateway.log().requests_by_token["of-the-portal"] > 3);
}

#[tokio::test]
async fn an_endpoint_that_serves_one_region_can_be_swept() {
    let account = Account::start().await;
    account.gateway.log().serves_one_region = true;
    let output = account.gateway.lookback("sweep").wait_for_exit().await;
    output.assert_exit(0, &["cannot list what is in us-west-2"]);
}
