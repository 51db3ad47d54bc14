//! Tests recovery code by connecting the *real* AWS SDK for Rust to an in-process model of DynamoDB: a [`Rehearsal`].
//!
//! Recovery code often runs for the first time when it is needed. Here it runs in any test. The client is the SDK's
//! own, with its signing, retries, waiters and time-outs. Its HTTP connector gets its responses from
//! [`lookback_reference`], and it sleeps and reads the time on the rehearsal's clock. There is no network, no server
//! and no wait; 35 days pass in a second, and the same seed gives the same bytes.
//!
//! ```
//! use std::time::Duration;
//! use aws_sdk_dynamodb::client::Waiters;
//! use aws_sdk_dynamodb::types::{AttributeValue, BillingMode, KeyType, ScalarAttributeType};
//! use aws_sdk_dynamodb::types::{AttributeDefinition, KeySchemaElement};
//! use lookback_rehearsal::Rehearsal;
//!
//! # async fn test() -> Result<(), Box<dyn std::error::Error>> {
//! let rehearsal = Rehearsal::new();
//! let client = rehearsal.client(); // an aws_sdk_dynamodb::Client like any other
//! # let id = AttributeDefinition::builder().attribute_name("id").attribute_type(ScalarAttributeType::S).build()?;
//! # let key = KeySchemaElement::builder().attribute_name("id").key_type(KeyType::Hash).build()?;
//! client.create_table().table_name("notes").billing_mode(BillingMode::PayPerRequest)
//!     .attribute_definitions(id).key_schema(key).send().await?;
//! client.wait_until_table_exists().table_name("notes").wait(Duration::from_secs(60)).await?;
//! client.put_item().table_name("notes").item("id", AttributeValue::S("1".into())).send().await?;
//! let backup = client.create_backup().table_name("notes").backup_name("nightly").send().await?;
//!
//! rehearsal.advance(Duration::from_secs(40 * 86_400)); // forty days later
//! let arn = backup.backup_details().map(|details| details.backup_arn()).unwrap_or_default();
//! let backup = client.describe_backup().backup_arn(arn).send().await?;
//! # assert!(backup.backup_description().is_some());
//! # Ok(())
//! # }
//! # tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(test()).unwrap();
//! ```
//!
//! - [`Rehearsal::new`] has short delays, and backups that hold the exact state at the time of the
//!   request. [`Rehearsal::with`] takes other [`Choices`]: the behaviour recorded from AWS, or the
//!   worst that its documentation allows. Run each test with all three.
//! - [`Rehearsal::advance`] moves the clock. [`Rehearsal::fail_nth`] and [`Rehearsal::fail_when`] inject a [`Fault`].
//!   [`Setup::recorded`] keeps every request and response.
//! - [`Rehearsal::client_of`] returns a client for another account or region. [`Rehearsal::bind`] connects your own SDK
//!   configuration.
//!
//! # Time
//!
//! Sleeps on the SDK's timer and on [`Rehearsal::sleep`] use the rehearsal's [`Clock`], which decides how time
//! advances:
//!
//! - [`Clock::own`], the default, jumps to the next deadline when all tasks are sleeping. It works with any executor,
//!   but ignores other timers.
//! - [`Clock::tokio`] uses tokio's timer: under `#[tokio::test(start_paused = true)]` the program's own
//!   `tokio::time::sleep` and the SDK's waiters share one virtual time.
//! - [`Clock::of`] takes any other time source. With madsim's clock, a rehearsal becomes part of a
//!   simulation; `tests/rehearsal/in_madsim.rs` has the ten-line adapter and runs the SDK on
//!   several simulated nodes.
//!
//! Every call takes a millisecond, so that no two calls have the same timestamp.
//!
//! # What is guaranteed
//!
//! On one thread, the same program with the same [`Choices`] produces identical requests, responses and timestamps.
//! This includes retry jitter and idempotency tokens: the SDK uses `fastrand`'s thread-local generator, which is seeded
//! at the start of each operation and at each response. The SDK serialises maps in hash order, so their keys are sorted
//! before the service sees them. With several threads, the order of calls depends on the scheduler.

mod backend;
mod clock;
mod connector;
mod rehearsal;
mod seeding;
mod setup;
mod timers;
mod transcript;

pub use clock::Clock;
pub use lookback_faults::{Call, Fault};
pub use lookback_reference::{Caller, Choices, Throttling};
pub use rehearsal::Rehearsal;
pub use setup::Setup;
pub use transcript::{Exchange, Outcome};
