//! Divides a run among several jobs (`--shard`).

use std::fmt;
use std::str::FromStr;

/// Shard K of N: every Nth unit of work, from number K on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    index: u64,
    count: u64,
}

impl Shard {
    /// This shard's index K, from 0.
    pub fn index(self) -> u64 {
        self.index
    }

    /// The total number of shards, N.
    pub fn count(self) -> u64 {
        self.count
    }

    /// Whether the unit with this number belongs to this shard.
    pub fn contains(self, number: u64) -> bool {
        number % self.count == self.index
    }

    /// The numbers that belong to this shard, in ascending order.
    pub fn numbers(self) -> impl Iterator<Item = u64> {
        std::iter::successors(Some(self.index), move |number| number.checked_add(self.count))
    }

    /// A total divided by the number of shards, rounded up.
    pub fn share(self, total: u64) -> u64 {
        total.div_ceil(self.count)
    }
}

impl Default for Shard {
    fn default() -> Self {
        Self { index: 0, count: 1 }
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = |text: &str| text.parse::<u64>().ok();
        let shard =
            text.split_once('/').and_then(|(index, count)| Some(Self { index: number(index)?, count: number(count)? }));
        shard.filter(|shard| shard.index < shard.count).ok_or("give K/N with K from 0 to N-1, as in 0/4")
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.index, self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_number_is_in_exactly_one_shard() {
        let shards: [Shard; 3] = ["0/3", "1/3", "2/3"].map(|text| text.parse().unwrap());
        assert!(shards[1].numbers().take(3).eq([1, 4, 7]));
        for number in 0..30 {
            assert_eq!(shards.iter().filter(|shard| shard.contains(number)).count(), 1);
        }
    }

    #[test]
    fn a_malformed_or_out_of_range_shard_is_rejected() {
        for text in ["3/3", "1", "a/b", "0/0", "-1/2"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
