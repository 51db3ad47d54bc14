//! Decides whether something occasional, an error or a pause, happens to the candidate more often than to the baseline.
//!
//! Only a round in which it happens to one service says anything. Between equal services, a fair coin picks that one,
//! whatever the load on the machine. As in [`super::interval`], the evidence is a mean of likelihood ratios, so it may
//! be read after every round.
//!
//! The candidate fails if it surely has more errors, and its share of failed tries is over 1.5 times the baseline's. It
//! also fails if it surely has more pauses, and its mean time is beyond the limit. A *pause* is a turn that is behind
//! the other by more than the baseline's usual time. What happens less than about once in 15 rounds can go unseen.

use serde::{Deserialize, Serialize};

/// The alternatives that the evidence averages: the lead that the candidate is expected to have in such a round.
const ALTERNATIVES: [f64; 2] = [0.5, 0.95];
/// So many rounds nearly always meet what happens in every tenth.
pub const ROUNDS_WANTED: usize = 30;
/// A single event can never be told from chance, and must not keep a gate waiting for a second one.
const LEAD_MIN: f64 = 1.5;
/// Nor must events in a smaller share of the rounds.
const LEAD_SHARE_MIN: f64 = 0.02;
/// After the wanted rounds, less evidence than that of five events in a row does not keep an operation from passing.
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
    /// `lead` is the number of the candidate's events in this round less the baseline's. One round counts for at most
    /// one.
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

    /// Between equal services, it is ever [`Excess::Sure`] with a probability of at most `risk`.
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
