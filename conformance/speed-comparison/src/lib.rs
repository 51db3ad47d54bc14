//! DynamoDB-compatible services side by side: which one is faster at what, on this machine, and whether that is more than noise.
//!
//! ```text
//! service ── process     one that runs, or one that is started here and stopped whatever happens
//!    │
//! field                  its tables and connections
//!    ├── rounds          operations under load, in turns: load ── wire, work, item
//!    └── artefacts       backups, restores, exports: call ── wire
//! ratio                  what two services differ by, with an interval
//! run ── report ── table
//! ```
//!
//! Everything is made on one thread: the load is to take as little as it can of what the services run on.

pub mod artefacts;
pub mod call;
pub mod field;
pub mod item;
pub mod load;
pub mod process;
pub mod ratio;
pub mod report;
pub mod rounds;
pub mod run;
pub mod service;
pub mod table;
pub mod usage;
pub mod wire;
pub mod work;
