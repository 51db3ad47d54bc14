//! A correct service that works as other people's emulators do: in threads, on real timers, and behind a web server
//! with a `Date` of its own. It is this test program, started again; the variable `TRAITS` lists its further traits.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{Response, request::Parts};
use axum::serve::ListenerExt as _;
use jiff::Timestamp;
use lookback_client::transport::Transport;
use lookback_reference_server::server::{Config, Server};
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// How long an export or an import takes, and how often expired items are deleted.
const WORK: Duration = Duration::from_millis(1500);
/// How long after its request a backup reads the table, with the trait `late-backups`.
const BACKUP_DELAY: Duration = Duration::from_secs(6);

/// The command that starts the service.
pub fn command(traits: &str) -> String {
    let program = lookback_command::quote(&std::env::current_exe().unwrap().to_string_lossy());
    format!("TRAITS='{traits}' PORT={{port}} {program} --exact all::started::service::serve --ignored --nocapture")
}

struct Front {
    traits: String,
    model_url: String,
    transport: Transport,
    started: (Timestamp, Instant),
    /// When each table was created, and when each export or import was first described.
    jobs: Mutex<BTreeMap<String, Instant>>,
    /// With `late-backups`: the later backup that has the items of each backup, once it exists.
    copies: Mutex<BTreeMap<String, Option<Value>>>,
    /// For each of those later backups, the ARN and the time of the one that the client knows.
    originals: Mutex<BTreeMap<String, (Value, Value)>>,
}

#[tokio::test]
#[ignore = "the service that the tests of --start-cmd start"]
async fn serve() {
    let traits = std::env::var("TRAITS").unwrap();
    let mut config = Config::default();
    if let Some(lag_s) = traits.split(' ').find_map(|it| it.strip_prefix("lag=")) {
        config.settings.choices.restorable_lag_us = lag_s.parse::<i64>().unwrap() * 1_000_000;
    }
    let model = Server::start(config).await.unwrap();
    let front = Front {
        traits,
        // A model in another process outlives a restart of this one.
        model_url: std::env::var("MODEL_URL").unwrap_or_else(|_| model.url()),
        transport: Transport::default(),
        started: (Timestamp::now(), Instant::now()),
        jobs: Mutex::default(),
        copies: Mutex::default(),
        originals: Mutex::default(),
    };
    let address = format!("127.0.0.1:{}", std::env::var("PORT").unwrap());
    let mut listener = TcpListener::bind(address).await.unwrap();
    if front.traits.contains("tls") {
        let plain = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = plain.local_addr().unwrap();
        tokio::spawn(super::tls::forward(
            std::mem::replace(&mut listener, plain),
            address,
            front.traits.contains("redirects"),
        ));
    }
    println!("process {}", std::process::id());
    #[cfg(unix)]
    if front.traits.contains("slow-stop") {
        use tokio::signal::unix::{SignalKind, signal};
        let mut signals = signal(SignalKind::terminate()).unwrap();
        tokio::spawn(async move {
            signals.recv().await;
            tokio::time::sleep(WORK).await;
            std::process::exit(0);
        });
    }
    #[cfg(unix)]
    if front.traits.contains("aborts-at-the-stop") {
        use tokio::signal::unix::{SignalKind, signal};
        let mut signals = signal(SignalKind::terminate()).unwrap();
        tokio::spawn(async move {
            signals.recv().await;
            println!("cannot flush the log");
            // As a shell passes on SIGABRT, which would leave a core dump.
            std::process::exit(134);
        });
    }
    let router = axum::Router::new()
        .fallback(accept)
        .with_state(Arc::new(front))
        .into_make_service_with_connect_info::<SocketAddr>();
    if let Ok(port) = std::env::var("S3_PORT") {
        let s3 = TcpListener::bind(format!("127.0.0.1:{port}")).await.unwrap();
        tokio::spawn(axum::serve(s3, router.clone()).into_future());
    }
    let listener = listener.tap_io(|stream| stream.set_nodelay(true).unwrap());
    axum::serve(listener, router).await.unwrap();
}

