//! The specimen's contract for each profile.
//!
//! DynamoDB allows the data of a backup to be up to a minute older or newer than the request (CONSISTENCY-001). The
//! store does not enforce that limit: it stays within it as long as its clock skew is below a minute.

use lookback_checker::Contract;
use lookback_checker::contract::{Scope, TimeMargins};
use lookback_protocol::time::MINUTE_US;

use crate::plan::Profile;

/// The contract that a run of this profile is judged by.
pub fn contract(profile: &Profile) -> Contract {
    // With hybrid logical clocks, every backup is a consistent snapshot.
    if profile.hybrid {
        return Contract { skew_us: profile.skew_us, ..Contract::snapshot() };
    }
    let mut contract = Contract::dynamodb();
    // Skew beyond the documented minute must be reported as a violation.
    contract.skew_us = profile.skew_us.min(MINUTE_US);
    let skew_us = contract.skew_us;
    // The contract has one set of guarantees for each kind of backup, restore or export.
    for guarantees in contract.artefacts.values_mut() {
        // `band_us` is the band around the anchor. The checker widens it by the skew, but the documented minute
        // already includes the skew.
        if guarantees.band_us == TimeMargins::both(MINUTE_US) {
            guarantees.band_us = TimeMargins::both(MINUTE_US - skew_us);
        }
        if let Some(margin) = &mut guarantees.margin_us {
            *margin = TimeMargins::both(margin.before + skew_us);
        }
        // `tied` is the scope that shares one cut: here each item may be captured at a different one.
        guarantees.tied = Scope::Item;
    }
    contract
}
