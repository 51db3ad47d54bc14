//! The service under test: the reference model with hooks, in which a test states its defect.
//!
//! - [`modified_backend`] hooks into the server, and sees the model's time;
//! - [`proxy`] stands before the server, and sees headers and connections;
//! - [`modified_target`] hooks into the client, and sees its requests, its waits and S3 objects.
#![allow(dead_code, reason = "each test program uses a part")]

pub mod modified_backend;
pub mod modified_target;
pub mod proxy;
