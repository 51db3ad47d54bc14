//! The load on the TTL table: writes, reads, backups and restores while items expire.

use lookback_protocol::wire::item::{DeleteItemInput, GetItemInput, PutItemInput};
use lookback_protocol::wire::ttl::{TimeToLiveSpecification, UpdateTimeToLiveInput};
use lookback_protocol::wire::{Operation, Request, WireItem, WireValue};
use lookback_traffic::{AdminOperationKind, Pause, TableShape};

use super::Caller;
use super::artefact::require_success;
use super::attempts::OperationKind;
use super::script::Delay;
use crate::plan::{Action, AdminStep, Call, Lane};
use crate::rng::{SeededRng, Stream};

/// The name of the table whose items expire.
pub(super) const TABLE: &str = "sim-expiring";
const TTL_ATTRIBUTE: &str = "expires";
/// How many keys there are.
const KEY_COUNT: i64 = 6;
/// The longest pause between two calls, in microseconds.
const PAUSE_US_MAX: i64 = 900_000;
/// On average, one in this many steps is a backup or a restore.
const ADMIN_STEP_ONE_IN: i64 = 12;
/// The share of those steps that are backups.
const BACKUP_PER_MILLE: u32 = 500;
/// What the other steps call, with weights.
const OPERATIONS: &[(Operation, i64)] = &[(Operation::PutItem, 5), (Operation::DeleteItem, 1), (Operation::GetItem, 4)];
/// The share of puts whose item expires.
const EXPIRING_PER_MILLE: u32 = 800;

impl Caller {
    /// Creates the table and uses it until the load ends.
    pub(super) async fn run_ttl_workload(self) {
        self.create_table(TableShape::hash_only(6).create(TABLE)).await;
        let request = UpdateTimeToLiveInput {
            table_name: TABLE.to_owned(),
            time_to_live_specification: TimeToLiveSpecification {
                enabled: true,
                attribute_name: TTL_ATTRIBUTE.to_owned(),
            },
        };
        let (_, result) = self.call(request.into()).await;
        let result = require_success("UpdateTimeToLive", result);
        self.workload.note_result(OperationKind::EnableTtl, TABLE, &result);
        self.run_actor(Lane::Expiring).await;
    }
}

/// Sets an item's TTL, in seconds since the Unix epoch.
pub(super) fn set_ttl(item: &mut WireItem, at_s: i64) {
    item.insert(TTL_ATTRIBUTE.to_owned(), WireValue::N(at_s.to_string()));
}

/// Generates the steps. The first enables PITR, which the restores need.
pub(super) fn generate_steps(seed: u64) -> impl Iterator<Item = (Delay, Action)> {
    let rng = SeededRng::new(seed, Stream::Expiring);
    let enable_recovery = (Delay::None, admin_step(AdminOperationKind::RecoveryOn, 0));
    let steps = (1..).map(move |number: u64| {
        let us = u64::try_from(rng.between(1_000, PAUSE_US_MAX)).unwrap_or(0);
        let delay = Delay::Pause(Pause::For { us });
        if rng.between(1, ADMIN_STEP_ONE_IN) > 1 {
            return (delay, Action::Call(random_call(&rng, number)));
        }
        let random_bits = u64::try_from(rng.between(0, i64::MAX - 1)).unwrap_or(0);
        let kind = if rng.chance(BACKUP_PER_MILLE) {
            AdminOperationKind::Backup
        } else {
            AdminOperationKind::RestoreToMillisecond
        };
        // Doubling spreads the 63 random bits over the range of a `u64`.
        (delay, admin_step(kind, random_bits.saturating_mul(2)))
    });
    std::iter::once(enable_recovery).chain(steps)
}

fn admin_step(kind: AdminOperationKind, random_bits: u64) -> Action {
    Action::Deed(AdminStep { kind, table: TABLE.to_owned(), draw: random_bits })
}

/// A put, a delete or a consistent read of a random key. `number` makes the written value unique.
fn random_call(rng: &SeededRng, number: u64) -> Call {
    let key = WireValue::S(format!("k{}", rng.between(1, KEY_COUNT)));
    let key = WireItem::from([("pk".to_owned(), key)]);
    let mut expires_in_s = None;
    let request: Request = match rng.weighted(OPERATIONS) {
        Some(Operation::PutItem) => {
            let mut item = key;
            item.insert("v".to_owned(), WireValue::S(format!("e{number}")));
            let drawn_s = rng.between(-1, 6);
            expires_in_s = rng.chance(EXPIRING_PER_MILLE).then_some(drawn_s);
            PutItemInput { table_name: TABLE.to_owned(), item, ..PutItemInput::default() }.into()
        }
        Some(Operation::DeleteItem) => {
            DeleteItemInput { table_name: TABLE.to_owned(), key, ..DeleteItemInput::default() }.into()
        }
        _ => GetItemInput { table_name: TABLE.to_owned(), key, consistent_read: Some(true), ..GetItemInput::default() }
            .into(),
    };
    Call { request, expires_in_s }
}