async fn accept(
    State(front): State<Arc<Front>>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response<Body> {
    let (head, body) = request.into_parts();
    let Ok(body) = axum::body::to_bytes(body, usize::MAX).await else {
        if front.traits.contains("dies-of-half") {
            tokio::time::sleep(Duration::from_millis(150)).await;
            println!("cannot bear half a request");
            std::process::exit(7);
        }
        return Response::default();
    };
    let is_api = head.headers.contains_key("x-amz-target");
    if is_api && front.traits.contains("loads") && front.started.1.elapsed() < WORK {
        return Response::builder().status(500).body(Body::empty()).unwrap();
    }
    if !front.traits.contains("slow-connections") {
        return answer(front, head, body).await;
    }
    let earlier = (front.jobs.lock().unwrap()).insert(client.to_string(), Instant::now());
    // The task goes on if its client leaves.
    let task = tokio::spawn(async move {
        if earlier.is_none() {
            tokio::time::sleep(WORK / 5).await;
        }
        answer(front, head, body).await
    });
    task.await.unwrap()
}

async fn answer(front: Arc<Front>, mut head: Parts, mut body: Bytes) -> Response<Body> {
    if let Some(signature) = head.headers.get_mut("authorization")
        && front.traits.contains("other-account")
    {
        let text = signature.to_str().unwrap();
        *signature = (text.replace("111122223333", "000000000000").parse()).unwrap();
    }
    // Only on Linux can Lookback move the clock of a service that offers none.
    let offers_clock = front.traits.contains("protocol") || !cfg!(target_os = "linux");
    if head.uri.path().starts_with("/_lookback") && !offers_clock {
        return Response::builder().status(404).body(Body::empty()).unwrap();
    }
    let target = head.headers.get("x-amz-target").and_then(|it| it.to_str().ok());
    let operation = target.unwrap_or_default().trim_start_matches("DynamoDB_20120810.").to_owned();
    if front.traits.split(' ').any(|it| it.strip_prefix("dies-of=") == Some(&operation)) {
        println!("cannot bear {operation}");
        std::process::exit(7);
    }
    let mut traits = front.traits.split(' ');
    if let Some(file) = traits.find_map(|it| it.strip_prefix("dies-of-each-tenth-deletion="))
        && operation == "DeleteBackup"
    {
        // The file has a byte for each such request to any process of this build.
        let mut counter = std::fs::OpenOptions::new().append(true).open(file).unwrap();
        std::io::Write::write_all(&mut counter, b".").unwrap();
        if counter.metadata().unwrap().len().is_multiple_of(10) {
            std::process::exit(7);
        }
    }
    let mut traits = front.traits.split(' ');
    if traits.any(|it| it.strip_prefix("freezes-at=") == Some(&operation)) {
        std::fs::write("frozen", "").unwrap();
        // This is the only thread of the runtime.
        std::thread::sleep(crate::hang::HANG_LIMIT);
    }
    let mut files = front.traits.split(' ').filter_map(|it| it.strip_prefix("batch-creates="));
    if let Some(file) = files.next().filter(|_| operation == "BatchWriteItem") {
        std::fs::write(file, "").unwrap();
    }
    let mut input: Value = serde_json::from_slice(&body).unwrap_or_default();
    assert!(!front.traits.contains(&format!("panics-on={operation};")), "no idea of {operation}");
    if front.traits.contains(&format!("fails-on={operation};")) {
        println!("  File \"server.py\", line 7, in <script>\n\u{1b}[31mKeyError: {operation}");
        return Response::builder().status(500).body(Body::empty()).unwrap();
    }
    if let Some(error) = front.rejection(&head, &operation, &input) {
        let error = json!({ "__type": error, "message": "Please retry later" });
        let response = Response::builder().status(400);
        return response.body(error.to_string().into()).unwrap();
    }
    if input.is_object() && front.edit_request(&head, &operation, &mut input) {
        body = input.to_string().into();
        head.headers.remove("content-length");
    }
    let request = head;
    let (mut head, mut body) = front.forward(&request, body).await.into_parts();
    if let Ok(mut output) = serde_json::from_slice(&body)
        && (front.hold_back_job(&mut output)
            || front.fail_interrupted_exports(&operation, &mut output)
            || front.lose_clock(&mut output)
            || front.hold_back_backup(request, input, &mut output))
    {
        body = output.to_string().into();
        head.headers.remove("content-length");
        head.headers.remove("x-amz-crc32");
    }
    let now = front.started.0 + front.started.1.elapsed();
    let date = jiff::fmt::rfc2822::DateTimePrinter::new().timestamp_to_rfc9110_string(&now);
    head.headers.insert("date", date.unwrap().parse().unwrap());
    Response::from_parts(head, body.into())
}

impl Front {
    async fn forward(&self, head: &Parts, body: Bytes) -> Response<Vec<u8>> {
        let mut request = Request::from_parts(head.clone(), body);
        *request.uri_mut() = format!("{}{}", self.model_url, head.uri).parse().unwrap();
        self.transport.fetch(request).await.unwrap()
    }

    /// Sends a request of its own to the model, for the caller of `head`.
    async fn call(&self, head: &Parts, operation: &str, input: Value) -> Value {
        let mut head = head.clone();
        let target = format!("DynamoDB_20120810.{operation}");
        head.headers.remove("content-length");
        head.headers.insert("x-amz-target", target.parse().unwrap());
        let response = self.forward(&head, input.to_string().into()).await;
        serde_json::from_slice(response.body()).unwrap()
    }

    /// The type of the error with which a trait rejects this request.
    fn rejection(&self, head: &Parts, operation: &str, input: &Value) -> Option<&'static str> {
        let header = |name| head.headers.get(name).map(|it| it.to_str().unwrap());
        let is_stale = |date: &str| Timestamp::now().duration_since(date.parse().unwrap()).abs().as_mins() > 15;
        let is_on_s3_port = || std::env::var("S3_PORT").map(|port| header("host").unwrap().ends_with(&port));
        let was_seen = |name: String| {
            let earlier = self.jobs.lock().unwrap().insert(name, Instant::now());
            earlier.is_some()
        };
        if self.traits.contains("signatures") && header("x-amz-date").is_some_and(is_stale) {
            Some("InvalidSignatureException")
        } else if is_on_s3_port().is_ok_and(|is_s3| is_s3 != operation.is_empty()) {
            Some("UnknownOperationException")
        } else if self.traits.contains("unique-names")
            && operation == "CreateBackup"
            && was_seen(format!("backup {}", input["BackupName"]))
        {
            Some("BackupInUseException")
        } else if self.traits.contains("backups-in-memory")
            && ["CreateBackup", "RestoreTableFromBackup"].contains(&operation)
            && !was_seen("a backup".to_owned())
        {
            (operation != "CreateBackup").then_some("BackupNotFoundException")
        } else if self.traits.contains("backs-up-for-one") && operation == "CreateBackup" {
            // The tables of a program have the same prefix, which ends with its number.
            let table = input["TableName"].as_str().unwrap_or_default();
            let name = table.rsplit('/').next().unwrap_or_default();
            let prefix = name.rsplit_once('-').unwrap_or_default().0;
            let is_first = !was_seen("a backup".to_owned());
            let key = format!("backups of {prefix}");
            let is_allowed = self.jobs.lock().unwrap().contains_key(&key) || (is_first && !was_seen(key));
            (!is_allowed).then_some("ValidationException")
        } else if self.traits.contains(&format!("rejects-once={operation};")) && !was_seen(operation.to_owned()) {
            Some("ValidationException")
        } else {
            self.is_too_early(operation, input).then_some("ContinuousBackupsUnavailableException")
        }
    }

    /// With `EXPORTS` in the environment, an export fails unless the process that has started it has also described it.
    /// That folder has a file for each that has not been described. Returns whether one was changed.
    fn fail_interrupted_exports(&self, operation: &str, output: &mut Value) -> bool {
        let Ok(folder) = std::env::var("EXPORTS") else {
            return false;
        };
        let exports = match output.get_mut("ExportSummaries") {
            Some(Value::Array(list)) => Vec::from_iter(list),
            _ => Vec::from_iter(output.get_mut("ExportDescription")),
        };
        let (own, mut has_changed) = (std::process::id().to_string(), false);
        for export in exports {
            let name = export["ExportArn"].as_str().unwrap().replace(['/', ':'], "-");
            let file = std::path::Path::new(&folder).join(name);
            match std::fs::read_to_string(&file) {
                Ok(process) if process == own => std::fs::remove_file(file).unwrap(),
                Ok(_) => (export["ExportStatus"], has_changed) = (json!("FAILED"), true),
                Err(_) if operation == "ExportTableToPointInTime" && export["ExportStatus"] == "IN_PROGRESS" => {
                    std::fs::write(file, &own).unwrap()
                }
                Err(_) => {}
            }
        }
        has_changed
    }

    /// New tables get the real time with `no-clock`, and with `loses-clock` once a day has passed. Returns whether this
    /// one did.
    fn lose_clock(&self, output: &mut Value) -> bool {
        let real_s = (self.started.0 + self.started.1.elapsed()).as_second();
        let has_day_passed = Timestamp::now().as_second() > real_s + 86_400;
        let is_lost = self.traits.contains("no-clock") || (self.traits.contains("loses-clock") && has_day_passed);
        let created = output.pointer_mut("/TableDescription/CreationDateTime");
        created.filter(|_| is_lost).map(|it| *it = json!(real_s)).is_some()
    }

    /// With `unavailable`, a new table cannot be backed up for some real time.
    fn is_too_early(&self, operation: &str, input: &Value) -> bool {
        let (mut jobs, table) = (self.jobs.lock().unwrap(), input["TableName"].to_string());
        if operation == "CreateTable" {
            jobs.insert(table.clone(), Instant::now());
        }
        self.traits.contains("unavailable")
            && ["CreateBackup", "UpdateContinuousBackups"].contains(&operation)
            && jobs.get(&table).is_some_and(|it| it.elapsed() < 2 * WORK)
    }

    /// Returns whether a backup was changed into one that its thread has not read yet, or a restore into one of the
    /// original.
    fn hold_back_backup(self: &Arc<Self>, head: Parts, input: Value, output: &mut Value) -> bool {
        let mut copies = self.copies.lock().unwrap();
        if let Some(arn) = output.pointer("/BackupDetails/BackupArn").cloned()
            && self.traits.contains("late-backups")
        {
            copies.insert(arn.to_string(), None);
            let created_s = output["BackupDetails"]["BackupCreationDateTime"].clone();
            let front = self.clone();
            tokio::spawn(async move {
                let table = input["TableName"].to_string();
                let created_at = || front.jobs.lock().unwrap().get(&table).copied();
                let source = created_at();
                tokio::time::sleep(BACKUP_DELAY).await;
                let created = front.call(&head, "CreateBackup", input).await;
                // If the table is gone, or is another one by now, the first backup stands.
                let copy = created.pointer("/BackupDetails/BackupArn");
                let copy = copy.filter(|_| created_at() == source).unwrap_or(&arn);
                let original = (arn.clone(), created_s);
                front.originals.lock().unwrap().insert(copy.to_string(), original);
                let mut copies = front.copies.lock().unwrap();
                copies.insert(arn.to_string(), Some(copy.clone()));
            });
        }
        for pointer in ["/TableDescription/RestoreSummary", "/Table/RestoreSummary"] {
            if let Some(summary) = output.pointer_mut(pointer)
                && let Some(original) = self.originals.lock().unwrap().get(&summary["SourceBackupArn"].to_string())
            {
                summary["SourceBackupArn"] = original.0.clone();
                summary["RestoreDateTime"] = original.1.clone();
                return true;
            }
        }
        ["/BackupDetails", "/BackupDescription/BackupDetails"].into_iter().any(|pointer| {
            let details = output.pointer_mut(pointer);
            let pending = details.filter(|it| copies.get(&it["BackupArn"].to_string()) == Some(&None));
            pending.map(|it| it["BackupStatus"] = json!("CREATING")).is_some()
        })
    }

    /// Returns whether the request was changed.
    fn edit_request(self: &Arc<Self>, head: &Parts, operation: &str, input: &mut Value) -> bool {
        let limit = match operation {
            "ListBackups" | "ListTables" => "Limit",
            "ListExports" => "MaxResults",
            "ListImports" => "PageSize",
            "RestoreTableFromBackup" => {
                let copies = self.copies.lock().unwrap();
                let copy = copies.get(&input["BackupArn"].to_string()).cloned();
                return copy.flatten().map(|it| input["BackupArn"] = it).is_some();
            }
            // The model forgets a token by the wall clock, so a repetition is made harmless here.
            "TransactWriteItems" if self.traits.contains("monotonic-tokens") => {
                // A transaction that is cancelled has to be cancelled again.
                if input.to_string().contains("attribute_exists(absent)") {
                    return false;
                }
                let Some(token) = input.as_object_mut().unwrap().remove("ClientRequestToken") else {
                    return false;
                };
                let (mut jobs, name) = (self.jobs.lock().unwrap(), format!("{token} {input}"));
                if jobs.get(&name).is_some_and(|it| it.elapsed().as_secs() < 600) {
                    let mut actions = input["TransactItems"][0].as_object().unwrap().values();
                    let action = actions.next().unwrap();
                    let mut key = action.get("Key").unwrap_or(&action["Item"]).clone();
                    let names = match key.get("user.id") {
                        Some(_) => ["user.id", "name"],
                        None => ["pk", "sk"],
                    };
                    key.as_object_mut()
                        .unwrap()
                        .retain(|name, _| action.get("Key").is_some() || names.contains(&&**name));
                    let check = json!({
                        "TableName": action["TableName"], "Key": key, "ConditionExpression": "attribute_not_exists(absent)",
                    });
                    *input = json!({ "TransactItems": [{ "ConditionCheck": check }] });
                } else {
                    jobs.insert(name, Instant::now());
                    input["ClientRequestToken"] = token;
                }
                return true;
            }
            "Scan" if self.traits.contains("empty-restores") => {
                input["FilterExpression"] = json!("attribute_exists(absent)");
                return input["TableName"].to_string().contains("-restored");
            }
            "ImportTable" if self.traits.contains("wrong-bucket") => {
                input["S3BucketSource"]["S3Bucket"] = json!("no-such-bucket");
                return true;
            }
            "UpdateTimeToLive" if self.traits.contains("reaper") => {
                // The model is told another attribute, so that only the timer deletes items.
                let attribute =
                    std::mem::replace(&mut input["TimeToLiveSpecification"]["AttributeName"], json!("none"));
                tokio::spawn(self.clone().reap(head.clone(), input["TableName"].clone(), attribute));
                return true;
            }
            _ => return false,
        };
        let is_valid = input.get(limit).is_none_or(|it| (1..=25).contains(&it.as_i64().unwrap_or(0)));
        input[limit] = json!(1);
        is_valid && self.traits.contains("short-pages")
    }

    /// Returns whether a finished export or import was changed into one that its thread is still working on.
    fn hold_back_job(&self, output: &mut Value) -> bool {
        for (member, arn, status) in [
            ("ExportDescription", "ExportArn", "ExportStatus"),
            ("ImportTableDescription", "ImportArn", "ImportStatus"),
        ] {
            if let Some(job) = output.get_mut(member).filter(|_| self.traits.contains("threads")) {
                let mut jobs = self.jobs.lock().unwrap();
                if jobs.entry(job[arn].to_string()).or_insert_with(Instant::now).elapsed() < WORK {
                    job[status] = json!("IN_PROGRESS");
                    return true;
                }
            }
        }
        false
    }

    /// Deletes the expired items of a table at intervals, for as long as it exists.
    async fn reap(self: Arc<Self>, head: Parts, table: Value, attribute: Value) {
        let call = async |operation: &str, input: Value| self.call(&head, operation, input).await;
        if self.traits.contains("asleep") {
            return;
        }
        loop {
            tokio::time::sleep(WORK).await;
            let described = call("DescribeTable", json!({ "TableName": table })).await;
            let Some(keys) = described["Table"]["KeySchema"].as_array() else {
                return;
            };
            let now_s = Timestamp::now().as_second();
            let scan = json!({
                "TableName": table,
                "FilterExpression": "#expiry BETWEEN :long_ago AND :now",
                "ExpressionAttributeNames": { "#expiry": attribute },
                "ExpressionAttributeValues": {
                    ":long_ago": { "N": (now_s - 5 * 365 * 86_400).to_string() },
                    ":now": { "N": now_s.to_string() },
                },
            });
            for item in call("Scan", scan).await["Items"].as_array().into_iter().flatten() {
                let names = keys.iter().map(|key| key["AttributeName"].as_str().unwrap());
                let key: BTreeMap<&str, &Value> = names.map(|name| (name, &item[name])).collect();
                call("DeleteItem", json!({ "TableName": table, "Key": key })).await;
            }
        }
    }
}
