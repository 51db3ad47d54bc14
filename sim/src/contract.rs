//! The contract of the built-in simulated store for each profile.
//!
//! The store does not enforce DynamoDB's one-minute backup tolerance (the *band*). It meets it because its clock skew is smaller.

use lookback_checker::Contract;
use lookback_checker::contract::{Scope, TimeMargins};
use lookback_protocol::time::MINUTE_US;

use crate::plan::Profile;

/// The contract that a run of this profile is judged by.
pub fn contract(profile: &Profile) -> Contract {
    if profile.hybrid {
        return Contract {
            skew_us: profile.skew_us,
            ..Contract::snapshot()
        };
    }
    let mut contract = Contract::dynamodb();
    // Skew beyond the documented band must show as a violation.
    contract.skew_us = profile.skew_us.min(MINUTE_US);
    let skew_us = contract.skew_us;
    for promise in contract.artefacts.values_mut() {
        // The checker widens each band by the skew, but the documented minute already includes it.
        if promise.band_us == TimeMargins::both(MINUTE_US) {
            promise.band_us = TimeMargins::both(MINUTE_US - skew_us);
        }
        if let Some(margin) = &mut promise.margin_us {
            *margin = TimeMargins::both(margin.before + skew_us);
        }
        promise.tied = Scope::Item;
    }
    contract
}
