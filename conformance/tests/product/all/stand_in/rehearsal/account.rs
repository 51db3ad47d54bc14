//! An AWS account for a whole run: the server with the recorded delays and throttles, behind the gateway on loopback.
//!
//! The command runs in this process, on a runtime whose time is virtual. That time stands still while a request crosses
//! the sockets, and the server's clock is moved to it before. The network has one outage, and the first CreateTable is
//! throttled.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_account::cost::Estimate;
use lookback_client::clock::{self, MovableClock};
use lookback_client::s3::S3Error;
use lookback_client::wrapper::{Pending, S3Reply, S3Request, Wrapper};
use lookback_client::{Operation, RawAnswer, Request, Target, Unreachable};
use lookback_reference_server::server::clock::ClockKind;
use serde_json::json;
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::all::stand_in::as_recorded;
use crate::all::stand_in::gateway::Gateway;

pub const REGION: &str = "eu-west-1";
pub const BUCKET: &str = "my-bucket";
/// What the names of the account's own table, backup, bucket and import have in common.
pub const SECRET: &str = "payroll";
/// The time of each way between the client and the service.
const HALF_LATENCY: Duration = Duration::from_millis(15);

/// Starts the server, with a table, a backup, an export and an import that are not Lookback's.
pub async fn start() -> (Gateway, MovableClock) {
    let settings = as_recorded::settings();
    let gateway = Gateway::with_clock(REGION, settings, ClockKind::Manual).await;
    let url = gateway.server.url();
    let clock = MovableClock::probe(&format!("{url}{}", clock::PATH)).await.unwrap();
    let owner = gateway.client(&url);
    for bucket in [BUCKET, SECRET] {
        owner.buckets().unwrap().create(bucket).await.unwrap();
    }
    let table = |name: &str| {
        json!({
            "TableName": name, "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        })
    };
    let arn = format!("arn:aws:dynamodb:{REGION}:{}:table/{SECRET}", super::ACCOUNT);
    for (operation, request) in [
        ("CreateTable", table(SECRET)),
        ("CreateBackup", json!({ "TableName": SECRET, "BackupName": format!("{SECRET}-nightly") })),
        (
            "UpdateContinuousBackups",
            json!({ "TableName": SECRET, "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } }),
        ),
        ("ExportTableToPointInTime", json!({ "TableArn": arn, "S3Bucket": SECRET })),
        (
            "ImportTable",
            json!({
                "S3BucketSource": { "S3Bucket": SECRET, "S3KeyPrefix": SECRET }, "InputFormat": "CSV", "ClientToken": "once",
                "TableCreationParameters": table(&format!("archive-of-{SECRET}")),
            }),
        ),
    ] {
        let answer = owner.call(&Request::of(operation, &request)).await.unwrap();
        assert_eq!(answer.status, 200, "{operation}");
        clock.advance(30.0).await.unwrap();
    }
    clock.advance(200.0).await.unwrap();
    (gateway, clock)
}

/// A client of the gateway, for a runtime with virtual time.
pub struct InVirtualTime {
    client: Arc<dyn Target>,
    /// The runtime of the sockets, whose time is real.
    sockets: Handle,
    clock: MovableClock,
    /// When the server's clock was last moved, and to which time.
    moved: Mutex<(Instant, f64)>,
    /// When no connection can be made.
    outage: Range<Instant>,
    has_throttled: AtomicBool,
}

impl InVirtualTime {
    /// What the calls cost is added to `bill`.
    pub fn new(gateway: &Gateway, clock: MovableClock, sockets: Handle, bill: &Estimate, outage_s: Range<u64>) -> Self {
        let after = |seconds| Instant::now() + Duration::from_secs(seconds);
        let this = Self {
            client: bill.meter(gateway.client(&gateway.url)),
            sockets,
            clock,
            moved: Mutex::new((Instant::now(), 0.0)),
            outage: after(outage_s.start)..after(outage_s.end),
            has_throttled: AtomicBool::new(false),
        };
        this.moved.lock().unwrap().1 = this.at_once(this.clock.now()).unwrap();
        this
    }

    /// Blocks the virtual runtime, which would skip to its next timer if it were idle.
    fn at_once<T>(&self, work: impl Future<Output = T>) -> T {
        let _context = self.sockets.enter();
        futures::executor::block_on(tokio::task::unconstrained(work))
    }

    async fn remotely<T, E: From<Unreachable>>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        tokio::time::sleep(HALF_LATENCY).await;
        if self.outage.contains(&Instant::now()) {
            return Err(Unreachable::Refused("the network is down".to_owned()).into());
        }
        {
            let (now, mut moved) = (Instant::now(), self.moved.lock().unwrap());
            if now > moved.0 {
                let advanced = self.clock.advance((now - moved.0).as_secs_f64());
                *moved = (now, self.at_once(advanced).unwrap());
            }
        }
        let result = self.at_once(work);
        tokio::time::sleep(HALF_LATENCY).await;
        result
    }
}

impl Wrapper for InVirtualTime {
    fn inner(&self) -> &dyn Target {
        self.client.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        if request.operation == Operation::CreateTable && !self.has_throttled.swap(true, Ordering::Relaxed) {
            let error = json!({ "__type": "ThrottlingException", "message": "Rate exceeded" });
            return Box::pin(std::future::ready(Ok(RawAnswer {
                status: 400,
                body: error.to_string().into_bytes(),
                ..RawAnswer::default()
            })));
        }
        Box::pin(self.remotely(async { self.client.call(request).await }))
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> Pending<'a, S3Reply, S3Error> {
        Box::pin(self.remotely(request.send(self.inner())))
    }

    fn wait(&self, time: Duration) -> Pending<'_, ()> {
        Box::pin(async move {
            tokio::time::sleep(time).await;
            Ok(())
        })
    }

    fn now(&self) -> Pending<'_, f64> {
        let (instant, time_s) = *self.moved.lock().unwrap();
        let now_s = time_s + instant.elapsed().as_secs_f64();
        Box::pin(async move { Ok((now_s * 1e3).floor() / 1e3) })
    }
}

lookback_client::target_from_wrapper!(InVirtualTime);
