//! Deterministic pseudo-random numbers.
//!
//! Each number is a hash of the seed and of its purpose. The same seed and requests therefore give the same numbers
//! regardless of the clock.

/// SplitMix64's finaliser: spreads every bit of the input over the output.
fn mix(mut x: u64) -> u64 {
    x = x.wrapping_add(0x9E37_79B9_7F4A_7C15);
    x = (x ^ (x >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    x ^ (x >> 31)
}

/// A reproducible pseudo-random number: the hash of a seed and `hash_input`, which identifies what the number is for.
pub(crate) fn seeded_hash(seed: u64, hash_input: &[u8]) -> u64 {
    let mut state = mix(seed);
    for chunk in hash_input.chunks(8) {
        let mut word = [0_u8; 8];
        for (to, from) in word.iter_mut().zip(chunk) {
            *to = *from;
        }
        state = mix(state ^ u64::from_le_bytes(word));
    }
    mix(state ^ hash_input.len() as u64)
}

/// A reproducible pseudo-random number in `low..=high`.
pub(crate) fn seeded_in_range(seed: u64, hash_input: &[u8], low: i64, high: i64) -> i64 {
    let width = high.saturating_sub(low).max(0) as u64;
    if width == u64::MAX {
        return low;
    }
    low.saturating_add((seeded_hash(seed, hash_input) % (width + 1)) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_input_gives_the_same_number() {
        assert_eq!(seeded_hash(7, b"backup"), seeded_hash(7, b"backup"));
        assert_ne!(seeded_hash(7, b"backup"), seeded_hash(8, b"backup"));
        assert_ne!(seeded_hash(7, b"backup"), seeded_hash(7, b"backup\0"));
    }

    #[test]
    fn bounded_numbers_cover_exactly_the_inclusive_range() {
        let samples: Vec<i64> = (0..200_u64).map(|seed| seeded_in_range(seed, b"x", -2, 2)).collect();
        assert!(samples.iter().all(|n| (-2..=2).contains(n)));
        assert!((-2..=2).all(|n| samples.contains(&n)));
    }
}
