//! The adapter that sim/README.md shows for an emulator that speaks JSON, on the reference model.

use std::cell::RefCell;
use std::rc::Rc;

use futures::future::LocalBoxFuture;
use lookback_checker::Contract;
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::{Request, Response};
use lookback_reference::{Caller, Service, Settings};
use lookback_sim::system::{CallResult, Pace};
use lookback_sim::{Plan, Profile, RunContext, RunOptions, Store, System, plain, run_on, time};

struct Emulator(RefCell<Service>);

impl Emulator {
    fn handle(&self, now_us: i64, operation: &str, body: &[u8]) -> (u16, Vec<u8>) {
        let target = format!("DynamoDB_20120810.{operation}");
        let mut service = self.0.borrow_mut();
        let answer = service.answer(now_us, &Caller::new("111122223333", "us-east-1"), Some(&target), body);
        (answer.status, answer.body)
    }
}

#[rustfmt::skip]
impl Store for Emulator {
    fn call(self: Rc<Self>, _client: u32, request: Request) -> LocalBoxFuture<'static, CallResult> {
        let (operation, mut body) = (request.operation(), Vec::new());
        request.to_json(&mut body);
        let (status, response) = self.handle(time::now_us(), operation.name(), &body);    // yours
        let result = if status == 200 {
            Response::parse(operation, &response)
        } else {
            let error: serde_json::Value = serde_json::from_slice(&response).unwrap();
            let name = error["__type"].as_str().unwrap().rsplit('#').next();
            let code = ErrorCode::ALL.iter().find(|it| Some(it.name()) == name).unwrap();
            Err(ServiceError::new(*code, error["message"].as_str().unwrap_or_default()))
        };
        Box::pin(async { Some(result) })
    }
}

struct Emulated;

impl System for Emulated {
    fn name(&self) -> &str {
        "an emulator"
    }

    fn contract(&self, _: &Profile) -> Contract {
        Contract::dynamodb()
    }

    fn pace(&self) -> Pace {
        Pace::Exact
    }

    fn start(&self, _: &RunContext) -> Rc<dyn Store> {
        Rc::new(Emulator(RefCell::new(Service::new(Settings::default()))))
    }
}

#[test]
fn the_adapter_of_the_manual_takes_an_emulator_through_a_run() {
    let page = include_str!("../../../README.md");
    let (_, example) = page.split_once("```rust\n").unwrap();
    let (example, _) = example.split_once("```").unwrap();
    assert!(include_str!("emulator.rs").contains(example));

    // The workload deletes and creates its table, which the model keeps as DELETING for a while.
    let plan = Plan::new(1, plain::profile(1));
    let report = run_on(&Emulated, &plan, RunOptions::default()).unwrap();
    assert_eq!(report.verdict.violations, []);
    assert!(report.verdict.rules.iter().any(|rule| rule.times > 0));
}
