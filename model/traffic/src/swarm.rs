//! Swarm testing: random profiles that disable some families of operations and boost others.

use crate::admin::AdminOperationKind;
use crate::keys::Popularity;
use crate::mix::{Family, Mix};
use crate::profile::{Pace, Profile, Sizes, Values};
use crate::rng::SeededRng;
use crate::table::{KeyType, Projected, TableShape};

/// Selects an independent random sequence for profiles. Clients use their own numbers as stream ids.
const RNG_STREAM_ID: u64 = u64::MAX - 2;
/// The chance that a family of operations is disabled.
const DISABLE_PER_MILLE: u32 = 300;
/// The chance that an enabled family is boosted.
const BOOST_PER_MILLE: u32 = 200;
/// The factor on a boosted family's weight.
const BOOST_FACTOR: u32 = 6;

impl Profile {
    /// A random profile, determined by the seed.
    pub fn drawn(seed: u64) -> Self {
        let mut rng = SeededRng::new(seed, RNG_STREAM_ID);
        let rng = &mut rng;
        let tables = (0..rng.between(1, 3)).map(|_| random_table(rng)).collect();
        let popularity = rng.pick(Popularity::Uniform, &[Popularity::Zipf, Popularity::Hot { per_mille: 400 }]);
        let sizes = Sizes { bytes_min: 0, bytes_max: rng.pick(0, &[100, 100, 400, 4_000]) };
        Self {
            tables,
            popularity,
            sizes,
            mix: random_mix(rng),
            values: Values {
                repeated_per_mille: rng.pick(0, &[0, 50, 300]),
                same_token_per_mille: rng.pick(0, &[100, 300]),
                legacy_per_mille: 0,
            },
            pace: random_pace(rng),
            deeds: admin_weights(rng),
            deed_pause_us: rng.pick((2_000_000, 12_000_000), &[(500_000, 5_000_000), (5_000_000, 20_000_000)]),
        }
    }
}

fn random_table(rng: &mut SeededRng) -> TableShape {
    let non_string_key_types = [KeyType::N, KeyType::B];
    let projections = [None, Some(Projected::All), Some(Projected::KeysOnly), Some(Projected::Include)];
    let hash = rng.pick(KeyType::S, &non_string_key_types);
    let range = rng.chance_per_mille(600).then(|| rng.pick(KeyType::S, &non_string_key_types));
    TableShape {
        keys: rng.pick(12, &[4, 24, 40]),
        hash,
        range,
        // The number of items that share a partition key.
        per_hash: range.map_or(1, |_| rng.pick(4, &[1, 12]) as u32),
        local_index: rng.pick(None, &projections).filter(|_| range.is_some()),
        global_index: rng.pick(None, &projections),
    }
}

/// Random operation weights. They always include an operation that writes unique values, and a read that can be
/// strongly consistent.
fn random_mix(rng: &mut SeededRng) -> Mix {
    let balanced = Mix::balanced();
    let mut mix = Mix::default();
    for family in Family::ALL {
        if rng.chance_per_mille(DISABLE_PER_MILLE) {
            continue;
        }
        let factor = if rng.chance_per_mille(BOOST_PER_MILLE) { BOOST_FACTOR } else { 1 };
        mix.0.insert(family, balanced.weight(family) * factor);
    }
    if !mix.0.keys().any(|family| family.writes_values()) {
        mix.0.insert(Family::Put, balanced.weight(Family::Put));
    }
    if !mix.0.keys().any(|family| family.reads()) {
        mix.0.insert(Family::GetStrong, balanced.weight(Family::GetStrong));
    }
    mix
}

fn random_pace(rng: &mut SeededRng) -> Pace {
    Pace {
        pause_us: rng.pick((1_000, 400_000), &[(0, 50_000), (100_000, 1_500_000)]),
        burst_per_mille: rng.pick(30, &[0, 150]),
        burst_calls_max: rng.pick(12, &[4, 30]),
        // The chance of a long pause, and its maximum length.
        quiet_per_mille: rng.pick(5, &[0, 30]),
        quiet_us_max: rng.pick(3_000_000, &[500_000, 15_000_000]),
    }
}

/// Random weights of the admin operations. They always include backups, so that every run checks restored data.
fn admin_weights(rng: &mut SeededRng) -> Vec<(AdminOperationKind, u32)> {
    let mut admin_weights: Vec<(AdminOperationKind, u32)> = Vec::new();
    for kind in AdminOperationKind::ALL {
        if kind == AdminOperationKind::Backup || !rng.chance_per_mille(DISABLE_PER_MILLE) {
            let factor = if rng.chance_per_mille(BOOST_PER_MILLE) { BOOST_FACTOR } else { 1 };
            admin_weights.push((kind, kind.usual_weight() * factor));
        }
    }
    admin_weights
}
