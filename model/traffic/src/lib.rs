//! Generates test traffic from a seed, identically on every machine.
//!
//! - [`Traffic`] generates concurrent load from a [`Profile`]: tables, each client's requests, and admin operations.
//! - [`artefact`] has the call sequences of backups, restores and exports.
//! - [`dataset`] generates data that storage layers and serialisers tend to get wrong ("hard" data).
//! - [`program`] generates sequential programs, for comparing two services step by step.
//! - [`recovery`] generates sequential programs of writes, backups, restores, exports and imports, for the simulation.
//!
//! [`Profile::drawn`] implements swarm testing: each seed disables some families of operations and boosts others, which
//! finds defects that a balanced mix hides. Requests never depend on responses.
//!
//! Most written values identify their write (`c3-17` is call 17 of client 3), so a read can be traced to its write.
//! A profile can add the harder cases: counters, repeated values and deletions.
//!
//! The crate uses no clock, I/O or threads. Its generator is PCG, from a crate whose algorithm never changes.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]

mod admin;
pub mod artefact;
mod client;
pub mod dataset;
pub mod expressions;
mod item;
mod key_values;
mod keys;
mod mix;
mod op;
mod page;
mod profile;
pub mod program;
pub mod recovery;
pub mod rng;
pub mod shrink;
pub mod statements;
mod step;
mod swarm;
mod table;

pub use admin::{AdminOperation, AdminOperationKind, AdminOperations};
pub use client::Client;
pub use item::{COUNTER, GROUP, ORDER, VALUE};
pub use keys::Popularity;
pub use mix::{Family, Mix};
pub use page::next_page;
pub use profile::{Pace, Profile, Sizes, Values};
pub use step::{Call, Pause, Step};
pub use table::{GLOBAL_INDEX, KeyType, LOCAL_INDEX, Projected, TableShape};

use std::sync::Arc;

use lookback_protocol::wire::Request;

use key_values::KeyValues;

/// The load of one run: tables, client requests and admin operations.
#[derive(Clone, Debug)]
pub struct Traffic {
    seed: u64,
    profile: Profile,
    table_names: Vec<String>,
    /// Whether items carry edge-case attributes.
    has_edge_case_values: bool,
    /// The edge-case key values of each table. Empty if keys are ordinary.
    key_values: Arc<[KeyValues]>,
}

impl Traffic {
    /// Creates the load that `profile` describes. Tables are called `<prefix>-<number>-<shape>`.
    pub fn new(seed: u64, profile: &Profile, prefix: &str) -> Self {
        let table_names = profile
            .tables
            .iter()
            .enumerate()
            .map(|(number, shape)| format!("{prefix}-{number}-{}", shape.name_suffix()))
            .collect();
        Self { seed, profile: profile.clone(), table_names, has_edge_case_values: false, key_values: Arc::default() }
    }

    /// The same load, in which some of the items that are put also carry edge-case attributes from the [`dataset`].
    #[must_use]
    pub fn with_hard_values(self) -> Self {
        Self { has_edge_case_values: true, ..self }
    }

    /// The same load with edge-case table and index keys from the [`dataset`]. Only the values of the keys change.
    #[must_use]
    pub fn with_hard_keys(self) -> Self {
        let mut rng = rng::SeededRng::new(!self.seed, u64::MAX - 1);
        let tables = self.profile.tables.iter();
        Self { key_values: tables.map(|shape| KeyValues::with_edge_cases(&mut rng, shape)).collect(), ..self }
    }

    /// The profile of the load.
    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    /// The names of the tables, in the order of the profile.
    pub fn names(&self) -> &[String] {
        &self.table_names
    }

    /// The CreateTable request of each table.
    pub fn tables(&self) -> Vec<Request> {
        let shapes = self.profile.tables.iter().zip(&self.table_names);
        shapes.map(|(shape, name)| shape.create(name)).collect()
    }

    /// The endless stream of one client. Clients are independent, but use the same keys.
    pub fn client(&self, number: u32) -> Client {
        let mut client = Client::new(self.seed, &self.profile, &self.table_names, number);
        client.edge_case_rng = self.has_edge_case_values.then(|| rng::SeededRng::new(!self.seed, u64::from(number)));
        client.key_values = self.key_values.clone();
        client
    }

    /// The endless stream of admin operations. It ends at once if the profile has none.
    pub fn admin_operations(&self) -> AdminOperations {
        AdminOperations::new(self.seed, &self.profile)
    }
}
