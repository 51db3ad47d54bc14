//! AWS partitions. Credentials, ARNs and host names of one partition are not valid in another.

/// A group of regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Partition {
    /// The second field of an ARN, such as `aws-us-gov`.
    pub name: &'static str,
    /// The domain of its endpoints, such as `amazonaws.com.cn`.
    pub domain: &'static str,
    /// The regions that [`other_region`] chooses from, for cross-region tests.
    regions: &'static [&'static str],
}

/// The prefix of the regions' names, then the fields of [`Partition`].
#[rustfmt::skip]
const NON_STANDARD_PARTITIONS: [(&str, &str, &str, &[&str]); 7] = [
    ("cn-", "aws-cn", "amazonaws.com.cn", &["cn-northwest-1", "cn-north-1"]),
    ("us-gov-", "aws-us-gov", "amazonaws.com", &["us-gov-west-1", "us-gov-east-1"]),
    ("us-iso-", "aws-iso", "c2s.ic.gov", &["us-iso-west-1", "us-iso-east-1"]),
    ("us-isob-", "aws-iso-b", "sc2s.sgov.gov", &[]),
    ("eu-isoe-", "aws-iso-e", "cloud.adc-e.uk", &[]),
    ("us-isof-", "aws-iso-f", "csp.hci.ic.gov", &[]),
    ("eusc-", "aws-eusc", "amazonaws.eu", &[]),
];

/// The partition of `region`. An unknown region belongs to `aws`.
#[must_use]
pub fn of(region: &str) -> Partition {
    let (_, name, domain, regions) = NON_STANDARD_PARTITIONS
        .into_iter()
        .find(|(prefix, ..)| region.starts_with(prefix))
        .unwrap_or(("", "aws", "amazonaws.com", &["us-west-2", "us-east-1"]));
    Partition {
        name,
        domain,
        regions,
    }
}

/// Another region of the partition of `region`, if one is known.
#[must_use]
pub fn other_region(region: &str) -> Option<&'static str> {
    of(region)
        .regions
        .iter()
        .copied()
        .find(|other| *other != region)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_region_is_in_the_same_partition() {
        for (region, partition, other) in [
            ("eu-west-1", "aws", Some("us-west-2")),
            ("us-west-2", "aws", Some("us-east-1")),
            ("us-gov-west-1", "aws-us-gov", Some("us-gov-east-1")),
            ("cn-north-1", "aws-cn", Some("cn-northwest-1")),
            ("eusc-de-east-1", "aws-eusc", None),
        ] {
            assert_eq!((of(region).name, other_region(region)), (partition, other));
        }
    }
}
