//! Decides whether something occasional, an error or a pause, happens to the candidate more often than to the baseline.
//!
//! Only a round in which the event happens to just one service says anything. If the services are equal, each is as
//! likely to be that one, whatever the load on the machine. The candidate's *lead* is its events minus the baseline's.
//! As in [`super::interval`], the evidence is a mean of likelihood ratios, so it may be read after every round.
//!
//! The candidate fails if it surely has more errors, and its share of failed tries is over 1.5 times the baseline's. It
//! also fails if it surely has more pauses, and its mean time is beyond the limit. A service has *paused* in a round if
//! it is slower than the other by more than the baseline's usual time. An event that happens less than about once in 15
//! rounds can go unseen.

use serde::{Deserialize, Serialize};

/// The alternatives that the evidence averages: the lead that the candidate is expected to have in such a round.
const ALTERNATIVES: [f64; 2] = [0.5, 0.95];
/// This many rounds nearly always include an event that happens in one round of ten.
pub const ROUNDS_WANTED: usize = 30;
/// The least lead that is suspect. A single event may be chance, and must not keep the gate waiting for a second.
const LEAD_MIN: f64 = 1.5;
/// The least lead that is suspect, as a share of the rounds.
const LEAD_SHARE_MIN: f64 = 0.02;
/// After [`ROUNDS_WANTED`] rounds, an operation may pass with less evidence than this: about five events in a row.
const LIKELY_EVIDENCE: f64 = 16.0;

/// Whether the candidate has more of the events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Excess {
    #[default]
    Unseen,
    /// Too likely to pass, and not sure enough to fail.
    Likely,
    Sure,
}

/// The rounds of one operation, for one kind of event.
#[derive(Default)]
pub struct Tally {
    rounds: usize,
    lead: f64,
    log_likelihood_ratios: [f64; ALTERNATIVES.len()],
    /// Whether the totals of the two services differ by enough to matter.
    matters: bool,
}

impl Tally {
    /// Adds a round. `lead` is the candidate's events minus the baseline's, and is clamped to the range from -1 to 1.
    pub fn record(&mut self, lead: f64, matters: bool) {
        let lead = lead.clamp(-1.0, 1.0);
        for (sum, expected) in self.log_likelihood_ratios.iter_mut().zip(ALTERNATIVES) {
            *sum += (expected * lead).ln_1p();
        }
        self.rounds += 1;
        self.lead += lead;
        self.matters = matters;
    }

    fn evidence(&self) -> f64 {
        self.log_likelihood_ratios.map(f64::exp).iter().sum::<f64>() / ALTERNATIVES.len() as f64
    }

    /// Whether more rounds may well show an excess.
    pub fn is_suspect(&self) -> bool {
        let lead_min = LEAD_MIN.max(LEAD_SHARE_MIN * self.rounds as f64);
        self.matters && self.lead >= lead_min && self.evidence() > 1.0
    }

    /// The verdict so far. If the services are equal, the chance that it ever becomes [`Excess::Sure`] is at most
    /// `risk`.
    pub fn excess(&self, risk: f64) -> Excess {
        let evidence = self.evidence();
        if self.matters && evidence * risk >= 1.0 {
            Excess::Sure
        } else if self.is_suspect() && (evidence >= LIKELY_EVIDENCE || self.rounds < ROUNDS_WANTED) {
            Excess::Likely
        } else {
            Excess::Unseen
        }
    }
}
