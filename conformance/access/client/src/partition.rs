//! AWS partitions. Credentials, ARNs and host names of one partition are not valid in another.

/// A group of regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Partition {
    /// The second field of an ARN, such as `aws-us-gov`.
    pub name: &'static str,
    /// The domain of its endpoints, such as `amazonaws.com.cn`.
    pub domain: &'static str,
    dual_stack_domain: &'static str,
    /// The regions that [`other_region`] chooses from, for cross-region tests.
    regions: &'static [&'static str],
}

/// The prefix of the regions' names, then the fields of [`Partition`].
#[rustfmt::skip]
const NON_STANDARD_PARTITIONS: [(&str, &str, &str, &str, &[&str]); 7] = [
    ("cn-", "aws-cn", "amazonaws.com.cn", "api.amazonwebservices.com.cn", &["cn-northwest-1", "cn-north-1"]),
    ("us-gov-", "aws-us-gov", "amazonaws.com", "api.aws", &["us-gov-west-1", "us-gov-east-1"]),
    ("us-iso-", "aws-iso", "c2s.ic.gov", "api.aws.ic.gov", &["us-iso-west-1", "us-iso-east-1"]),
    ("us-isob-", "aws-iso-b", "sc2s.sgov.gov", "api.aws.scloud", &[]),
    ("eu-isoe-", "aws-iso-e", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk", &[]),
    ("us-isof-", "aws-iso-f", "csp.hci.ic.gov", "api.aws.hci.ic.gov", &[]),
    ("eusc-", "aws-eusc", "amazonaws.eu", "api.amazonwebservices.eu", &[]),
];

/// The partition of `region`. An unknown region belongs to `aws`.
#[must_use]
pub fn of(region: &str) -> Partition {
    let (_, name, domain, dual_stack_domain, regions) = NON_STANDARD_PARTITIONS
        .into_iter()
        .find(|(prefix, ..)| region.starts_with(prefix))
        .unwrap_or(("", "aws", "amazonaws.com", "api.aws", &["us-west-2", "us-east-1"]));
    Partition { name, domain, dual_stack_domain, regions }
}

/// Another region of the partition of `region`, if one is known.
#[must_use]
pub fn other_region(region: &str) -> Option<&'static str> {
    of(region).regions.iter().copied().find(|other| *other != region)
}

/// Which of a region's endpoints is used.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct EndpointVariant {
    pub is_fips: bool,
    pub is_dual_stack: bool,
}

impl EndpointVariant {
    /// The URL of `dynamodb`, `s3`, `sts` or `backup` in a region.
    pub fn url(self, service: &str, region: &str) -> String {
        let partition = of(region);
        let (infix, domain) = match (self.is_dual_stack, service) {
            (false, _) => ("", partition.domain),
            (true, "s3") => (".dualstack", partition.domain),
            (true, _) => ("", partition.dual_stack_domain),
        };
        // In GovCloud, the ordinary endpoints of DynamoDB and STS are their FIPS endpoints.
        let is_fips_anyway =
            partition.name == "aws-us-gov" && matches!(service, "dynamodb" | "sts") && !self.is_dual_stack;
        let fips = if self.is_fips && !is_fips_anyway { "-fips" } else { "" };
        format!("https://{service}{fips}{infix}.{region}.{domain}")
    }
}

/// The URL of an AWS service in a region, in the variant that the process has adopted.
pub fn regional_url(service: &str, region: &str) -> String {
    let variant = crate::environment::route().map(|route| route.variant);
    variant.unwrap_or_default().url(service, region)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_follow_the_partition_and_the_variant() {
        #[rustfmt::skip]
        let cases = [
            ("s3", "eusc-de-east-1", false, false, "s3.eusc-de-east-1.amazonaws.eu"),
            ("s3", "us-gov-west-1", true, false, "s3-fips.us-gov-west-1.amazonaws.com"),
            ("s3", "us-east-1", true, true, "s3-fips.dualstack.us-east-1.amazonaws.com"),
            ("sts", "us-gov-west-1", true, false, "sts.us-gov-west-1.amazonaws.com"),
            ("dynamodb", "us-gov-east-1", true, true, "dynamodb-fips.us-gov-east-1.api.aws"),
            ("dynamodb", "cn-north-1", false, true, "dynamodb.cn-north-1.api.amazonwebservices.com.cn"),
        ];
        for (service, region, is_fips, is_dual_stack, host) in cases {
            let variant = EndpointVariant { is_fips, is_dual_stack };
            assert_eq!(variant.url(service, region), format!("https://{host}"));
        }
    }

    #[tokio::test]
    async fn dynamodb_has_the_endpoints_that_the_sdk_resolves() {
        use aws_sdk_dynamodb::config::endpoint::{DefaultResolver, Params, ResolveEndpoint};

        for (prefix, ..) in NON_STANDARD_PARTITIONS.iter().chain([&("eu-", "", "", "", &[][..])]) {
            let region = format!("{prefix}{}east-1", if *prefix == "eusc-" { "de-" } else { "" });
            for (is_fips, is_dual_stack) in [(false, false), (false, true), (true, false), (true, true)] {
                let params = Params::builder().region(&region).use_fips(is_fips);
                let params = params.use_dual_stack(is_dual_stack).build().unwrap();
                let expected = DefaultResolver::new().resolve_endpoint(&params).await;
                let variant = EndpointVariant { is_fips, is_dual_stack };
                assert_eq!(variant.url("dynamodb", &region), expected.unwrap().url());
            }
        }
    }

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
