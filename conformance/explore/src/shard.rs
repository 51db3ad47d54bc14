//! Divides the programs of a run among several jobs.

use std::fmt;
use std::str::FromStr;

/// Part K of N: every Nth program, from number K on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    part: u64,
    parts: u64,
}

impl Shard {
    pub(crate) fn contains(self, number: u64) -> bool {
        number % self.parts == self.part
    }

    /// This part's share of a total.
    pub fn share(self, total: u64) -> u64 {
        total.div_ceil(self.parts)
    }
}

impl Default for Shard {
    fn default() -> Self {
        Self { part: 0, parts: 1 }
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = |text: &str| text.parse::<u16>().ok().map(u64::from);
        let shard = text.split_once('/').and_then(|(part, parts)| {
            Some(Self {
                part: number(part)?,
                parts: number(parts)?,
            })
        });
        shard
            .filter(|it| it.part < it.parts)
            .ok_or("give K/N with K from 0 to N-1 and N up to 65535, as in 0/4")
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.part, self.parts)
    }
}
