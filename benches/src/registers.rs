//! Generates histories of read/write registers, which every linearizability checker supports.

use std::error::Error;
use std::fmt;
use std::str::FromStr;

use lookback_checker::register::{Effect, Op};
use oorandom::Rand64;

/// A call on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RegisterCall {
    pub key: u32,
    /// The client, numbered per key.
    pub client: u32,
    /// Whether it writes; else it reads.
    pub writes: bool,
    /// The value written or read; 0 is the initial value.
    pub value: u32,
    /// When it was sent, in microseconds.
    pub call_us: i64,
    /// When the response arrived, in microseconds.
    pub return_us: i64,
}

impl RegisterCall {
    /// The operation on the register.
    pub fn op(&self) -> Op {
        Op {
            // The earliest and latest instants at which it can have taken effect.
            lo_us: self.call_us,
            hi_us: self.return_us,
            effect: if self.writes { Effect::Writes(self.value) } else { Effect::Sees(self.value) },
            // The call was acknowledged, so it certainly took effect.
            must: true,
        }
    }
}

/// The fields in order, separated by commas.
impl fmt::Display for RegisterCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, client, value, .. } = self;
        let writes = u8::from(self.writes);
        let (call_us, return_us) = (self.call_us, self.return_us);
        write!(f, "{key},{client},{writes},{value},{call_us},{return_us}")
    }
}

impl FromStr for RegisterCall {
    type Err = Box<dyn Error>;

    fn from_str(line: &str) -> Result<Self, Self::Err> {
        let fields: Vec<&str> = line.split(',').collect();
        let [key, client, writes, value, call_us, return_us] = *fields else {
            return Err(format!("{line}: expected six comma-separated fields").into());
        };
        Ok(Self {
            key: key.parse()?,
            client: client.parse()?,
            writes: writes == "1",
            value: value.parse()?,
            call_us: call_us.parse()?,
            return_us: return_us.parse()?,
        })
    }
}

/// Generates a linearizable history of one key, sorted by start time. About half the calls write, each a unique value.
pub fn calls_of_key(key: u32, calls: u32, clients: u32) -> Vec<RegisterCall> {
    let mut rng = Rand64::new(u128::from(key));
    let mut random_between = |from: i64, to: i64| from + rng.rand_range(0..(to - from) as u64) as i64;
    let mut now_us = vec![0_i64; clients as usize];
    let mut by_effect_time: Vec<(i64, RegisterCall)> = Vec::with_capacity(calls as usize);
    for index in 0..calls {
        let client = index % clients;
        let Some(now_us) = now_us.get_mut(client as usize) else {
            continue;
        };
        let call_us = *now_us + random_between(1, 100);
        let return_us = call_us + random_between(10, 100);
        *now_us = return_us;
        let call =
            RegisterCall { key, client, writes: random_between(0, 2) == 0, value: index + 1, call_us, return_us };
        by_effect_time.push((random_between(call_us + 1, return_us), call));
    }
    by_effect_time.sort_by_key(|(effect_us, _)| *effect_us);
    let mut value = 0;
    for (_, call) in &mut by_effect_time {
        if call.writes {
            value = call.value;
        } else {
            call.value = value;
        }
    }
    let mut calls: Vec<RegisterCall> = by_effect_time.into_iter().map(|(_, call)| call).collect();
    calls.sort_by_key(|call| call.call_us);
    calls
}

/// Introduces a stale read: makes the last read return the first value written.
pub fn make_stale(calls: &mut [RegisterCall]) {
    let first = calls.iter().find(|call| call.writes).map(|call| call.value);
    let last = calls.iter_mut().rfind(|call| !call.writes);
    if let (Some(first), Some(last)) = (first, last) {
        last.value = first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_checker::register::{ABSENT, NoChanges, Order, Solver};

    fn order(calls: &[RegisterCall]) -> Order {
        let ops: Vec<Op> = calls.iter().map(RegisterCall::op).collect();
        // At most 1,000 search steps; `false`: items do not expire.
        Solver::new(1_000).order(ABSENT, &ops, &mut NoChanges, false)
    }

    #[test]
    fn histories_are_linearizable_unless_a_read_is_stale() {
        for key in 0..50 {
            let mut calls = calls_of_key(key, 200, 4);
            assert_eq!(order(&calls), Order::Possible, "key {key}");
            make_stale(&mut calls);
            assert_eq!(order(&calls), Order::Impossible, "key {key}");
        }
    }

    #[test]
    fn calls_round_trip_through_text() {
        for call in calls_of_key(3, 20, 2) {
            assert_eq!(call.to_string().parse::<RegisterCall>().unwrap(), call);
        }
        assert!("1,2,3".parse::<RegisterCall>().is_err());
    }

    #[test]
    fn a_client_has_one_call_at_a_time() {
        let calls = calls_of_key(1, 100, 4);
        for client in 0..4 {
            let client_calls = calls.iter().filter(|call| call.client == client);
            let client_calls: Vec<_> = client_calls.collect();
            assert!(client_calls.windows(2).all(|pair| pair[0].return_us <= pair[1].call_us));
        }
    }

    #[test]
    fn about_half_of_the_calls_write() {
        let calls = calls_of_key(1, 100, 4);
        let writes = calls.iter().filter(|call| call.writes).count();
        assert!((30..70).contains(&writes), "{writes}");
    }
}
